package evidence

// This file proves what a platform asked for. The bundle has the platform's key as the region registered it, and the
// region signs the bundle: it vouches for whose key it is, and the platform's signature for the rest. Whoever has the
// key from the platform itself, or from the contract with it, gives it to the Verifier and need not believe the
// region.

import (
	"encoding/hex"
	"strings"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/ledger"
)

// requestsMax bounds the requests of one bundle.
const requestsMax = 1 << 12

// requestWindow is how far a request's time may be from the time at which the region's log carried it out. The log
// refuses requests that are further off.
const requestWindow = 300 * time.Second

// Request is one request of a platform, as it signed it, and the key as the region had registered
// it.
type Request struct {
	Subject    string    `json:"subject"`
	At         time.Time `json:"at"` // when the region's log carried it out
	Platform   string    `json:"platform"`
	KeyID      string    `json:"key_id"`
	Public     []byte    `json:"public"`
	Registered time.Time `json:"registered"`
	Method     string    `json:"method"`
	Target     string    `json:"target"` // path?query
	Time       string    `json:"time"`
	Nonce      string    `json:"nonce"`
	Body       string    `json:"body"` // lower-case hex SM3
	Signature  []byte    `json:"signature"`
}

// RequestOf makes the request of a bundle or archive from the state's record.
func RequestOf(a *ledger.SignedRequestRecord) Request {
	r := &a.Request
	return Request{
		a.Subject, a.At, a.Platform, a.Key, a.Public, a.Registered, r.Method, r.Target, r.Time, r.Nonce,
		hex.EncodeToString(r.Body[:]), r.Signature,
	}
}

// Record makes the state's record again from which RequestOf made the request.
func (r *Request) Record() *ledger.SignedRequestRecord {
	a := &ledger.SignedRequestRecord{
		At: r.At, Subject: r.Subject, Platform: r.Platform, Key: r.KeyID, Public: r.Public, Registered: r.Registered,
		Request: access.SignedRequest{
			Method: r.Method, Target: r.Target, Time: r.Time, Nonce: r.Nonce, Signature: r.Signature,
		},
	}
	if body, err := hex.DecodeString(r.Body); err == nil {
		copy(a.Request.Body[:], body)
	}
	return a
}

// signedBytes is what the platform signed.
func (r *Request) signedBytes() []byte {
	return []byte(r.Method + "\n" + r.Target + "\n" + r.Time + "\n" + r.Nonce + "\n" + r.Body + "\n")
}

// CheckSignature verifies a platform's request: its form, its times, that it is about its subject, and the signature
// under the key that it names.
func (r *Request) CheckSignature(s federation.Sealer) error {
	said, err := time.Parse(time.RFC3339, r.Time)
	body, wrong := hex.DecodeString(r.Body)
	switch {
	case err != nil || wrong != nil || len(body) != federation.HashSize || r.Body != strings.ToLower(r.Body):
		return invalidf("a request from platform %s is malformed", r.Platform)
	case r.At.Sub(said).Abs() > requestWindow:
		return invalidf("the request from platform %s was signed at %s but processed at %s", r.Platform, r.Time,
			r.At.Format(time.RFC3339))
	case r.Registered.After(r.At):
		return invalidf("key %s of platform %s was registered after its request", r.KeyID, r.Platform)
	case r.pathSubject() != "" && r.pathSubject() != r.Subject &&
		!ledger.HaveSameGrantTag(r.pathSubject(), r.Subject): // the path has the ID that a restore has lost
		return invalidf("the request from platform %s refers to another subject, %s", r.Platform, r.pathSubject())
	case s.Verify(r.Public, r.signedBytes(), r.Signature) != nil:
		return invalidf("the request from platform %s was not signed with its key %s", r.Platform, r.KeyID)
	}
	return nil
}

// pathSubject is the payment or grant that the request's path names. It is empty if the region chose the ID only
// afterward, for mandates, which have IDs of their own, and for settle and reverse, whose body names the request.
func (r *Request) pathSubject() string {
	path, _, _ := strings.Cut(r.Target, "?")
	if path == "/v1/payments/settle" || path == "/v1/payments/reverse" {
		return ""
	}
	parts := strings.Split(path, "/")
	if len(parts) < 4 || parts[1] != "v1" || len(parts) > 4 && parts[4] == "mandates" {
		return ""
	}
	return parts[3]
}

// checkRequest checks one request of the bundle and says it in words.
func (x *bundleCheck) checkRequest(r *Request) error {
	if r.Subject != x.b.Subject {
		return invalidf("a request does not refer to %s", x.b.Subject)
	}
	if err := r.CheckSignature(x.Sealer); err != nil {
		return err
	}
	pinned, known := x.Platforms[r.KeyID]
	if known && string(pinned) != string(r.Public) {
		return invalidf("key %s of platform %s differs from the key that was specified for the platform", r.KeyID,
			r.Platform)
	}
	x.out.Requests++
	shown := false
	for _, body := range x.Bodies {
		sum := x.Sealer.Hash(body)
		shown = shown || hex.EncodeToString(sum[:]) == r.Body
	}
	if shown {
		x.out.Bodies++
	}
	x.out.Lines = append(x.out.Lines, requestLine(x.b.Region, r, known, shown))
	return nil
}
