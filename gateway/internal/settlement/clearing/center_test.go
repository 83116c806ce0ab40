package clearing_test

// This file tests the six guarantees of the clearing center, with honest members and a center that may be dishonest.

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"gongji/consensus/consensustest"
	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/settlement/center"
)

func (w *country) findMember(code federation.Region) *federation.Member {
	return &w.data.Members[slices.Index(w.codes, code)]
}

func (w *country) addAlias(code federation.Region, aliases ...string) {
	m := w.findMember(code)
	m.Aliases = append(m.Aliases, aliases...)
}

func accountOf(code federation.Region) string { return "6222000000" + string(code) }

// nameCenter publishes a directory that names the center of an epoch.
func (w *country) nameCenter(code federation.Region, epoch int) {
	w.addAlias(code, federation.CenterAlias(epoch))
	w.publishDirectory()
}

// withCenter starts regions whose first one is the center, five minutes before the cut-off of December 1999.
func withCenter(t *testing.T, codes []federation.Region, test func(*country)) {
	t.Helper()
	withCountry(t, codes, func(w *country) {
		for _, code := range codes {
			p := federation.BankAliasPrefixes(code)
			w.addAlias(code, p[0]+accountOf(code), p[1]+"测试医保基金", p[2]+"测试银行")
		}
		w.nameCenter(codes[0], 1)
		w.work(codes...)
		test(w)
	})
}

// work lets regions do their work with the center once, and ignores what fails.
func (w *country) work(codes ...federation.Region) {
	for _, code := range codes {
		_ = w.regions[code].Center().Work(w.t.Context(), true)
	}
}

// settle passes the cut-off, and lets regions work until a settlement is final everywhere. The center comes first.
func (w *country) settle(codes ...federation.Region) {
	passTime(10 * time.Minute)
	w.work(codes...)
	w.work(codes...)
}

func (w *country) isolate(codes ...federation.Region) {
	w.lose(func(d *delivery) bool { return slices.Contains(codes, d.to) || slices.Contains(codes, d.from) })
}

// restore replaces a region by its backup, and finishes a recovery that finds nothing.
func (w *country) restore(code federation.Region, backup consensustest.Backup) {
	w.t.Helper()
	passTime(time.Minute)
	w.start(code, backup)
	generation := uint64(time.Now().Unix())
	w.put(code, &ledger.Restored{})
	w.put(code, &ledger.BeginRecovery{Generation: generation, Epoch: generation})
	for _, source := range w.codes {
		w.put(code, &ledger.ReportSource{Generation: generation, Source: source, Removed: source != code})
	}
	w.put(code, &ledger.FinishRecovery{Generation: generation})
	for _, source := range w.codes { // no peer has really been compared
		_ = w.try(code, &ledger.ResolveAlarm{
			What: ledger.AlarmEvidenceRejected, ID: fmt.Sprint(source, "/", generation),
			Reason: "test",
		})
	}
}

func (w *country) readMonth(at federation.Region, month date.Date) *admin.Clearing {
	w.t.Helper()
	s, err := w.regions[at].MakeStatement(w.t.Context(), month, true)
	w.must(err)
	return s
}

// wantPaidOnce checks that the payable transfers of December and January give each region exactly what it is owed.
func (w *country) wantPaidOnce(codes ...federation.Region) {
	w.t.Helper()
	for _, code := range codes {
		var got money.Amount
		for _, month := range []date.Date{ledger.FindMonth(w.day), ledger.NextMonth(ledger.FindMonth(w.day))} {
			s := w.readMonth(code, month)
			for _, r := range s.Rounds {
				for _, x := range r.Transfers {
					got += map[string]money.Amount{x.From: -1, x.To: 1}[s.Region] * w.parseAmount(x.Amount)
				}
			}
			if s.DoNotPay != nil || slices.ContainsFunc(s.Uncleared, func(r admin.ClearingRest) bool {
				return r.Sums.Net != "0.00"
			}) {
				w.t.Fatalf("%s has %+v, uncleared %+v and disputes %+v", code, s.DoNotPay, s.Uncleared, s.Disputes)
			}
		}
		if got != w.owed[code] {
			w.t.Fatalf("%s gets %s, want %s", code, got, w.owed[code])
		}
	}
}

