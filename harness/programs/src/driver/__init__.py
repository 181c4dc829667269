"""Serves the steps of a model, a plain class, over the protocol of docs/guides/models.md.

| module | content |
| --- | --- |
| `loading`, `server` | loads the class, and exchanges lines with danso |
| `steps`, `batches` | runs a method on a copy of a state, or in a replay |
| `methods`, `choices`, `results` | what a method receives and returns |
| `states`, `graphs`, `constants` | copies and compares states |
| `dict_order`, `aggregates` | observes whether the order of a dict is used |
| `rewrite` | compiles the model's functions again, with hooks |
| `ids` | results that the server chose and no client received |

Modules that few models need are imported late, because every check waits for this program to start.
"""
