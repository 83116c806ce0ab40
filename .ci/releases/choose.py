"""choose.py FOLDER: prints the recorded runs that show the most different effects, up to a size that git can keep."""

import pathlib
import sys
import zlib

PACKED_MAX = 950_000  # bytes; a file of the repository has at most 1 MiB
RUN_MAX = 1_000_000  # characters at the start of a run that are looked at


def read_run(path: pathlib.Path) -> list[tuple[str, str]]:
    """Returns the lines of a run, each with its effect: the kind and size of the command, and the tables it wrote."""
    with path.open() as file:
        head, *lines = file.read(RUN_MAX).split("\n")[:-1]
    return [(head, "")] + [
        (f"{stamp} {command} {digest}", f"{command[:4]} {min(len(command) // 512, 8)} {tables}")
        for stamp, command, digest, tables in map(str.split, lines)
    ]


def main() -> None:
    runs = [read_run(path) for path in sorted(pathlib.Path(sys.argv[1]).iterdir())]
    seen, room = {""}, PACKED_MAX
    while runs:
        # Each run is cut behind its last new effect. The one with the most new effects for its size is taken.
        for run in runs:
            while run and run[-1][1] in seen:
                run.pop()
        runs = [run for run in runs if run]
        if not runs:
            break
        best = max(runs, key=lambda run: len({effect for _, effect in run} - seen) / sum(len(line) for line, _ in run))
        runs.remove(best)
        text = "".join(line + "\n" for line, _ in best)
        if (size := len(zlib.compress(text.encode(), 9))) <= room:
            room -= size
            seen |= {effect for _, effect in best}
            sys.stdout.write(text)


if __name__ == "__main__":
    main()
