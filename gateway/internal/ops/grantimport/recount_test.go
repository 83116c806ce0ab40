package grantimport_test

// This file checks what corrected files, later passes and new numbers do to the amounts that a row has paid.

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/ops/grantimport"
	"gongji/gateway/internal/ops/lifeevent"
	"gongji/gateway/internal/simtest/regiontest"
)

func revoked(r *admin.GrantRow) { r.Status = "revoked" }

func paidFor2001(r *admin.GrantRow) {
	r.Premiums = []admin.GrantPremium{{Purpose: "resident_premium", PaidYear: 2001}}
}

func fromJuly(code federation.Region, r *policy.Rules) {
	if code == beijing {
		r.YearStarts = 701
	}
}

func (w *world) passSeasonWithMandate(payer, beneficiary regiontest.Person) {
	w.t.Helper()
	id, err := w.home.MakeGrant(w.t.Context(), payer, beneficiary)
	w.must(err)
	_, _, err = w.home.Service.CreateMandate(w.t.Context(), w.newKey(), id,
		client.MandateRequest{Purpose: "resident_premium"})
	w.must(err)
	w.passUntil("2000-10-15")
	w.passUntil("2000-10-16")
}

// TestCorrectedFileAddsToItsEndedRow: one consent names two relatives, and both files have both rows.
func TestCorrectedFileAddsToItsEndedRow(t *testing.T) {
	inBothStores(t, func(w *world) {
		mother := newRow(w.payer, w.mother, usedInYear("3000.00"), revoked)
		child := newRow(w.payer, w.child, usedInYear("2900.00"))
		wrong := child
		wrong.Payer.Name = "张建园"
		w.wantResults("ended,rejected identity_mismatch", w.send("first", mother, wrong))
		w.wantResults("ended,imported", w.send("corrected", mother, child))
		w.wantAccount(w.payer, "balance 10000.00, held 0.00, quota 5900.00")
	})
}

// TestEndedRowBesideAGrantCanBeRaised: as above, and the second file raises the ended row.
func TestEndedRowBesideAGrantCanBeRaised(t *testing.T) {
	inBothStores(t, func(w *world) {
		child := newRow(w.payer, w.child, usedInYear("3000.00"))
		w.wantImport("imported,ended", child, newRow(w.payer, w.mother, usedInYear("290.00"), revoked))
		w.wantImport("unchanged,ended", child, newRow(w.payer, w.mother, usedInYear("2900.00"), revoked))
		w.wantAccount(w.payer, "balance 10000.00, held 0.00, quota 5900.00")
	})
}

// TestWaitingWalletKeepsItsQuota: this year's top-ups of 5,900.00 are unspent, and their row waits.
func TestWaitingWalletKeepsItsQuota(t *testing.T) {
	inBothStores(t, func(w *world) {
		lane := federation.Lane{From: beijing, To: shanghai}
		rows := []admin.GrantRow{
			newRow(w.payer, w.mother, wallet("5900.00"), func(r *admin.GrantRow) { r.QuotaUsed = "5900.00" }),
			newRow(w.payer, w.child),
		}
		w.Bus.Cut(lane)
		w.sendFile(rows...)
		w.Bus.Mend(lane)
		w.wait(time.Minute)
		_, err := w.Regions[shanghai].MakePayment(w.t.Context(), w.child, "visit", "3000.00", func(r *client.PaymentRequest) {
			r.Confirm, r.DecideWithinSeconds, r.Purpose = client.ConfirmAuto, nil, "inpatient"
		})
		w.must(err)
		w.wait(time.Second)
		w.wantImport("imported,unchanged", rows...)
		w.wantAccount(w.payer, "balance 9900.00, held 5900.00, quota 6000.00")
	})
}

