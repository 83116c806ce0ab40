package simtest_test

// This file plays the platforms: they ask for payments, repeat what has no answer, decide, and compare all answers.

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"time"

	"gongji/gateway/client"
)

// errGaveUp: a platform has repeated its request until its time was up.
var errGaveUp = errors.New("the platform gave up")

const (
	requestTimeout = 4 * time.Minute  // how long a platform repeats one request
	attemptTimeout = 20 * time.Second // how long one attempt may take
)

// platformReply is the last answer to one request.
type platformReply struct {
	status   int
	body     string
	problem  client.Problem
	unknowns int // attempts without an answer, or with an unknown outcome
}

// requestUntilAnswered sends a request as the API asks platforms to: the same request again, at any node, until an
// answer is final.
func (w *world) requestUntilAnswered(rng *rand.Rand, r *region, about, method, path string, body any) (platformReply,
	error,
) {
	return w.repeatRequest(rng, about, &request{at: r, method: method, path: path, body: body, once: w.requestOnce})
}

// requestFunc sends a request once, and returns the status and the body of the response.
type requestFunc func(m *machine, method, path, body string) (int, string, error)

func (w *world) repeatRequest(rng *rand.Rand, about string, q *request) (platformReply, error) {
	r, method, path, body := q.at, q.method, q.path, q.body
	var raw []byte
	if body != nil {
		var err error
		if raw, err = json.Marshal(body); err != nil {
			return platformReply{}, err
		}
	}
	var out platformReply
	began := time.Now()
	for time.Since(began) < w.requestTimeout {
		m := r.pickMachine(rng)
		status, text, err := q.once(m, method, path, string(raw))
		out.status, out.body, out.problem = status, text, client.Problem{}
		switch {
		case err != nil:
			out.unknowns++
			w.events.addEvent("platform", about, "%s %s at %s: %v", method, path, m.id, err)
		case status < http.StatusMultipleChoices:
			if method == http.MethodPost {
				w.reportEvent(r, path)
			}
			return out, nil
		default:
			if err := json.Unmarshal([]byte(text), &out.problem); err != nil {
				return out, fmt.Errorf("answer %d is no problem: %w", status, err)
			}
			w.events.addEvent("platform", about, "%s %s at %s: %d %s (outcome %s)", method, path, m.id, status, out.problem.Code,
				out.problem.Outcome)
			if status < http.StatusInternalServerError && status != http.StatusTooManyRequests {
				return out, nil
			}
			if out.problem.Outcome != client.OutcomeNone {
				out.unknowns++
			}
		}
		time.Sleep(time.Duration(100+rng.IntN(2500)) * time.Millisecond)
	}
	return out, errGaveUp
}

// requestOnce sends a request once, to one node.
func (w *world) requestOnce(m *machine, method, path, body string) (int, string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), attemptTimeout)
	defer cancel()
	if m.isLost.Load() {
		return 0, "", errDown
	}
	status, text, err := m.callNode(ctx, false, method, path, body)
	if m.isLost.Load() {
		return 0, "", errDown
	}
	return status, text, err
}

// makeGrants makes the grants between relatives before any fault begins.
func (w *world) makeGrants() error {
	var payers, others []*syntheticPerson
	for _, p := range w.people {
		if p.balance > 0 {
			payers = append(payers, p)
		} else {
			others = append(others, p)
		}
	}
	for i, b := range others {
		w.rng.Shuffle(len(payers), func(i, j int) { payers[i], payers[j] = payers[j], payers[i] })
		for k, p := range payers[:4] {
			if err := w.makeGrant(fmt.Sprintf("g-%d-%d", i, k), p, b); err != nil {
				return fmt.Errorf("grant %d of %d: %w", k, i, err)
			}
		}
	}
	if err := w.makeGrant("g-lost", w.lostRegionPeople[0], w.lostRegionPeople[1]); err != nil {
		return err
	}
	ready := time.Now().Add(10 * time.Second) // until the beneficiaries' homes have the grants
	if w.forFamilies((*family).bind); len(w.events.listFailures()) > 0 {
		return errReported
	}
	time.Sleep(time.Until(ready))
	return nil
}

