package grantimport_test

// This file imports wrong files, and then the right ones.

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/ops/grantimport"
	"gongji/gateway/internal/simtest/regiontest"
)

func (w *world) sendCorrection(importID string, rows ...admin.GrantRow) []admin.GrantResult {
	w.t.Helper()
	out, err := grantimport.Import(w.t.Context(), w.home.Service.Service,
		&grantimport.Order{ImportID: importID, Rows: rows, Correct: true, Changes: w.approved[importID]})
	w.must(err)
	return out.Results
}

// approveCorrection approves the changes of a dry run.
func (w *world) approveCorrection(rows ...admin.GrantRow) string {
	w.t.Helper()
	c := &ledger.ApproveImport{ID: w.newKey().ID, Parts: make([]ledger.ImportPart, 1), IsCorrection: true}
	for _, r := range w.sendCorrection("", rows...) {
		if r.Planned != nil {
			c.Correction, w.approved[c.ID] = new(ledger.ReviewedCorrection), append(w.approved[c.ID], *r.Planned)
		}
	}
	w.put(c)
	return c.ID
}

// wantCorrection corrects a row, and checks its result and its excess.
func (w *world) wantCorrection(want, excess string, row admin.GrantRow) {
	w.t.Helper()
	results := w.sendCorrection(w.approveCorrection(row), row)
	if w.wantResults(want, results); results[0].Excess != excess {
		w.t.Errorf("the excess is %q, want %q", results[0].Excess, excess)
	}
	w.wait(time.Second)
}

func annualLimit(amount string) func(*admin.GrantRow) {
	return func(r *admin.GrantRow) { r.AnnualLimit = amount }
}

func (w *world) setAnnualLimit(id string, limit money.Amount) {
	w.t.Helper()
	w.put(&ledger.ChangeGrant{Request: w.newKey(), GrantID: id, Patch: grant.Patch{AnnualLimit: &limit}})
}

func (w *world) addPerson(p regiontest.Person) regiontest.Person {
	w.t.Helper()
	if p.Facts.Year = 2000; w.core != nil && p.Region == string(beijing) {
		w.core.AddPerson(ledger.CorePerson(p.Identity()), p.Facts.Account())
	} else {
		w.must(w.Regions[federation.Region(p.Region)].OpenAccounts(w.t.Context(), p))
	}
	return p
}

// amounts are the values of a random row. counted is the part of the wallet that is in this year's quota.
type amounts struct{ perPayment, monthly, annual, wallet, counted, year, month money.Amount }

func drawAmounts(dice *rand.Rand, isWallet bool) amounts {
	draw := func(most money.Amount) money.Amount { return money.Amount(dice.Int64N(most.Fen())) + 1 }
	a := amounts{perPayment: 300_00 + draw(900_00), month: draw(500_00)}
	a.year = a.month + draw(5000_00)
	a.monthly, a.annual = a.month+draw(2500_00), a.year+draw(2500_00)
	if isWallet {
		a.wallet = draw(1000_00)
		a.counted = []money.Amount{0, draw(a.wallet), a.wallet}[dice.IntN(3)]
	}
	return a
}

func (a amounts) fill(r *admin.GrantRow) {
	r.PerPaymentLimit, r.MonthlyLimit, r.AnnualLimit = a.perPayment.String(), a.monthly.String(), a.annual.String()
	r.UsedYear, r.UsedMonth, r.QuotaUsed = a.year.String(), a.month.String(), (a.year + a.counted).String()
	if a.wallet > 0 {
		wallet(a.wallet.String())(r)
	}
}

// describeExcess returns what is used beyond the limits after some payments, and the use of the quota.
func (a amounts) describeExcess(paid money.Amount) (string, money.Amount) {
	var list []string
	add := func(name string, over money.Amount) {
		if over > 0 {
			list = append(list, name+" "+over.String())
		}
	}
	add("monthly_limit", a.month+paid-a.monthly)
	add("annual_limit", a.year+paid-a.annual)
	quota := a.year + paid
	if a.wallet > 0 {
		add("wallet_left", paid-a.wallet)
		quota = a.year + a.counted + paid.Less(a.wallet)
	}
	add("annual_quota", quota-6000_00)
	return strings.Join(list, ", "), quota
}

