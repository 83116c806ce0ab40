//go:build integration

package recovery_test

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// TestPostponedBillsAreDebitedOnce: lost bills of two grants need the money of an expired wallet, whose
// beneficiary's region is read late or never. The account has 1000.00, and the wallet 900.00.
func TestPostponedBillsAreDebitedOnce(t *testing.T) {
	for steps, balance := range map[string]money.Amount{
		"first 300.00, second 200.00, first 150.00, restore, mend":  350_00,
		"first 300.00, second 200.00, restore":                      500_00,
		"first 500.00, refund 200.00, restore, mend":                700_00,
		"first 500.00, restore, refund 200.00, mend":                700_00,
		"first 500.00, restore, refund 500.00":                      1000_00,
		"first 500.00, restore, attribute, mend":                    500_00,
		"hold 500.00, restore, confirm, mend":                       500_00,
		"hold 500.00, restore, mend, confirm":                       500_00,
		"first 500.00, restore, backup, restore, mend":              500_00,
		"first 500.00, restore, mend, restore, mend":                500_00,
		"first 800.00, refund 700.00, second 800.00, restore, mend": 100_00,
		"second 800.00, refund 700.00, first 800.00, restore, mend": 100_00,
		"first 1000.00, refund 500.00, second 50.00, restore, mend": 450_00,
	} {
		t.Run(steps, func(t *testing.T) {
			restoretest.Run(t, restoretest.InBook, true, func(w *restoretest.LostRegion) {
				payer := regiontest.NewEmployee(string(beijing), "赵国强", 41, 1000_00)
				payer.Facts.Opening *= 10
				runPostponedSteps(w, payer, steps)
				w.Finish()
				passTime(2 * time.Minute)
				_, facts, err := w.Regions[beijing].Exchange.PersonFacts(w.T.Context(), payer.Identity())
				if w.Must(err); facts.Balance != balance || facts.Held != 0 {
					w.T.Errorf("the account has %s, of which %s is held: %q", facts.Balance, facts.Held, w.OpenAlarms())
				}
			})
		})
	}
}

func runPostponedSteps(w *restoretest.LostRegion, payer regiontest.Person, steps string) {
	ctx := w.T.Context()
	w.Must(w.Regions[beijing].OpenAccounts(ctx, payer))
	addRelative := func(n int, terms ...func(*client.GrantRequest)) regiontest.Person {
		kin := regiontest.NewResident(string(fuzhou), "赵小兰", n)
		w.Must(w.Regions[fuzhou].OpenAccounts(ctx, kin))
		_, err := w.Regions[beijing].MakeGrant(ctx, payer, kin, terms...)
		w.Must(err)
		return kin
	}
	patients := map[string]regiontest.Person{"first": addRelative(42), "second": addRelative(43)}
	addRelative(44, regiontest.WithLimit("900.00"),
		func(g *client.GrantRequest) { g.ValidUntil = date.Of(time.Now()).String() })
	w.TakeBackup()
	w.SkipDays(1)
	passTime(joining)
	var paid string
	for i, step := range strings.Split(steps, ", ") {
		words, id := append(strings.Fields(step), "0.00"), "step"+strconv.Itoa(i)
		amount, err := money.Parse(words[1])
		switch w.Must(err); words[0] {
		case "first", "second":
			paid = w.Pay(shanghai, patients[words[0]], id, words[1])
		case "hold":
			var p client.Payment
			p, _, err = w.Regions[shanghai].Service.CreatePayment(ctx, regiontest.RequestKey(id),
				w.Regions[shanghai].PaymentRequest(patients["first"], id, words[1]))
			paid = p.PaymentID
		case "confirm":
			w.ConfirmPayment(shanghai, paid)
		case "refund":
			_, err = w.Refund(shanghai, paid, id, amount)
		case "attribute":
			wantAttributionPostponed(w, paid)
		case "backup":
			w.TakeBackup()
		case "restore":
			w.ChangeLanes(fuzhou, w.Bus.Cut)
			w.RestoreBeijing()
			w.Begin()
		case "mend":
			w.ChangeLanes(fuzhou, w.Bus.Mend)
			passTime(30 * time.Second)
			for _, peer := range []federation.Region{shanghai, fuzhou} { // A second restore in a day needs operators.
				if epoch := w.LinkRecord(peer, beijing).NewEpoch; epoch != 0 {
					w.Put(peer, &ledger.ResumeLink{Peer: beijing, Epoch: epoch, OwnEpoch: w.Regions[peer].Exchange.NewEpoch()})
					passTime(30 * time.Second)
				}
			}
		}
		w.Must(err)
		passTime(time.Second)
	}
}

// wantAttributionPostponed checks that operators get no advice to collect money that will still be debited.
func wantAttributionPostponed(w *restoretest.LostRegion, payment string) {
	p, err := w.Regions[shanghai].Service.Payment(w.T.Context(), payment)
	w.Must(err)
	named := &ledger.AttributeHold{HoldID: p.Legs[0].HoldID, GrantID: p.Legs[0].GrantID}
	out, err := w.Regions[beijing].Put(w.T.Context(), named)
	if out.Code != code.WrongState || !strings.Contains(out.Detail, "Do not collect") {
		w.T.Errorf("the attribution gives %+v, %v", out, err)
	}
}