func (w *world) makeGrant(id string, payer, beneficiary *syntheticPerson) error {
	g := grantFacts{payer: payer, beneficiary: beneficiary}
	var err error
	g.id, err = w.requestGrant(w.rng, id, g, func(form *client.GrantRequest) {
		if id != "g-lost" && w.rng.IntN(2) == 0 {
			form.AnnualLimit = formatYuan(int64(40_000 + w.rng.IntN(120_000)))
		}
		if id != "g-lost" && w.rng.IntN(3) == 0 {
			form.PerPaymentLimit = formatYuan(int64(8_000 + w.rng.IntN(20_000)))
		}
	})
	if err == nil {
		w.grants = append(w.grants, g)
	}
	return err
}

// requestGrant makes a grant with the terms that setTerms adds, and returns its ID.
func (w *world) requestGrant(
	rng *rand.Rand, requestID string, g grantFacts, setTerms func(*client.GrantRequest),
) (string, error) {
	home := w.findRegion(g.payer.Region)
	var text client.Commitment
	if err := w.askPlatformAPI(rng, home, http.MethodGet, "/v1/commitment", nil, &text); err != nil {
		return "", err
	}
	form := client.GrantRequest{
		RequestID: requestID, Payer: g.payer.Person, Beneficiary: g.beneficiary.Person, Relation: "parent",
		Channel: "national_app", Proofs: []client.Proof{},
		Consent:   client.Consent{Version: text.Version, Digest: text.Digest, Signature: "c2ltdWxhdGVk"},
		ValidFrom: time.Now().Add(8 * time.Hour).Format(time.DateOnly),
	}
	setTerms(&form)
	var made client.Grant
	if err := w.askPlatformAPI(rng, home, http.MethodPost, "/v1/grants", form, &made); err != nil {
		return "", err
	}
	return made.GrantID, w.outside.addGrant(&made, g.payer.Person, form)
}

// decisionPlan is what a platform plans to do with a payment once it is held.
type decisionPlan int

const (
	confirmAll decisionPlan = iota
	confirmPart
	cancelPayment
	letExpire
	autoConfirm
)

// visit is one payment, from the platform's side: the plan, and the answers so far.
type visit struct {
	w        *world
	n        int
	region   *region
	at       time.Duration
	decision decisionPlan
	wait     time.Duration // between hold and decision
	rng      *rand.Rand
	form     client.PaymentRequest
	// atRisk is set if its region is restored meanwhile. Its responses are then judged only through the journal.
	atRisk bool

	id                 string
	last               client.Payment         // newest answer
	answered           bool                   // last is an answer
	refusalCode        string                 // code of the problem with which the first request was refused
	unansweredAttempts int                    // attempts of the first request without an answer
	confirmed          int64                  // the amount of a confirmation that was accepted; 0: none was
	decisionCode       string                 // "done", or the code of the problem with which the decision was refused
	answeredDecision   decisionPlan           // the decision that was accepted
	refunds            []client.Refund        // that were accepted
	refundForms        []client.RefundRequest // that were sent
}

// planVisits draws the payments.
func (w *world) planVisits(count int, during time.Duration) []*visit {
	var sick []*syntheticPerson
	for _, p := range w.people {
		if p.balance == 0 {
			sick = append(sick, p)
		}
	}
	w.visitCount += count
	return w.drawVisits(w.rng, sick, w.visitCount-count, count, during)
}

// drawVisits draws payments of some patients, and numbers them from first.
func (w *world) drawVisits(rng *rand.Rand, sick []*syntheticPerson, first, count int, during time.Duration) []*visit {
	day := time.Now().Add(8 * time.Hour).Format(time.DateOnly)
	visits := make([]*visit, 0, count)
	for n := first; n < first+count; n++ {
		r := w.regions[rng.IntN(len(w.regions))]
		who := sick[rng.IntN(len(sick))]
		amount := int64(1_000 + rng.IntN(30_000))
		within := 10 + rng.IntN(w.patience-10)
		remote, partial := true, rng.IntN(5) > 0
		v := &visit{
			w: w, n: n, region: r, at: time.Duration(rng.Int64N(int64(during))),
			rng: rand.New(rand.NewPCG(w.seed, uint64(n))),
			form: client.PaymentRequest{
				RequestID: fmt.Sprintf("v-%d", n), Beneficiary: who.Person,
				Credential: client.Credential{
					Type: client.CredentialECredential, HolderIDNumber: who.IDNumber,
					RemoteUse: &remote,
				},
				Institution: client.Institution{Code: "H" + r.code + "00001", Kind: "hospital"},
				Purpose:     "outpatient", VisitID: fmt.Sprintf("visit-%d", n/2), VisitDate: day,
				Bill: client.Bill{
					ID: fmt.Sprintf("bill-%d", n), Total: formatYuan(amount + 5_000), FundPaid: formatYuan(5_000),
					SelfBorne: formatYuan(amount),
				},
				Amount: formatYuan(amount), AllowPartial: &partial, DecideWithinSeconds: &within,
			},
		}
		v.planDecision(rng, within)
		visits = append(visits, v)
	}
	planBursts(rng, visits)
	return visits
}

