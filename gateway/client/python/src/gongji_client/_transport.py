"""Sends a request to the nodes of a region until one answers: the same bytes each time, signed anew."""

import ipaddress
import os
import random
import secrets
import ssl
import time
from base64 import b64encode
from collections.abc import Callable, Mapping, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field
from datetime import UTC, datetime
from email.utils import parsedate_to_datetime
from typing import TypeVar
from urllib.parse import urlsplit

import msgspec
import urllib3
from urllib3.exceptions import ConnectTimeoutError, HTTPError

from ._match import ForeignResponseError, check_response
from ._places import CONNECTIONS, Places, PoolFullError
from .errors import RefusedError, UnknownOutcomeError
from .model import Problem
from .signing import BEIJING, Signer, request_text

T = TypeVar("T")

_TRIES_MAX = 64  # about 90 s of pauses
_PAUSE_FIRST, _PAUSE_MAX = 0.02, 2.0
_CONNECT_MAX = 5.0  # a dead node leaves time for the others
_SKEW_IGNORED = 30  # Date has whole seconds, and answers take time
_AVOID_FOR = 60  # a leader that has not responded is left to the other nodes, which forward to it


@dataclass(frozen=True)
class Request:
    method: str
    path: str
    body: bytes = field(default=b"", repr=False)
    request_id: str | None = None  # of a write
    answer_max: int = 16 << 20  # far above a page of 1000


class Transport:
    def __init__(
        self,
        nodes: Sequence[str],
        signer: Signer | None,
        tls: ssl.SSLContext | None,
        attempt: float,
        patience: float,
        *,
        allow_plaintext: bool = False,
    ) -> None:
        self._nodes = list(dict.fromkeys(node.rstrip("/") for node in nodes))
        urls = [urlsplit(node) for node in self._nodes]
        if not urls or any(u.scheme not in ("http", "https") or not u.hostname or u.path or u.query for u in urls):
            raise ValueError('nodes must be a list of base URLs, such as ["https://node-1.example:8443"]')
        if not allow_plaintext and any(map(_is_exposed, self._nodes)):
            raise ValueError("Use https://, or pass allow_plaintext=True. 请改用 https://，或明确允许明文传输。")
        if attempt <= 0 or patience <= 0:
            raise ValueError("attempt and patience must be more than 0 seconds")
        self._signer, self._attempt, self._patience = signer, attempt, patience
        self._tls = tls
        self._pools: dict[int, urllib3.PoolManager] = {}  # by process
        self._places = {os.getpid(): Places()}  # a child process has none of the requests in progress
        # Hints without a lock: a thread that reads an old one loses a try at most.
        self._preferred = self._nodes[0]
        self._avoided_until: dict[str, float] = {}
        self._skew = 0.0
        self.certificate_expires: datetime | None = None

    def use_tls(self, tls: ssl.SSLContext) -> None:
        """Use new connections for all later requests. The old ones close when their requests have ended."""
        self._tls = tls

    def close(self) -> None:
        self._pool().clear()

    def _pool(self) -> urllib3.PoolManager:
        """Return the connections of this process.

        Processes that share a connection read each other's responses. An inherited pool is not even closed, since
        another thread may have held its locks at the fork.
        """
        pool, tls = self._pools.get(os.getpid()), self._tls
        if pool is None or pool.connection_pool_kw["ssl_context"] is not tls:
            pool = urllib3.PoolManager(len(self._nodes), maxsize=CONNECTIONS, ssl_context=tls, retries=False)
            self._pools[os.getpid()] = pool
        return pool

    def send(self, request: Request, read: Callable[[bytes, Mapping[str, str]], T]) -> T:
        deadline = time.monotonic() + self._patience
        problem: Problem | None = None
        cause: Exception | None = None
        in_doubt = renewed = False
        redirected: set[str] = set()
        node = self._preferred
        for tries in range(_TRIES_MAX):
            pause = min(_PAUSE_FIRST * 2**tries, _PAUSE_MAX) * random.uniform(0.5, 1)
            try:
                headers, place = self._sign_in_turn(request, deadline)
            except Exception as error:  # of a device: it must not hide that an earlier try may have arrived
                if in_doubt or isinstance(error, PoolFullError):
                    raise UnknownOutcomeError(request.request_id, problem) from error
                raise
            try:
                with place:
                    answer, body = self._send_once(node, request, headers, deadline)
                if 200 <= answer.status < 300:
                    return read(body, answer.headers)
                pause = max(pause, _retry_after(answer.headers))
                if 300 <= answer.status < 400:
                    redirected.add(node)
                    raise ValueError("Redirects are not followed: check the nodes. 不跟随重定向，请检查节点地址。")
                # A gateway omits the header only from the 401 by which it rejects a connection.
                if "Gongji-Call" not in answer.headers and answer.status != 401:
                    raise ValueError(f"status {answer.status} is a proxy's, because the response lacks Gongji-Call")
                problem = msgspec.json.decode(body, type=Problem)
            except (HTTPError, OSError, ValueError) as error:
                cause = error
                in_doubt |= not isinstance(error, ConnectTimeoutError)  # a refused connection is one too
            else:
                if problem.code == "stale_request" and not renewed:
                    renewed = True  # signed before the new leader's term, or by a clock that is wrong
                    self._follow_clock(node, answer.headers.get("Date", ""))
                    continue
                if problem.outcome != "none":
                    in_doubt = True
                elif not problem.retryable:
                    # These two come before the gateway looks for the id: they say nothing of an earlier try.
                    in_doubt &= request.request_id is not None and problem.status in (401, 403)
                    break
            node = self._preferred = self._nodes[(self._nodes.index(node) + 1) % len(self._nodes)]
            if pause >= deadline - time.monotonic() or len(redirected) == len(self._nodes):
                break
            time.sleep(pause)
        if problem and not in_doubt:
            raise RefusedError(problem)
        raise UnknownOutcomeError(request.request_id, problem) from cause

    def _sign_in_turn(self, request: Request, deadline: float) -> tuple[dict[str, str], ExitStack]:
        """Sign only when a connection is free, because a signature expires. The caller releases the place."""
        places = self._places.get(os.getpid()) or self._places.setdefault(os.getpid(), Places())
        with ExitStack() as place:
            place.enter_context(places.take(request.method, request.path, deadline))
            return self._sign(request), place.pop_all()

    def _send_once(
        self, node: str, request: Request, headers: dict[str, str], deadline: float
    ) -> tuple[urllib3.BaseHTTPResponse, bytes]:
        call = secrets.token_hex(16)
        try:
            answer, body = self._exchange(node, request, headers | {"Gongji-Call": call}, deadline)
            if answer.headers.get("Gongji-Call", call) != call:
                raise ForeignResponseError
            if 200 <= answer.status < 300:
                if "Gongji-Call" not in answer.headers:
                    raise ForeignResponseError(lacks_echo=True)
                check_response(request.method, request.path, request.body, body)
        except (HTTPError, OSError, ValueError) as error:
            self._avoided_until[node] = time.monotonic() + _AVOID_FOR
            if isinstance(error, ForeignResponseError):
                self.close()  # the right response may still arrive on this connection
            raise
        self.certificate_expires = _parse_time(answer.headers.get("Gongji-Certificate-Expires"))
        # Only a node that the caller has named: persons go to no address that an answer chooses.
        leader = answer.headers.get("Gongji-Leader", "")
        if leader in self._nodes and self._avoided_until.get(leader, 0) <= time.monotonic():
            self._preferred = leader
        return answer, body

    def _exchange(
        self, node: str, request: Request, headers: dict[str, str], deadline: float
    ) -> tuple[urllib3.BaseHTTPResponse, bytes]:
        seconds = max(min(self._attempt, deadline - time.monotonic()), 0.001)
        end = time.monotonic() + seconds
        body = bytearray()
        with self._pool().urlopen(
            request.method,
            node + request.path,
            body=request.body or None,
            headers=headers,
            redirect=False,
            timeout=urllib3.Timeout(total=seconds, connect=_CONNECT_MAX),
            preload_content=False,
        ) as answer:
            while (left := end - time.monotonic()) > 0:
                if sock := getattr(answer.connection, "sock", None):
                    sock.settimeout(left)
                if not (part := answer.read1(1 << 16, decode_content=True)):  # a proxy may compress
                    break
                body += part
                if len(body) > request.answer_max:
                    raise ValueError(f"the response is larger than {request.answer_max} bytes")
            else:
                raise TimeoutError("the response timed out")
        return answer, bytes(body)

    def _sign(self, request: Request) -> dict[str, str]:
        headers = {"Content-Type": "application/json"} if request.body else {}
        if self._signer is None:
            return headers
        now = datetime.fromtimestamp(time.time() + self._skew, BEIJING).isoformat(timespec="milliseconds")
        nonce = secrets.token_hex(16)
        signature = self._signer.sign(request_text(request.method, request.path, now, nonce, request.body))
        return headers | {
            "Gongji-Key": self._signer.key_id,
            "Gongji-Time": now,
            "Gongji-Nonce": nonce,
            "Gongji-Signature": b64encode(signature).decode(),
        }

    def _follow_clock(self, node: str, date: str) -> None:
        if not _is_exposed(node) and (theirs := _parse_date(date)):
            skew = theirs - time.time()
            self._skew = skew if abs(skew) >= _SKEW_IGNORED else 0.0


