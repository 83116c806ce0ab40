package rounds_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/consensus/consensustest"
	"gongji/federation"
	"gongji/federation/federationtest"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/settlement/clearing"
	"gongji/gateway/internal/settlement/rounds"
	"gongji/gateway/internal/simtest/countrytest"
	"gongji/gateway/internal/support/record"
)

// withFive runs a test with five regions that all owe each other.
func withFive(t *testing.T, test func(*testing.T, *countrytest.Country)) {
	t.Helper()
	countrytest.Run(t, five, func(w *countrytest.Country) {
		w.OweAll()
		test(w.T, w)
	})
}

func wantLeftOut(t *testing.T, absent rounds.Absent, region federation.Region, why error) {
	t.Helper()
	if len(absent) != 1 || !errors.Is(absent[region], why) {
		t.Fatalf("left out: %v, want only %s: %v", absent, region, why)
	}
}

// TestTransfersThroughProvinces: with an agent in the directory, a province's regions pay only that agent, even
// if it has no lines, and wait while it is absent. The statement has the gross amounts by province.
func TestTransfersThroughProvinces(t *testing.T) {
	t.Parallel()
	countrytest.Run(t, five, func(w *countrytest.Country) {
		w.Data.Members[1].Aliases = []string{"clearing:35"}
		w.PublishDirectory()
		w.Owe(w.Day, fuzhou, beijing, 10_00)
		w.Owe(w.Day, chengdu, xiamen, 3_00)
		w.Owe(w.Day, xiamen, fuzhou, 1_00)
		w.Lose(func(d *countrytest.Delivery) bool { return d.To == fujian })
		if absent := w.ClearNow(beijing); !errors.Is(absent[xiamen], rounds.ErrAgent) {
			w.T.Error(absent)
		}
		w.Data.Members[1].Aliases = nil
		w.PublishDirectory()
		direct := draftRound(w)
		w.Data.Members[1].Aliases = []string{"clearing:35"}
		w.PublishDirectory()
		if direct.At = time.Now(); askToConfirm(w, *direct, beijing, chengdu) != string(rounds.ErrForm) {
			w.T.Error("a round that bypasses the agent is confirmed")
		}
		w.ClearNow(beijing)
		w.WantRounds(1)
		var got []string
		s := w.ReadStatement(fuzhou)
		for _, x := range s.Rounds[0].Transfers {
			got = append(got, x.From+">"+x.To+" "+x.Amount)
		}
		want := []string{"350000>110000 7.00", "510100>110000 3.00", "350100>350000 9.00", "350000>350200 2.00"}
		if !slices.Equal(got, want) {
			w.T.Errorf("%q", got)
		}
		var file strings.Builder
		w.Must(clearing.WriteCSV(&file, s))
		for _, row := range []string{"350000,1.00,10.00,3.00,-7.00", "10.00,0.00,-10.00", "分省往来 by province"} {
			if !strings.Contains(strings.NewReplacer(`"`, "", "\t", "").Replace(file.String()), row) {
				w.T.Errorf("the file lacks %q:\n%s", row, file.String())
			}
		}
		if p := s.Rounds[0].PeerProvinces; len(p) != 2 || p[0].Sums.Payable != "10.00" || p[1].Sums.Receivable != "1.00" {
			w.T.Errorf("%+v", p)
		}
	})
}

// TestPartyIsClearedLater: a party that is silent or lies is named, the others are cleared, and it follows.
func TestPartyIsClearedLater(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		tamper func(*countrytest.Delivery)
		why    error
	}{
		"silent":        {func(d *countrytest.Delivery) { d.Lost = true }, rounds.ErrSilent},
		"does not sign": {func(d *countrytest.Delivery) { d.Lost = d.Sign != nil }, rounds.ErrSilent},
		"lies about its lines": {func(d *countrytest.Delivery) {
			d.Edit = func(tell *ledger.ClearingTell) {
				for i := range tell.Lines {
					tell.Lines[i].AToB++
				}
			}
		}, rounds.ErrDiffers},
		"floods its offer": {func(d *countrytest.Delivery) {
			d.Edit = func(tell *ledger.ClearingTell) {
				for i, month := 0, d.Offer; i < 300 && d.Offer != 0; i++ {
					month = ledger.FindMonth(month - 1)
					tell.Lines = append(tell.Lines, ledger.ClearingLine{A: fuzhou, B: xiamen, Month: month, BToA: 1})
				}
			}
		}, rounds.ErrDiffers},
		"signs another net": {func(d *countrytest.Delivery) {
			d.Edit = func(tell *ledger.ClearingTell) {
				tell.Signature.Value = countrytest.SignCheaply([]byte(tell.Signature.KeyID), []byte("350100 owes 0"))
			}
		}, rounds.ErrSignature},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withFive(t, func(t *testing.T, w *countrytest.Country) {
				w.SetTamper(func(d *countrytest.Delivery) {
					if d.To == fuzhou {
						c.tamper(d)
					}
				})
				wantLeftOut(t, w.ClearNow(beijing), fuzhou, c.why)
				if s := w.ReadStatement(chengdu); len(s.Rounds) != 1 || len(s.Uncleared) != 1 {
					t.Fatalf("%+v", s)
				}
				w.ClearEverywhere()
				w.WantRounds(2)
			})
		})
	}
}

