//go:build integration && unix

package main_test

import (
	"fmt"
	"testing"

	"gongji/gateway/client"
	"gongji/testnet/topology"
)

// TestComplaintInBrowser: an operator follows a complaint from a citizen to a refunded payment and back,
// also while the visit region is down. An auditor then finds each step. Markup in reasons stays text.
func TestComplaintInBrowser(t *testing.T) {
	t.Parallel()
	const markup = `<img src="x">&lt;`
	n := startNight(t)
	family := topology.People()
	father, child := family[2], family[3]
	local := newClient(t, apiAddresses(n.session, "110000", "")...)
	q := paymentRequest(topology.Pair{Beneficiary: child, Visit: "110000"}) // before there is a grant
	retryStep(t, func() error {
		_, err := local.CreatePayment(t.Context(), q)
		return err
	})
	pair := topology.Pair{Payer: father, Beneficiary: child, Visit: "310000"}
	paid := n.pay(pair, func(q *client.PaymentRequest) { q.Confirm = client.ConfirmAuto })
	q = paymentRequest(topology.Pair{Payer: father, Beneficiary: child, Visit: "110000"})
	q.Confirm, q.Bill.ID = client.ConfirmAuto, "MZ-18"
	var refunded client.Payment
	refund := client.RefundRequest{RequestID: client.NewRequestID(), Amount: "30.00", Reason: "退药" + markup}
	retryStep(t, func() error {
		var err error
		if refunded, err = local.CreatePayment(t.Context(), q); err != nil || refunded.Status != client.PaymentCaptured {
			return fmt.Errorf("the payment is %+v: %w", refunded, err)
		}
		_, err = local.CreateRefund(t.Context(), refunded.PaymentID, refund)
		return err
	})
	n.admitStaff()
	b := startBrowser(t)
	n.enter(b, "li")
	// Fifteen digits in a row are an ID number, except inside an ID that the gateway drew at random.
	isText := func() {
		b.await(`!$("main img") && !/\d{15}/.test((location.href + " " + $("main").innerText)
			.replace(/\b(a-[0-9a-f]{32}|p-\d{6}-[0-9a-z]{28})\b/g, " "))`)
	}

	t.Log("the page opens with the newest payments, and one of them opens for a reason")
	b.visit("find")
	b.see("#newest tbody tr", "MZ-18", "¥80.00 已扣款 · 已退 ¥30.00")
	b.see("#newest", "上海", "没有可用的共济授权", "没有更早的支付")
	isText()
	b.takePictures("find-newest")
	b.checkExport(paid)
	b.click(`#statuses a[href$="declined"]`)
	b.await(`document.querySelectorAll("#newest tbody tr").length == 1`)
	b.click("#newest tbody a")
	b.see("main", "请填写理由")
	b.await(`$("[name=reason]").value = "投诉 16"`)
	b.click("main .primary")
	b.see(".case h2", "尚无最终结果")
	b.see(".case .money", "¥80.00 未受理")
	checkHeadlines(b)

	t.Log("a mistyped number is explained")
	b.fillForm("main", father.IDNumber[:17], "投诉 17")
	b.see("main", "应为 18 位，实为 17 位")
	b.takePictures("find-invalid")

	t.Log("from the citizen to a payment and back")
	b.visit("citizen")
	b.fillForm("main", father.IDNumber[:6]+"　"+father.IDNumber[6:], markup)
	b.see("main", "年度共济额度", "本年度已用 ¥130.00")
	isText()
	b.takePictures("citizen-payer")
	b.checkExport(refunded.PaymentID)
	b.click(`a[href$="` + refunded.PaymentID + `"]`)
	b.see("[data-step=refund_requested]", "¥30.00", markup)
	b.await(`[...document.querySelectorAll("[data-step]")].map(e => e.dataset.step).join() == %q`,
		"requested,held,confirmed,captured,refund_requested,refunded")
	isText()
	b.takePictures("payment")
	b.checkExport("申请退费")
	b.await(`!history.back()`)
	b.click(`a[href$="` + paid + `"]`)
	b.await(`$("#messages") && !$(".case").innerText.includes("扣款指令")`)
	b.click("#messages summary")
	b.see("#messages", "收到 上海 的扣款指令")
	b.takePicture("payment-messages")
	b.await(`!history.back()`)
	b.see(".citizen", "年度共济额度")

	t.Log("a finished payment is not overdue while its visit region is down")
	n.kill["310000-1"]()
	b.click(`a[href$="` + paid + `"]`)
	b.see(".case", "未响应", "无需处理", "已从共济人")
	b.takePictures("payment-fault")
	b.click(`.case a[href="#/citizen?of=` + paid + `"]`)
	b.see("main", "本页无法显示的内容", "未响应", "作为使用人获得的授权", "没有可用的共济授权")
	isText()
	b.takePictures("citizen-fault")

	t.Log("the audit log is in sentences, newest first")
	n.enter(b, "zhao")
	b.visit("audit")
	b.see("table", "zhao 已登录", "li 查看了参保人", markup)
	b.await(`(s => s.indexOf("li 查看了参保人") < s.indexOf("li 已登录"))($("table").innerText)`)
	isText()
	b.takePictures("audit-all")
	b.await(`$("[name=kind]").value = "reads"`)
	b.await(`$("[name=subject]").value = %q`, paid)
	b.click("main .primary")
	b.await(`location.hash.includes("kind=reads") && $("table")?.innerText.includes("已登录") === false`)
	b.takePicture("audit-filtered")
}

// checkHeadlines: whatever its status, a payment's headline begins with an amount and its result.
func checkHeadlines(b *browser) {
	b.t.Helper()
	const payers = `[{at_origin: "declined", amount: "0.00"}, {at_origin: "placed", amount: "1200.50"}]`
	for _, c := range []struct{ status, taken, want string }{
		{"requested", "0.00", "¥2,000.00 已申请，等待冻结"},
		{"held", "0.00", "¥1,200.50 已冻结，等待医院确认 · 申请 ¥2,000.00"},
		{"capturing", "5.00", "¥2,000.00 已申请，正在扣款 · 已扣 ¥5.00"},
		{"captured", "1200.50", "¥1,200.50 已扣款 · 申请 ¥2,000.00"},
		{"releasing", "0.00", "¥2,000.00 未支付，解冻中"},
		{"released", "5.00", "¥2,000.00 已取消 · 已扣 ¥5.00"},
		{"expired", "0.00", "¥2,000.00 已过期，未支付"},
		{"unknown", "5.00", "¥2,000.00 已申请，结果须由就医地确认 · 已扣 ¥5.00"},
	} {
		b.await(`(await import("./headline.js")).writeHeadline(
			{status: %q, amount: "2000.00", taken: %q, refunded: "0.00", payers: %s}) == %q`, c.status, c.taken, payers, c.want)
	}
}
