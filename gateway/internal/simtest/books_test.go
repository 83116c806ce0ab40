package simtest_test

// This file reads the books of every region over the operators' API, and checks what has to hold at any moment of a
// run.

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"gongji/adapters"
	"gongji/gateway/client"
)

// regionAudit is the audit of one region (GET /admin/v1/audit), read at one moment.
type regionAudit struct {
	region    string
	rules     []client.AuditRules
	accounts  map[string]*client.AuditAccount
	movements map[string][]client.AuditMovement
	grants    map[string]client.AuditGrant
	holds     map[string]*client.AuditHold
	payments  map[string]*client.AuditPayment
	bills     map[string]int64
	alarms    []client.AuditAlarm
	refunds   []client.AuditRefund
	end       client.AuditEnd
	raw       string // the audit's lines as text, without recoveries and the last one, whose index differs by node
}

// bookChecker reads the audits of all regions. It remembers the last reading of each payment, so that a payment whose
// state goes back is noticed.
type bookChecker struct {
	w               *world
	expectsLostHold bool // the run plays the region that has lost its history

	mu    sync.Mutex
	known map[string]*client.AuditPayment // newest reading of each payment
}

func newBookChecker(w *world) *bookChecker {
	return &bookChecker{w: w, known: map[string]*client.AuditPayment{}}
}

const auditTimeout = 15 * time.Second

// readNode reads the audit of one node.
func (b *bookChecker) readNode(m *machine) (*regionAudit, error) {
	ctx, cancel := context.WithTimeout(context.Background(), auditTimeout)
	defer cancel()
	status, text, err := m.callNode(ctx, true, http.MethodGet, "/admin/v1/audit", "")
	if err != nil {
		return nil, err
	}
	if status != http.StatusOK {
		return nil, fmt.Errorf("audit of %s: %d", m.id, status)
	}
	p := &regionAudit{
		region: m.region.code, accounts: map[string]*client.AuditAccount{}, movements: map[string][]client.AuditMovement{},
		grants: map[string]client.AuditGrant{}, holds: map[string]*client.AuditHold{},
		payments: map[string]*client.AuditPayment{}, bills: map[string]int64{},
	}
	lines := bufio.NewScanner(strings.NewReader(text))
	lines.Buffer(nil, 1<<20)
	ended := false
	var raw strings.Builder
	for lines.Scan() {
		var l client.AuditLine
		if err := json.Unmarshal(lines.Bytes(), &l); err != nil {
			return nil, fmt.Errorf("audit of %s: %w", m.id, err)
		}
		p.addLine(&l)
		ended = l.End != nil
		if !ended && l.Recovery == nil {
			raw.WriteString(lines.Text() + "\n")
		}
	}
	p.raw = raw.String()
	if !ended {
		return nil, errors.New("the audit was cut off")
	}
	return p, lines.Err()
}

func (p *regionAudit) addLine(l *client.AuditLine) {
	switch {
	case l.Rules != nil:
		p.rules = append(p.rules, *l.Rules)
	case l.Account != nil:
		p.accounts[l.Account.Account] = l.Account
	case l.Movement != nil:
		p.movements[l.Movement.Account] = append(p.movements[l.Movement.Account], *l.Movement)
	case l.Grant != nil:
		p.grants[l.Grant.ID] = *l.Grant
	case l.Hold != nil:
		p.holds[l.Hold.ID] = l.Hold
	case l.Payment != nil:
		p.payments[l.Payment.ID] = l.Payment
	case l.Bill != nil:
		p.bills[l.Bill.Key] += l.Bill.Used
	case l.Refund != nil:
		p.refunds = append(p.refunds, *l.Refund)
	case l.Alarm != nil:
		p.alarms = append(p.alarms, *l.Alarm)
	case l.End != nil:
		p.end = *l.End
	}
}

// readRegion reads the audit from any node of a region; nil when no node answers.
func (b *bookChecker) readRegion(r *region) *regionAudit {
	for _, m := range r.machines {
		if p, err := b.readNode(m); err == nil {
			if r.core != nil {
				p.addCore(r)
				b.checkLackAlarms(r, p)
			}
			return p
		}
	}
	return nil
}

// addCore adds the accounts and holds of the region's core system to what the region's log says. An account gets the
// region's own person number where a hold of that person gives it.
func (p *regionAudit) addCore(r *region) {
	names := p.addCoreHolds(r)
	for _, a := range r.core.Accounts() {
		name := names[a.Person.Number]
		if name == "" {
			name = "unused " + a.Person.Number
		}
		line := &client.AuditAccount{
			Region: r.code, Account: name, Balance: a.Account.Balance, Held: a.Account.Held,
			YearOpening: a.Account.Opening, Year: a.Account.Year,
		}
		for _, m := range r.core.Movements(a.Person.Number) {
			switch {
			case m.Kind == adapters.KindCapture:
				line.Captured += m.Amount
			case m.Kind == adapters.KindRefund:
				line.Refunded += m.Amount
			case m.Ref == adapters.RefOpening:
				line.Opening += m.Amount
			case m.Kind == adapters.KindCredit:
				line.Credits += m.Amount
			}
			p.movements[name] = append(p.movements[name], client.AuditMovement{
				Account: name, Seq: m.Seq, At: m.At, Kind: string(m.Kind), Ref: m.Ref, Amount: m.Amount, Balance: m.Balance,
				Held: m.Held,
			})
		}
		p.accounts[name] = line
	}
}