// TestLaterPassKeepsThePaidYear: the payer is no longer eligible, and the beneficiary's home misses the first pass.
func TestLaterPassKeepsThePaidYear(t *testing.T) {
	for name, isCut := range map[string]bool{"control": false, "cut": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, false, nil)
				lane := federation.Lane{From: beijing, To: shanghai}
				row := newRow(w.child, w.mother, usedInYear("400.00"), paidFor2001)
				if isCut {
					w.Bus.Cut(lane)
				}
				w.sendFile(row)
				w.Bus.Mend(lane)
				w.wait(time.Minute)
				w.sendFile(row)
				w.passSeasonWithMandate(w.second, w.mother)
				w.wantAccount(w.second, "balance 10000.00, held 0.00, quota 0.00")
			})
		})
	}
}

// TestPeerCannotMarkAnotherCitizenAsPaid: Shanghai gives its beneficiary the number of a citizen of Beijing.
func TestPeerCannotMarkAnotherCitizenAsPaid(t *testing.T) {
	for name, isRenumbered := range map[string]bool{"control": false, "renumbered": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, false, nil)
				w.wantImport("imported", newRow(w.payer, w.mother, paidFor2001))
				if next := w.child; isRenumbered {
					next.Region = "310000"
					w.must(w.Regions[shanghai].EnterLifeEvent(t.Context(), "1", ledger.LifeNewNumber, w.mother, &next))
					w.wait(time.Minute)
				}
				w.passSeasonWithMandate(w.second, w.child)
				_, facts, err := w.home.Exchange.PersonFacts(t.Context(), w.second.Identity())
				if w.must(err); facts.Balance == 10_000_00 {
					t.Error("the child's premium for 2001 was not paid")
				}
			})
		})
	}
}

// TestMergedPayerUsesTheQuotaOnce: the file has the payer's new number, whose event arrives between two passes.
func TestMergedPayerUsesTheQuotaOnce(t *testing.T) {
	t.Run("without a grant", func(t *testing.T) { mergeBetweenPasses(t, false) })
	t.Run("with a grant", func(t *testing.T) { mergeBetweenPasses(t, true) })
}

func mergeBetweenPasses(t *testing.T, hasGrant bool) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, true, nil)
		_, err := w.home.MakeGrant(t.Context(), w.payer, w.child)
		w.must(err)
		next := regiontest.NewEmployee("110000", w.payer.Name, 9, 10_000_00)
		next.Facts.Year = 2000
		w.core.AddPerson(ledger.CorePerson(next.Identity()), next.Facts.Account())
		if hasGrant {
			w.wantImport("imported", newRow(next, w.second, func(r *admin.GrantRow) { r.Relation = "sibling" }))
		}
		lane, row := federation.Lane{From: beijing, To: shanghai}, newRow(next, w.mother, usedInYear("2500.00"))
		w.Bus.Cut(lane)
		w.wantImport("waiting region_unreachable", row)
		w.Bus.Mend(lane)
		w.wait(time.Minute)
		e, err := w.home.Exchange.PrepareLifeEvent(t.Context(), "1", ledger.LifeNewNumber, w.payer.Identity(),
			new(next.Identity()))
		w.must(err)
		e.Replaced = true // as if the core system no longer knew the old number
		w.put(&ledger.EnterLifeEvents{Events: []ledger.LifeEvent{e}})
		w.wantAccount(next, "balance 10000.00, held 0.00, quota 2500.00")
		w.wantImport("imported", row)
		w.wantAccount(next, "balance 10000.00, held 0.00, quota 2500.00")
	})
}

// TestRankIsNoCreationTime: a beneficiary's new number is another person's only if its grant was imported before the
// old number's last grant.
func TestRankIsNoCreationTime(t *testing.T) {
	for _, importsFirst := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, true, nil)
			next := regiontest.NewResident("110000", w.child.Name, 9)
			w.core.AddPerson(ledger.CorePerson(next.Identity()), next.Facts.Account())
			for _, imports := range []bool{importsFirst, !importsFirst} {
				if w.wait(time.Minute); imports {
					w.wantImport("imported", newRow(w.second, next, func(r *admin.GrantRow) { r.Order = 1 }))
					continue
				}
				_, err := w.home.MakeGrant(t.Context(), w.payer, w.child)
				w.must(err)
			}
			w.wait(time.Minute) // An old binding that is imported late does not date the old number.
			w.wantImport("imported", newRow(w.second, w.child, func(r *admin.GrantRow) { r.Order = 2 }))
			e, err := w.home.Exchange.PrepareLifeEvent(t.Context(), "1", ledger.LifeNewNumber, w.child.Identity(),
				new(next.Identity()))
			w.must(err)
			e.Replaced = true // as if the core system no longer knew the old number
			out, err := leader.Propose(t.Context(), w.home.Log, &ledger.EnterLifeEvents{Events: []ledger.LifeEvent{e}})
			if w.must(err); (out.Parts[0].Refused == ledger.LifeNumberTaken) != importsFirst {
				t.Errorf("imported first: %v, result: %+v", importsFirst, out)
			}
		})
	}
}

