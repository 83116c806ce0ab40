"""The life of a payment, in Shanghai of the testnet, with two of its synthetic people.

python example.py NODE[,NODE...] KEY_ID KEY_FILE NOTICE_PORT APP_KEY_ID APP_KEY_FILE

A hospital pays, and an app with its own key creates the grant and shows the statement.
"""

import sys
import time
from collections.abc import Callable
from datetime import date
from decimal import Decimal
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from queue import Empty, Queue
from threading import Thread

from gongji_client import Client, GatewayError, Key, NoticeCheck, RefusedError, new_request_id
from gongji_client.model import Bill, Consent, Credential, GrantRequest, Institution, Notice, PaymentRequest, Person

PAYER = Person(id_type="01", id_number="310105196710056218", name="张梓萱", region="310000")
PATIENT = Person(id_type="01", id_number="310105195112103577", name="张海燕", region="310000")


def pay(client: Client, app: Client, inbox: Queue[Notice], today: date) -> None:
    """Settle a bill, and then cancel it."""
    request_id = new_request_id()  # a real platform stores each id with its request before it sends that
    request = PaymentRequest(
        beneficiary=PATIENT,
        credential=Credential(type="e_credential", holder_id_number=PATIENT.id_number),
        institution=Institution(code="H31000000001", kind="hospital"),
        purpose="outpatient",
        visit_id=f"visit-{request_id}",
        visit_date=today,
        bill=Bill(id=f"bill-{request_id}", total=Decimal(50), fund_paid=Decimal(30), self_borne=Decimal(20)),
        amount=Decimal("20.00"),
    )
    result = client.settle(request, request_id=request_id)
    if not result.final:  # A real platform settles the stored request again later, or gives up and reverses it.
        sys.exit(f"the bill is pending: {result.cause or result.reason}")
    print("bill", result.result, "cash", result.cash_due)
    if result.result != "paid" or not result.payment:
        print("reason", result.reason)
        return
    cancel(client, request, request_id)
    await_refund(inbox, result.payment.payment_id)
    print_statement(app, result.payment.payment_id, today)


def cancel(client: Client, request: PaymentRequest, request_id: str) -> None:
    """Reverse a request. A real platform stores that decision first, and also calls again after an error."""
    result = client.reverse(request, request_id=request_id)
    while result.reason == "in_progress":  # Each call waits for a few seconds.
        result = client.reverse(request, request_id=request_id)
    if not result.final:
        sys.exit(f"the reversal is pending: {result.cause or result.reason}")
    print("bill", result.result, "relatives", result.relatives_paid)


def main(nodes: str, key_id: str, key_file: str, port: str, app_key_id: str, app_key_file: str) -> None:
    with (
        Client(nodes.split(","), Key(key_id, Path(key_file).read_bytes())) as client,
        Client(nodes.split(","), Key(app_key_id, Path(app_key_file).read_bytes())) as app,
    ):
        now = client.region_time()  # The testnet's clock may have been advanced. A real platform uses its own clock.
        ahead = now.timestamp() - time.time()
        inbox = listen(client, int(port), lambda: time.time() + ahead)
        grant_id = grant(app, now.date())
        pay(client, app, inbox, now.date())
        if grant_id:
            app.revoke_grant(grant_id, request_id=new_request_id())
        client.set_notice_addresses([], request_id=new_request_id())


def grant(client: Client, today: date) -> str | None:
    """Make the grant and return its id, unless the two have one already."""
    text = client.commitment()
    consent = Consent(version=text.version, digest=text.digest, signature="c2lnbmVk")
    request = GrantRequest(
        payer=PAYER, beneficiary=PATIENT, relation="parent", channel="portal", consent=consent, valid_from=today
    )
    try:
        made = client.create_grant(request, request_id=new_request_id())
    except RefusedError as refusal:
        if refusal.problem.code != "duplicate_grant":
            raise
        print("grant exists")
        return None
    print("grant", made.status)
    return made.grant_id


def await_refund(inbox: Queue[Notice], payment_id: str) -> None:
    try:
        notice = inbox.get(timeout=60)
        while not notice.refund_id or notice.payment_id != payment_id or notice.status == "requested":
            notice = inbox.get(timeout=60)
    except Empty:
        sys.exit("no notice was received")
    print("notice", notice.kind, notice.status, notice.amount)


def print_statement(app: Client, payment_id: str, since: date) -> None:
    cursor, until = None, app.region_time().date()
    while True:
        page = app.statement(PAYER, "payer", since, until, cursor=cursor)
        for entry in page.entries:
            if entry.payment_id == payment_id:
                print("statement", entry.kind, entry.amount)
        if not (cursor := page.next_cursor):
            break


def listen(client: Client, port: int, clock: Callable[[], float]) -> Queue[Notice]:
    """Have notices posted to a port of this computer."""
    check = NoticeCheck(client.notice_addresses().platform, client.notice_keys, clock)
    inbox: Queue[Notice] = Queue()

    class Receiver(BaseHTTPRequestHandler):
        timeout = 10

        def do_POST(self) -> None:
            length = max(0, min(int(self.headers.get("Content-Length", 0)), check.BODY_MAX))
            try:
                for notice in check.read(self.headers.items(), self.rfile.read(length)).notices:
                    inbox.put(notice)  # a real platform stores it, once for each number and time
                self.send_response_only(204)
            except GatewayError as error:
                print(error, file=sys.stderr)
                self.send_response_only(400)
            self.end_headers()

    Thread(target=HTTPServer(("127.0.0.1", port), Receiver).serve_forever, daemon=True).start()
    client.set_notice_addresses([f"http://127.0.0.1:{port}/notices"], request_id=new_request_id())
    return inbox


if __name__ == "__main__":
    if len(sys.argv) != 7:
        sys.exit(__doc__)
    main(*sys.argv[1:])
