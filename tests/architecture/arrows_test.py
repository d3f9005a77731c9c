"""No #include goes against the arrows, and src/coordinator/round stays pure: no clock, random number, thread, Asio, input or output.

base <- {access, address, round};  address <- store;  {round, store} <- engine <- api <- transport <- daemon
base <- migration <- db <- history <- applier <- workflow <- client/cli;  db <- {workload, scratch} <- verify <- workflow
{applier, scratch} <- schema <- capture <- workflow;  db <- {rows, dropped} <- workflow;  {round, client/cpp} <- workflow
applier <- rehearsal <- workflow
access <- {api, client/cli}.  client/cpp sees only proto and base.  round and store meet only in engine and above it.

src/workflow never prints, and only the two main files and the commands themselves include client/cli/commands.

arrows_test.py REPOSITORY
"""

import pathlib
import re
import sys
import unittest

ROOT = pathlib.Path(sys.argv.pop(1) if len(sys.argv) > 1 else pathlib.Path(__file__).parents[2])

# What works on the application's database, and what that is built on.
DATABASE = {
    "applier",
    "workload",
    "verify",
    "capture",
    "scratch",
    "schema",
    "rows",
    "dropped",
    "rehearsal",
    "history",
    "db",
    "migration",
    "address",
    "base",
}

# What the files of a folder may include: folders of the tree, by the first part of the path in the #include. `syzygy` is
# what is generated from proto/.
MAY_INCLUDE = {
    "src/shared/base": {"base"},
    "src/coordinator/access": {"access", "base"},
    "src/shared/address": {"address", "base"},
    "src/coordinator/round": {"round", "base"},
    "src/coordinator/store": {"store", "address", "base"},
    "src/migration": {"migration", "base"},
    "src/database/db": {"db", "migration", "address", "base"},
    "src/database/history": {"history", "db", "migration", "base"},
    "src/database/applier": {"applier", "history", "db", "migration", "address", "base"},
    "src/database/workload": {"workload", "db", "migration", "base"},
    "src/database/scratch": {"scratch", "db", "migration", "address", "base"},
    "src/database/rows": {"rows", "db", "migration", "base"},
    "src/database/dropped": {"dropped", "db", "migration", "address", "base"},
    "src/database/rehearsal": {"rehearsal", "applier", "db", "migration", "base"},
    "src/database/verify": {"verify", "scratch", "workload", "db", "migration", "base"},
    "src/database/schema": {"schema", "scratch", "applier", "history", "db", "migration", "address", "base"},
    "src/database/capture": {"capture", "schema", "scratch", "history", "db", "migration", "address", "base"},
    "src/coordinator/engine": {"engine", "round", "store", "base"},
    "src/coordinator/api": {"api", "access", "engine", "round", "base"},
    "src/coordinator/notify": {"notify", "access", "address", "api", "engine", "round", "store", "base"},
    "src/coordinator/transport": {"transport", "api", "access", "engine", "round", "base", "syzygy", "grpc"},
    "daemon": {"daemon", "transport", "notify", "api", "access", "engine", "round", "store", "address", "base", "syzygy"},
    "client/cpp": {"client/cpp", "base", "syzygy"},
    "src/workflow": {"workflow", "client/cpp", "round", "syzygy", *DATABASE},
    "client/cli": {"client/cli", "workflow", "client/cpp", "access", "syzygy", *DATABASE},
    "client/wasm": {"client/wasm", "base"},
}

RUN_COMMANDS = ("client/cli/commands/", "client/cli/main.cpp", "client/cli/portable_main.cpp")

# What has no place in the heart. The standard headers are those that come with a clock, a thread, or a way out.
IMPURE_HEADERS = re.compile(
    r"<(random|thread|mutex|shared_mutex|atomic|condition_variable|future|iostream|fstream|istream|ostream|cstdio|stdio\.h|"
    r"ctime|time\.h|unistd\.h|fcntl\.h|syslog\.h|csignal|filesystem|sys/[^>]*|boost/[^>]*|asio[^>]*|grpc[^>]*|spdlog/[^>]*|"
    r"openssl/[^>]*|sqlite3\.h|pqxx/[^>]*|hiredis/[^>]*)>"
)
IMPURE_WORDS = re.compile(
    r"\b(system_clock|steady_clock|high_resolution_clock|clock_gettime|gettimeofday|random_device|mt19937|srand|"
    r"rand|getenv|printf|fprintf|std::cout|std::cerr|std::clog|this_thread|sleep_for|usleep)\b"
)
PRINTING = re.compile(
    r"\b(f?printf|f?puts|fwrite|putchar|perror|print(?:ln)?(?=\()|cout|cerr|clog|stdout|stderr|STDOUT_FILENO|STDERR_FILENO)\b"
)
INCLUDE = re.compile(r'^\s*#\s*include\s+(?:"([^"]+)"|(<[^>]+>))', re.MULTILINE)
COMMENT = re.compile(r"//[^\n]*|/\*.*?\*/", re.DOTALL)