// TestCorrectionEqualsTheRightFile: one payer has a wrong row, which is corrected after some payments. Another
// has the right row and the same payments. If these exceed the right limits, the correction reports by how much.
func TestCorrectionEqualsTheRightFile(t *testing.T) {
	inBothStores(t, func(w *world) {
		const seeds = 45
		compared := 0
		for seed := range seeds {
			if w.t.Log("seed", seed); w.compareWithRightFile(seed) {
				compared++
			}
		}
		if compared < 5 || compared > seeds-5 {
			w.t.Errorf("%d of %d seeds have no excess, but both cases are needed", compared, seeds)
		}
	})
}

// compareWithRightFile reports whether the right file allows all payments.
func (w *world) compareWithRightFile(seed int) bool {
	w.t.Helper()
	dice := rand.New(rand.NewPCG(uint64(seed), 42))
	wrong, right := drawAmounts(dice, seed%3 > 0), drawAmounts(dice, seed%3 > 0)
	var payers, kin [2]regiontest.Person
	for i, a := range []amounts{wrong, right} {
		payers[i] = w.addPerson(regiontest.NewEmployee("110000", "张建民", 100+2*seed+i, 10_000_00))
		kin[i] = w.addPerson(regiontest.NewResident("310000", "王秀兰", 300+2*seed+i))
		w.wantImport("imported", newRow(payers[i], kin[i], a.fill))
	}
	var paid money.Amount
	for range 1 + dice.IntN(4) {
		got, err := money.Parse(w.pay(kin[0], money.Amount(1+dice.IntN(300_00)).String()).Captured)
		if w.must(err); got > 0 {
			paid += got
			w.pay(kin[1], got.String())
		}
	}
	excess, quota := right.describeExcess(paid)
	row := newRow(payers[0], kin[0], right.fill)
	if got := w.sendCorrection("", row)[0].Excess; got != excess {
		w.t.Errorf("the dry run reports %q, want %q", got, excess)
	}
	w.wantCorrection("corrected", excess, row)
	w.wantCorrection("unchanged", "", row)
	w.wantImport("unchanged", row)
	w.wantAccount(payers[0], fmt.Sprintf("balance %s, held %s, quota %s", 10_000_00-paid, right.wallet.Less(paid), quota))
	for range 2 {
		w.wantPaid(kin[0], "3000.00", w.pay(kin[1], "3000.00").Captured)
	}
	if excess == "" {
		w.wantAccount(payers[0], w.describeAccount(payers[1]))
	}
	return excess == ""
}

// TestRejectedRowLeavesNothingBehind: the first row is in fen, and each case has another right row.
func TestRejectedRowLeavesNothingBehind(t *testing.T) {
	inBothStores(t, func(w *world) {
		for i, c := range []struct {
			wrong, right func(*admin.GrantRow)
			quota        string
		}{
			{wallet("30000.00"), usedInYear("115.00"), "115.00"},
			{wallet("30000.00"), revoked, "0.00"},
			{wallet("30000.00"), wallet("20000.00"), "0.00"},
			{wallet("30000.00"), func(r *admin.GrantRow) { r.UsedYear, r.AsOf = "115.00", "1999-12-31" }, "0.00"},
			{func(r *admin.GrantRow) { r.Beneficiary.Region = "999900" }, usedInYear("115.00"), "115.00"},
			{func(r *admin.GrantRow) { r.Beneficiary.IDNumber = w.child.IDNumber }, usedInYear("115.00"), "115.00"},
		} {
			payer := w.addPerson(regiontest.NewEmployee("110000", "张建民", 100+i, 10_000_00))
			w.sendFile(newRow(payer, w.mother, usedInYear("11500.00"), paidFor2001, c.wrong))
			w.wantAccount(payer, "balance 10000.00, held 0.00, quota 11500.00")
			if got := w.send("", newRow(payer, w.mother, c.right))[0]; got.Excess != "" {
				w.t.Errorf("case %d: the dry run reports %s", i, got.Excess)
			}
			w.sendFile(newRow(payer, w.mother, c.right))
			w.wantAccount(payer, "balance 10000.00, held 0.00, quota "+c.quota)
		}
		w.passSeasonWithMandate(w.second, w.mother)
		w.wantAccount(w.second, "balance 9600.00, held 0.00, quota 400.00")
	})
}

