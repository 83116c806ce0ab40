package grantimport_test

// This file interrupts a correction that has one approval and several parts.

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/ops/grantimport"
	"gongji/gateway/internal/simtest/regiontest"
)

const (
	partsID      = "i-parts"
	stillPending = "correction_pending 0.00"
)

// largeCorrection has three parts of one row each. They raise a wallet, lower a wallet and end a binding.
type largeCorrection struct {
	*world

	rows []admin.GrantRow
}

func approveLargeCorrection(w *world) *largeCorrection {
	w.t.Helper()
	w.wantImport("imported,imported,imported", newRow(w.payer, w.mother, wallet("100.00"), usedInYear("10.00")),
		newRow(w.second, w.mother, wallet("900.00"), usedInYear("90.00")),
		newRow(w.payer, w.child, otherReference, wallet("50.00"), usedInYear("5.00")))
	c := &largeCorrection{w, []admin.GrantRow{
		newRow(w.payer, w.mother, wallet("500.00"), usedInYear("30.00")),
		newRow(w.second, w.mother, wallet("600.00"), usedInYear("70.00")),
		newRow(w.payer, w.child, otherReference, wallet("0.00"), usedInYear("7.00"), revoked),
	}}
	for _, r := range w.sendCorrection("", c.rows...) {
		w.approved[partsID] = append(w.approved[partsID], *r.Planned)
	}
	w.put(&ledger.ApproveImport{
		ID: partsID, Parts: make([]ledger.ImportPart, len(c.rows)), IsCorrection: true,
		Correction: &ledger.ReviewedCorrection{Rows: len(c.rows)},
	})
	w.wantAlarms(stillPending)
	return c
}

func (c *largeCorrection) sendPart(part int) ([]admin.GrantResult, error) {
	out, err := grantimport.Import(c.t.Context(), c.home.Service.Service, &grantimport.Order{
		ImportID: partsID, Part: part, Rows: c.rows[part : part+1], Correct: true,
		Changes: c.approved[partsID][part : part+1],
	})
	return out.Results, err
}

// wantPart sends a part, and checks its result and the alarms after it.
func (c *largeCorrection) wantPart(part int, result, alarms string) {
	c.t.Helper()
	results, err := c.sendPart(part)
	c.must(err)
	c.wantResults(result, results)
	c.wait(time.Second)
	c.wantAlarms(alarms)
}

// wantAppliedOnce sends every part again, and checks the accounts and what the grants still pay.
func (c *largeCorrection) wantAppliedOnce() {
	c.t.Helper()
	for part, result := range []string{"unchanged", "unchanged", "ended"} {
		c.wantPart(part, result, "")
	}
	c.wantAccount(c.payer, "balance 10000.00, held 500.00, quota 37.00")
	c.wantAccount(c.second, "balance 10000.00, held 600.00, quota 70.00")
	c.wantPaid(c.child, "10.00", "0.00")
	c.wantPaid(c.mother, "2000.00", "1100.00")
}

// newWorldOfThreeNodes has the people of newWorld, with the embedded account store.
func newWorldOfThreeNodes(t *testing.T) *world {
	t.Helper()
	time.Sleep(69 * 24 * time.Hour)
	f, err := regiontest.New(regiontest.Config{Codes: []federation.Region{beijing, shanghai}, Nodes: 3})
	w := &world{t: t, Federation: f, approved: map[string][]admin.GrantChange{}}
	w.must(err)
	w.Start(t)
	w.wait(time.Second)
	w.home = w.Regions[beijing]
	w.put(&ledger.NameHistory{ID: "history"})
	w.payer = w.addPerson(regiontest.NewEmployee("110000", "张建国", 1, 10_000_00))
	w.second = w.addPerson(regiontest.NewEmployee("110000", "张建军", 2, 10_000_00))
	w.mother = w.addPerson(regiontest.NewResident("310000", "王秀英", 3))
	w.child = w.addPerson(regiontest.NewResident("110000", "张小雨", 4))
	return w
}

// elect makes a node Beijing's leader, and lets the helpers use it.
func (w *world) elect(node int) {
	home := *w.home
	home.Node = home.Nodes[node]
	w.home = &home
	home.Group.SetLeader(node)
	w.wait(5 * time.Second)
}

// TestLargeCorrectionSurvivesNewLeaders: each part has another leader, which also gets the previous part again,
// as it does if the answer was lost.
func TestLargeCorrectionSurvivesNewLeaders(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := approveLargeCorrection(newWorldOfThreeNodes(t))
		c.wantPart(0, "corrected", stillPending)
		c.home.Group.SetLeader(-1)
		if results, err := c.sendPart(1); err == nil {
			t.Fatalf("a node that no longer leads has answered %+v", results)
		}
		c.elect(1)
		c.wantPart(0, "unchanged", stillPending)
		c.wantPart(1, "corrected", stillPending)
		c.elect(2)
		c.wantPart(1, "unchanged", stillPending)
		c.wantPart(2, "corrected", "")
		c.elect(0)
		c.wantAppliedOnce()
	})
}

// TestLargeCorrectionSurvivesARestore: the correction was complete, but the backup has only its first
// parts. The same approval covers the lost ones.
func TestLargeCorrectionSurvivesARestore(t *testing.T) {
	t.Parallel()
	for _, kept := range []int{1, 2} {
		t.Run(fmt.Sprint(kept), func(t *testing.T) {
			inBothStores(t, func(w *world) { approveLargeCorrection(w).restoreAfter(kept) })
		})
	}
}

func (c *largeCorrection) restoreAfter(kept int) {
	c.t.Helper()
	alarms := []string{stillPending, stillPending, ""}
	backup := c.home.Group.Backup()
	for part := range c.rows {
		if c.wantPart(part, "corrected", alarms[part]); part < kept {
			backup = c.home.Group.Backup()
		}
	}
	c.restore(func() error {
		return c.Restore(c.t.Context(), beijing, backup.Then(ledger.EncodeCommand(&ledger.Restored{})))
	})
	c.wantAlarms(stillPending)
	for part := range c.rows {
		result := "corrected"
		if part < kept {
			result = "unchanged"
		}
		c.wantPart(part, result, alarms[part])
	}
	c.wantAppliedOnce()
}
