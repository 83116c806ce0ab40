package simtest_test

// This file plays families that use wallets and have life events. They have their own people and their own
// random numbers, so a seed's other plans are the same with and without them.

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"time"

	"gongji/adapters"
	"gongji/gateway/client"
	"gongji/gateway/client/admin"
)

var familiesFlag = flag.Bool("families", true, "add the families that use wallets and have life events")

const (
	familyBalance = 3_000_00 // of each payer, above the minimum balance
	familyMonthly = 300_00
	familyFirst   = 20 // the number of a family's first person in identityNumber
)

// family has two payers in one region, and one patient in each of the other two regions.
type family struct {
	w    *world
	home *region
	rng  *rand.Rand

	son    *syntheticPerson // stays, and gets a new number if his region has the embedded account store
	uncle  *syntheticPerson // moves or dies
	mother *syntheticPerson // gets a new number
	father *syntheticPerson // moves or dies

	lasting    *familyGrant   // from the son to the mother, which outlives the run
	inherited  *familyGrant   // from the uncle to the mother
	grants     []*familyGrant // these two, and those of both payers to the father
	lifeEvents []*lifeEvent
	visits     []*visit
	visitCount int
	supervisor supervisor

	isCoreHomeAtRisk bool // its payers' region has a core system, and will be lost

	mu sync.Mutex // for the identities of its people, and the responses to its top-ups
}

// familyGrant is a grant of a family, with the top-ups that its platform has sent.
type familyGrant struct {
	grantFacts

	isWallet bool
	monthly  int64  // fen; 0 means no limit
	paid     *visit // a payment that was captured before any fault began
	topUps   []*topUp
}

// topUp is one request for a top-up, and everything that its platform was told.
type topUp struct {
	form      client.TopUpRequest
	responses []topUpResponse
	refusal   string // the code of the last rejection
	isUnknown bool   // an attempt got no final response
}

type topUpResponse struct {
	client.TopUp

	at time.Time
}

// lifeEvent is an event of one person. next is the new identity, or nil.
type lifeEvent struct {
	admin.LifeEvent

	who  *syntheticPerson
	next *client.Person
}

// planFamilies makes one family for each region, and returns their people.
func (w *world) planFamilies() []*syntheticPerson {
	var people []*syntheticPerson
	for i, home := range w.regions {
		f := &family{w: w, home: home, rng: rand.New(rand.NewPCG(w.seed, 0x66616d+uint64(i))), visitCount: 1000 * (i + 1)}
		f.son, f.uncle = f.newPerson(i, 0, familyBalance), f.newPerson(i, 1, familyBalance)
		f.mother, f.father = f.newPerson(i+1, 2, 0), f.newPerson(i+2, 3, 0)
		f.inherited = &familyGrant{grantFacts: grantFacts{payer: f.uncle, beneficiary: f.mother}, isWallet: true}
		f.lasting = &familyGrant{grantFacts: grantFacts{payer: f.son, beneficiary: f.mother}, isWallet: true}
		f.grants = []*familyGrant{
			f.inherited, f.lasting,
			{grantFacts: grantFacts{payer: f.son, beneficiary: f.father}, isWallet: true, monthly: familyMonthly},
			{grantFacts: grantFacts{payer: f.uncle, beneficiary: f.father}, monthly: familyMonthly},
		}
		kinds := []string{"moved_out", "died"}
		f.planEvent(f.uncle, kinds[(w.seed+uint64(i))%2], nil)
		f.planEvent(f.father, pickOne(f.rng, kinds), nil)
		f.planEvent(f.mother, "new_number", f.newPerson(i+1, 4, 0))
		if home.code != coreRegion { // the simulated core system cannot move an account to another number
			f.planEvent(f.son, "new_number", f.newPerson(i, 5, 0))
		}
		w.families, people = append(w.families, f), append(people, f.son, f.uncle, f.mother, f.father)
	}
	return people
}

func (f *family) newPerson(region, k int, balance int64) *syntheticPerson {
	region %= len(f.w.regions)
	code := f.w.regions[region].code
	if code == coreRegion && balance > 0 {
		balance += coreRegionFloor
	}
	return &syntheticPerson{scheme: "310", balance: balance, Person: client.Person{
		IDType: client.IDTypeResident, IDNumber: identityNumber(code, region, familyFirst+k), Region: code,
		Name: "李" + string([]rune("甲乙丙丁戊己")[k]) + string([]rune("京沪榕")[region]),
	}}
}

