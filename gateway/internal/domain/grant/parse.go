package grant

// This file checks requests to make or change a grant.

import (
	"slices"
	"strings"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/domain/policy"
)

// Bounds of a request.
const (
	ProofsMax = 16

	wordMax      = 64   // bytes of a version, a digest, a kind, a clerk's id
	signatureMax = 8192 // characters of base64: a signature with its certificate chain
	digestLen    = 64   // hex digits
)

// Input is a request to make a grant as it came in: of the persons everything is checked, of the rest only the shape
// (types, known and required keys). nil is an absent optional field.
type Input struct {
	Payer, Beneficiary person.Person

	Relation   string
	Channel    string
	ClerkID    *string
	ScanDigest *string
	Consent    Consent
	Proofs     []Proof
	ValidFrom  string

	ValidUntil      *string
	PerPaymentLimit *string
	AnnualLimit     *string
	MonthlyLimit    *string
	Funding         *string
	Limit           *string // of a virtual limit
}

// Request is a grant asked for, checked as far as no region is needed.
type Request struct {
	Payer, Beneficiary person.Person
	Terms              Terms
}

// Parse checks a request: every 400 that there is for a new grant, and not_supported for what is not built. today is
// the Beijing day of the request. Every error is a code.Refusal.
func Parse(in Input, today date.Date) (Request, error) {
	terms, err := parseTerms(in)
	if err != nil {
		return Request{}, err
	}
	if in.Payer.Number.Equal(in.Beneficiary.Number) {
		return Request{}, code.Refuse(code.InvalidRelation, "/beneficiary/id_number")
	}
	if err = terms.Check(today); err != nil {
		return Request{}, err
	}
	return Request{Payer: in.Payer, Beneficiary: in.Beneficiary, Terms: terms}, nil
}

func parseTerms(in Input) (Terms, error) {
	t := Terms{
		Relation: policy.Relation(in.Relation), Channel: policy.Channel(in.Channel),
		Funding: FundingBalance,
	}
	if !t.Relation.Valid() { // first, since it is the most frequent mistake
		return Terms{}, code.Refuse(code.InvalidRelation, "/relation")
	}
	if err := takeEvidence(&t, in); err != nil {
		return Terms{}, err
	}
	var err error
	if t.ValidFrom, err = policy.ParseDay(in.ValidFrom, "/valid_from"); err != nil {
		return Terms{}, err
	}
	if in.ValidUntil != nil {
		if t.ValidUntil, err = policy.ParseDay(*in.ValidUntil, "/valid_until"); err != nil {
			return Terms{}, err
		}
	}
	if t.PerPaymentLimit, err = optionalLimit(in.PerPaymentLimit, "/per_payment_limit"); err != nil {
		return Terms{}, err
	}
	if t.AnnualLimit, err = optionalLimit(in.AnnualLimit, "/annual_limit"); err != nil {
		return Terms{}, err
	}
	if t.MonthlyLimit, err = optionalLimit(in.MonthlyLimit, "/monthly_limit"); err != nil {
		return Terms{}, err
	}
	return t, takeFunding(&t, in)
}

// takeEvidence reads consent, proofs and what a counter adds.
func takeEvidence(t *Terms, in Input) error {
	switch c := in.Consent; {
	case c.Version == "" || len(c.Version) > wordMax:
		return code.Refuse(code.InvalidRequest, "/consent/version")
	case c.Digest == "" || len(c.Digest) > wordMax:
		return code.Refuse(code.InvalidRequest, "/consent/digest")
	case len(c.Signature) > signatureMax || !isBase64(c.Signature):
		return code.Refuse(code.InvalidRequest, "/consent/signature")
	}
	t.Consent = in.Consent
	if len(in.Proofs) > ProofsMax {
		return code.Refuse(code.InvalidRequest, "/proofs")
	}
	for i, p := range in.Proofs {
		if !isWord(p.Kind) {
			return code.Refuse(code.InvalidRequest, elementField("/proofs", i)+"/kind")
		}
		if !isDigest(p.Digest) {
			return code.Refuse(code.InvalidRequest, elementField("/proofs", i)+"/digest")
		}
	}
	t.Proofs = slices.Clone(in.Proofs)
	if in.ClerkID != nil {
		if !isClerk(*in.ClerkID) {
			return code.Refuse(code.InvalidRequest, "/clerk_id")
		}
		t.ClerkID = *in.ClerkID
	}
	if in.ScanDigest != nil {
		if !isDigest(*in.ScanDigest) {
			return code.Refuse(code.InvalidRequest, "/scan_digest")
		}
		t.ScanDigest = *in.ScanDigest
	}
	return nil
}