// TestAbsentOrganizerIsReplaced: wherever the organizer stops, the other leaders clear without operators.
func TestAbsentOrganizerIsReplaced(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		lose   func(*countrytest.Delivery) bool
		rounds int
	}{
		"from the start": {func(*countrytest.Delivery) bool { return true }, 2},
		"after the pledge": {func(d *countrytest.Delivery) bool {
			return d.Sign != nil && (d.To == chengdu || d.Sign.FindPosition(chengdu) == nil) || d.Drop != ""
		}, 2},
		"after one confirmation": {
			func(d *countrytest.Delivery) bool {
				return d.Confirm != nil && d.To != xiamen || d.Confirmations != nil
			}, 1,
		},
		"with all confirmations": {func(d *countrytest.Delivery) bool { return d.Confirmations != nil }, 1},
		"after telling one":      {func(d *countrytest.Delivery) bool { return d.Confirmations != nil && d.To != xiamen }, 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withFive(t, func(t *testing.T, w *countrytest.Country) {
				w.Lose(c.lose)
				w.ClearNow(beijing)
				w.Lose(func(d *countrytest.Delivery) bool { return d.To == beijing })
				w.RunLeaders(2*time.Hour, five[1:]...)
				for _, code := range five[1:] {
					if s := w.ReadStatement(code); len(s.Rounds) != 1 || len(s.Uncleared) != c.rounds-1 {
						t.Fatalf("%+v", s)
					}
				}
				w.ClearEverywhere()
				w.WantRounds(c.rounds)
			})
		})
	}
}

// stall leaves a round without Chengdu's confirmation until its alarm fires.
func stall(w *countrytest.Country) string {
	w.T.Helper()
	w.Lose(func(d *countrytest.Delivery) bool { return d.To == chengdu && d.Confirm != nil })
	wantLeftOut(w.T, w.ClearNow(beijing), chengdu, rounds.ErrSilent)
	r := w.WantUnpayable(ledger.RoundUnconfirmed, five[:4]...)
	if err := judge(w, fuzhou, r.ID, ledger.RoundRejected); !errors.Is(err, rounds.ErrUnconfirmed) ||
		!slices.Equal(r.Missing, []string{string(chengdu)}) {
		w.T.Fatal(err, r.Missing)
	}
	w.WantAlarms(fuzhou)
	askAs(w, beijing, fuzhou, &ledger.ClearingAsk{Drop: r.ID})
	countrytest.PassTime(25 * time.Hour)
	w.RunLeaders(countrytest.TickTime, five[:4]...)
	w.WantUnpayable(ledger.RoundUnconfirmed, five[:4]...)
	w.WantAlarms(fuzhou, ledger.AlarmRoundStalled)
	if err := judge(w, fuzhou, r.ID, ledger.RoundAccepted); !errors.Is(err, rounds.ErrUnconfirmed) {
		w.T.Fatal(err)
	}
	return r.ID
}

func askAs(w *countrytest.Country, from, to federation.Region, ask *ledger.ClearingAsk) *ledger.ClearingTell {
	w.T.Helper()
	tell := new(ledger.ClearingTell)
	data, err := w.Regions[to].Answer(w.T.Context(), from, record.Encode(ask))
	w.Must(errors.Join(err, record.Decode(data, tell)))
	return tell
}

func rejectAt(w *countrytest.Country, id string, codes ...federation.Region) {
	w.T.Helper()
	for _, code := range codes {
		w.Must(judge(w, code, id, ledger.RoundRejected))
	}
}

