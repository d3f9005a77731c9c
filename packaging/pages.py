"""pages.py PROGRAM SECTION SHARE: manual pages and completions below SHARE, made from what PROGRAM says to --help-all (syzygyd: --help).

There is no second description of a flag that could grow old. A page for the program and one for each of its commands (syzygy-migrate.1);
completions for bash, zsh and fish offer the flags of the command that stands before the cursor, their values where these are a list, and
files where they name one.
"""

import os
import re
import subprocess
import sys
from dataclasses import dataclass, field
from typing import Iterator, List, Tuple

USAGE = 2


@dataclass
class Option:
    flags: List[str]  # as they are typed: ["--application", "--app"]
    value: str  # how the help calls it: "DURATION", or empty for a switch
    choices: List[str]
    text: str

    def names_a_file(self) -> bool:
        return self.value == "FILE" or bool(re.search(r"-file$|^--(dir|config|result|baseline|write-baseline|replay-dir)$", self.flags[0]))


@dataclass
class Command:
    words: List[str]  # ["syzygy", "history", "adopt"]
    summary: str = ""
    usage: str = ""
    groups: List[Tuple[str, List[Option]]] = field(default_factory=list)
    notes: List[List[str]] = field(default_factory=list)  # paragraphs, as lines
    commands: List["Command"] = field(default_factory=list)

    @property
    def path(self) -> str:
        return " ".join(self.words[1:])

    @property
    def options(self) -> List[Option]:
        return [option for title, options in self.groups for option in options if option.flags[0].startswith("-")]

    def everything(self) -> Iterator["Command"]:
        yield self
        for command in self.commands:
            yield from command.everything()


def read(program: str, words: List[str]) -> Command:
    """What the complete help of PROGRAM WORDS says, and what its commands say."""
    clean = {name: value for name, value in os.environ.items() if not name.startswith("SYZYGY")}
    flag = "--help" if words[0] == "syzygyd" else "--help-all"
    said = subprocess.run([program, *words[1:], flag], check=True, capture_output=True, text=True, timeout=60, env=clean).stdout
    command = Command(words)
    blocks = [block.split("\n") for block in re.split(r"\n\n+", said.strip("\n"))]
    command.summary, usage = blocks[0][0], blocks[0][1]
    command.summary = re.sub(rf"^{words[0]}: ", "", command.summary).rstrip(".")
    command.usage = usage[len("Usage: ") :]
    for block in blocks[1:]:
        title = block[0][:-1]
        if title.endswith("commands"):
            listed = [line.split()[0] for line in block[1:] if re.match(r"  \S", line)]
            command.commands += [read(program, [*words, name]) for name in listed]
        elif block[0].endswith(":") and len(block) > 1 and (title == "Positionals" or re.match(r"  -", block[1])):
            command.groups.append((title, list(options(block[1:]))))
        else:
            command.notes.append(block)
    return command


def options(lines: List[str]) -> Iterator[Option]:
    entries: List[str] = []
    for line in lines:
        if re.match(r"  \S", line):
            entries.append(line.strip())
        else:
            entries[-1] += "  " + line.strip()
    for entry in entries:
        head, _, text = entry.partition("  ")
        flags, _, value = head.partition(" ")
        choices = re.search(r"\{([^}]*)\}", value)
        default = re.search(r"=(\S+)", value)
        text += f" [{default.group(1)}]" if default else ""
        kind = re.sub(r"[:=].*| \.\.\.|REQUIRED|Excludes:.*|\(Env.*", "", value).strip()
        yield Option(flags.split(","), kind, choices.group(1).split(",") if choices else [], text.strip())


# The manual.


def roff(text: str) -> str:
    text = (
        text.replace("\\", "\\e")
        .replace("-", "\\-")
        .replace("'", "\\(aq")
        .replace("`", "\\(ga")
        .replace("^", "\\(ha")
        .replace("~", "\\(ti")
    )
    return "\\&" + text if text.startswith(".") else text


def describe(command: Command) -> Iterator[str]:
    for title, listed in command.groups:
        if title != "Options":
            yield f'.SS "{roff(title)}"'
        for option in listed:
            yield ".TP"
            yield ", ".join(f"\\fB{roff(flag)}\\fR" for flag in option.flags) + (f" \\fI{roff(option.value)}\\fR" if option.value else "")
            choices = (
                f" ({', '.join(option.choices)})" if option.choices and not all(choice in option.text for choice in option.choices) else ""
            )
            yield roff(option.text + choices) or "\\&"


