package exchange_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/settlement/clearing"
	"gongji/gateway/internal/settlement/rounds"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/support/record"
)

var allThree = []federation.Region{beijing, shanghai, fuzhou}

func (w *days) clearAt(r federation.Region) *clearing.Clearer { return w.Regions[r].Exchange.Clearer() }

// oweOn lets both regions count a capture, or only some, and closes the day if they agree.
func (w *days) oweOn(day date.Date, home, origin federation.Region, amount money.Amount, only ...federation.Region) {
	w.T.Helper()
	m := ledger.PairMovement{ID: fmt.Sprintf("h-%s-%d-1", origin, day), Day: day, Of: day, Amount: amount}
	for at, peer := range map[federation.Region]federation.Region{home: origin, origin: home} {
		if only == nil || only[0] == at {
			_, err := w.Regions[at].Put(w.T.Context(), &ledger.AmendDays{
				Peer: peer, Amendments: []ledger.Amendment{{Old: ledger.PairMovement{ID: m.ID}, New: m}},
			})
			w.Must(err)
		}
	}
	_, err := w.at(home).CloseDay(w.T.Context(), origin, day)
	w.Must(err)
}

// oweInChain has Beijing owe Shanghai, and Shanghai Fuzhou, 10.00 for the last day of last month.
func (w *days) oweInChain() {
	w.oweOn(w.first-1, beijing, shanghai, 10_00)
	w.oweOn(w.first-1, shanghai, fuzhou, 10_00)
}

func (w *days) clearNow(c *clearing.Clearer) clearing.Absent {
	w.T.Helper()
	passTime(time.Second)
	absent, err := c.ClearNow(w.T.Context())
	w.Must(err)
	return absent
}

// wantTransfers returns the statement of the last of the regions.
func (w *days) wantTransfers(want string, regions ...federation.Region) *admin.Clearing {
	w.T.Helper()
	var s *admin.Clearing
	for _, region := range regions {
		var err error
		s, err = w.clearAt(region).MakeStatement(w.T.Context(), w.clearAt(region).FindLastMonth(), true)
		w.Must(err)
		var got []string
		for _, r := range s.Rounds {
			for _, x := range r.Transfers {
				got = append(got, x.From[:2]+">"+x.To[:2]+" "+x.Amount+" "+x.State)
			}
		}
		if strings.Join(got, ", ") != want {
			w.T.Fatalf("%s has %q, want %q", region, got, want)
		}
	}
	return s
}

// loseQueries returns Beijing's clearer, of whose queries some are not delivered.
func (w *days) loseQueries(lose func(federation.Region, *ledger.ClearingAsk) bool) *clearing.Clearer {
	c := w.clearAt(beijing)
	c.Ask = func(ctx context.Context, peer federation.Region, data []byte) ([]byte, error) {
		ask := new(ledger.ClearingAsk)
		if record.Decode(data, ask) != nil || lose(peer, ask) {
			return nil, errors.New("lost")
		}
		return w.clearAt(beijing).Ask(ctx, peer, record.Encode(ask))
	}
	return c
}

