package center_test

// This file tests the six guarantees of the clearing center, with honest members and a center that may be dishonest.

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/consensus"
	"gongji/consensus/consensustest"
	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/settlement/center"
	"gongji/gateway/internal/settlement/clearing"
	"gongji/gateway/internal/simtest/countrytest"
)

// wantPaidOnce checks that the payable transfers of December and January give each region exactly what it is owed.
func wantPaidOnce(w *countrytest.Country, codes ...federation.Region) {
	w.T.Helper()
	for _, code := range codes {
		var got money.Amount
		for _, month := range []date.Date{ledger.FindMonth(w.Day), ledger.NextMonth(ledger.FindMonth(w.Day))} {
			s := w.ReadMonth(code, month)
			for _, r := range s.Rounds {
				for _, x := range r.Transfers {
					got += map[string]money.Amount{x.From: -1, x.To: 1}[s.Region] * w.ParseAmount(x.Amount)
				}
			}
			if s.DoNotPay != nil || slices.ContainsFunc(s.Uncleared, func(r admin.ClearingRest) bool {
				return r.Sums.Net != "0.00"
			}) {
				w.T.Fatalf("%s has %+v, uncleared %+v and disputes %+v", code, s.DoNotPay, s.Uncleared, s.Disputes)
			}
		}
		if got != w.Owed[code] {
			w.T.Fatalf("%s gets %s, want %s", code, got, w.Owed[code])
		}
	}
}

func wantFault(w *countrytest.Country, at federation.Region, fault string) admin.ClearingDispute {
	w.T.Helper()
	s := w.ReadMonth(at, ledger.FindMonth(w.Day))
	if len(s.Disputes) != 1 || s.Disputes[0].Fault != fault || !s.Disputes[0].Open ||
		!slices.ContainsFunc(s.Disputes[0].Proofs, func(p admin.ClearingProof) bool {
			return len(p.Signatures) == 1 && p.Signatures[0].Region == s.Disputes[0].Center
		}) {
		w.T.Fatalf("%s should hold the center's signature for the fault %s: %+v", at, fault, s.Disputes)
	}
	w.WantExported(s, "争议 disputes,"+s.Disputes[0].ID, " dispute 1,")
	return s.Disputes[0]
}

// TestShortOutagesCostNoSettlements: three of 40 regions are unavailable at the cut-off, and a fourth
// never returns. The month has one settlement, with fewer transfers than regions.
func TestShortOutagesCostNoSettlements(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, countrytest.ListCodes(40), func(w *countrytest.Country) {
		w.OweAll()
		w.Work(w.Codes[20:23]...) // two absent regions cannot deposit their own day later
		back := map[federation.Region]time.Time{w.Codes[39]: time.Now().Add(3 * time.Hour)}
		for i := range 3 {
			back[w.Codes[20+i]] = time.Now().Add(time.Duration(1+i) * 30 * time.Minute)
		}
		w.Lose(func(d *countrytest.Delivery) bool {
			return time.Now().Before(back[d.To]) || time.Now().Before(back[d.From])
		})
		w.RunLeaders(25*time.Minute, w.Codes...)
		if s := w.ReadStatement(w.Codes[1]); len(s.Rounds) != 1 {
			w.T.Errorf("twenty minutes after the cut-off, an absent region delays the settlement: %+v", s.DoNotPay)
		}
		w.RunLeaders(2*time.Hour, w.Codes...)
		wantPaidOnce(w, w.Codes[:39]...)
		w.RunLeaders(time.Hour, w.Codes...)
		if settlements, transfers := w.WantSettled(); settlements != 1 || transfers != 39 {
			w.T.Errorf("%d settlements with %d transfers", settlements, transfers)
		}
	})
}

// TestSettlementNeedsAMajority: a center that only a minority hears makes nothing payable.
func TestSettlementNeedsAMajority(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.OweAll()
		w.Lose(func(d *countrytest.Delivery) bool {
			return d.Center != nil && d.Center.Kind == "vote" && d.To != fujian
		})
		w.Settle(five...)
		w.WantUnpayable(ledger.RoundPending, five...)
		w.SetTamper(nil)
		w.Work(five...)
		w.WantRounds(1)
	})
}

