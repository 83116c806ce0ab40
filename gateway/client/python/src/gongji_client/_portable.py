"""What this package uses of gmssl-pyx, on gmalg: for processors that gmssl-pyx has no wheel for."""

import warnings

from asn1crypto.algos import DSASignature
from gmalg import SM2, SM3

_USER_ID = b"1234567812345678"


def sm3_hash(message: bytes) -> bytes:
    digest = SM3()
    digest.update(message)
    return bytes(digest.value())


def sm2_sign(private: bytes, point: bytes, message: bytes) -> bytes:
    warnings.warn("Pure-Python SM2 is open to timing attacks. In production, pass your own Signer.", stacklevel=1)
    # A new SM2 each time: it keeps the state of its hash, so threads cannot share one.
    r, s = SM2(private, _USER_ID, b"\x04" + point).sign(message)
    return bytes(DSASignature({"r": int.from_bytes(r), "s": int.from_bytes(s)}).dump())


def sm2_verify(point: bytes, message: bytes, signature: bytes) -> bool:
    numbers = DSASignature.load(signature, strict=True).native
    r, s = numbers["r"].to_bytes(32), numbers["s"].to_bytes(32)
    return bool(SM2(None, _USER_ID, b"\x04" + point).verify(message, r, s))
