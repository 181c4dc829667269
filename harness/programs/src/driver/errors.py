"""The ways in which a step ends without a result."""


class Mistake(Exception):
    """The model breaks a convention. The text says which; a traceback would add nothing."""


class Impossible(BaseException):
    """The choices so far have no outcome. `except Exception` in a model does not catch this."""


class Restart(BaseException):
    """States that differ were given one number, so danso must discard all answers."""
