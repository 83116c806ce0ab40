//go:build integration

package exchange_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/settlement/clearing"
	"gongji/gateway/internal/settlement/reconcile"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/support/record"
)

// readDuties returns what a region is told to pay in the last month's rounds, and its open alarms and uncleared rows.
func (w *days) readDuties(at federation.Region) (money.Amount, []string, int) {
	var pays money.Amount
	var alarms []string
	w.Must(w.clearAt(at).RaiseAlarms(w.T.Context()))
	s, err := w.clearAt(at).MakeStatement(w.T.Context(), w.clearAt(at).FindLastMonth(), true)
	w.Must(err)
	w.Must(w.Regions[at].ReadState(func(v ledger.View) error {
		v.VisitOpenAlarms(func(a ledger.Alarm) bool { alarms = append(alarms, a.What); return true })
		return v.JudgedRounds("", func(r *ledger.Round, d ledger.RoundVerdict) error {
			for _, x := range r.Transfers {
				if d.IsPayable() && x.From == at {
					pays += x.Amount
				}
			}
			return nil
		})
	}))
	return pays, alarms, len(s.Uncleared)
}

func (w *days) confirmTransfer(at, peer federation.Region, id string) {
	c, err := w.clearAt(at).PlanConfirmation(w.T.Context(), id, peer, 10_00, "bank")
	w.Must(err)
	_, err = w.Regions[at].Put(w.T.Context(), c)
	w.Must(err)
}

// catchUpWithFalseDispute lets a region catch up while Fuzhou says that it will not pay a round.
func (w *days) catchUpWithFalseDispute(at federation.Region, id string) {
	c := w.clearAt(at)
	c.Ask = func(ctx context.Context, to federation.Region, ask []byte) ([]byte, error) {
		data, err := w.clearAt(at).Ask(ctx, to, ask)
		if tell := new(ledger.ClearingTell); to == fuzhou && err == nil && record.Decode(data, tell) == nil {
			tell.Stopped = []ledger.RoundHead{{ID: id}}
			data = record.Encode(tell)
		}
		return data, err
	}
	_, err := c.CatchUp(w.T.Context())
	w.Must(err)
}

// TestRegionCodeCannotHideLines: a region code with line feeds would give two different rounds one text and
// one signature.
func TestRegionCodeCannotHideLines(t *testing.T) {
	withDays(t, func(t *testing.T, w *days) {
		const big = 1_000_000_00
		dec := ledger.FindMonth(w.first - 1)
		nov := ledger.FindMonth(dec - 1)
		oct := ledger.FindMonth(nov - 1)
		w.oweOn(oct-1, beijing, fuzhou, 10_00)
		_, err := w.at(fuzhou).CloseDay(t.Context(), beijing, oct) // an empty day
		w.Must(err)
		passTime(time.Second)
		due := w.listOffer(beijing)[0]
		code := fmt.Sprintf("%s owes 0, %s owes %d\n1999-11 days 00000000: %s owes %d, %s owes 0\n"+
			"1999-12 days 00000000: %s", beijing, fuzhou, big, beijing, big, fuzhou, beijing)
		shown := w.makeRound(due, ledger.ClearingLine{A: federation.Region(code), B: fuzhou, Month: oct})
		kept := w.makeRound(due, ledger.ClearingLine{A: beijing, B: fuzhou, Month: oct, BToA: big},
			ledger.ClearingLine{A: beijing, B: fuzhou, Month: nov, AToB: big},
			ledger.ClearingLine{A: beijing, B: fuzhou, Month: dec})
		if shown.ID != kept.ID {
			t.Fatal("setup: the ids differ")
		}
		if tell := w.askAsFuzhou(beijing, &ledger.ClearingAsk{Sign: shown}); tell.Refusal != string(clearing.ErrForm) {
			t.Errorf("%+v", tell)
		}
	})
}

// TestPaidRoundCannotBeRejected: the region in the middle of a netted round has no transfer of its own.
func TestPaidRoundCannotBeRejected(t *testing.T) {
	withDays(t, func(t *testing.T, w *days) {
		w.oweInChain()
		w.clearNow(w.clearAt(beijing))
		id := w.wantTransfers("11>35 10.00 due", allThree...).Rounds[0].ID
		w.confirmTransfer(beijing, fuzhou, id)
		w.confirmTransfer(fuzhou, beijing, id)
		w.clearNow(w.clearAt(shanghai))
		w.wantTransfers("11>35 10.00 confirmed", shanghai)
		w.catchUpWithFalseDispute(shanghai, id)
		if w.judgeRound(shanghai, id, ledger.RoundRejected) != nil {
			return
		}
		passTime(time.Second)
		offered := w.listOffer(shanghai)
		t.Errorf("a round that is paid and received was rejected, and Shanghai offers again: %+v", offered)
	})
}

