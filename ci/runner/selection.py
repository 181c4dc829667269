"""Which tests `ci/test` runs without `--full`, as `ci/runner/short-suite.toml` says."""

from fnmatch import fnmatchcase
from pathlib import Path

import tomllib
from discovery import Test


class SelectionError(Exception):
    """A pattern selects nothing, so a test would be missed without notice."""


class ShortSuite:
    """The names that the patterns of the file select."""

    def __init__(self, file: Path, tests: list[Test]) -> None:
        table = tomllib.loads(file.read_text())
        self.cases_divisor: int = table["cases-divisor"]
        try:
            self.with_clusters = matching(tests, _patterns(table["clusters"]))
            self.slow = matching(tests, table["slow-tools"] + _patterns(table["slow"])) - self.with_clusters
        except SelectionError as error:
            raise SelectionError(f"{file}: {error}") from None


def _patterns(by_binary: dict[str, list[str]]) -> list[str]:
    return [f"{binary} {path}" for binary, paths in by_binary.items() for path in paths]


def matching(tests: list[Test], patterns: list[str]) -> set[str]:
    """The names of the tests that match any of the patterns, in which `*` is any text."""
    names = set()
    for pattern in patterns:
        found = {test.name for test in tests if fnmatchcase(test.name, pattern)}
        if not found:
            raise SelectionError(f"no test matches `{pattern}`; `ci/test --list` shows the names")
        names |= found
    return names
