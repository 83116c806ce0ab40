package clearing_test

// This file follows transfers into payment lists and bank statements.

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/formats/bankfile"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/settlement/bank"
)

// entry is a row of today. A negative amount is paid to the other region.
func entry(serial string, other federation.Region, amount money.Amount, remark string) bankfile.Entry {
	return bankfile.Entry{
		Serial: serial, Day: date.Of(time.Now()), Incoming: amount > 0, Amount: max(amount, -amount),
		Account: accountOf(other), Remark: remark,
	}
}

// match lets a region match a statement of an owner's account, which covers the last two months.
func (w *country) match(at, owner federation.Region, entries ...bankfile.Entry) error {
	today := date.Of(time.Now())
	s := &bankfile.Statement{
		Account: accountOf(owner), AccountRow: 1, From: today - 62, Until: today, Entries: slices.Clone(entries),
	}
	for i := range s.Entries {
		s.Entries[i].Row = i + 2
	}
	c, err := w.regions[at].Bank().PlanMatch(w.t.Context(), s)
	if err != nil {
		return err
	}
	return w.try(at, c)
}

func (w *country) reverse(at federation.Region, id string) {
	w.t.Helper()
	c, err := w.regions[at].Bank().PlanReversal(w.t.Context(), id)
	w.must(err)
	w.put(at, c)
}

// wantList exports a payment list, and compares its amounts.
func (w *country) wantList(at federation.Region, want string) *admin.PaymentList {
	w.t.Helper()
	passTime(time.Second)
	list, c, err := w.regions[at].Bank().PlanList(w.t.Context())
	if w.must(err); c != nil {
		w.put(at, c)
		if w.try(at, c) == nil {
			w.t.Error("two concurrent lists have the same transfer")
		}
	}
	var got []string
	for _, p := range list.Payments {
		got = append(got, p.Amount)
	}
	if list.Copy {
		got = append(got, "copy")
	}
	if strings.Join(got, " ") != want {
		w.t.Fatalf("%s lists %q, want %q: %v", at, got, want, list.LeftOut)
	}
	return list
}

// findTransfer returns a region's December transfer with a peer.
func (w *country) findTransfer(at, peer federation.Region) admin.ClearingTransfer {
	w.t.Helper()
	all := w.readStatement(at).Rounds[0].Transfers
	return all[slices.IndexFunc(all, func(x admin.ClearingTransfer) bool { return x.Peer == string(peer) })]
}

func (w *country) wantState(at, peer federation.Region, want string) {
	w.t.Helper()
	x := w.findTransfer(at, peer)
	if got := strings.TrimSpace(x.State + " " + x.Settled + " " + x.Issue); got != want {
		w.t.Fatalf("%s with %s: %q, want %q", at, peer, got, want)
	}
	for _, b := range w.readStatement(at).Balances {
		left := w.parseAmount(x.Amount) - w.parseSigned(x.Settled)
		if !x.Incoming {
			left = -left
		}
		if b.Peer == x.Peer && (w.parseSigned(b.Closing) != left ||
			w.parseSigned(b.Opening)+w.parseSigned(b.Settlements)-w.parseSigned(b.Bank) != left) {
			w.t.Fatalf("%s has the balance %+v for %+v", at, b, x)
		}
	}
}

func (w *country) parseSigned(yuan string) money.Amount {
	if rest, negative := strings.CutPrefix(yuan, "-"); negative {
		return -w.parseAmount(rest)
	}
	return w.parseAmount(yuan)
}

// withTransfers lets Fuzhou and Xiamen each owe Beijing 400.00, in a settlement and in a round.
func withTransfers(t *testing.T, test func(w *country, reference string)) {
	t.Helper()
	for _, route := range []string{"center", "rounds"} {
		t.Run(route, func(t *testing.T) {
			t.Parallel()
			withCenter(t, five, func(w *country) {
				if route == "rounds" {
					w.put(beijing, &ledger.JoinEpoch{Epoch: 1, Token: w.readMembership(beijing).Token, Synced: true})
				}
				w.owe(w.day, fuzhou, beijing, 400_00)
				w.owe(w.day, xiamen, beijing, 400_00)
				w.settle(five...)
				w.clearEverywhere()
				reference := w.findTransfer(fuzhou, beijing).Reference
				if !ledger.IsReference(reference) || strings.HasPrefix(reference, ledger.RoundPrefix) != (route == "rounds") {
					w.t.Fatal(reference)
				}
				test(w, reference)
			})
		})
	}
}

