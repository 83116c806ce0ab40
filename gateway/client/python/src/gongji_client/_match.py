"""Checks that a response is whole and belongs to its request."""

import csv
import io
from typing import Any
from urllib.parse import parse_qs, urlsplit

import msgspec

_NO_ID = "/"  # stands for an id that the response must not have
_LISTS = ("payments", "refunds", "mandates", "grants", "top_ups")


class ForeignResponseError(ValueError):
    """The response belongs to another request. It counts as lost, and none of it is shown to the caller."""

    def __init__(self, *, lacks_echo: bool = False) -> None:
        super().__init__(
            "The response lacks the header Gongji-Call: check that the proxies pass it on in both directions. "
            "响应缺少 Gongji-Call 头，请确认途经的代理双向转发该头。"
            if lacks_echo
            else "The response belongs to another request: check the proxies in between. "
            "响应不属于本次请求，请检查途经的代理。"
        )


def check_response(method: str, path: str, body: bytes, response: bytes) -> None:
    """Raise ValueError unless a successful response fits its request."""
    url = urlsplit(path)
    kind, named, part, refund_id, *_ = [*url.path.split("/")[2:], "", "", ""]
    if kind == "daily-bills":
        return _check_bill(named, response)
    sent, got = msgspec.json.decode(body or b"{}"), msgspec.json.decode(response, type=dict[str, Any])
    want = {name: sent.get(name) for name in ("visit_id", "bill_id")}
    if kind == "payments" and named in ("settle", "reverse"):
        named = ""
    if method == "POST" and (not named or part in ("refunds", "top-ups")):
        want["request_id"] = sent.get("request_id")
    named = "" if named == "search" else named
    if kind == "grants":
        want |= {"grant_id": named, "payment_id": _NO_ID}
    elif kind == "payments":
        want |= {"payment_id": named, "subject": named, "refund_id": refund_id if part == "refunds" else _NO_ID}
    elif kind == "quotes":
        want["payment_id"] = _NO_ID
    day = parse_qs(url.query).get("day", [""])[0]
    lists = [items for name in _LISTS if isinstance(items := got.get(name), list)]
    for item in [got, *(item for items in lists for item in items if isinstance(item, dict))]:
        if any(value and item.get(name) and item[name] != value for name, value in want.items()):
            raise ForeignResponseError
        if not str(item.get("created") or day).startswith(day):
            raise ForeignResponseError
    return None


def _check_bill(day: str, file: bytes) -> None:
    """HTTP cannot show that a file is whole when a proxy speaks HTTP/1.0 to the node. The last row can."""
    rows = csv.reader(io.TextIOWrapper(io.BytesIO(file), encoding="utf-8-sig", newline=""), strict=True)
    paid = refunded = 0
    whole = foreign = False
    try:
        next(rows, None)
        for kind, time, row_paid, row_refunded, *_ in rows:
            fen = int(row_paid.replace(".", "")), int(row_refunded.replace(".", ""))
            if kind in ("total", "合计"):
                whole = fen == (paid, refunded) and next(rows, None) is None and file.endswith(b"\n")
                break
            foreign |= not time.startswith(day)
            paid, refunded = paid + fen[0], refunded + fen[1]
    except (ValueError, csv.Error):  # not chained: the message may quote the file
        whole = False
    if not whole:
        raise ValueError("The bill is truncated: it does not end with its totals. 对账单不完整，末行不是其合计。")
    if foreign:
        raise ForeignResponseError