// TestReplacedRowSparesItsNeighbor, which has the same consent and is absent from the second file.
func TestReplacedRowSparesItsNeighbor(t *testing.T) {
	inBothStores(t, func(w *world) {
		w.sendFile(newRow(w.payer, w.mother, usedInYear("900.00"), wallet("30000.00")),
			newRow(w.payer, w.child, usedInYear("400.00"), wallet("30000.00")))
		w.wantImport("imported", newRow(w.payer, w.mother, usedInYear("90.00")))
		w.wantAccount(w.payer, "balance 10000.00, held 0.00, quota 490.00")
		w.wantImport("ended", newRow(w.payer, w.child, usedInYear("400.00"), revoked))
		w.wantCorrection("corrected", "", newRow(w.payer, w.child, usedInYear("40.00"), revoked))
		w.wantImport("rejected conflict", newRow(w.payer, w.child, usedInYear("400.00"), revoked))
		w.wantAccount(w.payer, "balance 10000.00, held 0.00, quota 130.00")
	})
}

// TestCorrectionEndsButNeverRevives, and corrects the spending of a grant that is over.
func TestCorrectionEndsButNeverRevives(t *testing.T) {
	inBothStores(t, func(w *world) {
		row := newRow(w.payer, w.mother, wallet("500.00"), usedInYear("11500.00"))
		if got := w.send("", row, newRow(w.payer, w.child, usedInYear("1.00")))[1]; got.Excess != "annual_quota 5501.00" {
			w.t.Errorf("the dry run has the result %+v", got)
		}
		w.wantImport("imported", row)
		w.wantPaid(w.mother, "80.00", "80.00")
		revoked(&row)
		w.wantCorrection("corrected", "status 80.00, annual_quota 5500.00", row)
		w.wantAlarms("correction_excess 80.00")
		w.wantCorrection("ended", "", row)
		w.wantCorrection("corrected", "status 80.00", newRow(w.payer, w.mother, wallet("900.00"), usedInYear("115.00")))
		w.wantPaid(w.mother, "80.00", "0.00")
		w.wantAccount(w.payer, "balance 9920.00, held 0.00, quota 115.00")
		w.wantImport("ended", newRow(w.payer, w.child, revoked))
		w.wantCorrection("rejected conflict", "", newRow(w.payer, w.child))
	})
}

// TestCorrectionKeepsWhatHappenedSince: the payer's limit, a top-up and an open hold.
func TestCorrectionKeepsWhatHappenedSince(t *testing.T) {
	inBothStores(t, func(w *world) {
		ctx, there := w.t.Context(), w.Regions[shanghai]
		id := w.wantImport("imported", newRow(w.payer, w.mother, wallet("500.00"), annualLimit("900.00")))
		w.setAnnualLimit(id, 900_00)
		open, err := there.MakePayment(ctx, w.mother, "open", "400.00")
		w.must(err)
		_, _, err = w.home.Service.CreateTopUp(ctx, w.newKey(), id, 50_00)
		w.must(err)
		w.wantCorrection("rejected balance_insufficient", "", newRow(w.payer, w.mother, wallet("50000.00")))
		w.wantCorrection("rejected conflict", "", newRow(w.payer, w.mother))
		w.wantCorrection("corrected", "wallet_left 250.00", newRow(w.payer, w.mother, wallet("100.00"), annualLimit("9.00")))
		w.wantAlarms("correction_incomplete 0.00, correction_excess 250.00")
		w.wantAccount(w.payer, "balance 10000.00, held 400.00, quota 300.00")
		_, _, err = there.Service.Cancel(ctx, w.newKey(), open.PaymentID)
		w.must(err)
		w.wantAccount(w.payer, "balance 10000.00, held 150.00, quota 50.00")
		w.wantPaid(w.mother, "800.00", "150.00")
	})
}

