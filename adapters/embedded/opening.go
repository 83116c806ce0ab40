package embedded

// This file replaces a wrong opening balance of the year.

import (
	"cmp"
	"time"

	"gongji/adapters"
)

// CorrectOpening replaces the published opening balance of the present year, and moves no money.
//
// Credited depends on that balance. If hasYear says that all movements of the year are still stored, it is calculated
// again from them. Otherwise it only grows, so that no new money counts as carried over.
//
// Errors: ReasonInvalid, also if the account has no such balance.
func (b *Book) CorrectOpening(t adapters.Txn, at time.Time, name string, opening int64, hasYear bool) error {
	if !adapters.ValidRef(name) || !isMoney(opening) {
		return refuse(adapters.ReasonInvalid)
	}
	s := b.takeScratch()
	defer b.spare.Put(s)
	setName(s, name)
	a, ok, err := getAccount(b, s, t, name)
	if err != nil || !ok || a.Provisional || a.Year != adapters.YearIn(t, at) {
		return cmp.Or(err, refuse(adapters.ReasonInvalid))
	}
	if hasYear {
		if a.Account, err = b.unpublish(t, name, a.Account); err != nil {
			return err
		}
	}
	a.Account = a.Publish(opening)
	b.putAccount(s, t, &a)
	return nil
}

// unpublish returns an account as if its opening balance were still provisional. A corrected imported balance counts
// as if it had been right from the start.
func (b *Book) unpublish(t adapters.Txn, name string, a adapters.Account) (adapters.Account, error) {
	s := b.takeScratch()
	defer b.spare.Put(s)
	a.Opening, a.Credited = a.Balance, 0
	var failed error
	err := b.Movements(t, name, 1, func(m adapters.Movement) bool {
		var made, wrong posting
		if m.Kind.Correction() {
			if made, _, failed = b.getPosting(s, t, m.Ref); failed == nil {
				wrong, failed = b.findCorrected(s, t, name, made.Corrects)
			}
			wrong.Kind = cmp.Or(wrong.Kind, adapters.KindCredit) // An archived entry may have been a credit.
		}
		if adapters.YearIn(t, m.At) == a.Year && m.Ref != adapters.RefOpening && made.Corrects != adapters.RefOpening {
			change, _ := m.Change()
			a.Opening -= change
			countCredited(&a, m.Kind, change, &wrong)
		}
		return failed == nil
	})
	return a, cmp.Or(err, failed)
}
