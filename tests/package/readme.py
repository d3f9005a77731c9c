"""Runs the examples of README.md and the manual, read from the pages themselves, with the programs that are installed in a system."""

import re
import shlex
from pathlib import Path

from tests.e2e.support.processes import free_port
from tests.package.system import ROOT, PackageTest, System


def code_block(page: str, containing: str) -> str:
    """The only fenced block of the page that contains this text."""
    blocks = re.findall(r"^```\w*\n(.*?)^```$", Path(ROOT, page).read_text(), re.MULTILINE | re.DOTALL)
    found = [block for block in blocks if containing in block]
    assert len(found) == 1, f"{page} has {len(found)} blocks that contain {containing!r}"
    return found[0]


class ReadmeTest(PackageTest):
    def follow_the_readme(self, system: System, client: str, daemon: str) -> None:
        """`client` and `daemon` are the directories in the system from which the two programs must be run."""
        grpc = f"127.0.0.1:{free_port()}"
        setup = f"""\
            export PATH={client}:{daemon}:$PATH SYZYGY_HTTP=127.0.0.1:{free_port()} SYZYGY_GRPC={grpc} SYZYGY_DAEMON={grpc}
            cd "$(mktemp -d)" && mkdir empty && cd empty
        """

        def run(script: str) -> str:
            return self.must(system, "bash", "-ec", setup + script)

        self.assertEqual(run("command -v syzygy syzygyd").split(), [f"{client}/syzygy", f"{daemon}/syzygyd"])

        output = run(code_block("docs/local.md", "syzygy init") + code_block("docs/local.md", "CREATE TABLE users"))
        self.assertIn("created migrations/0001_create_users.sql", output)
        self.assertIn("syzygy: 1 applied", output)

        output = run(code_block("README.md", "--quorum 3") + "wait")
        self.assertEqual(output.count("applied 0001_users"), 1, output)
        self.assertEqual(output.count("syzygy: 1 applied"), 3, output)

        schema = code_block("docs/recipes.md", "-- migrations/0001_shop.sql")
        drop = code_block("docs/recipes.md", "-- migrations/0002_fax.sql")
        output = run(f"""\
            mkdir migrations
            printf %s {shlex.quote(schema)} >migrations/0001_shop.sql
            printf %s {shlex.quote(drop)} >migrations/0002_fax.sql
            {code_block("docs/recipes.md", "split migrations/0002_fax.sql")}
            cat migrations/0003_*""")
        self.assertRegex(output, "(?s)-- syzygy:stage post_deploy.*ALTER TABLE users DROP COLUMN fax;")
