"""The portable program includes and links nothing that connects, so that it can be built as WebAssembly.

Its libraries are those that `syzygy-portable` links, as the CMakeLists.txt files say. The native build cannot show a mistake, because its
precompiled headers and the system's include path have everything.
"""

import re
import unittest
from pathlib import Path
from typing import Callable, Iterable, NamedTuple

ROOT = Path(__file__).resolve().parents[2]
INCLUDE_PATH = ("src/shared", "src/coordinator", "src/database", "src", ".")

# The WebAssembly build provides these.
PLATFORM = {"syzygy_base", "syzygy_commit", "pg_query"}
THIRD_PARTY = {"fmt::fmt", "Boost::json", "CLI11::CLI11", "tomlplusplus::tomlplusplus", "SQLite3::SQLite3", "Threads::Threads"}
CONNECTS = re.compile(
    r"(grpc|google/protobuf|syzygy/v1/|absl/|libpq|pqxx/|hiredis/|openssl/|boost/(asio|beast|url)|db/|address/postgres|"
    r"linux/|net|arpa/|sys/(socket|epoll|eventfd|timerfd|signalfd|prctl|syscall|random)).*"
)


class Library(NamedTuple):
    sources: list[Path]
    links: set[str]
    is_native_only: bool


def libraries() -> dict[str, Library]:
    found = {}
    for path in (*ROOT.glob("src/**/CMakeLists.txt"), ROOT / "client/cli/CMakeLists.txt"):
        text = re.sub(r"#.*", "", path.read_text())
        native_from = text.find("if(SYZYGY_PORTABLE)")
        for target in re.finditer(r"(?:syzygy_library|add_executable)\(([\w-]+)([^)]*)\)", text):
            links = " ".join(re.findall(rf"target_link_libraries\({target[1]}\s([^)]*)\)", text)).split()
            found[target[1]] = Library(
                [path.parent / name for name in target[2].split() if name.endswith(".cpp")],
                set(links) - {"PUBLIC", "PRIVATE"},
                0 <= native_from < target.start(),
            )
    return found


def reachable(start: Iterable[str], successors: Callable[[str], Iterable[str]]) -> dict[str, str]:
    """Each name, with the chain that leads to it."""
    chains = {name: name for name in start}
    pending = list(chains)
    for name in pending:
        for successor in successors(name):
            if successor not in chains:
                chains[successor] = f"{chains[name]} -> {successor}"
                pending.append(successor)
    return chains


def included_by(name: str) -> list[str]:
    path = next((ROOT / folder / name for folder in INCLUDE_PATH if (ROOT / folder / name).is_file()), None)
    return re.findall(r'(?m)^\s*#\s*include\s+["<]([^">]+)', path.read_text()) if path else []


def connecting_includes(sources: Iterable[str]) -> list[str]:
    return [chain for name, chain in reachable(sources, included_by).items() if CONNECTS.fullmatch(name)]


class PortableProgram(unittest.TestCase):
    def setUp(self) -> None:
        self.known = {name: library for name, library in libraries().items() if name not in PLATFORM}
        self.linked = reachable(["syzygy-portable"], lambda name: self.known[name].links if name in self.known else ())

    def test_it_links_nothing_that_connects(self) -> None:
        allowed = PLATFORM | THIRD_PARTY | {name for name, library in self.known.items() if not library.is_native_only}
        self.assertEqual([chain for name, chain in self.linked.items() if name not in allowed], [])

    def test_it_includes_nothing_that_connects(self) -> None:
        sources = [path.relative_to(ROOT).as_posix() for name in self.linked if name in self.known for path in self.known[name].sources]
        self.assertIn("src/workflow/edit/split.cpp", sources)
        self.assertEqual(connecting_includes(sources), [], "reach a database through workflow/database_access.h")

    def test_it_would_notice(self) -> None:
        for source, header in (("src/workflow/daemon/calls.cpp", "syzygy.pb.h"), ("src/workflow/check/live_schema.cpp", "libpq-fe.h")):
            self.assertTrue(any(chain.endswith(header) for chain in connecting_includes([source])), source)
        self.assertTrue(self.known["syzygy_workflow"].is_native_only)


if __name__ == "__main__":
    unittest.main()
