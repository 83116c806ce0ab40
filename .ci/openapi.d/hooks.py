"""Checks that schemathesis runs beside its own."""

import re
from typing import Any

import schemathesis
from schemathesis import Case, CheckContext, Response

# Fields whose value can fit the schema and still be refused with 400.
BEYOND_SCHEMA = re.compile(
    r"""
      .*/(id_number|holder_id_number|region)            # check digits; members of the federation
    | /(valid_from|valid_until|visit_date|to|day)       # depend on today, and on each other
    | /insured_year                                     # depends on today and on the purpose
    | /bill/(total|own_account_paid) | /amount          # sums; what is held
    | /(clerk_id|scan_digest|limit|payer|remove/\d+)?   # depend on other fields; "/" is a PATCH without a change
    | /(cursor|decide_within_seconds)                   # the server's own; the region's rules
    | /grants/\d+                                       # twice in the list
    | /consent/(version|digest)                         # bounded in bytes
    | /(visit_id|bill_id|bill/id|reason|platform|institution(/code)?|.*/name)  # printable by Unicode's tables
    """,
    re.VERBOSE,
)


@schemathesis.check
def code_is_listed(_: CheckContext, response: Response, case: Case[Any]) -> None:
    """The code of a refusal stands in the description of its status, at its call."""
    if response.status_code < 400 or not case.path.startswith("/v1/"):
        return
    document = case.operation.schema.raw_schema
    listed = document["paths"][case.path][case.method.lower()]["responses"].get(str(response.status_code))
    code = response.json()["code"]
    assert listed, f"{response.status_code} {code} is not listed"
    shared = document["components"]["responses"][listed["$ref"].rpartition("/")[2]]
    assert f"`{code}`" in (shared | listed)["description"], f"{code} is not listed"


@schemathesis.check
def schema_is_as_strict(_: CheckContext, response: Response, case: Case[Any]) -> None:
    """A request that fits the document is a 400 only for what no schema can say."""
    if response.status_code != 400 or case.meta is None or not case.meta.generation.mode.is_positive:
        return
    field = response.json()["field"]
    if (case.path, field) == ("/v1/payments/search", "/request_id"):
        return  # checked only where nothing else is searched by
    assert BEYOND_SCHEMA.fullmatch(field), f"the schema of {field} takes what the server refuses"


@schemathesis.check
def schema_is_supported(_: CheckContext, response: Response, case: Case[Any]) -> None:
    """A request that fits the document gets a 501 only for a birth certificate."""
    if response.status_code != 501 or case.meta is None or not case.meta.generation.mode.is_positive:
        return
    assert response.json()["field"].endswith("/id_type"), "the document describes a feature that is not supported"
    assert "birth_certificate" in str(case.body), "the document lists an id_type that is not supported"


@schemathesis.check
def invalid_bill_is_not_paid(_: CheckContext, response: Response, case: Case[Any]) -> None:
    """Settle and reverse end a request that does not fit the document without paying it."""
    if case.path not in ("/v1/payments/settle", "/v1/payments/reverse") or response.status_code != 200:
        return
    if case.meta is not None and case.meta.generation.mode.is_negative:
        assert response.json()["result"] in ("not_paid", "already_paid", "reversed"), "an invalid request was accepted"
