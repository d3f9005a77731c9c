"""Runs the module with wasmtime."""

from __future__ import annotations

import errno
import os
import struct
import threading
from collections.abc import Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor

from wasmtime import Config, Engine, Func, FuncType, Instance, Memory, Store, Trap, ValType, _bindings

from .compiled import load_module
from .operations import Operations

_SIZE = struct.Struct("<I")
_THREAD_STACK_BYTES = 250 << 20  # for the parser; Windows allows less than 256 MB
_MODULE_STACK_BYTES = _THREAD_STACK_BYTES - (8 << 20)  # the rest is for the operations


def _pack(fields: Iterable[bytes | str | int]) -> bytes:
    encoded = (field if isinstance(field, bytes) else os.fsencode(str(field)) for field in fields)
    return b"".join(_SIZE.pack(len(field)) + field for field in encoded)


def _unpack(message: bytes) -> list[bytes]:
    fields, start = [], 0
    while start < len(message):
        end = start + _SIZE.size + _SIZE.unpack_from(message, start)[0]
        fields.append(message[start + _SIZE.size : end])
        start = end
    return fields


def _engine() -> Engine:
    config = Config()
    config.wasm_exceptions = True
    config.macos_use_mach_ports = False  # macOS kills Apple's own Python when it sets an exception port
    config.max_wasm_stack = _MODULE_STACK_BYTES
    # wasmtime aborts if this is the smaller of the two, and Config has no property for it.
    _bindings.wasmtime_config_async_stack_size_set(config.ptr(), _THREAD_STACK_BYTES)
    return Engine(config)


class _Host:
    def __init__(self, words: Sequence[str]) -> None:
        self._operations = Operations(words)
        self._reply = b""
        engine, i32 = _engine(), ValType.i32()
        self._store = Store(engine)
        module = load_module(engine)
        functions = {
            "call": Func(self._store, FuncType([i32, i32], [i32]), self._call),
            "reply": Func(self._store, FuncType([i32], []), self._copy_reply),
        }
        exports = Instance(self._store, module, [functions[str(wanted.name)] for wanted in module.imports]).exports(self._store)
        memory, start = exports["memory"], exports["_start"]
        assert isinstance(memory, Memory) and isinstance(start, Func)
        self._memory, self._start = memory, start

    def run(self) -> int:
        try:
            self._start(self._store)
        except Trap:
            if self._operations.exit_code is None:  # otherwise it is the trap that follows `exit`
                raise
        return self._operations.exit_code or 0

    def _call(self, address: int, size: int) -> int:
        address %= 2**32  # above 2 GB it arrives as a negative number
        name, *arguments = _unpack(bytes(self._memory.read(self._store, address, address + size)))
        try:
            self._reply = _pack(["", *(getattr(self._operations, name.decode())(*arguments) or ())])
        except OSError as error:
            self._reply = _pack([errno.errorcode.get(error.errno or 0, "EIO")])
        return len(self._reply)

    def _copy_reply(self, address: int) -> None:
        self._memory.write(self._store, self._reply, address % 2**32)


def run(words: Sequence[str]) -> int:
    """Returns the exit code. Raises if the module crashes."""
    threading.stack_size(_THREAD_STACK_BYTES)
    with ThreadPoolExecutor(1) as thread:
        return thread.submit(lambda: _Host(words).run()).result()
