//go:build integration && linux

package runbook_test

// This file follows docs/guides/clearing.md. The test is the bank.

import (
	"fmt"
	"strings"
	"time"
)

// clearingPause lets the regions exchange their confirmations.
const clearingPause = 11 * time.Minute

func (s *story) followClearing() {
	s.advanceToClearing()
	s.open("clearing")
	gao, he := s.bj.staff[operator], s.bj.staff[secondOperator]
	reference := find(s.t, `GJ\d+`, s.do(step{on: gao, words: "clearing show", until: "clearing instruct"}))
	s.do(step{on: gao, words: "clearing instruct"})
	returned := fill(s.t, s.guide.take("记账日期").code, "2027-02-03", s.today(), "REFERENCE", reference)
	gao.write("bank-statement.csv", returned)
	s.doByTwo(step{on: gao, words: "clearing match"}, he)

	offered := find(s.t, `b-\w+=return:[\w-]+`, s.do(step{on: gao, words: "clearing show"}))
	s.takePicture(gao, "clearing-return", "money", "main#money table")
	s.doByTwo(step{on: gao, words: "=return:", fill: []string{"ENTRY=return:ORDER", offered}}, he)
	s.do(step{on: gao, words: "payments-2.xlsx"})
	gao.write("bank-statement.csv", returned+fmt.Sprintf("%s,S0003,170.00,,9999000000310000,%s\n", s.today(), reference))
	s.doByTwo(step{on: gao, words: "clearing match"}, he)
	offered = find(s.t, `b-\w+=payment:\w+`, gao.run("gateway clearing show"))
	s.doByTwo(step{on: gao, words: "=payment:", fill: []string{"ENTRY=payment:REFERENCE", offered}}, he)

	payee := s.sh.staff[operator]
	headings, _, _ := strings.Cut(returned, "\n")
	received := fmt.Sprintf("%s\n%s,S0001,,170.00,9999000000110000,%s\n", headings, s.today(), reference)
	payee.write("bank-statement.csv", received)
	s.doByTwo(step{on: payee, words: "clearing match"}, s.sh.staff[secondOperator])
	s.advance(clearingPause)
	s.do(step{on: gao, words: "clearing show", until: "."})
	s.do(step{on: payee, words: "--institutions"})
	for _, r := range s.regions() {
		r.nodes[0].retry("gateway status") // It fails while a money alarm is open.
	}
}

func (s *story) advanceToClearing() { s.advanceTo(s.paidOn.Year(), s.paidOn.Month()+1, 3) }