// TestLateDayKeepsItsMonth: December's statement names the settlement or round that clears its late day.
func TestLateDayKeepsItsMonth(t *testing.T) {
	t.Parallel()
	for name, with := range map[string]func(*testing.T, []federation.Region, func(*countrytest.Country)){
		"center": countrytest.WithCenter, "rounds": countrytest.Run,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			with(t, five, func(w *countrytest.Country) {
				w.Owe(w.Day, fuzhou, beijing, 100_00)
				w.Capture(w.Day+1, fuzhou, beijing, 900_00)
				w.Settle(five...)
				w.ClearEverywhere()
				countrytest.PassTime(31 * 24 * time.Hour)
				w.CloseDay(w.Day+1, fuzhou, beijing)
				w.Work(fuzhou)
				w.ClearEverywhere()
				wantPaidOnce(w, five...)
				december, january := w.ReadMonth(beijing, ledger.FindMonth(w.Day)),
					w.ReadMonth(beijing, w.Regions[beijing].FindLastMonth())
				if later := december.ClearedLater; len(later) != 1 || later[0].Round != january.Rounds[0].ID ||
					later[0].Sums.Net != "900.00" || later[0].Days[0].Day != (w.Day+1).String() {
					w.T.Errorf("December accounts for %+v", later)
				}
				w.WantExported(december, "cleared later,"+january.Rounds[0].ID+",350100,"+(w.Day+1).String()+",0.00,900.00")
				if wantMovements(w, beijing, december, "1000.00"); name == "center" {
					w.WantExported(w.ReadMonth(fuzhou, ledger.FindMonth(w.Day)), " receipt,110000,")
				}
			})
		})
	}
}

// TestChangeoverClearsEachDayOnce: a region with an older directory stays with the rounds.
func TestChangeoverClearsEachDayOnce(t *testing.T) {
	t.Parallel()
	countrytest.Run(t, five, func(w *countrytest.Country) {
		w.OweAll()
		all := w.Codes
		w.Codes = five[:4]
		w.NameCenter(beijing, 1)
		w.Codes = all
		w.Work(five...)
		w.Day++
		w.OweAll()
		w.Settle(five...)
		w.PublishDirectory()
		w.ClearEverywhere()
		w.WantRounds(2)
		for _, r := range w.ReadMonth(fuzhou, ledger.FindMonth(w.Day)).Rounds {
			days := 0
			for _, p := range r.Pairs {
				days += len(p.Days)
			}
			if want := map[bool]int{true: 3, false: 5}[r.Settlement > 0]; days != want {
				w.T.Errorf("%s has %d of Fuzhou's days, want %d", r.ID, days, want)
			}
		}
	})
}

// TestKeptSignatureBindsTheRoute: Xiamen keeps Fuzhou's signature for the center, and then asks for a round.
func TestKeptSignatureBindsTheRoute(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Capture(w.Day, fuzhou, xiamen, 5_00)
		w.Put(fuzhou, &ledger.RouteDay{Peer: xiamen, Day: w.Day})
		w.Put(xiamen, &ledger.JoinEpoch{Epoch: 1, Token: w.ReadMembership(xiamen).Token, Synced: true})
		if _, err := w.Regions[xiamen].Days.CloseDay(w.T.Context(), fuzhou, w.Day); err == nil {
			w.T.Error("the day is signed for a round too")
		}
	})
}

