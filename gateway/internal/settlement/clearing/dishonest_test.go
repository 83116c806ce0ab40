package clearing_test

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
	"gongji/gateway/internal/settlement/clearing"
	"gongji/gateway/internal/settlement/rounds"
)

// makeEmptyRound returns a round without lines. The first of its sorted parties organizes it.
func (w *country) makeEmptyRound(parties ...federation.Region) *ledger.Round {
	r := &ledger.Round{Month: ledger.FindMonth(w.day), Organizer: parties[0], At: time.Now(), Net: new(ledger.NetRound)}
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
	withFive(t, func(t *testing.T, w *country) {
		stored := 0
		for range 100 {
			passTime(time.Millisecond)
			r := w.makeEmptyRound(beijing, fujian)
			r.Month = ledger.FindMonth(r.Month - 1)
			if w.askToConfirm(*r, beijing, fujian) == "" {
				stored++
			}
		}
		if stored != 64 {
			t.Errorf("%d rounds are stored", stored)
		}
		w.clearNow(fuzhou)
		w.wantRounds(1)
	})
}

// TestForgedCopyDoesNotStallTheRound: a party shows another one the round with signatures of unknown keys,
// before that one has confirmed it. The genuine round replaces the copy.
func TestForgedCopyDoesNotStallTheRound(t *testing.T) {
	t.Parallel()
	withFive(t, func(_ *testing.T, w *country) {
		r := w.draftRound()
		forged := slices.Repeat([]ledger.DaySignature{{KeyID: "unknown", At: time.Now(), Value: []byte{1}}}, len(five))
		w.setTamper(func(d *delivery) {
			if d.to == xiamen {
				d.edit = func(tell *ledger.ClearingTell) {
					*tell = ledger.ClearingTell{Heads: []ledger.RoundHead{{ID: r.ID, Pair: 2}}, Round: r, Confirmations: forged}
				}
			}
		})
		_, err := w.regions[chengdu].CatchUp(w.t.Context())
		w.must(err)
		w.wantUnpayable(ledger.RoundUnverified, chengdu)
		w.setTamper(nil)
		if refusal := w.askToConfirm(*r, beijing, chengdu); refusal != "" {
			w.t.Fatalf("the genuine round is refused as %q", refusal)
		}
		w.clearNow(chengdu)
		w.clearEverywhere()
		w.wantRounds(1)
		w.wantAlarms(chengdu)
	})
}

// TestInventedAmountsBlockNobody: two regions agree on amounts that no round can hold. Only they are left out.
func TestInventedAmountsBlockNobody(t *testing.T) {
	t.Parallel()
	withFive(t, func(t *testing.T, w *country) {
		w.setTamper(func(d *delivery) {
			d.edit = func(tell *ledger.ClearingTell) {
				for i, month := 0, d.Offer; i < 9 && d.Page == 1 && d.Offer != 0 && (d.to == fuzhou || d.to == xiamen); i++ {
					month = ledger.FindMonth(month - 1)
					tell.Lines = append(tell.Lines, ledger.ClearingLine{A: fuzhou, B: xiamen, Month: month, AToB: money.Max})
				}
			}
		})
		absent := w.clearNow(beijing)
		if len(absent) != 2 || !errors.Is(absent[fuzhou], clearing.ErrForm) || len(w.readStatement(chengdu).Rounds) != 1 {
			t.Errorf("left out: %v", absent)
		}
	})
}

// TestOrganizerFailsAfterItsDecision: the organizer's leader fails before any party has confirmed. The parties
// must not give up their pledges, because after a change of the directory they could no longer confirm the round.
func TestOrganizerFailsAfterItsDecision(t *testing.T) {
	t.Parallel()
	withFive(t, func(t *testing.T, w *country) {
		ctx, fail := context.WithCancel(t.Context())
		defer fail()
		w.lose(func(d *delivery) bool {
			if d.Confirm != nil {
				fail()
			}
			return ctx.Err() != nil
		})
		_, _ = w.regions[beijing].ClearNow(ctx) // it is interrupted
		w.setTamper(nil)
		_, err := w.regions[chengdu].CatchUp(t.Context())
		w.must(err)
		w.publishDirectory()
		w.clearEverywhere()
		w.wantRounds(1)
	})
}