def notes(command: Command) -> Iterator[str]:
    for lines in command.notes:
        if lines[0].startswith("Exit codes: "):
            yield '.SH "EXIT STATUS"'
            for code in re.split(r"[;,] (?=(?:\d+|128\+n) )", " ".join(lines)[len("Exit codes: ") :].rstrip(".")):
                number, _, meaning = code.partition(" ")
                yield f".TP\n.B {roff(number)}\n{roff(meaning)}"
        elif lines[0].endswith(":") and len(lines) > 1:
            yield f".SH {roff(lines[0][:-1].split(',')[0].upper())}\n.nf"
            yield from (roff(line.strip()) for line in lines[1:])
            yield ".fi"
        else:
            yield ".SH ENVIRONMENT" if "environment variable" in lines[0] else ".PP"
            yield from (roff(line) for line in lines)


def page(command: Command, section: str, version: str, parent: Command) -> str:
    name = "-".join(command.words)
    own = command.commands if command is not parent else []
    lines = [f'.TH {name.upper()} {section} "" "Syzygy {version}" "Syzygy"', ".ad l", ".nh"]
    what = command.summary if command.summary.startswith("Syzygy") else command.summary[0].lower() + command.summary[1:]
    lines += [".SH NAME", f"{roff(name)} \\- {roff(what)}"]
    lines += [".SH SYNOPSIS", *(f".B {roff(each.usage)}\n.br" for each in [command, *own])]
    lines += [".SH DESCRIPTION", roff(command.summary) + "."]
    if command is parent:
        for each in command.commands:
            lines.append(
                f".TP\n\\fB{roff(' '.join(each.words))}\\fR\n{roff(each.summary)}: see \\fB{roff('-'.join(each.words))}\\fR({section})."
            )
    lines += [".SH OPTIONS", *describe(command)]
    for each in own:
        lines += [f'.SH "{roff(" ".join(each.words).upper())}"', roff(each.summary) + ".", *describe(each)]
    lines += notes(command)
    if command is not parent:
        lines += ['.SH "SEE ALSO"', f"\\fB{roff(parent.words[0])}\\fR({section})"]
    return "\n".join(lines) + "\n"


# The completions. Each follows the words before the cursor to the innermost command, and offers what that takes.


def quoted(text: str) -> str:
    return "'" + text.replace("'", "'\\''") + "'"


def bash(root: Command) -> str:
    name = root.words[0]
    paths = " | ".join(quoted(command.path) for command in root.everything() if command.path)
    values, words = [], []
    for command in root.everything():
        for option in command.options:
            if option.value:
                pattern = " | ".join(quoted(f"{command.path} {flag}") for flag in option.flags)
                what = f"-W {quoted(' '.join(option.choices))}" if option.choices else "-f" if option.names_a_file() else ""
                offer = f'mapfile -t COMPREPLY < <(compgen {what} -- "$word"); ' if what else ""
                values.append(f"    {pattern}) {offer}return ;;")
        offered = [child.words[-1] for child in command.commands] + [flag for option in command.options for flag in option.flags]
        words.append(f"    {quoted(command.path)}) offered={quoted(' '.join(offered))} ;;")
    return f"""# bash completion for {name}
_{name}() {{
  local word=${{COMP_WORDS[COMP_CWORD]}} path='' offered='' next i
  COMPREPLY=()
  for ((i = 1; i < COMP_CWORD; i++)); do
    if [ "${{COMP_WORDS[i]}}" = -- ]; then
      declare -F _command_offset >/dev/null && _command_offset $((i + 1))
      return
    fi
    next="${{path:+$path }}${{COMP_WORDS[i]}}"
    case $next in
      {paths}) path=$next ;;
    esac
  done
  case "$path ${{COMP_WORDS[COMP_CWORD - 1]}}" in
{chr(10).join(values)}
  esac
  case $path in
{chr(10).join(words)}
  esac
  mapfile -t COMPREPLY < <(compgen -W "$offered" -- "$word")
  [[ $word == -* ]] || [ ${{#COMPREPLY[@]}} -gt 0 ] || mapfile -t COMPREPLY < <(compgen -f -- "$word")
}}
complete -o filenames -F _{name} {name}
"""


