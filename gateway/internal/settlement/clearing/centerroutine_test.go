package clearing_test

// This file tests the center and the bank with renewed keys, changed agents, mergers and imperfect statements.

import (
	"cmp"
	"encoding/hex"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/consensus/consensustest"
	"gongji/federation"
	"gongji/federation/federationtest"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/formats/bankfile"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

// signDirectory signs the next directory now. The function that it returns installs it.
func (w *country) signDirectory() func(...federation.Region) {
	digest := w.regions[w.codes[0]].Ledger.InForce().Directory.Digest()
	passTime(2 * time.Second)
	w.data.Previous = hex.EncodeToString(digest[:])
	w.data.Version, w.data.Issued = w.data.Version+1, time.Now().UTC().Truncate(time.Second)
	signed, err := federation.SignDirectory(w.data, (&cheapSealer{id: "root"}).Sign)
	w.must(err)
	return func(codes ...federation.Region) {
		for _, code := range codes {
			w.put(code, &ledger.SetDirectory{Signed: signed})
		}
	}
}

func (w *country) leave(successor federation.Region, codes ...federation.Region) {
	for _, code := range codes {
		w.findMember(code).State = federation.MemberClosed
		w.addAlias(successor, federation.SuccessorAlias(code))
	}
	w.publishDirectory()
	w.isolate(codes...)
}

// forgeHead lets Beijing close December with a head that has one more debtor, whose debt Beijing collects.
func (w *country) forgeHead(debtor federation.Region, amount money.Amount, routes ...ledger.SettlementRoute) {
	passTime(10 * time.Minute)
	backup := w.regions[beijing].group.Backup()
	w.lose(func(d *delivery) bool { return d.Center.Kind == "vote" })
	w.work(beijing)
	s, err := leader.ReadState(w.t.Context(), w.regions[beijing].Log, w.regions[beijing].Ledger,
		func(v ledger.View) (*ledger.Settlement, error) { return v.Settlement(1) })
	w.must(err)
	w.start(beijing, backup)
	w.setTamper(nil)
	h := s.Head
	h.FindPosition(beijing).Receivable += amount
	h.Positions, h.Routes = append(h.Positions, ledger.ClearingPosition{Region: debtor, Payable: amount}), routes
	slices.SortFunc(h.Positions, func(a, b ledger.ClearingPosition) int { return cmp.Compare(a.Region, b.Region) })
	w.put(beijing, &ledger.CutOff{Epoch: 1})
	w.put(beijing, &ledger.KeepHead{Head: h, Epoch: 1, Last: true, Signed: ledger.SignedHead{
		Number: 1, Month: h.Month, Digest: federationtest.Hash([]byte(h.Text())), Center: beijing, Epoch: 1,
	}})
}

// TestSerialOfAConfirmationBlocksNoStatement: the bank uses the serial of a confirmation by hand again.
func TestSerialOfAConfirmationBlocksNoStatement(t *testing.T) {
	t.Parallel()
	withTransfers(t, func(w *country, reference string) {
		c, err := w.regions[beijing].PlanConfirmation(w.t.Context(), w.findTransfer(beijing, fuzhou).Round, fuzhou, 400_00,
			"1")
		w.must(err)
		w.put(beijing, c)
		w.must(w.match(beijing, beijing, entry("1", fuzhou, 400_00, reference)))
		passTime(24 * time.Hour)
		w.must(w.match(beijing, beijing, entry("1", xiamen, 400_00, w.findTransfer(xiamen, beijing).Reference)))
	})
}

// TestUnidentifiedPaymentKeepsTheDoubt: after a restore, the statement shows the payment without its reference.
func TestUnidentifiedPaymentKeepsTheDoubt(t *testing.T) {
	t.Parallel()
	withTransfers(t, func(w *country, reference string) {
		backup := w.regions[fuzhou].group.Backup()
		w.wantList(fuzhou, "400.00")
		w.restore(fuzhou, backup)
		w.must(w.match(fuzhou, fuzhou, entry("1", beijing, -400_00, reference[:16])))
		w.wantList(fuzhou, "")
	})
}

// TestEarlyMatchKeepsTheDoubt: the backup has the settlement before it is final, and the statement is matched
// before the restored region has reached the center.
func TestEarlyMatchKeepsTheDoubt(t *testing.T) {
	t.Parallel()
	withCenter(t, five, func(w *country) {
		w.owe(w.day, fuzhou, beijing, 400_00)
		w.settle(beijing)
		backup := w.regions[fuzhou].group.Backup()
		w.work(five...)
		reference := w.wantList(fuzhou, "400.00").Payments[0].Reference
		w.restore(fuzhou, backup)
		w.must(w.match(fuzhou, fuzhou, entry("1", beijing, -400_00, reference)))
		w.work(fuzhou)
		w.wantList(fuzhou, "")
	})
}

// TestOldStatementKeepsTheSuccessorsDoubt: the statement ends weeks before the region has left.
func TestOldStatementKeepsTheSuccessorsDoubt(t *testing.T) {
	t.Parallel()
	withCenter(t, five, func(w *country) {
		w.owe(w.day, chengdu, fuzhou, 500_00)
		w.settle(five...)
		settled := date.Of(time.Now())
		passTime(20 * 24 * time.Hour)
		w.wantList(chengdu, "500.00")
		w.leave(xiamen, chengdu)
		old := &bankfile.Statement{Account: accountOf(chengdu), From: settled - 32, Until: settled - 2}
		if c, err := w.regions[xiamen].Bank().PlanMatch(w.t.Context(), old); err == nil {
			w.put(xiamen, c)
		}
		w.wantList(xiamen, "")
	})
}

// TestLastSuccessorChecksEachAccount: a successor leaves in turn, and may have paid from its own account.
func TestLastSuccessorChecksEachAccount(t *testing.T) {
	t.Parallel()
	withCenter(t, five, func(w *country) {
		w.owe(w.day, chengdu, beijing, 500_00)
		w.settle(five...)
		w.leave(fuzhou, chengdu)
		w.leave(xiamen, fuzhou)
		w.settle(beijing, fujian, xiamen)
		w.must(w.match(xiamen, chengdu))
		why := w.wantList(xiamen, "").LeftOut
		if len(why) != 1 || !strings.Contains(why[0].EN, "account of "+string(fuzhou)) {
			w.t.Errorf("%+v", why)
		}
		w.must(w.match(xiamen, fuzhou))
		w.wantList(xiamen, "500.00 copy")
	})
}

// TestReturnedPartListsOnlyThatPart: the first part comes back while the second one is at the bank.
func TestReturnedPartListsOnlyThatPart(t *testing.T) {
	t.Parallel()
	withCenter(t, five, func(w *country) {
		w.owe(w.day, fuzhou, chengdu, 100_00)
		w.owe(w.day, xiamen, chengdu, 300_00)
		w.settle(five...)
		w.confirm(string(beijing), string(fuzhou), w.findTransfer(beijing, fuzhou))
		reference := w.wantList(beijing, "100.00").Payments[0].Reference
		w.confirm(string(beijing), string(xiamen), w.findTransfer(beijing, xiamen))
		w.wantList(beijing, "300.00")
		w.must(w.match(beijing, beijing, entry("1", chengdu, -100_00, reference), entry("2", chengdu, 100_00, reference)))
		w.reverse(beijing, reference)
		w.wantList(beijing, "100.00")
	})
}

// TestAgentChangeDisputesNothing: the directory is signed before the cut-off, and reaches the center after it.
func TestAgentChangeDisputesNothing(t *testing.T) {
	t.Parallel()
	withCenter(t, five, func(w *country) {
		w.addAlias(fujian, "clearing:35")
		w.publishDirectory()
		w.work(five...)
		w.oweAll()
		m := w.findMember(fujian)
		m.Aliases = slices.DeleteFunc(m.Aliases, func(a string) bool { return a == "clearing:35" })
		w.addAlias(fuzhou, "clearing:35")
		install := w.signDirectory()
		install(five[1:]...)
		passTime(10 * time.Minute)
		w.settle(five...)
		install(beijing)
		w.settle(five...)
		w.wantPaidOnce(five...)
	})
}

// TestCenterInventsNoDebtOfALeftRegion: the head has no route for that region, so its successor checks nothing.
func TestCenterInventsNoDebtOfALeftRegion(t *testing.T) {
	t.Parallel()
	withCenter(t, five, func(w *country) {
		w.owe(w.day, fuzhou, fujian, 1_00)
		w.work(five...)
		w.leave(xiamen, chengdu)
		w.forgeHead(chengdu, 1_000_000_00)
		w.settle(five[:4]...)
		_ = w.match(xiamen, chengdu) // the account shows no payment
		w.wantList(xiamen, "")
		w.wantAlarms(xiamen, ledger.AlarmExtractWrong)
	})
}

// TestCenterCannotMakeACreditorAnAgent: the center replaces its debt to Chengdu with that of an invented region.
func TestCenterCannotMakeACreditorAnAgent(t *testing.T) {
	t.Parallel()
	withCenter(t, five, func(w *country) {
		w.owe(w.day, fuzhou, chengdu, 500_00)
		w.work(five...)
		w.forgeHead("659000", 500_00, ledger.SettlementRoute{Region: "659000", Via: chengdu})
		w.settle(five...)
		w.t.Logf("%+v", w.readStatement(chengdu).Balances)
		w.wantAlarms(chengdu, ledger.AlarmExtractWrong)
	})
}

// TestRevokedCenterKeyStopsNoEpoch: the center closes a month after the revocation of its key is signed, and
// before that directory is installed.
func TestRevokedCenterKeyStopsNoEpoch(t *testing.T) {
	t.Parallel()
	withCenter(t, five, func(w *country) {
		w.oweAll()
		old, m := w.sealers[beijing].id, w.findMember(beijing)
		m.Keys[0].Revoked = true
		m.Keys = append(m.Keys, w.makeKey(beijing))
		next := w.sealers[beijing].id
		w.addAlias(chengdu, federation.CenterAlias(2))
		install := w.signDirectory()
		w.sealers[beijing].id = old
		w.settle(five...)
		install(five...)
		w.sealers[beijing].id = next
		w.must(w.regions[chengdu].Center().Lead(w.t.Context()))
	})
}

// TestNewMemberCanBecomeTheCenter: the former center has renewed its key since the last settlement.
func TestNewMemberCanBecomeTheCenter(t *testing.T) {
	t.Parallel()
	withCenter(t, five, func(w *country) {
		const fresh = federation.Region("990000")
		w.oweAll()
		w.settle(five...)
		w.findMember(beijing).Keys = []federation.Key{w.makeKey(beijing)}
		w.publishDirectory()
		w.settle(five...)
		w.codes, w.sealers[fresh] = append(slices.Clone(five), fresh), new(cheapSealer)
		w.data.Members = append(w.data.Members, federation.Member{
			Code: fresh, Name: string(fresh), State: federation.MemberOpen, Protocol: federation.ProtocolInbox,
			Keys: []federation.Key{w.makeKey(fresh)},
		})
		w.start(fresh, consensustest.Backup{})
		w.put(fresh, &ledger.Upgrade{Format: ledger.FormatNewest})
		w.nameCenter(fresh, 2)
		w.must(w.regions[fresh].Center().Lead(w.t.Context()))
	})
}

// TestSuccessorLearnsAllMarks: eleven pools have paid for seven months, and are merged into one.
func TestSuccessorLearnsAllMarks(t *testing.T) {
	t.Parallel()
	withCenter(t, listCodes(13), func(w *country) {
		hub, successor, pools := w.codes[0], w.codes[1], w.codes[2:]
		for month := ledger.FindMonth(w.day); month < w.day+180; month = ledger.NextMonth(month) {
			passTime(time.Until(ledger.FindCutOff(month)))
			for _, pool := range pools {
				w.owe(month+5, pool, hub, 1_00)
			}
			w.settle(w.codes...)
			for _, x := range w.readMonth(hub, month).Rounds[0].Transfers {
				w.confirm(x.From, x.To, x)
				w.confirm(x.To, x.From, x)
			}
			w.work(w.codes...)
		}
		w.leave(successor, pools...)
		w.settle(hub, successor)
		w.settle(hub, successor)
		if s := w.readMonth(successor, ledger.FindMonth(date.Of(time.Now()))); len(s.Unconfirmed) > 0 {
			w.t.Errorf("%d paid transfers are open again, such as %+v", len(s.Unconfirmed), s.Unconfirmed[0])
		}
	})
}

// TestHugeDaysStopNoSettlement: three of seven members sign days with the largest totals that the center accepts.
func TestHugeDaysStopNoSettlement(t *testing.T) {
	t.Parallel()
	withCenter(t, listCodes(7), func(w *country) {
		w.owe(w.day, w.codes[1], w.codes[2], 1_00)
		w.settle(w.codes...)
		passTime(20 * 24 * time.Hour)
		today, a, most := date.Of(time.Now()), w.codes[4], money.Max/100
		w.owe(today-1, w.codes[1], w.codes[2], 2_00)
		var all []ledger.Deposit
		for _, b := range w.codes[5:] {
			for day := today - 1095; day < today; day++ {
				d := ledger.ClosedDay{A: a, B: b, Day: day, ViaCenter: true, Chain: make([]byte, federation.HashSize)}
				d.Sum.AToB = ledger.DayTotals{Count: 1, Captured: most, Refunded: -most, Corrections: most}
				if d.Sum.AToB.Owed() < 3*most {
					d.Sum.AToB.Corrections = -most
				}
				for _, code := range []federation.Region{a, b} {
					id, value, _ := w.sealers[code].Sign([]byte(d.Text()))
					*d.SignatureOf(code) = ledger.DaySignature{KeyID: id, At: time.Now(), Value: value}
				}
				all = append(all, ledger.Deposit{Day: d})
			}
		}
		for batch := range slices.Chunk(all, 64) {
			_, err := w.regions[w.codes[0]].Center().Answer(w.t.Context(), a,
				&ledger.CenterAsk{Kind: "deposit", Epoch: 1, Deposits: batch})
			w.must(err)
		}
		passTime(11 * 24 * time.Hour)
		w.settle(w.codes[:4]...)
		w.wantPaidOnce(w.codes[1:3]...)
	})
}

// removeChengdu takes Chengdu out of the directory, which revokes its key, and names Xiamen as its successor.
func (w *country) removeChengdu() {
	w.codes, w.data.Members = five[:4], w.data.Members[:4]
	w.addAlias(xiamen, federation.SuccessorAlias(chengdu))
	w.publishDirectory()
	w.isolate(chengdu)
}

// TestRemovedRegionKeepsItsDays: a deposited day of a removed region meets a new center before its cut-off.
func TestRemovedRegionKeepsItsDays(t *testing.T) {
	t.Parallel()
	withCenter(t, five, func(w *country) {
		w.owe(w.day, chengdu, fuzhou, 500_00)
		w.work(five...)
		w.removeChengdu()
		w.nameCenter(fujian, 2)
		for range 2 {
			w.settle(fujian, beijing, fuzhou, xiamen)
			passTime(31 * 24 * time.Hour)
		}
		w.t.Log(w.regions[fuzhou].Center().Follow(w.t.Context()))
		w.wantPaidOnce(fuzhou)
	})
}

// TestRemovedCreditorStaysPaid: the successor does not wait for money that its predecessor has confirmed.
func TestRemovedCreditorStaysPaid(t *testing.T) {
	t.Parallel()
	withCenter(t, five, func(w *country) {
		w.owe(w.day, beijing, chengdu, 500_00)
		w.settle(five...)
		x := w.findTransfer(beijing, chengdu)
		w.confirm(x.From, x.To, x)
		w.confirm(x.To, x.From, x)
		w.work(five...)
		w.removeChengdu()
		w.settle(w.codes...)
		w.wantState(xiamen, beijing, "confirmed 500.00")
	})
}