// TestClearingByItself: what a virtual limit paid is netted with the rest. A disputed day holds up nothing,
// and comes with the next month.
func TestClearingByItself(t *testing.T) {
	withDays(t, func(t *testing.T, w *days) {
		ctx, kin := t.Context(), regiontest.NewResident(string(shanghai), "王小华", 5)
		w.Must(w.Regions[shanghai].OpenAccounts(ctx, kin))
		_, err := w.Regions[beijing].MakeGrant(ctx, w.Father, kin, func(g *client.GrantRequest) {
			g.Funding, g.Limit = "virtual_limit", "50.00"
		})
		w.Must(err)
		passTime(time.Second)
		p, err := w.Regions[shanghai].MakePayment(ctx, kin, "limit", "10.00")
		w.Must(err)
		w.ConfirmPayment(shanghai, p.PaymentID)
		w.jumpHours(33 * 24)
		w.closeDay(w.first)
		w.oweOn(w.first+30, shanghai, fuzhou, 10_00)
		w.oweOn(w.first+31, beijing, shanghai, 1)
		w.oweOn(w.first+1, beijing, shanghai, 7_00, shanghai)
		for _, r := range allThree {
			go func() { _ = w.clearAt(r).Run(ctx) }()
		}
		passTime(11 * time.Minute)
		s := w.wantTransfers("11>35 10.00 due", fuzhou, shanghai, beijing)
		if s.Rounds[0].PairTransfers != 2 || !slices.Equal(s.Uncleared[0].Disputed, []string{(w.first + 1).String()}) {
			t.Errorf("%+v", s)
		}
		w.oweOn(w.first+1, beijing, shanghai, 7_00, beijing)
		booked, err := w.clearAt(beijing).PlanConfirmation(ctx, s.Rounds[0].ID, fuzhou, 10_00, "bank")
		w.Must(err)
		paid := &booked.(*ledger.BookBank).Rounds[0]
		forged := paid.Marks[0] // the payer cannot speak for the payee
		forged.Received = true
		paid.Marks = append(paid.Marks, forged)
		_, err = w.clearAt(beijing).Ask(ctx, shanghai, record.Encode(&ledger.ClearingAsk{Marks: paid}))
		w.Must(err)
		passTime(10 * time.Minute)
		w.wantTransfers("11>35 10.00 paid", allThree...)
		w.jumpHours(30 * 24)
		w.clearNow(w.clearAt(fuzhou))
		if s = w.wantTransfers("11>31 7.01 due", allThree...); len(s.Unconfirmed) != 1 {
			t.Errorf("%+v", s)
		}
	})
}

// TestClearingOnce: whatever is lost, and with all regions organizing at once, each debt is cleared once.
func TestClearingOnce(t *testing.T) {
	t.Parallel()
	const netted, apart = "11>35 10.00 due", "11>31 10.00 due, 31>35 10.00 due"
	type ask = *ledger.ClearingAsk
	for name, c := range map[string]struct {
		lose func(federation.Region, ask) bool
		want string
	}{
		"all":          {func(federation.Region, ask) bool { return true }, ""},
		"a region":     {func(to federation.Region, _ ask) bool { return to == fuzhou }, apart},
		"a signature":  {func(to federation.Region, a ask) bool { return to == fuzhou && a.Sign != nil }, apart},
		"the decision": {func(_ federation.Region, a ask) bool { return a.Keep != nil }, netted},
		"the drop": {
			func(to federation.Region, a ask) bool { return to == fuzhou && a.Sign != nil || a.Drop != "" }, apart,
		},
	} {
		t.Run(name, func(t *testing.T) {
			withDays(t, func(t *testing.T, w *days) {
				w.oweInChain()
				w.clearNow(w.loseQueries(c.lose))
				passTime(time.Second)
				if name == "all" {
					var all sync.WaitGroup
					for _, r := range allThree {
						all.Go(func() { _, _ = w.clearAt(r).ClearNow(t.Context()) })
					}
					all.Wait()
				}
				for _, r := range []federation.Region{shanghai, fuzhou, beijing} {
					w.clearNow(w.clearAt(r))
				}
				if c.want != "" {
					w.wantTransfers(c.want, shanghai)
				}
				for r, want := range map[federation.Region]int{beijing: 1, shanghai: 2, fuzhou: 1} {
					s, err := w.clearAt(r).MakeStatement(t.Context(), w.clearAt(r).FindLastMonth(), true)
					w.Must(err)
					for _, round := range s.Rounds {
						want -= len(round.Pairs)
					}
					if want != 0 || s.WaitsFor != "" || s.Uncleared != nil {
						t.Errorf("%+v", s)
					}
				}
			})
		})
	}
}

