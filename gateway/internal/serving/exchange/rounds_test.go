//go:build integration

package exchange_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/consensus/consensustest"
	"gongji/crypto"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/settlement/clearing"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/support/record"
)

// askAsFuzhou sends a query that Fuzhou's own gateway would not send.
func (w *days) askAsFuzhou(to federation.Region, ask *ledger.ClearingAsk) *ledger.ClearingTell {
	w.T.Helper()
	tell := new(ledger.ClearingTell)
	data, err := w.clearAt(fuzhou).Ask(w.T.Context(), to, record.Encode(ask))
	w.Must(errors.Join(err, record.Decode(data, tell)))
	return tell
}

// listOffer returns a region's due lines. The tests make line rounds of them, as an earlier release has.
func (w *days) listOffer(at federation.Region) []ledger.ClearingLine {
	return w.askAsFuzhou(at, &ledger.ClearingAsk{Offer: w.clearAt(fuzhou).FindLastMonth(), Page: 1}).Lines
}

// signAsFuzhou has Fuzhou collect all signatures under what the other parties offer, without deciding the round.
func (w *days) signAsFuzhou(parties ...federation.Region) *ledger.Round {
	w.T.Helper()
	passTime(time.Second)
	var lines []ledger.ClearingLine
	for _, party := range parties {
		lines = append(lines, w.listOffer(party)...)
	}
	r := w.makeRound(slices.Compact(lines)...)
	var signatures []ledger.DaySignature
	for _, party := range parties {
		tell := w.askAsFuzhou(party, &ledger.ClearingAsk{Sign: r})
		if tell.Refusal != "" {
			w.T.Fatalf("%s does not sign: %s", party, tell.Refusal)
		}
		signatures = append(signatures, tell.Signature)
	}
	id, value, err := w.Regions[fuzhou].Sealer.Sign([]byte(roundText(r)))
	w.Must(err)
	signatures = append(signatures, ledger.DaySignature{KeyID: id, At: r.At, Value: value})
	r.Signatures = signatures
	return r
}

// clearInLineRound stores a line round of Fuzhou at all its parties.
func (w *days) clearInLineRound(others ...federation.Region) {
	w.T.Helper()
	r := w.signAsFuzhou(others...)
	for _, party := range others {
		w.askAsFuzhou(party, &ledger.ClearingAsk{Keep: r})
	}
	_, err := w.Regions[fuzhou].Put(w.T.Context(), &ledger.KeepRound{Round: *r})
	w.Must(err)
}

// wantStopped compares the reasons of a region's rounds that must not be paid.
func (w *days) wantStopped(at federation.Region, want ...string) {
	w.T.Helper()
	s, err := w.clearAt(at).MakeStatement(w.T.Context(), w.clearAt(at).FindLastMonth(), true)
	w.Must(err)
	var got []string
	for _, r := range s.DoNotPay {
		if got = append(got, r.Why); r.Transfers[0].State != "do_not_pay" {
			w.T.Errorf("%+v", r)
		}
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		w.T.Fatalf("%s does not pay %q, want %q", at, got, want)
	}
}

func (w *days) judgeRound(at federation.Region, id, why string) error {
	c, err := w.clearAt(at).PlanVerdict(w.T.Context(), id, why)
	if err == nil {
		_, err = w.Regions[at].Put(w.T.Context(), c)
	}
	return err
}

func (w *days) restoreAlone(region federation.Region, backup consensustest.Backup) {
	for _, lane := range w.Directory.Routes(region) {
		w.Bus.Trim(lane, len(w.Bus.Records(lane)))
	}
	w.Must(w.Restore(w.T.Context(), region, backup))
	passTime(joining)
}

// TestDroppedRoundIsNotPayable: the creditor has the same day signed three times, drops each round, and then
// hands in all three. None is payable, each raises an alarm, and the debt is cleared once.
func TestDroppedRoundIsNotPayable(t *testing.T) {
	withDays(t, func(t *testing.T, w *days) {
		w.oweOn(w.first-1, beijing, fuzhou, 10_00)
		var rounds []*ledger.Round
		var alarms []string
		for range 3 {
			r := w.signAsFuzhou(beijing)
			w.askAsFuzhou(beijing, &ledger.ClearingAsk{Drop: r.ID})
			rounds, alarms = append(rounds, r), append(alarms, "round_dropped "+r.ID)
		}
		if w.askAsFuzhou(beijing, &ledger.ClearingAsk{Sign: rounds[0]}).Refusal == "" {
			t.Error("a dropped round was signed again")
		}
		for _, r := range rounds {
			w.askAsFuzhou(beijing, &ledger.ClearingAsk{Keep: r})
		}
		w.wantTransfers("", beijing)
		w.wantStopped(beijing, "dropped", "dropped", "dropped")
		w.wantOpenAlarms(beijing, "", alarms...)
		_, err := w.clearAt(beijing).PlanConfirmation(t.Context(), rounds[0].ID, fuzhou, 10_00, "bank")
		if !errors.Is(err, clearing.ErrDoNotPay) {
			t.Error(err)
		}
		w.clearNow(w.clearAt(beijing))
		w.wantTransfers("11>35 10.00 due", beijing, fuzhou)
	})
}

