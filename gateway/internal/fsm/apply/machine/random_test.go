package machine_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/simtest/ledgertest"
)

// world is a federation under random events. Shanghai's money is kept by a core outside.
type world struct {
	*ledgertest.Federation
	rng      *rand.Rand
	payers   []ledgertest.Someone
	people   []ledgertest.Someone // beneficiaries
	payments []string
	core     map[string]*coreAccount // of Shanghai, by hold
	budget   map[string]*money.Amount
	entered  map[string]money.Amount // what the office's entries have changed, by person
	entries  int
}

// coreAccount is what the core outside knows of one hold.
type coreAccount struct {
	held, captured money.Amount
	dead           bool
	returns        map[string]money.Amount // what was given back, by refund; 0: refused, and remembered
}

func newWorld(t *testing.T, seed uint64, format int) *world {
	t.Helper()
	w := &world{
		Federation: ledgertest.New(ledgertest.AtFormat(t, format), beijing, "core:"+shanghai, fuzhou),
		rng:        rand.New(rand.NewPCG(seed, 7)),
		core:       map[string]*coreAccount{}, budget: map[string]*money.Amount{}, entered: map[string]money.Amount{},
	}
	for i := range 4 {
		w.people = append(w.people, w.Live(fmt.Sprintf("Beneficiary %d", i), fuzhou, ledgertest.Resident()))
	}
	for i, home := range []federation.Region{beijing, shanghai, fuzhou, beijing, shanghai} {
		facts := ledgertest.Employee(money.Amount(30000+w.rng.IntN(300000)), 400000)
		s := ledgertest.Someone{Number: fmt.Sprintf("11010119900000%03dX", i), Name: "Payer", Home: home}
		if home == shanghai {
			w.budget[s.Number] = &facts.Balance
		} else {
			s = w.Live("Payer", home, facts)
		}
		w.payers = append(w.payers, s)
		for _, b := range w.people {
			c := w.GrantCommand(s, b, w.Terms(home))
			if w.rng.IntN(2) == 0 {
				c.Terms.PerPaymentLimit = money.Amount(1000 + w.rng.IntN(9000))
			}
			if home == shanghai {
				c.PayerFacts = &facts
			}
			w.Must(home, c)
		}
	}
	w.Flow()
	return w
}

// step is one random thing. Outcomes may be refusals: what counts is what holds afterwards.
func (w *world) step() {
	if w.Random.IntN(100) == 0 {
		w.Upgrade()
	}
	switch n := w.rng.IntN(40); {
	case n < 6:
		w.create()
	case n < 11 && len(w.payments) > 0: // mostly a young one
		recent := max(0, len(w.payments)-6)
		w.decide(w.payments[recent+w.rng.IntN(len(w.payments)-recent)])
	case n < 13:
		w.Now = w.Now.Add(time.Duration(w.rng.IntN(int(2 * time.Second))).Truncate(time.Microsecond))
	case n == 13 && w.rng.IntN(4) == 0:
		w.Pass(time.Duration(w.rng.IntN(300)) * time.Second)
	case n == 14:
		a, b := w.Order[w.rng.IntN(3)], w.Order[w.rng.IntN(3)]
		if a != b {
			w.Cut(a, b)
		}
	case n < 18:
		w.Heal()
	case n < 24:
		w.answer()
	case n == 24 && w.rng.IntN(4) == 0:
		w.changeGrant()
	case n < 28 && len(w.payments) > 0:
		w.giveBack()
	case n == 28:
		for range 8 {
			w.enter()
		}
	default:
		w.carryOne()
		w.carryOne()
	}
}

func (w *world) create() {
	at := w.Order[w.rng.IntN(3)]
	c := w.Bill(at, w.people[w.rng.IntN(len(w.people))], "1.00")
	c.Bill.SelfBorne = money.Amount(100 + w.rng.IntN(60000))
	c.Amount = c.Bill.SelfBorne - money.Amount(w.rng.IntN(100))
	c.AllowPartial, c.AutoConfirm = w.rng.IntN(4) > 0, w.rng.IntN(3) == 0
	c.DecideWithin = time.Duration(5+w.rng.IntN(600)) * time.Second
	c.VisitID = fmt.Sprintf("visit %d", w.rng.IntN(5))
	c.Bill.ID = fmt.Sprintf("bill %d", w.rng.IntN(40))
	if out := w.Apply(at, c); out.Code == "" {
		w.payments = append(w.payments, out.ID)
	} else if out.Code != code.AmountExceedsSelfBorne {
		w.T.Fatalf("%+v", out)
	}
}

