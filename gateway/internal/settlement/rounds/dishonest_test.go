package rounds_test

// This file tests that a few members can neither hold up the net rounds of all others nor hide a disagreement.

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"testing"
	"time"

	"gongji/federation"
	"gongji/federation/federationtest"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/settlement/rounds"
	"gongji/gateway/internal/simtest/countrytest"
)

// makeEmptyRound returns a round without lines. The first of its sorted parties organizes it.
func makeEmptyRound(w *countrytest.Country, parties ...federation.Region) *ledger.Round {
	r := &ledger.Round{Month: ledger.FindMonth(w.Day), Organizer: parties[0], At: time.Now(), Net: new(ledger.NetRound)}
	for _, party := range parties {
		r.Net.Positions = append(r.Net.Positions, ledger.ClearingPosition{Region: party, Digest: federationtest.Hash(nil)})
	}
	rename(r)
	return r
}

// TestOrganizerCannotFloodRounds: a region stores few rounds of one organizer. Hundreds of them would push a
// real round out of the list that two regions compare.
func TestOrganizerCannotFloodRounds(t *testing.T) {
	t.Parallel()
	withFive(t, func(t *testing.T, w *countrytest.Country) {
		stored := 0
		for range 100 {
			countrytest.PassTime(time.Millisecond)
			r := makeEmptyRound(w, beijing, fujian)
			r.Month = ledger.FindMonth(r.Month - 1)
			if askToConfirm(w, *r, beijing, fujian) == "" {
				stored++
			}
		}
		if stored != 64 {
			t.Errorf("%d rounds are stored", stored)
		}
		w.ClearNow(fuzhou)
		w.WantRounds(1)
	})
}

// TestForgedCopyDoesNotStallTheRound: a party shows another one the round with signatures of unknown keys,
// before that one has confirmed it. The genuine round replaces the copy.
func TestForgedCopyDoesNotStallTheRound(t *testing.T) {
	t.Parallel()
	withFive(t, func(_ *testing.T, w *countrytest.Country) {
		r := draftRound(w)
		forged := slices.Repeat([]ledger.DaySignature{{KeyID: "unknown", At: time.Now(), Value: []byte{1}}}, len(five))
		w.SetTamper(func(d *countrytest.Delivery) {
			if d.To == xiamen {
				d.Edit = func(tell *ledger.ClearingTell) {
					*tell = ledger.ClearingTell{Heads: []ledger.RoundHead{{ID: r.ID, Pair: 2}}, Round: r, Confirmations: forged}
				}
			}
		})
		_, err := w.Regions[chengdu].CatchUp(w.T.Context())
		w.Must(err)
		w.WantUnpayable(ledger.RoundUnverified, chengdu)
		w.SetTamper(nil)
		if refusal := askToConfirm(w, *r, beijing, chengdu); refusal != "" {
			w.T.Fatalf("the genuine round is refused as %q", refusal)
		}
		w.ClearNow(chengdu)
		w.ClearEverywhere()
		w.WantRounds(1)
		w.WantAlarms(chengdu)
	})
}

// TestInventedAmountsBlockNobody: two regions agree on amounts that no round can hold. Only they are left out.
func TestInventedAmountsBlockNobody(t *testing.T) {
	t.Parallel()
	withFive(t, func(t *testing.T, w *countrytest.Country) {
		w.SetTamper(func(d *countrytest.Delivery) {
			d.Edit = func(tell *ledger.ClearingTell) {
				for i, month := 0, d.Offer; i < 9 && d.Page == 1 && d.Offer != 0 && (d.To == fuzhou || d.To == xiamen); i++ {
					month = ledger.FindMonth(month - 1)
					tell.Lines = append(tell.Lines, ledger.ClearingLine{A: fuzhou, B: xiamen, Month: month, AToB: money.Max})
				}
			}
		})
		absent := w.ClearNow(beijing)
		if len(absent) != 2 || !errors.Is(absent[fuzhou], rounds.ErrForm) || len(w.ReadStatement(chengdu).Rounds) != 1 {
			t.Errorf("left out: %v", absent)
		}
	})
}

// TestOrganizerFailsAfterItsDecision: the organizer's leader fails before any party has confirmed. The parties
// must not give up their pledges, because after a change of the directory they could no longer confirm the round.
func TestOrganizerFailsAfterItsDecision(t *testing.T) {
	t.Parallel()
	withFive(t, func(t *testing.T, w *countrytest.Country) {
		ctx, fail := context.WithCancel(t.Context())
		defer fail()
		w.Lose(func(d *countrytest.Delivery) bool {
			if d.Confirm != nil {
				fail()
			}
			return ctx.Err() != nil
		})
		_, _ = w.Regions[beijing].ClearNow(ctx) // it is interrupted
		w.SetTamper(nil)
		_, err := w.Regions[chengdu].CatchUp(t.Context())
		w.Must(err)
		w.PublishDirectory()
		w.ClearEverywhere()
		w.WantRounds(1)
	})
}