// TestOverlappingRoundIsNotPayable: a restore has lost the memory of a dropped round, whose days are cleared.
func TestOverlappingRoundIsNotPayable(t *testing.T) {
	withDays(t, func(_ *testing.T, w *days) {
		w.oweOn(w.first-1, beijing, fuzhou, 10_00)
		backup := w.Regions[beijing].Group.Backup()
		kept := w.signAsFuzhou(beijing)
		w.restoreAlone(beijing, backup)
		w.clearNow(w.clearAt(beijing))
		w.askAsFuzhou(beijing, &ledger.ClearingAsk{Keep: kept})
		w.wantTransfers("11>35 10.00 due", beijing)
		w.wantStopped(beijing, "overlaps")
		w.wantOpenAlarms(beijing, "round", "round_overlaps "+kept.ID)
	})
}

// TestRoundDroppedForOnePartyStopsAll: the organizer decides a round for one party and drops it for another.
// Nobody pays it, and whether the operators accept or reject it, each debt is paid once.
func TestRoundDroppedForOnePartyStopsAll(t *testing.T) {
	t.Parallel()
	for _, why := range []string{ledger.RoundAccepted, ledger.RoundRejected} {
		t.Run(why, func(t *testing.T) {
			withDays(t, func(t *testing.T, w *days) {
				w.oweInChain()
				r := w.signAsFuzhou(beijing, shanghai)
				w.askAsFuzhou(beijing, &ledger.ClearingAsk{Drop: r.ID})
				w.askAsFuzhou(shanghai, &ledger.ClearingAsk{Keep: r})
				for _, at := range []federation.Region{shanghai, fuzhou, beijing} {
					w.clearNow(w.clearAt(at))
				}
				w.wantTransfers("", allThree...)
				w.wantStopped(beijing, "dropped")
				w.wantStopped(shanghai, "disputed")
				w.wantOpenAlarms(shanghai, "", "round_disputed "+r.ID)
				for _, at := range allThree {
					w.Must(w.judgeRound(at, r.ID, why))
					w.wantOpenAlarms(at, "")
				}
				for _, at := range allThree {
					if absent := w.clearNow(w.clearAt(at)); len(absent) > 0 {
						t.Error(absent)
					}
				}
				s := w.wantTransfers("11>35 10.00 due", fuzhou, shanghai, beijing)
				paid, err := w.clearAt(beijing).PlanConfirmation(t.Context(), s.Rounds[0].ID, fuzhou, 10_00, "bank")
				w.Must(err)
				_, err = w.Regions[beijing].Put(t.Context(), paid)
				if w.Must(err); w.judgeRound(beijing, s.Rounds[0].ID, ledger.RoundRejected) == nil {
					t.Error("a round that was paid is rejected")
				}
			})
		})
	}
}

// TestUndecidedRoundLapses: an organizer that never decides holds up the other regions for one day.
func TestUndecidedRoundLapses(t *testing.T) {
	withDays(t, func(t *testing.T, w *days) {
		w.oweOn(w.first-1, beijing, shanghai, 10_00)
		r := w.signAsFuzhou(beijing, shanghai)
		_, err := w.Regions[fuzhou].Put(t.Context(), &ledger.PledgeRound{Round: *r})
		w.Must(err)
		if _, err = w.clearAt(beijing).ClearNow(t.Context()); !errors.Is(err, clearing.ErrBusy) {
			t.Error(err)
		}
		w.jumpHours(25)
		w.clearNow(w.clearAt(shanghai))
		w.clearNow(w.clearAt(beijing))
		w.askAsFuzhou(beijing, &ledger.ClearingAsk{Keep: r})
		w.wantTransfers("11>31 10.00 due", beijing, shanghai)
		w.wantStopped(beijing, "dropped")
	})
}