// TestNewEpochSettlesNoDayTwice: the center loses December at each stage, or is replaced. A region with an
// older backup then deposits its settled days again, and a late day follows.
func TestNewEpochSettlesNoDayTwice(t *testing.T) {
	t.Parallel()
	stages := map[string]func(*countrytest.Delivery) bool{
		"no votes":       func(d *countrytest.Delivery) bool { return d.Center.Kind == "vote" || d.Center.Kind == "head" },
		"one vote":       func(d *countrytest.Delivery) bool { return d.Center.Kind == "head" && d.From != fujian },
		"no certificate": func(d *countrytest.Delivery) bool { return d.Center.Kind == "status" },
		"final":          func(*countrytest.Delivery) bool { return false },
	}
	for stage, lost := range stages {
		for _, next := range []federation.Region{beijing, chengdu} {
			t.Run(fmt.Sprint(stage, " ", next), func(t *testing.T) {
				t.Parallel()
				countrytest.WithCenter(t, five, func(w *countrytest.Country) {
					w.OweAll()
					w.Capture(w.Day+1, fuzhou, xiamen, 77_00)
					backups := []consensustest.Backup{w.Regions[beijing].Group.Backup(), w.Regions[fuzhou].Group.Backup()}
					w.Lose(lost)
					w.Settle(five...)
					before := w.ReadStatement(beijing).Rounds
					w.SetTamper(nil)
					w.Restore(beijing, backups[0])
					if err := w.Regions[beijing].Center().Lead(w.T.Context()); !errors.Is(err, center.ErrHalted) {
						w.T.Fatal("a restored center goes on:", err)
					}
					w.WantAlarms(beijing, ledger.AlarmCenterHalted)
					w.Restore(fuzhou, backups[1])
					w.NameCenter(next, 2)
					w.CloseDay(w.Day+1, fuzhou, xiamen)
					order := append([]federation.Region{next}, five...)
					w.Settle(order...)
					countrytest.PassTime(31 * 24 * time.Hour)
					w.Settle(order...)
					wantPaidOnce(w, five...)
					if after := w.ReadStatement(xiamen).Rounds; before != nil && after[0].ID != before[0].ID {
						w.T.Errorf("the final settlement %s has become %s", before[0].ID, after[0].ID)
					}
					if s := w.ReadStatement(beijing); s.Disputes != nil {
						w.T.Errorf("%+v", s.Disputes)
					}
				})
			})
		}
	}
}

// TestCenterRestoredToBeforeItsEpochHalts: the backup does not show that the epoch has begun, but the members
// do.
func TestCenterRestoredToBeforeItsEpochHalts(t *testing.T) {
	t.Parallel()
	countrytest.Run(t, five, func(w *countrytest.Country) {
		w.NameCenter(beijing, 1)
		backup := w.Regions[beijing].Group.Backup()
		w.Work(five...)
		w.Restore(beijing, backup)
		w.Work(beijing)
		w.WantAlarms(beijing, ledger.AlarmCenterHalted)
		w.NameCenter(beijing, 2)
		w.Work(beijing)
		w.WantAlarms(beijing)
	})
}

// TestRestoredCreditorGetsItsDayBack: the debtor is silent, and the creditor has lost the day and its movements.
func TestRestoredCreditorGetsItsDayBack(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		backup := w.Regions[fuzhou].Group.Backup()
		w.Owe(w.Day, xiamen, fuzhou, 50_000_00)
		w.Work(fuzhou)
		w.Restore(fuzhou, backup)
		w.Isolate(xiamen)
		w.Work(fuzhou)
		if rest := w.ReadStatement(fuzhou).Uncleared; len(rest) != 1 || rest[0].Sums.Net != "50000.00" {
			w.T.Errorf("before the cut-off: %+v", rest)
		}
		w.Settle(five...)
		wantPaidOnce(w, fuzhou)
	})
}

// TestSecondVersionNeedsApproval: both regions lose a deposited day and sign it again with another amount.
func TestSecondVersionNeedsApproval(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		backups := []consensustest.Backup{w.Regions[fuzhou].Group.Backup(), w.Regions[xiamen].Group.Backup()}
		w.Owe(w.Day, xiamen, fuzhou, 100_00)
		w.Settle(five...)
		w.Restore(fuzhou, backups[0])
		w.Restore(xiamen, backups[1])
		clear(w.Owed)
		w.Owe(w.Day, xiamen, fuzhou, 70_00)
		w.Work(five...)
		w.WantAlarms(xiamen, ledger.AlarmDayDiffers)
		if _, err := w.Regions[xiamen].Center().PlanCorrection(w.T.Context(), fuzhou, w.Day); !errors.Is(err,
			center.ErrApprover) {
			w.T.Error("the debtor lowers its own debt:", err)
		}
		c, err := w.Regions[fuzhou].Center().PlanCorrection(w.T.Context(), xiamen, w.Day)
		w.Must(err)
		c.Operator = "li"
		if w.Put(fuzhou, c); w.Try(fuzhou, c) == nil {
			w.T.Error("a day is corrected twice")
		}
		w.Work(fuzhou)
		countrytest.PassTime(31 * 24 * time.Hour)
		w.Settle(five...)
		wantPaidOnce(w, five...)
		w.WantAlarms(xiamen, ledger.AlarmTransferLate)
	})
}