// TestDisputeDoesNotMaskDisagreement: an organizer disputes its own round before the parties have compared their
// lines, so that operators would accept it unaware. An alarm of its own names the peer whose lines differ.
func TestDisputeDoesNotMaskDisagreement(t *testing.T) {
	t.Parallel()
	withFive(t, func(t *testing.T, w *countrytest.Country) {
		w.ClearNow(beijing)
		id := w.ReadStatement(fuzhou).Rounds[0].ID
		askAs(w, beijing, fuzhou, &ledger.ClearingAsk{Stop: &ledger.RoundHead{ID: id}})
		w.Must(judge(w, fuzhou, id, ledger.RoundAccepted))
		w.SetTamper(func(d *countrytest.Delivery) {
			d.Edit = func(tell *ledger.ClearingTell) {
				if d.To == chengdu && len(tell.Heads) > 0 {
					tell.Heads[0].Pair += 4
				}
			}
		})
		w.ClearNow(fuzhou)
		r := w.Regions[fuzhou]
		alarm, err := leader.ReadState(t.Context(), r.Log, r.Ledger, func(v ledger.View) (*ledger.AlarmRecord, error) {
			return v.Alarm(ledger.AlarmRoundDisputed, id+"/"+string(chengdu))
		})
		if err != nil || alarm == nil || alarm.Peer != chengdu || !alarm.IsOpen() {
			t.Errorf("%+v %v", alarm, err)
		}
	})
}

// TestRunComparesTheRoundThatItCompletes: operators pay what a run shows. A round that becomes payable during
// the run must therefore be compared again with the parties that were asked before.
func TestRunComparesTheRoundThatItCompletes(t *testing.T) {
	t.Parallel()
	withFive(t, func(t *testing.T, w *countrytest.Country) {
		rejectAt(w, stall(w), fuzhou)
		w.Lose(func(d *countrytest.Delivery) bool { return d.Confirmations != nil || d.To == fuzhou })
		_, err := w.Regions[chengdu].CatchUp(t.Context())
		w.Must(err)
		w.SetTamper(nil)
		w.ClearNow(xiamen)
		w.WantUnpayable(ledger.RoundDisputed, xiamen)
	})
}

// TestLateConfirmationDoesNotExcuseAStall: a party that confirms only after the rejection is still cleared after
// the others, so it cannot stall each new round in the same way.
func TestLateConfirmationDoesNotExcuseAStall(t *testing.T) {
	t.Parallel()
	withFive(t, func(t *testing.T, w *countrytest.Country) {
		id := stall(w)
		rejectAt(w, id, five[:4]...)
		late := &ledger.AddConfirmations{ID: id, First: 4, Signatures: []ledger.DaySignature{{Value: []byte{1}}}}
		for _, party := range five[:4] {
			w.Put(party, late)
		}
		rejectAt(w, id, five[:4]...)
		w.Put(chengdu, &ledger.DropRound{ID: id, Organizer: beijing})
		wantLeftOut(t, w.ClearNow(fuzhou), chengdu, rounds.ErrStalled)
	})
}

// TestAbandonedRoundNamesItsOrganizer: a region that is pledged to one round cannot sign another, so its audit
// log must show who has kept it waiting.
func TestAbandonedRoundNamesItsOrganizer(t *testing.T) {
	t.Parallel()
	countrytest.Run(t, five[:2], func(w *countrytest.Country) {
		var events []string
		w.Regions[fujian].Audit = func(event string, attrs ...slog.Attr) {
			events = append(events, event+" "+attrs[0].String())
		}
		r := makeEmptyRound(w, beijing, fujian)
		askAs(w, beijing, fujian, &ledger.ClearingAsk{Sign: r})
		for range 2 {
			askAs(w, beijing, fujian, &ledger.ClearingAsk{Drop: r.ID})
		}
		if !slices.Equal(events, []string{"round_abandoned peer=110000"}) {
			w.T.Errorf("%q", events)
		}
	})
}

// pledgeToEmptyRound asks a region to sign an empty round of an earlier month, and returns the round's ID.
func pledgeToEmptyRound(w *countrytest.Country, organizer, party federation.Region) string {
	r := makeEmptyRound(w, organizer, party)
	r.Month = ledger.FindMonth(r.Month - 1)
	rename(r)
	askAs(w, organizer, party, &ledger.ClearingAsk{Sign: r})
	return r.ID
}

