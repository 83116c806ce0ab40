package premium_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gongji/adapters"
	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/api"
	"gongji/gateway/internal/simtest/regiontest"
)

// taxOffices is a family whose premiums the tax offices of its home and of the payer's region ask for.
type taxOffices struct {
	*registry

	at       federation.Region // where requests are made
	requests atomic.Int64
}

// newTaxOffices makes a family in the season. If outside is set, both regions have a core system.
func newTaxOffices(t *testing.T, at federation.Region, outside bool, c regiontest.Config) *taxOffices {
	t.Helper()
	if outside {
		return &taxOffices{registry: newRegistry(t), at: at}
	}
	c.Codes = []federation.Region{payers, home}
	r := &registry{
		testFederation: newTestFederation(t, c),
		son:            regiontest.NewEmployee(string(payers), "张建国", 1, 3000_00),
		mother:         regiontest.NewResident(string(home), "王秀英", 2),
	}
	r.passUntil("2000-11-05", "10:00:00", time.Second)
	r.openAccounts(payers, r.son)
	r.openAccounts(home, r.mother)
	r.grant = r.makeGrant(r.son, r.mother)
	return &taxOffices{registry: r, at: at}
}

// everywhere runs a test with embedded accounts and with core systems, for requests at home and in another region.
func everywhere(t *testing.T, test func(t *testing.T, o *taxOffices)) {
	t.Helper()
	for _, outside := range []bool{false, true} {
		for _, at := range []federation.Region{home, payers} {
			t.Run(fmt.Sprintf("core %t at %s", outside, at), func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) { test(t, newTaxOffices(t, at, outside, regiontest.Config{})) })
			})
		}
	}
}

func (o *taxOffices) nextID() string { return fmt.Sprintf("tax-%d", o.requests.Add(1)) }

// ask requests a premium of 400.00, and returns the payment and its status or the code of the refusal.
func (o *taxOffices) ask(at federation.Region, who regiontest.Person, purpose, confirm string) (string, string) {
	p, err := o.Regions[at].MakePayment(o.t.Context(), who, o.nextID(), "400.00", func(f *client.PaymentRequest) {
		f.Institution = client.Institution{Code: "T" + string(at) + "00001", Kind: "tax"}
		f.Purpose, f.Confirm, f.AllowPartial = purpose, confirm, new(false)
	})
	if e, ok := errors.AsType[*api.Error](err); ok {
		return "", string(e.Code)
	}
	if err != nil {
		o.t.Error(err)
	}
	return p.PaymentID, p.Status
}

// want requests the mother's resident premium, and returns the payment's id.
func (o *taxOffices) want(confirm, want string) string {
	o.t.Helper()
	id, got := o.ask(o.at, o.mother, "resident_premium", confirm)
	if got != want {
		o.t.Fatalf("the request is %s, want %s", got, want)
	}
	return id
}

func (o *taxOffices) cancel(id string) {
	o.t.Helper()
	if _, _, err := o.Regions[o.at].Service.Cancel(o.t.Context(), regiontest.RequestKey(o.nextID()), id); err != nil {
		o.t.Fatal(err)
	}
}

func (o *taxOffices) refund(at federation.Region, id string, amount money.Amount) {
	o.t.Helper()
	_, _, err := o.Regions[at].Service.CreateRefund(o.t.Context(), regiontest.RequestKey(o.nextID()), id,
		client.RefundRequest{Amount: amount.String(), Reason: "paid by mistake"}, amount)
	if err != nil {
		o.t.Fatal(err)
	}
	time.Sleep(time.Second)
}

// wantTaken checks what all payments of both regions have captured and not refunded.
func (o *taxOffices) wantTaken(want int64) {
	o.t.Helper()
	var got int64
	for _, r := range o.Regions {
		err := r.ReadState(func(v ledger.View) error {
			return v.Payments(func(p *ledger.PaymentRecord) bool {
				got += (p.CapturedSum() - p.RefundedSum()).Fen()
				return true
			})
		})
		if err != nil {
			o.t.Fatal(err)
		}
	}
	if got != want {
		o.t.Errorf("%d fen are taken, want %d", got, want)
	}
}

// TestPaidPremiumIsNotTakenAgain: a payment blocks later payments in any region and the mandate, for its own
// purpose and insured year only.
func TestPaidPremiumIsNotTakenAgain(t *testing.T) {
	t.Parallel()
	everywhere(t, func(t *testing.T, o *taxOffices) {
		o.want(client.ConfirmAuto, "captured")
		for _, o.at = range []federation.Region{home, payers} {
			o.want(client.ConfirmAuto, "premium_paid")
		}
		o.makeMandate(o.grant)
		time.Sleep(10 * time.Second)
		o.wantResults(o.grant, "2001 skipped 0.00 ;")
		for _, want := range []string{"captured", "premium_paid"} {
			if _, got := o.ask(o.at, o.mother, "ltc_premium", client.ConfirmAuto); got != want {
				t.Errorf("the long-term care premium is %s, want %s", got, want)
			}
		}
		o.passUntil("2001-01-10", "10:00:00", 10*time.Second)
		o.want(client.ConfirmAuto, "premium_paid")
		o.wantTaken(800_00)
	})
}

