package simtest_test

// This file plays the families, hospitals, tax offices and core systems of the months drill.

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/api"
	"gongji/gateway/internal/simtest/regiontest"
)

const (
	visitsEachDay = 8
	payerBalance  = 60_000_00
)

// makeFamilies gives each region a payer and two patients. Each patient gets grants from two regions: the first grant
// is a virtual limit for one of the patients, and the second has a mandate for the premium.
func (m *months) makeFamilies() {
	var payers []regiontest.Person
	for i, code := range m.codes {
		name := func(given string) string { return string([]rune("赵钱孙李周")[i]) + given }
		people := []regiontest.Person{
			regiontest.NewEmployee(string(code), name("大"), 1, payerBalance),
			regiontest.NewResident(string(code), name("二"), 2), regiontest.NewResident(string(code), name("三"), 3),
		}
		payers, m.patients = append(payers, people[0]), append(m.patients, people[1:]...)
		if m.cores[code] == nil {
			m.must(m.Regions[code].OpenAccounts(m.t.Context(), people...))
			continue
		}
		for _, p := range people {
			m.cores[code].AddPerson(ledger.CorePerson(p.Identity()), adapters.Account{
				Scheme: p.Facts.Scheme, Status: adapters.StatusNormal, Balance: p.Facts.Balance.Fen(),
			})
		}
	}
	time.Sleep(greetingTime)
	for i, patient := range m.patients {
		first := (i/2 + 1 + i%2) % len(payers)
		m.makeGrant(payers[first], patient, i%2 == 0)
		payer := payers[(first+1+m.rng.IntN(len(payers)-1))%len(payers)]
		id := m.makeGrant(payer, patient, false)
		if i%4 != 0 {
			_, _, err := m.Regions[federation.Region(payer.Region)].Service.CreateMandate(m.t.Context(), m.newRequest(), id,
				client.MandateRequest{Purpose: "resident_premium"})
			m.must(err)
		}
	}
	time.Sleep(time.Second)
}

func (m *months) makeGrant(payer, patient regiontest.Person, wallet bool) string {
	id, err := m.Regions[federation.Region(payer.Region)].MakeGrant(m.t.Context(), payer, patient,
		func(g *client.GrantRequest) {
			if wallet {
				g.Funding, g.Limit = "virtual_limit", formatYuan(int64(500_00+m.rng.IntN(1500_00)))
			}
		})
	m.must(err)
	m.must(m.outside.journal.AddGrant(payer.Region, id, payer.Person))
	m.wallets[id], m.beneficiaries[id] = wallet, patient.Name
	return id
}

func (m *months) newRequest() ledger.Request {
	m.requests++
	return regiontest.RequestKey(fmt.Sprint("request-", m.requests))
}

// playPlatforms plays one working day, while the core systems lose, repeat and delay some calls.
func (m *months) playPlatforms() {
	faults := adaptertest.Some(10)
	faults.LateMax = 5 * time.Second
	for _, core := range m.cores {
		core.SetFaults(faults)
		defer core.SetFaults(adaptertest.Faults{})
	}
	for range visitsEachDay {
		at, patient := m.Regions[pickOne(m.rng, m.codes)], pickOne(m.rng, m.patients)
		key := m.newRequest()
		form := at.PaymentRequest(patient, key.ID, formatYuan(int64(1_00+m.rng.IntN(200_00))))
		switch m.rng.IntN(8) {
		case 0:
			form = at.PaymentRequest(patient, key.ID, "400.00")
			form.Purpose, form.AllowPartial = "resident_premium", new(false)
			form.Institution = client.Institution{Code: "T" + string(at.Code) + "00001", Kind: "tax"}
		case 1:
			form.Confirm = client.ConfirmAuto
		}
		m.playPayment(at, key, form)
		if len(m.paid) > 0 && m.rng.IntN(3) == 0 {
			m.playRefund(pickOne(m.rng, m.paid))
		}
		time.Sleep(time.Duration(m.rng.IntN(2000)) * time.Millisecond)
	}
}

// recordRefusal adds a final refusal to the journal, and reports whether the call has failed in any way.
func (m *months) recordRefusal(at *regiontest.Region, key ledger.Request, err error) bool {
	if refusal, ok := errors.AsType[*api.Error](err); ok {
		m.note("refused "+string(refusal.Code), "", "%s at %s", key.ID, at.Code)
		if refusal.Outcome == client.OutcomeNone {
			m.must(m.outside.journal.AddRefusal(string(at.Code), key.ID, string(refusal.Code)))
		}
	} else if err != nil {
		m.note("failed", "", "%s at %s: %v", key.ID, at.Code, err)
	}
	return err != nil
}