// TestLaterBenefitYearAlwaysNeedsTheQuota: the binding has paid 5,900.00 from July to December, and nothing since.
func TestLaterBenefitYearAlwaysNeedsTheQuota(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, true, fromJuly)
		row := newRow(w.payer, w.child, usedInYear("0.00"))
		w.wantImport("rejected invalid_request", row)
		row.QuotaUsed = "5900.00"
		w.wantImport("imported", row)
		w.wantPaid(w.child, "900.00", "100.00")
	})
}

// TestOtherBenefitYearIsAConflict: the corrected day is in the same calendar year, but in another benefit year.
func TestOtherBenefitYearIsAConflict(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, true, fromJuly)
		row := newRow(w.payer, w.child, func(r *admin.GrantRow) { r.QuotaUsed, r.AsOf = "5900.00", "1999-03-31" })
		w.wantImport("imported", row)
		row.AsOf = "1999-12-31"
		w.wantImport("rejected conflict", row)
	})
}

// TestWrongPaidYearStillUsesTheQuota: the row is rejected for a value that says nothing about its spending.
func TestWrongPaidYearStillUsesTheQuota(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, false, nil)
		row := newRow(w.payer, w.mother, usedInYear("5900.00"))
		row.Premiums = []admin.GrantPremium{{Purpose: "resident_premium", PaidYear: 2010}}
		w.wantImport("rejected invalid_request,imported", row, newRow(w.payer, w.child))
		w.wantAccount(w.payer, "balance 10000.00, held 0.00, quota 5900.00")
	})
}

// TestColumnsThatChangeARowAreAsked: each case has further columns and their cells.
func TestColumnsThatChangeARowAreAsked(t *testing.T) {
	payer, child := regiontest.IdentityNumber("110000", 1), regiontest.IdentityNumber("110000", 4)
	for _, c := range [][2]string{
		{"使用人年度限额", "500.00"},
		{"被共济人年度限额", "500.00"},
		{"被授权人本年已用金额", "500.00"},
		{"原钱包余额", "500.00"},
		{"被共济人居民医保已缴年度", "2001"},
		{"使用人状态", "已解绑"},
		{"被共济人状态", "已解绑"},
		{"被授权截止日期", "2000-01-31"},
		{"终止日期,到期日", ",2000-06-30"},
		{"终止日期,授权有效期至", ",2000-06-30"},
		{"年度上限", "0.5万"},
		{"年度上限", "500/年"},
		{"年度上限", "0"},
		{"绑定状态,是否解绑", "有效,是"},
		{"绑定状态,解绑标志", "有效,1"},
	} {
		t.Run(c[0]+"="+c[1], func(t *testing.T) {
			file := grantimport.File{AsOf: "2000-03-09"}
			file.Today, _ = date.Parse("2000-03-10")
			rows, _ := readText(t, file, header+","+c[0]+"\n张建国,"+payer+",张小雨,"+child+",子女,CN-7,1999-05-01,"+c[1]+"\n")
			if len(rows) > 0 {
				r := rows[0]
				t.Errorf("read without a question: %s until %q, limit %q, used %q, wallet %q, premiums %v",
					r.Status, r.ValidUntil, r.AnnualLimit, r.UsedYear, r.WalletLeft, r.Premiums)
			}
		})
	}
}

