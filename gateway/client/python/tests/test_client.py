"""The client against nodes that answer from a script."""

import gzip
import json
import os
import ssl
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from datetime import date
from decimal import Decimal
from email.message import Message
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Thread
from typing import Any

import pytest
from test_signing import KEY

from gongji_client import CertificateFiles, Client, RefusedError, UnknownOutcomeError
from gongji_client._match import ForeignResponseError, check_response
from gongji_client._places import PoolFullError
from gongji_client._transport import Request, Transport
from gongji_client.model import Credential, Person
from gongji_client.signing import request_text, verify


def answer(status: int, body: str, header: str = "Server: test") -> bytes:
    return f"HTTP/1.0 {status} X\r\n{header}\r\nContent-Length: {len(body.encode())}\r\n\r\n{body}".encode()


def problem(status: int, code: str, outcome: str = "none", header: str = "Server: test") -> bytes:
    texts = dict(type="", title="", title_zh="", detail="No.", detail_zh="不行。", origin="310000")
    fields = dict(status=status, code=code, outcome=outcome, retryable=status >= 429)
    return answer(status, json.dumps(texts | fields), header)


REFUND = """{"refund_id": "r-1", "payment_id": "p-1", "status": "done", "amount": "0.10", "reason": "",
    "created": "2026-11-20T10:20:00.000+08:00", "legs": [], "of_a_later_version": 1}"""
DONE, LOST, STALLED = answer(201, REFUND), b"", b"HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n{"
BUSY = problem(429, "rate_limited", header="Retry-After: 3600")
STALE = problem(401, "stale_request", header="Date: Tue, 01 Jan 2002 00:00:00 GMT")
NO_ECHO = "Without-Gongji-Call: 1"  # A node adds Gongji-Call to every response that does not mention it.


class Node(ThreadingHTTPServer):
    def __init__(self, script: list[bytes]) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.script = script
        self.seen: list[tuple[Message, bytes]] = []
        self.targets: list[str] = []


class Handler(BaseHTTPRequestHandler):
    server: Node

    def do_POST(self) -> None:
        self.server.targets.append(f"{self.command} {self.path}")
        self.server.seen.append((self.headers, self.rfile.read(int(self.headers.get("Content-Length", 0)))))
        if not self.server.script:
            return self.respond_with_port()
        step = self.server.script.pop(0)
        echo = b"" if b"Gongji-Call" in step else f"Gongji-Call: {self.headers['Gongji-Call']}\r\n".encode()
        self.wfile.write(step.replace(b"\r\n", b"\r\n" + echo, 1))
        if step is STALLED:
            self.rfile.read()

        return None

    def respond_with_port(self) -> None:
        """Keep the connection open, and name it in the reason of the refund that was requested."""
        self.close_connection = False
        *_, payment_id, _, refund_id = self.path.split("/")
        found = json.loads(REFUND) | dict(payment_id=payment_id, refund_id=refund_id, reason=str(self.client_address))
        echo = f"Gongji-Call: {self.headers['Gongji-Call']}"
        self.wfile.write(answer(200, json.dumps(found), echo).replace(b"HTTP/1.0", b"HTTP/1.1"))

    def do_GET(self) -> None:
        self.do_POST()


Start = Callable[..., Node]


@pytest.fixture
def start() -> Iterator[Start]:
    nodes: list[Node] = []

    def start_node(*script: bytes, tls: ssl.SSLContext | None = None) -> Node:
        nodes.append(node := Node(list(script)))
        if tls:
            node.socket = tls.wrap_socket(node.socket, server_side=True)
        Thread(target=node.serve_forever, args=(0.01,)).start()
        return node

    yield start_node
    for node in nodes:
        node.shutdown()
        node.server_close()


def refund(client: Client, amount: Any = Decimal("0.1")) -> Decimal:
    return client.create_refund("p-1", amount, "退药", request_id="refund-1").amount