// TestStalledRound: a round that lacks a confirmation is neither paid nor dropped, and raises an alarm.
func TestStalledRound(t *testing.T) {
	t.Parallel()
	t.Run("the party returns after a key change", func(t *testing.T) {
		t.Parallel()
		withFive(t, func(_ *testing.T, w *countrytest.Country) {
			stall(w)
			replaceKey(w, 4)
			w.SetTamper(nil)
			w.RunLeaders(countrytest.TickTime, chengdu)
			w.WantRounds(1)
			w.WantAlarms(fuzhou)
		})
	})
	t.Run("operators reject it", func(t *testing.T) {
		t.Parallel()
		withFive(t, func(t *testing.T, w *countrytest.Country) {
			rejectAt(w, stall(w), five[:4]...)
			w.WantAlarms(fuzhou)
			w.ClearNow(chengdu)
			w.WantRounds(1)
			if s := w.ReadStatement(fuzhou); len(s.DoNotPay) != 1 {
				t.Errorf("%+v", s)
			}
		})
	})
	t.Run("the party cannot stall the next round", func(t *testing.T) {
		t.Parallel()
		withFive(t, func(t *testing.T, w *countrytest.Country) {
			rejectAt(w, stall(w), five[:4]...)
			w.Must(w.Try(chengdu, &ledger.DropRound{ID: w.ReadStatement(fuzhou).DoNotPay[0].ID, Organizer: beijing}))
			wantLeftOut(t, w.ClearNow(fuzhou), chengdu, rounds.ErrStalled)
			w.ClearEverywhere()
			w.WantRounds(2)
		})
	})
	t.Run("it completes after one party has rejected it", func(t *testing.T) {
		t.Parallel()
		withFive(t, func(_ *testing.T, w *countrytest.Country) {
			id := stall(w)
			rejectAt(w, id, fuzhou)
			w.SetTamper(nil)
			w.RunLeaders(2*countrytest.TickTime, five...)
			w.WantUnpayable(ledger.RoundDropped, fuzhou)
			w.WantUnpayable(ledger.RoundDisputed, beijing, fujian, xiamen, chengdu)
			w.WantAlarms(xiamen, ledger.AlarmRoundDisputed)
			for _, code := range five {
				w.Must(judge(w, code, id, ledger.RoundAccepted))
			}
			w.ClearEverywhere()
			w.WantRounds(1)
		})
	})
}

// rename gives a changed round its ID, and returns the text behind it.
func rename(r *ledger.Round) []byte {
	month := r.Month.String()[:7]
	text := fmt.Appendf(nil, "gongji clearing 2\nmonth %s organizer %s at %s fewest %t\n", month, r.Organizer,
		r.At.UTC().Format(time.RFC3339Nano), r.Fewest)
	for _, p := range r.Net.Positions {
		text = fmt.Appendf(text, "%s owes %d is owed %d in its province %d and %d agent %t lines %x\n", p.Region,
			p.Payable.Fen(), p.Receivable.Fen(), p.LocalPayable.Fen(), p.LocalReceivable.Fen(), p.Agent, p.Digest)
	}
	text = fmt.Appendf(text, "pair by pair %d transfers of %d\n", r.Net.PairTransfers, r.Net.PairAmount.Fen())
	for _, t := range r.Transfers {
		text = fmt.Appendf(text, "%s pays %s %d\n", t.From, t.To, t.Amount.Fen())
	}
	sum := federationtest.Hash(text)
	r.ID = fmt.Sprintf("%s-%x", month, sum[:12])
	return text
}

// draftRound returns the round that Beijing would organize. No region is pledged to it.
func draftRound(w *countrytest.Country) *ledger.Round {
	var draft *ledger.Round
	w.Lose(func(d *countrytest.Delivery) bool {
		if d.Sign != nil {
			draft = d.Sign
		}
		return d.Sign != nil
	})
	w.ClearNow(beijing)
	w.SetTamper(nil)
	return draft
}

// askToConfirm sends a party a round with the confirmation of a signer, and returns the refusal.
func askToConfirm(w *countrytest.Country, r ledger.Round, signer, party federation.Region) string {
	digest := federationtest.Hash(rename(&r))
	id, value, err := w.Sealers[signer].Sign(fmt.Appendf(nil, "gongji round confirmed 1\nround %s\ndigest %x\n", r.ID,
		digest))
	w.Must(err)
	r.Signatures = []ledger.DaySignature{{KeyID: id, At: time.Now(), Value: value}}
	return askAs(w, signer, party, &ledger.ClearingAsk{Confirm: &r}).Refusal
}

