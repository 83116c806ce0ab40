// Package api implements the HTTP API that platforms call. It authenticates the caller, validates each request,
// limits request rates, returns errors as problem documents, and forwards requests to the leader. It makes no
// decisions about money. It passes valid requests to package service.
//
// A platform can call any node. A follower forwards the request unchanged to the leader, so signatures, nonces and
// rate limits are checked in one place.
//
// The order of the checks is fixed, because docs/api.md promises it to platforms. The first check that fails
// determines the response. The order is: the caller, the format and request ID, replay or conflict, the other errors
// with status 400, status 421, and then the checks of the service. For grants, the order continues as in grant.New.
// For payments, it continues with kin_account, purpose_forbidden, amount_exceeds_self_borne, credential_mismatch,
// remote_use_required, institution_not_designated, the beneficiary's identity_mismatch, beneficiary_not_insured,
// own_account_first, and then the checks of each leg.
package api