@pytest.mark.parametrize(
    "first",
    [
        LOST,
        DONE[:-5],
        answer(502, "<html>"),
        answer(200, "{}"),
        problem(504, "timeout", "unknown"),
        answer(200, REFUND + " " * (16 << 20)),
        answer(201, REFUND.replace("p-1", "p-2").replace("0.10", "9.00")),
        answer(201, REFUND.replace("done", "failed"), "Gongji-Call: another"),
        problem(409, "conflict", header="Gongji-Call: another"),
    ],
    ids=["lost", "cut", "proxy", "empty", "unknown", "huge", "other payment", "other call", "other refusal"],
)
def test_the_same_request_goes_to_the_next_node_signed_anew(start: Start, first: bytes) -> None:
    one, two = start(first), start(DONE)
    assert refund(Client([one.url, two.url], KEY)) == Decimal("0.10")
    assert len({headers["Gongji-Nonce"] for headers, _ in one.seen + two.seen}) == 2
    for headers, body in one.seen + two.seen:
        assert json.loads(body) == {"request_id": "refund-1", "amount": "0.10", "reason": "退药"}
        text = request_text("POST", "/v1/payments/p-1/refunds", headers["Gongji-Time"], headers["Gongji-Nonce"], body)
        assert verify(KEY.public, text, headers["Gongji-Signature"])


@pytest.mark.parametrize(
    ("script", "raised"),
    [
        ([problem(401, "unauthenticated")], RefusedError),
        ([BUSY], RefusedError),
        ([problem(429, "rate_limited", header="Retry-After: Fri, 01 Jan 2100 00:00:00 GMT")], RefusedError),
        ([STALE, STALE], RefusedError),
        ([LOST, problem(422, "refund_exceeds_captured")], RefusedError),
        ([LOST, problem(401, "unauthenticated")], UnknownOutcomeError),
        ([answer(504, '{"code":"GatewayTimeout"}'), BUSY], UnknownOutcomeError),
        ([LOST, BUSY], UnknownOutcomeError),
        ([problem(504, "timeout", "unknown"), BUSY], UnknownOutcomeError),
    ],
)
def test_refused_or_unknown(start: Start, script: list[bytes], raised: type[Exception]) -> None:
    node = start(*script)
    with pytest.raises(raised, match="No. 不行。"):
        refund(Client([node.url], KEY))
    assert len(node.seen) == len(script)


def test_patience_ends(start: Start) -> None:
    with pytest.raises(UnknownOutcomeError) as raised:
        refund(Client([start(STALLED).url], KEY, patience=0.2))
    assert raised.value.request_id == "refund-1"


def test_follows_the_clock(start: Start) -> None:
    node = start(STALE, DONE)
    refund(Client([node.url], KEY))
    assert node.seen[1][0]["Gongji-Time"].startswith("2002-01-01")


def test_follows_a_leader_among_its_nodes(start: Start) -> None:
    stranger = start(DONE)
    leader = start(answer(201, REFUND, f"Gongji-Leader: {stranger.url}"), DONE)
    follower = start(answer(201, REFUND, f"Gongji-Leader: {leader.url}"))
    client = Client([follower.url, leader.url], KEY)
    for _ in range(3):
        refund(client)
    assert [len(node.seen) for node in (follower, leader, stranger)] == [1, 2, 0]


def test_a_redirect_is_not_followed(start: Start) -> None:
    stranger = start(DONE)
    node = start(answer(307, "", f"Location: {stranger.url}/v1/payments/p-1/refunds"))
    with pytest.raises(UnknownOutcomeError) as raised:
        refund(Client([node.url], KEY))
    assert "Redirects" in str(raised.value.__cause__)
    assert (len(node.seen), len(stranger.seen)) == (1, 0)


def test_a_leader_that_does_not_respond_is_left_to_the_other_nodes(start: Start) -> None:
    leader = start(LOST, LOST)
    follower = start(*[answer(201, REFUND, f"Gongji-Leader: {leader.url}")] * 3)
    client = Client([follower.url, leader.url], KEY)
    for _ in range(3):
        refund(client)
    assert len(leader.seen) == 1


@pytest.mark.parametrize(
    "first",
    [
        problem(429, "rate_limited", header="Retry-After: 7"),
        answer(503, "<html>", "Retry-After: 7"),
        answer(503, "<html>", "Date: Tue, 01 Jan 2002 00:00:00 GMT\r\nRetry-After: Tue, 01 Jan 2002 00:00:07 GMT"),
    ],
    ids=["gateway", "proxy", "date"],
)
def test_waits_as_retry_after_says(start: Start, monkeypatch: pytest.MonkeyPatch, first: bytes) -> None:
    pauses: list[float] = []
    monkeypatch.setattr(time, "sleep", pauses.append)
    refund(Client([start(first, DONE).url], KEY))
    assert pauses == [7]


