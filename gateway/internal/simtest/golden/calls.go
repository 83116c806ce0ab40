package golden

// This file has the commands of scenarios that call the API.

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/policy"
)

// playCommand plays one command and returns the lines that describe its answer.
func (w *world) playCommand(line string) ([]string, error) {
	words := strings.Fields(line)
	if len(words) == 0 {
		return nil, fmt.Errorf("%w: an empty command", ErrScript)
	}
	verb, words := words[0], words[1:]
	if run, ok := w.worldCommands()[verb]; ok {
		return run(words)
	}
	run, ok := w.apiCommands()[verb]
	if !ok {
		return nil, fmt.Errorf("%w: there is no command %q", ErrScript, verb)
	}
	if err := w.startFederation(); err != nil {
		return nil, err
	}
	a, err := run(words)
	if err != nil {
		return nil, err
	}
	return w.describeAnswer(a)
}

// apiCommands are the commands that call the API.
func (w *world) apiCommands() map[string]func([]string) (answer, error) {
	return map[string]func([]string) (answer, error){
		"again":        func([]string) (answer, error) { return w.sendRequest(w.last) },
		"commitment":   w.infoCommand("/v1/commitment"),
		"public-rules": w.infoCommand("/v1/rules"),
		"call":         w.callPath,

		"grant":   w.makeGrant,
		"grants":  w.searchGrants,
		"read":    func(words []string) (answer, error) { return w.callGrant(words, http.MethodGet, "", nil) },
		"change":  func(words []string) (answer, error) { return w.callGrant(words, http.MethodPatch, "", body{}) },
		"suspend": func(words []string) (answer, error) { return w.callGrant(words, http.MethodPost, "/suspend", body{}) },
		"resume":  func(words []string) (answer, error) { return w.callGrant(words, http.MethodPost, "/resume", body{}) },
		"revoke":  w.revokeGrant,
		"accept":  func(words []string) (answer, error) { return w.callGrant(words, http.MethodPost, "/accept", body{}) },
		"renounce": func(words []string) (answer, error) {
			return w.callGrant(words, http.MethodPost, "/renounce", body{})
		},
		"order": w.setOrder,

		"top-up":  func(words []string) (answer, error) { return w.callGrant(words, http.MethodPost, "/top-ups", body{}) },
		"top-ups": func(words []string) (answer, error) { return w.callGrant(words, http.MethodGet, "/top-ups", nil) },
		"summary": w.readSummary,

		"mandate": func(words []string) (answer, error) {
			return w.callGrant(words, http.MethodPost, "/mandates",
				body{})
		},
		"mandates":     func(words []string) (answer, error) { return w.callGrant(words, http.MethodGet, "/mandates", nil) },
		"end-mandates": w.endMandates,

		"pay":      func(words []string) (answer, error) { return w.createPayment(words, "/v1/payments") },
		"quote":    func(words []string) (answer, error) { return w.createPayment(words, "/v1/quotes") },
		"show":     func(words []string) (answer, error) { return w.callPayment(words, "", nil) },
		"confirm":  func(words []string) (answer, error) { return w.callPayment(words, "/confirm", body{}) },
		"cancel":   func(words []string) (answer, error) { return w.callPayment(words, "/cancel", body{}) },
		"complete": func(words []string) (answer, error) { return w.callPayment(words, "/complete", body{}) },
		"refund": func(words []string) (answer, error) {
			return w.callPayment(words, "/refunds", body{"reason": "overcharged"})
		},
		"refunds":     func(words []string) (answer, error) { return w.callPayment(words, "/refunds", nil) },
		"read-refund": w.readRefund,
		"find":        w.findPayments,

		"quotas":    w.readQuotas,
		"statement": w.readStatement,
	}
}

// infoCommand is a command that reads a path, at the region that it names.
func (w *world) infoCommand(path string) func([]string) (answer, error) {
	return func(words []string) (answer, error) {
		region, _ := splitRegion(words, firstWord(words))
		return w.get(region, path)
	}
}

func firstWord(words []string) string {
	if len(words) == 0 {
		return ""
	}
	return words[0]
}

// callPath calls any path: METHOD PATH at REGION KEY=VALUE….
func (w *world) callPath(words []string) (answer, error) {
	region, words := splitRegion(words, "")
	given, rest := splitPairs(words)
	if len(rest) != 2 {
		return answer{}, fmt.Errorf("%w: call METHOD PATH at REGION", ErrScript)
	}
	var b body
	if len(given) > 0 {
		b = body{}
	}
	if err := w.setFields(b, given); err != nil {
		return answer{}, err
	}
	return w.sendJSON(region, rest[0], rest[1], b)
}

