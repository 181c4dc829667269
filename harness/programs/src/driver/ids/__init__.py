"""Decides a key on which the server chose results that no client received, by symbolic execution of the model.

Such a result is a variable, or a record of variables. A run branches where the model compares one, and binds it where
it must equal a recorded value. A state is *exact*, or it is a *summary* of many states, whose entries may be absent
and whose values have alternatives. A summary allows more than the model does, so it can only refute. An order counts
only after danso has replayed it with values in place of the variables.

| module | content |
| --- | --- |
| `terms` | states as immutable values, and their summaries |
| `facts`, `world` | what is known about variables; the choices of one run |
| `symbols`, `tables`, `views` | what the model gets for a variable, a container and a comprehension |
| `heap` | terms to objects, and back |
| `syntax`, `hooks` | the changes to the model's code |
| `patterns`, `matching` | compare a result with the recorded one |
| `history` | the operations, and what they show about unknown results |
| `machine` | one step |
| `repair`, `searches`, `solver` | orders |
"""