func (w *country) wantFault(at federation.Region, fault string) admin.ClearingDispute {
	w.t.Helper()
	s := w.readMonth(at, ledger.FindMonth(w.day))
	if len(s.Disputes) != 1 || s.Disputes[0].Fault != fault || !s.Disputes[0].Open ||
		!slices.ContainsFunc(s.Disputes[0].Proofs, func(p admin.ClearingProof) bool {
			return len(p.Signatures) == 1 && p.Signatures[0].Region == s.Disputes[0].Center
		}) {
		w.t.Fatalf("%s should hold the center's signature for the fault %s: %+v", at, fault, s.Disputes)
	}
	w.wantExported(s, "争议 disputes,"+s.Disputes[0].ID, " dispute 1,")
	return s.Disputes[0]
}

// TestShortOutagesCostNoSettlements: three of 40 regions are unavailable at the cut-off, and a fourth
// never returns. The month has one settlement, with fewer transfers than regions.
func TestShortOutagesCostNoSettlements(t *testing.T) {
	t.Parallel()
	withCenter(t, listCodes(40), func(w *country) {
		w.oweAll()
		w.work(w.codes[20:23]...) // two absent regions cannot deposit their own day later
		back := map[federation.Region]time.Time{w.codes[39]: time.Now().Add(3 * time.Hour)}
		for i := range 3 {
			back[w.codes[20+i]] = time.Now().Add(time.Duration(1+i) * 30 * time.Minute)
		}
		w.lose(func(d *delivery) bool { return time.Now().Before(back[d.to]) || time.Now().Before(back[d.from]) })
		w.runLeaders(25*time.Minute, w.codes...)
		if s := w.readStatement(w.codes[1]); len(s.Rounds) != 1 {
			w.t.Errorf("twenty minutes after the cut-off, an absent region delays the settlement: %+v", s.DoNotPay)
		}
		w.runLeaders(2*time.Hour, w.codes...)
		w.wantPaidOnce(w.codes[:39]...)
		w.runLeaders(time.Hour, w.codes...)
		if settlements, transfers := w.wantSettled(); settlements != 1 || transfers != 39 {
			w.t.Errorf("%d settlements with %d transfers", settlements, transfers)
		}
	})
}

// TestSettlementNeedsAMajority: a center that only a minority hears makes nothing payable.
func TestSettlementNeedsAMajority(t *testing.T) {
	t.Parallel()
	withCenter(t, five, func(w *country) {
		w.oweAll()
		w.lose(func(d *delivery) bool { return d.Center != nil && d.Center.Kind == "vote" && d.to != fujian })
		w.settle(five...)
		w.wantUnpayable(ledger.RoundPending, five...)
		w.setTamper(nil)
		w.work(five...)
		w.wantRounds(1)
	})
}

// TestLateDayKeepsItsMonth: December's statement names the settlement or round that clears its late day.
func TestLateDayKeepsItsMonth(t *testing.T) {
	t.Parallel()
	for name, with := range map[string]func(*testing.T, []federation.Region, func(*country)){
		"center": withCenter, "rounds": withCountry,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			with(t, five, func(w *country) {
				w.owe(w.day, fuzhou, beijing, 100_00)
				w.capture(w.day+1, fuzhou, beijing, 900_00)
				w.settle(five...)
				w.clearEverywhere()
				passTime(31 * 24 * time.Hour)
				w.closeDay(w.day+1, fuzhou, beijing)
				w.work(fuzhou)
				w.clearEverywhere()
				w.wantPaidOnce(five...)
				december, january := w.readMonth(beijing, ledger.FindMonth(w.day)),
					w.readMonth(beijing, w.regions[beijing].FindLastMonth())
				if later := december.ClearedLater; len(later) != 1 || later[0].Round != january.Rounds[0].ID ||
					later[0].Sums.Net != "900.00" || later[0].Days[0].Day != (w.day+1).String() {
					w.t.Errorf("December accounts for %+v", later)
				}
				w.wantExported(december, "cleared later,"+january.Rounds[0].ID+",350100,"+(w.day+1).String()+",0.00,900.00")
				if w.wantMovements(beijing, december, "1000.00"); name == "center" {
					w.wantExported(w.readMonth(fuzhou, ledger.FindMonth(w.day)), " receipt,110000,")
				}
			})
		})
	}
}