// makeGrant plays PAYER→BENEFICIARY [RELATION], at the payer's home unless the command names a region.
func (w *world) makeGrant(words []string) (answer, error) {
	if len(words) == 0 {
		return answer{}, fmt.Errorf("%w: grant PAYER→BENEFICIARY", ErrScript)
	}
	payer, beneficiary, err := w.parseCouple(words[0])
	if err != nil {
		return answer{}, err
	}
	region, words := splitRegion(words[1:], payer.Region)
	given, rest := splitPairs(words)
	relation := "parent"
	if len(rest) > 0 {
		relation = rest[0]
	}
	text, err := w.get(region, "/v1/commitment")
	if err != nil {
		return answer{}, err
	}
	var c client.Commitment
	if err := json.Unmarshal(text.body, &c); err != nil {
		return answer{}, err
	}
	b := body{
		"request_id": w.requestID(), "payer": personBody(payer), "beneficiary": personBody(beneficiary), "relation": relation,
		"channel": "national_app", "proofs": []any{}, "valid_from": w.parseDay("today"),
		"consent": body{"version": c.Version, "digest": c.Digest, "signature": "c2lnbmVk"},
	}
	if err := w.setFields(b, given); err != nil {
		return answer{}, err
	}
	return w.post(region, "/v1/grants", b)
}

// searchGrants plays payer=PERSON or beneficiary=PERSON, at the person's home unless the command names a region.
func (w *world) searchGrants(words []string) (answer, error) {
	region, words := splitRegion(words, "")
	given, _ := splitPairs(words)
	b := body{}
	if err := w.setFields(b, given); err != nil {
		return answer{}, err
	}
	for _, kv := range given {
		if p := w.people[kv[1]]; p != nil && region == "" {
			region = p.Region
		}
	}
	return w.post(region, "/v1/grants/search", b)
}

// callGrant calls a path of the grant that the command names, or of the last one, at the grant's home.
func (w *world) callGrant(words []string, method, path string, b body) (answer, error) {
	id, words, err := w.names.takeTarget(kindGrant, words)
	if err != nil {
		return answer{}, err
	}
	region, words := splitRegion(words, regionOfID(id))
	given, _ := splitPairs(words)
	if b != nil {
		b["request_id"] = w.requestID()
	}
	if err := w.setFields(b, given); err != nil {
		return answer{}, err
	}
	return w.sendJSON(region, method, "/v1/grants/"+id+path, b)
}

// regionOfID is the region code in the id of a grant or payment.
func regionOfID(id string) string {
	parts := strings.Split(id, "-")
	if len(parts) < 2 {
		return ""
	}
	return parts[1]
}

func (w *world) revokeGrant(words []string) (answer, error) {
	return w.sendDelete(words, "")
}

func (w *world) endMandates(words []string) (answer, error) {
	return w.sendDelete(words, "/mandates")
}

func (w *world) sendDelete(words []string, path string) (answer, error) {
	id, words, err := w.names.takeTarget(kindGrant, words)
	if err != nil {
		return answer{}, err
	}
	region, _ := splitRegion(words, regionOfID(id))
	return w.sendJSON(region, http.MethodDelete, "/v1/grants/"+id+path+"?request_id="+w.requestID(), nil)
}

// setOrder plays BENEFICIARY GRANT…, at the beneficiary's home.
func (w *world) setOrder(words []string) (answer, error) {
	p, err := w.findPerson(firstWord(words))
	if err != nil {
		return answer{}, err
	}
	region, words := splitRegion(words[1:], p.Region)
	grants := []any{}
	for _, word := range words {
		id, err := w.names.idOf(word)
		if err != nil {
			return answer{}, err
		}
		grants = append(grants, id)
	}
	return w.sendJSON(region, http.MethodPut, "/v1/beneficiaries/order",
		body{"request_id": w.requestID(), "beneficiary": personBody(p), "grants": grants})
}