// replaceSignKey lists a new signing key, and lets the old one end as retired, removed or revoked.
func (w *days) replaceSignKey(region federation.Region, how string) {
	ring := w.Regions[region].Ring
	passTime(time.Minute)
	id, err := ring.Generate(crypto.UseSign)
	w.Must(err)
	public, err := ring.Public(id)
	w.Must(err)
	now := w.clearAt(region).Now().UTC().Truncate(time.Second)
	m := &w.Data.Members[slices.IndexFunc(w.Data.Members, func(m federation.Member) bool { return m.Code == region })]
	old := slices.IndexFunc(m.Keys, func(k federation.Key) bool { return k.Use == federation.UseSign })
	if m.Keys[old].Revoked = how == "revoked"; how != "revoked" {
		m.Keys[old].NotAfter = now
	}
	m.Keys = append(m.Keys, federation.Key{
		ID: id, Use: federation.UseSign, Public: public, NotBefore: now.AddDate(0, 0, -1), NotAfter: now.AddDate(1, 0, 0),
	})
	oldID := m.Keys[old].ID
	w.Must(w.UpdateDirectory(w.T.Context()))
	if passTime(time.Minute); how == "removed" {
		m.Keys = slices.DeleteFunc(m.Keys, func(k federation.Key) bool { return k.ID == oldID })
		w.Must(w.UpdateDirectory(w.T.Context()))
	}
}

func (w *days) clearNextMonth(want string) {
	w.T.Helper()
	w.jumpHours(31 * 24)
	w.oweOn(w.clearAt(beijing).FindLastMonth()+3, shanghai, fuzhou, 5_00)
	w.clearNow(w.clearAt(shanghai))
	w.wantTransfers(want, fuzhou, shanghai)
}

// TestClearingSurvivesKeyChange: a region that missed a round, or lost it in a restore, takes it back after
// another region's key was retired, removed or revoked. Later months are cleared.
func TestClearingSurvivesKeyChange(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"missed revoked", "missed removed", "restored retired", "restored revoked"} {
		t.Run(name, func(t *testing.T) {
			withDays(t, func(_ *testing.T, w *days) {
				w.oweInChain()
				backup := w.Regions[fuzhou].Group.Backup()
				w.clearNow(w.loseQueries(func(to federation.Region, a *ledger.ClearingAsk) bool {
					return to == fuzhou && a.Keep != nil
				}))
				loss, how, _ := strings.Cut(name, " ")
				if loss == "restored" {
					w.restoreAlone(fuzhou, backup)
				}
				w.replaceSignKey(beijing, how)
				w.clearNow(w.clearAt(fuzhou))
				w.wantTransfers("11>35 10.00 due", allThree...)
				w.clearNextMonth("31>35 5.00 due")
				w.wantOpenAlarms(fuzhou, "round")
			})
		})
	}
}

// TestUnverifiableRoundExcludesNobody: a restored region whose own key was revoked cannot verify a round. It
// does not pay it, raises an alarm, takes part in later rounds, and its operators can accept the round.
func TestUnverifiableRoundExcludesNobody(t *testing.T) {
	withDays(t, func(t *testing.T, w *days) {
		w.oweInChain()
		backup := w.Regions[fuzhou].Group.Backup()
		w.clearInLineRound(beijing, shanghai)
		id := w.wantTransfers("11>35 10.00 due", allThree...).Rounds[0].ID
		w.restoreAlone(fuzhou, backup)
		w.replaceSignKey(fuzhou, "revoked")
		w.clearNextMonth("31>35 5.00 due")
		w.wantStopped(fuzhou, "unverified")
		w.wantStopped(shanghai)
		w.wantOpenAlarms(fuzhou, "round", "round_unverified "+id)
		w.Must(w.judgeRound(fuzhou, id, ledger.RoundAccepted))
		if s := w.wantTransfers("31>35 5.00 due", fuzhou); len(s.Uncleared) != 0 || len(s.Unconfirmed) != 1 {
			t.Errorf("%+v", s)
		}
	})
}

// TestRevokedKeySignsNoNewRound: a round that is dated after a revocation does not verify with that key, and a
// region does not sign a round that is dated back.
func TestRevokedKeySignsNoNewRound(t *testing.T) {
	withDays(t, func(t *testing.T, w *days) {
		w.oweOn(w.first-1, beijing, fuzhou, 10_00)
		stolen, err := w.Regions[fuzhou].Ring.Current(crypto.UseSign)
		w.Must(err)
		w.replaceSignKey(fuzhou, "revoked")
		r := w.signAsFuzhou(beijing)
		early := *r
		early.At = w.Directory.Issued().Add(-time.Second)
		sum := w.Root.Hash([]byte(roundText(&early)))
		early.ID = fmt.Sprintf("%s-%x", r.ID[:7], sum[:12])
		refusal := w.askAsFuzhou(beijing, &ledger.ClearingAsk{Sign: &early}).Refusal
		if refusal != string(clearing.ErrForm) {
			t.Errorf("a round that is dated back: %q", refusal)
		}
		value, err := w.Regions[fuzhou].Ring.Sign(stolen, []byte(roundText(r)))
		w.Must(err)
		forged := *r
		forged.Signatures = []ledger.DaySignature{r.Signatures[0], {KeyID: stolen, At: early.At, Value: value}}
		w.askAsFuzhou(beijing, &ledger.ClearingAsk{Keep: &forged})
		w.wantStopped(beijing, "unverified")
		w.askAsFuzhou(beijing, &ledger.ClearingAsk{Keep: r}) // the forged copy does not block the genuine one
		w.wantStopped(beijing)
		w.wantTransfers("11>35 10.00 due", beijing)
	})
}