func (f *family) planEvent(who *syntheticPerson, kind string, next *syntheticPerson) {
	e := &lifeEvent{who: who, LifeEvent: admin.LifeEvent{
		Number: fmt.Sprintf("life-%s-%d", f.home.code, len(f.lifeEvents)), Kind: kind, IDNumber: who.IDNumber, Name: who.Name,
	}}
	if next != nil {
		next.Name = who.Name
		e.next, e.NewIDNumber = &next.Person, next.IDNumber
	}
	f.lifeEvents = append(f.lifeEvents, e)
}

// forFamilies runs a step for all families at once, and reports the errors as failures.
func (w *world) forFamilies(step func(*family) error) {
	var group sync.WaitGroup
	defer group.Wait()
	for _, f := range w.families {
		group.Go(func() {
			if err := step(f); err != nil {
				w.events.reportFailure("family of %s: %v", f.home.code, err)
			}
		})
	}
}

// playFamilies plays count payments and top-ups of each family, and all life events. The regions atRisk will be lost.
func (w *world) playFamilies(count int, during time.Duration, atRisk ...string) {
	w.forFamilies(func(f *family) error {
		f.play(count, during, atRisk)
		return nil
	})
}

// finishFamilies repeats the families' requests, and plays what follows their life events.
func (w *world) finishFamilies() {
	for _, step := range []func(*family) error{(*family).repeatRequests, (*family).finish} {
		if !w.shouldStop() {
			w.forFamilies(step)
		}
	}
}

// bind makes the grants before any fault begins. Each wallet is empty at first, declines a payment, is topped up, and
// then pays.
func (f *family) bind() error {
	for i, g := range f.grants {
		var err error
		g.id, err = f.w.requestGrant(f.rng, fmt.Sprintf("g-family-%d", i), g.grantFacts, func(form *client.GrantRequest) {
			if g.isWallet {
				form.Funding = "virtual_limit"
			}
			if g.monthly > 0 {
				form.MonthlyLimit = formatYuan(g.monthly)
			}
		})
		if err != nil {
			return err
		}
	}
	for _, g := range f.grants[:2] {
		if v := f.payWith(g, 1_00, autoConfirm); v.last.Status != client.PaymentDeclined {
			return fmt.Errorf("the empty wallet %s gives a payment that is %q %s", g.id, v.last.Status, v.refusalCode)
		}
		f.sendTopUp(g, f.planTopUp(g, 200_00), f.rng)
		if g.paid = f.payWith(g, 50_00, confirmAll); g.paid.confirmed != 50_00 {
			return fmt.Errorf("wallet %s does not pay after a top-up: %s%s", g.id, g.paid.refusalCode, legsText(g.paid.last))
		}
	}
	limited := f.grants[2]
	f.sendTopUp(limited, f.planTopUp(limited, familyMonthly+100_00), f.rng)
	f.payWith(limited, familyMonthly+1, cancelPayment)
	return nil
}

// drawVisits draws payments of some of the family's patients.
func (f *family) drawVisits(count int, during time.Duration, patients ...*syntheticPerson) []*visit {
	visits := f.w.drawVisits(f.rng, patients, f.visitCount, count, during)
	f.visitCount += count + count%2 // two payments share a visit
	f.visits = append(f.visits, visits...)
	return visits
}

// payWith plays a payment that uses only one grant, without waiting and without refunds.
func (f *family) payWith(g *familyGrant, amount int64, decision decisionPlan) *visit {
	v := f.drawVisits(1, 1, g.beneficiary)[0]
	v.decision, v.wait, v.form.Confirm, v.form.AllowPartial = decision, 0, "", nil
	if decision == autoConfirm {
		v.form.Confirm = client.ConfirmAuto
	}
	v.form.Amount, v.form.Grants = formatYuan(amount), []string{g.id}
	v.form.Bill = client.Bill{ID: v.form.Bill.ID, Total: v.form.Amount, FundPaid: "0.00", SelfBorne: v.form.Amount}
	v.requestPayment()
	return v
}

