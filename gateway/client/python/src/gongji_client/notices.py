"""Checks what arrives at a platform's address."""

import os
import threading
import time
from collections.abc import Callable, Iterable
from datetime import datetime

import msgspec

from .errors import NoticeError
from .model import NoticeList, RegionKeys
from .signing import notice_text, verify

_WINDOW = 300  # seconds that the time of a call may be off by
_KEYS_KEPT = 300  # so long a revoked key can still be believed
_KEYS_PAUSE = 10  # between two fetches, so that forged key ids cannot use up the platform's rate


class NoticeCheck:
    """Checks posted notices; `fetch_keys` is `client.notice_keys`. Threads may share one."""

    BODY_MAX = 1 << 20
    """Read no more of a call than this: 200 notices take far less."""

    def __init__(
        self, platform: str, fetch_keys: Callable[[], RegionKeys], clock: Callable[[], float] = time.time
    ) -> None:
        self._platform, self._fetch_keys, self._clock = platform, fetch_keys, clock
        self._locks: dict[int, threading.Lock] = {}  # by process: one that is held at a fork stays locked in the child
        self._keys: dict[str, str] = {}
        self._asked = self._fetched = 0.0

    def read(self, headers: Iterable[tuple[str, str]], body: bytes) -> NoticeList:
        """Return the notices if signature, time and platform are right, else raise NoticeError.

        Another GatewayError says that the keys could not be fetched. Answer neither with 2xx.
        """
        header = {name.lower(): value for name, value in headers}
        sent = header.get("gongji-time", "")
        if len(body) > self.BODY_MAX:
            raise NoticeError("the body is too long")
        if not self._is_recent(sent):
            raise NoticeError(f"Gongji-Time is not within {_WINDOW} s of the local clock")
        public = self._find_key(header.get("gongji-key", ""))
        if not verify(public, notice_text(sent, body), header.get("gongji-signature", "")):
            raise NoticeError("the signature is invalid")
        try:
            notices = msgspec.json.decode(body, type=NoticeList)
        except ValueError as error:
            raise NoticeError("the body is not a list of notices") from error
        if notices.platform != self._platform:
            raise NoticeError("the notices are for another platform")
        return notices

    def _is_recent(self, sent: str) -> bool:
        try:
            at = msgspec.convert(sent, datetime)
        except ValueError:
            return False
        return at.tzinfo is not None and abs(at.timestamp() - self._clock()) <= _WINDOW

    def _find_key(self, key_id: str) -> str:
        with self._locks.setdefault(os.getpid(), threading.Lock()):
            now = self._clock()
            if abs(now - self._fetched) > _KEYS_KEPT:
                self._keys = {}
            if key_id not in self._keys and abs(now - self._asked) > _KEYS_PAUSE:
                try:
                    self._keys = {key.key_id: key.public for key in self._fetch_keys().keys}
                    self._fetched = now
                finally:
                    self._asked = self._clock()
            if key_id not in self._keys:
                raise NoticeError("the key is unknown")
            return self._keys[key_id]
