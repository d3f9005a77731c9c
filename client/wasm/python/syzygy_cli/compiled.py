"""Compiles the module for this processor, which takes seconds, and keeps the result in the user's cache directory."""

import hashlib
import os
import sys
from contextlib import suppress
from pathlib import Path

from wasmtime import Engine, Module, WasmtimeError

_MODULE = Path(__file__).with_name("syzygy.wasm")
_KEPT_MAX = 4  # for projects that pin different versions


def _cache_directory() -> Path:
    named = Path(os.environ.get("XDG_CACHE_HOME") or os.environ.get("LOCALAPPDATA") or "")
    usual = "Library/Caches" if sys.platform == "darwin" else ".cache"
    return (named if named.is_absolute() else Path.home() / usual) / "syzygy" / "compiled"


def _keep(module: Module, path: Path) -> None:
    path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
    partial = path.with_suffix(f".{os.getpid()}")
    try:
        with open(partial, "wb") as file:
            file.write(module.serialize())
            file.flush()
            os.fsync(file.fileno())  # it is machine code, which wasmtime loads without verifying it
        os.replace(partial, path)
    finally:
        partial.unlink(missing_ok=True)
    for old in sorted(path.parent.iterdir(), key=os.path.getmtime)[:-_KEPT_MAX]:
        old.unlink()


def load_module(engine: Engine) -> Module:
    code = _MODULE.read_bytes()
    try:
        path = _cache_directory() / f"{hashlib.sha256(code).hexdigest()}.cwasm"
    except RuntimeError:  # the user has no home directory
        return Module(engine, code)
    with suppress(WasmtimeError):  # missing, or made by another version of wasmtime or for another processor
        return Module.deserialize_file(engine, str(path))
    if os.isatty(2):
        print("syzygy: compiling for this machine; later runs start at once", file=sys.stderr)
    module = Module(engine, code)
    with suppress(OSError):  # without a cache, each run compiles
        _keep(module, path)
    return module
