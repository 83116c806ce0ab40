"""Limits the requests in progress, because TLS handshakes for ever more connections would worsen an overload."""

import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from threading import Semaphore

CONNECTIONS = 256
SETTLE_PATH = "/v1/payments/settle"


class PoolFullError(Exception):
    """No connection became free in time."""


class Places:
    """Keeps a quarter of the places free of new payments, so that confirmations do not wait behind them."""

    def __init__(self) -> None:
        self._all, self._new_payments = Semaphore(CONNECTIONS), Semaphore(CONNECTIONS * 3 // 4)

    @contextmanager
    def take(self, method: str, path: str, deadline: float) -> Iterator[None]:
        """Wait for half of the remaining time, so that the response still has time to arrive."""
        until = (time.monotonic() + deadline) / 2
        is_new = method == "POST" and path.partition("?")[0] in ("/v1/payments", SETTLE_PATH, "/v1/quotes")
        with ExitStack() as taken:
            for places in (self._new_payments, self._all) if is_new else (self._all,):
                if not places.acquire(timeout=max(until - time.monotonic(), 0)):
                    raise PoolFullError("All connections are busy. Send fewer requests. 连接已满，请减少并发请求。")
                taken.callback(places.release)
            yield