// TestLatePremiumLeavesNextSeasonOpen: a premium paid before the season is for the current year.
func TestLatePremiumLeavesNextSeasonOpen(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		o := newTaxOffices(t, home, false, regiontest.Config{})
		o.passUntil("2001-08-31", "10:00:00", 10*time.Second)
		o.want(client.ConfirmAuto, "captured")
		o.passUntil("2001-09-01", "10:00:00", 10*time.Second)
		o.want(client.ConfirmAuto, "captured")
		o.want(client.ConfirmAuto, "premium_paid")
	})
}

// TestMandateBlocksTaxOfficeUntilRefunded: the refund reopens the premium although a core has registered it.
func TestMandateBlocksTaxOfficeUntilRefunded(t *testing.T) {
	t.Parallel()
	everywhere(t, func(t *testing.T, o *taxOffices) {
		o.makeMandate(o.grant)
		time.Sleep(10 * time.Second)
		o.want(client.ConfirmAuto, "premium_paid")
		list, err := o.leaderOf(payers).Service.Mandates(t.Context(), o.grant)
		if err != nil {
			t.Fatal(err)
		}
		o.refund(home, list.Mandates[0].Results[0].PaymentID, 400_00)
		o.wantResults(o.grant, "2001 waiting 400.00 ;")
		o.want(client.ConfirmAuto, "captured")
		o.passUntil("2000-11-06", "10:00:00", 10*time.Second)
		o.wantResults(o.grant, "2001 skipped 0.00 ;")
		o.wantTaken(400_00)
	})
}

// TestOnlyFullRefundReopensPremium: the mandate collects a reopened premium on the next day.
func TestOnlyFullRefundReopensPremium(t *testing.T) {
	t.Parallel()
	everywhere(t, func(_ *testing.T, o *taxOffices) {
		id := o.want(client.ConfirmAuto, "captured")
		o.makeMandate(o.grant)
		o.refund(o.at, id, 399_99)
		o.want(client.ConfirmAuto, "premium_paid")
		o.refund(o.at, id, 1)
		o.refund(o.at, o.want(client.ConfirmAuto, "captured"), 400_00)
		o.passUntil("2000-11-06", "10:00:00", 10*time.Second)
		o.wantResults(o.grant, "2001 paid 400.00 ;")
		o.wantTaken(400_00)
	})
}

// TestEndedAttemptDoesNotBlockPremium: a held payment blocks; a declined, cancelled or expired one does not.
func TestEndedAttemptDoesNotBlockPremium(t *testing.T) {
	t.Parallel()
	everywhere(t, func(t *testing.T, o *taxOffices) {
		p, err := o.Regions[o.at].MakePayment(t.Context(), o.mother, "large", "9000.00", func(*client.PaymentRequest) {})
		if err != nil || p.Status != client.PaymentHeld {
			t.Fatalf("%+v, %v", p, err)
		}
		o.want(client.ConfirmManual, "declined") // the large bill holds the whole quota
		o.cancel(p.PaymentID)
		id := o.want(client.ConfirmManual, "held")
		o.want(client.ConfirmManual, "premium_paid")
		o.cancel(id)
		o.want(client.ConfirmManual, "held")
		o.makeMandate(o.grant)
		time.Sleep(10 * time.Second)
		o.wantTaken(0)
		o.passUntil("2000-11-05", "10:20:00", 10*time.Second)
		o.wantResults(o.grant, "2001 paid 400.00 ;")
		o.wantTaken(400_00)
	})
}

// TestConcurrentRequestsTakeOnePremium: two tax offices and a mandate ask at the same time.
func TestConcurrentRequestsTakeOnePremium(t *testing.T) {
	t.Parallel()
	everywhere(t, func(t *testing.T, o *taxOffices) {
		var all sync.WaitGroup
		for _, at := range []federation.Region{payers, payers, payers, o.at, o.at, o.at} {
			all.Go(func() {
				if _, got := o.ask(at, o.mother, "resident_premium", client.ConfirmAuto); got != "captured" &&
					got != "premium_paid" {
					t.Errorf("a request at %s is %s", at, got)
				}
			})
		}
		o.makeMandate(o.grant)
		all.Wait()
		time.Sleep(time.Minute)
		o.wantTaken(400_00)
	})
}

// TestResidentPremiumIsRefusedForEmployee: the long-term care premium is for both schemes.
func TestResidentPremiumIsRefusedForEmployee(t *testing.T) {
	t.Parallel()
	everywhere(t, func(t *testing.T, o *taxOffices) {
		wife := regiontest.NewEmployee(string(home), "李娜", 3, 0)
		if o.core != nil {
			addEmployee(o.core, wife, 0)
		} else {
			o.openAccounts(home, wife)
		}
		o.makeGrant(o.son, wife)
		for purpose, want := range map[string]string{
			"resident_premium": "beneficiary_not_insured", "ltc_premium": "captured",
		} {
			if _, got := o.ask(o.at, wife, purpose, client.ConfirmAuto); got != want {
				t.Errorf("%s is %s, want %s", purpose, got, want)
			}
		}
	})
}