// TestDishonestCenterIsCaught: the two regions of the day raise an alarm and hold the center's signature.
// Only their transfers wait, until two operators accept the settlement.
func TestDishonestCenterIsCaught(t *testing.T) {
	t.Parallel()
	forgeries := map[string]func(*countrytest.Country){
		ledger.FaultDays + " invented": func(w *countrytest.Country) {
			d := w.ReadDeposit(fuzhou, xiamen, w.Day)
			d.Day.Day++
			w.ForgeBook(d)
		},
		ledger.FaultDays + " changed": func(w *countrytest.Country) {
			d := w.ReadDeposit(fuzhou, xiamen, w.Day)
			d.Day.Sum.AToB.Captured += 9_00
			w.ForgeBook(d)
		},
		ledger.FaultOmitted + " promised": func(w *countrytest.Country) {
			w.Owe(w.Day+1, fuzhou, xiamen, 9_00)
			backup := w.Regions[beijing].Group.Backup()
			w.Work(fuzhou, xiamen)
			w.Start(beijing, backup)
		},
	}
	for name, forge := range forgeries {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			countrytest.WithCenter(t, five, func(w *countrytest.Country) {
				w.OweAll()
				forge(w)
				w.Settle(five...)
				var fault string
				_, _ = fmt.Sscan(name, &fault)
				d := wantFault(w, fuzhou, fault)
				w.WantUnpayable(ledger.RoundDisputed, fuzhou, xiamen)
				w.WantAlarms(xiamen, ledger.AlarmExtractWrong)
				if s := w.ReadStatement(chengdu); len(s.Rounds) != 1 || s.Rounds[0].Transfers[0].State != admin.TransferDue {
					w.T.Errorf("another region waits: %+v", s)
				}
				c, err := w.Regions[fuzhou].Center().PlanAcceptance(w.T.Context(), d.ID)
				w.Must(err)
				w.Put(fuzhou, c)
				if s := w.ReadStatement(fuzhou); len(s.Rounds) != 1 || s.Disputes[0].Open {
					w.T.Errorf("after the acceptance: %+v", s)
				}
			})
		})
	}
}

// TestRepeatedDayIsCaught: the center forgets that it has settled a day, and settles it again in January.
func TestRepeatedDayIsCaught(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.OweAll()
		w.Settle(five...)
		w.NameCenter(chengdu, 2)
		w.Lose(func(d *countrytest.Delivery) bool { return d.Center.Kind == "own-lines" })
		w.Work(chengdu)
		w.Put(chengdu, &ledger.RestoreLines{Epoch: 2, Settlement: ledger.FindMonth(w.Day), Party: fuzhou})
		w.Put(chengdu, &ledger.AddDeposits{Epoch: 2, Deposits: []ledger.Deposit{w.ReadDeposit(fuzhou, xiamen, w.Day)}})
		countrytest.PassTime(31 * 24 * time.Hour)
		w.Settle(append([]federation.Region{chengdu}, five...)...)
		if d := wantFault(w, xiamen, ledger.FaultRepeated); d.Day != w.Day.String() || d.Peer != string(fuzhou) {
			w.T.Errorf("%+v", d)
		}
	})
}

