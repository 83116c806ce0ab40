"""Settles a bill at a region that does not offer POST /v1/payments/settle, with the calls of release 0.5.0.

There, a rejection does not close a request ID, so an earlier attempt that is still on its way can succeed after it.
That is why this procedure never sends "confirm": "auto". Such an attempt then only holds money, and the hold expires.
"""

import secrets
from dataclasses import replace
from decimal import Decimal
from typing import TYPE_CHECKING

import msgspec

from ._result import Settlement, pending_after
from .errors import GatewayError, RefusedError
from .model import Payment, PaymentRequest

if TYPE_CHECKING:
    from .client import Client

# By these errors, a business rule rejects a bill that has no payment under its request ID. The gateway checks them
# after it has looked for a retry. Every other error leaves the bill pending.
_BILL_REJECTIONS = (
    "beneficiary_not_insured",
    "credential_mismatch",
    "identity_mismatch",
    "institution_not_designated",
    "invalid_region",
    "kin_account",
    "not_supported",
    "own_account_first",
    "purpose_forbidden",
    "region_pair_closed",
    "remote_use_required",
)


def settle_at_older_region(client: "Client", bill: PaymentRequest, request_id: str) -> Settlement:
    """Add the fields that the region would state itself. Only "paid" and "not_paid" are final here."""
    result = _hold_and_confirm(client, bill, request_id)
    if result.state == "pending":
        return result
    payment = result.payment
    relatives_paid = payment.amount - payment.cash_due if payment and result.state == "paid" else Decimal("0.00")
    result = replace(result, final=True, result=result.state, relatives_paid=relatives_paid)
    if isinstance(result.cause, RefusedError):
        return replace(result, message=result.cause.problem.detail, message_zh=result.cause.problem.detail_zh)
    if payment and payment.decline_reason:
        return replace(result, message=payment.decline_reason.message, message_zh=payment.decline_reason.message_zh)
    return result


def _hold_and_confirm(client: "Client", bill: PaymentRequest, request_id: str) -> Settlement:
    """Treat every call as a possible retry, so that the result is not "not_paid" if an earlier one may have paid."""
    result = _try_bill(client, bill, request_id)
    if result.state != "not_paid":
        return result
    try:
        info = client.info()
        may_be_lost = info.lost_until is not None and bill.visit_date <= info.lost_until.date()
        if info.recovering or (may_be_lost and info.incomplete):
            return _pending("region_recovering", result.payment)
        if may_be_lost:  # The recovery may have found the payment since the first try.
            result = _try_bill(client, bill, request_id)
        return _check_unpaid(client, bill, request_id, result) if result.state == "not_paid" else result
    except GatewayError as error:
        return pending_after(error, result.payment)


def _try_bill(client: "Client", bill: PaymentRequest, request_id: str) -> Settlement:
    """Send the request, and confirm its payment if that is held. "not_paid" is not yet certain."""
    try:
        payment = _create(client, bill, request_id)
    except GatewayError as error:
        if isinstance(error, RefusedError) and _rejects_bill(error.problem.code, bill):
            return Settlement("not_paid", bill.amount, error.problem.code, cause=error)
        return pending_after(error, None)
    try:
        return _settlement_of(_confirm(client, payment) if payment.status == "held" else payment)
    except GatewayError as error:
        return pending_after(error, payment)


def _rejects_bill(code: str, bill: PaymentRequest) -> bool:
    has_nothing_to_pay = code == "invalid_amount" and bill.amount == 0
    return has_nothing_to_pay or code in _BILL_REJECTIONS


def _create(client: "Client", bill: PaymentRequest, request_id: str) -> Payment:
    if bill.confirm == "auto":
        try:
            return client.create_payment(msgspec.structs.replace(bill, confirm=None), request_id=request_id)
        except RefusedError as refusal:
            if refusal.problem.code != "conflict":  # Otherwise, create_payment may have sent it unchanged.
                raise
    return client.create_payment(bill, request_id=request_id)


def _confirm(client: "Client", held: Payment) -> Payment:
    try:
        return client.confirm(held.payment_id, request_id=secrets.token_hex(16), wait=client._settle_wait)
    except RefusedError as refusal:
        if refusal.problem.code not in ("wrong_state", "expired"):
            raise
    return client.payment(held.payment_id)  # Another decision came first.


def _settlement_of(payment: Payment) -> Settlement:
    if payment.status in ("capturing", "captured"):
        return Settlement("paid", payment.cash_due, payment=payment)
    if not is_unpaid(payment):
        return _pending(payment.status, payment)
    if any(decline.code == "premium_paid" for decline in payment.declines):
        return _pending("premium_paid", payment)
    reason = payment.decline_reason.code if payment.decline_reason else payment.status
    return Settlement("not_paid", payment.amount, reason, payment)


def is_unpaid(payment: Payment) -> bool:
    """Say whether a payment has taken nothing and will take nothing."""
    return payment.status in ("declined", "releasing", "released", "expired") and payment.captured == 0


def _check_unpaid(client: "Client", bill: PaymentRequest, request_id: str, result: Settlement) -> Settlement:
    """Return the result unless the payments of all platforms leave too little of the bill, or one is this request's."""
    used = client.search_payments(bill_id=bill.bill.id, institution=bill.institution.code, limit=1).bill_used
    if used is None:
        return _pending("no_response", result.payment)
    if used > 0 and used + bill.amount > bill.bill.self_borne - (bill.bill.own_account_paid or 0):
        return _pending("amount_exceeds_self_borne", result.payment)
    if used > 0:
        for payment in client.search_payments(request_id=request_id).payments:
            if not is_unpaid(payment):
                return _pending(payment.status, payment)
    return result


def _pending(reason: str, payment: Payment | None) -> Settlement:
    return Settlement("pending", reason=reason, payment=payment)
