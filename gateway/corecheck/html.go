package corecheck

// This file writes the report as a page of HTML, from report.gohtml.

import (
	_ "embed"
	"fmt"
	"html/template"
	"io"
	"strconv"
	"strings"
	"time"

	"gongji/adapters"
)

//go:embed report.gohtml
var layout string

// ruleGroup is one rule with its promises. The template uses its fields.
type ruleGroup struct {
	Number   string // of the contract's five rules; empty for the others
	Name     Text
	Why      Text
	Promises []Promise
}

func (r Report) ruleGroups() []ruleGroup {
	var all []ruleGroup
	for _, rule := range reportRules {
		g := ruleGroup{Name: rule.name, Why: rule.why}
		if _, err := strconv.Atoi(rule.id); err == nil {
			g.Number = rule.id
		}
		for _, p := range r.Promises {
			if p.Rule == rule.id {
				g.Promises = append(g.Promises, p)
			}
		}
		if len(g.Promises) > 0 {
			all = append(all, g)
		}
	}
	return all
}

// claimTexts returns the claims as sentences.
func (c Claims) claimTexts() []Text {
	choose := func(yes bool, does, lacks Text) Text {
		if yes {
			return does
		}
		return lacks
	}
	return []Text{
		choose(c.NativeHolds, Text{"核心系统自带冻结", "the core system supports holds"},
			Text{"冻结由适配器记录", "the adapter stores the holds"}),
		choose(c.RemembersRefusals, Text{"记住拒绝", "rejections are remembered"},
			Text{"不记住拒绝", "rejections are not remembered"}),
		choose(c.ReleaseIsFinal, Text{"解冻是最终的", "a release is final"}, Text{"解冻不是最终的", "a release is not final"}),
		choose(c.Premiums, Text{"代缴保费", "registers premiums"}, Text{"不代缴保费", "does not register premiums"}),
	}
}

// verdictTexts are the verdicts in words, with a sign that can be read without colours.
var verdictTexts = map[Verdict]Text{
	Kept: {"✓ 通过", "pass"}, Broken: {"✗ 未通过", "FAIL"}, Absent: {"– 未承诺", "not claimed"},
	NotOffered: {"– 不提供", "not offered"}, NotRun: {"? 未检查", "not checked"},
}

// HTML writes the report as one page that loads no other file.
func (r Report) HTML(w io.Writer) error {
	t, err := template.New("report").Funcs(template.FuncMap{
		"mark": func(v Verdict) Text { return verdictTexts[v] }, "request": Request.String, "answer": Answer.String,
		"beijing": func(at time.Time) string { return at.In(adapters.Beijing()).Format(time.DateTime) },
		"ms":      func(ms float64) string { return strconv.FormatFloat(ms, 'f', 1, 64) },
	}).Parse(layout)
	if err != nil {
		return err
	}
	return t.Execute(w, map[string]any{
		"Report": r, "Outcome": r.Outcome(), "Groups": r.ruleGroups(), "Broken": r.Of(Broken), "Absent": r.Of(Absent),
		"Claims": r.Claims.claimTexts(),
	})
}

// pairs collects the values that are set, as name=value.
type pairs []string

func (p *pairs) addText(name, value string) {
	if value != "" {
		*p = append(*p, name+"="+value)
	}
}

func (p *pairs) addAmount(name string, value *int64) {
	if value != nil {
		*p = append(*p, fmt.Sprintf("%s=%d", name, *value))
	}
}

// String is the request on one line.
func (q Request) String() string {
	var p pairs
	p.addText("ref", q.Ref)
	p.addText("hold", q.Hold)
	p.addText("person", q.Person)
	p.addAmount("amount", q.Amount)
	p.addAmount("floor", q.Floor)
	if q.NotAfter != nil {
		p.addText("not_after", q.NotAfter.UTC().Format(time.RFC3339))
	}
	p.addText("day", q.Day)
	p.addText("cursor", q.Cursor)
	p.addText("purpose", q.Purpose)
	if q.Year != 0 {
		p.addText("year", strconv.Itoa(q.Year))
	}
	return strings.Join(p, "  ")
}

// String is the answer on one line.
func (a Answer) String() string {
	p := pairs{a.Outcome}
	p.addText("reason", a.Reason)
	p.addAmount("held", a.Held)
	p.addAmount("captured", a.Captured)
	if a.Account != nil {
		p = append(p, fmt.Sprintf("scheme=%d  status=%d  balance=%d  held=%d",
			a.Account.Scheme, a.Account.Status, a.Account.Balance, a.Account.Held))
	}
	if a.Status != nil {
		p = append(p, fmt.Sprintf("state=%s  held=%d  captured=%d  refunded=%d",
			a.Status.State, a.Status.Held, a.Status.Captured, a.Status.Refunded))
	}
	if a.Entries != nil {
		p.addText("entries", strconv.Itoa(*a.Entries))
	}
	p.addText("next", a.Next)
	if a.Paid != nil {
		p.addText("paid", strconv.FormatBool(*a.Paid))
	}
	if a.Due != nil {
		p.addText("due", strconv.FormatInt(*a.Due, 10))
	}
	p.addText("error", a.Error)
	return strings.Join(p, "  ")
}