func (m *months) recordPayment(at *regiontest.Region, p *client.Payment) {
	m.must(m.outside.journal.AddPayment(string(at.Code), p))
	m.note(p.Status, p.PaymentID, "%s %s, captured %s%s", p.PaymentID, p.Purpose, p.Captured, legsText(*p))
}

func (m *months) playPayment(at *regiontest.Region, key ledger.Request, form client.PaymentRequest) {
	ctx := m.t.Context()
	var p client.Payment
	var err error
	for range 1 + m.rng.IntN(2) { // a platform repeats a request whose response it has lost
		if p, _, err = at.Service.CreatePayment(ctx, key, form); m.recordRefusal(at, key, err) {
			return
		}
		m.recordPayment(at, &p)
	}
	if p.Status == client.PaymentHeld && form.Confirm != client.ConfirmAuto {
		key = m.newRequest()
		if p, err = m.decidePayment(at, key, &p); m.recordRefusal(at, key, err) {
			return
		}
		m.recordPayment(at, &p)
	}
	if p.Status == client.PaymentCaptured && parseFen(p.Captured) > 0 {
		m.paid = append(m.paid, p)
		if m.wallets[p.Legs[0].GrantID] {
			m.seen["wallet"]++
		}
	}
}

// decidePayment confirms a payment, cancels it, or lets it expire. Now and then the payer's core system has already
// done the opposite.
func (m *months) decidePayment(at *regiontest.Region, key ledger.Request, p *client.Payment) (client.Payment, error) {
	ctx, leg := m.t.Context(), p.Legs[0]
	core := m.cores[federation.Region(leg.Region)]
	contrary := core != nil && p.Purpose == "outpatient" && m.rng.IntN(6) == 0
	var part *money.Amount
	switch m.rng.IntN(8) {
	case 0:
		return *p, nil
	case 1, 2:
		if contrary {
			err := core.Capture(ctx, adapters.Call{Ref: leg.HoldID + "/c"}, leg.HoldID, parseFen(leg.Amount))
			m.note("core captures", p.PaymentID, "%s: %v", leg.HoldID, err)
			m.paid = append(m.paid, *p)
		}
		cancelled, _, err := at.Service.Cancel(ctx, key, p.PaymentID)
		return cancelled, err
	case 3:
		part = new(money.Amount(1 + m.rng.Int64N(parseFen(p.Held))))
	case 4:
		if contrary {
			err := core.Release(ctx, adapters.Call{Ref: leg.HoldID + "/r"}, leg.HoldID)
			m.note("core releases", p.PaymentID, "%s: %v", leg.HoldID, err)
		}
	}
	confirmed, _, err := at.Service.Confirm(ctx, key, p.PaymentID, part, 5*time.Second)
	return confirmed, err
}

// playRefund refunds a part of a payment of any earlier day, or all of it, which may be too much by now.
func (m *months) playRefund(p client.Payment) {
	at, key := m.Regions[federation.Region(strings.Split(p.PaymentID, "-")[1])], m.newRequest()
	amount := parseFen(p.Captured)
	if amount == 0 { // the core system took it after the response
		amount = parseFen(p.Legs[0].Amount)
	}
	if m.rng.IntN(3) > 0 {
		amount = 1 + m.rng.Int64N(amount)/3
	}
	archived := false
	m.must(at.Log.ReadStale(func(state consensus.Reader) error {
		_, present := state.Get(ledger.PaymentKey(p.PaymentID))
		archived = !present
		return nil
	}))
	for range 1 + m.rng.IntN(2) {
		r, _, err := at.Service.CreateRefund(m.t.Context(), key, p.PaymentID, client.RefundRequest{}, money.Amount(amount))
		if m.recordRefusal(at, key, err) {
			return
		}
		m.must(m.outside.journal.AddRefund(string(at.Code), &r))
		m.note("refund", p.PaymentID, "%s of %s is %s", r.RefundID, r.Amount, r.Status)
		if archived {
			m.seen["refund from an archive"]++
		}
	}
}

// checkPremiums checks that nobody's premium is paid twice, whoever asked for it. All months of the run belong to one
// insured year.
func (m *months) checkPremiums() {
	paidBy := map[string]string{}
	for _, code := range m.codes {
		m.must(m.outside.federation.Audit(m.t.Context(), string(code), func(l client.AuditLine) error {
			if h := l.Hold; h != nil && h.Purpose == "resident_premium" && h.CoreCaptured > h.CoreRefunded {
				who := m.beneficiaries[h.GrantID]
				if first := paidBy[who]; first != "" && first != h.PaymentID {
					m.events.reportFailure("I-8 the premium of %s was taken by %s and by %s", who, first, h.PaymentID)
				}
				paidBy[who] = h.PaymentID
			}
			return nil
		}))
	}
}
