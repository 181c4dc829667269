from __future__ import annotations


class File:
    """An upload gets its chunks in order, and then replaces the content."""

    def __init__(self) -> None:
        self.content = ""
        self.uploads: dict[str, str] = {}

    def begin(self, upload: str) -> int:
        self.uploads[upload] = ""
        return 0

    def chunk(self, upload: str, offset: int, data: str) -> int | str:
        if upload not in self.uploads or offset != len(self.uploads[upload]):
            return "out of date"
        self.uploads[upload] += data
        return len(self.uploads[upload])

    def commit(self, upload: str) -> str:
        if upload not in self.uploads:
            return "out of date"
        self.content = self.uploads.pop(upload)
        return "committed"

    def read(self) -> str:
        return self.content
