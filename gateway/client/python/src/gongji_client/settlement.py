"""The cashier's two calls. Settle gives a bill a final result, and reverse undoes a request whatever its outcome."""

from dataclasses import replace
from typing import TYPE_CHECKING

from msgspec.structs import asdict

from ._places import SETTLE_PATH
from ._result import Settlement, pending_after
from ._settle_older import is_unpaid, settle_at_older_region
from .errors import GatewayError, RefusedError
from .model import BillResult, PaymentRequest, Problem

if TYPE_CHECKING:
    from .client import Client

__all__ = ["Settlement", "reverse", "settle"]


def settle(client: "Client", bill: PaymentRequest, request_id: str) -> Settlement:
    """Implement Client.settle."""
    query = f"?wait={client._settle_wait}" if client._settle_wait else ""
    settlement = _end_bill(client, SETTLE_PATH + query, bill, request_id)
    if _is_unknown_call(settlement):
        return settle_at_older_region(client, bill, request_id)
    if settlement.result == "paid":
        return replace(settlement, state="paid")
    was_completed = settlement.payment is not None and not is_unpaid(settlement.payment)  # only an emergency can be
    if settlement.result == "not_paid" and not was_completed:
        return replace(settlement, state="not_paid")
    return settlement


def reverse(client: "Client", bill: PaymentRequest, request_id: str) -> Settlement:
    """Implement Client.reverse."""
    settlement = _end_bill(client, "/v1/payments/reverse", bill, request_id)
    return replace(settlement, reason="not_supported") if _is_unknown_call(settlement) else settlement


def _end_bill(client: "Client", path: str, bill: PaymentRequest, request_id: str) -> Settlement:
    try:
        response = client._ask(BillResult, "POST", path, request_id=request_id, **asdict(bill))
    except GatewayError as error:
        return pending_after(error, None)
    is_rejected = response.result == "already_paid" or (response.result == "not_paid" and response.payment is None)
    return Settlement(
        "pending",
        response.cash_due,
        response.reason,
        response.payment,
        _new_rejection(response) if is_rejected else None,
        final=response.final,
        result=response.result,
        relatives_paid=response.relatives_paid,
        others_paid=response.others_paid,
        message=response.message,
        message_zh=response.message_zh,
    )


def _new_rejection(response: BillResult) -> RefusedError:
    """Return the error that create_payment has for a rejected request. Programs show its message."""
    problem = Problem(
        type="",
        title=response.message,
        title_zh=response.message_zh,
        status=422,
        code=response.reason or "",
        detail=response.message,
        detail_zh=response.message_zh,
        origin="",
        retryable=False,
        outcome="none",
        field=response.field,
        bill_paid=(response.others_paid or None) if response.result == "already_paid" else None,
    )
    return RefusedError(problem)


def _is_unknown_call(settlement: Settlement) -> bool:
    """Say whether the region, or one of its nodes, is older than the call."""
    return not settlement.final and settlement.reason in ("not_found", "not_supported")
