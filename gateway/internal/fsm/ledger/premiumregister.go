package ledger

// This file is the register of premiums at the beneficiary's home. It lists the payments that count as a
// person's premium for an insured year, whoever asked for them and in whichever region. A new payment is admitted only
// while that list is empty. premiumuse.go is the side of the payment's origin.

import (
	"cmp"
	"errors"
	"time"

	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/record"
)

// Kinds of keys under state.KeyPremium, beside "r" for a PremiumRecord and "s" for a SeasonRecord. A premium is named
// by the key of its PremiumRecord, whether that exists or not.
const (
	keyPremiumUse   = "c" // premium, payment id → nothing, or the alarm for a doubt: the payment counts
	keyPremiumOf    = "p" // payment id → premium, while the payment counts
	keyRefundedCore = "b" // premium → the refunded payment that was registered in the core
	keyPremiumHold  = "h" // premium, hold id → the beneficiary's home at that time, at the payer's home
	keyPremiumStage = "o" // payment id → premiumStage, at the origin
	keyUnreported   = "u" // home, payment id → nothing: that home kept no register yet, at the origin; see also passFreed
	keyHintSent     = "a" // hint → nothing: this region has announced it
	keyHintSender   = "m" // hint, region → nothing: that region has announced it
	keyHintPerson   = "i" // hint, person number → nothing
	keyHintCount    = "n" // premium without a person, region → how many hints that region has sent
	keyPeerCheck    = "q" // region, premium or mandate id → nothing
)

// States of a wirepb.PremiumUse.
const (
	useWanted   = "wanted"   // the payment waits for the answer before it asks for holds
	useTaken    = "taken"    // the payment has money, or may get it, without having asked
	usePartial  = "partial"  // it has ended with less money than it asked for
	useUnknown  = "unknown"  // the origin has no record of it
	useReleased = "released" // it ended without money
	useRefunded = "refunded" // all its money was returned
)

const (
	// metaPremiums is a FormatRecord that says how far the payments of older formats are registered.
	metaPremiums = "premiums"
	// oldPaymentsPage is how many payments one Upgrade decodes, which takes a few milliseconds.
	oldPaymentsPage = 8 * PageMax
)

func registerKey(parts ...string) []byte { return state.Key(state.KeyPremium, state.JoinKey(parts...)) }

// lastPart returns the last part of a key that state.Keys has listed.
func lastPart(key string) string {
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
	key := premiumKey(p, year, no)
	complete, err := v.HasPremiumRegister()
	s := PremiumStatus{Incomplete: !complete, PaymentID: findPremiumPayment(v.State, key)}
	s.Origin = regionOfID(s.PaymentID)
	rec, failed := v.Premium(key)
	s.RegistrationRefunded = rec != nil && rec.Registered && s.PaymentID == ""
	if id, refunded := v.State.Get(registerKey(keyRefundedCore, key)); refunded {
		a, unread := v.Alarm(AlarmPremiumRefunded, string(id))
		s.RegistrationRefunded, err = a != nil && a.IsOpen(), errors.Join(err, unread)
	}
	return s, errors.Join(err, failed)
}

// HasPremiumRegister reports whether all premiums that were paid in older data formats are in the register.
func (v View) HasPremiumRegister() (bool, error) {
	f, err := state.Value[FormatRecord](v.State, state.KeyMeta, metaPremiums)
	return f.Done, err
}

func findPremiumPayment(r consensus.Reader, premium string) string {
	if keys := state.Keys(r, registerKey(keyPremiumUse, premium), "", 1); len(keys) > 0 {
		return lastPart(keys[0])
	}
	return ""
}

func (x *tx) isPremiumTaken(premium string) bool { return findPremiumPayment(x.Txn, premium) != "" }

// premiumOfUse names the premium that a peer's payment, made at a time, pays. It is empty if the grant is unknown.
func (x *tx) premiumOfUse(m *wirepb.PremiumUse, at time.Time) string {
	no, ok := x.Get(state.Key(state.KeyIndexID, m.GetGrantId()))
	if !ok {
		return ""
	}
	p := policy.Purpose(m.GetPurpose())
	return premiumKey(p, cmp.Or(x.acceptYear(int(m.GetInsuredYear())), InsuredYear(x.Rules, p, at)), string(no))
}

// premiumRefusal returns why no new payment may take a premium.
func (x *tx) premiumRefusal(premium string) code.Code {
	f, err := state.Value[FormatRecord](x.Txn, state.KeyMeta, metaPremiums)
	if err != nil {
		x.Fail(err)
	}
	switch {
	case !f.Done:
		return code.Timeout
	case x.isPremiumTaken(premium), isPremiumBefore(premium, x.ArchivedBefore): // that year has no register any more
		return code.PremiumPaid
	}
	return ""
}

// addPremiumUse registers a payment. One that was not admitted first can be the second for its premium: it was made
// before the register existed, or a core system took its money after it was cancelled.
func (x *tx) addPremiumUse(premium, paymentID string) {
	if _, known := x.Get(registerKey(keyPremiumOf, paymentID)); known {
		return
	}
	if x.isPremiumTaken(premium) {
		x.raiseReportedAlarm(AlarmPremiumTwice, paymentID)
	}
	x.Set(registerKey(keyPremiumUse, premium, paymentID), nil)
	x.Set(registerKey(keyPremiumOf, paymentID), []byte(premium))
	x.compareWithHints(premium)
}

