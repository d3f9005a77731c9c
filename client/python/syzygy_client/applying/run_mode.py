"""What one ``migrate`` command does with the pending migrations, as its options say."""

from typing import Any, Mapping, NamedTuple


class RunMode(NamedTuple):
    looks_only: bool = False  # --plan, --check or --prune
    checks: bool = False  # --check
    waits: bool = False  # --wait: another process applies the migrations
    fakes: bool = False  # --fake
    ignores_gate: bool = False  # --ignore-gate, as in development or a release with downtime
    judges_release: bool = True  # False if --check only wants to know whether a pre-deploy migration is pending

    @classmethod
    def of(cls, options: Mapping[str, Any]) -> "RunMode":
        return cls(
            looks_only=any(options.get(name) for name in ("plan", "check_unapplied", "prune")),
            checks=bool(options.get("check_unapplied")),
            waits=bool(options.get("wait")),
            fakes=bool(options.get("fake")),
            ignores_gate=bool(options.get("ignore_gate")),
            judges_release=bool(options.get("judges_release", True)),
        )

    @property
    def only_reads(self) -> bool:
        """Such a command may have the application's role, which need not be able to read this package's tables."""
        return self.looks_only or self.waits

    @property
    def runs_operations(self) -> bool:
        return not (self.only_reads or self.fakes)
