package admin

// This file lets two operators correct opening balances in the embedded account store.

import (
	"cmp"
	"fmt"
	"net/http"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
)

func (s *Server) correctOpenings(w http.ResponseWriter, q *http.Request) (*change, error) {
	var in admin.Openings
	if err := cmp.Or(s.requireBook(), readBody(w, q, entriesMax, &in)); err != nil {
		return nil, err
	}
	c, err := parseOpenings(in.List)
	if err != nil {
		return nil, err
	}
	err = s.readState(q.Context(), func(v ledger.View) error {
		for i, o := range c.List {
			stored, _, failed := v.Account(o.Account)
			if failed = cmp.Or(failed, o.Check(stored, s.Ledger.InForce().BenefitYear(s.Now()))); failed == nil {
				in.List[i], failed = s.describeOpening(v, o)
			}
			if failed != nil {
				return failed
			}
		}
		return nil
	})
	var before, after money.Amount
	for _, o := range c.List {
		before, after = before+o.Old, after+o.New
	}
	object := fmt.Sprintf("%d accounts, %s to %s", len(c.List), before, after)
	return &change{event: "openings_corrected", object: object, command: c, request: in}, err
}

func parseOpenings(list []admin.OpeningCorrection) (*ledger.CorrectOpenings, error) {
	c, seen := new(ledger.CorrectOpenings), map[string]bool{}
	valid := len(list) > 0 && len(list) <= ledger.OpeningsMax
	for _, o := range list {
		before, err := money.Parse(o.Old)
		after, failed := money.Parse(o.New)
		valid = valid && err == nil && failed == nil && !seen[o.Account]
		seen[o.Account] = true
		c.List = append(c.List, ledger.OpeningCorrection{Account: o.Account, Year: o.Year, Old: before, New: after})
	}
	if !valid {
		return nil, refuseInvalidf(
			"Send 1 to %d different accounts, with old and new amounts such as 900.00.",
			"每次须提交 1 至 %d 个不同的账户，新旧金额的写法如 900.00。", ledger.OpeningsMax)
	}
	return c, nil
}

func (s *Server) describeOpening(v ledger.View, o ledger.OpeningCorrection) (admin.OpeningCorrection, error) {
	out := admin.OpeningCorrection{Account: o.Account, Year: o.Year, Old: o.Old.String(), New: o.New.String()}
	who, err := v.Person(o.Account)
	if err != nil || who == nil {
		return out, err
	}
	var excess money.Amount
	if rules, none := s.Ledger.InForce().Rules.At(date.Of(s.Now())); none == nil {
		excess, err = v.FindExcess(o, rules)
	}
	out.Person, out.Excess = maskPerson(who), excess.String()
	return out, err
}
