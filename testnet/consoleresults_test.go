//go:build integration && unix

package main_test

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/internal/freeport"
	"gongji/testnet/sandbox"
	"gongji/testnet/topology"
)

// endSandboxBill acts as a correct cashier, and returns the last response. It also reverses some paid bills.
func endSandboxBill(ctx context.Context, at *client.Client, bill sandbox.Bill) client.Settlement {
	patient := topology.Person{IDNumber: bill.IDNumber, Name: bill.Patient, Region: bill.Region}
	q := paymentRequest(topology.Pair{Beneficiary: patient, Visit: sandbox.VisitRegion})
	q.Bill = client.Bill{ID: "B-" + bill.Name, Total: bill.Amount, FundPaid: "0.00", SelfBorne: bill.Amount}
	q.RequestID, q.Amount, q.AllowPartial = "R-"+bill.Name, bill.Amount, &bill.AllowPartial
	type billCall func(context.Context, client.PaymentRequest) client.Settlement
	repeat := func(within time.Duration, call billCall) client.Settlement {
		limited, cancel := context.WithTimeout(ctx, within)
		defer cancel()
		last := call(limited, q)
		for !last.Final && limited.Err() == nil {
			<-time.After(250 * time.Millisecond)
			last = call(limited, q)
		}
		return last
	}
	if bill.GivesUp {
		repeat(3*time.Second, at.Settle)
		return repeat(browserPatience, at.Reverse)
	}
	last := repeat(browserPatience, at.Settle)
	// Open work needs this bill's refund. On a busy machine, the payer's region may respond too late.
	for i := 0; i < 10 && bill.Name == "suspense_refund" && last.Result == client.ResultNotPaid; i++ {
		q.RequestID += "-again"
		last = repeat(browserPatience, at.Settle)
	}
	if bill.Name == "partly_paid" || bill.Name == "failed_refund" || bill.Name == "suspense_refund" {
		return repeat(browserPatience, at.Reverse)
	}
	return last
}

// TestSandboxResultsInBrowser: for every sandbox bill, the page begins with the platform's last response.
func TestSandboxResultsInBrowser(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	startTestnet(t, dir, "--sandbox", "--load-accounts=3", "--base-port", strconv.Itoa(freeport.Base(t)))
	session, err := topology.ReadSession(dir)
	must(t, err)
	at, bills := newClient(t, apiAddresses(session, sandbox.VisitRegion, "")...), sandbox.Bills()
	told := make([]client.Settlement, len(bills))
	var cashiers sync.WaitGroup
	for i, bill := range bills {
		cashiers.Go(func() { told[i] = endSandboxBill(t.Context(), at, bill) })
	}
	cashiers.Wait()

	b := startBrowser(t)
	b.open(findLeader(t, session, sandbox.VisitRegion).Admin)
	b.visit("find")
	for i, bill := range bills {
		r := told[i]
		if !r.Final {
			t.Fatalf("%s has no final result: %+v", bill.Name, r)
		}
		amounts := "家庭共济支付 ¥" + r.RelativesPaid
		if r.CashDue != "" {
			amounts += " · 应付现金 ¥" + r.CashDue
		}
		b.fillForm("main", "B-"+bill.Name, "投诉 "+strconv.Itoa(i))
		card := fmt.Sprintf(`[...document.querySelectorAll(".case")].find(e => e.innerText.includes(%q))`, "R-"+bill.Name)
		b.await(`%[1]s?.querySelector("[data-result=%s] h2")?.innerText.endsWith(%q)`, card, r.Result, amounts)
		switch bill.Name {
		case "shortfall", "failed_refund", "own_account_first", "suspense_refund":
			b.await(`!$(".case").innerText.includes("已退回共济人")`)
			b.takePictures("result-" + bill.Name)
		}
	}
	checkSearchForm(b, findLeader(t, session, sandbox.VisitRegion).Admin)

	b.open(findLeader(t, session, sandbox.CoreRegion).Admin)
	b.visit("work")
	b.await(`(row => row && !row.cells[0].innerText.includes("小时"))(` +
		`[...document.querySelectorAll("tr")].find(e => e.innerText.includes("挂账")))`)
	b.await(`(ids => new Set(ids).size == ids.length)(` +
		`[...document.querySelectorAll("tbody tr")].map(e => e.cells[1].innerText))`)
	b.takePictures("work-suspense")
}

// checkSearchForm: folded filters stay visible, and each read is audited under the reason on the screen.
func checkSearchForm(b *browser, admin string) {
	b.t.Helper()
	b.open(admin + "/console/#/find")
	b.await(`$("[name=institution]") && ($("[name=institution]").value = "H31000000002")`)
	b.fillForm("main", "B-paid", "第一个理由")
	b.see("#filters", "机构 H31000000002")
	b.takePictures("find-filters")
	b.click("#filters button")
	b.await(`$("[data-result=paid]") && !$("#filters") && !$("[name=institution]").value`)

	b.await(`$("[name=reason]").value = "第二个理由"`)
	b.click(`a[href$="list=all"]`)
	b.click(`#statuses a[href$="captured"]`)
	b.await(`$("#statuses [aria-current]")?.hash.endsWith("captured") && $("#newest tbody a")`)
	b.await(`window.opened = $("#newest tbody small.id").innerText`)
	b.click("#newest tbody a")
	b.await(`$(".case")`)

	b.visit("audit")
	b.await(`$("[name=subject]") && ($("[name=subject]").value = opened)`)
	b.await(`$("tbody tr")?.innerText.includes("第二个理由") && !$("table").innerText.includes("第一个理由") || ` +
		`!$("main").innerText.includes("查询中") && $("main .primary").click()`)
	b.await(`$("[name=subject]").value = %q`, sandbox.Bills()[0].IDNumber)
	b.click("main .primary")
	b.await(`$("main .note.down")?.innerText.includes("请填写理由") && !$("main").innerText.includes("--reason")`)
}

// checkResultPages follows the pages of an institution's payments of today, which must be more than one page holds.
func checkResultPages(b *browser, institution string) {
	b.t.Helper()
	const shown = `[...new Set($("main").innerText.match(/p-\d{6}-\w+/g))]`
	b.visit("find")
	b.await(`$("[name=institution]") && ($("[name=institution]").value = %q)`, institution)
	b.await(`$("[name=day]").value = %q`, time.Now().In(topology.Beijing()).Format(time.DateOnly))
	b.await(`$("[name=reason]").value = "对账"`)
	b.click("main .primary")
	b.see("main", "本页 20 笔，还有更早的")
	b.await(`(window.first = %s).length == 20 && !$("#first-page")`, shown)
	b.click("#next-page")
	b.await(`$("#first-page") && $(".case") && %s.every(id => !first.includes(id))`, shown)
	b.see("#filters", "机构 "+institution, "日期 ")
	b.click("#first-page")
	b.await(`!$("#first-page") && %s.join() == first.join()`, shown)
}