// removeFuzhouFromShanghai makes a directory of an earlier release, in which the two regions are no peers.
func (w *days) removeFuzhouFromShanghai() {
	regiontest.RemoveInboxes(&w.Data)
	w.Data.Pairs = slices.DeleteFunc(w.Data.Pairs, func(p federation.Pair) bool { return p.A == shanghai })
	passTime(time.Minute)
	w.Must(w.UpdateDirectory(w.T.Context()))
}

// TestDebtOfRemovedPairIsCleared: the debt stays in the statement and raises an alarm when it is late. It is
// cleared automatically once both have inboxes, or each of the two regions closes it out alone.
func TestDebtOfRemovedPairIsCleared(t *testing.T) {
	t.Parallel()
	for _, how := range []string{"inboxes", "alone"} {
		t.Run(how, func(t *testing.T) {
			withDays(t, func(t *testing.T, w *days) {
				ctx := t.Context()
				w.oweOn(w.first-1, fuzhou, shanghai, 10_00)
				if _, err := w.clearAt(shanghai).PlanCloseOut(ctx, fuzhou); !errors.Is(err, clearing.ErrCloseOut) {
					t.Errorf("a listed pair is closed out: %v", err)
				}
				w.removeFuzhouFromShanghai()
				w.jumpHours(9 * 24)
				w.Must(w.clearAt(shanghai).RaiseAlarms(ctx))
				w.wantOpenAlarms(shanghai, "")
				w.jumpHours(24)
				w.Must(w.clearAt(shanghai).RaiseAlarms(ctx))
				w.wantOpenAlarms(shanghai, "", "clearing_late 350100/1999-12")
				if u := w.wantTransfers("", shanghai).Uncleared; len(u) != 1 || !u[0].Removed || u[0].Sums.Net != "10.00" {
					t.Fatalf("%+v", u)
				}
				if how == "alone" {
					for at, peer := range map[federation.Region]federation.Region{shanghai: fuzhou, fuzhou: shanghai} {
						c, err := w.clearAt(at).PlanCloseOut(ctx, peer)
						w.Must(err)
						_, err = w.Regions[at].Put(ctx, c)
						w.Must(err)
					}
				}
				setProtocols(w.ThreeRegions, federation.ProtocolInbox)
				go func() { _ = w.clearAt(shanghai).Run(ctx) }()
				passTime(11 * time.Minute)
				s := w.wantTransfers("35>31 10.00 due", fuzhou, shanghai)
				w.jumpHours(31 * 24)
				w.Must(w.clearAt(shanghai).RaiseAlarms(ctx))
				if w.wantOpenAlarms(shanghai, "", "transfer_late "+s.Rounds[0].ID+"/350100"); s.Uncleared != nil {
					t.Errorf("%+v", s.Uncleared)
				}
				w.confirmTransfer(shanghai, fuzhou, s.Rounds[0].ID)
				w.wantOpenAlarms(shanghai, "")

				_, err := w.Regions[shanghai].Put(ctx, // as if the month were late again
					&ledger.RaiseAlarm{What: ledger.AlarmClearingLate, ID: "350100/1999-12", Peer: fuzhou, Amount: 10_00})
				w.Must(err)
				w.wantOpenAlarms(shanghai, "", "clearing_late 350100/1999-12")
			})
		})
	}
}

// TestClosedPairIsCleared: a pair and its members that are closed within a month still refund, close and clear.
func TestClosedPairIsCleared(t *testing.T) {
	withDays(t, func(t *testing.T, w *days) {
		paid := w.payInShanghai()
		w.jumpHours(24 * 10)
		w.closeDay(w.first)
		for i := range w.Data.Pairs {
			w.Data.Pairs[i].Until = (w.first + 5).String()
			w.Data.Members[i].State = federation.MemberClosed
		}
		w.Must(w.UpdateDirectory(t.Context()))
		_, _, err := w.Regions[shanghai].Service.CreateRefund(t.Context(), regiontest.RequestKey("r"), paid,
			client.RefundRequest{}, 3_00)
		w.Must(err)
		passTime(2 * time.Second)
		w.jumpHours(24 * 25)
		w.closeDay(w.first + 10)
		w.clearNow(w.clearAt(shanghai))
		w.wantTransfers("11>31 7.00 due", beijing, shanghai)
	})
}