def folder_of(path: str) -> str | None:
    """The longest folder of MAY_INCLUDE that the file is in."""
    matching = [folder for folder in MAY_INCLUDE if path.startswith(folder + "/")]
    return max(matching, key=len, default=None)


def place_of(include: str) -> str | None:
    """Which folder an #include in quotes names; None for a file beside the one that includes it."""
    parts = include.split("/")
    if len(parts) == 1:
        return None
    return "/".join(parts[:2]) if parts[0] == "client" else parts[0]


def against_the_arrows(path: str, text: str) -> list[str]:
    folder = folder_of(path)
    if folder is None:
        return []
    wrong = []
    for quoted, angled in INCLUDE.findall(text):
        place = place_of(quoted) if quoted else None
        if place is not None and place not in MAY_INCLUDE[folder]:
            wrong.append(f'{path}: "{quoted}" is against the arrows: {folder} may include {sorted(MAY_INCLUDE[folder])}')
        if folder == "src/coordinator/round" and angled and IMPURE_HEADERS.fullmatch(angled):
            wrong.append(f"{path}: {angled} has no place in the pure core")
        if quoted.startswith("client/cli/commands/") and not path.startswith(RUN_COMMANDS):
            wrong.append(f'{path}: "{quoted}" is for commands only: move what both need out of that folder')
    if folder == "src/workflow":
        wrong += [f"{path}: {word} prints: use the Reporter, or return the text" for word in PRINTING.findall(COMMENT.sub("", text))]
    if folder == "src/coordinator/round":
        for word in IMPURE_WORDS.findall(COMMENT.sub("", text)):
            wrong.append(f"{path}: {word} has no place in the pure core")
    return wrong


# The applier and the history work with every kind of database, so they see one only through db/driver.h.
NEUTRAL = ("src/database/applier", "src/database/history")
OF_ONE_DATABASE = re.compile(
    r'pg_catalog|libpq|\bctid\b|"db/(?:postgres|sqlite)/|<sqlite3\.h>'
    r'|"(?:[0-9][0-9A-Z]|F0|HV|P0|XX)[0-9A-Z]{3}"'  # a SQLSTATE
    r"|state\.(?:starts_with|substr|compare)\("  # a class of them
)


# What each program is linked from. Two types of one name in it are one type to the linker, which takes the destructor of either.
PROGRAMS = {
    "syzygy": (
        "src/shared/base",
        "src/coordinator/access",
        "src/shared/address",
        "src/migration",
        "src/database/db",
        "src/database/history",
        "src/database/applier",
        "src/database/workload",
        "src/database/scratch",
        "src/database/verify",
        "src/database/capture",
        "src/database/schema",
        "src/database/rows",
        "src/database/dropped",
        "src/database/rehearsal",
        "src/workflow",
        "client",
    ),
    "syzygyd": (
        "src/shared/base",
        "src/coordinator/access",
        "src/shared/address",
        "src/coordinator/round",
        "src/coordinator/store",
        "src/coordinator/engine",
        "src/coordinator/api",
        "src/coordinator/notify",
        "src/coordinator/transport",
        "daemon",
    ),
}
NAMESPACE = re.compile(r"namespace ?([\w:]*) ?\{$")
TYPE = re.compile(r"(?:template <.*> ?)?(?:struct|class|enum class|enum) (\w+)(?: final)?(?: :.*)? \{")


def types(text: str) -> set[str]:
    """With their namespaces; those without a name keep theirs to themselves."""
    inside: list[str] = []
    found = set()
    for line in text.splitlines():
        if opened := NAMESPACE.match(line):
            inside.append(opened[1])
        elif line.startswith("}  // namespace"):
            inside.pop()
        elif (defined := TYPE.match(line)) and "" not in inside:
            found.add("::".join([*inside, defined[1]]))
    return found


def defined_twice(files: dict[str, str]) -> list[str]:
    seen: dict[str, str] = {}
    wrong = []
    for path, text in sorted(files.items()):
        for name in types(text):
            if name in seen:
                wrong.append(f"{name} is in {seen[name]} and in {path}")
            seen[name] = path
    return wrong


def sources() -> list[pathlib.Path]:
    found = []
    for top in ("src", "daemon", "client"):
        found += [p for p in (ROOT / top).rglob("*") if p.suffix in (".h", ".cpp") and p.is_file()]
    return found


