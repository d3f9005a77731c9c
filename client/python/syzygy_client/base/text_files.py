"""Reads the text files that users edit. An editor may add a byte order mark, or end lines with CR LF."""

import codecs
import errno
from typing import Callable, Optional


class NotUtf8(OSError):
    """An ``OSError``, so that callers report it like any other file that cannot be read. It never quotes the file's content."""

    def __init__(self, path: str) -> None:
        super().__init__(errno.EILSEQ, "it is not UTF-8 text; save it as UTF-8", path)


def read_text(path: str, limit: Optional[int] = None) -> str:
    """Without a byte order mark, and with LF line ends. `limit` is the most bytes to read. Raises ``OSError``."""
    with open(path, "rb") as file:
        return _decoded(file.read(limit), path)


def edit_text(path: str, change: Callable[[str], str]) -> None:
    """`change` gets the text as :func:`read_text` returns it. The file keeps its byte order mark, and CR LF if every line has that."""
    with open(path, "rb") as file:
        content = file.read()
    text = _decoded(content, path)
    edited = change(text)
    if edited != text:
        encoding = "utf-8-sig" if content.startswith(codecs.BOM_UTF8) else "utf-8"
        ending = "\r\n" if 0 < content.count(b"\r\n") == text.count("\n") else "\n"
        with open(path, "w", encoding=encoding, newline=ending) as output:
            output.write(edited)


def _decoded(content: bytes, path: str) -> str:
    if b"\0" in content:  # valid UTF-8, but never text: >> in Windows PowerShell appends UTF-16
        raise NotUtf8(path)
    try:
        return content.decode("utf-8-sig").replace("\r\n", "\n").replace("\r", "\n")
    except UnicodeDecodeError:
        raise NotUtf8(path) from None