// TestClearingRefusals: a dropped round is not decided, is not kept, and is not signed again once its days are cleared.
func TestClearingRefusals(t *testing.T) {
	withDays(t, func(t *testing.T, w *days) {
		w.oweInChain()
		var dropped *ledger.Round
		_, err := w.loseQueries(func(to federation.Region, a *ledger.ClearingAsk) bool {
			if to == fuzhou && a.Sign != nil { // another node of Beijing gives the round up
				dropped = a.Sign
				_, _ = w.Regions[beijing].Put(t.Context(), &ledger.DropRound{ID: dropped.ID, Organizer: beijing})
			}
			return false
		}).ClearNow(t.Context())
		if s := w.wantTransfers("", allThree...); !errors.Is(err, clearing.ErrBusy) || s.WaitsFor != string(beijing) {
			t.Fatal(err, s)
		}
		other := *dropped
		other.ID = "other"
		if _, err = w.Regions[fuzhou].Put(t.Context(), &ledger.PledgeRound{Round: other}); err == nil {
			t.Error("two pledges")
		}
		w.clearNow(w.clearAt(fuzhou))
		w.clearNow(w.clearAt(shanghai))
		dropped.Signatures = make([]ledger.DaySignature, 3)
		line := w.makeRound(ledger.ClearingLine{A: beijing, B: fuzhou, Month: dropped.Month, AToB: 10_00})
		line.Signatures = make([]ledger.DaySignature, 2)
		for want, ask := range map[clearing.Error]*ledger.ClearingAsk{
			rounds.ErrDiffers: {Sign: dropped}, clearing.ErrSignature: {Keep: line}, clearing.ErrForm: {Keep: dropped},
		} {
			var tell ledger.ClearingTell
			data, err := w.clearAt(beijing).Ask(t.Context(), fuzhou, record.Encode(ask))
			if w.Must(errors.Join(err, record.Decode(data, &tell))); tell.Refusal != string(want) {
				t.Errorf("%+v, want %s", tell, want)
			}
		}
		w.wantTransfers("11>35 10.00 due", allThree...)
		empty := w.clearAt(beijing)
		empty.Ask = func(context.Context, federation.Region, []byte) ([]byte, error) { return nil, nil }
		if absent := w.clearNow(empty); !errors.Is(absent[fuzhou], clearing.ErrForm) {
			t.Error(absent)
		}
	})
}

// TestClearingAfterRestores: both regions of a pair lose the round and close its day with another total. The
// third brings the round back, and only the difference is cleared.
func TestClearingAfterRestores(t *testing.T) {
	withDays(t, func(t *testing.T, w *days) {
		w.oweOn(w.first-1, shanghai, fuzhou, 10_00)
		bj, sh := w.Regions[beijing].Group.Backup(), w.Regions[shanghai].Group.Backup()
		w.oweOn(w.first-1, beijing, shanghai, 10_00)
		w.clearNow(w.clearAt(beijing))
		for _, lane := range w.Directory.Routes(beijing) {
			w.Bus.Trim(lane, len(w.Bus.Records(lane)))
		}
		w.Must(errors.Join(w.Restore(t.Context(), beijing, bj), w.Restore(t.Context(), shanghai, sh)))
		passTime(joining)
		w.wantTransfers("", beijing, shanghai)
		w.oweOn(w.first-1, beijing, shanghai, 8_00)
		w.clearNow(w.clearAt(beijing))
		w.clearNow(w.clearAt(shanghai))
		s := w.wantTransfers("11>35 10.00 due, 31>11 2.00 due", shanghai, beijing)
		if a := s.Rounds[1].Pairs[0].Adjustment; a == nil || a.Net != "2.00" {
			t.Errorf("%+v", a)
		}
	})
}

func (w *days) makeRound(lines ...ledger.ClearingLine) *ledger.Round {
	c := w.clearAt(fuzhou)
	r := &ledger.Round{Month: c.FindLastMonth(), Organizer: fuzhou, At: c.Now().Truncate(time.Second), Lines: lines}
	r.Transfers, _ = rounds.PlanTransfers(lines)
	sum := w.Root.Hash([]byte(roundText(r)))
	r.ID = fmt.Sprintf("%s-%x", r.Month.String()[:7], sum[:12])
	return r
}

func roundText(r *ledger.Round) string {
	name := r.Month.String()[:7]
	text := fmt.Sprintf("gongji clearing 1\nmonth %s organizer %s at %s fewest false\n", name, fuzhou,
		r.At.UTC().Format(time.RFC3339Nano))
	for _, l := range r.Lines {
		text += fmt.Sprintf("%s days %08x: %s owes %d, %s owes %d\n", l.Month.String()[:7], l.Days, l.A, l.AToB.Fen(), l.B,
			l.BToA.Fen())
	}
	for _, t := range r.Transfers {
		text += fmt.Sprintf("%s pays %s %d\n", t.From, t.To, t.Amount.Fen())
	}
	return text
}
