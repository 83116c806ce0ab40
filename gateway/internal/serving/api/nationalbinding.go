package api

// This file makes sure that an envelope is used only for the operation that its sender meant. The path of a request is
// not signed, and some operations take the same data: a copy of a cancellation would be a valid confirmation. A
// signature works only once, but that does not stop a copy that arrives before the original.

import (
	"cmp"

	"gongji/gateway/internal/formats/national"
)

// memberOperation is the member of data that names the operation, for code that cannot add a member to the envelope.
const memberOperation = "operation"

// takeOperation returns the operation that the signature covers, or "" if it covers none. It removes the operation from
// the data. It reports false if the request names another operation than its path.
func takeOperation(op *operation, e national.Envelope, data national.Object, on national.Switches) (string, bool) {
	if e.Operation != "" && e.Operation != op.ID {
		return "", false
	}
	inData, ok := data[memberOperation]
	if !ok || !on.Has(national.OptionalOperation) {
		return e.Operation, true
	}
	delete(data, memberOperation)
	return cmp.Or(e.Operation, op.ID), inData == op.ID
}

// checkUnnamedOperation rejects a request that names no operation if a copy of it could have another effect.
//
// If the key is bound to a client certificate, only the key's owner can send the envelope, and TLS protects the path.
// Otherwise the accepted requests are chosen so that the data of one is never valid for an accepted write on another
// path. A rejected request never works, so no program in use sends one that could be copied.
func checkUnnamedOperation(op *operation, key *Platform, data national.Object) *Error {
	if op.ID == settleID || op.ID == reverseID {
		// These two take the same data and have opposite effects, so no key may leave the choice to the path.
		a := advisef(`This call always needs its name. Add "operation":%q to the data.`,
			`该接口必须注明操作名，请在 data 中加入 "operation":%q。`, op.ID)
		return invalidRequest("/"+memberOperation, a.EN, a.ZH)
	}
	if key.CertDigest != "" || key.CertSubject != "" {
		return nil
	}
	switch op.ID {
	case "createGrant", "createPayment", "confirmPayment", "createRefund", "createTopUp":
		return nil
	case "quote":
		if data["request_id"] == nil { // With a request ID, the data is also valid for createPayment.
			return nil
		}
	default:
		if !op.Write {
			return nil
		}
	}
	a := advisef(`This data could also be valid for another operation. Add "operation":%q to the data, or have the `+
		"key bound to your client certificate.", `该数据也可能被用于其他接口。请在 data 中加入 "operation":%q，或将密钥绑定到客户端证书。`, op.ID)
	return invalidRequest("/"+memberOperation, a.EN, a.ZH)
}
