package clearing_test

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
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/settlement/clearing"
	"gongji/gateway/internal/settlement/rounds"
	"gongji/gateway/internal/support/record"
)

const (
	beijing  federation.Region = "110000"
	fujian   federation.Region = "350000"
	fuzhou   federation.Region = "350100"
	xiamen   federation.Region = "350200"
	chengdu  federation.Region = "510100"
	tickTime                   = 11 * time.Minute
)

var five = []federation.Region{beijing, fujian, fuzhou, xiamen, chengdu}

func listCodes(n int) []federation.Region {
	var codes []federation.Region
	for i := range n {
		codes = append(codes, federation.Region(fmt.Sprintf("%02d%02d00", 11+i/13, 1+i%13)))
	}
	return codes
}

// oweAll gives every pair of regions a closed day.
func (w *country) oweAll() {
	for i, home := range w.codes {
		for j, origin := range w.codes[:i] {
			w.owe(w.day, home, origin, money.Amount(100*i*i+7*j+1))
		}
	}
}

// withFive runs a test with five regions that all owe each other.
func withFive(t *testing.T, test func(*testing.T, *country)) {
	t.Helper()
	withCountry(t, five, func(w *country) {
		w.oweAll()
		test(w.t, w)
	})
}

func (w *country) lose(matches func(*delivery) bool) {
	w.setTamper(func(d *delivery) { d.lost = matches(d) })
}

func (w *country) clearEverywhere() {
	w.t.Helper()
	w.setTamper(nil)
	for _, code := range w.codes {
		w.clearNow(code)
	}
}

func (w *country) wantRounds(want int) {
	w.t.Helper()
	if got, _ := w.wantSettled(); got != want {
		w.t.Fatalf("%d rounds, want %d", got, want)
	}
}

func wantLeftOut(t *testing.T, absent clearing.Absent, region federation.Region, why error) {
	t.Helper()
	if len(absent) != 1 || !errors.Is(absent[region], why) {
		t.Fatalf("left out: %v, want only %s: %v", absent, region, why)
	}
}

// TestTransfersThroughProvinces: with an agent in the directory, a province's regions pay only that agent, even
// if it has no lines, and wait while it is absent. The statement has the gross amounts by province.
func TestTransfersThroughProvinces(t *testing.T) {
	t.Parallel()
	withCountry(t, five, func(w *country) {
		w.data.Members[1].Aliases = []string{"clearing:35"}
		w.publishDirectory()
		w.owe(w.day, fuzhou, beijing, 10_00)
		w.owe(w.day, chengdu, xiamen, 3_00)
		w.owe(w.day, xiamen, fuzhou, 1_00)
		w.lose(func(d *delivery) bool { return d.to == fujian })
		if absent := w.clearNow(beijing); !errors.Is(absent[xiamen], rounds.ErrAgent) {
			w.t.Error(absent)
		}
		w.data.Members[1].Aliases = nil
		w.publishDirectory()
		direct := w.draftRound()
		w.data.Members[1].Aliases = []string{"clearing:35"}
		w.publishDirectory()
		if direct.At = time.Now(); w.askToConfirm(*direct, beijing, chengdu) != string(clearing.ErrForm) {
			w.t.Error("a round that bypasses the agent is confirmed")
		}
		w.clearNow(beijing)
		w.wantRounds(1)
		var got []string
		s := w.readStatement(fuzhou)
		for _, x := range s.Rounds[0].Transfers {
			got = append(got, x.From+">"+x.To+" "+x.Amount)
		}
		want := []string{"350000>110000 7.00", "510100>110000 3.00", "350100>350000 9.00", "350000>350200 2.00"}
		if !slices.Equal(got, want) {
			w.t.Errorf("%q", got)
		}
		var file strings.Builder
		w.must(clearing.WriteCSV(&file, s))
		for _, row := range []string{"350000,1.00,10.00,3.00,-7.00", "10.00,0.00,-10.00", "分省往来 by province"} {
			if !strings.Contains(strings.NewReplacer(`"`, "", "\t", "").Replace(file.String()), row) {
				w.t.Errorf("the file lacks %q:\n%s", row, file.String())
			}
		}
		if p := s.Rounds[0].PeerProvinces; len(p) != 2 || p[0].Sums.Payable != "10.00" || p[1].Sums.Receivable != "1.00" {
			w.t.Errorf("%+v", p)
		}
	})
}

