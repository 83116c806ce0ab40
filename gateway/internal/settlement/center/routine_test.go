package center_test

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
	"gongji/gateway/internal/simtest/countrytest"
)

// signDirectory signs the next directory now. The function that it returns installs it.
func signDirectory(w *countrytest.Country) func(...federation.Region) {
	digest := w.Regions[w.Codes[0]].Ledger.InForce().Directory.Digest()
	countrytest.PassTime(2 * time.Second)
	w.Data.Previous = hex.EncodeToString(digest[:])
	w.Data.Version, w.Data.Issued = w.Data.Version+1, time.Now().UTC().Truncate(time.Second)
	signed, err := federation.SignDirectory(w.Data, (&countrytest.CheapSealer{ID: "root"}).Sign)
	w.Must(err)
	return func(codes ...federation.Region) {
		for _, code := range codes {
			w.Put(code, &ledger.SetDirectory{Signed: signed})
		}
	}
}

// forgeHead lets Beijing close December with a head that has one more debtor, whose debt Beijing collects.
func forgeHead(
	w *countrytest.Country, debtor federation.Region, amount money.Amount, routes ...ledger.SettlementRoute,
) {
	countrytest.PassTime(10 * time.Minute)
	backup := w.Regions[beijing].Group.Backup()
	w.Lose(func(d *countrytest.Delivery) bool { return d.Center.Kind == "vote" })
	w.Work(beijing)
	s, err := leader.ReadState(w.T.Context(), w.Regions[beijing].Log, w.Regions[beijing].Ledger,
		func(v ledger.View) (*ledger.Settlement, error) { return v.Settlement(1) })
	w.Must(err)
	w.Start(beijing, backup)
	w.SetTamper(nil)
	h := s.Head
	h.FindPosition(beijing).Receivable += amount
	h.Positions, h.Routes = append(h.Positions, ledger.ClearingPosition{Region: debtor, Payable: amount}), routes
	slices.SortFunc(h.Positions, func(a, b ledger.ClearingPosition) int { return cmp.Compare(a.Region, b.Region) })
	w.Put(beijing, &ledger.CutOff{Epoch: 1})
	w.Put(beijing, &ledger.KeepHead{Head: h, Epoch: 1, Last: true, Signed: ledger.SignedHead{
		Number: 1, Month: h.Month, Digest: federationtest.Hash([]byte(h.Text())), Center: beijing, Epoch: 1,
	}})
}

// TestSerialOfAConfirmationBlocksNoStatement: the bank uses the serial of a confirmation by hand again.
func TestSerialOfAConfirmationBlocksNoStatement(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, reference string) {
		c, err := w.Regions[beijing].PlanConfirmation(w.T.Context(), w.FindTransfer(beijing, fuzhou).Round, fuzhou, 400_00,
			"1")
		w.Must(err)
		w.Put(beijing, c)
		w.Must(w.Match(beijing, beijing, countrytest.NewEntry("1", fuzhou, 400_00, reference)))
		countrytest.PassTime(24 * time.Hour)
		w.Must(w.Match(beijing, beijing,
			countrytest.NewEntry("1", xiamen, 400_00, w.FindTransfer(xiamen, beijing).Reference)))
	})
}

// TestUnidentifiedPaymentKeepsTheDoubt: after a restore, the statement shows the payment without its reference.
func TestUnidentifiedPaymentKeepsTheDoubt(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, reference string) {
		backup := w.Regions[fuzhou].Group.Backup()
		w.WantList(fuzhou, "400.00")
		w.Restore(fuzhou, backup)
		w.Must(w.Match(fuzhou, fuzhou, countrytest.NewEntry("1", beijing, -400_00, reference[:16])))
		w.WantList(fuzhou, "")
	})
}

// TestEarlyMatchKeepsTheDoubt: the backup has the settlement before it is final, and the statement is matched
// before the restored region has reached the center.
func TestEarlyMatchKeepsTheDoubt(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, fuzhou, beijing, 400_00)
		w.Settle(beijing)
		backup := w.Regions[fuzhou].Group.Backup()
		w.Work(five...)
		reference := w.WantList(fuzhou, "400.00").Payments[0].Reference
		w.Restore(fuzhou, backup)
		w.Must(w.Match(fuzhou, fuzhou, countrytest.NewEntry("1", beijing, -400_00, reference)))
		w.Work(fuzhou)
		w.WantList(fuzhou, "")
	})
}

// TestOldStatementKeepsTheSuccessorsDoubt: the statement ends weeks before the region has left.
func TestOldStatementKeepsTheSuccessorsDoubt(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, chengdu, fuzhou, 500_00)
		w.Settle(five...)
		settled := date.Of(time.Now())
		countrytest.PassTime(20 * 24 * time.Hour)
		w.WantList(chengdu, "500.00")
		w.Leave(xiamen, chengdu)
		old := &bankfile.Statement{Account: countrytest.AccountOf(chengdu), From: settled - 32, Until: settled - 2}
		if c, err := w.Regions[xiamen].Bank().PlanMatch(w.T.Context(), old); err == nil {
			w.Put(xiamen, c)
		}
		w.WantList(xiamen, "")
	})
}