// TestEntryCountsOnce: overlapping statements, a confirmation by hand and a second export count nothing twice.
func TestEntryCountsOnce(t *testing.T) {
	t.Parallel()
	withTransfers(t, func(w *country, reference string) {
		w.wantList(fuzhou, "400.00")
		w.wantList(fuzhou, "400.00 copy")
		paid := entry("1", beijing, -400_00, "清算 "+strings.ToLower(reference[:9])+" "+reference[9:])
		fee := bankfile.Entry{Serial: "1", Day: paid.Day, Amount: 5_00, Remark: "手续费 " + reference}
		w.must(w.match(fuzhou, fuzhou, paid, fee, entry("2", "999999", -7_00, "医院结算")))
		w.wantList(fuzhou, "")
		w.work(fuzhou)
		w.wantState(beijing, fuzhou, "paid 0.00")
		w.confirm(string(beijing), string(fuzhou), w.findTransfer(beijing, fuzhou))
		first := entry("7", fuzhou, 400_00, reference)
		w.must(w.match(beijing, beijing, first))
		w.must(w.match(beijing, beijing, first, entry("8", xiamen, 400_00, w.findTransfer(xiamen, beijing).Reference)))
		w.wantState(beijing, fuzhou, "confirmed 400.00")
		w.wantState(beijing, xiamen, "confirmed 400.00")
		w.work(beijing)
		w.wantState(fuzhou, beijing, "confirmed 400.00")
		w.wantAlarms(beijing)
		w.wantList(xiamen, "")
	})
}

// TestBadStatementChangesNothing: the error names the row and the cause.
func TestBadStatementChangesNothing(t *testing.T) {
	t.Parallel()
	withTransfers(t, func(w *country, reference string) {
		good, other := entry("1", fuzhou, 100_00, reference), entry("2", fuzhou, 300_00, reference)
		w.must(w.match(beijing, beijing, good))
		changed, future := good, other
		changed.Amount, future.Day = 400_00, future.Day+1
		before := fmt.Sprintf("%+v", w.readStatement(beijing))
		for want, err := range map[string]error{
			"Row 2: the entry 1 was matched before":       w.match(beijing, beijing, good),
			"Row 1: the statement is for account":         w.match(beijing, xiamen, other),
			"Row 3: the entry 1 has the amount 400.00":    w.match(beijing, beijing, other, changed),
			"Row 3: the entry 2 is already in row 2":      w.match(beijing, beijing, other, other),
			"Row 2: the date " + future.Day.String():      w.match(beijing, beijing, future),
			"None of the statement's 1 entries has a tra": w.match(beijing, beijing, entry("3", "999999", 1, "利息")),
		} {
			if e, ok := errors.AsType[*bank.Error](err); !ok || !strings.HasPrefix(e.Text.EN, want) || e.Text.ZH == "" {
				w.t.Errorf("%v, want %s", err, want)
			}
		}
		if after := fmt.Sprintf("%+v", w.readStatement(beijing)); after != before {
			w.t.Errorf("the statement has changed:\n%s\n%s", before, after)
		}
	})
}

// TestIrregularEntriesAreOpenWork: partial, double, returned and unidentified transfers keep an alarm open.
func TestIrregularEntriesAreOpenWork(t *testing.T) {
	t.Parallel()
	withTransfers(t, func(w *country, reference string) {
		for i, step := range []struct {
			amount money.Amount
			want   string
		}{
			{100_00, "due 100.00 partial"},
			{300_00, "confirmed 400.00"},
			{400_00, "confirmed 800.00 double"},
			{-400_00, "confirmed 400.00"},
			{-400_00, "confirmed 0.00 returned"},
		} {
			w.must(w.match(beijing, beijing, entry(fmt.Sprint(i), fuzhou, step.amount, reference)))
			if w.wantState(beijing, fuzhou, step.want); strings.HasSuffix(step.want, ".00") {
				w.wantAlarms(beijing)
			} else {
				w.wantAlarms(beijing, ledger.AlarmBankDiffers)
			}
		}
		w.reverse(beijing, reference)
		w.work(beijing)
		w.wantState(fuzhou, beijing, "due 0.00")
		w.wantAlarms(beijing)
		w.must(w.match(beijing, beijing, entry("a", xiamen, 400_00, reference),
			entry("b", fuzhou, 400_00, reference[:19]+"x")))
		loose := w.readStatement(beijing).Unidentified
		if w.wantAlarms(beijing, ledger.AlarmBankDiffers); len(loose) != 2 {
			w.t.Fatalf("%+v", loose)
		}
		c, err := w.regions[beijing].PlanConfirmation(w.t.Context(), w.findTransfer(beijing, fuzhou).Round, fuzhou, 400_00,
			"b")
		w.must(err)
		w.put(beijing, c)
		w.reverse(beijing, w.readStatement(beijing).Unidentified[0].ID)
		w.wantState(beijing, fuzhou, "confirmed 400.00")
		w.wantAlarms(beijing)
	})
}

