//go:build integration

package crowd_test

import (
	"fmt"
	"strconv"
	"sync"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/refmodel"
)

// watcher checks a region's state after every command. It writes all holds into the tables of package refmodel,
// which adds up every sum anew instead of using the ledger's running totals, and compares every limit with them.
type watcher struct {
	rules map[string]*refmodel.Region

	mu            sync.Mutex
	paidIn        map[string]int            // what each account was opened with
	opening       map[string]map[string]int // the year's opening by account and year, as the Book has it
	statesChecked int
	reachedLimits map[string]bool // codes of the limits that were reached exactly
	wrong         string          // the first failure; nothing is checked after it
}

func newWatcher(rules map[string]*refmodel.Region) *watcher {
	return &watcher{
		rules: rules, paidIn: map[string]int{}, opening: map[string]map[string]int{}, reachedLimits: map[string]bool{},
	}
}

// checkState checks the state of a region after a command.
func (w *watcher) checkState(code federation.Region, v ledger.View) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.wrong != "" {
		return
	}
	w.statesChecked++
	t, err := w.buildTables(string(code), v)
	if err == nil {
		err = w.checkLimits(string(code), t, v)
	}
	if err == nil {
		err = checkBills(v)
	}
	if err != nil {
		w.wrong = fmt.Sprintf("%s: %v", code, err)
		if t != nil {
			w.wrong += "\n" + t.String()
		}
	}
}

// stateOf is a hold's state in the tables: money counts as held until the core system has confirmed the end of the
// hold.
func stateOf(s hold.State) string {
	switch s {
	case hold.Captured:
		return "captured"
	case hold.Declined, hold.Released, hold.CaptureFailed:
		return "released"
	case hold.Requested, hold.Abandoning, hold.Placed, hold.InDoubt, hold.Capturing, hold.Undoing, hold.Releasing:
	}
	return "placed"
}

// buildTables writes all holds of a region, with their accounts and grants, into tables.
func (w *watcher) buildTables(code string, v ledger.View) (*refmodel.World, error) {
	t := refmodel.NewWorld("2026-01-01 00:00:00")
	t.Regions[code] = w.rules[code]
	var failed error
	grants := map[string]bool{}
	err := v.Holds(func(h *ledger.HoldRecord) bool {
		if h.Account == "" || !h.Checked {
			return true
		}
		t.Holds = append(t.Holds, &refmodel.Hold{
			Payment: h.PaymentID, Grant: h.GrantID, Payer: h.Account, VisitRegion: h.Origin, Visit: h.VisitID,
			Year: strconv.Itoa(h.Year), Month: fmt.Sprintf("%d-%02d", h.Month/100, h.Month%100),
			Amount: int(h.Amount), State: stateOf(h.State), Captured: int(h.Captured),
			Refunded: int(h.Refunded), LimitedBy: string(h.LimitedBy),
		})
		if failed = w.addPerson(t, code, h.Account, v); failed != nil {
			return false
		}
		if !grants[h.GrantID] {
			grants[h.GrantID] = true
			failed = addGrant(t, h.GrantID, v)
		}
		return failed == nil
	})
	if failed == nil && err == nil {
		err = v.Grants(func(g *ledger.GrantRecord) bool { // virtual limits hold money before any payment
			if !grants[g.ID] && g.Reserve.Left > 0 {
				if failed = w.addPerson(t, code, string(g.Payer), v); failed == nil {
					failed = addGrant(t, g.ID, v)
				}
			}
			return failed == nil
		})
	}
	if failed != nil {
		err = failed
	}
	return t, err
}

// addPerson adds an account to the tables.
func (w *watcher) addPerson(t *refmodel.World, code, no string, v ledger.View) error {
	if t.Persons[no] != nil {
		return nil
	}
	a, known, err := v.Account(no)
	if err != nil || !known {
		return fmt.Errorf("no account of %s: %w", no, err)
	}
	if _, ok := w.paidIn[no]; !ok {
		err = v.Movements(no, func(m adapters.Movement) bool {
			if m.Kind == adapters.KindCredit {
				w.paidIn[no] = int(m.Amount)
			}
			return false
		})
		if err != nil {
			return err
		}
		w.opening[no] = map[string]int{}
	}
	w.opening[no][strconv.Itoa(a.Year)] = int(a.Opening)
	t.Persons[no] = &refmodel.Person{
		Region: code, Scheme: a.Scheme, Status: a.Status, Paid: w.paidIn[no], Opening: w.opening[no],
	}
	return nil
}

func limitOf(a money.Amount) int {
	if a == 0 {
		return refmodel.None
	}
	return int(a)
}