// createPayment plays BENEFICIARY at REGION KIND PURPOSE self_borne=…. It asks for the whole self-borne part of the
// bill, less what the own account pays, unless the command gives an amount.
func (w *world) createPayment(words []string, path string) (answer, error) {
	p, err := w.findPerson(firstWord(words))
	if err != nil {
		return answer{}, err
	}
	region, words := splitRegion(words[1:], p.Region)
	given, rest := splitPairs(words)
	if len(rest) != 2 {
		return answer{}, fmt.Errorf("%w: pay BENEFICIARY at REGION KIND PURPOSE KEY=VALUE", ErrScript)
	}
	w.counter++
	b := body{
		"request_id": fmt.Sprintf("request-%d", w.counter), "beneficiary": personBody(p), "purpose": rest[1],
		"credential":  body{"type": "e_credential", "holder_id_number": p.IDNumber},
		"institution": body{"code": strings.ToUpper(rest[0][:1]) + region + "00001", "kind": rest[0]},
		"visit_id":    fmt.Sprintf("visit-%d", w.counter), "visit_date": w.parseDay("today"),
		"bill": body{"id": fmt.Sprintf("bill-%d", w.counter), "fund_paid": "0.00"},
	}
	if err := w.setFields(b, given); err != nil {
		return answer{}, err
	}
	if bill, ok := b["bill"].(body); ok {
		completeBill(b, bill)
	}
	return w.post(region, path, b)
}

// completeBill computes the total of a bill and the amount to pay where the command does not give them.
func completeBill(b, bill body) {
	read := func(key string) (money.Amount, bool) {
		s, ok := bill[key].(string)
		if !ok {
			return 0, key == "own_account_paid"
		}
		v, err := policy.ParseAmount(s, key)
		return v, err == nil
	}
	self, ok1 := read("self_borne")
	fund, ok2 := read("fund_paid")
	own, ok3 := read("own_account_paid")
	if _, given := bill["total"]; !given && ok1 && ok2 {
		bill["total"] = (self + fund).String()
	}
	if _, given := b["amount"]; !given && ok1 && ok3 && own <= self {
		b["amount"] = (self - own).String()
	}
}

// callPayment calls a path of the payment that the command names, or of the last one, at its visit region.
func (w *world) callPayment(words []string, path string, b body) (answer, error) {
	id, words, err := w.names.takeTarget(kindPayment, words)
	if err != nil {
		return answer{}, err
	}
	region, words := splitRegion(words, regionOfID(id))
	given, rest := splitPairs(words)
	path = "/v1/payments/" + id + path
	for _, word := range rest {
		path += "?" + word // a word as wait:0 becomes the query wait=0
	}
	if b == nil {
		return w.get(region, strings.ReplaceAll(path, ":", "="))
	}
	b["request_id"] = w.requestID()
	if err := w.setFields(b, given); err != nil {
		return answer{}, err
	}
	return w.post(region, strings.ReplaceAll(path, ":", "="), b)
}

// readRefund plays the refund that the command names, or the last one, of the last payment.
func (w *world) readRefund(words []string) (answer, error) {
	id, words, err := w.names.takeTarget(kindRefund, words)
	if err != nil {
		return answer{}, err
	}
	return w.callPayment(words, "/refunds/"+id, nil)
}

// findPayments plays visit_id=…, bill_id=… or request_id=… at REGION.
func (w *world) findPayments(words []string) (answer, error) {
	region, words := splitRegion(words, "")
	given, _ := splitPairs(words)
	b := body{}
	if err := w.setFields(b, given); err != nil {
		return answer{}, err
	}
	raw, err := json.Marshal(b)
	if err != nil {
		return answer{}, err
	}
	return w.sendRequest(apiRequest{region: region, method: http.MethodPost, path: "/v1/payments/search", body: raw})
}

func (w *world) readQuotas(words []string) (answer, error) {
	p, err := w.findPerson(firstWord(words))
	if err != nil {
		return answer{}, err
	}
	region, _ := splitRegion(words, p.Region)
	return w.post(region, "/v1/quotas", body{"person": personBody(p)})
}

// readSummary plays BENEFICIARY, at the beneficiary's home.
func (w *world) readSummary(words []string) (answer, error) {
	p, err := w.findPerson(firstWord(words))
	if err != nil {
		return answer{}, err
	}
	return w.post(p.Region, "/v1/beneficiaries/summary", body{"beneficiary": personBody(p)})
}

// readStatement plays PERSON payer|beneficiary [from=…] [to=…].
func (w *world) readStatement(words []string) (answer, error) {
	p, err := w.findPerson(firstWord(words))
	if err != nil {
		return answer{}, err
	}
	region, words := splitRegion(words[1:], p.Region)
	given, rest := splitPairs(words)
	b := body{"person": personBody(p), "role": firstWord(rest), "from": w.parseDay("today"), "to": w.parseDay("today")}
	if err := w.setFields(b, given); err != nil {
		return answer{}, err
	}
	return w.post(region, "/v1/statements", b)
}