// TestExpiryOfADocumentIsNoEventDate: the date on which the new identity card expires cannot change the event.
func TestExpiryOfADocumentIsNoEventDate(t *testing.T) {
	file := lifeevent.File{Path: filepath.Join(t.TempDir(), "events.csv")}
	file.Today, _ = date.Parse("2026-12-01")
	text := "业务流水号,业务类型,证件号码,姓名,新姓名,证件有效期至\nA1,姓名变更," + regiontest.IdentityNumber("110000", 1) + ",张建国,张建军,2046-11-30\n"
	if err := os.WriteFile(file.Path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	var refusals spreadsheet.Refusals
	if rows, _, err := file.Read(&refusals); err != nil || len(rows) != 1 {
		t.Errorf("the file is not read: %v, %v", err, refusals.Kept)
	}
}

// TestRowsOfOneConsentCountOnce: a row returns with another day, another name and another number.
func TestRowsOfOneConsentCountOnce(t *testing.T) {
	inBothStores(t, func(w *world) {
		ended := newRow(w.payer, w.mother, usedInYear("1000.00"), revoked)
		lastYear, renamed := ended, ended
		lastYear.AsOf, renamed.Beneficiary.Name = "1999-12-31", "王秀兰"
		paidFor2001(&renamed)
		for range 2 {
			w.wantImport("ended", lastYear)
			w.wantImport("ended", ended)
		}
		w.wantImport("rejected identity_mismatch", renamed)
		w.wantAccount(w.payer, "balance 10000.00, held 0.00, quota 1000.00")

		wrong := newRow(w.second, regiontest.NewResident("310000", w.mother.Name, 8), usedInYear("1000.00"))
		w.wantImport("rejected identity_mismatch", wrong)
		w.wantImport("imported", newRow(w.second, w.mother, usedInYear("1000.00")))
		w.wantImport("rejected identity_mismatch", wrong)
		w.wantAccount(w.second, "balance 10000.00, held 0.00, quota 1000.00")
	})
}

// TestAnotherFileKeepsAWaitingWallet in the quota, and the wallet's import counts it no second time.
func TestAnotherFileKeepsAWaitingWallet(t *testing.T) {
	inBothStores(t, func(w *world) {
		lane := federation.Lane{From: beijing, To: shanghai}
		row := newRow(w.payer, w.mother, wallet("5900.00"), func(r *admin.GrantRow) { r.QuotaUsed = "5900.00" })
		w.Bus.Cut(lane)
		w.wantImport("waiting region_unreachable", row)
		w.wantImport("imported", newRow(w.payer, w.child, usedInYear("50.00")))
		w.wantAccount(w.payer, "balance 10000.00, held 0.00, quota 5950.00")
		w.Bus.Mend(lane)
		w.wait(time.Minute)
		w.wantImport("imported", row)
		w.wantAccount(w.payer, "balance 10000.00, held 5900.00, quota 5950.00")
	})
}

// TestExportAfterAPremiumIsUnchanged: the year that one payer has paid is shared with the other payer's row.
func TestExportAfterAPremiumIsUnchanged(t *testing.T) {
	inBothStores(t, func(w *world) {
		w.wantImport("imported", newRow(w.second, w.mother))
		w.passSeasonWithMandate(w.payer, w.mother)
		rows, _ := readText(w.t, grantimport.File{}, w.export())
		w.wantImport("unchanged,unchanged", rows...)
		rows[0].Premiums[0].PaidYear++
		w.wantImport("rejected conflict", rows[0])
	})
}

// TestCorrectedWalletReleasesItsQuota: the first file has a remainder that the account does not have.
func TestCorrectedWalletReleasesItsQuota(t *testing.T) {
	inBothStores(t, func(w *world) {
		row := func(left string) admin.GrantRow {
			return newRow(w.payer, w.mother, wallet(left), func(r *admin.GrantRow) { r.QuotaUsed = left })
		}
		w.wantImport("rejected balance_insufficient", row("59000.00"))
		w.wantImport("imported", row("590.00"))
		w.wantAccount(w.payer, "balance 10000.00, held 590.00, quota 590.00")
	})
}