// TestReturnedTransferIsListedAgain: only after two operators have reversed it.
func TestReturnedTransferIsListedAgain(t *testing.T) {
	t.Parallel()
	withTransfers(t, func(w *country, reference string) {
		w.wantList(fuzhou, "400.00")
		w.must(w.match(fuzhou, fuzhou, entry("1", beijing, -400_00, reference), entry("2", "999999", 400_00, "退汇"+reference)))
		w.wantList(fuzhou, "")
		w.reverse(fuzhou, reference)
		m, prefix := w.findMember(beijing), federation.BankAliasPrefixes(beijing)[0]
		m.Aliases[slices.Index(m.Aliases, prefix+accountOf(beijing))] = prefix + "9555500001"
		w.publishDirectory()
		if p := w.wantList(fuzhou, "400.00").Payments[0]; !p.AccountChanged || p.Account != "9555500001" {
			w.t.Errorf("%+v", p)
		}
		w.must(w.match(fuzhou, fuzhou, entry("3", beijing, -400_00, reference))) // to the former account
		w.wantState(fuzhou, beijing, "paid 400.00")
	})
}

// TestBankEntryConfirmsOneTransfer: one entry cannot confirm two transfers, even in two requests that wait for
// approval together. A receipt without a payment raises an alarm, and can be reversed.
func TestBankEntryConfirmsOneTransfer(t *testing.T) {
	t.Parallel()
	withTransfers(t, func(w *country, _ string) {
		x := w.findTransfer(beijing, xiamen)
		second, err := w.regions[beijing].PlanConfirmation(w.t.Context(), x.Round, fuzhou, 400_00, "ENTRY-0001")
		w.must(err)
		first, err := w.regions[beijing].PlanConfirmation(w.t.Context(), x.Round, xiamen, 400_00, "ENTRY-0001")
		w.must(err)
		w.put(beijing, first)
		if _, err = w.regions[beijing].PlanConfirmation(w.t.Context(), x.Round, fuzhou, 400_00, "ENTRY-0001"); err == nil ||
			w.try(beijing, second) == nil {
			w.t.Fatal("one entry confirms two transfers")
		}
		w.clearEverywhere()
		passTime(4 * 24 * time.Hour)
		w.wantAlarms(xiamen, ledger.AlarmReceiptUnpaid)
		w.reverse(beijing, x.Reference)
		w.clearEverywhere()
		w.wantAlarms(xiamen)
		w.wantList(xiamen, "400.00")
		w.put(beijing, second)
	})
}

// TestReassignedEntryCountsOnce: operators take an entry out of one transfer, and confirm another one with it.
func TestReassignedEntryCountsOnce(t *testing.T) {
	t.Parallel()
	withTransfers(t, func(w *country, reference string) {
		w.must(w.match(beijing, beijing, entry("1", fuzhou, 400_00, reference)))
		w.reverse(beijing, reference)
		c, err := w.regions[beijing].PlanConfirmation(w.t.Context(), w.findTransfer(beijing, xiamen).Round, xiamen, 400_00,
			"1")
		w.must(err)
		w.put(beijing, c)
		w.wantState(beijing, xiamen, "confirmed 400.00")
		w.wantState(beijing, fuzhou, "due 0.00")
	})
}

