"""commands.py PROGRAM: prints every command of the program with its flags, one command a line.
commands.py PROGRAM LIST CHANGES: each command and flag of such a list must still be accepted, or be named in CHANGES.
"""

import pathlib
import re
import subprocess
import sys
from typing import Iterator


def run(program: str, *words: str) -> tuple[bool, str]:
    done = subprocess.run([program, *words], capture_output=True, text=True, timeout=60, check=False)
    return done.returncode == 0, done.stdout + done.stderr


def list_flags(text: str) -> list[str]:
    return sorted(set(re.findall(r"(?m)^\s+(?:-\w, )?(--[a-z][\w-]*)", text)) - {"--help"})


def print_commands(program: str) -> None:
    everything = run(program, "help", "--all")[1]
    for command in re.findall(r"(?m)^  ([a-z][\w-]*(?: [a-z][\w-]*)*)(?= [-<\[]|$)", everything):
        print(command, *list_flags(run(program, *command.split(), "--help")[1]))


def is_announced(name: str, changes: str) -> bool:
    return re.search(rf"(?<![\w-]){re.escape(name)}(?![\w-])", changes) is not None


def find_losses(program: str, line: str, changes: str) -> Iterator[str]:
    command = [word for word in line.split() if not word.startswith("--")]
    known, text = run(program, *command, "--help")
    if not known or "unexpected argument" in text:
        if not is_announced(" ".join(command), changes):
            yield " ".join(command)
        return
    for flag in sorted(set(line.split()) - set(command) - set(list_flags(text))):  # A hidden flag is not listed.
        if "unknown flag" in run(program, *command, flag + "=1", "--help")[1] and not is_announced(flag, changes):
            yield " ".join([*command, flag])


def main() -> int:
    if len(sys.argv) == 2:
        print_commands(sys.argv[1])
        return 0
    lines, changes = (pathlib.Path(path).read_text(encoding="utf-8") for path in sys.argv[2:])
    losses = [loss for line in lines.splitlines() for loss in find_losses(sys.argv[1], line, changes)]
    print("\n".join("no longer accepted: " + loss for loss in losses) or "commands ok")
    return 1 if losses else 0


if __name__ == "__main__":
    sys.exit(main())