// TestTwoHistoriesAreCaught: the center shows Chengdu another December, which peers notice when they close a
// day.
func TestTwoHistoriesAreCaught(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.OweAll()
		w.Work(five...)
		backup := w.Regions[beijing].Group.Backup()
		w.Isolate(chengdu)
		w.Settle(five...)
		w.Start(beijing, backup)
		w.Lose(func(d *countrytest.Delivery) bool { return d.Center.Kind == "vote" && d.To != chengdu })
		w.Settle(beijing)
		w.Owe(w.Day+1, chengdu, fuzhou, 1_00)
		for _, code := range []federation.Region{chengdu, fuzhou} {
			if d := wantFault(w, code, ledger.FaultForked); len(d.Proofs) != 2 || d.Proofs[0].Text == d.Proofs[1].Text {
				w.T.Errorf("%+v", d)
			}
		}
		w.WantUnpayable(ledger.RoundPending, chengdu)
	})
}

// TestWrongSettlementIsReplaced: a settlement that is wrong for a majority never becomes final, and the next
// center closes the month again, with the same references.
func TestWrongSettlementIsReplaced(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.OweAll()
		for _, peer := range []federation.Region{xiamen, chengdu} {
			d := w.ReadDeposit(fuzhou, peer, w.Day)
			d.Day.Day++
			w.ForgeBook(d)
		}
		w.Settle(five...)
		reference := w.WantUnpayable(ledger.RoundPending, fujian).Transfers[0].Reference
		w.NameCenter(beijing, 2)
		w.NameCenter(chengdu, 3)
		w.Settle(append([]federation.Region{chengdu}, five...)...)
		wantPaidOnce(w, five...)
		if got := w.ReadStatement(fujian).Rounds[0].Transfers[0].Reference; got[:6] != reference[:6] {
			w.T.Errorf("the reference %s has become %s", reference, got)
		}
	})
}

// TestRevokedKeyLosesNoDay: both regions' keys are revoked before their day is deposited.
func TestRevokedKeyLosesNoDay(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, xiamen, fuzhou, 100_00)
		for _, code := range []federation.Region{fuzhou, xiamen} {
			m := w.FindMember(code)
			m.Keys[0].Revoked = true
			m.Keys = append(m.Keys, w.MakeKey(code))
		}
		w.PublishDirectory()
		w.Work(fuzhou, fuzhou)
		w.Settle(five...)
		w.WantRounds(1)
	})
}

// TestSuccessorTakesOver: Chengdu leaves with one unpaid transfer and days that no settlement has yet.
func TestSuccessorTakesOver(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, chengdu, fuzhou, 500_00)
		w.Settle(five...)
		w.Owe(w.Day+1, chengdu, fuzhou, 30_00)
		w.FindMember(chengdu).State = federation.MemberClosed
		w.AddAlias(xiamen, federation.SuccessorAlias(chengdu))
		w.PublishDirectory()
		w.Isolate(chengdu)
		w.Work(fuzhou)
		countrytest.PassTime(31 * 24 * time.Hour)
		w.Settle(five[:4]...)
		s := w.ReadMonth(xiamen, w.Regions[xiamen].FindLastMonth())
		if x := s.Rounds[0].Transfers; len(x) != 1 || x[0].From != string(xiamen) || x[0].Amount != "30.00" {
			w.T.Errorf("the successor's own transfer: %+v", x)
		}
		if x := s.Unconfirmed; len(x) != 1 || x[0].From != string(chengdu) || x[0].Amount != "500.00" || !x[0].PossiblyPaid {
			w.T.Fatalf("the transfer that it takes over: %+v", x)
		}
		w.Must(w.Match(xiamen, chengdu))
		w.WantList(xiamen, "30.00")
		w.WantList(xiamen, "30.00 copy")
		cancelAssumed(w)
		w.WantList(xiamen, "500.00")
		if absent := w.ClearNow(fuzhou); len(absent) > 0 {
			w.T.Error(absent)
		}
	})
}

// wantMovements expects the net of the movements that are exported with a statement.
func wantMovements(w *countrytest.Country, at federation.Region, s *admin.Clearing, want string) {
	w.T.Helper()
	c := w.Regions[at]
	w.Must(c.Log.Read(w.T.Context(), func(r consensus.Reader) error {
		var file strings.Builder
		_, net, err := clearing.WriteMovements(w.T.Context(), &file, c.Ledger.View(r), s, "")
		if net.String() != want {
			w.T.Errorf("the movements add up to %s, want %s:\n%s", net, want, &file)
		}
		return err
	}))
}
