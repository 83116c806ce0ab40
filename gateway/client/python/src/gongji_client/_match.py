"""Checks that a response is whole and belongs to its request, also where a gateway is too old to return Gongji-Call."""

import csv
import io
from typing import Any
from urllib.parse import parse_qs, urlsplit

import msgspec

_NO_ID = "/"  # stands for an id that the response must not have
_LISTS = ("payments", "refunds", "mandates", "grants", "top_ups")


class ForeignResponseError(ValueError):
    """The response belongs to another request. It counts as lost, and none of it is shown to the caller."""

    def __init__(self) -> None:
        super().__init__(
            "The response belongs to another request: check the proxies in between. "
            "响应不属于本次请求，请检查途经的代理。"
        )


def check_response(method: str, path: str, body: bytes, response: bytes, echoed: bool) -> None:
    """Raise ValueError unless a successful response fits its request. `echoed`: it has returned Gongji-Call."""
    url = urlsplit(path)
    kind, named, part, refund_id, *_ = [*url.path.split("/")[2:], "", "", ""]
    if kind == "daily-bills":
        return _check_bill(named, response)
    sent, got = msgspec.json.decode(body or b"{}"), msgspec.json.decode(response, type=dict[str, Any])
    want = {name: sent.get(name) for name in ("visit_id", "bill_id")}
    if kind == "payments" and named in ("settle", "reverse"):
        named = ""
    creates = method == "POST" and (not named or part in ("refunds", "top-ups"))
    if creates:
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
        # These are weaker signs, and a later gateway may show a person under a new identity number.
        if not echoed and (_has_other_person(sent, item) or (creates and _has_other_amount(sent, item))):
            raise ForeignResponseError
    return None


def _has_other_amount(sent: dict[str, Any], got: dict[str, Any]) -> bool:
    return "request_id" not in got and "amount" in sent and got.get("amount", sent["amount"]) != sent["amount"]


def _has_other_person(sent: dict[str, Any], got: dict[str, Any]) -> bool:
    for name in ("person", "payer", "beneficiary"):
        if name in sent and isinstance(got.get(name), dict):
            number, parts = sent[name]["id_number"].strip().upper(), str(got[name].get("id_number", "")).split("*")
            if not number.startswith(parts[0]) or not number.endswith(parts[-1]):
                return True
    return False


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