@pytest.mark.parametrize("case", json.loads((Path(__file__).parents[2] / "testdata/responses.json").read_bytes()))
def test_foreign_content_is_recognized(case: dict[str, Any]) -> None:
    body, own, foreign = (json.dumps(case[name]).encode() for name in ("body", "own", "foreign"))
    check_response(case["method"], case["path"], body, own)
    with pytest.raises(ForeignResponseError):
        check_response(case["method"], case["path"], body, foreign)


def test_threads_get_their_own_responses(start: Start) -> None:
    ids = [f"r-{n}" for n in range(40)]
    with Client([start().url], KEY) as client, ThreadPoolExecutor(4) as threads:
        assert list(threads.map(lambda refund_id: client.refund("p-1", refund_id).refund_id, ids)) == ids


@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
def test_a_forked_process_shares_no_connection_and_no_randomness(start: Start) -> None:
    with Client([start().url], KEY) as client:
        before = client.refund("p-1", "r-1").reason
        reading, writing = os.pipe()
        if (child := os.fork()) == 0:
            try:
                os.write(writing, json.dumps([KEY.sign(b"x").hex(), client.refund("p-1", "r-2").reason]).encode())
                client.close()
            finally:
                os._exit(0)
        os.close(writing)
        with os.fdopen(reading) as pipe:
            signature, connection = json.load(pipe)
        os.waitpid(child, 0)
        assert signature != KEY.sign(b"x").hex()
        assert connection != before == client.refund("p-1", "r-3").reason


PAID = "支付,2026-11-20 10:00:50,150.00,0.00,\r\n"
TOTAL = "合计,,150.00,50.00,\r\n"
BILL = f'\ufeff类型,时间,支付,退费,原因\r\n{PAID}退费,2026-11-20 10:00:52,0.00,50.00,"a\r\n{TOTAL}"\r\n{TOTAL}'


def test_no_part_of_a_bill_passes_as_whole() -> None:
    whole = BILL.encode()
    for part in [*(whole[:n] for n in range(len(whole))), BILL.replace(PAID, "").encode(), whole + PAID.encode()]:
        with pytest.raises(ValueError, match="truncated"):
            check_response("GET", "/v1/daily-bills/2026-11-20", b"", part)


def test_a_bill_is_fetched_until_it_is_whole(start: Start) -> None:
    node = start(
        b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nkind\n\r\n",
        b"HTTP/1.0 200 OK\r\n\r\n" + BILL.removesuffix(TOTAL).encode(),
        answer(200, BILL.replace("-20 ", "-19 ")),
        b"HTTP/1.0 200 OK\r\nContent-Encoding: gzip\r\n\r\n" + gzip.compress(BILL.encode()),
    )
    assert Client([node.url], KEY).daily_bill(date(2026, 11, 20)) == BILL.encode()