// TestPremiumPaidInCashIsRefused: the core system knows of premiums that the gateway has never seen.
func TestPremiumPaidInCashIsRefused(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		o := newTaxOffices(t, home, true, regiontest.Config{})
		o.core.PayElsewhere(corePerson(o.mother), adapters.PremiumResident, 2001)
		for _, o.at = range []federation.Region{home, payers} {
			o.want(client.ConfirmAuto, "premium_paid")
		}
	})
}

// filteredLog is a log whose commands a test can replace or delay.
type filteredLog struct {
	consensus.Log

	filter func(command []byte) []byte
}

func (l filteredLog) Propose(ctx context.Context, command []byte) ([]byte, error) {
	return l.Log.Propose(ctx, l.filter(command))
}

// upgrade brings regions to the newest data format, one after the other.
func (w *testFederation) upgrade(regions ...federation.Region) {
	w.t.Helper()
	for _, region := range regions {
		for done := false; !done; {
			out, err := w.Regions[region].Put(w.t.Context(), &ledger.Upgrade{Format: ledger.FormatNewest})
			if err != nil {
				w.t.Fatal(err)
			}
			done = out.Replay
		}
	}
}

// storeOldPremiums makes a family in an older data format, and returns the premiums that were paid in it. This program
// requests no premium in such a format, so the log turns ordinary payments into the commands of an earlier release.
func storeOldPremiums(t *testing.T, at federation.Region, format, count int) (*taxOffices, []string) {
	t.Helper()
	asPremium := func(command []byte) []byte {
		decoded, _ := ledger.DecodeCommand(command)
		c, ok := decoded.(*ledger.CreatePayment)
		if !ok || c.Purpose.Premium() {
			return command
		}
		c.Purpose, c.Institution, c.InstKind = policy.PurposeResidentPremium, "T"+string(at)+"00001", "tax"
		c.AsksHome = format >= ledger.FormatAlarms && at != home
		return ledger.EncodeCommand(c)
	}
	o := newTaxOffices(t, at, false, regiontest.Config{
		Format: format, ListsPairs: true, // The older effects version knows only listed pairs.
		Log: func(_ federation.Region, log consensus.Log) consensus.Log { return filteredLog{log, asPremium} },
	})
	var ids []string
	for range count {
		p, err := o.Regions[at].MakePayment(t.Context(), o.mother, o.nextID(), "400.00", func(f *client.PaymentRequest) {
			f.Confirm, f.AllowPartial = client.ConfirmAuto, new(false)
		})
		if err != nil || p.Status != "captured" || p.Purpose != "resident_premium" {
			t.Fatalf("%+v: %v", p, err)
		}
		ids = append(ids, p.PaymentID)
	}
	return o, ids
}

// TestPremiumsFromBeforeUpgradeCount: the regions upgrade one after the other, and a premium that was already
// taken twice raises an alarm.
func TestPremiumsFromBeforeUpgradeCount(t *testing.T) {
	t.Parallel()
	for _, order := range [][2]federation.Region{{home, home}, {payers, home}, {payers, payers}} {
		synctest.Test(t, func(t *testing.T) {
			o, paid := storeOldPremiums(t, order[0], ledger.FormatCovers, 2)
			o.upgrade(order[1], home, payers)
			time.Sleep(time.Minute)
			audit := strings.Join(o.Regions[home].Audits.List(), "\n")
			if strings.Count(audit, ledger.AlarmPremiumTwice) != 1 || strings.Contains(audit, "not_understood") {
				t.Errorf("the home's audit log has %s", audit)
			}
			o.at = home
			for _, id := range paid {
				o.want(client.ConfirmAuto, "premium_paid")
				o.refund(order[0], id, 400_00)
			}
			o.want(client.ConfirmAuto, "captured")
		})
	}
}

// TestSlowHomeDeclinesAndFreesPremium: no payer is asked before the home has answered, and the late admission
// does not block the next request.
func TestSlowHomeDeclinesAndFreesPremium(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var slow atomic.Bool
		o := newTaxOffices(t, payers, false, regiontest.Config{
			Log: func(region federation.Region, log consensus.Log) consensus.Log {
				return filteredLog{log, func(command []byte) []byte {
					if region == home && bytes.Contains(command, []byte("wanted")) && slow.Swap(false) {
						time.Sleep(4 * time.Second)
					}
					return command
				}}
			},
		})
		slow.Store(true)
		o.want(client.ConfirmAuto, "declined")
		time.Sleep(10 * time.Second)
		o.wantTaken(0)
		o.at = home
		o.want(client.ConfirmAuto, "captured")
	})
}
