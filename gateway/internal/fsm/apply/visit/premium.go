package visit

// This file collects yearly premiums under mandates. The payers' homes hold the money, and the tax office
// registers the premium as paid. The money is held first and captured in the entry that brings the registration, so
// that neither is done twice. captureUndecidedPremium says what happens when the registration is late.

import (
	"slices"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/payer"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// Times and bounds of the collection.
const (
	beginPremiumsMax = 32  // attempts that one command begins
	mandateScanMax   = 256 // mandates that one command looks at
	// leaderWaitMin and leaderWaitMax are the first and the longest wait before the leader is asked again; the wait
	// doubles.
	leaderWaitMin = 10 * time.Second
	leaderWaitMax = 5 * time.Minute
	// takeMargin is how long before its deadline a payment is captured whose registration is not known.
	takeMargin = time.Minute
)

// CollectPremiums begins or closes the premiums of the next persons with mandates, from where the last command stopped.
func CollectPremiums(x *journal.Tx, now time.Time, c *ledger.CollectPremiums) state.Outcome {
	if !c.Purpose.Premium() {
		return state.Refuse(code.InvalidRequest)
	}
	s := x.Seasons.Get(ledger.SeasonKey(c.Purpose))
	premium, step := ledger.NextSeasonStep(x.Rules, c.Purpose, s, now)
	if step == ledger.SeasonIdle {
		return state.Outcome{}
	}
	if s == nil {
		s = new(ledger.SeasonRecord)
	}
	x.Seasons.Put(ledger.SeasonKey(c.Purpose), s)
	most := beginPremiumsMax
	if step == ledger.SeasonClose {
		s.BeginClosing()
	} else {
		s.BeginPass(premium, date.Of(now), x.Format)
		most = min(most, ledger.PremiumsOpenMax-s.Open)
	}
	if most <= 0 {
		return state.Outcome{}
	}
	persons, after, end := personsWithMandate(x, c.Purpose, s.After, most)
	for _, no := range persons {
		if step == ledger.SeasonClose {
			closePremium(x, now, s, premium, c.Purpose, no)
		} else if len(usableMandates(x, now, premium.Purpose, no)) > 0 {
			startPremiumAttempt(x, now, s, premium, no)
		}
	}
	s.AdvancePass(after, end)
	return state.Outcome{}
}

// personsWithMandate lists persons with an active mandate behind a key, at most so many. It returns the key behind
// which to go on, and whether there are no more.
func personsWithMandate(x *journal.Tx, p policy.Purpose, after string, most int) ([]string, string, bool) {
	prefix := state.KeyOf(state.KeyMandateNotice, string(p))
	lo := prefix
	if after != "" {
		lo = append(state.Key(state.KeyMandateNotice, after), 0)
	}
	var persons []string
	looked, end := 0, true
	x.Scan(lo, state.PrefixEnd(prefix), func(key, _ []byte) bool {
		if looked >= mandateScanMax || len(persons) >= most {
			end = false
			return false
		}
		looked++
		after = string(key[1:])
		parts := state.SplitKey(key[1:])
		if len(parts) != 3 || (len(persons) > 0 && persons[len(persons)-1] == parts[1]) {
			return true
		}
		if d := x.MandateNotices.Get(after); d != nil && d.Active {
			persons = append(persons, parts[1])
		}
		return true
	})
	return persons, after, end
}

// startPremiumAttempt begins an attempt, if one is due.
func startPremiumAttempt(x *journal.Tx, now time.Time, s *ledger.SeasonRecord, premium policy.Premium, no string) {
	rec := x.Premiums.Get(ledger.PremiumKey(premium.Purpose, s.Year, no))
	if rec != nil && (!rec.CanRetry() || waitsForMoney(x, rec, premium)) {
		return
	}
	if rec == nil {
		rec = &ledger.PremiumRecord{Purpose: premium.Purpose, Year: s.Year, Person: no}
	}
	rec.Attempt++
	rec.Amount, rec.PaymentID, rec.Registered, rec.PaidBefore = premium.Amount, "", false, false
	if payer.IsPremiumTaken(x, rec.Key()) {
		skipPaidPremium(x, now, rec)
		return
	}
	if isImportedAsPaid(x, rec) { // with a code, it is tried daily: another payer's mandate may follow
		endPremium(x, now, rec, ledger.StateSkipped, code.PremiumPaid)
		return
	}
	setPremiumState(x, rec, ledger.StateAsking)
	askLeader(x, now, rec)
}

// skipPaidPremium ends a premium that somebody else has paid or is paying. While that is in doubt, it waits.
func skipPaidPremium(x *journal.Tx, now time.Time, rec *ledger.PremiumRecord) {
	rec.PaidBefore = !checkPremiumDoubt(x, rec.Key())
	if !rec.PaidBefore {
		failPremiumAttempt(x, now, rec, "")
		return
	}
	endPremium(x, now, rec, ledger.StateSkipped, "")
}

// closePremium ends a premium that was not paid in the season. An attempt under way is still finished.
func closePremium(
	x *journal.Tx, now time.Time, s *ledger.SeasonRecord, premium policy.Premium, p policy.Purpose, no string,
) {
	rec := x.Premiums.Get(ledger.PremiumKey(p, s.Year, no))
	switch {
	case rec == nil:
		if hadMandate(x, now, s, p, no) {
			rec = &ledger.PremiumRecord{Purpose: p, Year: s.Year, Person: no, Amount: premium.Amount}
			endPremium(x, now, rec, ledger.StateFailed, code.Timeout)
		}
	case rec.State == ledger.StateWaiting:
		endPremium(x, now, rec, ledger.StateFailed, rec.Code)
	case rec.State == ledger.StateAsking:
		endPremium(x, now, rec, ledger.StateFailed, code.CoreUnavailable)
	}
}

// hadMandate reports whether a person had a mandate in the season, though no attempt was ever begun.
func hadMandate(x *journal.Tx, now time.Time, s *ledger.SeasonRecord, p policy.Purpose, no string) bool {
	isOld := func(d *ledger.MandateNoticeRecord) bool { return date.Of(d.Since) <= s.Day }
	return slices.ContainsFunc(usableMandates(x, now, p, no), isOld)
}

// setPremiumState changes the state of a premium, and the season's count of premiums in each state.
func setPremiumState(x *journal.Tx, rec *ledger.PremiumRecord, to ledger.PremiumState) {
	if s := x.Seasons.Get(ledger.SeasonKey(rec.Purpose)); s != nil && s.Year == rec.Year {
		if n := s.CounterOf(rec.State); n != nil {
			*n--
		}
		*s.CounterOf(to)++
		x.Seasons.Put(ledger.SeasonKey(rec.Purpose), s)
	}
	rec.State, rec.Wait = to, 0
	setPremiumDeadline(x, rec, time.Time{})
}

func setPremiumDeadline(x *journal.Tx, rec *ledger.PremiumRecord, at time.Time) {
	x.SetDeadline(state.DuePremium, rec.Key(), &rec.Due, at)
	x.Premiums.Put(rec.Key(), rec)
}

// askLeader asks the leader to do its part, and again until its report is in the log.
func askLeader(x *journal.Tx, now time.Time, rec *ledger.PremiumRecord) {
	rec.Wait = max(leaderWaitMin, min(2*rec.Wait, leaderWaitMax))
	at := now.Add(rec.Wait)
	if rec.State == ledger.StatePaying && !rec.TakeBy.IsZero() && rec.TakeBy.Before(at) {
		at = rec.TakeBy
	}
	setPremiumDeadline(x, rec, at)
	x.Effects.Premiums = ledger.AppendOnce(x.Effects.Premiums, rec.Key())
}

// ExpirePremium acts on a premium's deadline, and reports whether the deadline was still the premium's own.
func ExpirePremium(x *journal.Tx, now time.Time, item state.Deadline) bool {
	rec := x.Premiums.Get(item.ID)
	if rec == nil || !rec.Due.Equal(item.At) {
		return false
	}
	if !x.ReplaysBefore(ledger.FormatRoutine) && rec.CanRetry() {
		retryByDay(x, rec)
		return true
	}
	if rec.State == ledger.StatePaying && !rec.TakeBy.IsZero() && !now.Before(rec.TakeBy) {
		captureUndecidedPremium(x, rec)
	}
	askLeader(x, now, rec)
	return true
}

// captureUndecidedPremium captures the money of a premium whose registration is not known at the deadline: money for
// what the core may have registered is never released. If the core has not registered it, the money is refunded. The
// decision gets the time of the deadline, so that a region that was down for long decides as if it had been up.
func captureUndecidedPremium(x *journal.Tx, rec *ledger.PremiumRecord) {
	at := rec.TakeBy
	rec.TakeBy = time.Time{}
	if p := x.Payments.Get(rec.PaymentID); p != nil && p.State == payment.Held {
		x.RaiseAlarm(ledger.AlarmPremiumUndecided, p.ID)
		capturePremium(x, at, p)
	}
}

// capturePremium captures all that is held for a premium.
func capturePremium(x *journal.Tx, at time.Time, p *ledger.PaymentRecord) {
	effects, code := p.Confirm(at, p.PlacedSum())
	if code != "" {
		x.RaiseAlarm(ledger.AlarmPremiumOwed, p.ID)
		return
	}
	ActOnPayment(x, p, effects)
}

// ApplyPremiumReport applies the leader's report about a premium.
func ApplyPremiumReport(x *journal.Tx, now time.Time, c *ledger.PremiumReport) state.Outcome {
	rec := x.Premiums.Get(c.Key)
	if rec == nil || rec.Attempt != c.Attempt || IsPremiumFrozen(x, rec) {
		return state.Outcome{}
	}
	switch {
	case rec.State == ledger.StateAsking && c.Finding == ledger.PremiumPaidBefore:
		skipPaidPremium(x, now, rec)
	case rec.State == ledger.StateAsking && c.Finding == ledger.PremiumBlocked && c.Code == code.PremiumPaid:
		switch {
		case payer.IsPremiumTaken(x, rec.Key()):
			skipPaidPremium(x, now, rec)
		case hasHint(x, rec.Key()): // paid at a former home, and tried daily because a refund may follow
			endPremium(x, now, rec, ledger.StateSkipped, code.PremiumPaid)
		default: // the other payment has ended since the leader saw it
			failPremiumAttempt(x, now, rec, "")
		}
	case rec.State == ledger.StateAsking && c.Finding == ledger.PremiumNotDue &&
		!x.ReplaysBefore(ledger.FormatCorrections):
		// With a code, the premium is retried daily, because the zero may be wrong.
		endPremium(x, now, rec, ledger.StateSkipped, code.PremiumPaid)
		planRetryByDay(x, rec)
	case rec.State == ledger.StateAsking && c.Finding == ledger.PremiumBlocked:
		failPremiumAttempt(x, now, rec, c.Code)
	case c.Finding == ledger.PremiumPaidBefore && c.Code != "" && !x.ReplaysBefore(ledger.FormatAlarms):
		// A late response to the check before the payment may have seen this payment's own registration.
	case rec.State == ledger.StatePaying && c.Finding == ledger.PremiumRegistered:
		payer.MarkWrite(x, ledger.CoreMark{Premium: rec.PaymentID})
		rec.Registered = true
		captureRegisteredPremium(x, now, rec)
	case rec.State == ledger.StatePaying && (c.Finding == ledger.PremiumDenied || c.Finding == ledger.PremiumPaidBefore):
		rec.PaidBefore = c.Finding == ledger.PremiumPaidBefore
		rec.Code = c.Code
		returnPremium(x, now, rec)
	}
	return state.Outcome{}
}

// bindPremiumPayment binds an attempt to its payment, in the entry that creates the payment.
func bindPremiumPayment(x *journal.Tx, c *ledger.CreatePayment) code.Code {
	rec := x.Premiums.Get(c.Premium)
	if rec == nil || rec.State != ledger.StateAsking || c.Request != ledger.PremiumRequest(rec) {
		return code.WrongState
	}
	rec.PaymentID = c.PaymentID
	if !x.ReplaysBefore(ledger.FormatCorrections) {
		rec.Amount = c.Amount
	}
	setPremiumState(x, rec, ledger.StateHolding)
	return ""
}

// followPremiumPayment takes a premium to its next state when its payment has changed.
func followPremiumPayment(x *journal.Tx, p *ledger.PaymentRecord) {
	rec := x.Premiums.Get(p.Premium)
	if rec == nil || rec.PaymentID != p.ID {
		return
	}
	over := p.State.Final() || (p.State == payment.Releasing && p.Cause == payment.CauseShort)
	switch {
	case rec.State == ledger.StateHolding && p.State == payment.Held:
		registerPremium(x, x.Now, rec, p)
	case rec.State == ledger.StateHolding && over && isDeclinedAsPaid(x, p):
		raisePremiumClaimed(x, rec)
		// With a code, the premium is retried daily, because a refund may follow.
		endPremium(x, x.Now, rec, ledger.StateSkipped, code.PremiumPaid)
	case rec.State == ledger.StateHolding && over:
		failPremiumAttempt(x, x.Now, rec, paymentDeclineCode(p))
	case rec.State == ledger.StateTaking && p.State.Final():
		finishPaidPremium(x, x.Now, rec, p)
	case rec.State == ledger.StateReturning && p.State.Final():
		finishReturnedPremium(x, x.Now, rec, p)
	}
}

// paymentDeclineCode is why a payment came to nothing: the code of its first decline.
func paymentDeclineCode(p *ledger.PaymentRecord) code.Code {
	if len(p.Declines) > 0 {
		return p.Declines[0].Code
	}
	return code.GrantNotActive // there was nobody to ask
}

// registerPremium registers a premium whose money is held. A region with a Book keeps the register itself; otherwise
// the leader asks the core.
func registerPremium(x *journal.Tx, now time.Time, rec *ledger.PremiumRecord, p *ledger.PaymentRecord) {
	if x.Config.Book != nil {
		rec.Registered = true
		captureRegisteredPremium(x, now, rec)
		return
	}
	setPremiumState(x, rec, ledger.StatePaying)
	rec.TakeBy = p.DecideBy.Add(-takeMargin)
	askLeader(x, now, rec)
}

// captureRegisteredPremium captures the money of a premium that is registered as paid.
func captureRegisteredPremium(x *journal.Tx, now time.Time, rec *ledger.PremiumRecord) {
	p := x.Payments.Get(rec.PaymentID)
	if p == nil {
		return
	}
	setPremiumState(x, rec, ledger.StateTaking)
	switch p.State {
	case payment.Held:
		capturePremium(x, now, p)
	case payment.Captured, payment.Declined, payment.Released, payment.Expired:
		finishPaidPremium(x, now, rec, p)
	case payment.Capturing, payment.Requested, payment.Releasing: // its end is awaited
	}
}

// finishPaidPremium ends a registered premium whose payment is over. If its money was not captured, operators get an
// alarm.
func finishPaidPremium(x *journal.Tx, now time.Time, rec *ledger.PremiumRecord, p *ledger.PaymentRecord) {
	if p.State != payment.Captured {
		x.RaiseAlarm(ledger.AlarmPremiumOwed, p.ID)
	}
	endPremium(x, now, rec, ledger.StatePaid, "")
}

// returnPremium releases the money of a premium that will not be registered.
func returnPremium(x *journal.Tx, now time.Time, rec *ledger.PremiumRecord) {
	p := x.Payments.Get(rec.PaymentID)
	if p == nil {
		return
	}
	setPremiumState(x, rec, ledger.StateReturning)
	if p.State == payment.Held {
		effects, code := p.Cancel(now)
		if code == "" {
			ActOnPayment(x, p, effects)
			return
		}
	}
	if p.State.Final() {
		finishReturnedPremium(x, now, rec, p)
	}
}

// finishReturnedPremium ends the attempt when its money is back. Money that captureUndecidedPremium has captured is
// refunded first.
func finishReturnedPremium(x *journal.Tx, now time.Time, rec *ledger.PremiumRecord, p *ledger.PaymentRecord) {
	if left := p.CapturedSum() - p.RefundedSum(); left > 0 {
		if p.Refunds == 0 {
			r := ledger.PremiumRequest(rec)
			r.ID += "-back"
			c := &ledger.CreateRefund{Request: r, PaymentID: p.ID, Amount: left, Reason: "premium refused"}
			if CreateRefund(x, now, c).Code == "" || x.ReplaysBefore(ledger.FormatResults) {
				return
			}
			payer.RaiseRefundFailed(x, p, p.ID, left) // No platform would retry it.
		}
		if p.HasOpenRefund() {
			return
		}
		x.RaiseAlarm(ledger.AlarmPremiumOwed, p.ID) // the refund has failed
	}
	if !x.ReplaysBefore(ledger.FormatBills) && p.ShortfallOfBill() > 0 {
		// The shortfall would still count as the premium, and no platform can reverse a mandate's payment.
		markReversed(x, p) // That calls this function again.
		return
	}
	if rec.PaidBefore {
		endPremium(x, now, rec, ledger.StateSkipped, "")
		return
	}
	failPremiumAttempt(x, now, rec, rec.Code)
}

// failPremiumAttempt ends an attempt that has failed. The next day of the season has another, if somebody can still
// pay.
func failPremiumAttempt(x *journal.Tx, now time.Time, rec *ledger.PremiumRecord, errCode code.Code) {
	s := x.Seasons.Get(ledger.SeasonKey(rec.Purpose))
	_, step := ledger.NextSeasonStep(x.Rules, rec.Purpose, s, now)
	over := s == nil || s.Year != rec.Year || s.Closing || s.Closed || step == ledger.SeasonClose
	switch {
	case errCode == code.BeneficiaryNotInsured:
		endPremium(x, now, rec, ledger.StateSkipped, errCode)
	case len(usableMandates(x, now, rec.Purpose, rec.Person)) == 0:
		endPremium(x, now, rec, ledger.StateSkipped, code.GrantNotActive)
	case over:
		endPremium(x, now, rec, ledger.StateFailed, errCode)
	default:
		endPremium(x, now, rec, ledger.StateWaiting, errCode)
	}
	planRetryByDay(x, rec)
}

// endPremium ends an attempt, and sends the payers' homes its result.
func endPremium(x *journal.Tx, now time.Time, rec *ledger.PremiumRecord, to ledger.PremiumState, code code.Code) {
	rec.Code = code
	setPremiumState(x, rec, to)
	sendPremiumResults(x, now, rec)
}