def zsh(root: Command) -> str:
    name = root.words[0]
    paths = "|".join(quoted(command.path) for command in root.everything() if command.path)
    values, words = [], []

    def entry(term: str, text: str) -> str:
        return quoted(term.replace(":", "\\:") + ":" + text.replace("\\", "\\\\"))

    for command in root.everything():
        for option in command.options:
            if option.value:
                pattern = "|".join(quoted(f"{command.path} {flag}") for flag in option.flags)
                action = (
                    f"compadd -- {' '.join(option.choices)}"
                    if option.choices
                    else "_files"
                    if option.names_a_file()
                    else f"_message {quoted(option.value)}"
                )
                values.append(f"    {pattern}) {action}; return ;;")
        children = " ".join(entry(child.words[-1], child.summary) for child in command.commands)
        flags = " ".join(entry(flag, option.text) for option in command.options for flag in option.flags)
        words.append(f"    {quoted(command.path)}) commands=({children}); flags=({flags}) ;;")
    return f"""#compdef {name}
# zsh completion for {name}
_{name}() {{
  local place next i
  local -a commands flags
  for ((i = 2; i < CURRENT; i++)); do
    if [[ $words[i] == -- ]]; then
      shift $i words; (( CURRENT -= i )); _normal; return
    fi
    next="${{place:+$place }}$words[i]"
    case $next in
      {paths}) place=$next ;;
    esac
  done
  case "$place $words[CURRENT-1]" in
{chr(10).join(values)}
  esac
  case $place in
{chr(10).join(words)}
  esac
  if [[ $words[CURRENT] == -* ]]; then
    _describe -o option flags
  elif (( $#commands )); then
    _describe command commands
  else
    _files
  fi
}}
_{name} "$@"
"""


def fish(root: Command) -> str:
    name = root.words[0]
    paths = " ".join(quoted(command.path) for command in root.everything() if command.path)
    lines = [
        f"# fish completion for {name}",
        f"function __{name}_at --argument-names wanted",
        "  set -l path ''",
        "  for word in (commandline -opc)[2..-1]",
        '    set -l next (string trim -- "$path $word")',
        f'    contains -- "$next" {paths}; and set path $next',
        "  end",
        '  test "$path" = "$wanted"',
        "end",
    ]
    for command in root.everything():
        where = f"complete -c {name} -n {quoted('__' + name + '_at ' + quoted(command.path).replace(chr(39), chr(34)))}"
        for child in command.commands:
            lines.append(f"{where} -f -a {child.words[-1]} -d {fish_quoted(child.summary)}")
        for option in command.options:
            flags = " ".join(f"-l {flag[2:]}" if flag.startswith("--") else f"-s {flag[1:]}" for flag in option.flags)
            value = (
                f" -x -a {quoted(' '.join(option.choices))}"
                if option.choices
                else " -r -F"
                if option.names_a_file()
                else " -x"
                if option.value
                else ""
            )
            lines.append(f"{where} {flags}{value} -d {fish_quoted(option.text)}")
    return "\n".join(lines) + "\n"


def fish_quoted(text: str) -> str:
    return "'" + text.replace("\\", "\\\\").replace("'", "\\'") + "'"


def main() -> int:
    if len(sys.argv) != 4:
        print(__doc__, file=sys.stderr)
        return USAGE
    program, section, share = sys.argv[1:]
    name = os.path.basename(program)
    version = subprocess.run([program, "--version"], check=True, capture_output=True, text=True, timeout=60).stdout.split()[1]
    root = read(program, [name])
    files = {f"man/man{section}/{'-'.join(each.words)}.{section}": page(each, section, version, root) for each in [root, *root.commands]}
    files[f"bash-completion/completions/{name}"] = bash(root)
    files[f"zsh/site-functions/_{name}"] = zsh(root)
    files[f"fish/vendor_completions.d/{name}.fish"] = fish(root)
    for path, text in files.items():
        path = os.path.join(share, path)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "w") as file:
            file.write(text)
    return 0


if __name__ == "__main__":
    sys.exit(main())