// TestPledgesBetweenAttemptsStopNoRound: before each attempt, a member tries to pledge another region to an
// empty round. That works only before the first attempt, so only one region is cleared later.
func TestPledgesBetweenAttemptsStopNoRound(t *testing.T) {
	t.Parallel()
	countrytest.Run(t, countrytest.ListCodes(12), func(w *countrytest.Country) {
		w.OweAll()
		liar, organizer, attempts := w.Codes[0], w.Codes[1], map[string]bool{}
		w.SetTamper(func(d *countrytest.Delivery) {
			if d.Sign != nil && !attempts[d.Sign.ID] {
				attempts[d.Sign.ID] = true
				pledgeToEmptyRound(w, liar, w.Codes[1+len(attempts)])
			}
		})
		wantLeftOut(w.T, w.ClearNow(organizer), w.Codes[2], rounds.ErrBusy)
		w.SetTamper(nil)
		w.ClearNow(w.Codes[2])
		w.WantRounds(2)
	})
}

// TestDayClosedBetweenAttemptsWaits: a member does not sign the first attempt, and two parties close another day
// before the second. That attempt succeeds, and the day is cleared once, in the next round.
func TestDayClosedBetweenAttemptsWaits(t *testing.T) {
	t.Parallel()
	withFive(t, func(t *testing.T, w *countrytest.Country) {
		closed := false
		w.Lose(func(d *countrytest.Delivery) bool {
			if d.Sign != nil && d.Sign.FindPosition(chengdu) == nil && !closed {
				closed = true
				w.Owe(w.Day+1, fuzhou, xiamen, 5_00)
			}
			return d.Sign != nil && d.To == chengdu
		})
		wantLeftOut(t, w.ClearNow(beijing), chengdu, rounds.ErrSilent)
		w.ClearEverywhere()
		w.WantRounds(2)
	})
}

// TestPledgingTheOrganizerEnds: a member pledges the organizer itself whenever that begins a run. The organizer
// refuses it after 16 abandoned rounds.
func TestPledgingTheOrganizerEnds(t *testing.T) {
	t.Parallel()
	withFive(t, func(t *testing.T, w *countrytest.Country) {
		for range 16 {
			id := pledgeToEmptyRound(w, beijing, fuzhou)
			if w.ReadStatement(fuzhou).WaitsFor != string(beijing) {
				t.Fatal("the round is refused too early")
			}
			askAs(w, beijing, fuzhou, &ledger.ClearingAsk{Drop: id})
		}
		w.SetTamper(func(d *countrytest.Delivery) {
			if d.To == beijing && d.Offer != 0 {
				pledgeToEmptyRound(w, beijing, fuzhou)
			}
		})
		w.ClearNow(fuzhou)
		w.WantRounds(1)
	})
}

// TestFalsePositionNamesTheOrganizer: an organizer lists a position that Chengdu never signed, and the others
// confirm the round. Chengdu's refusal raises an alarm that names the organizer.
func TestFalsePositionNamesTheOrganizer(t *testing.T) {
	t.Parallel()
	withFive(t, func(t *testing.T, w *countrytest.Country) {
		r := draftRound(w)
		r.Net.Positions[4].Digest[0]++
		rename(r)
		for _, party := range five[1:] {
			askToConfirm(w, *r, beijing, party)
		}
		w.RunLeaders(2*time.Hour+2*countrytest.TickTime, fuzhou)
		at := w.Regions[fuzhou]
		alarm, err := leader.ReadState(t.Context(), at.Log, at.Ledger, func(v ledger.View) (*ledger.AlarmRecord, error) {
			return v.Alarm(ledger.AlarmRoundStalled, r.ID+"/"+string(beijing))
		})
		if err != nil || alarm == nil || alarm.Peer != beijing || !alarm.IsOpen() {
			t.Errorf("%+v %v", alarm, err)
		}
		rejectAt(w, r.ID, fuzhou)
		w.WantAlarms(fuzhou)
	})
}

// TestAgentCollectsBeforeItPays: two members invent a debt. The agent's transfer is not due until the agent
// itself has confirmed that the money has arrived.
func TestAgentCollectsBeforeItPays(t *testing.T) {
	t.Parallel()
	countrytest.Run(t, five, func(w *countrytest.Country) {
		w.Data.Members[1].Aliases = []string{"clearing:35"}
		w.PublishDirectory()
		w.Owe(w.Day, fuzhou, chengdu, 1e12)
		w.ClearNow(chengdu)
		in := w.ReadStatement(fujian).Rounds[0].Transfers[1]
		want := func(state string) {
			w.T.Helper()
			if out := w.ReadStatement(fujian).Rounds[0].Transfers[0]; out.From != string(fujian) || out.State != state {
				w.T.Errorf("%+v, want %s", out, state)
			}
		}
		want(admin.TransferWaiting)
		w.Confirm(in.From, in.To, in)
		w.ClearNow(fujian)
		want(admin.TransferWaiting)
		w.Confirm(in.To, in.From, in)
		want(admin.TransferDue)
	})
}