func (f *family) planTopUp(g *familyGrant, amount int64) *topUp {
	t := &topUp{form: client.TopUpRequest{
		RequestID: fmt.Sprintf("top-up-%d.%s", len(g.topUps), g.id), Amount: formatYuan(amount),
	}}
	g.topUps = append(g.topUps, t)
	return t
}

// sendTopUp sends a top-up until its response is final, and keeps the response.
func (f *family) sendTopUp(g *familyGrant, t *topUp, rng *rand.Rand) {
	got, err := f.w.requestUntilAnswered(rng, f.home, g.id, http.MethodPost, "/v1/grants/"+g.id+"/top-ups", t.form)
	f.mu.Lock()
	defer f.mu.Unlock()
	if t.isUnknown = t.isUnknown || err != nil || got.unknowns > 0; err != nil {
		return
	}
	if got.problem.Code != "" {
		t.refusal = got.problem.Code
		return
	}
	response := topUpResponse{at: time.Now()}
	f.w.outside.expectNoError(json.Unmarshal([]byte(got.body), &response.TopUp))
	f.w.events.addEvent("platform", g.id, "%s is %+v", t.form.RequestID, response.TopUp)
	f.w.outside.expectNoError(f.w.outside.journal.AddTopUp(f.home.code, &response.TopUp))
	t.responses = append(t.responses, response)
}

// play plays payments, refunds, top-ups and life events side by side.
func (f *family) play(count int, during time.Duration, atRisk []string) {
	var group sync.WaitGroup
	defer group.Wait()
	after := func(wait time.Duration, work func(*rand.Rand)) {
		rng := rand.New(rand.NewPCG(f.rng.Uint64(), 0))
		group.Go(func() {
			time.Sleep(wait)
			work(rng)
		})
	}
	visits := f.drawVisits(count, during, f.mother, f.mother, f.father)
	// Everything else happens just before or after a payment begins, so that the two compete.
	nearVisit := func() time.Duration {
		return pickOne(f.rng, visits).at + time.Duration(f.rng.IntN(400)-100)*time.Millisecond
	}
	f.isCoreHomeAtRisk = f.home.core != nil && slices.Contains(atRisk, f.home.code)
	for _, v := range visits {
		v.atRisk = slices.Contains(atRisk, v.region.code)
	}
	for range count {
		g, at := pickOne(f.rng, f.grants[:3]), nearVisit()
		t := f.planTopUp(g, int64(1+f.rng.IntN(200_00)))
		for range 1 + f.rng.IntN(2) { // a platform sends the same request twice
			after(at, func(rng *rand.Rand) { f.sendTopUp(g, t, rng) })
		}
	}
	burst := max(nearVisit(), nearVisit())
	for _, g := range []*familyGrant{f.lasting, f.grants[2], f.lasting} { // together they exceed the son's balance
		t := f.planTopUp(g, familyBalance/3)
		after(burst, func(rng *rand.Rand) { f.sendTopUp(g, t, rng) })
	}
	for _, e := range f.lifeEvents {
		after(max(nearVisit(), nearVisit()), func(rng *rand.Rand) {
			if err := f.enterEvent(e, rng); !errors.Is(err, errGaveUp) { // finish enters it again
				f.w.outside.expectNoError(err)
			}
		})
	}
	after(0, func(rng *rand.Rand) {
		for range count {
			time.Sleep(during / time.Duration(count))
			if err := f.readFeed(rng); !errors.Is(err, errGaveUp) {
				f.w.outside.expectNoError(err)
			}
		}
	})
	for _, v := range visits {
		after(v.at, func(*rand.Rand) { f.playVisit(v) })
	}
}

// playVisit plays a payment immediately, with the number that its patient has now.
func (f *family) playVisit(v *visit) {
	f.mu.Lock()
	if v.form.Beneficiary.Name == f.mother.Name {
		v.form.Beneficiary, v.form.Credential.HolderIDNumber = f.mother.Person, f.mother.IDNumber
	}
	f.mu.Unlock()
	// A refund to a closed account is only in the two regions' logs. If both are lost, no surviving system has it.
	if v.requestPayment() && (!v.atRisk || !f.isCoreHomeAtRisk) {
		v.requestRefunds()
	}
}