// TestChangeoverClearsEachDayOnce: a region with an older directory stays with the rounds.
func TestChangeoverClearsEachDayOnce(t *testing.T) {
	t.Parallel()
	withCountry(t, five, func(w *country) {
		w.oweAll()
		all := w.codes
		w.codes = five[:4]
		w.nameCenter(beijing, 1)
		w.codes = all
		w.work(five...)
		w.day++
		w.oweAll()
		w.settle(five...)
		w.publishDirectory()
		w.clearEverywhere()
		w.wantRounds(2)
		for _, r := range w.readMonth(fuzhou, ledger.FindMonth(w.day)).Rounds {
			days := 0
			for _, p := range r.Pairs {
				days += len(p.Days)
			}
			if want := map[bool]int{true: 3, false: 5}[r.Settlement > 0]; days != want {
				w.t.Errorf("%s has %d of Fuzhou's days, want %d", r.ID, days, want)
			}
		}
	})
}

// TestKeptSignatureBindsTheRoute: Xiamen keeps Fuzhou's signature for the center, and then asks for a round.
func TestKeptSignatureBindsTheRoute(t *testing.T) {
	t.Parallel()
	withCenter(t, five, func(w *country) {
		w.capture(w.day, fuzhou, xiamen, 5_00)
		w.put(fuzhou, &ledger.RouteDay{Peer: xiamen, Day: w.day})
		w.put(xiamen, &ledger.JoinEpoch{Epoch: 1, Token: w.readMembership(xiamen).Token, Synced: true})
		if _, err := w.regions[xiamen].days.CloseDay(w.t.Context(), fuzhou, w.day); err == nil {
			w.t.Error("the day is signed for a round too")
		}
	})
}

func (w *country) readMembership(at federation.Region) ledger.Membership {
	w.t.Helper()
	m, err := leader.ReadState(w.t.Context(), w.regions[at].Log, w.regions[at].Ledger, ledger.View.Membership)
	w.must(err)
	return m
}

