"""The vector, keys, and posted notices."""

import json
import subprocess
from base64 import b64encode
from datetime import datetime
from pathlib import Path

import pytest

from gongji_client import Key, NoticeCheck, NoticeError, _portable, signing
from gongji_client.model import RegionKey, RegionKeys
from gongji_client.signing import notice_text, request_text, verify

VECTOR = json.loads((Path(__file__).parents[2] / "testdata/signing.json").read_bytes())
KEY = Key(VECTOR["key_id"], VECTOR["private_key_pem"].encode())
NOW = datetime.fromisoformat(VECTOR["time"])
KEYS = RegionKeys(keys=[RegionKey(key_id=KEY.key_id, public=KEY.public, not_before=NOW, not_after=NOW)])
BODY = b'{"region":"310000","platform":"hospital","notices":[],"next_after":4,"more":false}'


def generate(curve: str) -> bytes:
    return subprocess.check_output(f"openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:{curve}".split())


def sign(text: bytes, key: Key = KEY) -> str:
    return b64encode(key.sign(text)).decode()


def test_vector() -> None:
    text = request_text(VECTOR["method"], VECTOR["path"], VECTOR["time"], VECTOR["nonce"], VECTOR["body"].encode())
    assert (text.decode(), KEY.public) == (VECTOR["text"], VECTOR["public_key"])
    assert verify(KEY.public, text, VECTOR["signature"])
    assert not verify(KEY.public, text[:-1], VECTOR["signature"])
    assert verify(KEY.public, text, sign(text))
    assert sign(text) != sign(text)


def test_the_portable_library_agrees(monkeypatch: pytest.MonkeyPatch) -> None:
    # Of GmSSL. Its s has 31 bytes, which some libraries read wrongly.
    short = "MEMCIH1LvL8KYTprd12Z8cAl4ATUngf2N4p4+R8mTAT1RaBHAh86Woa8bxxsYVgwgf0+FOWc60/NeYz5GjoS7hCLd0FW"
    assert verify(KEY.public, b"text", short)
    for name in ("sm2_sign", "sm2_verify", "sm3_hash"):
        monkeypatch.setattr(signing, name, getattr(_portable, name))
    assert verify(KEY.public, b"text", short)
    with pytest.warns(UserWarning, match="timing"):
        test_vector()


def test_other_keys_are_refused() -> None:
    for pem in (b"", generate("P-256"), generate("SM2")[:100]):
        with pytest.raises(ValueError, match="openssl genpkey"):
            Key("k", pem)


def posted(body: bytes = BODY, time: str = VECTOR["time"], key: Key = KEY) -> dict[str, str]:
    return {"Gongji-Key": key.key_id, "gongji-time": time, "Gongji-Signature": sign(notice_text(time, body), key)}


def test_forged_notices() -> None:
    check = NoticeCheck("hospital", lambda: KEYS, NOW.timestamp)
    assert check.read(posted().items(), BODY).next_after == 4
    others = BODY.replace(b"hospital", b"pharmacy")
    for headers, body, reason in [
        (posted(), BODY + b" ", "signature"),
        (posted(key=Key(KEY.key_id, generate("SM2"))), BODY, "signature"),
        (posted() | {"gongji-time": "2026-11-20T10:00:01+08:00"}, BODY, "signature"),
        *((posted() | {"Gongji-Signature": s}, BODY, "signature") for s in ("", "?", "MAYCAQACAQA=")),
        (posted() | {"Gongji-Key": "other"}, BODY, "unknown"),
        (posted(time="2026-11-20T09:54:59+08:00"), BODY, "Gongji-Time"),
        (posted(time="2026-11-20T10:05:01+08:00"), BODY, "Gongji-Time"),
        ({}, BODY, "Gongji-Time"),
        (posted(others), others, "another platform"),
        (posted(b"{}"), b"{}", "not a list"),
        (posted(), bytes(check.BODY_MAX + 1), "too long"),
    ]:
        with pytest.raises(NoticeError, match=reason):
            check.read(headers.items(), body)


def test_new_keys_are_fetched_and_revoked_ones_dropped() -> None:
    now = NOW.timestamp() - 100
    answers = [RegionKeys(keys=[]), KEYS, RegionKeys(keys=[])]
    check = NoticeCheck("hospital", answers.pop, lambda: now)
    for _ in range(2):  # the second time nothing is fetched
        with pytest.raises(NoticeError, match="unknown"):
            check.read(posted().items(), BODY)
    now += 11
    check.read(posted().items(), BODY)
    now += 301
    with pytest.raises(NoticeError, match="unknown"):
        check.read(posted().items(), BODY)