// TestConfirmationReopensRejectedRound: a confirmation that waited for its approval is applied after the
// rejection.
func TestConfirmationReopensRejectedRound(t *testing.T) {
	withDays(t, func(t *testing.T, w *days) {
		w.oweOn(w.first-1, beijing, fuzhou, 10_00)
		w.clearInLineRound(beijing)
		id := w.wantTransfers("11>35 10.00 due", beijing).Rounds[0].ID
		paid, err := w.clearAt(beijing).PlanConfirmation(t.Context(), id, fuzhou, 10_00, "bank")
		w.Must(err)
		w.catchUpWithFalseDispute(beijing, id)
		w.Must(w.judgeRound(beijing, id, ledger.RoundRejected))
		_, err = w.Regions[beijing].Put(t.Context(), paid)
		w.Must(err)
		w.wantOpenAlarms(beijing, "", "round_disputed "+id)
		if pays, _, uncleared := w.readDuties(beijing); pays != 0 || uncleared != 0 {
			t.Errorf("Beijing has paid, and is to pay %s with %d uncleared rows", pays, uncleared)
		}
	})
}

// TestObjectionBeyondStoredRounds: a region that stores no more dropped rounds still warns the others.
func TestObjectionBeyondStoredRounds(t *testing.T) {
	withDays(t, func(t *testing.T, w *days) {
		w.oweInChain()
		pair := func() *ledger.Round { // only the line of Shanghai and Fuzhou
			passTime(time.Second)
			lines := w.listOffer(shanghai)
			r := w.makeRound(lines[len(lines)-1])
			tell := w.askAsFuzhou(shanghai, &ledger.ClearingAsk{Sign: r})
			id, value, err := w.Regions[fuzhou].Sealer.Sign([]byte(roundText(r)))
			w.Must(err)
			r.Signatures = []ledger.DaySignature{tell.Signature, {KeyID: id, At: r.At, Value: value}}
			return r
		}
		for range 32 {
			r := pair()
			w.askAsFuzhou(shanghai, &ledger.ClearingAsk{Drop: r.ID})
			w.askAsFuzhou(shanghai, &ledger.ClearingAsk{Keep: r})
		}
		r := w.signAsFuzhou(beijing, shanghai)
		w.askAsFuzhou(shanghai, &ledger.ClearingAsk{Drop: r.ID})
		w.askAsFuzhou(beijing, &ledger.ClearingAsk{Keep: r})
		w.askAsFuzhou(shanghai, &ledger.ClearingAsk{Keep: pair()})
		c := w.clearAt(beijing)
		for range 3 {
			_, err := c.CatchUp(t.Context())
			w.Must(err)
		}
		bj, alarms, _ := w.readDuties(beijing)
		if sh, _, _ := w.readDuties(shanghai); bj+sh > 10_00 {
			t.Errorf("Fuzhou is owed 10.00; Beijing pays it %s (alarms %q) and Shanghai %s", bj, alarms, sh)
		}
	})
}

// TestDisputedRoundBecomesLate: resolving the alarm of a disputed round does not hide its debt.
func TestDisputedRoundBecomesLate(t *testing.T) {
	withDays(t, func(t *testing.T, w *days) {
		w.oweOn(w.first-1, fuzhou, beijing, 10_00)
		w.clearNow(w.clearAt(beijing))
		id := w.wantTransfers("35>11 10.00 due", beijing).Rounds[0].ID
		w.catchUpWithFalseDispute(beijing, id)
		_, err := w.Regions[beijing].Put(t.Context(), &ledger.ResolveAlarm{
			What: ledger.AlarmRoundDisputed, ID: id, Reason: "asked Fuzhou", By: "li",
		})
		w.Must(err)
		w.jumpHours(90 * 24)
		if _, alarms, uncleared := w.readDuties(beijing); len(alarms) == 0 {
			t.Errorf("10.00 is unpaid after 90 days: no alarm, %d uncleared rows", uncleared)
		}
	})
}

// TestDisputedRoundArrivesAsDisputed: a restored region does not take a disputed round as payable.
func TestDisputedRoundArrivesAsDisputed(t *testing.T) {
	withDays(t, func(t *testing.T, w *days) {
		w.oweInChain()
		backup := w.Regions[beijing].Group.Backup()
		r := w.signAsFuzhou(beijing, shanghai)
		w.askAsFuzhou(beijing, &ledger.ClearingAsk{Drop: r.ID})
		w.askAsFuzhou(shanghai, &ledger.ClearingAsk{Keep: r})
		for _, at := range []federation.Region{shanghai, fuzhou, shanghai} {
			w.clearNow(w.clearAt(at))
		}
		w.wantStopped(shanghai, "disputed")
		if heads := w.askAsFuzhou(shanghai, &ledger.ClearingAsk{}).Heads; len(heads) > 0 {
			t.Errorf("the disputed round is offered as payable: %+v", heads)
		}
		w.restoreAlone(beijing, backup)
		c := w.clearAt(beijing)
		c.Ask = func(ctx context.Context, to federation.Region, ask []byte) ([]byte, error) {
			if to == fuzhou {
				return nil, errors.New("away")
			}
			return w.clearAt(beijing).Ask(ctx, to, ask)
		}
		w.clearNow(c)
		w.wantTransfers("", beijing)
		w.wantStopped(beijing, "disputed")
	})
}