// TestApprovedCorrectionAppliesOnce, even after another one has restored its old values.
func TestApprovedCorrectionAppliesOnce(t *testing.T) {
	inBothStores(t, func(w *world) {
		first, second := newRow(w.payer, w.mother, wallet("100.00")), newRow(w.payer, w.mother, wallet("500.00"))
		w.wantImport("imported", first)
		id := w.approveCorrection(second)
		w.wantResults("rejected forbidden", w.sendCorrection(id, newRow(w.payer, w.mother, wallet("600.00"))))
		w.wantResults("corrected", w.sendCorrection(id, second))
		w.wantResults("unchanged", w.sendCorrection(id, second))
		w.wantImport("rejected conflict", first)
		w.wantCorrection("corrected", "", first)
		w.wantResults("rejected forbidden", w.sendCorrection(id, second))
		w.wantAccount(w.payer, "balance 10000.00, held 100.00, quota 0.00")
	})
}

// TestCorrectionAddsOnlyApprovedRows: the second operator was shown only the first row.
func TestCorrectionAddsOnlyApprovedRows(t *testing.T) {
	inBothStores(t, func(w *world) {
		rows := []admin.GrantRow{
			newRow(w.payer, w.child, wallet("100.00")), newRow(w.second, w.child, otherReference, wallet("200.00")),
		}
		id := w.approveCorrection(rows[0])
		w.wantResults("imported,rejected forbidden", w.sendCorrection(id, rows...))
		w.wantAlarms("correction_incomplete 0.00")
		w.wantAccount(w.second, "balance 10000.00, held 0.00, quota 0.00")
		w.wantResults("unchanged,imported", w.sendCorrection(w.approveCorrection(rows...), rows...))
	})
}

// TestLaterFileShowsAPremiumPaidTwice, although it corrects no row.
func TestLaterFileShowsAPremiumPaidTwice(t *testing.T) {
	inBothStores(t, func(w *world) {
		w.wantImport("imported", newRow(w.payer, w.mother, func(r *admin.GrantRow) {
			r.Premiums = []admin.GrantPremium{{Purpose: "resident_premium", Mandate: true}}
		}))
		w.passUntil("2000-10-15")
		w.wantImport("ended", newRow(w.second, w.mother, revoked, paidFor2001))
		w.wantAlarms("premium_twice 400.00")
	})
}

func (w *world) wantAlarms(want string) {
	w.t.Helper()
	var open []string
	w.must(w.home.ReadState(func(v ledger.View) error {
		alarms, err := v.OpenAlarms(10)
		for _, a := range alarms {
			open = append(open, a.What+" "+a.Amount.String())
		}
		return err
	}))
	if got := strings.Join(open, ", "); got != want {
		w.t.Errorf("the alarms are %q, want %q", got, want)
	}
}

