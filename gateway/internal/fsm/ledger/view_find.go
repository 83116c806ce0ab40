package ledger

// This file reads what operators search by, from the indexes that payments write anyway.

import (
	"time"

	"gongji/gateway/internal/fsm/state"
)

// VisitPaymentIDs visits the payments of a bill, then those of a visit with that id, until visit returns false.
func (v View) VisitPaymentIDs(id string, visit func(paymentID string) bool) error {
	for _, letter := range []byte{state.KeyByBill, state.KeyByVisit} {
		ids, err := v.listPaymentIDs(letter, id, "", HistoryMax)
		if err != nil {
			return err
		}
		for _, paymentID := range ids {
			if !visit(paymentID) {
				break
			}
		}
	}
	return nil
}

// VisitPaymentIDsOfPerson visits the payments that have moved money of this region's payers by or for a person, some of
// them more than once.
func (v View) VisitPaymentIDsOfPerson(no string, visit func(paymentID string) bool) error {
	scan := func(account, grantID string) {
		prefix := state.KeyOf(state.KeyStatement, account)
		v.State.Scan(prefix, state.PrefixEnd(prefix), func(key, under []byte) bool {
			ref, ok := ParseMovementKey(string(key[len(prefix):]))
			return !ok || grantID != "" && grantID != string(under) || visit(PaymentOfHold(ref.HoldID))
		})
	}
	scan(no, "")
	grants, err := v.GrantsOfBeneficiary(no, HistoryMax)
	for _, g := range grants {
		scan(string(g.Payer), g.ID)
	}
	return err
}

// FindNotice is the number of the notice that told a payment's present status; 0 if there is none any more.
func (v View) FindNotice(p *PaymentRecord) (uint64, error) {
	at := LastChange(p.StateChanges, p.Created)
	if p.Held == 0 && p.State.Final() { // declined is told while its holds are still being released
		if n, err := v.findNoticeAt(p, p.Decided()); n != 0 || err != nil {
			return n, err
		}
	}
	return v.findNoticeAt(p, at)
}

func (v View) findNoticeAt(p *PaymentRecord, at time.Time) (uint64, error) {
	feed, err := v.NoticeFeed(p.Request.Platform)
	if err != nil {
		return 0, err
	}
	after, last := feed.Forgotten, feed.Last
	for after < last { // numbers grow with time
		middle := after + (last-after)/2
		page, failed := v.Notices(p.Request.Platform, middle, 1)
		if len(page) == 0 {
			return 0, failed
		}
		if page[0].At.Before(at) {
			after = middle + 1
		} else {
			last = middle
		}
	}
	page, err := v.Notices(p.Request.Platform, after, 4*PageMax) // one command may tell of many payments
	for _, n := range page {
		if n.ID == p.ID && n.Status == p.Status().String() {
			return n.Number, err
		}
	}
	return 0, err
}