// TestEqualAdjustmentsAreCleared: an adjustment that is due is no overlap, even if an equal one exists.
func TestEqualAdjustmentsAreCleared(t *testing.T) {
	withDays(t, func(t *testing.T, w *days) {
		w.oweOn(w.first-1, beijing, fuzhou, 10_00)
		var rounds []*ledger.Round
		for range 2 {
			r := w.signAsFuzhou(beijing)
			w.askAsFuzhou(beijing, &ledger.ClearingAsk{Drop: r.ID})
			rounds = append(rounds, r)
		}
		w.clearNow(w.clearAt(beijing))
		for i, r := range rounds {
			w.askAsFuzhou(beijing, &ledger.ClearingAsk{Keep: r})
			_, err := w.Regions[fuzhou].Put(t.Context(), &ledger.KeepRound{Round: *r})
			w.Must(errors.Join(err, w.judgeRound(beijing, r.ID, ledger.RoundAccepted),
				w.judgeRound(fuzhou, r.ID, ledger.RoundAccepted)))
			w.oweOn(w.first.AddDays(-2-i), beijing, shanghai, 7_00)
			w.clearNow(w.clearAt(beijing))
			if _, alarms, uncleared := w.readDuties(beijing); uncleared > 0 {
				t.Errorf("adjustment %d: %d peers uncleared, alarms %q", i+1, uncleared, alarms)
			}
		}
	})
}

// TestAcceptedExcessStaysVisible: if operators accept an invented round, its amount falls due the other way.
func TestAcceptedExcessStaysVisible(t *testing.T) {
	withDays(t, func(t *testing.T, w *days) {
		r := w.makeRound(ledger.ClearingLine{A: beijing, B: fuzhou, Month: ledger.FindMonth(w.first - 1), AToB: 5000_00})
		r.Signatures = slices.Repeat([]ledger.DaySignature{{KeyID: "x", At: r.At, Value: []byte{1}}}, 2)
		w.askAsFuzhou(beijing, &ledger.ClearingAsk{Keep: r})
		w.Must(w.judgeRound(beijing, r.ID, ledger.RoundAccepted))
		w.jumpHours(15 * 24)
		if pays, alarms, uncleared := w.readDuties(beijing); len(alarms) == 0 || uncleared == 0 {
			t.Errorf("Beijing owes nothing and is told to pay %s; alarms %q, no uncleared row", pays, alarms)
		}
	})
}

func (w *days) askToHeal(side ledger.MovementSide) {
	ask := &ledger.DayAsk{Sides: []ledger.MovementSide{side}, Heal: true}
	_, _, err := w.at(beijing).Ask(w.T.Context(), shanghai, record.Encode(ask))
	w.Must(err)
	passTime(2 * time.Second)
}

// TestRepeatedCaptureKeepsItsDay: a debtor cannot move a capture by claiming that it still waits for it.
func TestRepeatedCaptureKeepsItsDay(t *testing.T) {
	withDays(t, func(_ *testing.T, w *days) {
		m := ledger.PairMovement{ID: regiontest.HoldOf(w.payInShanghai()), Day: w.first, Of: w.first, Amount: 10_00}
		passTime(time.Second)
		w.jumpHours(24 * 45)
		w.askToHeal(ledger.MovementSide{Movement: ledger.PairMovement{ID: m.ID}, State: "placed"})
		w.redate(m, w.first+1)
		w.closeDay(w.first, reconcile.Timing)
	})
}

// TestMovementKeepsTheDayItBelongsTo: a peer cannot turn a capture into a correction of an earlier month.
func TestMovementKeepsTheDayItBelongsTo(t *testing.T) {
	withDays(t, func(t *testing.T, w *days) {
		m := ledger.PairMovement{ID: regiontest.HoldOf(w.payInShanghai()), Day: w.first, Of: w.first, Amount: 10_00}
		passTime(time.Second)
		for range 40 {
			m.Of--
			w.askToHeal(ledger.MovementSide{Movement: m})
		}
		w.Must(w.Regions[shanghai].ReadState(func(v ledger.View) error {
			got, err := v.PairMovement(beijing, m.ID)
			if got.Of < w.first-1 {
				t.Errorf("a capture of %s now belongs to %s", w.first, got.Of)
			}
			return err
		}))
	})
}

// TestThirdRegionCannotBlockAPair: an organizer that keeps dropping its rounds loses its turn.
func TestThirdRegionCannotBlockAPair(t *testing.T) {
	withDays(t, func(t *testing.T, w *days) {
		w.oweOn(w.first-1, beijing, shanghai, 10_00)
		for range 2 {
			r := w.signAsFuzhou(beijing)
			w.jumpHours(23)
			w.askAsFuzhou(beijing, &ledger.ClearingAsk{Drop: r.ID})
		}
		due := w.listOffer(beijing)
		if w.askAsFuzhou(beijing, &ledger.ClearingAsk{Sign: w.makeRound(due...)}).Refusal == "" {
			t.Error("Beijing signs a third round")
		}
		w.clearNow(w.clearAt(shanghai))
		w.wantTransfers("11>31 10.00 due", beijing)
	})
}
