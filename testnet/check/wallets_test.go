package check_test

import (
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/testnet/check"
)

// walletParts has a wallet of 200.00, of which 100.00 are spent and 50.00 are held.
type walletParts struct {
	parts

	journal *check.Journal
	err     error
}

func (w *walletParts) refund(at time.Time, suspense bool) {
	w.hold.Returns = []client.AuditReturn{{Amount: 4000, State: "done", EndedAt: at, Suspense: suspense}}
	if w.hold.Refunded = 4000; !suspense {
		w.hold.CoreRefunded = 4000
	}
}

func (w *walletParts) revoke(returned *int64) {
	w.grant.Status, w.grant.EndedAt, w.grant.Reserve, w.grant.Returned = "revoked", afterNoon(8), 0, returned
}

// expireAfterRefund lets the wallet's last day end before a refund, and the leader close the wallet after it.
func (w *walletParts) expireAfterRefund(returned int64) {
	const beijing = 8 * time.Hour
	w.revoke(&returned)
	w.grant.Status, w.grant.EndedAt = "ended", noon.Add(beijing).Truncate(24*time.Hour).Add(-beijing)
	w.refund(afterNoon(6), false)
}

func (w *walletParts) lose(h *client.AuditHold) {
	lost := &client.AuditRecovery{LostFrom: h.CheckedAt, LostUntil: h.CheckedAt}
	w.world.lines[home] = slices.Insert(w.world.lines[home], 1, client.AuditLine{Recovery: lost})
}

// losePayer leaves the journal as the only record that the captured hold was paid from a wallet of 120.00.
func (w *walletParts) losePayer(wallet string) {
	w.lose(w.hold)
	w.hold.Unattributed, w.hold.GrantID, w.hold.Account = true, "", ""
	w.grant.ToppedUp, w.grant.Reserve = 12000, 7000
	request := client.GrantRequest{RequestID: "bind", Limit: "120.00"}
	w.err = errors.Join(w.journal.AddWallet(home, wallet, request),
		w.journal.AddPayment(home, &client.Payment{Legs: []client.Leg{{HoldID: w.hold.ID, GrantID: wallet}}}),
		w.journal.AddWallet(home, "g1", request))
}

func (w *walletParts) topUp(request, status string) {
	w.err = errors.Join(w.err,
		w.journal.AddTopUp(home, &client.TopUp{GrantID: "g1", RequestID: request, Status: status, Amount: "150.00"}))
}

