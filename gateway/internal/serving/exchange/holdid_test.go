//go:build integration

package exchange_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// oddOrigin is a visit region that chooses the IDs of its holds freely. The father's account is in a core system.
type oddOrigin struct {
	*attacker

	region *restoretest.LostRegion
}

func withOddOrigin(t *testing.T, act func(w *oddOrigin)) {
	t.Helper()
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := &restoretest.LostRegion{
			Son: regiontest.NewResident(string(beijing), "王小刚", 5),
			Sim: adaptertest.NewCoreWith(adaptertest.SimOptions{Clock: time.Now, Claims: both}),
		}
		f, err := regiontest.New(regiontest.Config{
			ListsPairs: true,
			Codes:      []federation.Region{beijing, shanghai, fuzhou}, Absent: []federation.Region{guangzhou},
			Cores: map[federation.Region]adapters.Core{beijing: w.Sim},
		})
		w.ThreeRegions = &restoretest.ThreeRegions{
			Federation: f, T: t, Father: regiontest.NewEmployee(string(beijing), "王建国", 1, restoretest.OpeningBalance),
			Aunt:  regiontest.NewEmployee(string(shanghai), "李美华", 2, restoretest.OpeningBalance),
			Child: regiontest.NewResident(string(fuzhou), "王小明", 3), Niece: regiontest.NewResident(string(fuzhou), "李小红", 4),
		}
		w.Must(err)
		f.Start(t)
		passTime(joining)
		w.AddPeople()
		act(&oddOrigin{&attacker{ThreeRegions: w.ThreeRegions, out: map[federation.Region]federation.Out{}}, w})
	})
}

// makeTicket is the response of the child's home to an ordinary look-up.
func (w *oddOrigin) makeTicket(payment string, amount money.Amount) []byte {
	body := &wirepb.Body{Kind: &wirepb.Body_Ticket{Ticket: &wirepb.Ticket{
		PaymentId: payment, VisitRegion: string(guangzhou), Amount: amount.Fen(),
		Expires: time.Now().Add(time.Hour).UnixMicro(),
		Offers:  []*wirepb.Offer{{GrantId: w.region.ToChild, Region: string(beijing)}},
	}}}
	c := federation.Content{
		To: guangzhou, Time: time.Now(), Protocol: federation.Version,
		Messages: []federation.Message{w.newMessage(guangzhou, federation.Answer, body, new(w.Child.Identity()))},
	}
	c.ParcelID[0] = w.ids
	p, err := federation.SignSingle(w.Directory, w.Regions[fuzhou].Sealer, fuzhou, c)
	w.Must(err)
	return federation.EncodeProof(p)
}

func (w *oddOrigin) sendBody(body *wirepb.Body) {
	who := new(w.Child.Identity())
	if body.GetHoldRequest() == nil {
		who = nil
	}
	w.publish(w.laneTo(beijing), w.record(beijing, federation.Numbered, body, who))
	passTime(2 * time.Second)
}

func (w *oddOrigin) askHold(hold, payment string, amount money.Amount) {
	w.sendBody(&wirepb.Body{Kind: &wirepb.Body_HoldRequest{HoldRequest: &wirepb.HoldRequest{
		HoldId: hold, PaymentId: payment, GrantId: w.region.ToChild, Amount: amount.Fen(), Purpose: "outpatient",
		DecideBy: time.Now().Add(time.Minute).UnixMicro(), Institution: "H44010000001", VisitId: payment,
		Ticket: w.makeTicket(payment, amount),
	}}})
}

func (w *oddOrigin) take(hold, payment string, amount money.Amount) {
	w.askHold(hold, payment, amount)
	w.sendBody(&wirepb.Body{Kind: &wirepb.Body_Capture{Capture: &wirepb.Capture{
		HoldId: hold, PaymentId: payment, ActId: "a", Amount: amount.Fen(),
	}}})
}

// wantOwedAsCharged compares the day's sum, which clearing pays, with the core system's account.
func (w *oddOrigin) wantOwedAsCharged() {
	w.T.Helper()
	charged := restoretest.OpeningBalance - money.Amount(w.region.Sim.Accounts()[0].Account.Balance)
	w.Must(w.Regions[beijing].ReadState(func(v ledger.View) error {
		sum, err := v.SumDay(guangzhou, date.Of(time.Now()), "")
		if owed := sum.AToB.Captured - sum.AToB.Refunded; owed != charged {
			w.T.Errorf("Beijing owes %s, and its payer was charged %s; alarms %q", owed, charged, w.region.OpenAlarms())
		}
		return err
	}))
}

// TestHoldNamedLikeARefundHidesNoRefund: a hold of 0.01 has the ID that the refund of another hold has in
// the day's movements.
func TestHoldNamedLikeARefundHidesNoRefund(t *testing.T) {
	withOddOrigin(t, func(w *oddOrigin) {
		w.take("h-440100-a-1", "p-440100-a", 400_00)
		w.region.WantSpent(beijing, 400_00, 0)
		w.wantOwedAsCharged()
		w.take("h-440100-a-1/1", "p-440100-b", 1)
		w.sendBody(&wirepb.Body{Kind: &wirepb.Body_Refund{Refund: &wirepb.Refund{
			RefundId: "r-440100-a-1", HoldId: "h-440100-a-1", PaymentId: "p-440100-a", Amount: 400_00,
		}}})
		w.wantOwedAsCharged()
	})
}

// TestHoldWithTheLongestIDCanBeReleased: the reference of a release is longer than that of its hold.
func TestHoldWithTheLongestIDCanBeReleased(t *testing.T) {
	t.Parallel()
	for name, length := range map[string]int{"62": adapters.RefMax - 2, "64": adapters.RefMax} {
		t.Run(name, func(t *testing.T) {
			withOddOrigin(t, func(w *oddOrigin) {
				tail := "-440100-" + strings.Repeat("a", length-len("h-440100--1"))
				hold, payment := "h"+tail+"-1", "p"+tail
				w.askHold(hold, payment, 400_00)
				w.sendBody(&wirepb.Body{Kind: &wirepb.Body_Release{Release: &wirepb.Release{
					HoldId: hold, PaymentId: payment, ActId: "a",
				}}})
				passTime(10 * time.Minute)
				out, err := w.Regions[beijing].Put(w.T.Context(),
					&ledger.ForceRelease{HoldID: hold, Operator: "li", Second: "wang", Reason: "stuck"})
				w.T.Logf("forced release: %q, %v", out.Code, err)
				passTime(time.Minute)
				w.region.WantSpent(beijing, 0, 0)
			})
		})
	}
}
