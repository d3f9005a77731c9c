"""Rails 7.2, from the packages of Debian 13. They are pure Ruby, so they also run on Debian 12, whose own Rails is 6.1.

Needs the section [rails] of packages.txt, for Ruby, the driver and the other libraries. The system is not changed: apt works in a private
directory, with the mirror that the machine already uses, and the packages are unpacked into the cache of tools.py.
"""

import os
import platform
import shutil
import subprocess
import tempfile
from pathlib import Path

from .tools import InstallError, _cached, _run

_SUITE = "trixie"
_KEYRING = "/usr/share/keyrings/debian-archive-keyring.gpg"
_RAILS = ("railties", "activerecord", "activemodel", "activesupport", "actionpack", "actionview")
_DEPENDENCIES = ("concurrent", "connection-pool", "useragent", "rails-html-sanitizer", "loofah")  # too old in Debian 12, or missing
_PACKAGES = tuple(f"ruby-{name}" for name in (*_RAILS, *_DEPENDENCIES))
_LIBRARIES = ("usr/share/**/gems/*/lib", "usr/share/**/gems/*/lib/concurrent-ruby", "usr/lib/ruby/vendor_ruby")


def rails_environment() -> dict[str, str]:
    """The variables with which `require "rails"` loads Rails 7.2. The application must not use Bundler."""
    if shutil.which("ruby") is None:
        raise InstallError("could not install Rails\nhint: install the section [rails] of packages.txt, then rerun the command.")
    root = _cached("rails", (_SUITE, _PACKAGES), _install)
    return {"RUBYLIB": os.pathsep.join(str(path) for pattern in _LIBRARIES for path in sorted(root.glob(pattern)))}


def _install(directory: Path) -> None:
    with tempfile.TemporaryDirectory(dir=directory) as name:
        state = Path(name)
        (state / "lists/partial").mkdir(parents=True)
        (state / "sources.list").write_text(f"deb [signed-by={_KEYRING}] {_mirror()} {_SUITE} main\n")
        settings = {
            "Dir::Etc::SourceList": state / "sources.list",
            "Dir::Etc::SourceParts": os.devnull,
            "Dir::State::Lists": state / "lists",
            "Dir::State::Status": os.devnull,
            "Dir::Cache": state,
            "Acquire::Languages": "none",
        }
        apt = ["env", f"--chdir={state}", "apt-get", "-qq", *(f"-o{key}={value}" for key, value in settings.items())]
        _run([*apt, "update", "--error-on=any"], {})
        _run([*apt, "download", *_PACKAGES], {})
        for package in state.glob("*.deb"):
            _run(["dpkg", "--extract", package, directory], {})


def _mirror() -> str:
    """The repository from which this machine installs Debian's own packages."""
    # The label is known only while apt has its lists, which container images delete.
    by_label = ["Label: Debian"]
    by_release = ["--no-release-info", f"Release: {platform.freedesktop_os_release().get('VERSION_CODENAME')}"]
    for selection in (by_label, by_release):
        command = ["apt-get", "indextargets", "--format", "$(REPO_URI)", "Component: main", *selection]
        if found := subprocess.run(command, capture_output=True, text=True, check=True).stdout.split():
            return found[0]
    raise InstallError("could not install Rails: apt has no Debian mirror\nhint: run `apt-get update`, then rerun the command.")