// addCoreHolds adds the core system's holds to the holds and wallets. It returns person numbers by identity number.
func (p *regionAudit) addCoreHolds(r *region) map[string]string {
	names := map[string]string{}
	for _, h := range r.core.Holds() {
		if id, _, _ := strings.Cut(h.Ref, "/"); p.grants[id].ID != "" { // a part of a wallet
			g := p.grants[id]
			if h.Hold.State == adapters.HoldOpen {
				g.Reserved += h.Hold.Held
			}
			p.grants[id], names[h.Number] = g, g.Payer
			continue
		}
		rec := p.holds[h.Ref]
		if rec == nil {
			if h.Hold.State != adapters.HoldNone {
				p.holds[h.Ref] = &client.AuditHold{ID: h.Ref, State: "not in the log", CoreState: h.Hold.State.String()}
			}
			continue
		}
		rec.CoreState, rec.CoreHeld, rec.CoreCaptured = h.Hold.State.String(), h.Hold.Held, h.Hold.Captured
		rec.CoreRefunded = h.Hold.Refunded
		if h.Number != "" {
			names[h.Number] = rec.Account
		}
	}
	return names
}

// readAll reads the audits of all regions; a region that does not answer is left out.
func (b *bookChecker) readAll() map[string]*regionAudit {
	pages := map[string]*regionAudit{}
	for _, r := range b.w.regions {
		if p := b.readRegion(r); p != nil {
			pages[r.code] = p
		}
	}
	return pages
}

// stampMax is how far the time of a log entry may run ahead of the true time: a clock may jump by a minute before its
// node gives up leading.
const stampMax = 62 * time.Second

// checkRunning checks what has to hold at any moment, also while faults last.
func (b *bookChecker) checkRunning() {
	for _, m := range b.w.allMachines() {
		if l := m.currentRun(); l != nil {
			if ahead := time.Until(l.node.Log().Status().LastStamp); ahead > stampMax {
				b.w.events.reportFailure("the stamps of %s run %v ahead of the time", m.id, ahead)
			}
		}
	}
	origins := b.readAll()
	homes := b.readAll() // read later: a home may know more than the origin, never less
	for _, p := range origins {
		b.checkProgress(p)
	}
	for _, p := range homes {
		b.checkLimits(p)
		b.checkQuotaWithWallets(p)
		b.checkBounds(p)
	}
	for _, o := range origins {
		for _, pay := range o.payments {
			for i := range pay.Legs {
				if home := homes[pay.Legs[i].Region]; home != nil {
					b.checkLegAtHome(pay, &pay.Legs[i], home)
				}
			}
		}
	}
	for _, r := range b.w.regions {
		if r.core != nil {
			if err := r.core.Check(); err != nil {
				b.w.events.reportFailure("core system of %s: %v", r.code, err)
			}
		}
	}
}

// isFinal reports whether a payment, leg or hold in this state can no longer change.
func isFinal(state string) bool {
	return slices.Contains([]string{"captured", "released", "declined", "expired", "capture_failed"}, state)
}

// checkProgress checks that the payments of a region have moved only forward since the last reading, and that an ended
// payment has only ended legs.
func (b *bookChecker) checkProgress(p *regionAudit) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for id, pay := range p.payments {
		if before := b.known[id]; before != nil {
			if !mayFollow(before.State, pay.State) && (before.State != "requested" || pay.State != "declined") {
				b.w.events.reportFailure("payment %s was %s and is %s", id, before.State, pay.State)
			}
			if before.Confirmed != 0 && pay.Confirmed != before.Confirmed {
				b.w.events.reportFailure("payment %s: the decision was %d fen and is %d", id, before.Confirmed, pay.Confirmed)
			}
		}
		b.known[id] = pay
		for _, l := range pay.Legs {
			// A leg that was given up before the capture gives no money, so the capture does not wait for its release.
			if isFinal(pay.State) && !isFinal(l.State) && (pay.State != "captured" || !l.GivenUp) {
				b.w.events.reportFailure("payment %s has ended as %s while its leg %s is %s", id, pay.State, l.HoldID, l.State)
			}
		}
	}
	for id := range b.known {
		if strings.HasPrefix(id, "p-"+p.region) && p.payments[id] == nil {
			b.w.events.reportFailure("payment %s was in the books of %s and is gone", id, p.region)
		}
	}
}

// checkLegAtHome checks that the payer's home has done what the origin has recorded for a leg.
func (b *bookChecker) checkLegAtHome(pay *client.AuditPayment, l *client.AuditLeg, home *regionAudit) {
	if !isFinal(l.State) && l.State != "placed" {
		return
	}
	h := home.holds[l.HoldID]
	switch {
	case h == nil && l.State == "declined":
	case h == nil:
		b.w.events.reportFailure("leg %s of %s is %s, and %s has no such hold", l.HoldID, pay.ID, l.State, home.region)
	case l.State == "placed":
		if h.State == "requested" || h.State == "declined" || h.Amount != l.Amount {
			b.w.events.reportFailure("leg %s holds %d fen, its hold is %s with %d", l.HoldID, l.Amount, h.State, h.Amount)
		}
	case !slices.Contains(holdStatesAfter(l.State), h.State):
		b.w.events.reportFailure("leg %s is %s, its hold is %s in %s", l.HoldID, l.State, h.State, home.region)
	}
}

// holdStatesAfter are the states that a hold may have when its leg has ended. capture_failed is none of them, because
// payments finish after a move or a death, and nobody forces a release.
func holdStatesAfter(leg string) []string {
	switch leg {
	case "captured":
		return []string{"captured"}
	case "declined", "released": // a home that gives up at the deadline releases a hold whose leg is then declined
		return []string{"released", "declined"}
	}
	return nil
}
