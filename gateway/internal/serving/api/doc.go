// Package api is the HTTP API that platforms call: it identifies the caller, checks the form of each request, limits
// rates, writes errors as problem documents, and forwards requests to the leader. It decides everything about form and
// nothing about money: a request that passes goes to the service (package service).
//
// Any node may be asked. A node that does not lead forwards the request unchanged to the leader, which answers it, so
// that signatures, nonces and rates are checked in one place.
//
// The order of checks is fixed, since docs/api.md promises it to platforms; the first that fails answers: the caller,
// form and request id, replay or conflict, the other 400s, 421, and then what the service decides. For grants that
// goes on as in grant.New. For payments: kin_account, purpose_forbidden, amount_exceeds_self_borne,
// credential_mismatch, remote_use_required, institution_not_designated, the beneficiary's identity_mismatch,
// beneficiary_not_insured, own_account_first, and then leg by leg.
package api
