package ledger

// This file reads what operators search by, from the indexes that payments write anyway.

import "gongji/gateway/internal/fsm/state"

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