// TestCorrectionReadsOnlyItsColumns, and rejects the gateway's export with or without its IDs.
func TestCorrectionReadsOnlyItsColumns(t *testing.T) {
	inBothStores(t, func(w *world) {
		w.wantImport("imported",
			newRow(w.payer, w.child, wallet("500.00"), annualLimit("300.00"), usedInYear("10.00"), paidFor2001))
		w.wantPaid(w.child, "80.00", "80.00")
		rows, _ := readText(w.t, grantimport.File{Correct: true}, w.export())
		w.wantCorrection("rejected invalid_request", "", rows[0])
		rows[0].GrantID = ""
		w.wantCorrection("rejected invalid_request", "", rows[0])
		rows, _ = readText(w.t, grantimport.File{Correct: true, AsOf: "2000-03-10"},
			header+",used_year\n张建国,"+w.payer.IDNumber+",张小雨,"+w.child.IDNumber+",parent,CN-7,1999-05-01,90.00\n")
		got := w.sendCorrection(w.approveCorrection(rows...), rows...)[0]
		if got.Change == nil || got.Change.Values != "used_year 10.00 → 90.00, quota_used 10.00 → 90.00" {
			w.t.Fatalf("%+v: %+v", got, got.Reason)
		}
		w.wantPaid(w.child, "800.00", "130.00")
	})
}

// TestCorrectedPaidYearIsCollected once no row states it.
func TestCorrectedPaidYearIsCollected(t *testing.T) {
	inBothStores(t, func(w *world) {
		row := func(year int) admin.GrantRow {
			return newRow(w.payer, w.mother, func(r *admin.GrantRow) {
				r.Premiums = []admin.GrantPremium{{Purpose: "resident_premium", Mandate: true, PaidYear: year}}
			})
		}
		w.wantImport("imported,ended", row(2001), newRow(w.second, w.mother, revoked, paidFor2001))
		w.wantCorrection("corrected", "", row(2000))
		w.passUntil("2000-10-15")
		w.passUntil("2000-10-16")
		w.wantAccount(w.payer, "balance 10000.00, held 0.00, quota 0.00")
		w.wantCorrection("corrected", "", newRow(w.second, w.mother, revoked))
		w.passUntil("2000-10-17")
		w.wantAccount(w.payer, "balance 9600.00, held 0.00, quota 400.00")
		w.wantAlarms("")
		w.wantCorrection("corrected", "paid_year 400.00", row(2001))
		w.wantAlarms("premium_twice 400.00")
	})
}

// TestCorrectionIsRepeatedAfterARestore, whose backup is from before the import, before the correction or later.
func TestCorrectionIsRepeatedAfterARestore(t *testing.T) {
	t.Parallel()
	for _, wrong := range []string{"100.00", "900.00"} {
		for kept := range 3 {
			t.Run(fmt.Sprint(wrong, " ", kept), func(t *testing.T) {
				inBothStores(t, func(w *world) { w.restoreCorrection(wrong, kept) })
			})
		}
	}
}

func (w *world) restoreCorrection(wrong string, kept int) {
	w.t.Helper()
	first := []admin.GrantRow{newRow(w.payer, w.mother, wallet(wrong), usedInYear(wrong)), newRow(w.second, w.mother)}
	right := []admin.GrantRow{
		newRow(w.payer, w.mother, wallet("500.00"), usedInYear("115.00")), newRow(w.second, w.mother, revoked),
	}
	steps := []func(){
		func() { w.sendFile(first...) },
		func() { w.sendCorrection(w.approveCorrection(right...), right...) },
	}
	backup := w.home.Group.Backup()
	for i, step := range steps {
		step()
		if w.wait(time.Second); i < kept {
			backup = w.home.Group.Backup()
		}
	}
	w.wantPaid(w.mother, "300.00", "300.00")
	w.restore(func() error {
		return w.Restore(w.t.Context(), beijing, backup.Then(ledger.EncodeCommand(&ledger.Restored{})))
	})
	for _, step := range append(steps, steps...) {
		step()
		w.wait(time.Second)
	}
	w.wantAccount(w.payer, "balance 9700.00, held 200.00, quota 115.00")
	w.wantPaid(w.mother, "800.00", "200.00")
}