// TestLastSuccessorChecksEachAccount: a successor leaves in turn, and may have paid from its own account.
func TestLastSuccessorChecksEachAccount(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, chengdu, beijing, 500_00)
		w.Settle(five...)
		w.Leave(fuzhou, chengdu)
		w.Leave(xiamen, fuzhou)
		w.Settle(beijing, fujian, xiamen)
		w.Must(w.Match(xiamen, chengdu))
		why := w.WantList(xiamen, "").LeftOut
		if len(why) != 1 || !strings.Contains(why[0].EN, "all paying accounts") {
			w.T.Errorf("%+v", why)
		}
		w.Must(w.Match(xiamen, fuzhou))
		w.WantList(xiamen, "")
		cancelAssumed(w)
		w.WantList(xiamen, "500.00")
	})
}

// TestReturnedPartListsOnlyThatPart: the first part comes back while the second one is at the bank.
func TestReturnedPartListsOnlyThatPart(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, fuzhou, chengdu, 100_00)
		w.Owe(w.Day, xiamen, chengdu, 300_00)
		w.Settle(five...)
		w.Confirm(string(beijing), string(fuzhou), w.FindTransfer(beijing, fuzhou))
		reference := w.WantList(beijing, "100.00").Payments[0].Reference
		w.Confirm(string(beijing), string(xiamen), w.FindTransfer(beijing, xiamen))
		w.WantList(beijing, "300.00")
		w.Must(w.Match(beijing, beijing, countrytest.NewEntry("1", chengdu, -100_00, reference),
			countrytest.NewEntry("2", chengdu, 100_00, reference)))
		w.Must(w.Decide(beijing, "2", "return", reference+"-1"))
		w.WantList(beijing, "100.00")
	})
}

// TestAgentChangeDisputesNothing: the directory is signed before the cut-off, and reaches the center after it.
func TestAgentChangeDisputesNothing(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.AddAlias(fujian, "clearing:35")
		w.PublishDirectory()
		w.Work(five...)
		w.OweAll()
		m := w.FindMember(fujian)
		m.Aliases = slices.DeleteFunc(m.Aliases, func(a string) bool { return a == "clearing:35" })
		w.AddAlias(fuzhou, "clearing:35")
		install := signDirectory(w)
		install(five[1:]...)
		countrytest.PassTime(10 * time.Minute)
		w.Settle(five...)
		install(beijing)
		w.Settle(five...)
		wantPaidOnce(w, five...)
	})
}

// TestCenterInventsNoDebtOfALeftRegion: the head has no route for that region, so its successor checks nothing.
func TestCenterInventsNoDebtOfALeftRegion(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, fuzhou, fujian, 1_00)
		w.Work(five...)
		w.Leave(xiamen, chengdu)
		forgeHead(w, chengdu, 1_000_000_00)
		w.Settle(five[:4]...)
		cancelAssumed(w)
		w.WantList(xiamen, "")
		w.WantAlarms(xiamen, ledger.AlarmExtractWrong)
	})
}

// TestCenterCannotMakeACreditorAnAgent: the center replaces its debt to Chengdu with that of an invented region.
func TestCenterCannotMakeACreditorAnAgent(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, fuzhou, chengdu, 500_00)
		w.Work(five...)
		forgeHead(w, "659000", 500_00, ledger.SettlementRoute{Region: "659000", Via: chengdu})
		w.Settle(five...)
		w.T.Logf("%+v", w.ReadStatement(chengdu).Balances)
		w.WantAlarms(chengdu, ledger.AlarmExtractWrong)
	})
}

// TestRevokedCenterKeyStopsNoEpoch: the center closes a month after the revocation of its key is signed, and
// before that directory is installed.
func TestRevokedCenterKeyStopsNoEpoch(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.OweAll()
		old, m := w.Sealers[beijing].ID, w.FindMember(beijing)
		m.Keys[0].Revoked = true
		m.Keys = append(m.Keys, w.MakeKey(beijing))
		next := w.Sealers[beijing].ID
		w.AddAlias(chengdu, federation.CenterAlias(2))
		install := signDirectory(w)
		w.Sealers[beijing].ID = old
		w.Settle(five...)
		install(five...)
		w.Sealers[beijing].ID = next
		w.Must(w.Regions[chengdu].Center().Lead(w.T.Context()))
	})
}

// TestNewMemberCanBecomeTheCenter: the former center has renewed its key since the last settlement.
func TestNewMemberCanBecomeTheCenter(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		const fresh = federation.Region("990000")
		w.OweAll()
		w.Settle(five...)
		w.FindMember(beijing).Keys = []federation.Key{w.MakeKey(beijing)}
		w.PublishDirectory()
		w.Settle(five...)
		w.Codes, w.Sealers[fresh] = append(slices.Clone(five), fresh), new(countrytest.CheapSealer)
		w.Data.Members = append(w.Data.Members, federation.Member{
			Code: fresh, Name: string(fresh), State: federation.MemberOpen, Protocol: federation.ProtocolInbox,
			Keys: []federation.Key{w.MakeKey(fresh)},
		})
		w.Start(fresh, consensustest.Backup{})
		w.Put(fresh, &ledger.Upgrade{Format: ledger.FormatNewest})
		w.NameCenter(fresh, 2)
		w.Must(w.Regions[fresh].Center().Lead(w.T.Context()))
	})
}