// TestAlteredRoundIsRefused: a party neither signs nor confirms a round that an organizer has changed.
func TestAlteredRoundIsRefused(t *testing.T) {
	t.Parallel()
	countrytest.Run(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, fuzhou, beijing, 10_00)
		w.Owe(w.Day, fuzhou, chengdu, 5_00)
		draft := record.Encode(draftRound(w))
		for name, c := range map[string]struct {
			alter func(r *ledger.Round, p []ledger.ClearingPosition)
			want  rounds.Error
		}{
			"nets that do not sum to zero": {func(_ *ledger.Round, p []ledger.ClearingPosition) { p[0].Receivable++ }, "form"},
			"a larger net": {func(r *ledger.Round, p []ledger.ClearingPosition) {
				p[0].Receivable, p[1].Payable, r.Transfers[0].Amount = 11_00, 16_00, 11_00
			}, "differs"},
			"another payee": {func(r *ledger.Round, _ []ledger.ClearingPosition) { r.Transfers[1].To = beijing }, "form"},
			"an omitted party whose money the organizer takes": {func(r *ledger.Round, p []ledger.ClearingPosition) {
				r.Net.Positions, r.Transfers = p[:2], r.Transfers[:1]
				p[0].Receivable, r.Transfers[0].Amount = 15_00, 15_00
			}, "differs"},
			"an agent that the federation has not chosen": {
				func(_ *ledger.Round, p []ledger.ClearingPosition) { p[0].Agent = true }, "form",
			},
			"no organizer": {func(r *ledger.Round, p []ledger.ClearingPosition) { r.Net.Positions = p[1:] }, "form"},
		} {
			var r ledger.Round
			w.Must(record.Decode(draft, &r))
			c.alter(&r, r.Net.Positions)
			rename(&r)
			signing := askAs(w, beijing, fuzhou, &ledger.ClearingAsk{Sign: &r}).Refusal
			if confirming := askToConfirm(w, r, beijing, fuzhou); signing != string(c.want) || confirming != signing {
				w.T.Errorf("%s: refused as %q and %q", name, signing, confirming)
			}
		}
		var r ledger.Round
		if w.Must(record.Decode(draft, &r)); askToConfirm(w, r, chengdu, fuzhou) != string(rounds.ErrSignature) {
			w.T.Error("a round is confirmed that its organizer has not confirmed")
		}
		w.ClearEverywhere()
		w.WantRounds(1)
	})
}

// TestTwoRoundsForTheSameLines: a party confirms only one of two rounds. If the parties confirm different ones,
// nobody pays, and all raise an alarm.
func TestTwoRoundsForTheSameLines(t *testing.T) {
	t.Parallel()
	withFive(t, func(t *testing.T, w *countrytest.Country) {
		drafts := []ledger.Round{*draftRound(w), *draftRound(w)}
		for i, party := range five[1:] {
			first, second := askToConfirm(w, drafts[i%2], beijing, party), askToConfirm(w, drafts[1-i%2], beijing, party)
			if first != "" || second != string(rounds.ErrDiffers) {
				t.Fatalf("%s refuses %q and %q", party, first, second)
			}
		}
		w.Lose(func(d *countrytest.Delivery) bool { return d.To == beijing })
		w.RunLeaders(2*time.Hour+countrytest.TickTime, five[1:]...)
		for _, party := range five[1:] {
			w.WantAlarms(party, ledger.AlarmRoundStalled)
			rejectAt(w, w.WantUnpayable(ledger.RoundUnconfirmed, party).ID, party)
		}
		w.ClearEverywhere()
		w.WantRounds(1)
	})
}

// TestHiddenDisagreementStopsTheRound: Chengdu has lost a day that Fuzhou owes it. The organizer hides that, and
// claims the money for itself. The two find it when they compare, and all parties stop the round.
func TestHiddenDisagreementStopsTheRound(t *testing.T) {
	t.Parallel()
	countrytest.Run(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, chengdu, xiamen, 1_00)
		w.Owe(w.Day, fuzhou, beijing, 10_00)
		backup, without := w.Regions[chengdu].Group.Backup(), draftRound(w)
		w.Owe(w.Day, fuzhou, chengdu, 5_00)
		r := draftRound(w)
		w.Start(chengdu, backup)
		r.Net.Positions[0].Receivable, r.Net.Positions[3] = 15_00, without.Net.Positions[3]
		r.Transfers = []ledger.Transfer{{From: fuzhou, To: beijing, Amount: 15_00}, {From: chengdu, To: xiamen, Amount: 1_00}}
		honest := []federation.Region{fuzhou, xiamen, chengdu}
		for _, party := range honest {
			if refusal := askToConfirm(w, *r, beijing, party); refusal != "" {
				w.T.Fatal(party, refusal)
			}
		}
		w.Lose(func(d *countrytest.Delivery) bool { return d.To == beijing })
		w.RunLeaders(2*countrytest.TickTime, honest...)
		w.WantUnpayable(ledger.RoundDisputed, honest...)
		w.WantAlarms(fuzhou, ledger.AlarmRoundDisputed)
	})
}

