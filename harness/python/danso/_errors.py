"""Errors that prevent a verdict."""


class Error(Exception):
    """There is no verdict, for example because the system under test did not start."""

    __module__ = "danso"


class UsageError(Error):
    """An argument, the test file or the history is invalid."""

    __module__ = "danso"


class ModelError(Error):
    """The model raised an exception, did not return, or is not deterministic."""

    __module__ = "danso"