// TestSuccessorLearnsAllMarks: eleven pools have paid for seven months, and are merged into one.
func TestSuccessorLearnsAllMarks(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, countrytest.ListCodes(13), func(w *countrytest.Country) {
		hub, successor, pools := w.Codes[0], w.Codes[1], w.Codes[2:]
		for month := ledger.FindMonth(w.Day); month < w.Day+180; month = ledger.NextMonth(month) {
			countrytest.PassTime(time.Until(ledger.FindCutOff(month)))
			for _, pool := range pools {
				w.Owe(month+5, pool, hub, 1_00)
			}
			w.Settle(w.Codes...)
			for _, x := range w.ReadMonth(hub, month).Rounds[0].Transfers {
				w.Confirm(x.From, x.To, x)
				w.Confirm(x.To, x.From, x)
			}
			w.Work(w.Codes...)
		}
		w.Leave(successor, pools...)
		w.Settle(hub, successor)
		w.Settle(hub, successor)
		if s := w.ReadMonth(successor, ledger.FindMonth(date.Of(time.Now()))); len(s.Unconfirmed) > 0 {
			w.T.Errorf("%d paid transfers are open again, such as %+v", len(s.Unconfirmed), s.Unconfirmed[0])
		}
	})
}

// TestHugeDaysStopNoSettlement: three of seven members sign days with the largest totals that the center accepts.
func TestHugeDaysStopNoSettlement(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, countrytest.ListCodes(7), func(w *countrytest.Country) {
		w.Owe(w.Day, w.Codes[1], w.Codes[2], 1_00)
		w.Settle(w.Codes...)
		countrytest.PassTime(20 * 24 * time.Hour)
		today, a, most := date.Of(time.Now()), w.Codes[4], money.Max/100
		w.Owe(today-1, w.Codes[1], w.Codes[2], 2_00)
		var all []ledger.Deposit
		for _, b := range w.Codes[5:] {
			for day := today - 1095; day < today; day++ {
				d := ledger.ClosedDay{A: a, B: b, Day: day, ViaCenter: true, Chain: make([]byte, federation.HashSize)}
				d.Sum.AToB = ledger.DayTotals{Count: 1, Captured: most, Refunded: -most, Corrections: most}
				if d.Sum.AToB.Owed() < 3*most {
					d.Sum.AToB.Corrections = -most
				}
				for _, code := range []federation.Region{a, b} {
					id, value, _ := w.Sealers[code].Sign([]byte(d.Text()))
					*d.SignatureOf(code) = ledger.DaySignature{KeyID: id, At: time.Now(), Value: value}
				}
				all = append(all, ledger.Deposit{Day: d})
			}
		}
		for batch := range slices.Chunk(all, 64) {
			_, err := w.Regions[w.Codes[0]].Center().Answer(w.T.Context(), a,
				&ledger.CenterAsk{Kind: "deposit", Epoch: 1, Deposits: batch})
			w.Must(err)
		}
		countrytest.PassTime(11 * 24 * time.Hour)
		w.Settle(w.Codes[:4]...)
		wantPaidOnce(w, w.Codes[1:3]...)
	})
}

// removeChengdu takes Chengdu out of the directory, which revokes its key, and names Xiamen as its successor.
func removeChengdu(w *countrytest.Country) {
	w.Codes, w.Data.Members = five[:4], w.Data.Members[:4]
	w.AddAlias(xiamen, federation.SuccessorAlias(chengdu))
	w.PublishDirectory()
	w.Isolate(chengdu)
}

// TestRemovedRegionKeepsItsDays: a deposited day of a removed region meets a new center before its cut-off.
func TestRemovedRegionKeepsItsDays(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, chengdu, fuzhou, 500_00)
		w.Work(five...)
		removeChengdu(w)
		w.NameCenter(fujian, 2)
		for range 2 {
			w.Settle(fujian, beijing, fuzhou, xiamen)
			countrytest.PassTime(31 * 24 * time.Hour)
		}
		w.T.Log(w.Regions[fuzhou].Center().Follow(w.T.Context()))
		wantPaidOnce(w, fuzhou)
	})
}

// TestRemovedCreditorStaysPaid: the successor does not wait for money that its predecessor has confirmed.
func TestRemovedCreditorStaysPaid(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, beijing, chengdu, 500_00)
		w.Settle(five...)
		x := w.FindTransfer(beijing, chengdu)
		w.Confirm(x.From, x.To, x)
		w.Confirm(x.To, x.From, x)
		w.Work(five...)
		removeChengdu(w)
		w.Settle(w.Codes...)
		w.WantState(xiamen, beijing, "confirmed 500.00")
	})
}