// TestKnownEntryConfirmsNothingElse: neither a return nor the payment that was returned confirms a transfer.
func TestKnownEntryConfirmsNothingElse(t *testing.T) {
	t.Parallel()
	withTransfers(t, func(w *country, reference string) {
		w.must(w.match(fuzhou, fuzhou, entry("1", beijing, -400_00, reference), entry("2", beijing, 400_00, reference)))
		w.reverse(fuzhou, reference)
		for _, serial := range []string{"1", "2"} {
			round := w.findTransfer(fuzhou, beijing).Round
			if _, err := w.regions[fuzhou].PlanConfirmation(w.t.Context(), round, beijing, 400_00, serial); err == nil {
				w.t.Errorf("the entry %s confirms a transfer that was returned", serial)
			}
		}
		w.confirm(string(beijing), string(fuzhou), w.findTransfer(beijing, fuzhou))
		w.clearEverywhere()
		w.wantList(fuzhou, "") // the payee says that it has the money
	})
}

// TestStatementCorrectsAConfirmation: the bank has paid only a part of what was confirmed. An entry from before
// the transfer and another export of the same entry do not count. The alarm needs no run of the leader.
func TestStatementCorrectsAConfirmation(t *testing.T) {
	t.Parallel()
	withTransfers(t, func(w *country, reference string) {
		w.confirm(string(fuzhou), string(beijing), w.findTransfer(fuzhou, beijing))
		part, early := entry("1", beijing, -100_00, reference), entry("0", beijing, -300_00, reference)
		early.Day = w.day
		w.must(w.match(fuzhou, fuzhou, early, part))
		if err := w.try(fuzhou, &ledger.ResolveAlarm{
			What: ledger.AlarmBankDiffers, ID: reference + "/partial",
			Reason: "seen",
		}); err != nil {
			w.t.Error("there is no alarm:", err)
		}
		if part.Serial = part.Day.String() + "T10:00:00/5.00"; w.match(fuzhou, fuzhou, part) == nil {
			w.t.Error("an export without serial numbers counts again")
		}
		w.reverse(fuzhou, w.readStatement(fuzhou).Unidentified[0].ID)
		w.reverse(fuzhou, reference)
		w.wantList(fuzhou, "300.00 copy") // the rest may be missing only from the statement
	})
}

// TestRestoredPayerListsNothingTwice: the restore loses the payment list, and the payee knows nothing yet.
func TestRestoredPayerListsNothingTwice(t *testing.T) {
	t.Parallel()
	withTransfers(t, func(w *country, reference string) {
		for _, code := range []federation.Region{fuzhou, xiamen} {
			backup := w.regions[code].group.Backup()
			w.wantList(code, "400.00")
			w.restore(code, backup)
			if w.wantList(code, ""); !w.findTransfer(code, beijing).PossiblyPaid {
				w.t.Error("the transfer is not marked")
			}
		}
		today := date.Of(time.Now())
		if _, err := w.regions[xiamen].Bank().PlanMatch(w.t.Context(),
			&bankfile.Statement{From: today - 9, Until: today - 1}); err == nil {
			w.t.Error("a statement from before the restore is enough")
		}
		w.must(w.match(fuzhou, fuzhou, entry("1", beijing, -400_00, reference)))
		w.wantList(fuzhou, "")
		w.must(w.match(xiamen, xiamen))
		w.wantList(xiamen, "400.00 copy")
	})
}

// TestAgentPassesOnWhatItHasReceived: a late fen holds up only that fen, at the center and at an agent.
func TestAgentPassesOnWhatItHasReceived(t *testing.T) {
	t.Parallel()
	withCenter(t, five, func(w *country) {
		w.addAlias(fujian, "clearing:35")
		w.publishDirectory()
		w.work(five...)
		w.owe(w.day, chengdu, xiamen, 1_000_000_00)
		w.owe(w.day, fuzhou, xiamen, 1)
		w.settle(five...)
		w.wantRounds(1)
		w.wantList(beijing, "")
		w.confirm(string(beijing), string(chengdu), w.findTransfer(beijing, chengdu))
		w.wantList(beijing, "1000000.00")
		w.confirm(string(fujian), string(beijing), w.findTransfer(fujian, beijing))
		if list := w.wantList(fujian, "1000000.00"); !list.Payments[0].Part || len(list.LeftOut) != 1 {
			w.t.Errorf("%+v", list)
		}
		w.confirm(string(fujian), string(fuzhou), w.findTransfer(fujian, fuzhou))
		w.wantList(fujian, "0.01")
	})
}