// addGrant adds a grant to the tables.
func addGrant(t *refmodel.World, id string, v ledger.View) error {
	g, err := v.Grant(id)
	if err != nil || g == nil {
		return fmt.Errorf("no grant %s: %w", id, err)
	}
	t.Grants = append(t.Grants, &refmodel.Grant{
		ID: id, Payer: string(g.Payer), Beneficiary: string(g.Beneficiary), Relation: string(g.Terms.Relation),
		Status: string(g.Status), PerPayment: limitOf(g.Terms.PerPaymentLimit), Annual: limitOf(g.Terms.AnnualLimit),
		Wallet: g.Terms.Limit > 0, LeftByYear: map[string]int{strconv.Itoa(g.Reserve.Year): int(g.Reserve.Left)},
	})
	return nil
}

// checkSum compares a sum with its limit, and remembers when the two are equal.
func (w *watcher) checkSum(code, who string, sum, most int) error {
	if sum > most {
		return fmt.Errorf("%s: %s is at %s, of at most %s", code, who, refmodel.FormatYuan(sum),
			refmodel.FormatYuan(most))
	}
	if sum == most && sum > 0 {
		w.reachedLimits[code] = true
	}
	return nil
}

// checkLimits checks I-1, I-2, I-4 and I-7 for every account, visit and grant of a region.
func (w *watcher) checkLimits(code string, t *refmodel.World, v ledger.View) error {
	rules := w.rules[code]
	for no := range t.Persons {
		a, _, err := v.Account(no)
		if err != nil {
			return err
		}
		balance, held := t.Balance(no), t.AmountOnHold(no)
		if int(a.Balance) != balance || int(a.Held) != held {
			return fmt.Errorf("the Book has %s and holds %s, the holds say %s and %s", a.Balance, a.Held,
				refmodel.FormatYuan(balance), refmodel.FormatYuan(held))
		}
		if held > 0 {
			name := "balance_insufficient"
			if rules.Floor > 0 {
				name = "retained_floor"
			}
			if err := w.checkSum(name, no, held, max(0, balance-rules.Floor)); err != nil {
				return err
			}
		}
		for year := range w.opening[no] {
			t.Now = year + "-06-01 00:00:00"
			if err := w.checkSum("annual_quota", no+" in "+year, t.UsedYear(no, year), t.Quota(no, "outpatient")); err != nil {
				return err
			}
		}
	}
	for _, h := range t.Holds {
		if h.Captured > h.Amount || h.Refunded > h.Captured || h.Amount < 0 || h.Captured < 0 || h.Refunded < 0 {
			return fmt.Errorf("the hold of %s for %s is impossible", h.Grant, h.Payment)
		}
		if most, ok := rules.VisitLimit["outpatient"]; ok {
			used := t.UsedVisit(h.Payer, h.VisitRegion, h.Visit)
			if err := w.checkSum("visit_limit", h.Payer+" for "+h.VisitRegion+"/"+h.Visit, used, most); err != nil {
				return err
			}
		}
		if err := w.checkGrantLimits(t, h); err != nil {
			return err
		}
	}
	return nil
}

func (w *watcher) checkGrantLimits(t *refmodel.World, h *refmodel.Hold) error {
	for _, g := range t.Grants {
		if g.ID != h.Grant {
			continue
		}
		if g.PerPayment != refmodel.None {
			if err := w.checkSum("payment_limit", g.ID, h.Amount, g.PerPayment); err != nil {
				return err
			}
		}
		if g.Annual != refmodel.None {
			if err := w.checkSum("grant_annual_limit", g.ID+" in "+h.Year, t.UsedGrant(g.ID, h.Year), g.Annual); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkBills checks that the payments of a bill together hold and keep no more than its self-borne part (I-4).
func checkBills(v ledger.View) error {
	used, most := map[[2]string]money.Amount{}, map[[2]string]money.Amount{}
	err := v.Payments(func(p *ledger.PaymentRecord) bool {
		key := [2]string{p.Institution, p.Bill.ID}
		most[key] = p.Bill.SelfBorne - p.Bill.OwnPaid
		for i := range p.Legs {
			switch l := &p.Legs[i]; l.State {
			case payment.LegPlaced:
				used[key] += l.Amount
			case payment.LegCapturing:
				used[key] += l.Share
			case payment.LegCaptured:
				used[key] += l.Captured - l.Refunded
			case payment.LegRequested, payment.LegDeclined, payment.LegReleasing, payment.LegReleased,
				payment.LegCaptureFailed:
			}
		}
		return true
	})
	if err != nil {
		return err
	}
	for key, sum := range used {
		if sum > most[key] {
			return fmt.Errorf("%v: %s of at most %s", key, sum, most[key])
		}
	}
	return nil
}
