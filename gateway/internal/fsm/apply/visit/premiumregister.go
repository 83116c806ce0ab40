package visit

// This file is the register of premiums at the beneficiary's home. It lists the payments that count as a
// person's premium for an insured year, whoever asked for them and in whichever region. A new payment is admitted only
// while that list is empty. premiumuse.go is the side of the payment's origin.

import (
	"cmp"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/payer"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/record"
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

// oldPaymentsPage is how many payments one Upgrade decodes, which takes a few milliseconds.
const oldPaymentsPage = 8 * ledger.PageMax

// premiumOfUse names the premium that a peer's payment, made at a time, pays. It is empty if the grant is unknown.
func premiumOfUse(x *journal.Tx, m *wirepb.PremiumUse, at time.Time) string {
	no, ok := x.Get(state.Key(state.KeyIndexID, m.GetGrantId()))
	if !ok {
		return ""
	}
	p := policy.Purpose(m.GetPurpose())
	return ledger.PremiumKey(p, cmp.Or(payer.AcceptYear(x, int(m.GetInsuredYear())), ledger.InsuredYear(x.Rules, p, at)),
		string(no))
}

// premiumRefusal returns why no new payment may take a premium.
func premiumRefusal(x *journal.Tx, premium string) code.Code {
	f, err := state.Value[ledger.FormatRecord](x.Txn, state.KeyMeta, ledger.MetaPremiums)
	if err != nil {
		x.Fail(err)
	}
	switch {
	case !f.Done:
		return code.Timeout
	case payer.IsPremiumTaken(x, premium),
		IsPremiumBefore(premium, x.ArchivedBefore): // that year has no register any more
		return code.PremiumPaid
	}
	return ""
}

// addPremiumUse registers a payment. One that was not admitted first can be the second for its premium: it was made
// before the register existed, or a core system took its money after it was cancelled.
func addPremiumUse(x *journal.Tx, premium, paymentID string) {
	if _, known := x.Get(ledger.RegisterKey(ledger.KeyPremiumOf, paymentID)); known {
		return
	}
	if payer.IsPremiumTaken(x, premium) {
		raiseReportedAlarm(x, ledger.AlarmPremiumTwice, paymentID)
	}
	x.Set(ledger.RegisterKey(ledger.KeyPremiumUse, premium, paymentID), nil)
	x.Set(ledger.RegisterKey(ledger.KeyPremiumOf, paymentID), []byte(premium))
	compareWithHints(x, premium)
}

// removePremiumUse takes a payment out of the register. If it was the last one, mandates collect the premium again:
// immediately after an attempt that took no money, and on the next day after a refund, so that the tax office can
// correct its payment first.
func removePremiumUse(x *journal.Tx, now time.Time, paymentID string, refunded bool) {
	found, ok := x.Get(ledger.RegisterKey(ledger.KeyPremiumOf, paymentID))
	if !ok {
		if refunded && x.Config.Book == nil && x.MayBeArchived(paymentID) { // the core system may still have it as paid
			raiseReportedAlarm(x, ledger.AlarmPremiumRefunded, paymentID)
		}
		return
	}
	premium := string(found)
	x.Delete(ledger.RegisterKey(ledger.KeyPremiumOf, paymentID))
	x.Delete(ledger.RegisterKey(ledger.KeyPremiumUse, premium, paymentID))
	payer.CloseSecondPremium(x, paymentID)
	rec := x.Premiums.Get(premium)
	if rec == nil {
		return
	}
	if refunded {
		raisePremiumRefunded(x, premium, paymentID)
	}
	closed := rec.State == ledger.StatePaid && refunded || rec.State == ledger.StateSkipped && rec.PaidBefore
	if !closed || payer.IsPremiumTaken(x, premium) {
		return
	}
	rec.PaymentID, rec.Registered, rec.PaidBefore = "", false, false
	failPremiumAttempt(x, now, rec, "")
	if !refunded && rec.State == ledger.StateWaiting {
		beginPremiumAtOnce(x, now, rec.Purpose, rec.Person, nil)
	}
}

// IsPremiumMessage reports whether a body is a well-formed message about the register. Older data formats do not
// understand these.
func IsPremiumMessage(x *journal.Tx, b *wirepb.Body) bool {
	use, answer := b.GetPremiumUse(), b.GetPremiumAnswer()
	return !x.ReplaysBefore(ledger.FormatAlarms) && (use != nil || answer != nil) && ledger.AreWithin(ledger.IDMax,
		use.GetPaymentId(), use.GetGrantId(), use.GetPurpose(), use.GetState(), answer.GetPaymentId(), answer.GetCode())
}

// HandlePremiumUse applies what another region reports about one of its own payments.
func HandlePremiumUse(x *journal.Tx, now time.Time, peer federation.Region, m *wirepb.PremiumUse) {
	id, purpose := m.GetPaymentId(), policy.Purpose(m.GetPurpose())
	if !ledger.IsIDOf("p", id, peer) || !purpose.Premium() && m.GetState() != useUnknown {
		x.ReportViolation(peer, ledger.ViolationPayment, id)
		return
	}
	switch m.GetState() {
	case useWanted:
		code := admitPeerPremium(x, now, peer, premiumOfUse(x, m, now), id)
		x.SendTo(peer, &wirepb.Body{Kind: &wirepb.Body_PremiumAnswer{
			PremiumAnswer: &wirepb.PremiumAnswer{PaymentId: id, Code: string(code)},
		}}, nil, nil)
	case useTaken:
		created := time.UnixMicro(min(max(m.GetCreated(), 0), now.UnixMicro()))
		premium := premiumOfUse(x, m, created)
		if premium == "" {
			x.ReportViolation(peer, ledger.ViolationGrant, m.GetGrantId())
			return
		}
		addPremiumUse(x, premium, id)
	case usePartial:
		doubtPremiumUse(x, id, ledger.AlarmPremiumPartial)
	case useUnknown:
		if counts := doubtPremiumUse(x, id, ledger.AlarmPremiumLost); counts && !x.ReplaysBefore(ledger.FormatRoutine) {
			raiseReportedAlarm(x, ledger.AlarmPremiumLost, id)
		} else if counts {
			x.RaiseMoneyAlarm(ledger.AlarmPremiumLost, id, peer, 0)
		}
	case useReleased, useRefunded:
		removePremiumUse(x, now, id, m.GetState() == useRefunded)
	default:
		x.ReportViolation(peer, ledger.ViolationImpossible, id)
	}
}

// admitPeerPremium registers another region's new payment, or returns why it is refused.
func admitPeerPremium(x *journal.Tx, now time.Time, peer federation.Region, premium, paymentID string) code.Code {
	if _, known := x.Get(ledger.RegisterKey(ledger.KeyPremiumOf, paymentID)); known {
		return "" // a new epoch has repeated the message
	}
	if premium == "" {
		return code.NotFound
	}
	if !x.PairOpen(now, peer) {
		return code.RegionPairClosed
	}
	code := premiumRefusal(x, premium)
	if code == "" {
		addPremiumUse(x, premium, paymentID)
	}
	return code
}

// RegisterOldPremiums registers the premiums among the next page of payments, and reports whether no page is left.
func RegisterOldPremiums(x *journal.Tx) bool {
	if x.ReplaysBefore(ledger.FormatAlarms) {
		return true
	}
	f, err := state.Value[ledger.FormatRecord](x.Txn, state.KeyMeta, ledger.MetaPremiums)
	if err != nil {
		x.Fail(err)
	}
	if f.Done {
		return true
	}
	var premiums []string
	seen := 0
	x.Scan(append(state.Key(state.KeyPayment, f.After), 0), []byte{state.KeyPayment + 1}, func(key, value []byte) bool {
		var p ledger.PaymentRecord
		if failed := record.Decode(value, &p); failed != nil {
			x.Fail(failed)
		}
		f.After = string(key[1:])
		seen++
		if p.Purpose.Premium() {
			premiums = append(premiums, f.After)
		}
		return seen < oldPaymentsPage && len(premiums) < ledger.PageMax
	})
	f.Done = seen < oldPaymentsPage && len(premiums) < ledger.PageMax
	for _, id := range premiums {
		if p := x.Payments.Get(id); p != nil {
			followPremiumUse(x, p)
			if p.CapturedSum() > 0 && usedBy(x, p) == 0 {
				raisePremiumRefunded(x, p.Premium, id)
			}
		}
	}
	x.Store(state.KeyMeta, ledger.MetaPremiums, &f)
	return f.Done
}

// RebuildInsuredYears gives recovered premiums their years, before they are entered in the register.
func RebuildInsuredYears(x *journal.Tx, years []ledger.PremiumYearFacts) {
	for _, f := range years {
		if p := x.Payments.Get(f.PaymentID); p != nil && p.InsuredYear == 0 && payer.AcceptYear(x, f.InsuredYear) != 0 {
			p.InsuredYear = f.InsuredYear
			x.Payments.Put(p.ID, p)
		}
	}
}

// IsPremiumBefore reports whether the insured year of a premium has ended before a time.
func IsPremiumBefore(premium string, at time.Time) bool {
	parts := state.SplitKey([]byte(premium))
	return !at.IsZero() && len(parts) > 2 && ledger.ParsePeriod(parts[2]) < date.Of(at).Year()
}
