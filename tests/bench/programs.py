"""The programs that the rows measure, and the switch between this build's and an earlier release's."""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Self

CHECKOUT = Path(__file__).resolve().parents[2]


@dataclass(frozen=True)
class Release:
    syzygy: Path
    syzygyd: Path
    python: Path  # the directory that contains syzygy_client

    @classmethod
    def built_in(cls, build: Path) -> Self:
        return cls(build / "client/cli/syzygy", build / "daemon/syzygyd", CHECKOUT / "client/python")

    @classmethod
    def collected_in(cls, directory: Path) -> Self:
        return cls(directory / "syzygy", directory / "syzygyd", directory / "python")

    def missing(self) -> list[Path]:
        return [path for path in vars(self).values() if not path.exists()]


class Programs:
    """Symbolic links, so that a command which a row has already prepared can also run with another release."""

    def __init__(self, directory: Path, current: Release) -> None:
        directory.mkdir()
        self.links, self._current = Release.collected_in(directory), current
        self._point_to(current)

    @contextmanager
    def replaced_by(self, release: Release) -> Iterator[None]:
        """A daemon that is already running keeps its release."""
        self._point_to(release)
        try:
            yield
        finally:
            self._point_to(self._current)

    def _point_to(self, release: Release) -> None:
        for name, link in vars(self.links).items():
            link.unlink(missing_ok=True)
            link.symlink_to(getattr(release, name))