// TestRowsOfAnOlderFormatAreCorrected as far as their imported values can be established.
func TestRowsOfAnOlderFormatAreCorrected(t *testing.T) {
	t.Parallel()
	for _, hasCore := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorldAt(t, ledger.FormatUpkeep, hasCore, nil)
			id := w.wantImport("imported,imported,ended,rejected balance_insufficient",
				newRow(w.second, w.child, annualLimit("900.00"), usedInYear("10.00")),
				newRow(w.payer, w.mother, wallet("500.00"), annualLimit("90.00"),
					func(r *admin.GrantRow) { r.QuotaUsed = "500.00" }),
				newRow(w.second, w.mother, usedInYear("2000.00"), revoked),
				newRow(w.payer, w.child, wallet("30000.00"), usedInYear("11500.00")))
			w.setAnnualLimit(id, 700_00)
			w.wantPaid(w.mother, "80.00", "80.00")
			w.put(&ledger.Upgrade{Format: ledger.FormatNewest})

			w.wantImport("imported", newRow(w.payer, w.child, usedInYear("115.00"),
				func(r *admin.GrantRow) { r.Status = "suspended" }))
			w.wantCorrection("corrected", "",
				newRow(w.payer, w.mother, wallet("300.00"), func(r *admin.GrantRow) { r.QuotaUsed = "300.00" }))
			w.wantPaid(w.mother, "800.00", "220.00")
			w.wantAccount(w.payer, "balance 9700.00, held 0.00, quota 415.00")

			w.wantCorrection("corrected", "", newRow(w.second, w.mother, usedInYear("20.00"), revoked))
			w.wantCorrection("unchanged", "", newRow(w.second, w.child, annualLimit("900.00"), usedInYear("10.00")))
			row := newRow(w.second, w.child, annualLimit("800.00"), usedInYear("100.00"))
			w.wantCorrection("rejected conflict", "", row)
			row.Absent = []string{"annual_limit"}
			w.wantCorrection("corrected", "", row)
			w.wantPaid(w.child, "800.00", "600.00")
			row.Absent, row.Status = nil, "ended"
			w.wantCorrection("corrected", "status 600.00", row)
			w.wantAccount(w.second, "balance 9400.00, held 0.00, quota 720.00")
		})
	}
}

// TestSuspendedPeopleAreImported, and pay as soon as their insurance resumes.
func TestSuspendedPeopleAreImported(t *testing.T) {
	inBothStores(t, func(w *world) {
		w.setStatus(w.payer, adapters.StatusSuspended)
		w.setStatus(w.mother, adapters.StatusSuspended)
		w.wantImport("imported", newRow(w.second, w.mother))
		if got := w.sendFile(newRow(w.payer, w.child, wallet("70.00")))[0]; got.GrantID == "" {
			w.t.Fatalf("the wallet has the result %+v", got)
		}
		_, err := w.Regions[shanghai].MakePayment(w.t.Context(), w.mother, "suspended", "80.00")
		if err == nil || !strings.Contains(err.Error(), "beneficiary_not_insured") {
			w.t.Errorf("the suspended beneficiary's payment has the error %v", err)
		}
		w.wantPaid(w.child, "80.00", "0.00")
		w.setStatus(w.payer, adapters.StatusNormal)
		w.setStatus(w.mother, adapters.StatusNormal)
		w.wait(2 * time.Minute)
		w.wantAccount(w.payer, "balance 10000.00, held 70.00, quota 0.00")
		w.wantPaid(w.mother, "80.00", "80.00")
		w.wantPaid(w.child, "80.00", "70.00")
		w.setStatus(w.second, adapters.StatusTerminated)
		w.wantImport("rejected payer_not_insured", newRow(w.second, w.child))
	})
}

func (w *world) setStatus(p regiontest.Person, status int) {
	w.t.Helper()
	r := w.Regions[federation.Region(p.Region)]
	if p.Facts.Status = status; r == w.home && w.core != nil {
		w.addPerson(p)
		return
	}
	who, err := r.Vault.Person(p.Identity(), r.Vault.NewPersonNumber())
	w.must(err)
	standing := p.Facts.Standing()
	_, err = r.Put(w.t.Context(), &ledger.SetStanding{Person: who, Scheme: standing.Scheme, Status: standing.Status})
	w.must(err)
}
