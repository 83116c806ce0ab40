package visit

// This file finds the premiums that a person's former home has paid, and merges the premiums of a person's two records
//

import (
	"bytes"
	"slices"
	"strconv"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/payer"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

func hasHint(x *journal.Tx, premium string) bool {
	return !x.ReplaysBefore(ledger.FormatRoutine) &&
		x.HasKey(ledger.RegisterKey(ledger.KeyHintSender, payer.HintOf(x, premium)))
}

// compareWithHints follows a payment that has entered the register. A hint may have arrived since its look-up, or its
// own person may have left.
func compareWithHints(x *journal.Tx, premium string) {
	if x.ReplaysBefore(ledger.FormatRoutine) {
		return
	}
	senders := x.View().ListUnder(ledger.KeyHintSender, payer.IndexPremium(x, premium), federation.MembersMax)
	for _, sender := range senders {
		payer.QueuePeerCheck(x, sender, premium)
	}
	if no := ledger.LastPart(premium); payer.DepartureEvent(x, no) == grant.EventMovedOut {
		payer.AnnouncePremiums(x, no, x.Self, grant.EventMovedOut)
	}
}

// HandleHint stores a peer's hint about a premium that was paid before a move.
func HandleHint(x *journal.Tx, peer federation.Region, m *wirepb.PremiumHint) {
	switch hint, year := ledger.DecodeHint(m), int(m.GetInsuredYear()); {
	case m == nil || x.ReplaysBefore(ledger.FormatRoutine):
	case hint == "" || payer.AcceptYear(x, year) == 0:
		x.ReportViolation(peer, ledger.ViolationImpossible, strconv.Itoa(year))
	case year < date.YearOf(x.Now)-1: // that premium cannot be requested anymore
		x.CountPeerCost(peer)
	case x.HasKey(ledger.RegisterKey(ledger.KeyHintSender, hint, string(peer))) || countHint(x, peer, hint):
		payer.KeepHint(x, peer, hint)
	}
}

// countHint reports whether a peer's new hint is within PeerHintsMax. If it is not, an alarm names the peer.
func countHint(x *journal.Tx, peer federation.Region, hint string) bool {
	row := ledger.RegisterKey(ledger.KeyHintCount, ledger.WithPerson(hint, ""), string(peer))
	stored, _ := x.Get(row)
	count, _ := strconv.Atoi(string(stored)) // no row is zero
	if count >= ledger.PeerHintsMax {
		x.CountPeerCost(peer)
		raiseAlarmForRest(x, ledger.AlarmPremiumClaimed, peer)
		return false
	}
	x.Set(row, []byte(strconv.Itoa(count+1)))
	return true
}

// EndPeerCheck applies another region's response to a queued query about a premium.
func EndPeerCheck(x *journal.Tx, now time.Time, c *ledger.EndPeerCheck) state.Outcome {
	row := state.Key(state.KeyPremium, c.Key)
	if _, queued := x.Get(row); !queued || !bytes.HasPrefix(row, ledger.RegisterKey(ledger.KeyPeerCheck)) {
		return state.Outcome{Replay: true}
	}
	x.Delete(row)
	if !c.Found {
		return state.Outcome{}
	}
	parts := state.SplitKey([]byte(c.Key))
	region, subject := federation.Region(parts[1]), parts[2]
	if g := x.Grants.Get(x.View().GrantOfMandate(subject)); g != nil {
		payer.EndMandatesOf(x, now, g, subject)
	} else if id := ledger.FindPremiumPayment(x.Txn, subject); id != "" {
		x.RaiseFoundAlarm(now, &ledger.RaiseAlarm{What: ledger.AlarmPremiumTwice, ID: id, Peer: region})
	}
	return state.Outcome{}
}

// isPaidElsewhere reports whether a payer's region has declined a premium because it has paid it at an earlier home.
func isPaidElsewhere(x *journal.Tx, p *ledger.PaymentRecord, declined code.Code) bool {
	return !x.ReplaysBefore(ledger.FormatRoutine) && p.Purpose.Premium() && declined == code.PremiumPaid
}

func isDeclinedAsPaid(x *journal.Tx, p *ledger.PaymentRecord) bool {
	return slices.ContainsFunc(p.Declines, func(d payment.Decline) bool { return isPaidElsewhere(x, p, d.Code) })
}

// heedPaidElsewhere makes such a decline end the whole payment, so that no other payer pays the year again.
func heedPaidElsewhere(x *journal.Tx, p *ledger.PaymentRecord, l *payment.Leg) {
	if p.State != payment.Requested || l.State != payment.LegRequested {
		return
	}
	p.Candidates, p.AllowPartial = nil, false
	if rec := x.Premiums.Get(p.Premium); rec != nil && rec.Claim == nil {
		rec.Claim = &ledger.PremiumClaim{Region: l.Region, PaymentID: p.ID}
		x.Premiums.Put(rec.Key(), rec)
	}
}

// dropDisprovedClaim lets other regions pay again once the claimant has placed a hold for the same premium.
func dropDisprovedClaim(x *journal.Tx, p *ledger.PaymentRecord, peer federation.Region) {
	if p.Premium == "" {
		return
	}
	rec := x.Premiums.Get(p.Premium)
	if rec != nil && rec.Claim != nil && rec.Claim.Region == string(peer) && rec.Claim.PaymentID != p.ID {
		rec.Claim = nil
		x.Premiums.Put(rec.Key(), rec)
	}
}

// askOnlyClaimant leaves a premium to the region that claims to have paid it. Only that region knows of a refund.
func askOnlyClaimant(x *journal.Tx, p *ledger.PaymentRecord) {
	rec := x.Premiums.Get(LocalPremium(x, p, x.Now))
	if rec == nil || len(p.Candidates) == 0 {
		return
	}
	adoptImportedClaim(x, rec, p)
	if rec.Claim == nil {
		return
	}
	first := p.Candidates[0]
	p.Candidates = slices.DeleteFunc(p.Candidates, func(c payment.Candidate) bool { return c.Region != rec.Claim.Region })
	if len(p.Candidates) == 0 {
		p.Declines = append(p.Declines, payment.Decline{GrantID: first.GrantID, Region: first.Region, Code: code.PremiumPaid})
	}
}

// isImportedAsPaid reports whether this region or every payer's home has imported a premium as paid.
func isImportedAsPaid(x *journal.Tx, rec *ledger.PremiumRecord) bool {
	if x.ReplaysBefore(ledger.FormatTakeover) {
		return false
	}
	mandates := usableMandates(x, x.Now, rec.Purpose, rec.Person)
	return rec.Year <= payer.LastPaidBeforeImport(x, rec.Person, rec.Purpose) || len(mandates) > 0 &&
		!slices.ContainsFunc(mandates, func(d *ledger.MandateNoticeRecord) bool { return d.PaidYear < rec.Year })
}

// adoptImportedClaim treats a premium that a payer's home has imported as paid like one that it has declined as paid.
func adoptImportedClaim(x *journal.Tx, rec *ledger.PremiumRecord, p *ledger.PaymentRecord) {
	if x.ReplaysBefore(ledger.FormatTakeover) {
		return
	}
	for _, d := range payer.FindMandateNotices(x, rec.Purpose, rec.Person) {
		if rec.Claim == nil && d.PaidYear >= rec.Year {
			rec.Claim = &ledger.PremiumClaim{Region: d.Region, PaymentID: p.ID}
			x.Premiums.Put(rec.Key(), rec)
		}
	}
}

// raisePremiumClaimed has operators check a claim that keeps another region's payer from paying. It may be false, or
// the premium may have been refunded since.
func raisePremiumClaimed(x *journal.Tx, rec *ledger.PremiumRecord) {
	isOther := func(d *ledger.MandateNoticeRecord) bool { return d.Region != rec.Claim.Region }
	if rec.Claim != nil && slices.ContainsFunc(usableMandates(x, x.Now, rec.Purpose, rec.Person), isOther) {
		x.RaiseFoundAlarm(x.Now,
			&ledger.RaiseAlarm{
				What: ledger.AlarmPremiumClaimed, ID: rec.Claim.PaymentID, Peer: federation.Region(rec.Claim.Region),
			})
	}
}

// MergePremiums gives a person the recent premiums of their second record.
func MergePremiums(x *journal.Tx, from, to string) {
	for _, premium := range payer.ListRecentPremiums(x, from) {
		mergeAttempts(x, premium, to)
		mergeRegister(x, premium, ledger.WithPerson(premium, to))
	}
}

// mergeRegister raises premium_twice if both records have a payment.
func mergeRegister(x *journal.Tx, from, to string) {
	for _, id := range x.View().ListUnder(ledger.KeyPremiumUse, from, ledger.PageMax) {
		x.Delete(ledger.RegisterKey(ledger.KeyPremiumOf, id))
		addPremiumUse(x, to, id)
	}
	for _, kind := range []string{ledger.KeyPremiumUse, ledger.KeyRefundedCore} { // the first has the doubts as its values
		x.MoveRows(ledger.RegisterKey(kind, from), ledger.RegisterKey(kind, to))
	}
}

// mergeAttempts gives a person the premium of their second record, unless their own has money. The other one stays
// under the replaced number, where it finishes its payment and begins no more.
func mergeAttempts(x *journal.Tx, premium, to string) {
	second, first := x.Premiums.Get(premium), x.Premiums.Get(ledger.WithPerson(premium, to))
	if second == nil {
		return
	}
	if !first.HasMoney() {
		x.Premiums.Put(premium, nil)
		setPremiumPerson(x, first, second.Person)
		if first != nil {
			second.Attempt += first.Attempt // no request id is used again
		}
		setPremiumPerson(x, second, to)
		first, second = second, first
	}
	for _, rec := range []*ledger.PremiumRecord{first, second} {
		switch {
		case rec == nil:
		case rec == second && !rec.HasMoney():
			endPremium(x, x.Now, rec, ledger.StateSkipped, code.GrantNotActive)
		case rec.State == ledger.StateAsking, rec.State == ledger.StatePaying:
			askLeader(x, x.Now, rec)
		case !rec.State.IsOpen():
			sendPremiumResults(x, x.Now, rec)
		}
	}
}

func setPremiumPerson(x *journal.Tx, rec *ledger.PremiumRecord, no string) {
	if rec == nil {
		return
	}
	x.SetDeadline(state.DuePremium, rec.Key(), &rec.Due, time.Time{})
	rec.Person = no
	x.Premiums.Put(rec.Key(), rec)
	if p := x.Payments.Get(rec.PaymentID); p != nil {
		p.Premium = rec.Key()
		x.Payments.Put(p.ID, p)
	}
}