// removePremiumUse takes a payment out of the register. If it was the last one, mandates collect the premium again:
// immediately after an attempt that took no money, and on the next day after a refund, so that the tax office can
// correct its payment first.
func (x *tx) removePremiumUse(now time.Time, paymentID string, refunded bool) {
	found, ok := x.Get(registerKey(keyPremiumOf, paymentID))
	if !ok {
		if refunded && x.cfg.Book == nil && x.MayBeArchived(paymentID) { // the core system may still have it as paid
			x.raiseReportedAlarm(AlarmPremiumRefunded, paymentID)
		}
		return
	}
	premium := string(found)
	x.Delete(registerKey(keyPremiumOf, paymentID))
	x.Delete(registerKey(keyPremiumUse, premium, paymentID))
	rec := x.premiums.Get(premium)
	if rec == nil {
		return
	}
	if refunded {
		x.raisePremiumRefunded(premium, paymentID)
	}
	closed := rec.State == StatePaid && refunded || rec.State == StateSkipped && rec.PaidBefore
	if !closed || x.isPremiumTaken(premium) {
		return
	}
	rec.PaymentID, rec.Registered, rec.PaidBefore = "", false, false
	x.failPremiumAttempt(now, rec, "")
	if !refunded && rec.State == StateWaiting {
		x.beginPremiumAtOnce(now, rec.Purpose, rec.Person, nil)
	}
}

// isPremiumMessage reports whether a body is a well-formed message about the register. Older data formats do not
// understand these.
func (x *tx) isPremiumMessage(b *wirepb.Body) bool {
	use, answer := b.GetPremiumUse(), b.GetPremiumAnswer()
	return x.Format >= FormatAlarms && (use != nil || answer != nil) && areWithin(idMax,
		use.GetPaymentId(), use.GetGrantId(), use.GetPurpose(), use.GetState(), answer.GetPaymentId(), answer.GetCode())
}

// handlePremiumUse applies what another region reports about one of its own payments.
func (x *tx) handlePremiumUse(now time.Time, peer federation.Region, m *wirepb.PremiumUse) {
	id, purpose := m.GetPaymentId(), policy.Purpose(m.GetPurpose())
	if !isIDOf("p", id, peer) || !purpose.Premium() && m.GetState() != useUnknown {
		x.reportViolation(peer, ViolationPayment, id)
		return
	}
	switch m.GetState() {
	case useWanted:
		code := x.admitPeerPremium(now, peer, x.premiumOfUse(m, now), id)
		x.sendTo(peer, &wirepb.Body{Kind: &wirepb.Body_PremiumAnswer{
			PremiumAnswer: &wirepb.PremiumAnswer{PaymentId: id, Code: string(code)},
		}}, nil, nil)
	case useTaken:
		created := time.UnixMicro(min(max(m.GetCreated(), 0), now.UnixMicro()))
		premium := x.premiumOfUse(m, created)
		if premium == "" {
			x.reportViolation(peer, ViolationGrant, m.GetGrantId())
			return
		}
		x.addPremiumUse(premium, id)
	case usePartial:
		x.doubtPremiumUse(id, AlarmPremiumPartial)
	case useUnknown:
		if counts := x.doubtPremiumUse(id, AlarmPremiumLost); counts && x.Format >= FormatRoutine {
			x.raiseReportedAlarm(AlarmPremiumLost, id)
		} else if counts {
			x.raiseMoneyAlarm(AlarmPremiumLost, id, peer, 0)
		}
	case useReleased, useRefunded:
		x.removePremiumUse(now, id, m.GetState() == useRefunded)
	default:
		x.reportViolation(peer, ViolationImpossible, id)
	}
}

// admitPeerPremium registers another region's new payment, or returns why it is refused.
func (x *tx) admitPeerPremium(now time.Time, peer federation.Region, premium, paymentID string) code.Code {
	if _, known := x.Get(registerKey(keyPremiumOf, paymentID)); known {
		return "" // a new epoch has repeated the message
	}
	if premium == "" {
		return code.NotFound
	}
	if !x.PairOpen(now, peer) {
		return code.RegionPairClosed
	}
	code := x.premiumRefusal(premium)
	if code == "" {
		x.addPremiumUse(premium, paymentID)
	}
	return code
}

// registerOldPremiums registers the premiums among the next page of payments, and reports whether no page is left.
func (x *tx) registerOldPremiums() bool {
	if x.Format < FormatAlarms {
		return true
	}
	f, err := state.Value[FormatRecord](x.Txn, state.KeyMeta, metaPremiums)
	if err != nil {
		x.Fail(err)
	}
	if f.Done {
		return true
	}
	var premiums []string
	seen := 0
	x.Scan(append(state.Key(state.KeyPayment, f.After), 0), []byte{state.KeyPayment + 1}, func(key, value []byte) bool {
		var p PaymentRecord
		if failed := record.Decode(value, &p); failed != nil {
			x.Fail(failed)
		}
		f.After = string(key[1:])
		if seen++; p.Purpose.Premium() {
			premiums = append(premiums, f.After)
		}
		return seen < oldPaymentsPage && len(premiums) < PageMax
	})
	f.Done = seen < oldPaymentsPage && len(premiums) < PageMax
	for _, id := range premiums {
		if p := x.payments.Get(id); p != nil {
			x.followPremiumUse(p)
			if p.CapturedSum() > 0 && p.UsedAmount() == 0 {
				x.raisePremiumRefunded(p.Premium, id)
			}
		}
	}
	x.Store(state.KeyMeta, metaPremiums, &f)
	return f.Done
}
