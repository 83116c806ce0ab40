package ledger

// This file has the keys of the register of premiums, and reads it.

import (
	"errors"

	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/state"
)

// Kinds of keys under state.KeyPremium, beside "r" for a PremiumRecord and "s" for a SeasonRecord. A premium is named
// by the key of its PremiumRecord, whether that exists or not.
const (
	KeyPremiumUse   = "c" // premium, payment id → nothing, or the alarm for a doubt: the payment counts
	KeyPremiumOf    = "p" // payment id → premium, while the payment counts
	KeyRefundedCore = "b" // premium → the refunded payment that was registered in the core
	KeyPremiumHold  = "h" // premium, hold id → the beneficiary's home at that time, at the payer's home
	KeyPremiumStage = "o" // payment id → premiumStage, at the origin
	KeyUnreported   = "u" // home, payment id → nothing: that home kept no register yet, at the origin; see also passFreed
	KeyHintSent     = "a" // hint → nothing: this region has announced it
	KeyHintSender   = "m" // hint, region → nothing: that region has announced it
	KeyHintPerson   = "i" // hint, person number → nothing
	KeyHintCount    = "n" // premium without a person, region → how many hints that region has sent
	KeyPeerCheck    = "q" // region, premium or mandate id → nothing
)

// MetaPremiums is a FormatRecord that says how far the payments of older formats are registered.
const MetaPremiums = "premiums"

// RegisterKey is the key of a row in the register of premiums.
func RegisterKey(parts ...string) []byte { return state.KeyOf(state.KeyPremium, parts...) }

// LastPart returns the last part of a key that state.Keys has listed.
func LastPart(key string) string {
	parts := state.SplitKey([]byte(key))
	return parts[len(parts)-1]
}

// PremiumStatus is what the register knows about one premium.
type PremiumStatus struct {
	Incomplete bool              // older payments are still being registered, so nothing can be said
	PaymentID  string            // a payment that counts as the premium; empty if there is none
	Origin     federation.Region // of that payment
	// RegistrationRefunded means that the core system may have the premium as paid by a payment that is refunded. The
	// gateway cannot withdraw a registration, so an operator does that and resolves the alarm.
	RegistrationRefunded bool
}

// PremiumStatus reads the register for a purpose, an insured year and a person number.
func (v View) PremiumStatus(p policy.Purpose, year int, no string) (PremiumStatus, error) {
	key := PremiumKey(p, year, no)
	complete, err := v.HasPremiumRegister()
	s := PremiumStatus{Incomplete: !complete, PaymentID: FindPremiumPayment(v.State, key)}
	s.Origin = RegionOfID(s.PaymentID)
	rec, failed := v.Premium(key)
	s.RegistrationRefunded = rec != nil && rec.Registered && s.PaymentID == ""
	if id, refunded := v.State.Get(RegisterKey(KeyRefundedCore, key)); refunded {
		a, unread := v.Alarm(AlarmPremiumRefunded, string(id))
		s.RegistrationRefunded, err = a != nil && a.IsOpen(), errors.Join(err, unread)
	}
	return s, errors.Join(err, failed)
}

// HasPremiumRegister reports whether all premiums that were paid in older data formats are in the register.
func (v View) HasPremiumRegister() (bool, error) {
	f, err := state.Value[FormatRecord](v.State, state.KeyMeta, MetaPremiums)
	return f.Done, err
}

// FindPremiumPayment returns a payment that counts as the premium, or "".
func FindPremiumPayment(r consensus.Reader, premium string) string {
	if keys := state.Keys(r, RegisterKey(KeyPremiumUse, premium), "", 1); len(keys) > 0 {
		return LastPart(keys[0])
	}
	return ""
}

// HomesOfUnreportedPremiums lists the regions for whose people premiums were paid here before they kept a register,
// and those with which the register is being compared after a restore.
func (v View) HomesOfUnreportedPremiums() []federation.Region {
	var homes []federation.Region
	for after := ""; ; {
		keys := state.Keys(v.State, RegisterKey(KeyUnreported), after, 1)
		if len(keys) == 0 {
			return homes
		}
		home := state.SplitKey([]byte(keys[0]))[1]
		homes = append(homes, federation.Region(home))
		after = state.JoinKey(KeyUnreported, home) + "\xff" // behind the length of any id
	}
}

// PeerCheck is a queued question: whether a region has also collected a premium, or cannot serve a mandate.
type PeerCheck struct {
	Key     string
	Region  federation.Region
	GrantID string              // of the mandate
	Hint    *wirepb.PremiumHint // of the premium
	Sealed  []byte              // the person of the premium
}

// PeerChecks lists a page of the questions behind a key. One whose subject is gone has neither a grant nor a hint.
func (v View) PeerChecks(after string) ([]PeerCheck, error) {
	var checks []PeerCheck
	for _, key := range state.Keys(v.State, RegisterKey(KeyPeerCheck), after, PageMax) {
		region, subject := federation.Region(state.SplitKey([]byte(key))[1]), LastPart(key)
		c := PeerCheck{Key: key, Region: region, GrantID: v.GrantOfMandate(subject)}
		if FindPremiumPayment(v.State, subject) != "" {
			p, err := v.Person(LastPart(subject))
			if err != nil {
				return nil, err
			}
			if p != nil {
				c.Hint, c.Sealed = EncodeHint(v.HintOf(subject, p)), p.Sealed
			}
		}
		checks = append(checks, c)
	}
	return checks, nil
}