class Arrows(unittest.TestCase):
    def test_every_include_of_the_tree(self) -> None:
        seen = set()
        wrong = []
        for path in sources():
            name = path.relative_to(ROOT).as_posix()
            seen.add(folder_of(name))
            wrong += against_the_arrows(name, path.read_text())
        self.assertEqual([], wrong)
        self.assertEqual(set(MAY_INCLUDE), seen - {None}, "a folder of the table has no sources: the table is out of date")
        self.assertNotIn(None, seen, "there are sources in a folder that the table does not know")

    def test_a_type_is_one_type(self) -> None:
        for program, folders in PROGRAMS.items():
            files = {path.relative_to(ROOT).as_posix(): path.read_text() for path in sources()}
            mine = {path: text for path, text in files.items() if path.startswith(tuple(folder + "/" for folder in folders))}
            self.assertGreater(len(mine), 50)
            self.assertEqual([], defined_twice(mine), program)
        one, hidden = (
            "namespace a {\nstruct B {\n};\n}  // namespace a\n",
            "namespace a {\nnamespace {\nstruct B {\n};\n}  // namespace\n}  // namespace a\n",
        )
        self.assertEqual(["a::B is in x and in y"], defined_twice({"x": one, "y": one}))
        self.assertEqual([], defined_twice({"x": one, "y": hidden}))

    def test_what_is_specific_to_a_database_stays_in_its_folder(self) -> None:
        names = (path.relative_to(ROOT).as_posix() for path in sources())
        neutral = [name for name in names if folder_of(name) in NEUTRAL]
        self.assertGreater(len(neutral), 20)
        self.assertEqual([], [(name, found) for name in neutral for found in OF_ONE_DATABASE.findall((ROOT / name).read_text())])
        for line in ('#include "db/postgres/locks.h"', 'state == "42P01"', 'kRaised = "P0001"', 'sql_state.starts_with("23")'):
            self.assertRegex(line, OF_ONE_DATABASE)

    def test_link_lines_say_the_same(self) -> None:
        heart = (ROOT / "src/coordinator/round/CMakeLists.txt").read_text()
        self.assertEqual(["PUBLIC syzygy_base"], re.findall(r"target_link_libraries\(syzygy_round ([^)]*)\)", heart))
        store = (ROOT / "src/coordinator/store/CMakeLists.txt").read_text()
        self.assertNotRegex(store, "syzygy_round|syzygy_engine")

    def test_it_would_notice(self) -> None:
        for path, line in (
            ("src/coordinator/round/step.cpp", '#include "store/store.h"'),
            ("src/coordinator/store/sqlite.cpp", '#include "round/round.h"'),
            ("src/shared/base/plan.cpp", '#include "round/round.h"'),
            ("src/coordinator/engine/lane.cpp", '#include "api/service.h"'),
            ("src/coordinator/api/service.cpp", '#include "store/store.h"'),
            ("src/migration/plan/plan.cpp", '#include "engine/engine.h"'),
            ("src/migration/rules/linter/linter.cpp", '#include "db/driver.h"'),
            ("src/database/db/postgres/driver.cpp", '#include "history/ledger.h"'),
            ("src/database/history/ledger.cpp", '#include "applier/target.h"'),
            ("src/database/workload/workload.cpp", '#include "verify/verify.h"'),
            ("client/cpp/session.cpp", '#include "migration/plan/plan.h"'),
            ("client/cli/main.cpp", '#include "engine/engine.h"'),
            ("client/cli/run/supervisor.cpp", '#include "client/cli/commands/commands.h"'),
            ("src/database/applier/applier.cpp", '#include "workflow/context.h"'),
            ("src/workflow/run/driver.cpp", '#include "client/cli/config/settings.h"'),
            ("src/workflow/run/driver.cpp", 'fmt::print("{}", line);'),
            ("src/workflow/run/driver.cpp", "std::cerr << line;"),
            ("daemon/main.cpp", '#include "client/cpp/client.h"'),
            ("src/coordinator/round/step.cpp", "#include <random>"),
            ("src/coordinator/round/step.cpp", "#include <thread>"),
            ("src/coordinator/round/step.cpp", "#include <iostream>"),
            ("src/coordinator/round/step.cpp", "#include <boost/asio.hpp>"),
            ("src/coordinator/round/step.cpp", "auto now = std::chrono::system_clock::now();"),
        ):
            with self.subTest(path=path, line=line):
                self.assertEqual(1, len(against_the_arrows(path, line)))
        self.assertEqual([], against_the_arrows("src/coordinator/round/step.cpp", "#include <map>\n// no system_clock here\n"))


if __name__ == "__main__":
    unittest.main()
