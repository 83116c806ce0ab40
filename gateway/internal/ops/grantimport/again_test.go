package grantimport_test

// This file imports rows a second time: changed, exported, or after a restore.

import (
	"errors"
	"testing"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/ops/grantimport"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestOtherDayIsAConflict: amounts that belong to another year are other values, and must not be reported as imported.
func TestOtherDayIsAConflict(t *testing.T) {
	inBothStores(t, func(w *world) {
		row := newRow(w.payer, w.mother, usedInYear("5900.00"), func(r *admin.GrantRow) { r.AsOf = "1999-12-31" })
		w.wantImport("imported", row)
		row.AsOf = "2000-03-09"
		w.wantImport("rejected conflict", row)
	})
}

// TestExportedIDNeedsItsPeople: a copy of an exported row with other people is not that grant.
func TestExportedIDNeedsItsPeople(t *testing.T) {
	inBothStores(t, func(w *world) {
		w.wantImport("imported", newRow(w.payer, w.mother))
		rows, _ := readText(w.t, grantimport.File{}, w.export())
		rows[0].Payer, rows[0].Beneficiary = w.second.Person, w.child.Person
		if got := w.sendFile(rows...)[0]; got.State == admin.GrantUnchanged {
			w.t.Errorf("two people without a grant have the result %+v", got)
		}
	})
}

// TestRevokedGrantStaysRevokedUnderNewNumbers, which a later export of the old system has.
func TestRevokedGrantStaysRevokedUnderNewNumbers(t *testing.T) {
	inBothStores(t, func(w *world) {
		w.revoke(w.wantImport("imported", newRow(w.payer, w.mother)))
		next := regiontest.NewResident("310000", w.mother.Name, 9)
		w.must(w.Regions[shanghai].EnterLifeEvent(w.t.Context(), "1", ledger.LifeNewNumber, w.mother, &next))
		w.wait(time.Minute)
		w.wantImport("rejected duplicate_grant", newRow(w.payer, next))
	})
}

// TestOtherFormOfAPermitIsTheSameRow, with other renewal digits and another letter case.
func TestOtherFormOfAPermitIsTheSameRow(t *testing.T) {
	inBothStores(t, func(w *world) {
		kin := regiontest.NewResident("310000", "Anna Example", 9)
		kin.IDType, kin.IDNumber, kin.Facts.Year = "04", "H7000000901", 2000
		w.must(w.Regions[shanghai].OpenAccounts(w.t.Context(), kin))
		id := w.wantImport("imported", newRow(w.payer, kin, wallet("80.00")))
		kin.IDNumber, kin.Name = "h7000000902", "ANNA EXAMPLE"
		other := newRow(w.payer, kin, func(r *admin.GrantRow) { r.ConsentReference = "x" })
		w.wantImport("unchanged,rejected duplicate_grant", newRow(w.payer, kin, wallet("80.00")), other)
		w.revoke(id)
		w.wantImport("rejected duplicate_grant", other)
		other.ConsentReference = "CN-h70000009"
		w.wantImport("rejected invalid_request", other)
	})
}

func (w *world) restore(from func() error) {
	w.t.Helper()
	w.must(from())
	w.wait(5 * time.Second)
	w.put(&ledger.BeginRecovery{Generation: 1, Epoch: w.home.Exchange.NewEpoch()})
	w.wait(30 * time.Second)
	w.put(&ledger.FinishRecovery{Generation: 1})
}

// TestRestoreDoesNotAdmitARejectedRow: the payer bound and revoked through a platform, and the restore has lost both.
func TestRestoreDoesNotAdmitARejectedRow(t *testing.T) {
	inBothStores(t, func(w *world) {
		backup := w.home.Group.Backup()
		request, err := w.home.GrantRequest(w.t.Context(), w.payer, w.mother)
		w.must(err)
		binding, revocation, row := w.newKey(), w.newKey(), newRow(w.payer, w.mother)
		g, _, err := w.home.Service.CreateGrant(w.t.Context(), binding, request)
		w.must(err)
		_, _, err = w.home.Service.RevokeGrant(w.t.Context(), revocation, g.GrantID)
		w.must(err)
		w.wantImport("rejected duplicate_grant", row)
		w.restore(func() error {
			return w.Restore(w.t.Context(), beijing, backup.Then(ledger.EncodeCommand(&ledger.Restored{})))
		})
		row.Status = "ended" // as the result file and the runbook say
		w.wantImport("ended", row)
		_, _, err = w.home.Service.CreateGrant(w.t.Context(), binding, request)
		w.must(err)
		_, _, err = w.home.Service.RevokeGrant(w.t.Context(), revocation, w.findCurrentID(g.GrantID))
		w.must(err)
		w.wantPaid(w.mother, "900.00", "0.00")
	})
}

// TestLostDecisionsApplyToARepeatedImport: the platform sends the same requests again after the repeated import.
func TestLostDecisionsApplyToARepeatedImport(t *testing.T) {
	inBothStores(t, func(w *world) {
		backup, ctx := w.home.Group.Backup(), w.t.Context()
		rows := []admin.GrantRow{newRow(w.payer, w.mother, func(r *admin.GrantRow) {
			r.Premiums = []admin.GrantPremium{{Purpose: "resident_premium", Mandate: true}}
		}), newRow(w.second, w.child, wallet("70.00"))}
		results := w.sendFile(rows...)
		list, err := w.home.Service.Mandates(ctx, results[0].GrantID)
		w.must(err)
		end, revocation := w.newKey(), w.newKey()
		decide := func() {
			first, second := w.findCurrentID(results[0].GrantID), w.findCurrentID(results[1].GrantID)
			_, _, ended := w.home.Service.EndMandates(w.t.Context(), end, first, list.Mandates[0].MandateID)
			_, _, revoked := w.home.Service.RevokeGrant(w.t.Context(), revocation, second)
			w.must(errors.Join(ended, revoked))
			w.wait(time.Second)
		}
		decide()
		w.restore(func() error { return w.Restore(ctx, beijing, backup.Then(ledger.EncodeCommand(&ledger.Restored{}))) })
		w.wantImport("imported,imported", rows...)
		decide()
		w.wantPaid(w.child, "10.00", "0.00")
		w.passUntil("2000-10-15")
		w.passUntil("2000-10-16")
		w.wantAccount(w.payer, "balance 10000.00, held 0.00, quota 0.00")
	})
}

// findCurrentID translates the ID in a URL, as the API does.
func (w *world) findCurrentID(id string) string {
	w.t.Helper()
	current, err := w.home.Service.CurrentGrantID(w.t.Context(), id)
	w.must(err)
	return current
}