def _is_exposed(node: str) -> bool:
    """Tell whether an address is plain HTTP to another machine, which the network can read and forge."""
    url = urlsplit(node)
    try:
        is_local = ipaddress.ip_address(url.hostname or "").is_loopback
    except ValueError:
        is_local = url.hostname == "localhost"
    return url.scheme == "http" and not is_local


def read_date(headers: Mapping[str, str]) -> datetime:
    """Return the Date of a response in Beijing time."""
    sent = _parse_date(headers.get("Date", ""))
    if sent is None:
        raise ValueError("the response has no valid Date")
    return datetime.fromtimestamp(sent, BEIJING)


def _retry_after(headers: Mapping[str, str]) -> float:
    """Read Retry-After, as seconds or as a date. A date counts from the response's Date, since clocks may differ."""
    value = headers.get("Retry-After", "").strip()
    if value.isascii() and value.isdigit():
        return float(value)
    until, sent = _parse_date(value), _parse_date(headers.get("Date", ""))
    return until - (sent or time.time()) if until else 0


def _parse_time(text: str | None) -> datetime | None:
    try:
        return datetime.fromisoformat(text) if text else None
    except ValueError:
        return None


def _parse_date(text: str) -> float | None:
    try:
        at = parsedate_to_datetime(text)
        return at.replace(tzinfo=at.tzinfo or UTC).timestamp()
    except (ValueError, OverflowError):
        return None
