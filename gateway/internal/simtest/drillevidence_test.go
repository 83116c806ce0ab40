package simtest_test

// This file lets evidence leave a region's state, and checks that the region can still prove what it once could.

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/audit/evidence"
)

func (d *drill) makeArchiveFolder() error {
	d.subject.archives = filepath.Join(d.dir, "archives")
	return os.Mkdir(d.subject.archives, 0o700)
}

// archiveEvidence plays a round of payments, notes their evidence, and waits until the archives have left the state.
func (d *drill) archiveEvidence() error {
	if err := d.playRound(d.watchBooks, kindLane); err != nil {
		return err
	}
	if err := d.checkRest(); err != nil {
		return err
	}
	m := d.subject.machines[0]
	if err := d.noteEvidence(m); err != nil {
		return err
	}
	// Evidence stays for a day at least. That costs no computing time while nothing runs.
	for _, each := range d.allMachines() {
		each.stop()
	}
	d.broker.stop()
	time.Sleep(25 * time.Hour)
	if err := d.start(); err != nil {
		return err
	}
	return d.repeatStep("evidence has left the state", func() error {
		var got admin.Archives
		err := m.askAdmin(http.MethodGet, "/admin/v1/archives", "", &got)
		if err == nil && (len(got.Archives) == 0 || slices.ContainsFunc(got.Archives, isOverdue)) {
			return fmt.Errorf("the archives are %+v", got.Archives)
		}
		return err
	})
}

func isOverdue(a admin.Archive) bool { return a.InState && time.Since(a.Cut) > 24*time.Hour }

// noteEvidence remembers the evidence of the payments that were made in the subject or paid from it.
func (d *drill) noteEvidence(m *machine) error {
	books, err := d.books.readNode(m)
	if err != nil {
		return err
	}
	d.evidence = map[string][]string{}
	for id := range books.payments {
		d.evidence[id] = nil
	}
	for id := range books.holds {
		d.evidence[paymentOf(id)] = nil
	}
	count := 0
	for id := range d.evidence {
		if d.evidence[id], err = m.readEvidence(id); err != nil {
			return err
		}
		count += len(d.evidence[id])
	}
	if count == 0 {
		return d.plan.reportGap("the payments have left no evidence, so the drill would show nothing")
	}
	return nil
}

// readEvidence returns what other regions have signed about a payment.
func (m *machine) readEvidence(payment string) ([]string, error) {
	var b evidence.Bundle
	err := m.askAdmin(http.MethodGet, "/admin/v1/evidence?payment="+payment, "", &b)
	signed := make([]string, 0, len(b.Proofs)+len(b.Receipts))
	for _, p := range b.Proofs {
		signed = append(signed, string(p))
	}
	for _, r := range b.Receipts {
		signed = append(signed, string(r.Header)+string(r.Signature))
	}
	return signed, err
}

// checkEvidence checks that a node gives all the evidence that was noted.
func (d *drill) checkEvidence(m *machine) error {
	for id, before := range d.evidence {
		now, err := m.readEvidence(id)
		if err != nil {
			return err
		}
		lost := slices.DeleteFunc(slices.Clone(before), func(piece string) bool { return slices.Contains(now, piece) })
		if len(lost) > 0 {
			return fmt.Errorf("%s lacks %d of %d pieces of evidence of payment %s", m.id, len(lost), len(before), id)
		}
	}
	return nil
}