// TestNewEpochSettlesNoDayTwice: the center loses December at each stage, or is replaced. A region with an
// older backup then deposits its settled days again, and a late day follows.
func TestNewEpochSettlesNoDayTwice(t *testing.T) {
	t.Parallel()
	stages := map[string]func(*delivery) bool{
		"no votes":       func(d *delivery) bool { return d.Center.Kind == "vote" || d.Center.Kind == "head" },
		"one vote":       func(d *delivery) bool { return d.Center.Kind == "head" && d.from != fujian },
		"no certificate": func(d *delivery) bool { return d.Center.Kind == "status" },
		"final":          func(*delivery) bool { return false },
	}
	for stage, lost := range stages {
		for _, next := range []federation.Region{beijing, chengdu} {
			t.Run(fmt.Sprint(stage, " ", next), func(t *testing.T) {
				t.Parallel()
				withCenter(t, five, func(w *country) {
					w.oweAll()
					w.capture(w.day+1, fuzhou, xiamen, 77_00)
					backups := []consensustest.Backup{w.regions[beijing].group.Backup(), w.regions[fuzhou].group.Backup()}
					w.lose(lost)
					w.settle(five...)
					before := w.readStatement(beijing).Rounds
					w.setTamper(nil)
					w.restore(beijing, backups[0])
					if err := w.regions[beijing].Center().Lead(w.t.Context()); !errors.Is(err, center.ErrHalted) {
						w.t.Fatal("a restored center goes on:", err)
					}
					w.wantAlarms(beijing, ledger.AlarmCenterHalted)
					w.restore(fuzhou, backups[1])
					w.nameCenter(next, 2)
					w.closeDay(w.day+1, fuzhou, xiamen)
					order := append([]federation.Region{next}, five...)
					w.settle(order...)
					passTime(31 * 24 * time.Hour)
					w.settle(order...)
					w.wantPaidOnce(five...)
					if after := w.readStatement(xiamen).Rounds; before != nil && after[0].ID != before[0].ID {
						w.t.Errorf("the final settlement %s has become %s", before[0].ID, after[0].ID)
					}
					if s := w.readStatement(beijing); s.Disputes != nil {
						w.t.Errorf("%+v", s.Disputes)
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
	withCountry(t, five, func(w *country) {
		w.nameCenter(beijing, 1)
		backup := w.regions[beijing].group.Backup()
		w.work(five...)
		w.restore(beijing, backup)
		w.work(beijing)
		w.wantAlarms(beijing, ledger.AlarmCenterHalted)
		w.nameCenter(beijing, 2)
		w.work(beijing)
		w.wantAlarms(beijing)
	})
}

// TestRestoredCreditorGetsItsDayBack: the debtor is silent, and the creditor has lost the day and its movements.
func TestRestoredCreditorGetsItsDayBack(t *testing.T) {
	t.Parallel()
	withCenter(t, five, func(w *country) {
		backup := w.regions[fuzhou].group.Backup()
		w.owe(w.day, xiamen, fuzhou, 50_000_00)
		w.work(fuzhou)
		w.restore(fuzhou, backup)
		w.isolate(xiamen)
		w.work(fuzhou)
		if rest := w.readStatement(fuzhou).Uncleared; len(rest) != 1 || rest[0].Sums.Net != "50000.00" {
			w.t.Errorf("before the cut-off: %+v", rest)
		}
		w.settle(five...)
		w.wantPaidOnce(fuzhou)
	})
}

// TestSecondVersionNeedsApproval: both regions lose a deposited day and sign it again with another amount.
func TestSecondVersionNeedsApproval(t *testing.T) {
	t.Parallel()
	withCenter(t, five, func(w *country) {
		backups := []consensustest.Backup{w.regions[fuzhou].group.Backup(), w.regions[xiamen].group.Backup()}
		w.owe(w.day, xiamen, fuzhou, 100_00)
		w.settle(five...)
		w.restore(fuzhou, backups[0])
		w.restore(xiamen, backups[1])
		clear(w.owed)
		w.owe(w.day, xiamen, fuzhou, 70_00)
		w.work(five...)
		w.wantAlarms(xiamen, ledger.AlarmDayDiffers)
		if _, err := w.regions[xiamen].Center().PlanCorrection(w.t.Context(), fuzhou, w.day); !errors.Is(err,
			center.ErrApprover) {
			w.t.Error("the debtor lowers its own debt:", err)
		}
		c, err := w.regions[fuzhou].Center().PlanCorrection(w.t.Context(), xiamen, w.day)
		w.must(err)
		c.Operator = "li"
		if w.put(fuzhou, c); w.try(fuzhou, c) == nil {
			w.t.Error("a day is corrected twice")
		}
		w.work(fuzhou)
		passTime(31 * 24 * time.Hour)
		w.settle(five...)
		w.wantPaidOnce(five...)
		w.wantAlarms(xiamen, ledger.AlarmTransferLate)
	})
}

// forgeBook lets the center change its own book, as only a dishonest one would.
func (w *country) forgeBook(deposits ...ledger.Deposit) {
	w.put(beijing, &ledger.AddDeposits{Epoch: w.readMembership(beijing).Epoch, Deposits: deposits})
}

func (w *country) readDeposit(at, peer federation.Region, day date.Date) ledger.Deposit {
	w.t.Helper()
	d, err := leader.ReadState(w.t.Context(), w.regions[at].Log, w.regions[at].Ledger,
		func(v ledger.View) (*ledger.OwnDeposit, error) { return v.OwnDeposit(peer, ledger.DepositID{Day: day}) })
	w.must(err)
	return d.Deposit
}

// TestDishonestCenterIsCaught: the two regions of the day raise an alarm and hold the center's signature.
// Only their transfers wait, until two operators accept the settlement.
func TestDishonestCenterIsCaught(t *testing.T) {
	t.Parallel()
	forgeries := map[string]func(*country){
		ledger.FaultDays + " invented": func(w *country) {
			d := w.readDeposit(fuzhou, xiamen, w.day)
			d.Day.Day++
			w.forgeBook(d)
		},
		ledger.FaultDays + " changed": func(w *country) {
			d := w.readDeposit(fuzhou, xiamen, w.day)
			d.Day.Sum.AToB.Captured += 9_00
			w.forgeBook(d)
		},
		ledger.FaultOmitted + " promised": func(w *country) {
			w.owe(w.day+1, fuzhou, xiamen, 9_00)
			backup := w.regions[beijing].group.Backup()
			w.work(fuzhou, xiamen)
			w.start(beijing, backup)
		},
	}
	for name, forge := range forgeries {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withCenter(t, five, func(w *country) {
				w.oweAll()
				forge(w)
				w.settle(five...)
				var fault string
				_, _ = fmt.Sscan(name, &fault)
				d := w.wantFault(fuzhou, fault)
				w.wantUnpayable(ledger.RoundDisputed, fuzhou, xiamen)
				w.wantAlarms(xiamen, ledger.AlarmExtractWrong)
				if s := w.readStatement(chengdu); len(s.Rounds) != 1 || s.Rounds[0].Transfers[0].State != admin.TransferDue {
					w.t.Errorf("another region waits: %+v", s)
				}
				c, err := w.regions[fuzhou].Center().PlanAcceptance(w.t.Context(), d.ID)
				w.must(err)
				w.put(fuzhou, c)
				if s := w.readStatement(fuzhou); len(s.Rounds) != 1 || s.Disputes[0].Open {
					w.t.Errorf("after the acceptance: %+v", s)
				}
			})
		})
	}
}

// TestRepeatedDayIsCaught: the center forgets that it has settled a day, and settles it again in January.
func TestRepeatedDayIsCaught(t *testing.T) {
	t.Parallel()
	withCenter(t, five, func(w *country) {
		w.oweAll()
		w.settle(five...)
		w.nameCenter(chengdu, 2)
		w.lose(func(d *delivery) bool { return d.Center.Kind == "own-lines" })
		w.work(chengdu)
		w.put(chengdu, &ledger.RestoreLines{Epoch: 2, Settlement: ledger.FindMonth(w.day), Party: fuzhou})
		w.put(chengdu, &ledger.AddDeposits{Epoch: 2, Deposits: []ledger.Deposit{w.readDeposit(fuzhou, xiamen, w.day)}})
		passTime(31 * 24 * time.Hour)
		w.settle(append([]federation.Region{chengdu}, five...)...)
		if d := w.wantFault(xiamen, ledger.FaultRepeated); d.Day != w.day.String() || d.Peer != string(fuzhou) {
			w.t.Errorf("%+v", d)
		}
	})
}

// TestTwoHistoriesAreCaught: the center shows Chengdu another December, which peers notice when they close a
// day.
func TestTwoHistoriesAreCaught(t *testing.T) {
	t.Parallel()
	withCenter(t, five, func(w *country) {
		w.oweAll()
		w.work(five...)
		backup := w.regions[beijing].group.Backup()
		w.isolate(chengdu)
		w.settle(five...)
		w.start(beijing, backup)
		w.lose(func(d *delivery) bool { return d.Center.Kind == "vote" && d.to != chengdu })
		w.settle(beijing)
		w.owe(w.day+1, chengdu, fuzhou, 1_00)
		for _, code := range []federation.Region{chengdu, fuzhou} {
			if d := w.wantFault(code, ledger.FaultForked); len(d.Proofs) != 2 || d.Proofs[0].Text == d.Proofs[1].Text {
				w.t.Errorf("%+v", d)
			}
		}
		w.wantUnpayable(ledger.RoundPending, chengdu)
	})
}

// TestWrongSettlementIsReplaced: a settlement that is wrong for a majority never becomes final, and the next
// center closes the month again, with the same references.
func TestWrongSettlementIsReplaced(t *testing.T) {
	t.Parallel()
	withCenter(t, five, func(w *country) {
		w.oweAll()
		for _, peer := range []federation.Region{xiamen, chengdu} {
			d := w.readDeposit(fuzhou, peer, w.day)
			d.Day.Day++
			w.forgeBook(d)
		}
		w.settle(five...)
		reference := w.wantUnpayable(ledger.RoundPending, fujian).Transfers[0].Reference
		w.nameCenter(beijing, 2)
		w.nameCenter(chengdu, 3)
		w.settle(append([]federation.Region{chengdu}, five...)...)
		w.wantPaidOnce(five...)
		if got := w.readStatement(fujian).Rounds[0].Transfers[0].Reference; got[:6] != reference[:6] {
			w.t.Errorf("the reference %s has become %s", reference, got)
		}
	})
}

// TestRevokedKeyLosesNoDay: both regions' keys are revoked before their day is deposited.
func TestRevokedKeyLosesNoDay(t *testing.T) {
	t.Parallel()
	withCenter(t, five, func(w *country) {
		w.owe(w.day, xiamen, fuzhou, 100_00)
		for _, code := range []federation.Region{fuzhou, xiamen} {
			m := w.findMember(code)
			m.Keys[0].Revoked = true
			m.Keys = append(m.Keys, w.makeKey(code))
		}
		w.publishDirectory()
		w.work(fuzhou, fuzhou)
		w.settle(five...)
		w.wantRounds(1)
	})
}

// TestSuccessorTakesOver: Chengdu leaves with one unpaid transfer and days that no settlement has yet.
func TestSuccessorTakesOver(t *testing.T) {
	t.Parallel()
	withCenter(t, five, func(w *country) {
		w.owe(w.day, chengdu, fuzhou, 500_00)
		w.settle(five...)
		w.owe(w.day+1, chengdu, fuzhou, 30_00)
		w.findMember(chengdu).State = federation.MemberClosed
		w.addAlias(xiamen, federation.SuccessorAlias(chengdu))
		w.publishDirectory()
		w.isolate(chengdu)
		w.work(fuzhou)
		passTime(31 * 24 * time.Hour)
		w.settle(five[:4]...)
		s := w.readMonth(xiamen, w.regions[xiamen].FindLastMonth())
		if x := s.Rounds[0].Transfers; len(x) != 1 || x[0].From != string(xiamen) || x[0].Amount != "30.00" {
			w.t.Errorf("the successor's own transfer: %+v", x)
		}
		if x := s.Unconfirmed; len(x) != 1 || x[0].From != string(chengdu) || x[0].Amount != "500.00" || !x[0].PossiblyPaid {
			w.t.Fatalf("the transfer that it takes over: %+v", x)
		}
		w.must(w.match(xiamen, chengdu))
		w.wantList(xiamen, "30.00")
		w.wantList(xiamen, "500.00 30.00 copy")
		if absent := w.clearNow(fuzhou); len(absent) > 0 {
			w.t.Error(absent)
		}
	})
}