def test_a_bill_is_whole_up_to_its_limit_and_rejected_above(start: Start) -> None:
    def lengthen(size: int) -> bytes:
        row = f"支付,2026-11-20 10:00:51,0.00,0.00,{'x' * (1 << 16)}\r\n".encode()
        return BILL.encode().replace(PAID.encode(), PAID.encode() + row * (size // len(row) + 1))

    head, long = b"HTTP/1.0 200 OK\r\n\r\n", lengthen(16 << 20)
    node = start(head + lengthen(256 << 20), head + long)
    is_the_second = Client([node.url], KEY).daily_bill(date(2026, 11, 20)) == long
    assert is_the_second


def test_a_bill_says_whether_its_day_is_over(start: Start) -> None:
    headers = ["Gongji-Day-Over: true", "Gongji-Day-Over: false", "Server: old"]
    client = Client([start(*(answer(200, BILL, header) for header in headers)).url], KEY)
    assert [client.daily_bill_with_status(date(2026, 11, 20)).day_over for _ in headers] == [True, False, None]


def test_client_certificate(start: Start, tmp_path: Path) -> None:
    make = "openssl req -x509 -newkey ed25519 -nodes -keyout key -out cert -subj /CN=test -addext"
    subprocess.run([*make.split(), "subjectAltName=IP:127.0.0.1"], cwd=tmp_path, check=True)
    ours, theirs = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    for tls in (ours, theirs):
        tls.verify_mode = ssl.CERT_REQUIRED
        tls.load_verify_locations(tmp_path / "cert")
        tls.load_cert_chain(tmp_path / "cert", tmp_path / "key")
    assert refund(Client([start(DONE, tls=theirs).url.replace("http", "https")], KEY, tls=ours))


def test_certificate_is_renewed(start: Start, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    make = "openssl req -x509 -nodes -addext subjectAltName=IP:127.0.0.1"
    new = "-newkey ed25519 -keyout"
    for name, rest in dict(ca=f"{new} key", cert="-key key -days 2", next="-key key", other=f"{new} k").items():
        subprocess.run(f"{make} -subj /CN={name} -out {name} {rest}".split(), cwd=tmp_path, check=True)
    files = CertificateFiles(tmp_path / "cert", tmp_path / "key", tmp_path / "ca")
    theirs = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    theirs.load_cert_chain(files.ca, files.key)
    theirs.load_verify_locations(files.cert)
    theirs.verify_mode = ssl.CERT_REQUIRED
    until, old = "2028-11-19T10:00:00.000+08:00", files.cert.read_text()

    def offer(name: str) -> bytes:  # It is also a valid Info, so the order of two concurrent requests does not matter.
        fields = dict(certificate=(tmp_path / name).read_text(), ca="", not_after=until, renewed=True)
        info = dict(region="310000", recovering=False, incomplete=False)
        return answer(200, json.dumps(fields | info), f"Gongji-Certificate-Expires: {until}")

    node = start(offer("other"), offer("next"), offer("next"), offer("next"), tls=theirs)
    client = Client([node.url.replace("http", "https")], KEY, certificate=files, patience=5)
    with pytest.raises(ValueError, match="another key"):
        client.renew_certificate()
    assert files.cert.read_text() == old
    assert str(client.certificate_expires) == "2028-11-19 10:00:00+08:00"

    presented: list[bytes] = []
    respond = Handler.do_POST

    def note_certificate(handler: Handler) -> None:
        presented.append(handler.connection.getpeercert(True))
        respond(handler)

    later = time.time() + 30 * 3600
    monkeypatch.setattr(time, "time", lambda: later)
    monkeypatch.setattr(Handler, "do_POST", note_certificate)
    theirs.load_verify_locations(tmp_path / "next")
    client.info()
    for thread in threading.enumerate():
        if thread.name == "gongji-certificate":
            thread.join()
    assert files.cert.read_text() == (tmp_path / "next").read_text()
    client.info()
    assert presented[-1] == ssl.PEM_cert_to_DER_cert(files.cert.read_text())


def test_mistakes_are_not_sent(start: Start) -> None:
    node = start()
    client = Client([node.url], KEY)
    for amount in (0.1, Decimal("1.005"), Decimal("NaN"), Decimal("Infinity")):
        with pytest.raises((TypeError, ValueError), match="money"):
            refund(client, amount)
    for payment_id in ("", "..", "p-1/refunds"):
        with pytest.raises(ValueError, match="not an ID"):
            client.payment(payment_id)
    with pytest.raises(ValueError, match="list"):
        Client(node.url, KEY)
    assert not node.seen


def test_plaintext_needs_consent() -> None:
    for node in ("http://node.example:18000", "HTTP://192.0.2.1", "http://127.0.0.1.example"):
        with pytest.raises(ValueError, match="allow_plaintext"):
            Client(["https://first.example", node], KEY)
        Client([node], KEY, allow_plaintext=True)
    Client(["https://node.example", "http://localhost:1", "http://127.0.0.2:1", "http://[::1]:1"], KEY)


def test_persons_are_not_printed() -> None:
    person = Person(id_type="01", id_number="310105195112103577", name="张海燕", region="310000")
    credential = Credential(type="id_card", holder_id_number=person.id_number)
    assert f"{person} {[credential]}" == "Person(***) [Credential(***)]"


def test_new_payments_leave_connections_free(start: Start) -> None:
    node = start(*[answer(200, "{}")] * 3)
    transport = Transport([node.url], None, None, 2, 2)

    def send(path: str) -> bytes:
        return transport.send(Request("POST", path, b"{}"), lambda body, _: body)

    with ExitStack() as busy:
        for path in ["/v1/payments/settle?wait=5", "/v1/payments/settle"] * 48:
            busy.enter_context(transport._places[os.getpid()].take("POST", path, 0))
        for path, count in ("/v1/quotes", 96), ("/v1/payments/reverse", 64):
            assert send(path) == b"{}"
            for _ in range(count):
                busy.enter_context(transport._places[os.getpid()].take("POST", path, 0))
            with pytest.raises(UnknownOutcomeError) as failure:
                send(path)
            assert isinstance(failure.value.__cause__, PoolFullError)
    assert send("/v1/quotes") == b"{}"
    assert len(node.seen) == 3
