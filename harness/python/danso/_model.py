"""Serves a model class from this process, so that it may be local to a function, or use the test's fixtures."""

from __future__ import annotations

import contextlib
import ctypes
import os
import socket
import sys
import tempfile
import threading
import traceback
from types import TracebackType
from typing import BinaryIO, cast

from ._driver import server

DRIVER = os.path.dirname(server.__file__) + os.sep
SOCKET = "model.sock"
# The path of a Unix socket has at most 107 bytes; the temporary folder and the socket's name take 30 of them.
MAX_TMPDIR = 70


class ModelServer:
    """A Unix socket with a thread for each connection of danso, for the duration of a `with` block."""

    def __init__(self, model: type) -> None:
        self._model = model
        self._served: list[tuple[threading.Thread, socket.socket]] = []

    def __enter__(self) -> ModelServer:
        with contextlib.ExitStack() as cleanup:
            parent = None if len(os.fsencode(tempfile.gettempdir())) <= MAX_TMPDIR else "/tmp"
            folder = cleanup.enter_context(tempfile.TemporaryDirectory(prefix="danso-", dir=parent))
            self.path = os.path.join(folder, SOCKET)
            self._listener = cleanup.enter_context(socket.socket(socket.AF_UNIX))
            # The test may have set a default timeout.
            self._listener.settimeout(None)
            self._listener.bind(self.path)
            self._listener.listen()
            self._acceptor = threading.Thread(target=self._accept, name="danso-listener", daemon=True)
            self._acceptor.start()
            self._cleanup = cleanup.pop_all()
        return self

    def _accept(self) -> None:
        while True:
            try:
                connection, _ = self._listener.accept()
            except OSError:
                # The block has ended. After any other error danso reports that the model does not answer.
                return
            connection.settimeout(None)
            thread = threading.Thread(target=self._serve, args=(connection,), name="danso-model", daemon=True)
            self._served.append((thread, connection))
            thread.start()

    def _serve(self, connection: socket.socket) -> None:
        # danso closes the connection when it has a verdict or gives up, and reports the latter.
        with contextlib.suppress(ConnectionError, SystemExit), connection:
            with connection.makefile("rb") as questions, connection.makefile("wb") as answers:
                server.serve(self._model, cast(BinaryIO, questions), cast(BinaryIO, answers))

    def stack(self) -> str:
        """Where the model is now, if one of its methods is still running."""
        frames = sys._current_frames()
        for thread, _ in self._served:
            if thread.is_alive() and thread.ident in frames:
                stack = traceback.extract_stack(frames[thread.ident])
                driver = [at for at, frame in enumerate(stack) if frame.filename.startswith(DRIVER)]
                if driver and stack[driver[-1]].name != "serve":
                    return "".join(traceback.format_list(stack[driver[-1] + 1 :])).rstrip()
        return ""

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        with self._cleanup:
            self._listener.shutdown(socket.SHUT_RDWR)
            self._acceptor.join()
            for thread, connection in self._served:
                with contextlib.suppress(OSError):
                    connection.shutdown(socket.SHUT_RDWR)
                thread.join(1)
                if thread.is_alive() and thread.ident is not None:
                    # An endless loop would slow down all later tests. A blocked thread ends when it wakes.
                    ctypes.pythonapi.PyThreadState_SetAsyncExc(
                        ctypes.c_ulong(thread.ident), ctypes.py_object(SystemExit)
                    )
                    thread.join(1)
