"""compare.py OLD NEW: what was answered then must be answered now. New fields may come."""

import json
import re
import sys
from typing import Any, Iterator

# States that go on by themselves while nobody looks.
MOVED_ON = {"held": {"released", "expired", "releasing"}, "placed": {"released", "releasing", "in_doubt"}}
MOMENT = re.compile(r"^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)(?:\.(\d+))?(.*)$")


def read_lines(path: str) -> list[Any]:
    with open(path, encoding="utf-8") as lines:
        return [json.loads(line) for line in lines if line.strip()]


def to_millisecond(value: Any) -> Any:
    moment = MOMENT.match(value) if isinstance(value, str) else None
    return (moment[1], (moment[2] or "").ljust(3, "0")[:3], moment[3]) if moment else value


def may_have_changed(old: Any, new: Any, at: str) -> bool:
    if at.endswith("/day_over"):  # The responses were recorded on the day that they list.
        return old is False and new is True
    return isinstance(old, str) and new in MOVED_ON.get(old, ())


def find_losses(old: Any, new: Any, at: str) -> Iterator[str]:
    if at.endswith(("/message", "/message_zh", "/zh", "/en")) and new:  # A text may be reworded.
        return
    if isinstance(old, dict):
        for key, value in old.items():
            if key == "cash_due" and old.get("status") == "held":  # The hold may have expired since.
                continue
            if isinstance(new, dict) and key in new:
                yield from find_losses(value, new[key], f"{at}/{key}")
            else:
                yield f"{at}/{key} is gone"
    elif isinstance(old, list):
        if not isinstance(new, list) or len(new) < len(old):
            yield f"{at} is shorter"
            return
        for i, value in enumerate(old):
            yield from find_losses(value, new[i], f"{at}/{i}")
    elif to_millisecond(old) != to_millisecond(new) and not may_have_changed(old, new, at):
        yield f"{at}: {old!r} is now {new!r}"


def main() -> int:
    old, new = read_lines(sys.argv[1]), read_lines(sys.argv[2])
    losses = [loss for i, (a, b) in enumerate(zip(old, new)) for loss in find_losses(a, b, f"answer {i + 1}")]
    if len(new) < len(old):
        losses.append("answers are missing")
    print("\n".join(losses) or f"data ok: {len(old)} old answers come again")
    return 1 if losses else 0


if __name__ == "__main__":
    sys.exit(main())