// TestPartyIsClearedLater: a party that is silent or lies is named, the others are cleared, and it follows.
func TestPartyIsClearedLater(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		tamper func(*delivery)
		why    error
	}{
		"silent":        {func(d *delivery) { d.lost = true }, clearing.ErrSilent},
		"does not sign": {func(d *delivery) { d.lost = d.Sign != nil }, clearing.ErrSilent},
		"lies about its lines": {func(d *delivery) {
			d.edit = func(tell *ledger.ClearingTell) {
				for i := range tell.Lines {
					tell.Lines[i].AToB++
				}
			}
		}, rounds.ErrDiffers},
		"floods its offer": {func(d *delivery) {
			d.edit = func(tell *ledger.ClearingTell) {
				for i, month := 0, d.Offer; i < 300 && d.Offer != 0; i++ {
					month = ledger.FindMonth(month - 1)
					tell.Lines = append(tell.Lines, ledger.ClearingLine{A: fuzhou, B: xiamen, Month: month, BToA: 1})
				}
			}
		}, rounds.ErrDiffers},
		"signs another net": {func(d *delivery) {
			d.edit = func(tell *ledger.ClearingTell) {
				tell.Signature.Value = signCheaply([]byte(tell.Signature.KeyID), []byte("350100 owes 0"))
			}
		}, clearing.ErrSignature},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withFive(t, func(t *testing.T, w *country) {
				w.setTamper(func(d *delivery) {
					if d.to == fuzhou {
						c.tamper(d)
					}
				})
				wantLeftOut(t, w.clearNow(beijing), fuzhou, c.why)
				if s := w.readStatement(chengdu); len(s.Rounds) != 1 || len(s.Uncleared) != 1 {
					t.Fatalf("%+v", s)
				}
				w.clearEverywhere()
				w.wantRounds(2)
			})
		})
	}
}

// TestAbsentOrganizerIsReplaced: wherever the organizer stops, the other leaders clear without operators.
func TestAbsentOrganizerIsReplaced(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		lose   func(*delivery) bool
		rounds int
	}{
		"from the start": {func(*delivery) bool { return true }, 2},
		"after the pledge": {func(d *delivery) bool {
			return d.Sign != nil && (d.to == chengdu || d.Sign.FindPosition(chengdu) == nil) || d.Drop != ""
		}, 2},
		"after one confirmation": {
			func(d *delivery) bool { return d.Confirm != nil && d.to != xiamen || d.Confirmations != nil }, 1,
		},
		"with all confirmations": {func(d *delivery) bool { return d.Confirmations != nil }, 1},
		"after telling one":      {func(d *delivery) bool { return d.Confirmations != nil && d.to != xiamen }, 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withFive(t, func(t *testing.T, w *country) {
				w.lose(c.lose)
				w.clearNow(beijing)
				w.lose(func(d *delivery) bool { return d.to == beijing })
				w.runLeaders(2*time.Hour, five[1:]...)
				for _, code := range five[1:] {
					if s := w.readStatement(code); len(s.Rounds) != 1 || len(s.Uncleared) != c.rounds-1 {
						t.Fatalf("%+v", s)
					}
				}
				w.clearEverywhere()
				w.wantRounds(c.rounds)
			})
		})
	}
}

// stall leaves a round without Chengdu's confirmation until its alarm fires.
func (w *country) stall() string {
	w.t.Helper()
	w.lose(func(d *delivery) bool { return d.to == chengdu && d.Confirm != nil })
	wantLeftOut(w.t, w.clearNow(beijing), chengdu, clearing.ErrSilent)
	r := w.wantUnpayable(ledger.RoundUnconfirmed, five[:4]...)
	if err := w.judge(fuzhou, r.ID, ledger.RoundRejected); !errors.Is(err, clearing.ErrUnconfirmed) ||
		!slices.Equal(r.Missing, []string{string(chengdu)}) {
		w.t.Fatal(err, r.Missing)
	}
	w.wantAlarms(fuzhou)
	w.askAs(beijing, fuzhou, &ledger.ClearingAsk{Drop: r.ID})
	passTime(25 * time.Hour)
	w.runLeaders(tickTime, five[:4]...)
	w.wantUnpayable(ledger.RoundUnconfirmed, five[:4]...)
	w.wantAlarms(fuzhou, ledger.AlarmRoundStalled)
	if err := w.judge(fuzhou, r.ID, ledger.RoundAccepted); !errors.Is(err, clearing.ErrUnconfirmed) {
		w.t.Fatal(err)
	}
	return r.ID
}