// TestWalletMoneyIsAccountedFor (R-29, R-33, I-11) changes the records of a wallet.
func TestWalletMoneyIsAccountedFor(t *testing.T) {
	const ok, sum, twice = "ok", "has top-ups of", "has paid 15000 fen from top-ups of 12000"
	type w = *walletParts
	for _, tc := range []struct {
		name, want string
		change     func(w w)
	}{
		{"unchanged", ok, func(w) {}},
		{"a fen is missing", sum, func(w w) { w.grant.Reserve-- }},
		{"a fen too many", sum, func(w w) { w.grant.Reserve++ }},
		{"the core took more", sum, func(w w) { w.hold.CoreCaptured++ }},
		{"partly without a backing hold", ok, func(w w) { w.grant.Reserve, w.grant.Uncovered = 1000, 4000 }},
		{"refund refills", ok, func(w w) { w.refund(afterNoon(6), false); w.grant.Reserve += 4000 }},
		{"refund does not refill", sum, func(w w) { w.refund(afterNoon(6), false) }},
		{"refund into suspense", ok, func(w w) { w.refund(afterNoon(6), true) }},
		{"revoked", ok, func(w w) { w.revoke(new(int64(5000))) }},
		{"return is not reported", sum, func(w w) { w.revoke(new(int64(0))) }},
		{"return is reported twice", sum, func(w w) { w.revoke(new(int64(10000))) }},
		{"revoked by an earlier release", ok, func(w w) { w.revoke(nil) }},
		{"overspent in an earlier release", sum, func(w w) { w.revoke(nil); w.grant.ToppedUp = 14999 }},
		{"refund after the end", ok, func(w w) { w.revoke(new(int64(5000))); w.refund(afterNoon(9), false) }},
		{"refund before the expiry is applied", ok, func(w w) { w.expireAfterRefund(9000) }},
		{"refund at the expiry is returned twice", sum, func(w w) { w.expireAfterRefund(13000) }},
		{"refund lost before the end", sum, func(w w) { w.revoke(new(int64(5000))); w.refund(afterNoon(6), false) }},
		{"retried and failed top-ups", ok, func(w w) { w.topUp("a", "done"); w.topUp("a", "done"); w.topUp("b", "failed") }},
		{"a top-up is missing", "reported as done", func(w w) { w.topUp("a", "done"); w.topUp("b", "done") }},
		{"overdraft without a restore", sum, func(w w) { w.grant.ToppedUp, w.grant.Overdrawn = 19000, 1000 }},
		{"paid from a lost top-up", ok, func(w w) {
			w.lose(w.open)
			w.grant.ToppedUp, w.grant.Overdrawn, w.grant.Reserve = 12000, 3000, 0
		}},
		{"spent again and attributed later", twice, func(w w) {
			w.lose(w.hold)
			w.grant.ToppedUp, w.grant.Overdrawn, w.grant.Reserve = 12000, 3000, 0
		}},
		{"attributed later, and paid from a top-up that was reported", ok, func(w w) {
			w.topUp("a", "done")
			lost := &client.AuditRecovery{LostFrom: time.Now().Add(-time.Hour), LostUntil: time.Now().Add(time.Hour)}
			w.world.lines[home] = slices.Insert(w.world.lines[home], 1, client.AuditLine{Recovery: lost})
			w.lose(w.hold)
			w.grant.ToppedUp, w.grant.Overdrawn, w.grant.Reserve = 12000, 3000, 0
		}},
		{"spent again while unattributed", twice, func(w w) { w.losePayer("g1") }},
		{"funded again by the same request", twice, func(w w) { w.losePayer("g0") }},
		{"unattributed and not spent again", ok, func(w w) {
			w.losePayer("g1")
			w.open.State, w.grant.Reserve = "released", 12000
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			w := &walletParts{parts: goodParts()}
			w.grant.Wallet, w.grant.ToppedUp, w.grant.Reserve, w.grant.Returned = true, 20000, 5000, new(int64)
			f := w.federation(t)
			f.Journal = filepath.Join(t.TempDir(), "journal")
			if w.journal, w.err = check.OpenJournal(f.Journal); w.err != nil {
				t.Fatal(w.err)
			}
			defer w.journal.Close()
			tc.change(w)
			r, err := check.Once(t.Context(), f)
			if err = errors.Join(err, w.err); err != nil {
				t.Fatal(err)
			}
			if got := r.TextOf(check.Wallets); !strings.Contains(got, tc.want) {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}

// TestSuspendedRefundIsSpentOnlyBeforeTheRepair (R-46, I-11): a wallet of 120.00 has paid 150.00, and got back 40.00.
func TestSuspendedRefundIsSpentOnlyBeforeTheRepair(t *testing.T) {
	for repaired, isWrong := range map[time.Time]bool{afterNoon(9): false, afterNoon(6): true, {}: true} {
		w := &walletParts{parts: goodParts()}
		w.grant.Wallet, w.grant.ToppedUp, w.grant.Overdrawn = true, 12000, 3000
		w.refund(afterNoon(5), true)
		f := w.federation(t)
		f.RepairedCores = map[string]time.Time{home: repaired}
		w.lose(w.hold)
		r, err := check.Once(t.Context(), f)
		if err != nil {
			t.Fatal(err)
		}
		if got := r.TextOf(check.Wallets); strings.Contains(got, "has paid 15000") != isWrong {
			t.Errorf("with a repair at %v, got %q", repaired, got)
		}
	}
}

// TestEarlierTopUpsUseNoQuota (R-29, I-7) spends 150.00 with a quota of 120.00.
func TestEarlierTopUpsUseNoQuota(t *testing.T) {
	for carried, ok := range map[int64]bool{3000: true, 2999: false} {
		p := goodParts()
		p.account.YearOpening, p.open.CarriedOver = 20000, carried
		if r, err := check.Once(t.Context(), p.federation(t)); err != nil || r.OK() != ok {
			t.Errorf("%d fen from last year: %+v, %v", carried, r, err)
		}
	}
}

// TestCorrectionChangesNoEarlierCheck (R-38, I-7) spends 150.00 with a quota of 120.00. A wallet's payments were right
// if a later correction has moved their money into this year.
func TestCorrectionChangesNoEarlierCheck(t *testing.T) {
	for _, tc := range []struct {
		corrected  time.Time
		wallet, ok bool
	}{{afterNoon(8), true, true}, {afterNoon(0), true, false}, {afterNoon(8), false, false}} {
		p := goodParts()
		p.account.YearOpening, p.grant.Imported = 20000, &client.AuditImported{At: tc.corrected, BenefitYear: 2026}
		if tc.wallet {
			p.grant.Account, p.grant.Wallet, p.grant.ToppedUp = "a1", true, 15000
		}
		if r, err := check.Once(t.Context(), p.federation(t)); err != nil || r.OK() != tc.ok {
			t.Errorf("%+v: %+v, %v", tc, r, err)
		}
	}
}

// TestImportedAmountsCount (R-38, I-7) spends 150.00 under a grant for 200.00 a year, with a quota of 540.00.
func TestImportedAmountsCount(t *testing.T) {
	month := noon.Year()*100 + int(noon.Month())
	for old, ok := range map[client.AuditImported]bool{
		{Month: month, UsedYear: 5000, UsedMonth: 1000, BenefitYear: 2026, QuotaUsed: 39000}:       true,
		{Month: month - 100, UsedYear: 9000, UsedMonth: 9000, BenefitYear: 2025, QuotaUsed: 50000}: true,
		{Month: month, UsedYear: 5001}:                          false,
		{Month: month, UsedMonth: 1001}:                         false,
		{BenefitYear: 2026, QuotaUsed: 39001}:                   false,
		{BenefitYear: 2026, QuotaUsed: 39001, At: afterNoon(8)}: true,
	} {
		p := goodParts()
		p.grant.Monthly, p.grant.Imported = 16000, &old
		if r, err := check.Once(t.Context(), p.federation(t)); err != nil || r.OK() != ok {
			t.Errorf("%+v: %+v, %v", old, r, err)
		}
	}
}

// TestWalletKeepsTheShareOfItsTopUp (R-29, I-7) spends 150.00 after the quota has been lowered to 90.00.
func TestWalletKeepsTheShareOfItsTopUp(t *testing.T) {
	for _, tc := range []struct {
		name, share string
		lowered     time.Time
		wallet, ok  bool
	}{
		{"within the earlier quota", "0.60", afterNoon(0), true, true},
		{"above the earlier quota", "0.16", afterNoon(0), true, false},
		{"lowered in an earlier year", "0.60", noon.AddDate(-1, 0, 0), true, false},
		{"without a wallet", "0.60", afterNoon(0), false, false},
	} {
		p := goodParts()
		if p.rules.AnnualShare = tc.share; tc.wallet {
			p.grant.Account, p.grant.Wallet, p.grant.ToppedUp = "a1", true, 15000
		}
		lower := client.AuditLine{Rules: &client.AuditRules{AnnualShare: "0.10", From: tc.lowered}}
		p.world.lines[home] = slices.Insert(p.world.lines[home], 1, lower)
		if r, err := check.Once(t.Context(), p.federation(t)); err != nil || r.OK() != tc.ok {
			t.Errorf("%s: %+v, %v", tc.name, r, err)
		}
	}
}
