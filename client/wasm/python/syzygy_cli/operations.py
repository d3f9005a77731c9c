"""What the module asks of its host. client/wasm/README.md describes each operation."""

from __future__ import annotations

import hashlib
import os
import subprocess
import sys
import time
from collections.abc import Sequence

from .paths import absolute_from_windows, as_stored, from_windows, to_windows

_WINDOWS = os.name == "nt"
_READ_BYTES_MAX = 1 << 20
_RETRY_SECONDS = 0.005
_RENAME_SECONDS_MAX = 5


def _system_path(path: bytes | str) -> str:
    return to_windows(os.fsdecode(path)) if _WINDOWS else os.fsdecode(path)


def _status_fields(status: os.stat_result) -> list[int]:
    return [status.st_mode, status.st_size, status.st_dev % 2**64, status.st_ino % 2**64]


def _names_in(directory: str) -> list[str]:
    try:
        return os.listdir(_system_path(directory))
    except OSError:
        return []


def _console(fd: int) -> bool:
    """Only Python's own streams transfer UTF-8 to and from a Windows console."""
    return _WINDOWS and fd <= 2 and os.isatty(fd)


class Operations:
    """Each method is the operation of that name. It returns the results, if there are any, or raises OSError."""

    def __init__(self, words: Sequence[str]) -> None:
        self.exit_code: int | None = None
        self._words = words
        self._hashes: dict[bytes, hashlib._Hash] = {}

    def arguments(self) -> Sequence[str]:
        return ["syzygy", *self._words]

    def environment(self) -> Sequence[str]:
        return [f"{name}={value}" for name, value in os.environ.items()]

    def time(self) -> Sequence[int]:
        return [time.time_ns()]

    def monotonic_time(self) -> Sequence[int]:
        return [time.monotonic_ns()]

    def exit(self, code: bytes) -> None:
        self.exit_code = int(code)

    def typed_path(self, typed: bytes) -> Sequence[str]:
        path = from_windows(os.fsdecode(typed)) if _WINDOWS else os.fsdecode(typed)
        return [as_stored(path, lambda one: os.path.exists(_system_path(one)), _names_in)]

    def realpath(self, path: bytes) -> Sequence[str]:
        os.stat(_system_path(path))  # realpath() accepts a missing file
        real = os.path.realpath(_system_path(path))
        if sys.platform == "darwin":  # where it keeps the case that it was given
            real = as_stored(real, os.path.exists, _names_in)
        return [absolute_from_windows(real) if _WINDOWS else real]

    def stat(self, path: bytes) -> Sequence[int]:
        return _status_fields(os.stat(_system_path(path)))

    def lstat(self, path: bytes) -> Sequence[int]:
        return _status_fields(os.lstat(_system_path(path)))

    def list(self, path: bytes) -> Sequence[str]:
        return os.listdir(_system_path(path))

    def mkdir(self, path: bytes) -> None:
        os.mkdir(_system_path(path))

    def rmdir(self, path: bytes) -> None:
        os.rmdir(_system_path(path))

    def unlink(self, path: bytes) -> None:
        os.unlink(_system_path(path))

    def rename(self, old: bytes, new: bytes) -> None:
        deadline = time.monotonic() + _RENAME_SECONDS_MAX
        while True:
            try:
                return os.replace(_system_path(old), _system_path(new))
            except PermissionError:  # on Windows, also while a virus scanner has a new file open
                if not _WINDOWS or time.monotonic() >= deadline:
                    raise
            time.sleep(_RETRY_SECONDS)

    def sync_directory(self, path: bytes) -> None:
        if _WINDOWS:
            return
        fd = os.open(path, os.O_RDONLY)
        try:
            os.fsync(fd)
        finally:
            os.close(fd)

    def open(self, path: bytes, mode: bytes, *flags: bytes) -> Sequence[int]:
        bits = sum(getattr(os, flag.decode(), 0) for flag in (*flags, b"O_BINARY"))
        return [os.open(_system_path(path), bits, int(mode))]

    def close(self, fd: bytes) -> None:
        os.close(int(fd))

    def fstat(self, fd: bytes) -> Sequence[int]:
        return _status_fields(os.fstat(int(fd)))

    def sync(self, fd: bytes) -> None:
        os.fsync(int(fd))

    def is_terminal(self, fd: bytes) -> Sequence[int]:
        return [int(os.isatty(int(fd)))]

    def read(self, fd: bytes, size: bytes) -> Sequence[bytes]:
        data = sys.stdin.buffer.readline(int(size)) if _console(int(fd)) else os.read(int(fd), min(int(size), _READ_BYTES_MAX))
        return [data.replace(b"\r\n", b"\n") if os.isatty(int(fd)) else data]

    def write(self, fd: bytes, data: bytes) -> None:
        if _console(int(fd)):
            stream = sys.stdout if int(fd) == 1 else sys.stderr
            stream.buffer.write(data)
            stream.buffer.flush()
            return
        rest = memoryview(data)
        while rest:
            try:
                rest = rest[os.write(int(fd), rest) :]
            except BlockingIOError:  # another process has made a shared pipe non-blocking
                time.sleep(_RETRY_SECONDS)

    def hash(self, algorithm: bytes, data: bytes) -> Sequence[bytes]:
        return [hashlib.new(algorithm.decode(), data).digest()]

    def start_hash(self, key: bytes, algorithm: bytes) -> None:
        self._hashes[key] = hashlib.new(algorithm.decode())

    def extend_hash(self, key: bytes, data: bytes) -> Sequence[bytes]:
        self._hashes[key].update(data)
        return [self._hashes[key].digest()]

    def end_hash(self, key: bytes) -> None:
        del self._hashes[key]

    def run(self, *command: bytes) -> Sequence[bytes | int]:
        words = [_system_path(word) for word in command]
        done = subprocess.run(words, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
        return [b"signalled" if done.returncode < 0 else b"exited", abs(done.returncode), done.stdout]
