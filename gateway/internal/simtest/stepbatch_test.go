package simtest_test

// This file plays a batch job that terminates so many people that the daily check stops and asks operators.

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"gongji/adapters"
	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/ledger"
)

// listBystanders returns the people of a region whom otherwise only drills use.
func (s *swarm) listBystanders(r *region, fits func(*citizen) bool) []*citizen {
	var all []*citizen
	for _, p := range s.people {
		if c := (&citizen{syntheticPerson: p, home: r}); p.Region == r.code && fits(c) {
			c.current.Store(&p.Person)
			all = append(all, c)
		}
	}
	return all
}

// terminateMany creates six grants, which is one more than may end unasked, and terminates their payers or patients.
func (s *swarm) terminateMany() error {
	payers := s.listBystanders(pickOne(s.dice, s.regions), (*citizen).isPayer)[:3]
	patients := s.listBystanders(pickOne(s.dice, s.regions), (*citizen).isPatient)
	people := pickOne(s.dice, [][]*citizen{payers, patients})
	r := people[0].home
	if s.plan.drill.name != "" || s.backedUp != nil || r.isCoreCutOff() {
		return errNoEffect
	}
	s.awaitFaults()
	for _, payer := range payers {
		for _, patient := range patients {
			b := &binding{payer: payer, patient: patient, isWallet: s.oneIn(3), reasons: map[string]bool{}}
			s.batch = append(s.batch, b)
			if err := s.sendGrant(b, 10_00); err != nil {
				return err
			}
		}
	}
	if err := s.eventually(func() error { return s.checkIndexed(patients, len(payers)) }); err != nil {
		return err
	}
	for _, c := range people {
		r.terminated.Store(corePerson(c.Person).Number, true)
	}
	if err := cmp.Or(s.setStatuses(people, adapters.StatusTerminated), s.skipTo(time.Now().Add(24*time.Hour))); err != nil {
		return err
	}
	if err := s.eventually(func() error {
		if status := s.readStatus(r); !strings.Contains(status, ledger.AlarmGrantsEnding) {
			return fmt.Errorf("R-30 the daily check of %s does not ask its operators. The status is %q", r.code, status)
		}
		return s.checkEndsOfGrants(s.batch)
	}); err != nil {
		return err
	}
	return s.nowOrLater("verifyStatuses", func() error { return s.verifyStatuses(people) })
}

func (s *swarm) checkIndexed(patients []*citizen, grants int) error {
	for _, c := range patients {
		var summary client.Summary
		if err := s.readSummary(c, &summary); !c.home.isCoreCutOff() && len(summary.Grants) != grants {
			return cmp.Or(err, fmt.Errorf("R-31 the summary of %s has %d of %d grants", c, len(summary.Grants), grants))
		}
	}
	return nil
}

func (s *swarm) setStatuses(people []*citizen, status int) error {
	if len(people) > 0 && people[0].home.core == nil {
		time.Sleep(dailyWorkWait) // a check between two of the entries would see few enough grants to end them
	}
	var err error
	for _, c := range people {
		err = cmp.Or(err, s.setStatus(c, status))
	}
	return err
}

// verifyStatuses finds that none, one or all of the people have really left, and corrects the others. Operators then
// continue the check. If nobody has left, they may instead leave the alarm to the next day's check.
func (s *swarm) verifyStatuses(people []*citizen) error {
	r := people[0].home
	if s.backedUp != nil || r.isCoreCutOff() {
		s.later("verifyStatuses", func() error { return s.verifyStatuses(people) })
		return errNoEffect
	}
	s.awaitFaults()
	if err := s.eventually(func() error { return s.checkEndsOfGrants(s.batch) }); err != nil {
		return err
	}
	gone := people[:pickOne(s.dice, []int{0, 0, 1, len(people), len(people)})]
	if err := s.setStatuses(people[len(gone):], adapters.StatusNormal); err != nil || len(gone) == 0 && !s.oneIn(3) {
		return err
	}
	for _, b := range s.batch {
		if r.core != nil { // No plan has enough midnights for a core system's status to end a grant.
			break
		}
		byPayer, byPatient := slices.Contains(gone, b.payer), slices.Contains(gone, b.patient)
		b.reasons[client.EndPayerInsurance], b.reasons[client.EndBeneficiaryInsurance] = byPayer, byPatient
		b.mustEnd = byPayer || byPatient
	}
	s.tell("%d have left, and the operators of %s continue the check", len(gone), r.code)
	return cmp.Or(s.eventually(func() error {
		path, err := r.findStoppedCheck()
		if path == "" {
			return err
		}
		return r.askAnyAdmin(http.MethodPost, path, "", nil)
	}), s.eventually(func() error { return s.checkEndsOfGrants(s.batch) }))
}

// findStoppedCheck returns the call that the product offers to continue the daily check, or "" if it has not stopped.
func (r *region) findStoppedCheck() (string, error) {
	var alarms admin.Work
	err := r.askAnyAdmin(http.MethodGet, "/alarms", "", &alarms)
	if alarms.Stale {
		return "", fmt.Errorf("R-30 %s has no leader that can list its alarms", r.code)
	}
	for _, a := range alarms.Items {
		if a.State == ledger.AlarmGrantsEnding {
			return strings.TrimPrefix(a.Next.Offers[0].Path, "/admin/v1"), nil
		}
	}
	return "", err
}

func (r *region) checkNotStopped() error {
	path, err := r.findStoppedCheck()
	if path != "" {
		return fmt.Errorf("R-30 all statuses are verified, but the daily check of %s waits for %s", r.code, path)
	}
	return err
}