// enterEvent plays the agency. Its core system learns of a new number before the gateway does, and closes an account
// afterward.
func (f *family) enterEvent(e *lifeEvent, rng *rand.Rand) error {
	r := f.w.findRegion(e.who.Region)
	tellCore := func(number string, status int) {
		if r.core != nil {
			r.core.AddPerson(adapters.Person{IDType: client.IDTypeResident, Number: number, Name: e.Name},
				adapters.Account{Scheme: adapters.SchemeEmployee, Status: status})
		}
	}
	if e.next != nil {
		tellCore(e.NewIDNumber, adapters.StatusNormal)
	}
	if err := f.w.submitEvent(r, e.LifeEvent, rng); err != nil {
		return err
	}
	if e.next == nil {
		tellCore(e.IDNumber, adapters.StatusTerminated)
		return nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	e.who.IDNumber = e.NewIDNumber
	return nil
}

// submitEvent sends an event to any node of a region until it is entered or rejected.
func (w *world) submitEvent(r *region, e admin.LifeEvent, rng *rand.Rand) error {
	body, err := json.Marshal(admin.LifeEvents{Events: []admin.LifeEvent{e}})
	if err != nil {
		return err
	}
	for began := time.Now(); time.Since(began) < requestTimeout && !w.stopped.Load(); time.Sleep(time.Second) {
		var got struct {
			Results []struct{ State, Code string } `json:"results"`
		}
		m := r.pickMachine(rng)
		if m.isLost.Load() {
			continue
		}
		err = m.askAdmin(http.MethodPost, admin.LifeEventsPath, string(body), &got)
		w.events.addEvent("operator", "", "enters %s (%s) at %s: %+v %v", e.Number, e.Kind, m.id, got.Results, err)
		if err != nil || len(got.Results) != 1 || m.isLost.Load() {
			continue
		}
		if result := got.Results[0]; result.State != "done" && result.State != "repeated" {
			return fmt.Errorf("R-32 event %s (%s) at %s is %+v", e.Number, e.Kind, r.code, result)
		}
		return nil
	}
	return errors.Join(errGaveUp, err)
}

// repeatRequests enters every event again, and repeats every top-up that was not rejected. After a restore, this is how
// the lost ones come back. Otherwise it must change nothing.
func (f *family) repeatRequests() error {
	for _, e := range f.lifeEvents {
		if err := f.enterEvent(e, f.rng); err != nil {
			return fmt.Errorf("event %s: %w", e.Number, err)
		}
	}
	for _, g := range f.grants {
		for _, t := range g.topUps {
			if len(t.responses) > 0 || t.isUnknown {
				f.sendTopUp(g, t, f.rng)
			}
		}
	}
	return nil
}

// finish plays what follows the life events, when nothing is broken. A refund goes to the uncle's closed account.
// Another one refills the son's wallet, which then pays for the mother under her new number only.
func (f *family) finish() error {
	for _, g := range f.grants[:2] {
		if g.paid.requestRefund(0, 20_00); len(g.paid.refunds) != 1 {
			return fmt.Errorf("payment %s cannot be refunded", g.paid.id)
		}
	}
	var v *visit
	for range 8 { // the core system may still be repeating earlier calls
		if v = f.payWith(f.lasting, 10_00, confirmAll); v.confirmed > 0 {
			break
		}
		time.Sleep(15 * time.Second)
	}
	if v.confirmed == 0 && !f.home.wasRestored() { // otherwise the refund may have repaid a lost top-up
		return fmt.Errorf("R-32 the wallet does not pay under the new number: %s%s", v.refusalCode, legsText(v.last))
	}
	form := v.form
	form.RequestID, form.Bill.ID = form.RequestID+".old", form.Bill.ID+".old"
	form.Beneficiary = f.inherited.paid.form.Beneficiary
	form.Credential.HolderIDNumber = form.Beneficiary.IDNumber
	got, err := f.w.requestUntilAnswered(f.rng, v.region, form.RequestID, http.MethodPost, "/v1/payments", form)
	if err != nil || got.problem.Code != "identity_mismatch" {
		return errors.Join(err, fmt.Errorf("R-32 a payment under the old number gets %s", got.body))
	}
	return nil
}
