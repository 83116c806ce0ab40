"""The calls that the example leaves out, against the testnet of .ci/clients."""

import os
from datetime import datetime, timedelta
from decimal import Decimal
from pathlib import Path

import pytest
from msgspec.structs import replace

from example import PATIENT, PAYER, grant
from gongji_client import BEIJING, Client, Key, RefusedError
from gongji_client import new_request_id as new
from gongji_client.model import Bill, Consent, Credential, GrantRequest, Institution, PaymentRequest

TODAY = datetime.now(BEIJING).date()


def emergency() -> PaymentRequest:
    return PaymentRequest(
        beneficiary=PATIENT,
        credential=Credential(type="id_card", holder_id_number=PATIENT.id_number),
        institution=Institution(code="H31000000001", kind="hospital"),
        purpose="emergency",
        visit_id=new(),
        visit_date=TODAY,
        bill=Bill(id=new(), total=Decimal(5), fund_paid=Decimal(0), self_borne=Decimal(5)),
        amount=Decimal(5),
    )


def connect(key_id: str) -> Client:
    return Client(os.environ["GONGJI_NODES"].split(","), Key(key_id, Path(os.environ["GONGJI_KEY"]).read_bytes()))


def test_every_call() -> None:
    c = connect("every-call-1")
    assert c.rules().annual_share == Decimal("0.7")
    assert not c.info().recovering
    g = grant(c, TODAY)
    assert g
    assert c.patch_grant(g, request_id=new(), valid_until=TODAY + timedelta(9)).valid_until
    assert not c.patch_grant(g, request_id=new(), annual_limit=Decimal(900), remove=["valid_until"]).valid_until
    assert c.grant(g).annual_limit == 900
    assert g in [found.grant_id for found in c.search_grants(beneficiary=PATIENT).grants]
    assert c.set_order(PATIENT, [], request_id=new()).grants == [g]
    assert c.quota(PAYER).grants

    assert c.suspend_grant(g, request_id=new()).status == "suspended"
    request, request_id = emergency(), new()
    declined = c.create_payment(request, request_id=request_id)
    assert declined.declines[0].code == "grant_not_active"
    assert declined.created
    p = declined.payment_id
    assert c.create_payment(request, request_id=request_id).payment_id == p
    assert c.resume_grant(g, request_id=new()).status == "active"
    assert c.complete(p, request_id=new(), grants=[g]).status == "held"
    assert c.confirm(p, request_id=new(), amount=Decimal(4), wait=30).captured == 4
    refund = c.create_refund(p, Decimal(4), "退药", request_id=new())
    assert c.refund(p, refund.refund_id).reason == c.refunds(p).refunds[0].reason == "退药"
    assert c.search_payments(request_id=request_id).payments[0].payment_id == c.payment(p).payment_id
    assert c.cancel(c.create_payment(emergency(), request_id=new()).payment_id, request_id=new()).decided
    assert c.trace(p).events
    assert b"gongji-evidence-v1" in c.evidence(p)

    assert c.payments_of_day(declined.created.date(), status="captured", limit=1).payments
    assert c.refunds_of_day(refund.created.date()).refunds
    assert not c.refunds_of_day(TODAY, institution="医院 +&~*").refunds  # the query is signed as it is sent
    assert c.daily_bill(TODAY, headings="zh").decode("utf-8-sig").splitlines()[-1].startswith("合计")
    assert c.daily_bill_with_status(TODAY - timedelta(1)).day_over
    assert c.payments_of_day(TODAY - timedelta(1)).day_over
    with pytest.raises(RefusedError, match="not begun"):
        c.daily_bill(TODAY + timedelta(2))
    assert c.notices(1, limit=1).notices[0].number == 2

    mandate = c.create_mandate(g, request_id=new(), max_amount=Decimal(1))
    assert c.mandates(g).mandates[0].max_amount == 1
    assert c.end_mandates(g, request_id=new(), mandate_id=mandate.mandate_id).mandates[0].status == "ended"
    assert c.renounce_grant(g, request_id=new()).status == "revoked"
    with pytest.raises(RefusedError, match="wrong_state"):
        c.accept_grant(g, request_id=new())


def test_settle_and_reverse() -> None:
    c = connect("every-call-1")
    g = grant(c, TODAY)
    assert g
    request, first, second = emergency(), new(), new()
    paid = c.settle(request, request_id=first)
    assert (paid.final, paid.state, paid.cash_due, paid.relatives_paid) == (True, "paid", Decimal(0), Decimal(5))
    again = c.settle(request, request_id=second)
    assert (again.final, again.state, again.result) == (True, "pending", "already_paid")
    assert again.others_paid == 5
    while (reversal := c.reverse(request, request_id=first)).reason == "in_progress":
        assert not reversal.final
    assert (reversal.final, reversal.result, reversal.relatives_paid) == (True, "reversed", Decimal(0))
    assert c.settle(request, request_id=second).result == "already_paid"
    with pytest.raises(RefusedError, match="request_closed"):
        c.create_payment(request, request_id=second)
    nothing = c.settle(replace(emergency(), amount=Decimal(0)), request_id=new())
    assert (nothing.final, nothing.result, nothing.cash_due) == (True, "not_paid", Decimal(0))
    c.revoke_grant(g, request_id=new())


def test_wallet() -> None:
    c = connect("every-call-1")
    assert c.rules().premiums
    assert "310000" in [region.code for region in c.regions().regions if region.open]
    reason = c.quote(emergency()).decline_reason
    assert reason
    assert reason.code == "no_active_grant"
    with pytest.raises(RefusedError) as refusal:
        c.quote(replace(emergency(), insured_year=TODAY.year))  # Only a premium has an insured year.
    assert refusal.value.problem.field == "/insured_year"
    assert c.set_notice_kinds(["top_up"], request_id=new()).kinds == ["top_up"]

    text = c.commitment()
    request = GrantRequest(
        payer=PAYER,
        beneficiary=PATIENT,
        relation="parent",
        channel="portal",
        consent=Consent(version=text.version, digest=text.digest, signature="c2lnbmVk"),
        valid_from=TODAY,
        funding="virtual_limit",
        monthly_limit=Decimal(6),
    )
    wallet = c.create_grant(request, request_id=new())
    g = wallet.grant_id
    assert wallet.limit == 0
    assert wallet.monthly_limit == 6
    request_id = new()
    top_up = c.create_top_up(g, Decimal(9), request_id=request_id)
    assert top_up.status == "done"
    assert c.top_ups(g).top_ups == [c.create_top_up(g, Decimal(9), request_id=request_id)] == [top_up]
    assert c.patch_grant(g, request_id=new(), monthly_limit=Decimal(7)).monthly_limit == 7
    assert c.summary(PATIENT).grants[0].available == 7
    p = c.create_payment(emergency(), request_id=new()).payment_id
    assert c.confirm(p, request_id=new(), wait=30).captured == 5

    rows = c.statement(PAYER, "payer", TODAY, TODAY + timedelta(1), view="rows", limit=2).rows
    assert rows
    assert (rows[0].payment_id, rows[1].top_up_id) == (p, top_up.top_up_id)
    assert top_up.top_up_id in [notice.top_up_id for notice in c.notices(limit=1000, include=["top_up"]).notices]
    supervisor = connect("supervisor-1")
    later = supervisor.movements(limit=1000, cursor=supervisor.movements(limit=1).next_cursor)
    assert top_up.top_up_id in [movement.top_up_id for movement in later.movements]
    assert not c.set_notice_kinds([], request_id=new()).kinds
    assert c.revoke_grant(g, request_id=new()).end_message_zh