// planDecision draws what the platform decides, and when.
func (v *visit) planDecision(rng *rand.Rand, within int) {
	switch roll := rng.IntN(100); {
	case roll < 45:
		v.decision = confirmAll
	case roll < 62:
		v.decision = confirmPart
	case roll < 77:
		v.decision = cancelPayment
	case roll < 90:
		v.decision = letExpire
	default:
		v.decision = autoConfirm
		v.form.Confirm = client.ConfirmAuto
	}
	v.wait = time.Duration(rng.IntN(1000)) * time.Millisecond
	switch rng.IntN(4) {
	case 0: // the patient takes time to decide
		v.wait = time.Duration(rng.IntN(within*1000)) * time.Millisecond
	case 1: // around the deadline, before or after it
		v.wait = time.Duration(within)*time.Second - time.Duration(rng.IntN(3000)-500)*time.Millisecond
	}
}

// planBursts moves some payments of the same person to the same moment, so that their holds compete for the same
// accounts.
func planBursts(rng *rand.Rand, visits []*visit) {
	for i := 0; i+3 < len(visits); i += 8 {
		for _, v := range visits[i+1 : i+3] {
			v.at = visits[i].at + time.Duration(rng.IntN(400))*time.Millisecond
			v.form.Beneficiary = visits[i].form.Beneficiary
			v.form.Credential.HolderIDNumber = visits[i].form.Credential.HolderIDNumber
		}
	}
}

// playVisit plays the payment from the first request to the last refund.
func (v *visit) playVisit() {
	time.Sleep(v.at)
	if v.requestPayment() {
		v.requestRefunds()
	}
}

// requestPayment requests the payment and decides it. It reports whether there is a payment.
func (v *visit) requestPayment() bool {
	v.refusalCode = ""
	about := v.form.RequestID
	got, err := v.w.requestUntilAnswered(v.rng, v.region, about, http.MethodPost, "/v1/payments", v.form)
	v.unansweredAttempts = got.unknowns
	if err != nil {
		v.refusalCode = "gave_up"
		v.w.events.addEvent("platform", about, "%s: %v", about, err)
		return false
	}
	if got.problem.Code != "" {
		v.refusalCode = got.problem.Code
		v.w.outside.expectNoError(v.w.outside.journal.AddRefusal(v.region.code, about, got.problem.Code))
		return false
	}
	if !v.recordAnswer(got.body) {
		return false
	}
	if v.last.Status == client.PaymentRequested {
		time.Sleep(12 * time.Second)
		v.readPayment()
	}
	if v.last.Status == client.PaymentHeld && v.decision != autoConfirm && v.decision != letExpire {
		time.Sleep(v.wait)
		v.sendDecision()
	}
	return true
}

// sendDecision confirms or cancels the payment and remembers the answer.
func (v *visit) sendDecision() {
	path := "/v1/payments/" + v.id
	var body any
	held := parseFen(v.last.Held)
	amount := held
	switch v.decision {
	case confirmAll:
		body, path = client.Confirmation{RequestID: v.form.RequestID + ".c"}, path+"/confirm?wait=5"
	case confirmPart:
		amount = 1 + v.rng.Int64N(held)
		body = client.Confirmation{RequestID: v.form.RequestID + ".c", Amount: formatYuan(amount)}
		path += "/confirm?wait=2"
	default:
		body, path = client.Act{RequestID: v.form.RequestID + ".x"}, path+"/cancel"
	}
	got, err := v.w.requestUntilAnswered(v.rng, v.region, v.id, http.MethodPost, path, body)
	switch {
	case err != nil:
		v.decisionCode = "gave_up"
	case got.problem.Code != "":
		v.decisionCode = got.problem.Code
	case v.recordAnswer(got.body):
		v.answeredDecision = v.decision
		v.decisionCode = "done"
		if v.decision != cancelPayment {
			v.confirmed = amount
		}
	}
}

