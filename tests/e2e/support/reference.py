"""Generates docs/reference.md from the complete help of both programs."""

import re
from collections import Counter
from typing import Iterator, List, NamedTuple, Tuple

from .cli import commands_of, help_of

SHARED_BY = 10  # an option with the same description in this many commands is described once, at the top
SHARED_EXIT_CODES = "Exit codes: 0 success; 2 usage; the others"  # the last line for a command with no codes of its own

Option = Tuple[str, str]  # its syntax and its description


class Command(NamedTuple):
    name: str
    summary: str
    usage: str
    options: List[Option]
    footer: str  # examples and exit codes; empty if it is the same as the parent command's


def _with_default_in_brackets(syntax: str) -> str:
    """The CLI11 of Debian 12 prints a default as `TEXT=wait`, and that of Debian 13 as `TEXT [wait]`."""
    return re.sub(r"=(\S+)", r" [\1]", syntax)


def _options(text: str) -> List[Option]:
    """The options and positional arguments. A description starts in a fixed column, on the next line if the syntax is too long."""
    help_line = re.search(r"^  -h,--help +", text, re.MULTILINE)
    assert help_line, text
    column = len(help_line.group())
    options = []
    for first, rest in re.findall(rf"^(  \S.*)\n((?: {{{column}}}.*\n)*)", text, re.MULTILINE):
        syntax, description = (first, rest) if rest else (first[:column], first[column:])
        if "--help" not in syntax:
            options.append((_with_default_in_brackets(syntax.strip()), " ".join(description.split())))
    return options


def _commands(binary: str, words: List[str], inherited_footer: str = "") -> Iterator[Command]:
    text = help_of(binary, *words[1:])
    head, *paragraphs = re.split(r"\n\n+", text.split(SHARED_EXIT_CODES)[0].strip())
    summary, usage = head.split("\nUsage: ")
    lists = [part for part in paragraphs if re.match(r"Positionals:|.*:\n  -", part)]
    footer = "\n\n".join(part for part in paragraphs if part not in lists and not re.match(r".*commands:\n", part))
    arguments = usage[usage.index("[OPTIONS]") :]
    name = " ".join(words)
    yield Command(name, summary, f"{name} {arguments}", _options("\n".join(lists) + "\n"), "" if footer == inherited_footer else footer)
    for subcommand in sorted(commands_of(text)):
        yield from _commands(binary, [*words, subcommand], footer)


def _table(options: List[Option]) -> str:
    rows = ["| Option | Description |", "|---|---|"]
    for syntax, description in options:
        escaped = re.sub(r"([|*<])", r"\\\1", description)
        rows.append(f"| `{syntax}` | {escaped} |")
    return "\n".join(rows)


def reference_page(client: str, daemon: str) -> str:
    commands = [*_commands(client, ["syzygy"]), *_commands(daemon, ["syzygyd"])]
    counts = Counter(option for command in commands for option in command.options)
    shared = sorted(option for option, count in counts.items() if count >= SHARED_BY)
    parts = [
        "# Command reference",
        "This page is generated from `syzygy --help-all` and `syzygyd --help`; do not edit it. Defaults appear in brackets. For examples, see [the manual](README.md).",
        "\n".join(f"- [{command.name}](#{command.name.replace(' ', '-')})" for command in commands if command.name.count(" ") == 1),
        "## Shared options",
        _table(shared),
    ]
    for command in commands:
        parts += [f"## {command.name}", command.summary, f"```\n{command.usage}\n```"]
        if own := [option for option in command.options if option not in shared]:
            parts.append(_table(own))
        if names := [syntax.split()[0].split(",")[0] for syntax, description in command.options if (syntax, description) in shared]:
            parts.append("[Shared options](#shared-options):\n" + ", ".join(f"`{name}`" for name in names))
        if command.footer:
            parts.append(f"```\n{command.footer}\n```")
    return "\n\n".join(parts) + "\n"