// TestDisputeDoesNotMaskDisagreement: an organizer disputes its own round before the parties have compared their
// lines, so that operators would accept it unaware. An alarm of its own names the peer whose lines differ.
func TestDisputeDoesNotMaskDisagreement(t *testing.T) {
	t.Parallel()
	withFive(t, func(t *testing.T, w *country) {
		w.clearNow(beijing)
		id := w.readStatement(fuzhou).Rounds[0].ID
		w.askAs(beijing, fuzhou, &ledger.ClearingAsk{Stop: &ledger.RoundHead{ID: id}})
		w.must(w.judge(fuzhou, id, ledger.RoundAccepted))
		w.setTamper(func(d *delivery) {
			d.edit = func(tell *ledger.ClearingTell) {
				if d.to == chengdu && len(tell.Heads) > 0 {
					tell.Heads[0].Pair += 4
				}
			}
		})
		w.clearNow(fuzhou)
		r := w.regions[fuzhou]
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
	withFive(t, func(t *testing.T, w *country) {
		w.rejectAt(w.stall(), fuzhou)
		w.lose(func(d *delivery) bool { return d.Confirmations != nil || d.to == fuzhou })
		_, err := w.regions[chengdu].CatchUp(t.Context())
		w.must(err)
		w.setTamper(nil)
		w.clearNow(xiamen)
		w.wantUnpayable(ledger.RoundDisputed, xiamen)
	})
}

// TestLateConfirmationDoesNotExcuseAStall: a party that confirms only after the rejection is still cleared after
// the others, so it cannot stall each new round in the same way.
func TestLateConfirmationDoesNotExcuseAStall(t *testing.T) {
	t.Parallel()
	withFive(t, func(t *testing.T, w *country) {
		id := w.stall()
		w.rejectAt(id, five[:4]...)
		late := &ledger.AddConfirmations{ID: id, First: 4, Signatures: []ledger.DaySignature{{Value: []byte{1}}}}
		for _, party := range five[:4] {
			w.put(party, late)
		}
		w.rejectAt(id, five[:4]...)
		w.put(chengdu, &ledger.DropRound{ID: id, Organizer: beijing})
		wantLeftOut(t, w.clearNow(fuzhou), chengdu, rounds.ErrStalled)
	})
}

// TestAbandonedRoundNamesItsOrganizer: a region that is pledged to one round cannot sign another, so its audit
// log must show who has kept it waiting.
func TestAbandonedRoundNamesItsOrganizer(t *testing.T) {
	t.Parallel()
	withCountry(t, five[:2], func(w *country) {
		var events []string
		w.regions[fujian].Audit = func(event string, attrs ...slog.Attr) {
			events = append(events, event+" "+attrs[0].String())
		}
		r := w.makeEmptyRound(beijing, fujian)
		w.askAs(beijing, fujian, &ledger.ClearingAsk{Sign: r})
		for range 2 {
			w.askAs(beijing, fujian, &ledger.ClearingAsk{Drop: r.ID})
		}
		if !slices.Equal(events, []string{"round_abandoned peer=110000"}) {
			w.t.Errorf("%q", events)
		}
	})
}

// pledgeToEmptyRound asks a region to sign an empty round of an earlier month, and returns the round's ID.
func (w *country) pledgeToEmptyRound(organizer, party federation.Region) string {
	r := w.makeEmptyRound(organizer, party)
	r.Month = ledger.FindMonth(r.Month - 1)
	rename(r)
	w.askAs(organizer, party, &ledger.ClearingAsk{Sign: r})
	return r.ID
}

// TestPledgesBetweenAttemptsStopNoRound: before each attempt, a member tries to pledge another region to an
// empty round. That works only before the first attempt, so only one region is cleared later.
func TestPledgesBetweenAttemptsStopNoRound(t *testing.T) {
	t.Parallel()
	withCountry(t, listCodes(12), func(w *country) {
		w.oweAll()
		liar, organizer, attempts := w.codes[0], w.codes[1], map[string]bool{}
		w.setTamper(func(d *delivery) {
			if d.Sign != nil && !attempts[d.Sign.ID] {
				attempts[d.Sign.ID] = true
				w.pledgeToEmptyRound(liar, w.codes[1+len(attempts)])
			}
		})
		wantLeftOut(w.t, w.clearNow(organizer), w.codes[2], clearing.ErrBusy)
		w.setTamper(nil)
		w.clearNow(w.codes[2])
		w.wantRounds(2)
	})
}

// TestDayClosedBetweenAttemptsWaits: a member does not sign the first attempt, and two parties close another day
// before the second. That attempt succeeds, and the day is cleared once, in the next round.
func TestDayClosedBetweenAttemptsWaits(t *testing.T) {
	t.Parallel()
	withFive(t, func(t *testing.T, w *country) {
		closed := false
		w.lose(func(d *delivery) bool {
			if d.Sign != nil && d.Sign.FindPosition(chengdu) == nil && !closed {
				closed = true
				w.owe(w.day+1, fuzhou, xiamen, 5_00)
			}
			return d.Sign != nil && d.to == chengdu
		})
		wantLeftOut(t, w.clearNow(beijing), chengdu, clearing.ErrSilent)
		w.clearEverywhere()
		w.wantRounds(2)
	})
}

// TestPledgingTheOrganizerEnds: a member pledges the organizer itself whenever that begins a run. The organizer
// refuses it after 16 abandoned rounds.
func TestPledgingTheOrganizerEnds(t *testing.T) {
	t.Parallel()
	withFive(t, func(t *testing.T, w *country) {
		for range 16 {
			id := w.pledgeToEmptyRound(beijing, fuzhou)
			if w.readStatement(fuzhou).WaitsFor != string(beijing) {
				t.Fatal("the round is refused too early")
			}
			w.askAs(beijing, fuzhou, &ledger.ClearingAsk{Drop: id})
		}
		w.setTamper(func(d *delivery) {
			if d.to == beijing && d.Offer != 0 {
				w.pledgeToEmptyRound(beijing, fuzhou)
			}
		})
		w.clearNow(fuzhou)
		w.wantRounds(1)
	})
}

// TestFalsePositionNamesTheOrganizer: an organizer lists a position that Chengdu never signed, and the others
// confirm the round. Chengdu's refusal raises an alarm that names the organizer.
func TestFalsePositionNamesTheOrganizer(t *testing.T) {
	t.Parallel()
	withFive(t, func(t *testing.T, w *country) {
		r := w.draftRound()
		r.Net.Positions[4].Digest[0]++
		rename(r)
		for _, party := range five[1:] {
			w.askToConfirm(*r, beijing, party)
		}
		w.runLeaders(2*time.Hour+2*tickTime, fuzhou)
		at := w.regions[fuzhou]
		alarm, err := leader.ReadState(t.Context(), at.Log, at.Ledger, func(v ledger.View) (*ledger.AlarmRecord, error) {
			return v.Alarm(ledger.AlarmRoundStalled, r.ID+"/"+string(beijing))
		})
		if err != nil || alarm == nil || alarm.Peer != beijing || !alarm.IsOpen() {
			t.Errorf("%+v %v", alarm, err)
		}
		w.rejectAt(r.ID, fuzhou)
		w.wantAlarms(fuzhou)
	})
}

// TestAgentCollectsBeforeItPays: two members invent a debt. The agent's transfer is not due until the agent
// itself has confirmed that the money has arrived.
func TestAgentCollectsBeforeItPays(t *testing.T) {
	t.Parallel()
	withCountry(t, five, func(w *country) {
		w.data.Members[1].Aliases = []string{"clearing:35"}
		w.publishDirectory()
		w.owe(w.day, fuzhou, chengdu, 1e12)
		w.clearNow(chengdu)
		in := w.readStatement(fujian).Rounds[0].Transfers[1]
		want := func(state string) {
			w.t.Helper()
			if out := w.readStatement(fujian).Rounds[0].Transfers[0]; out.From != string(fujian) || out.State != state {
				w.t.Errorf("%+v, want %s", out, state)
			}
		}
		want(admin.TransferWaiting)
		w.confirm(in.From, in.To, in)
		w.clearNow(fujian)
		want(admin.TransferWaiting)
		w.confirm(in.To, in.From, in)
		want(admin.TransferDue)
	})
}
