package search

// This file lists wallets that wait for the core system, and people whom it does not know, as open work.

import (
	"errors"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/ledger"
)

// Causes of a grant whose person is missing.
const (
	causeUnknownPerson = "unknown_person"
	causeOtherName     = "other_name"
	causeLookupFails   = "lookup_fails"
	causeNumberChanged = "number_changed"
)

const (
	// missingWithin leaves time for the next day's file of life events.
	missingWithin = 2 * personWithin
	// missingReadMax is how many missing persons are read. More than that are unusual in any region.
	missingReadMax = 10 * itemsMax
)

func (w *workList) addCover(c *ledger.Cover) bool {
	if c.Call == 0 { // It has an alarm, or its payer is not insured and cannot pay.
		return true
	}
	called, _ := c.FindCalledHold()
	item := admin.WorkItem{
		Kind: "wallet", ID: c.GrantID, State: "backing_hold", Amount: called.Amount.String(), Since: c.Due.Add(-c.Wait),
	}
	if c.Asked != 0 {
		item.Since = time.Unix(c.Asked, 0).UTC()
	}
	switch {
	case c.Returning > 0:
		item.State, item.Amount = ledger.MovedWalletReturn, c.Returning.String()
	case len(c.TopUps) > 0:
		item.State, item.Amount = ledger.MovedTopUp, c.TopUps[0].Amount.String()
	}
	return w.addItem(item, w.newStep("core_silent", w.Self, item.Since.Add(refund.AlarmAfter)))
}

// addMissingPersons makes unusually many missing persons overdue immediately.
func (w *workList) addMissingPersons() error {
	sweep, err := w.view.Sweep()
	if err != nil {
		return err
	}
	missing, err := w.view.MissingPersons(0, "", missingReadMax)
	within := missingWithin
	if len(missing) == missingReadMax || int64(len(missing)) > sweep.UsualEnds() && sweep.Side == 0 {
		within = 0
	}
	w.out.More = w.out.More || len(missing) == missingReadMax
	listed := map[[2]string]bool{} // both people of a grant can be missing
	for _, m := range missing {
		item := admin.WorkItem{Kind: "grant", ID: m.GrantID, State: causeUnknownPerson, Since: m.Since}
		if m.Misnamed {
			item.State = causeOtherName
		} else if m.Failing {
			item.State = causeLookupFails
		}
		if key := [2]string{item.ID, item.State}; !listed[key] {
			listed[key] = true
			w.addItem(item, w.newStep(item.State, w.Self, m.Since.Add(within)))
		}
	}
	return err
}

// addSecondGrants lists the grants that are declined until a new_number event.
func (w *workList) addSecondGrants() error {
	marks, err := w.view.SecondGrants(missingReadMax)
	if len(marks) == 0 {
		return err
	}
	w.out.More = w.out.More || len(marks) == missingReadMax
	versions, unread := ledger.ReadRuleVersions(w.view.State, ledger.MetaRules)
	rules, invalid := policy.NewRuleBook(versions...)
	err = errors.Join(err, unread, invalid)
	for _, m := range marks {
		g, missing := w.view.Grant(m.GrantID)
		waits, failed := w.view.AwaitsNewNumber(w.Now, rules, g)
		err = errors.Join(err, missing, failed)
		if waits {
			item := admin.WorkItem{Kind: "grant", ID: m.GrantID, State: causeNumberChanged, Since: m.Since}
			w.addItem(item, w.newStep(item.State, w.Self, m.Since.Add(missingWithin)))
		}
	}
	return err
}