func (w *world) decide(id string) {
	p := w.Payment(id)
	var c state.Command = &ledger.Cancel{Request: w.Request(), PaymentID: id}
	switch w.rng.IntN(6) {
	case 0, 1, 2:
		c = &ledger.Confirm{Request: w.Request(), PaymentID: id, All: true}
	case 3, 4:
		c = &ledger.Confirm{Request: w.Request(), PaymentID: id, Amount: 1 + money.Amount(w.rng.Int64N(int64(p.Amount)))}
	}
	w.Apply(ledgertest.RegionOf(p), c)
}

func (w *world) changeGrant() {
	s := w.payers[w.rng.IntN(len(w.payers))]
	list, err := w.View(s.Home).GrantsOfPayer(w.Number(s.Home, s), 100)
	if err != nil {
		w.T.Fatal(err)
	}
	status := []grant.Status{grant.StatusActive, grant.StatusSuspended}[w.rng.IntN(2)]
	w.Apply(s.Home, ledger.NewChangeGrant(w.Request(), list[w.rng.IntN(len(list))].ID, grant.Patch{Status: &status}))
}

// carryOne carries one lane, sometimes only a part of it, or what was carried before.
func (w *world) carryOne() {
	a, b := w.Order[w.rng.IntN(3)], w.Order[w.rng.IntN(3)]
	if a == b || w.Silent[federation.Lane{From: a, To: b}] {
		return
	}
	p := w.Parcel(a, b)
	if n := len(p.Messages); n > 0 && w.rng.IntN(3) == 0 {
		from := w.rng.IntN(n)
		p.Messages = p.Messages[from : from+w.rng.IntN(n-from+1)]
	}
	d := &ledger.Deliver{Peer: a, Parcels: []ledger.Parcel{p}}
	w.Must(b, d)
	if w.rng.IntN(4) == 0 {
		w.Must(b, d)
	}
}

// answer has the core carry out one call that is under way, and sometimes loses or repeats what it says.
func (w *world) answer() {
	calls := w.View(shanghai).Calls()
	if len(calls) == 0 {
		return
	}
	id := calls[w.rng.IntN(len(calls))]
	var c state.Command
	if r, err := w.View(shanghai).Return(id); err != nil {
		w.T.Fatal(err)
	} else if r != nil {
		c = w.carryBack(r)
	} else {
		h, err := w.View(shanghai).Hold(id)
		if err != nil {
			w.T.Fatal(err)
		}
		c = w.carryOut(h)
	}
	if w.rng.IntN(5) == 0 {
		return // lost: it is called again
	}
	w.Must(shanghai, c)
	if w.rng.IntN(5) == 0 {
		w.Must(shanghai, c)
	}
}

func (w *world) carryOut(h *ledger.HoldRecord) *ledger.CoreResult {
	c := &ledger.CoreResult{HoldID: h.ID, Call: h.PendingCall()}
	k := w.core[h.ID]
	if k == nil {
		k = &coreAccount{returns: map[string]money.Amount{}}
		w.core[h.ID] = k
	}
	p, err := w.View(shanghai).Person(h.Account)
	if err != nil {
		w.T.Fatal(err)
	}
	balance := w.budget[ledgertest.ParsePerson(w.T, p.Sealed).Number]
	switch c.Call {
	case hold.CallPerson:
		c.Facts = ledgertest.Employee(*balance, 400000)
	case hold.CallHold:
		if k.held == 0 && !k.dead {
			if k.held = h.Amount; w.rng.IntN(5) == 0 {
				k.held, k.dead = 0, true
			}
		}
		if c.Amount = k.held; k.dead {
			c.Amount, c.Refused = 0, string(adapters.ReasonBalance)
		}
	case hold.CallCapture:
		switch {
		case k.captured > 0:
		case k.dead || w.rng.IntN(6) == 0:
			c.Refused = string(adapters.ReasonStatus)
		default:
			k.captured = h.Take
			*balance -= h.Take
		}
	case hold.CallRelease:
		if k.captured > 0 {
			c.Refused, c.Amount = string(adapters.ReasonCaptured), k.captured
		}
		k.dead = k.captured == 0
	case hold.SendAnswer, hold.SendOutcome, hold.SendForced, hold.AskOrigin, hold.Free:
	}
	return c
}

// settle ends the faults and lets everything come to an end (I-5).
func (w *world) settle() {
	w.T.Helper()
	w.Heal()
	for range 60 {
		w.Flow()
		for range 40 {
			w.answer()
		}
		w.Pass(2 * time.Minute)
		open := len(w.View(shanghai).Calls())
		for _, id := range w.payments {
			p := w.Payment(id)
			if p.IsOpen() {
				open++
			}
			for i := range p.Legs {
				if p.Legs[i].Refunding != 0 {
					open++
				}
			}
		}
		if open == 0 {
			w.Flow()
			return
		}
	}
	w.T.Fatal("it does not come to an end")
}

