"""Sends a request to the nodes of a region until one answers: the same bytes each time, signed anew."""

import random
import secrets
import ssl
import time
from base64 import b64encode
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import datetime
from email.utils import parsedate_to_datetime
from typing import TypeVar
from urllib.parse import urlsplit

import msgspec
import urllib3
from urllib3.exceptions import ConnectTimeoutError, HTTPError

from .errors import RefusedError, UnknownOutcomeError
from .model import Problem
from .signing import BEIJING, Signer, request_text

T = TypeVar("T")

_TRIES_MAX = 64  # about 90 s of pauses
_PAUSE_FIRST, _PAUSE_MAX = 0.02, 2.0
_CONNECT_MAX = 5.0  # a dead node leaves time for the others
_SKEW_IGNORED = 30  # Date has whole seconds, and answers take time
_IDLE_PER_NODE = 32


@dataclass(frozen=True)
class Request:
    method: str
    path: str
    body: bytes = field(default=b"", repr=False)
    request_id: str | None = None  # of a write
    answer_max: int = 16 << 20  # far above a page of 1000


class Transport:
    def __init__(
        self, nodes: Sequence[str], signer: Signer | None, tls: ssl.SSLContext | None, attempt: float, patience: float
    ) -> None:
        self._nodes = list(dict.fromkeys(node.rstrip("/") for node in nodes))
        urls = [urlsplit(node) for node in self._nodes]
        if not urls or any(u.scheme not in ("http", "https") or not u.hostname or u.path or u.query for u in urls):
            raise ValueError('nodes is a list of base addresses, as ["https://node-1.example:8443"]')
        if attempt <= 0 or patience <= 0:
            raise ValueError("attempt and patience are seconds above 0")
        self._signer, self._attempt, self._patience = signer, attempt, patience
        self._pool = urllib3.PoolManager(maxsize=_IDLE_PER_NODE, ssl_context=tls, retries=False)
        # Two hints without a lock: a thread that reads an old one loses a try at most.
        self._preferred = self._nodes[0]
        self._skew = 0.0

    def close(self) -> None:
        self._pool.clear()

    def send(self, request: Request, read: Callable[[bytes], T]) -> T:
        deadline = time.monotonic() + self._patience
        problem: Problem | None = None
        cause: Exception | None = None
        in_doubt = renewed = False
        node = self._preferred
        for tries in range(_TRIES_MAX):
            pause = min(_PAUSE_FIRST * 2**tries, _PAUSE_MAX) * random.uniform(0.5, 1)
            try:
                headers = self._sign(request)
            except Exception as error:  # of a device: it must not hide that an earlier try may have arrived
                if in_doubt:
                    raise UnknownOutcomeError(request.request_id, problem) from error
                raise
            try:
                answer, body = self._send_once(node, request, headers, deadline)
                if 200 <= answer.status < 300:
                    return read(body)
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
                with suppress(ValueError):
                    pause = max(pause, int(answer.headers.get("Retry-After", "")))
            node = self._preferred = self._nodes[(self._nodes.index(node) + 1) % len(self._nodes)]
            if pause >= deadline - time.monotonic():
                break
            time.sleep(pause)
        if problem and not in_doubt:
            raise RefusedError(problem)
        raise UnknownOutcomeError(request.request_id, problem) from cause

    def _send_once(
        self, node: str, request: Request, headers: dict[str, str], deadline: float
    ) -> tuple[urllib3.BaseHTTPResponse, bytes]:
        seconds = max(min(self._attempt, deadline - time.monotonic()), 0.001)
        end = time.monotonic() + seconds
        body = bytearray()
        with self._pool.urlopen(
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
                if not (part := answer.read1(1 << 16, decode_content=False)):
                    break
                body += part
                if len(body) > request.answer_max:
                    raise ValueError(f"the answer has more than {request.answer_max} bytes")
            else:
                raise TimeoutError("the answer takes too long")
        # Only a node that the caller has named: persons go to no address that an answer chooses.
        if (leader := answer.headers.get("Gongji-Leader", "")) in self._nodes:
            self._preferred = leader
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
        url = urlsplit(node)
        if url.scheme == "https" or url.hostname in ("localhost", "127.0.0.1", "::1"):  # else Date could be forged
            with suppress(ValueError):
                skew = parsedate_to_datetime(date).timestamp() - time.time()
                self._skew = skew if abs(skew) >= _SKEW_IGNORED else 0.0
