"""One method for each call of the API."""

import logging
import secrets
import ssl
import time
from collections.abc import Mapping, Sequence
from datetime import date, datetime
from decimal import Decimal
from threading import Thread
from typing import Any, Literal, Self, TypeVar

import msgspec
from msgspec.structs import asdict

from . import model as m
from ._encoding import _id, _plain, _query
from ._places import SETTLE_PATH
from ._transport import Request, Transport, read_date
from .certificate import CertificateFiles, load_context, read_validity, store_certificate
from .settlement import Settlement, _add_state, _end_bill
from .signing import Signer

T = TypeVar("T")

_BILL_MAX = 256 << 20  # about a million rows
_RENEW_EVERY = 3600  # seconds between automatic attempts


def new_request_id() -> str:
    """Make an id that nobody else has made. Store it with the request before you send that."""
    return secrets.token_hex(16)


class Client:
    """Asks the nodes of one region. Threads may share one, and a process may fork after using one.

    A call is repeated for `patience` seconds, of which one try takes at most `attempt`; it returns an answer or raises
    RefusedError or UnknownOutcomeError. `certificate` names the files of a client certificate that the client keeps
    renewed, and `tls` has one that it leaves alone. Only a testnet takes calls without a signer.
    A call with `cursor` returns one page: ask again with its `next_cursor` while there is one.
    `skip_capture_wait` has no effect, because `settle` never waits for the capture. It remains for released programs.
    """

    def __init__(
        self,
        nodes: Sequence[str],
        signer: Signer | None,
        *,
        tls: ssl.SSLContext | None = None,
        certificate: CertificateFiles | None = None,
        attempt: float = 35,
        patience: float = 60,
        allow_plaintext: bool = False,
        skip_capture_wait: bool = False,
    ) -> None:
        if tls and certificate:
            raise ValueError("pass either tls or certificate")
        self._transport = Transport(nodes, signer, tls, attempt, patience, allow_plaintext=allow_plaintext)
        self._files, self._chain, self._renew_at = certificate, b"", float("inf")
        if certificate:
            self._load_certificate(certificate)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Let go of the connections."""
        self._transport.close()

    @property
    def certificate_expires(self) -> datetime | None:
        """When the client certificate expires, if the last response has warned of that (in the last 60 days)."""
        return self._transport.certificate_expires

    def certificate(self) -> m.PlatformCertificate:
        """Fetch the certificate that the platform should use, and store nothing."""
        request = Request("GET", "/v1/certificate")
        return self._transport.send(request, lambda body, _: msgspec.json.decode(body, type=m.PlatformCertificate))

    def renew_certificate(self) -> m.PlatformCertificate:
        """Read the certificate files again, and fetch the certificate. If it was renewed, check, store and use it.

        It may be called at any time. It raises ValueError for a wrong certificate, and OSError for the files.
        """
        if not self._files:
            raise ValueError("the client has no certificate files")
        self._load_certificate(self._files)
        if (got := self.certificate()).renewed:
            store_certificate(self._files, got.certificate.encode())
            self._load_certificate(self._files)
        return got

    def _load_certificate(self, files: CertificateFiles) -> None:
        if (chain := files.cert.read_bytes()) != self._chain:
            self._transport.use_tls(load_context(files))
            since, until = read_validity(chain)
            self._chain = chain
            if not files.manual:
                self._renew_at = (since.timestamp() + until.timestamp()) / 2

    def _renew_if_due(self) -> None:
        if time.time() >= self._renew_at:  # No lock survives a fork, and a second attempt is harmless.
            self._renew_at = time.time() + _RENEW_EVERY
            Thread(target=self._renew_quietly, name="gongji-certificate", daemon=True).start()

    def _renew_quietly(self) -> None:
        try:
            self.renew_certificate()
        except Exception:
            logging.getLogger("gongji_client").exception("failed to renew the client certificate; retrying in an hour")

    def commitment(self) -> m.Commitment:
        """Read the text that a payer consents to."""
        return self._ask(m.Commitment, "GET", "/v1/commitment")

    def rules(self) -> m.Rules:
        """Read what the region allows."""
        return self._ask(m.Rules, "GET", "/v1/rules")

    def info(self) -> m.Info:
        """Read whether the region is recovering after a restore, and what it may have lost."""
        return self._ask(m.Info, "GET", "/v1/info")

    def region_time(self) -> datetime:
        """Read the region's clock, in whole seconds. A testnet's clock may have been advanced."""
        return self._transport.send(Request("GET", "/v1/info"), lambda _, headers: read_date(headers))

    def regions(self) -> m.RegionList:
        """List the regions of the federation, and whether payments with each are possible."""
        return self._ask(m.RegionList, "GET", "/v1/regions")

    def create_grant(self, request: m.GrantRequest, *, request_id: str) -> m.Grant:
        """Make a grant, at the payer's home."""
        return self._ask(m.Grant, "POST", "/v1/grants", request_id=request_id, **asdict(request))

    def grant(self, grant_id: str) -> m.Grant:
        """Read a grant, at the payer's home."""
        return self._ask(m.Grant, "GET", f"/v1/grants/{_id(grant_id)}")

    def search_grants(
        self,
        *,
        payer: m.Person | None = None,
        beneficiary: m.Person | None = None,
        limit: int | None = None,
        cursor: str | None = None,
    ) -> m.GrantList:
        """Find the grants of one of the two persons."""
        return self._ask(
            m.GrantList, "POST", "/v1/grants/search", payer=payer, beneficiary=beneficiary, limit=limit, cursor=cursor
        )

    def patch_grant(
        self,
        grant_id: str,
        *,
        request_id: str,
        valid_from: date | None = None,
        valid_until: date | None = None,
        per_payment_limit: Decimal | None = None,
        monthly_limit: Decimal | None = None,
        annual_limit: Decimal | None = None,
        remove: list[Literal["valid_until", "per_payment_limit", "monthly_limit", "annual_limit"]] | None = None,
    ) -> m.Grant:
        """Change a grant. What is neither given nor removed stays."""
        return self._ask(
            m.Grant,
            "PATCH",
            f"/v1/grants/{_id(grant_id)}",
            request_id=request_id,
            valid_from=valid_from,
            valid_until=valid_until,
            per_payment_limit=per_payment_limit,
            monthly_limit=monthly_limit,
            annual_limit=annual_limit,
            remove=remove,
        )

    def suspend_grant(self, grant_id: str, *, request_id: str) -> m.Grant:
        """Keep payments from using a grant until it is resumed."""
        return self._ask(m.Grant, "POST", f"/v1/grants/{_id(grant_id)}/suspend", request_id=request_id)

    def resume_grant(self, grant_id: str, *, request_id: str) -> m.Grant:
        """Let payments use a suspended grant again."""
        return self._ask(m.Grant, "POST", f"/v1/grants/{_id(grant_id)}/resume", request_id=request_id)

    def revoke_grant(self, grant_id: str, *, request_id: str) -> m.Grant:
        """End a grant for good. What is held is still settled."""
        return self._ask(m.Grant, "DELETE", f"/v1/grants/{_id(grant_id)}", request_id=request_id)

    def accept_grant(self, grant_id: str, *, request_id: str) -> m.Grant:
        """Give the beneficiary's consent, at the beneficiary's home."""
        return self._ask(m.Grant, "POST", f"/v1/grants/{_id(grant_id)}/accept", request_id=request_id)

    def renounce_grant(self, grant_id: str, *, request_id: str) -> m.Grant:
        """End a grant by the beneficiary's will, at the beneficiary's home."""
        return self._ask(m.Grant, "POST", f"/v1/grants/{_id(grant_id)}/renounce", request_id=request_id)

    def create_top_up(self, grant_id: str, amount: Decimal, *, request_id: str) -> m.TopUp:
        """Add money to a grant's wallet. The money can be spent only when the top-up's status is "done"."""
        return self._ask(m.TopUp, "POST", f"/v1/grants/{_id(grant_id)}/top-ups", amount=amount, request_id=request_id)

    def top_ups(self, grant_id: str) -> m.TopUpList:
        """List the top-ups of a grant, oldest first."""
        return self._ask(m.TopUpList, "GET", f"/v1/grants/{_id(grant_id)}/top-ups")

    def summary(self, beneficiary: m.Person) -> m.Summary:
        """List the grants that a beneficiary can use, and what is left in each wallet. Call the beneficiary's home."""
        return self._ask(m.Summary, "POST", "/v1/beneficiaries/summary", beneficiary=beneficiary)

    def set_order(self, beneficiary: m.Person, grants: list[str], *, request_id: str) -> m.Order:
        """Set the order in which grants are used. An empty list restores the default."""
        return self._ask(
            m.Order, "PUT", "/v1/beneficiaries/order", beneficiary=beneficiary, grants=grants, request_id=request_id
        )

    def create_mandate(
        self, grant_id: str, *, request_id: str, purpose: str | None = None, max_amount: Decimal | None = None
    ) -> m.Mandate:
        """Let a grant pay the beneficiary's premium once a year."""
        return self._ask(
            m.Mandate,
            "POST",
            f"/v1/grants/{_id(grant_id)}/mandates",
            request_id=request_id,
            purpose=purpose,
            max_amount=max_amount,
        )

    def mandates(self, grant_id: str) -> m.MandateList:
        """List the mandates of a grant, with their results."""
        return self._ask(m.MandateList, "GET", f"/v1/grants/{_id(grant_id)}/mandates")

    def end_mandates(self, grant_id: str, *, request_id: str, mandate_id: str | None = None) -> m.MandateList:
        """End one mandate, or all if none is named."""
        return self._ask(
            m.MandateList,
            "DELETE",
            f"/v1/grants/{_id(grant_id)}/mandates",
            request_id=request_id,
            mandate_id=mandate_id,
        )

    def quote(self, request: m.PaymentRequest) -> m.Quote:
        """Tell what a payment would be answered, without any effect."""
        return self._ask(m.Quote, "POST", "/v1/quotes", **asdict(request))

    def settle(self, request: m.PaymentRequest, *, request_id: str) -> Settlement:
        """Pay a bill: hold the money and confirm all that is held, whatever the request's `confirm` says.

        Store the request with its ID first, and call this with exactly those until the result is `final`. Then collect
        `cash_due`. Any process and any key can continue a bill. If this raises, as a signer can, the bill is pending.
        It does not wait for the capture, so the payment's `captured` and `shortfall` can still change.
        """
        return _add_state(self._send_bill(SETTLE_PATH, request, request_id))

    def reverse(self, request: m.PaymentRequest, *, request_id: str) -> Settlement:
        """Undo whatever a stored request has done or could still do: give up a pending bill, or cancel a paid one.

        Store that decision first, and call this until the result is `final`. Read `result`, because `state` is always
        "pending". The reason "conflict" means that the request differs from the stored one, so tell the staff.
        """
        return self._send_bill("/v1/payments/reverse", request, request_id)

    def _send_bill(self, path: str, request: m.PaymentRequest, request_id: str) -> Settlement:
        return _end_bill(lambda: self._ask(m.BillResult, "POST", path, request_id=request_id, **asdict(request)))

    def create_payment(self, request: m.PaymentRequest, *, request_id: str) -> m.Payment:
        """Hold the payers' money. A declined payment is an answer, not an exception."""
        return self._ask(m.Payment, "POST", "/v1/payments", request_id=request_id, **asdict(request))

    def payment(self, payment_id: str) -> m.Payment:
        """Read a payment."""
        return self._ask(m.Payment, "GET", f"/v1/payments/{_id(payment_id)}")

    def search_payments(
        self,
        *,
        request_id: str | None = None,
        visit_id: str | None = None,
        bill_id: str | None = None,
        institution: str | None = None,
        limit: int | None = None,
        cursor: str | None = None,
    ) -> m.PaymentList:
        """Find payments by one of the three ids. With a bill's institution, the result also has bill_used."""
        return self._ask(
            m.PaymentList,
            "POST",
            "/v1/payments/search",
            request_id=request_id,
            visit_id=visit_id,
            bill_id=bill_id,
            institution=institution,
            limit=limit,
            cursor=cursor,
        )

    def confirm(self, payment_id: str, *, request_id: str, amount: Decimal | None = None, wait: int = 5) -> m.Payment:
        """Take the amount, or all that is held. After wait seconds (0 to 30) the payment may still be capturing."""
        return self._ask(
            m.Payment,
            "POST",
            f"/v1/payments/{_id(payment_id)}/confirm?wait={wait}",
            request_id=request_id,
            amount=amount,
        )

    def cancel(self, payment_id: str, *, request_id: str) -> m.Payment:
        """Give back what is held."""
        return self._ask(m.Payment, "POST", f"/v1/payments/{_id(payment_id)}/cancel", request_id=request_id)

    def complete(
        self,
        payment_id: str,
        *,
        request_id: str,
        confirm: str | None = None,
        decide_within_seconds: int | None = None,
        grants: list[str] | None = None,
    ) -> m.Payment:
        """Ask again for a declined emergency."""
        return self._ask(
            m.Payment,
            "POST",
            f"/v1/payments/{_id(payment_id)}/complete",
            request_id=request_id,
            confirm=confirm,
            decide_within_seconds=decide_within_seconds,
            grants=grants,
        )

    def create_refund(self, payment_id: str, amount: Decimal, reason: str, *, request_id: str) -> m.Refund:
        """Give captured money back. The refund may still be requested, or have failed: see its status."""
        return self._ask(
            m.Refund,
            "POST",
            f"/v1/payments/{_id(payment_id)}/refunds",
            amount=amount,
            reason=reason,
            request_id=request_id,
        )

    def refunds(self, payment_id: str) -> m.RefundList:
        """List the refunds of a payment."""
        return self._ask(m.RefundList, "GET", f"/v1/payments/{_id(payment_id)}/refunds")

    def refund(self, payment_id: str, refund_id: str) -> m.Refund:
        """Read a refund."""
        return self._ask(m.Refund, "GET", f"/v1/payments/{_id(payment_id)}/refunds/{_id(refund_id)}")

    def trace(self, payment_id: str) -> m.Trace:
        """Read a payment's way through all regions."""
        return self._ask(m.Trace, "GET", f"/v1/payments/{_id(payment_id)}/trace")

    def quota(self, person: m.Person, *, limit: int | None = None, cursor: str | None = None) -> m.Quota:
        """Tell what is left of an account and its grants, at the payer's home."""
        return self._ask(m.Quota, "POST", "/v1/quotas", person=person, limit=limit, cursor=cursor)

    def payments_of_day(
        self,
        day: date,
        *,
        status: str | None = None,
        institution: str | None = None,
        platform: str | None = None,
        limit: int | None = None,
        cursor: str | None = None,
    ) -> m.PaymentList:
        """List the payments that were made on a day. The first page has the totals."""
        return self._ask(
            m.PaymentList,
            "GET",
            "/v1/payments",
            day=day,
            status=status,
            institution=institution,
            platform=platform,
            limit=limit,
            cursor=cursor,
        )

    def refunds_of_day(
        self,
        day: date,
        *,
        status: str | None = None,
        institution: str | None = None,
        platform: str | None = None,
        limit: int | None = None,
        cursor: str | None = None,
    ) -> m.RefundList:
        """List the refunds that were made on a day. The first page has the totals."""
        return self._ask(
            m.RefundList,
            "GET",
            "/v1/refunds",
            day=day,
            status=status,
            institution=institution,
            platform=platform,
            limit=limit,
            cursor=cursor,
        )

    def notices(self, after: int = 0, *, limit: int | None = None, include: list[str] | None = None) -> m.NoticeList:
        """Fetch the notices after a number. `include` adds optional kinds that set_notice_kinds has enabled."""
        kinds = ",".join(include) if include else None
        return self._ask(m.NoticeList, "GET", "/v1/notices", after=after, limit=limit, include=kinds)

    def set_notice_kinds(self, kinds: list[str], *, request_id: str) -> m.AddressList:
        """Replace the optional kinds of notice that the platform receives. An empty list disables all of them."""
        return self._ask(m.AddressList, "PUT", "/v1/notices/kinds", kinds=kinds, request_id=request_id)

    def movements(self, *, limit: int | None = None, cursor: str | None = None) -> m.MovementList:
        """Read one page of all movements of the region. The key needs the role "supervision"."""
        return self._ask(m.MovementList, "GET", "/v1/supervision/movements", limit=limit, cursor=cursor)

    def notice_keys(self) -> m.RegionKeys:
        """Fetch the keys with which the region signs notices."""
        return self._ask(m.RegionKeys, "GET", "/v1/notices/keys")

    def notice_addresses(self) -> m.AddressList:
        """Tell how far each address has come."""
        return self._ask(m.AddressList, "GET", "/v1/notices/addresses")

    def set_notice_addresses(self, addresses: list[str], *, request_id: str) -> m.AddressList:
        """Replace the addresses to which notices are posted."""
        return self._ask(m.AddressList, "PUT", "/v1/notices/addresses", addresses=addresses, request_id=request_id)

    def statement(
        self,
        person: m.Person,
        role: Literal["payer", "beneficiary"],
        first: date,
        last: date,
        *,
        view: Literal["movements", "rows"] | None = None,
        allow_missing: bool | None = None,
        limit: int | None = None,
        cursor: str | None = None,
    ) -> m.Statement:
        """List the movements of a person's money, at the person's home. Both days are included.

        The view "rows" returns `rows` instead of `entries`: one for each payment and top-up, newest first.
        """
        fields: dict[str, Any] = {"role": role, "from": first, "to": last, "view": view, "allow_missing": allow_missing}
        return self._ask(m.Statement, "POST", "/v1/statements", person=person, limit=limit, cursor=cursor, **fields)

    def evidence(self, payment_id: str) -> bytes:
        """Fetch the bundle that `gateway evidence verify` checks. Keep the bytes as they are."""
        return self._transport.send(Request("GET", f"/v1/payments/{_id(payment_id)}/evidence"), lambda body, _: body)

    def daily_bill(
        self,
        day: date,
        *,
        headings: Literal["en", "zh"] = "en",
        institution: str | None = None,
        platform: str | None = None,
    ) -> bytes:
        """Fetch the whole bill of a day, never a part: CSV in the encoding utf-8-sig, at most 256 MiB.

        daily_bill_with_status also says whether the day is over.
        """
        return self.daily_bill_with_status(day, headings=headings, institution=institution, platform=platform).csv

    def daily_bill_with_status(
        self,
        day: date,
        *,
        headings: Literal["en", "zh"] = "en",
        institution: str | None = None,
        platform: str | None = None,
    ) -> m.DailyBill:
        """Fetch the whole bill of a day, and whether it can still change. A day that has not begun is refused."""

        def read(body: bytes, headers: Mapping[str, str]) -> m.DailyBill:
            return m.DailyBill(
                csv=body, day_over={"true": True, "false": False}.get(headers.get("Gongji-Day-Over", ""))
            )

        query = _query({"headings": headings, "institution": institution, "platform": platform})
        return self._transport.send(
            Request("GET", f"/v1/daily-bills/{_id(str(day))}{query}", answer_max=_BILL_MAX), read
        )

    def _ask(self, answer: type[T], method: str, path: str, *, request_id: str | None = None, **fields: object) -> T:
        self._renew_if_due()
        fields["request_id"] = request_id
        if method in ("GET", "DELETE"):
            request = Request(method, path + _query(fields), b"", request_id)
        else:
            request = Request(method, path, msgspec.json.encode(_plain(fields)), request_id)
        return self._transport.send(request, lambda body, _: msgspec.json.decode(body, type=answer))