// TestRandomWorlds: whatever happens on the way, everything ends, the books agree, and no replica is another's.
// Half of the worlds begin with old data, and are upgraded at a random step.
func TestRandomWorlds(t *testing.T) {
	t.Parallel()
	for seed := range uint64(10) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			format := ledger.FormatNewest
			if seed < 5 {
				format = ledger.FormatFirst
			}
			w := newWorld(t, seed, format)
			for range 700 {
				w.step()
			}
			w.settle()
			w.legsAgree()
			w.booksAgree()
			w.billsAgree()
			w.ListsAgree()
			w.refundsAgree()
			if len(w.payments) < 30 {
				t.Errorf("only %d payments", len(w.payments))
			}
			if w.entries < 4 {
				t.Errorf("only %d entries", w.entries)
			}
		})
	}
}

// legsAgree: each leg has exactly one hold at its home, with the same amount and outcome (I-3), and captured ≤
// confirmed ≤ held ≤ amount (I-4).
func (w *world) legsAgree() {
	w.T.Helper()
	legs := map[string]bool{}
	for _, id := range w.payments {
		p := w.Payment(id)
		if p.CapturedSum() > p.Confirmed || p.Confirmed > p.Held || p.Held > p.Amount || !p.State.Final() {
			w.T.Errorf("%s", ledgertest.Shape(p))
		}
		for i := range p.Legs {
			l := &p.Legs[i]
			legs[l.HoldID] = true
			h := w.Hold(l)
			if h.Captured != l.Captured || !h.State.Final() || l.Amount > 0 && h.Amount != l.Amount {
				w.T.Errorf("the origin has %+v, the home %+v", l, h)
			}
		}
	}
	for _, r := range w.Order {
		err := w.View(r).Holds(func(h *ledger.HoldRecord) bool {
			if !legs[h.ID] {
				w.T.Errorf("%s has a hold of nobody: %+v", r, h)
			}
			return true
		})
		if err != nil {
			w.T.Error(err)
		}
	}
}

// booksAgree: the balance is the opening with the office's entries, less what was captured and is not back; nothing is
// held, and the year's quota was kept (I-1, I-2, I-7).
func (w *world) booksAgree() {
	w.T.Helper()
	taken := map[string]money.Amount{}
	for _, r := range w.Order {
		err := w.View(r).Holds(func(h *ledger.HoldRecord) bool {
			taken[h.Account] += h.Captured - h.Refunded
			return true
		})
		if err != nil {
			w.T.Error(err)
		}
	}
	share := map[federation.Region]int64{beijing: 60, shanghai: 70, fuzhou: 70}
	for _, s := range w.payers {
		no := w.Number(s.Home, s)
		if taken[no].Fen()*100 > 400000*share[s.Home] {
			w.T.Errorf("%s of the quota of %s were taken", taken[no], s.Home)
		}
	}
	for _, r := range []federation.Region{beijing, fuzhou} {
		err := w.View(r).Accounts(func(no string, a adapters.Account, opening money.Amount) error {
			if (opening+w.entered[no]-taken[no]).Fen() != a.Balance || a.Held != 0 {
				w.T.Errorf("%s opened with %s, %s was entered, %s taken, and it has %+v", no, opening, w.entered[no], taken[no], a)
			}
			var left int64
			err := w.View(r).Movements(no, func(m adapters.Movement) bool { left = m.Balance; return true })
			if err == nil && left != a.Balance {
				w.T.Errorf("%s: the movements end at %d, the account has %d", no, left, a.Balance)
			}
			return err
		})
		if err != nil {
			w.T.Error(err)
		}
	}
	for id, k := range w.core {
		if k.held > 0 && k.captured == 0 && !k.dead {
			w.T.Errorf("the core holds %s of %s for ever", k.held, id)
		}
	}
}

// billsAgree: what a bill counts is what its payments took, and within the self-borne part.
func (w *world) billsAgree() {
	w.T.Helper()
	for _, r := range w.Order {
		used := map[[2]string]money.Amount{}
		err := w.View(r).Payments(func(p *ledger.PaymentRecord) bool {
			key := [2]string{p.Institution, p.Bill.ID}
			if used[key] += p.CapturedSum() - p.RefundedSum(); p.Counted != p.CapturedSum()-p.RefundedSum() {
				w.T.Errorf("%s counts %s", ledgertest.Shape(p), p.Counted)
			}
			return true
		})
		if err != nil {
			w.T.Error(err)
		}
		err = w.View(r).Bills(func(institution, bill string, sum money.Amount) bool {
			if used[[2]string{institution, bill}] != sum {
				w.T.Errorf("%s of %s uses %s, its payments %s", bill, institution, sum, used[[2]string{institution, bill}])
			}
			return true
		})
		if err != nil {
			w.T.Error(err)
		}
	}
}
