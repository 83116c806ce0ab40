package ledger

// This file encodes and finds the hints by which a person's new home learns of a premium that was paid before a move
//

import (
	"errors"

	"gongji/federation"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/state"
)

const (
	hintBytes = 4
	// HintPersonsMax is how many people with the same hint are compared. Even two are rare.
	HintPersonsMax = 8
	// PeerHintsMax is how many hints of one peer are stored for a purpose and an insured year.
	PeerHintsMax = 20_000
)

// WithPerson names the premium of the same purpose and year for another person.
func WithPerson(premium, no string) string {
	return state.JoinKey(append(state.SplitKey([]byte(premium))[:3], no)...)
}

// ListUnder returns the last parts of at most limit keys of the register of premiums that begin with kind and key.
func (v View) ListUnder(kind, key string, limit int) []string {
	parts := state.Keys(v.State, RegisterKey(kind, key), "", limit)
	for i := range parts {
		parts[i] = LastPart(parts[i])
	}
	return parts
}

// HintOf is the key of a premium with a digest of the person's masks in place of the person number.
func (v View) HintOf(premium string, p *PersonRecord) string {
	return WithPerson(premium, v.DigestMasks(p, hintBytes))
}

// EncodeHint returns a stored hint as a message carries it.
func EncodeHint(hint string) *wirepb.PremiumHint {
	parts := state.SplitKey([]byte(hint))
	return &wirepb.PremiumHint{Purpose: parts[1], InsuredYear: WireYear(ParsePeriod(parts[2])), Masks: parts[3]}
}

// DecodeHint returns "" for an invalid hint.
func DecodeHint(m *wirepb.PremiumHint) string {
	if p := policy.Purpose(m.GetPurpose()); p.Premium() && len(m.GetMasks()) == 2*hintBytes {
		return PremiumKey(p, int(m.GetInsuredYear()), m.GetMasks())
	}
	return ""
}

// FindHint returns the hint of a person's premium, and the regions that have sent it.
func (v View) FindHint(p policy.Purpose, year int, no string) (*wirepb.PremiumHint, []string, error) {
	rec, err := v.Person(no)
	hint := v.HintOf(PremiumKey(p, year, no), rec)
	return EncodeHint(hint), v.ListUnder(KeyHintSender, hint, federation.MembersMax), err
}

// HintedPayment is a payment that counts as a premium, with the sealed identity of its beneficiary.
type HintedPayment struct {
	ID     string
	Sealed []byte
}

// FindHintedPayments lists the payments for an announced hint at other homes than the asking region.
func (v View) FindHintedPayments(m *wirepb.PremiumHint, asker federation.Region) ([]HintedPayment, error) {
	hint := DecodeHint(m)
	if len(v.ListUnder(KeyHintSender, hint, 1)) == 0 {
		return nil, nil
	}
	var found []HintedPayment
	for _, no := range v.ListUnder(KeyHintPerson, hint, HintPersonsMax) {
		id, err := v.findPaymentElsewhere(WithPerson(hint, no), asker)
		p, unread := v.Person(no)
		if err = errors.Join(err, unread); err != nil {
			return nil, err
		}
		if id != "" && p != nil {
			found = append(found, HintedPayment{id, p.Sealed})
		}
	}
	return found, nil
}

func (v View) findPaymentElsewhere(premium string, asker federation.Region) (string, error) {
	if id := FindPremiumPayment(v.State, premium); id != "" && asker != v.self {
		return id, nil
	}
	for _, id := range v.ListUnder(KeyPremiumHold, premium, PageMax) {
		home, _ := v.State.Get(RegisterKey(KeyPremiumHold, premium, id))
		h, err := v.Hold(id)
		if err != nil || h != nil && h.UsedAmount() > 0 && string(home) != string(asker) {
			return PaymentOfHold(id), err
		}
	}
	return "", nil
}
