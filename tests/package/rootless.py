"""An unprivileged user who has only git and micromamba runs the README's commands on the last commit. Run as root by `./dev check rootless`."""

import os
import shutil
import subprocess
import time

from tests.package.readme import ReadmeTest
from tests.package.system import BUILD_SECONDS, ROOT

HOME = "/home/user"
NETWORK_FILES = ("/etc/hosts", "/etc/pip.conf", "/etc/conda/condarc", "/etc/ssl/certs/ca-certificates.crt")
NETWORK_VARIABLES = ("PIP_INDEX_URL", "SSL_CERT_FILE", "REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE")


class RootlessTest(ReadmeTest):
    def setUp(self):
        self.machine = self.system("bookworm")
        root = self.machine.root
        self.must(self.machine, "sh", "-ec", "apt-get update; apt-get install -y --no-install-recommends git; useradd --create-home user")
        subprocess.run(["cp", "--dereference", "--parents", *filter(os.path.exists, NETWORK_FILES), root], check=True)
        shutil.copy(shutil.which("micromamba"), f"{root}/usr/local/bin")
        subprocess.run(["git", "clone", "--quiet", "--no-hardlinks", ROOT, f"{root}{HOME}/syzygy"], check=True)
        self.must(self.machine, "chown", "--recursive", "user:", HOME)

    def as_user(self, command):
        variables = [f"{name}={os.environ[name]}" for name in NETWORK_VARIABLES if name in os.environ]
        user = ["setpriv", "--reuid=user", "--regid=user", "--init-groups", "env", f"--chdir={HOME}/syzygy", f"HOME={HOME}", *variables]
        began = time.monotonic()
        done = self.machine.run(*user, "sh", "-ec", command, seconds=BUILD_SECONDS)
        self.assertEqual(done.returncode, 0, f"{command}: {done.stdout[-20_000:]}")
        print(f"-- {command}: {time.monotonic() - began:.0f} s", flush=True)
        return done.stdout

    def test_demo_tests_and_installation(self):
        self.assertRegex(self.as_user("./dev demo"), r"(?s)^\s*== installing .* a download of \d+ MB.*built \d+ of \d+")
        self.assertIn("the core tests passed", self.as_user("./dev test"))
        self.as_user("./dev install --prefix ~/.local")
        self.as_user("rm -rf ~/syzygy ~/.cache ~/.local/share/mamba ~/.mamba")
        self.must(self.machine, "grep", "--", "--pre-deploy", f"{HOME}/.local/share/bash-completion/completions/syzygy")
        self.follow_the_readme(self.machine, client=f"{HOME}/.local/bin", daemon=f"{HOME}/.local/bin")
