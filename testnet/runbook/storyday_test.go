//go:build integration && linux

package runbook_test

// This file follows docs/guides/day.md.

import (
	"time"

	"gongji/gateway/client"
)

// refundDelay raises the alarm refund_waits.
const refundDelay = 16 * time.Minute

func (s *story) followDay() {
	s.switchToTestClock()
	s.open("day")
	gao := s.sh.staff[operator]
	s.do(step{on: gao, words: "gateway status", until: `(?m)^ok +link`})
	gao.useConsole = s.useConsole
	s.do(step{on: gao, words: "gateway console", fill: []string{"console", "console --port 0"}})
	payment := find(s.t, `p-310000-\w+`, s.do(step{on: gao, words: "payment find"}))

	s.takePicture(gao, "day-payment", "find?payment="+payment, ".case")

	refund := []string{"REFUND", s.delayRefund(payment)}
	s.do(step{on: gao, words: "gateway status", fails: true, until: "refund_waits"})
	s.takePicture(gao, "day-alarm", "now", "main#now .runbook")
	s.do(step{on: gao, words: "alarms list", fails: true})
	s.do(step{on: gao, words: "payment show", fill: refund, until: "refunds retry"})
	s.startDatabase(s.bj)
	s.advance(0)
	s.awaitRefund()
	s.do(step{on: gao, words: "payment show", fill: refund})
	for _, r := range []*province{s.sh, s.bj} {
		s.do(step{on: r.staff[operator], words: "alarms resolve", fill: refund})
	}

	s.advanceTo(s.paidOn.AddDate(0, 0, 1).Date())
	s.do(step{on: gao, words: "reconcile show", until: "110000 +closed"})
}

// delayRefund has the center refund 30.00 while Beijing's database is down, and returns the refund's ID.
func (s *story) delayRefund(payment string) string {
	s.stopDatabase(s.bj)
	s.center.write("refund.json", `{"request_id": "R0004", "amount": "30.00", "reason": "drug returned"}`)
	s.center.write("refund.sh", centerCall+"/v1/payments/"+payment+"/refunds refund.json")
	id := find(s.t, `r-310000-[\w-]+`, s.center.run(". ./refund.sh"))
	s.bj.staff[operator].retry("(gateway payment stuck || true) | grep " + id) // Beijing's wait has begun too.
	s.moveClock(refundDelay)
	s.bj.nodes[0].retry("(gateway status || true) | grep refund_waits")
	return id
}

func (s *story) awaitRefund() {
	s.center.retry(`. ./refund.sh | jq -e '.status == "` + client.RefundDone + `"'`)
	s.bj.paid -= 30_00
}
