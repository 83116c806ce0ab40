"""SM2 keys, and the texts that are signed: see docs/platforms.md."""

from base64 import b64decode, b64encode
from datetime import timedelta, timezone
from typing import Protocol

from asn1crypto import core, pem

try:
    from gmssl_pyx import sm2_sign, sm2_verify, sm3_hash
except ModuleNotFoundError:
    from ._portable import sm2_sign, sm2_verify, sm3_hash

BEIJING = timezone(timedelta(hours=8))
"""The zone of business days."""


class Signer(Protocol):
    """A registered key. Implement it for one that stays in a cryptographic device."""

    @property
    def key_id(self) -> str: ...

    def sign(self, message: bytes) -> bytes:
        """Return the SM2 signature in DER, with SM3 and the user id 1234567812345678."""


class Key:
    """A private key from PEM, as `openssl genpkey` writes it. `public` is what the region registers."""

    def __init__(self, key_id: str, private_pem: bytes) -> None:
        self.key_id = key_id
        try:
            # By position (RFC 5208, RFC 5915): asn1crypto's own types know no SM2 curve.
            info = core.Sequence.load(pem.unarmor(private_pem)[2])
            key = core.Sequence.load(info[2].contents)
            self._private = key[1].contents.rjust(32, b"\0")
            self._point = key[len(key) - 1].contents[-64:]
            self.public = b64encode(b"\x04" + self._point).decode()
            usable = sm2_verify(self._point, b"probe", self.sign(b"probe"))
        except Exception:  # not chained: a parser's message may quote the key
            usable = False
        if not usable:
            raise ValueError(
                "not an SM2 key in unencrypted PKCS#8: openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:SM2"
            )

    def sign(self, message: bytes) -> bytes:
        """Return the SM2 signature in DER."""
        return bytes(sm2_sign(self._private, self._point, message))


def verify(public: str, message: bytes, signature: str) -> bool:
    """Tell whether a signature is valid. Key and signature are in Base64, as the API has them."""
    try:
        return bool(sm2_verify(b64decode(public)[1:], message, b64decode(signature, validate=True)))
    except Exception:  # each library has its own for what is malformed
        return False


def request_text(method: str, path: str, time: str, nonce: str, body: bytes) -> bytes:
    """Return what a platform signs. The path has its query."""
    return f"{method}\n{path}\n{time}\n{nonce}\n{sm3_hash(body).hex()}\n".encode()


def notice_text(time: str, body: bytes) -> bytes:
    """Return what a region signs."""
    return f"gongji-notices-v1\n{time}\n{sm3_hash(body).hex()}\n".encode()
