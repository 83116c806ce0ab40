"""The files of a platform's TLS, which a Client keeps renewed."""

import os
import shutil
import ssl
import tempfile
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path

from asn1crypto import pem, x509


@dataclass(frozen=True)
class CertificateFiles:
    """PEM files. The client must be able to write to the folder of `cert`, and never changes `key` or `ca`.

    Unless `manual` is set, a call starts Client.renew_certificate in a thread once half of the certificate's validity
    has passed, at most once an hour. The logger gongji_client reports a failure.
    """

    cert: Path
    key: Path
    ca: Path
    manual: bool = False


def load_context(files: CertificateFiles) -> ssl.SSLContext:
    context = ssl.create_default_context(cafile=files.ca)
    context.load_cert_chain(files.cert, files.key)
    return context


def read_validity(chain: bytes) -> tuple[datetime, datetime]:
    for kind, _, der in pem.unarmor(chain, multiple=True):
        if kind == "CERTIFICATE":
            leaf = x509.Certificate.load(der)
            return leaf.not_valid_before, leaf.not_valid_after
    raise ValueError("no PEM certificate")


def store_certificate(files: CertificateFiles, chain: bytes) -> None:
    """Check a renewed certificate, and replace the file in one step."""
    path = files.cert.resolve()
    if b"PRIVATE KEY" in (old := path.read_bytes()):
        raise ValueError(f"{path} also contains a private key: store the key in a separate file")
    if read_validity(chain)[1] <= read_validity(old)[1]:
        raise ValueError("the renewed certificate expires no later than the present one")
    handle, name = tempfile.mkstemp(dir=path.parent, prefix=f".{path.name}.")
    try:
        with os.fdopen(handle, "wb") as out:
            out.write(chain)
            out.flush()
            os.fsync(handle)
        try:
            ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).load_cert_chain(name, files.key)
        except ssl.SSLError as error:
            raise ValueError("the renewed certificate is for another key") from error
        shutil.copymode(path, name)
        Path(name).replace(path)
    finally:
        Path(name).unlink(missing_ok=True)
