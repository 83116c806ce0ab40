//go:build integration

package premium_test

import (
	"testing"
	"testing/synctest"
	"time"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/simtest/regiontest"
)

func (o *taxOffices) must(err error) {
	o.t.Helper()
	if err != nil {
		o.t.Fatal(err)
	}
}

func (o *taxOffices) put(at federation.Region, command state.Command) {
	o.t.Helper()
	_, err := o.Regions[at].Put(o.t.Context(), command)
	o.must(err)
}

func (o *taxOffices) readLink(at, peer federation.Region) ledger.LinkRecord {
	var link ledger.LinkRecord
	o.must(o.Regions[at].ReadState(func(v ledger.View) error {
		var err error
		link, err = v.Link(peer)
		return err
	}))
	return link
}

// loseHistory restores a region to its state before act, and does what the operators of both regions do afterwards.
func (o *taxOffices) loseHistory(restored, peer federation.Region, act func()) {
	time.Sleep(5 * time.Second)
	backup := o.Regions[restored].Group.Backup()
	act()
	time.Sleep(5 * time.Second)
	lane := federation.Inbox(restored)
	o.Bus.Trim(lane, len(o.Bus.Records(lane)))
	o.must(o.Restore(o.t.Context(), restored, backup))
	time.Sleep(5 * time.Second)
	o.put(restored, &ledger.BeginEpoch{Peer: peer, Epoch: o.Regions[restored].Exchange.NewEpoch()})
	time.Sleep(3 * time.Second)
	o.put(peer, &ledger.ResumeLink{
		Peer: restored, Epoch: o.readLink(peer, restored).NewEpoch, OwnEpoch: o.Regions[peer].Exchange.NewEpoch(),
	})
	time.Sleep(20 * time.Second)
	for at, other := range map[federation.Region]federation.Region{restored: peer, peer: restored} {
		if link := o.readLink(at, other); link.IsRecovering() {
			o.put(at, &ledger.AcceptDifferences{Peer: other, Epoch: link.Out.Epoch})
		}
	}
	time.Sleep(5 * time.Second)
}

// wantAlarm checks whether the home has an open alarm about a payment.
func (o *taxOffices) wantAlarm(what, id string, want bool) {
	o.t.Helper()
	o.must(o.Regions[home].ReadState(func(v ledger.View) error {
		a, err := v.Alarm(what, id)
		if open := a != nil && a.IsOpen(); open != want {
			o.t.Errorf("%s is open: %t, want %t", what, open, want)
		}
		return err
	}))
}

func (o *taxOffices) resolve(what, id string) {
	o.t.Helper()
	o.wantAlarm(what, id, true)
	o.put(home, &ledger.ResolveAlarm{What: what, ID: id, Reason: "checked with the tax office", By: "alice"})
}

// TestRestoredHomeLearnsOfPremiumsAgain: its backup has a payment that was refunded since, and not the next one.
func TestRestoredHomeLearnsOfPremiumsAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		o := newTaxOffices(t, payers, false, regiontest.Config{})
		id := o.want(client.ConfirmAuto, "captured")
		o.loseHistory(home, payers, func() {
			o.refund(payers, id, 400_00)
			id = o.want(client.ConfirmAuto, "captured")
		})
		o.makeMandate(o.grant)
		time.Sleep(time.Minute)
		o.wantResults(o.grant, "2001 skipped 0.00 ;")
		o.wantTaken(400_00)
		o.wantAlarm(ledger.AlarmPremiumTwice, id, false)
		o.wantAlarm(ledger.AlarmPremiumLost, id, false)
		o.refund(payers, id, 400_00)
		o.want(client.ConfirmAuto, "captured")
	})
}

// TestPremiumLostByRestoredOriginRaisesAlarm: nobody has paid, so the mandate must not be skipped.
func TestPremiumLostByRestoredOriginRaisesAlarm(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		o := newTaxOffices(t, payers, false, regiontest.Config{})
		var id string
		o.loseHistory(payers, home, func() { id = o.want(client.ConfirmManual, "held") })
		o.wantAlarm(ledger.AlarmPremiumLost, id, true)
		o.makeMandate(o.grant)
		o.passUntil("2000-11-06", "10:00:00", 10*time.Second)
		o.wantResults(o.grant, "2001 waiting 400.00 ;")
		o.wantTaken(0)
	})
}

// TestRefundedRegistrationWaitsForOperator: the mandate waits while the core system has the refunded premium as
// paid. Once the alarm is resolved, the core system decides again, for example about a payment in cash.
func TestRefundedRegistrationWaitsForOperator(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		o := newTaxOffices(t, home, true, regiontest.Config{})
		o.makeMandate(o.grant)
		time.Sleep(10 * time.Second)
		list, err := o.leaderOf(payers).Service.Mandates(t.Context(), o.grant)
		o.must(err)
		id := list.Mandates[0].Results[0].PaymentID
		o.refund(home, id, 400_00)
		o.passUntil("2000-11-06", "10:00:00", 10*time.Second)
		o.wantResults(o.grant, "2001 waiting 400.00 ;")
		o.resolve(ledger.AlarmPremiumRefunded, id)
		o.core.PayElsewhere(corePerson(o.mother), adapters.PremiumResident, 2001)
		o.want(client.ConfirmAuto, "premium_paid")
		o.passUntil("2000-11-07", "10:00:00", 10*time.Second)
		o.wantResults(o.grant, "2001 skipped 0.00 ;")
		o.wantTaken(0)
	})
}

// TestPartOfPremiumDoesNotSkipMandate: the rest may be paid in cash, which an operator confirms.
func TestPartOfPremiumDoesNotSkipMandate(t *testing.T) {
	t.Parallel()
	everywhere(t, func(t *testing.T, o *taxOffices) {
		poor := regiontest.NewEmployee(string(payers), "张建军", 5, 1_00)
		if o.core != nil {
			addEmployee(o.bank, poor, 1_00)
		} else {
			o.openAccounts(payers, poor)
		}
		grant := o.makeGrant(poor, o.mother)
		p, err := o.Regions[o.at].MakePayment(t.Context(), o.mother, "part", "400.00", func(f *client.PaymentRequest) {
			f.Institution = client.Institution{Code: "T" + string(o.at) + "00001", Kind: "tax"}
			f.Purpose, f.Confirm, f.Grants = "resident_premium", client.ConfirmAuto, []string{grant}
		})
		o.must(err)
		time.Sleep(10 * time.Second)
		o.wantAlarm(ledger.AlarmPremiumPartial, p.PaymentID, false)
		o.makeMandate(o.grant)
		time.Sleep(10 * time.Second)
		o.wantResults(o.grant, "2001 waiting 400.00 ;")
		o.resolve(ledger.AlarmPremiumPartial, p.PaymentID)
		o.passUntil("2000-11-06", "10:00:00", 10*time.Second)
		o.wantResults(o.grant, "2001 skipped 0.00 ;")
		o.want(client.ConfirmAuto, "premium_paid")
	})
}

// TestInsuredYearWithoutSeasonChangesInSeptember: premiums are optional in the rules.
func TestInsuredYearWithoutSeasonChangesInSeptember(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		o := newTaxOffices(t, home, false, regiontest.Config{
			Rules: func(_ federation.Region, r *policy.Rules) { r.Premiums = nil },
		})
		o.want(client.ConfirmAuto, "captured")
		o.passUntil("2001-01-10", "10:00:00", 10*time.Second)
		o.want(client.ConfirmAuto, "premium_paid")
		o.passUntil("2001-09-01", "10:00:00", 10*time.Second)
		o.want(client.ConfirmAuto, "captured")
	})
}