func (w *country) askAs(from, to federation.Region, ask *ledger.ClearingAsk) *ledger.ClearingTell {
	w.t.Helper()
	tell := new(ledger.ClearingTell)
	data, err := w.regions[to].Answer(w.t.Context(), from, record.Encode(ask))
	w.must(errors.Join(err, record.Decode(data, tell)))
	return tell
}

func (w *country) rejectAt(id string, codes ...federation.Region) {
	w.t.Helper()
	for _, code := range codes {
		w.must(w.judge(code, id, ledger.RoundRejected))
	}
}

// TestStalledRound: a round that lacks a confirmation is neither paid nor dropped, and raises an alarm.
func TestStalledRound(t *testing.T) {
	t.Parallel()
	t.Run("the party returns after a key change", func(t *testing.T) {
		t.Parallel()
		withFive(t, func(_ *testing.T, w *country) {
			w.stall()
			w.replaceKey(4)
			w.setTamper(nil)
			w.runLeaders(tickTime, chengdu)
			w.wantRounds(1)
			w.wantAlarms(fuzhou)
		})
	})
	t.Run("operators reject it", func(t *testing.T) {
		t.Parallel()
		withFive(t, func(t *testing.T, w *country) {
			w.rejectAt(w.stall(), five[:4]...)
			w.wantAlarms(fuzhou)
			w.clearNow(chengdu)
			w.wantRounds(1)
			if s := w.readStatement(fuzhou); len(s.DoNotPay) != 1 {
				t.Errorf("%+v", s)
			}
		})
	})
	t.Run("the party cannot stall the next round", func(t *testing.T) {
		t.Parallel()
		withFive(t, func(t *testing.T, w *country) {
			w.rejectAt(w.stall(), five[:4]...)
			w.must(w.try(chengdu, &ledger.DropRound{ID: w.readStatement(fuzhou).DoNotPay[0].ID, Organizer: beijing}))
			wantLeftOut(t, w.clearNow(fuzhou), chengdu, rounds.ErrStalled)
			w.clearEverywhere()
			w.wantRounds(2)
		})
	})
	t.Run("it completes after one party has rejected it", func(t *testing.T) {
		t.Parallel()
		withFive(t, func(_ *testing.T, w *country) {
			id := w.stall()
			w.rejectAt(id, fuzhou)
			w.setTamper(nil)
			w.runLeaders(2*tickTime, five...)
			w.wantUnpayable(ledger.RoundDropped, fuzhou)
			w.wantUnpayable(ledger.RoundDisputed, beijing, fujian, xiamen, chengdu)
			w.wantAlarms(xiamen, ledger.AlarmRoundDisputed)
			for _, code := range five {
				w.must(w.judge(code, id, ledger.RoundAccepted))
			}
			w.clearEverywhere()
			w.wantRounds(1)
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
func (w *country) draftRound() *ledger.Round {
	var draft *ledger.Round
	w.lose(func(d *delivery) bool {
		if d.Sign != nil {
			draft = d.Sign
		}
		return d.Sign != nil
	})
	w.clearNow(beijing)
	w.setTamper(nil)
	return draft
}

// askToConfirm sends a party a round with the confirmation of a signer, and returns the refusal.
func (w *country) askToConfirm(r ledger.Round, signer, party federation.Region) string {
	digest := federationtest.Hash(rename(&r))
	id, value, err := w.sealers[signer].Sign(fmt.Appendf(nil, "gongji round confirmed 1\nround %s\ndigest %x\n", r.ID,
		digest))
	w.must(err)
	r.Signatures = []ledger.DaySignature{{KeyID: id, At: time.Now(), Value: value}}
	return w.askAs(signer, party, &ledger.ClearingAsk{Confirm: &r}).Refusal
}

// TestAlteredRoundIsRefused: a party neither signs nor confirms a round that an organizer has changed.
func TestAlteredRoundIsRefused(t *testing.T) {
	t.Parallel()
	withCountry(t, five, func(w *country) {
		w.owe(w.day, fuzhou, beijing, 10_00)
		w.owe(w.day, fuzhou, chengdu, 5_00)
		draft := record.Encode(w.draftRound())
		for name, c := range map[string]struct {
			alter func(r *ledger.Round, p []ledger.ClearingPosition)
			want  clearing.Error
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
			w.must(record.Decode(draft, &r))
			c.alter(&r, r.Net.Positions)
			rename(&r)
			signing := w.askAs(beijing, fuzhou, &ledger.ClearingAsk{Sign: &r}).Refusal
			if confirming := w.askToConfirm(r, beijing, fuzhou); signing != string(c.want) || confirming != signing {
				w.t.Errorf("%s: refused as %q and %q", name, signing, confirming)
			}
		}
		var r ledger.Round
		if w.must(record.Decode(draft, &r)); w.askToConfirm(r, chengdu, fuzhou) != string(clearing.ErrSignature) {
			w.t.Error("a round is confirmed that its organizer has not confirmed")
		}
		w.clearEverywhere()
		w.wantRounds(1)
	})
}

// TestTwoRoundsForTheSameLines: a party confirms only one of two rounds. If the parties confirm different ones,
// nobody pays, and all raise an alarm.
func TestTwoRoundsForTheSameLines(t *testing.T) {
	t.Parallel()
	withFive(t, func(t *testing.T, w *country) {
		rounds := []ledger.Round{*w.draftRound(), *w.draftRound()}
		for i, party := range five[1:] {
			first, second := w.askToConfirm(rounds[i%2], beijing, party), w.askToConfirm(rounds[1-i%2], beijing, party)
			if first != "" || second != string(rounds.ErrDiffers) {
				t.Fatalf("%s refuses %q and %q", party, first, second)
			}
		}
		w.lose(func(d *delivery) bool { return d.to == beijing })
		w.runLeaders(2*time.Hour+tickTime, five[1:]...)
		for _, party := range five[1:] {
			w.wantAlarms(party, ledger.AlarmRoundStalled)
			w.rejectAt(w.wantUnpayable(ledger.RoundUnconfirmed, party).ID, party)
		}
		w.clearEverywhere()
		w.wantRounds(1)
	})
}

// TestHiddenDisagreementStopsTheRound: Chengdu has lost a day that Fuzhou owes it. The organizer hides that, and
// claims the money for itself. The two find it when they compare, and all parties stop the round.
func TestHiddenDisagreementStopsTheRound(t *testing.T) {
	t.Parallel()
	withCountry(t, five, func(w *country) {
		w.owe(w.day, chengdu, xiamen, 1_00)
		w.owe(w.day, fuzhou, beijing, 10_00)
		backup, without := w.regions[chengdu].group.Backup(), w.draftRound()
		w.owe(w.day, fuzhou, chengdu, 5_00)
		r := w.draftRound()
		w.start(chengdu, backup)
		r.Net.Positions[0].Receivable, r.Net.Positions[3] = 15_00, without.Net.Positions[3]
		r.Transfers = []ledger.Transfer{{From: fuzhou, To: beijing, Amount: 15_00}, {From: chengdu, To: xiamen, Amount: 1_00}}
		honest := []federation.Region{fuzhou, xiamen, chengdu}
		for _, party := range honest {
			if refusal := w.askToConfirm(*r, beijing, party); refusal != "" {
				w.t.Fatal(party, refusal)
			}
		}
		w.lose(func(d *delivery) bool { return d.to == beijing })
		w.runLeaders(2*tickTime, honest...)
		w.wantUnpayable(ledger.RoundDisputed, honest...)
		w.wantAlarms(fuzhou, ledger.AlarmRoundDisputed)
	})
}

// replaceKey revokes a member's signing key and gives it a new one.
func (w *country) replaceKey(member int) {
	m := &w.data.Members[member]
	m.Keys[0].Revoked = true
	m.Keys = append(m.Keys, w.makeKey(m.Code))
	w.publishDirectory()
}

// TestRestoredPartyTakesTheRoundBack: whatever a restore has lost, nothing is cleared twice.
func TestRestoredPartyTakesTheRoundBack(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"round", "days", "round of two", "revoked key", "own revoked key"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withCountry(t, five, func(w *country) {
				backups := map[federation.Region]consensustest.Backup{fuzhou: w.regions[fuzhou].group.Backup()}
				if w.oweAll(); name != "days" {
					backups[fuzhou] = w.regions[fuzhou].group.Backup()
				}
				if name == "round of two" {
					backups[xiamen] = w.regions[xiamen].group.Backup()
				}
				w.clearNow(beijing)
				id := w.readStatement(beijing).Rounds[0].ID
				for code, backup := range backups {
					w.start(code, backup)
				}
				if member, revokes := map[string]int{"revoked key": 0, "own revoked key": 2}[name]; revokes {
					w.replaceKey(member)
				}
				w.clearEverywhere()
				switch name {
				case "own revoked key":
					w.wantAlarms(fuzhou, ledger.AlarmRoundUnverified)
					w.must(w.judge(fuzhou, id, ledger.RoundAccepted))
				case "days": // they are open again until they have been compared
					if s := w.readStatement(fuzhou); len(s.Rounds) != 1 || len(s.Uncleared) != 4 || s.Uncleared[0].Open == nil {
						w.t.Fatalf("%+v", s)
					}
					return
				}
				w.wantRounds(1)
			})
		})
	}
}

// TestPairThatLostItsLine: both regions of a pair lose a round and their day. They clear nothing until they have
// closed the day again, and then only the difference.
func TestPairThatLostItsLine(t *testing.T) {
	t.Parallel()
	withCountry(t, five, func(w *country) {
		w.owe(w.day, fuzhou, beijing, 1_00)
		backups := []consensustest.Backup{w.regions[fuzhou].group.Backup(), w.regions[xiamen].group.Backup()}
		w.owe(w.day, fuzhou, xiamen, 10_00)
		w.clearNow(beijing)
		w.start(fuzhou, backups[0])
		w.start(xiamen, backups[1])
		w.owed[fuzhou], w.owed[xiamen] = -1_00, 0
		w.clearEverywhere()
		r := w.wantUnpayable(ledger.RoundUnverified, fuzhou, xiamen)
		if w.wantAlarms(fuzhou, ledger.AlarmRoundUnverified); w.judge(fuzhou, r.ID, ledger.RoundAccepted) == nil {
			w.t.Error("a round is accepted without its lines")
		}
		w.owe(w.day, fuzhou, xiamen, 8_00)
		if offer := w.askAs(chengdu, fuzhou,
			&ledger.ClearingAsk{Offer: ledger.FindMonth(w.day), Page: 1}); offer.Lines != nil {
			w.t.Errorf("%+v", offer.Lines)
		}
		w.clearEverywhere()
		w.wantRounds(2)
		w.wantAlarms(fuzhou)
	})
}

// TestOlderPartyIsClearedInLineRounds: a region without an inbox is sent nothing new, and whoever organizes,
// its lines are cleared in a line round and the others in a net round.
func TestOlderPartyIsClearedInLineRounds(t *testing.T) {
	t.Parallel()
	for _, organizer := range []federation.Region{beijing, chengdu} {
		t.Run(string(organizer), func(t *testing.T) {
			t.Parallel()
			withFive(t, func(t *testing.T, w *country) {
				w.data.Members[4].Protocol = 4
				for _, code := range five[:4] {
					w.data.Pairs = append(w.data.Pairs, federation.Pair{A: code, B: chengdu, From: "1999-01-01"})
				}
				w.publishDirectory()
				w.setTamper(func(d *delivery) {
					old := ledger.ClearingAsk{Offer: d.Offer, Sign: d.Sign, Drop: d.Drop, Keep: d.Keep, Fetch: d.Fetch}
					if d.to == chengdu && (len(record.Encode(&old)) != len(record.Encode(d.ClearingAsk)) ||
						d.Sign != nil && d.Sign.Net != nil) {
						t.Errorf("an older region is asked %+v", d.ClearingAsk)
					}
				})
				for _, at := range []federation.Region{organizer, fuzhou} {
					if absent := w.clearNow(at); len(absent) > 0 {
						t.Error(absent)
					}
				}
				w.wantRounds(2)
			})
		})
	}
}