func takeFunding(t *Terms, in Input) error {
	if in.Funding != nil {
		t.Funding = Funding(*in.Funding)
	}
	switch {
	case t.Funding != FundingBalance && t.Funding != FundingVirtualLimit:
		return code.Refuse(code.InvalidRequest, "/funding")
	case t.Funding != FundingVirtualLimit && in.Limit != nil:
		return code.Refuse(code.InvalidRequest, "/limit")
	case in.Limit != nil:
		var err error
		t.Limit, err = policy.ParsePositive(*in.Limit, "/limit")
		return err
	default:
		return nil
	}
}

func optionalLimit(s *string, field string) (money.Amount, error) {
	if s == nil {
		return 0, nil
	}
	return policy.ParsePositive(*s, field)
}

// Change is one field of a PATCH as it came in. Null and absent are the same but for the
// fields that can be removed.
type Change struct {
	Set  bool // the key is there
	Null bool // its value is null
	Text string
}

// PatchInput is a PATCH as it came in, with the shape checked and nothing else.
type PatchInput struct {
	ValidFrom, ValidUntil, PerPaymentLimit, AnnualLimit, MonthlyLimit, Status Change
}

// ParsePatch checks a PATCH as far as no grant is needed. Null removes valid_until and the
// limits; for valid_from and status it counts as absent.
func ParsePatch(in PatchInput, today date.Date) (Patch, error) {
	var p Patch
	if in.ValidFrom.Set && !in.ValidFrom.Null {
		d, err := policy.ParseDay(in.ValidFrom.Text, "/valid_from")
		if err != nil {
			return Patch{}, err
		}
		p.ValidFrom = &d
	}
	var err error
	if p.ValidUntil, err = parseChange(in.ValidUntil, "/valid_until", policy.ParseDay); err != nil {
		return Patch{}, err
	}
	if p.PerPaymentLimit, err = parseChange(in.PerPaymentLimit, "/per_payment_limit", policy.ParsePositive); err != nil {
		return Patch{}, err
	}
	if p.AnnualLimit, err = parseChange(in.AnnualLimit, "/annual_limit", policy.ParsePositive); err != nil {
		return Patch{}, err
	}
	if p.MonthlyLimit, err = parseChange(in.MonthlyLimit, "/monthly_limit", policy.ParsePositive); err != nil {
		return Patch{}, err
	}
	if in.Status.Set && !in.Status.Null {
		p.Status = new(Status(in.Status.Text))
	}
	if err := p.Check(today); err != nil {
		return Patch{}, err
	}
	return p, nil
}

// parseChange reads a field that can be removed: nil if absent, a zero value if null.
func parseChange[T any](c Change, field string, parse func(s, field string) (T, error)) (*T, error) {
	if !c.Set {
		return nil, nil //nolint:nilnil // nil is the answer: the field stays
	}
	var v T
	if c.Null {
		return &v, nil
	}
	v, err := parse(c.Text, field)
	if err != nil {
		return nil, err
	}
	return &v, nil
}

// isBase64 checks the form of RFC 4648 section 4 with padding, not empty.
func isBase64(s string) bool {
	body := strings.TrimRight(s, "=")
	return s != "" && len(s)%4 == 0 && len(s)-len(body) <= 2 && consistsOf(body, alphanumeric+"+/")
}

// isDigest: 64 hex digits.
func isDigest(s string) bool { return len(s) == digestLen && consistsOf(s, digits+"abcdefABCDEF") }

// isWord: the kind of a proof, 1 to 64 of a-z 0-9 _.
func isWord(s string) bool {
	return s != "" && len(s) <= wordMax && consistsOf(s, digits+lowerCase+"_")
}

// isClerk: the id of a clerk, 1 to 64 of A-Z a-z 0-9 . _ -, as request ids are.
func isClerk(s string) bool {
	return s != "" && len(s) <= wordMax && consistsOf(s, alphanumeric+"._-")
}

// consistsOf tells whether s has no other characters than these.
func consistsOf(s, characters string) bool { return strings.Trim(s, characters) == "" }

// Characters of the texts of a request.
const (
	digits       = "0123456789"
	lowerCase    = "abcdefghijklmnopqrstuvwxyz"
	alphanumeric = digits + lowerCase + "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
)
