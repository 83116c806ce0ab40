"""commands.py PROGRAM LIST…: every command and flag of the releases' lists must still be accepted, hidden or not."""

import fileinput
import functools
import subprocess
import sys
from typing import Iterator


@functools.cache  # The releases share most commands and flags.
def ask_for_help(program: str, *words: str) -> tuple[bool, str]:
    done = subprocess.run([program, *words, "--help"], capture_output=True, text=True, timeout=60, check=False)
    return done.returncode == 0, done.stdout + done.stderr


def find_losses(program: str, line: str) -> Iterator[str]:
    command = [word for word in line.split() if not word.startswith("--")]
    known, text = ask_for_help(program, *command)
    if not known or "unexpected argument" in text:
        yield " ".join(command)
        return
    shown = text.replace("=", " ").split()
    for flag in line.split()[len(command) :]:
        if flag not in shown and "unknown flag" in ask_for_help(program, *command, flag + "=1")[1]:
            yield " ".join([*command, flag])


def main() -> int:
    with fileinput.input(sys.argv[2:], encoding="utf-8") as lines:
        losses = [f"{loss} ({lines.filename()})" for line in lines for loss in find_losses(sys.argv[1], line)]
    print("\n".join("no longer accepted: " + loss for loss in losses) or "commands ok")
    return 1 if losses else 0


if __name__ == "__main__":
    sys.exit(main())