// replaceKey revokes a member's signing key and gives it a new one.
func replaceKey(w *countrytest.Country, member int) {
	m := &w.Data.Members[member]
	m.Keys[0].Revoked = true
	m.Keys = append(m.Keys, w.MakeKey(m.Code))
	w.PublishDirectory()
}

// TestRestoredPartyTakesTheRoundBack: whatever a restore has lost, nothing is cleared twice.
func TestRestoredPartyTakesTheRoundBack(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"round", "days", "round of two", "revoked key", "own revoked key"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			countrytest.Run(t, five, func(w *countrytest.Country) {
				backups := map[federation.Region]consensustest.Backup{fuzhou: w.Regions[fuzhou].Group.Backup()}
				if w.OweAll(); name != "days" {
					backups[fuzhou] = w.Regions[fuzhou].Group.Backup()
				}
				if name == "round of two" {
					backups[xiamen] = w.Regions[xiamen].Group.Backup()
				}
				w.ClearNow(beijing)
				id := w.ReadStatement(beijing).Rounds[0].ID
				for code, backup := range backups {
					w.Start(code, backup)
				}
				if member, revokes := map[string]int{"revoked key": 0, "own revoked key": 2}[name]; revokes {
					replaceKey(w, member)
				}
				w.ClearEverywhere()
				switch name {
				case "own revoked key":
					w.WantAlarms(fuzhou, ledger.AlarmRoundUnverified)
					w.Must(judge(w, fuzhou, id, ledger.RoundAccepted))
				case "days": // they are open again until they have been compared
					if s := w.ReadStatement(fuzhou); len(s.Rounds) != 1 || len(s.Uncleared) != 4 || s.Uncleared[0].Open == nil {
						w.T.Fatalf("%+v", s)
					}
					return
				}
				w.WantRounds(1)
			})
		})
	}
}

// TestPairThatLostItsLine: both regions of a pair lose a round and their day. They clear nothing until they have
// closed the day again, and then only the difference.
func TestPairThatLostItsLine(t *testing.T) {
	t.Parallel()
	countrytest.Run(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, fuzhou, beijing, 1_00)
		backups := []consensustest.Backup{w.Regions[fuzhou].Group.Backup(), w.Regions[xiamen].Group.Backup()}
		w.Owe(w.Day, fuzhou, xiamen, 10_00)
		w.ClearNow(beijing)
		w.Start(fuzhou, backups[0])
		w.Start(xiamen, backups[1])
		w.Owed[fuzhou], w.Owed[xiamen] = -1_00, 0
		w.ClearEverywhere()
		r := w.WantUnpayable(ledger.RoundUnverified, fuzhou, xiamen)
		if w.WantAlarms(fuzhou, ledger.AlarmRoundUnverified); judge(w, fuzhou, r.ID, ledger.RoundAccepted) == nil {
			w.T.Error("a round is accepted without its lines")
		}
		w.Owe(w.Day, fuzhou, xiamen, 8_00)
		if offer := askAs(w, chengdu, fuzhou,
			&ledger.ClearingAsk{Offer: ledger.FindMonth(w.Day), Page: 1}); offer.Lines != nil {
			w.T.Errorf("%+v", offer.Lines)
		}
		w.ClearEverywhere()
		w.WantRounds(2)
		w.WantAlarms(fuzhou)
	})
}

// TestPartyWithoutInboxIsClearedLater: the lines of a region without an inbox hold up nobody else, and are
// cleared once it has one.
func TestPartyWithoutInboxIsClearedLater(t *testing.T) {
	t.Parallel()
	withFive(t, func(t *testing.T, w *countrytest.Country) {
		w.Data.Members[4].Protocol = 4
		w.PublishDirectory()
		if absent := w.ClearNow(beijing); len(absent) != 1 || !errors.Is(absent[chengdu], rounds.ErrRemoved) {
			t.Error(absent)
		}
		w.Data.Members[4].Protocol = federation.ProtocolInbox
		w.PublishDirectory()
		if absent := w.ClearNow(fuzhou); len(absent) > 0 {
			t.Error(absent)
		}
		w.WantRounds(2)
	})
}

func judge(w *countrytest.Country, at federation.Region, id, why string) error {
	c, err := w.Regions[at].PlanVerdict(w.T.Context(), id, why)
	if err != nil {
		return err
	}
	return w.Try(at, c)
}
