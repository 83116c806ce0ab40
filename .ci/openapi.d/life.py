"""The life of a payment through the generated Python client: life.py BEIJING SHANGHAI.

Prints the ids of what it has made, as assignments for a shell.
"""

import sys
import time
from collections.abc import Callable
from datetime import datetime, timedelta, timezone
from typing import TypeVar

import openapi_client as api

T = TypeVar("T")
TODAY = datetime.now(timezone(timedelta(hours=8))).date()
PAYER = api.Person(id_type=api.IDType.RESIDENT, id_number="110105199412083943", name="张国庆", region="110000")
PATIENT = api.Person(id_type=api.IDType.RESIDENT, id_number="110105198410154248", name="张洋", region="110000")


def wait_for(read: Callable[[], T], is_done: Callable[[T], bool]) -> T:
    """Read until the regions have heard from each other."""
    deadline = time.monotonic() + 60
    while not is_done(value := read()):
        assert time.monotonic() < deadline, value
        time.sleep(0.1)
    return value


def make_grant(home: api.ApiClient) -> api.Grant:
    grants = api.GrantsApi(home)
    text = grants.get_commitment()
    request = api.GrantRequest(
        request_id="python-grant",
        payer=PAYER,
        beneficiary=PATIENT,
        relation=api.Relation.SPOUSE,
        channel=api.Channel.PORTAL,
        proofs=[],
        valid_from=TODAY,
        per_payment_limit="120.00",
        consent=api.Consent(version=text.version, digest=text.digest, signature="c2lnbmVk"),
    )
    made = grants.create_grant(request)
    grant = grants.patch_grant(made.grant_id, api.GrantPatch(request_id="python-change", annual_limit="1000.00"))
    assert (grant.status, grant.per_payment_limit) == (api.GrantStatus.ACTIVE, "120.00"), grant
    return grant


def new_request(name: str, grant: api.Grant) -> api.PaymentRequest:
    return api.PaymentRequest(
        request_id=f"python-{name}",
        beneficiary=PATIENT,
        credential=api.Credential(type=api.CredentialType.E_CREDENTIAL, holder_id_number=PATIENT.id_number),
        institution=api.Institution(code="H31000000001", kind=api.InstitutionKind.HOSPITAL),
        purpose=api.Purpose.OUTPATIENT,
        visit_id=f"python-visit-{name}",
        visit_date=TODAY,
        bill=api.Bill(id=f"python-bill-{name}", total="500.00", fund_paid="300.00", self_borne="200.00"),
        amount="200.00",
        confirm=api.ConfirmMode.MANUAL,
        grants=[grant.grant_id],
    )


def pay(visit: api.ApiClient, grant: api.Grant) -> api.Payment:
    payments = api.PaymentsApi(visit)
    request = new_request("payment", grant)
    question = api.QuoteRequest.model_validate(request.to_dict())
    quote = wait_for(lambda: payments.quote(question), lambda q: q.status == api.QuoteStatus.HELD)
    assert (quote.cash_due, quote.legs[0].limited_by) == ("80.00", api.LimitCode.PAYMENT_LIMIT), quote
    made = payments.create_payment(request).payment_id
    assert payments.create_payment(request).payment_id == made
    wait_for(lambda: payments.get_payment(made), lambda p: p.status == api.PaymentStatus.HELD)
    payments.confirm_payment(made, api.Confirmation(request_id="python-confirm", amount="100.00"))
    return wait_for(lambda: payments.get_payment(made), lambda p: p.status == api.PaymentStatus.CAPTURED)


def give_back(visit: api.ApiClient, payment_id: str) -> api.Refund:
    refunds = api.RefundsApi(visit)
    try:
        refunds.create_refund(payment_id, api.RefundRequest(request_id="python-much", amount="100.01", reason="退药"))
    except api.ApiException as refusal:
        assert isinstance(refusal.data, api.Problem), refusal
        assert refusal.data.code == api.ProblemCode.REFUND_EXCEEDS_CAPTURED, refusal
    else:
        raise AssertionError("more was refunded than captured")
    made = refunds.create_refund(
        payment_id, api.RefundRequest(request_id="python-refund", amount="30.00", reason="退药")
    )
    return wait_for(lambda: refunds.get_refund(payment_id, made.refund_id), lambda r: r.status == api.RefundStatus.DONE)


def end_bill(visit: api.ApiClient, grant: api.Grant) -> None:
    payments = api.PaymentsApi(visit)
    request = new_request("settlement", grant)
    paid = wait_for(lambda: payments.settle_payment(request, wait=5), lambda r: r.final)
    assert (paid.result, paid.cash_due, paid.relatives_paid) == (api.BillStatus.PAID, "80.00", "120.00"), paid
    reversal = wait_for(lambda: payments.reverse_payment(request), lambda r: r.final)
    assert (reversal.result, reversal.relatives_paid) == (api.BillStatus.REVERSED, "0.00"), reversal


def reconcile(visit: api.ApiClient, payment: api.Payment, refund: api.Refund) -> None:
    lists = api.ReconcilingApi(visit)
    assert payment.created
    page = lists.list_payments(payment.created.date(), status=api.PaymentStatus.CAPTURED)
    assert (payment.payment_id, "100.00", "30.00") in [(p.payment_id, p.captured, p.refunded) for p in page.payments]
    assert refund in lists.list_refunds_of_day(refund.created.date()).refunds
    notices = api.NoticesApi(visit).list_notices(after=0).notices
    last = [n for n in notices if n.payment_id == payment.payment_id][-1]
    assert (last.kind, last.status, last.amount) == (api.NoticeKind.REFUND, "done", "30.00"), last
    assert refund.refund_id in lists.get_daily_bill(last.time.date(), headings=api.Language.ZH).decode()


def main() -> None:
    home, visit = (api.ApiClient(api.Configuration(host=host)) for host in sys.argv[1:])
    grant = make_grant(home)
    payment = pay(visit, grant)
    refund = give_back(visit, payment.payment_id)
    reconcile(visit, payment, refund)
    end_bill(visit, grant)
    print(f"GRANT_ID={grant.grant_id} PAYMENT_ID={payment.payment_id} REFUND_ID={refund.refund_id}")


if __name__ == "__main__":
    main()