// readPayment reads the payment.
func (v *visit) readPayment() bool {
	got, err := v.w.requestUntilAnswered(v.rng, v.region, v.id, http.MethodGet, "/v1/payments/"+v.id, nil)
	if v.atRisk && (got.problem.Code == "not_found" || got.problem.Code == "region_recovering") { // until its retry
		return false
	}
	if err != nil || got.problem.Code != "" {
		v.w.events.reportFailure("payment %s of %s cannot be read: %v %s", v.id, v.form.RequestID, err, got.problem.Code)
		return false
	}
	return v.recordAnswer(got.body)
}

// recordAnswer reads an answer, compares it with the one before, and keeps it.
func (v *visit) recordAnswer(body string) bool {
	var p client.Payment
	if err := json.Unmarshal([]byte(body), &p); err != nil {
		v.w.events.reportFailure("answer to %s cannot be read: %v", v.form.RequestID, err)
		return false
	}
	v.w.events.addEvent("platform", p.PaymentID, "%s is payment %s: %s, held %s, captured %s, cash %s%s", v.form.RequestID,
		p.PaymentID, p.Status, p.Held, p.Captured, p.CashDue, legsText(p))
	v.w.outside.expectNoError(v.w.outside.journal.AddPayment(v.region.code, &p))
	if v.answered && !v.atRisk {
		v.compareWithLast(p)
	}
	v.id, v.last, v.answered = p.PaymentID, p, true
	return true
}

func legsText(p client.Payment) string {
	var b strings.Builder
	for _, l := range p.Legs {
		fmt.Fprintf(&b, ", %s %s %s", l.HoldID, l.Status, l.Amount)
	}
	for _, d := range p.Declines {
		fmt.Fprintf(&b, ", %s %s", d.Region, d.Code)
	}
	return b.String()
}

// mayFollow reports whether a payment may be answered with one state after another.
func mayFollow(before, after string) bool {
	next := map[string][]string{
		client.PaymentRequested: {
			client.PaymentHeld, client.PaymentDeclined, client.PaymentCapturing, client.PaymentCaptured,
			client.PaymentReleasing, client.PaymentReleased, client.PaymentExpired,
		},
		client.PaymentHeld: {
			client.PaymentCapturing, client.PaymentCaptured, client.PaymentReleasing, client.PaymentReleased,
			client.PaymentExpired,
		},
		client.PaymentCapturing: {client.PaymentCaptured},
		client.PaymentReleasing: {client.PaymentReleased, client.PaymentExpired, client.PaymentDeclined},
	}
	return before == after || slices.Contains(next[before], after)
}

// compareWithLast checks a new answer against the one before: the payment's id, amounts and end may not change.
func (v *visit) compareWithLast(p client.Payment) {
	a := v.last
	switch {
	case p.PaymentID != a.PaymentID:
		v.w.events.reportFailure("%s is payment %s and payment %s", v.form.RequestID, a.PaymentID, p.PaymentID)
	case !mayFollow(a.Status, p.Status):
		v.w.events.reportFailure("payment %s was answered %s and then %s", p.PaymentID, a.Status, p.Status)
	case a.Status != client.PaymentRequested && p.Held != a.Held:
		v.w.events.reportFailure("payment %s held %s and then %s", p.PaymentID, a.Held, p.Held)
	case a.Status == p.Status && p.CashDue != a.CashDue:
		v.w.events.reportFailure("payment %s had %s and then %s cash due", p.PaymentID, a.CashDue, p.CashDue)
	case parseFen(p.Refunded) < parseFen(a.Refunded) || parseFen(p.Refunded) > parseFen(p.Captured):
		v.w.events.reportFailure("payment %s had %s and then %s of %s back", p.PaymentID, a.Refunded, p.Refunded, p.Captured)
	case a.Status == client.PaymentCaptured && p.Captured != a.Captured:
		v.w.events.reportFailure("payment %s captured %s and then %s", p.PaymentID, a.Captured, p.Captured)
	}
}

// parseFen reads an amount of the API, in yuan with two places; -1 if it is none.
func parseFen(text string) int64 {
	whole, part, ok := strings.Cut(text, ".")
	var y, f int64
	if _, err := fmt.Sscanf(whole+" "+part, "%d %d", &y, &f); err != nil || !ok || len(part) != 2 {
		return -1
	}
	return 100*y + f
}
