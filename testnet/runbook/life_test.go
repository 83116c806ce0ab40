//go:build integration && linux

package runbook_test

// This file runs docs/rules.md in Shanghai.

import (
	"fmt"
	"net/http"
	"strings"

	"gongji/gateway/client"
)

// enterLifeEvents enters a death by command, and a move and a new number by file. Shanghai's child has the new
// number from here on.
func (f *federation) enterLifeEvents() {
	f.t.Helper()
	const page = "rules.md"
	r, one := f.shanghai, readSection(f.t, page, "Enter one event")
	daily := readSection(f.t, page, "Enter a daily file").blocks(2)
	death, approve := one.command("people event died"), one.command("acts approve")
	rows := strings.Split(daily[0], "\n")
	_, dead, _ := strings.Cut(death, "--id-number ")
	parent := person{strings.Fields(dead)[0], "沈老", r.code}
	f.importPeople(r, parent.name+","+parent.number+",390,1,,\n沈迁,"+strings.Split(rows[1], ",")[3]+",390,1,,\n")
	id := f.grant(f.beijing, "parent", parent)

	f.withApproval(r, operator, secondOperator, death, approve)
	f.run("", f.as(operator, r.nodes[1], death), "already entered")
	await(f.t, "the end of the grant", func() error {
		var g client.Grant
		if err := f.call(f.beijing, http.MethodGet, "/v1/grants/"+id, "", &g); err != nil || g.EndEvent == "died" {
			return err
		}
		return fmt.Errorf("the grant is %s", g.Status)
	})

	f.write("events.csv", daily[0])
	f.withApproval(r, operator, secondOperator, daily[1], approve)
	f.run("", f.as(operator, r.nodes[1], daily[1]), "already posted 2, rejected 0")
	r.child.number = strings.Split(rows[2], ",")[4]
}
