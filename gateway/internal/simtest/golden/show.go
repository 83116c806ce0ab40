package golden

// This file describes answers in the lines that a scenario compares: short enough to be read in a review.

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"gongji/gateway/client"
)

// describeAnswer describes an answer in a few lines.
func (w *world) describeAnswer(a answer) ([]string, error) {
	var m map[string]any
	d := json.NewDecoder(strings.NewReader(string(a.body)))
	d.UseNumber()
	if err := d.Decode(&m); err != nil {
		return nil, fmt.Errorf("golden: %d with %q: %w", a.status, a.body, err)
	}
	head := fmt.Sprint(a.status)
	if a.replay {
		head += " again"
	}
	var lines []string
	switch {
	case a.status >= http.StatusBadRequest:
		lines = []string{w.describeProblem(m)}
	case m["legs"] != nil && m["cash_due"] != nil:
		lines = w.describePayment(m)
	case m["refund_id"] != nil:
		lines = w.describeRefund(m)
	case m["mandate_id"] != nil:
		lines = w.describeMandate(m)
	case m["grant_id"] != nil && m["relation"] != nil:
		lines = []string{w.describeGrant(m)}
	default:
		lines = w.describeObject(m)
	}
	lines[0] = strings.TrimSpace(head + " " + lines[0])
	return lines, nil
}

// fieldPart is a field of an answer, with the text before and after it.
type fieldPart struct{ before, key, after string }

// describeParts describes the fields that the answer has, and leaves out the others.
func describeParts(m map[string]any, parts []fieldPart) string {
	var b strings.Builder
	for _, p := range parts {
		if v := fieldText(m, p.key); v != "" {
			b.WriteString(p.before + v + p.after)
		}
	}
	return b.String()
}

func fieldText(m map[string]any, key string) string {
	switch v := m[key].(type) {
	case nil:
		return ""
	case string:
		return v
	default:
		return fmt.Sprint(v)
	}
}

func fieldList(m map[string]any, key string) []map[string]any {
	all, _ := m[key].([]any)
	var out []map[string]any
	for _, x := range all {
		if one, ok := x.(map[string]any); ok {
			out = append(out, one)
		}
	}
	return out
}

func (w *world) describeProblem(m map[string]any) string {
	s := fieldText(m, "code") + describeParts(m, []fieldPart{
		{" at ", "field", ""}, {", refused by ", "origin", ""}, {", ask ", "region", ""}, {", hotline ", "hotline", ""},
	})
	if o := fieldText(m, "outcome"); o != client.OutcomeNone {
		s += ", outcome " + o
	}
	if fieldText(m, "retryable") == "true" {
		s += ", may be tried again"
	}
	return s
}

// The fields that the line of each kind describes itself. Others are added at its end, so that no field of an answer
// stays unseen.
var (
	paymentFields = []string{
		"payment_id", "status", "amount", "held", "captured", "refunded", "cash_due", "decide_by", "legs", "declines",
		"request_id", "visit_id", "bill_id", "institution", "purpose", "created", "decided", // the script shows them
		"decline_reason",
	}
	legFields = []string{
		"hold_id", "grant_id", "payer", "region", "status", "amount", "captured", "refunded", "limited_by",
	}
	declineFields = []string{"grant_id", "region", "code", "message", "message_zh"}
	refundFields  = []string{
		"refund_id", "payment_id", "status", "amount", "reason", "code", "created", "legs", "request_id",
	}
	mandateFields = []string{"mandate_id", "status", "purpose", "grant_id", "max_amount", "results"}
	resultFields  = []string{"year", "status", "amount", "payment_id", "code", "time"}
	entryFields   = []string{
		"time", "kind", "amount", "payment_id", "hold_id", "purpose", "institution", "counterparty", "status",
	}
	refundLegFields = []string{"hold_id", "grant_id", "region", "amount", "status", "code"}
	grantFields     = []string{
		"grant_id", "status", "hotline", "payer", "beneficiary", "relation", "channel", "consent", "proofs", "valid_from",
		"valid_until", "per_payment_limit", "annual_limit", "funding", "limit", "request_id", "end_cause",
		"end_message", "end_message_zh",
	}
)

func (w *world) describePayment(m map[string]any) []string {
	name := w.names.nameOf(kindPayment, fieldText(m, "payment_id"))
	if name == "" {
		name = "quote"
	}
	s := fmt.Sprintf("%s %s: %s asked, %s held", name, fieldText(m, "status"), fieldText(m, "amount"),
		fieldText(m, "held"))
	if v := fieldText(m, "captured"); v != "0.00" {
		s += ", " + v + " captured"
	}
	if v := fieldText(m, "refunded"); v != "0.00" {
		s += ", " + v + " refunded"
	}
	s += ", " + fieldText(m, "cash_due") + " cash due"
	if v := fieldText(m, "decide_by"); v != "" && fieldText(m, "status") == client.PaymentHeld {
		s += ", decide by " + w.describeTime(v)
	}
	lines := []string{s + describeReason(m) + w.describeOtherFields(m, paymentFields)}
	for _, l := range fieldList(m, "legs") {
		w.names.nameOf(kindHold, fieldText(l, "hold_id"))
		lines = append(lines, w.describeLeg(l))
	}
	for _, d := range fieldList(m, "declines") {
		lines = append(lines, fmt.Sprintf("declined %s at %s: %s%s", w.names.nameOf(kindGrant, fieldText(d, "grant_id")),
			fieldText(d, "region"), fieldText(d, "code"), w.describeOtherFields(d, declineFields)))
	}
	return lines
}

// describeReason describes why a payment was declined, unless the first of its declines says the same.
func describeReason(m map[string]any) string {
	reason, ok := m["decline_reason"].(map[string]any)
	declines := fieldList(m, "declines")
	switch {
	case !ok && fieldText(m, "status") == client.PaymentDeclined:
		return ", without a reason"
	case !ok || len(declines) > 0 && declines[0]["code"] == reason["code"]:
		return ""
	}
	return ", because of " + fieldText(reason, "code")
}

func (w *world) describeLeg(l map[string]any) string {
	s := fmt.Sprintf("leg %s of %s at %s: %s ", w.names.nameOf(kindGrant, fieldText(l, "grant_id")),
		w.personAlias(l["payer"]),
		fieldText(l, "region"), fieldText(l, "status"))
	if v := fieldText(l, "captured"); v != "0.00" && v != fieldText(l, "amount") {
		s += v + " of "
	}
	s += fieldText(l, "amount")
	if v := fieldText(l, "refunded"); v != "0.00" {
		s += ", " + v + " refunded"
	}
	if v := fieldText(l, "limited_by"); v != "" {
		s += ", limited by " + v
	}
	return s + w.describeOtherFields(l, legFields)
}

func (w *world) describeRefund(m map[string]any) []string {
	s := fmt.Sprintf("%s %s: %s of %s", w.names.nameOf(kindRefund, fieldText(m, "refund_id")), fieldText(m, "status"),
		fieldText(m, "amount"),
		w.names.nameOf(kindPayment, fieldText(m, "payment_id")))
	lines := []string{s + describeParts(m, []fieldPart{{", ", "code", ""}}) + w.describeOtherFields(m, refundFields)}
	for _, l := range fieldList(m, "legs") {
		lines = append(lines, fmt.Sprintf("leg %s at %s: %s %s%s", w.names.nameOf(kindGrant, fieldText(l, "grant_id")),
			fieldText(l, "region"),
			fieldText(l, "status"), fieldText(l, "amount"), describeParts(l,
				[]fieldPart{{", ", "code", ""}})+w.describeOtherFields(l, refundLegFields)))
	}
	return lines
}

func (w *world) describeMandate(m map[string]any) []string {
	s := fmt.Sprintf("%s %s: %s under %s", w.names.nameOf(kindMandate, fieldText(m, "mandate_id")), fieldText(m, "status"),
		fieldText(m, "purpose"), w.names.nameOf(kindGrant, fieldText(m, "grant_id")))
	lines := []string{s + describeParts(m, []fieldPart{{", at most ", "max_amount", ""}}) +
		w.describeOtherFields(m, mandateFields)}
	for _, r := range fieldList(m, "results") {
		s := fmt.Sprintf("for %s: %s %s", fieldText(r, "year"), fieldText(r, "status"), fieldText(r, "amount"))
		if id := fieldText(r, "payment_id"); id != "" {
			s += " by " + w.names.nameOf(kindPayment, id)
		}
		s += describeParts(r, []fieldPart{{", ", "code", ""}}) + ", " + w.describeTime(fieldText(r, "time"))
		lines = append(lines, s+w.describeOtherFields(r, resultFields))
	}
	return lines
}

// describeEntry describes a line of a statement.
func (w *world) describeEntry(m map[string]any) string {
	w.names.nameOf(kindHold, fieldText(m, "hold_id"))
	return fmt.Sprintf("%s %s %s: %s, %s at %s, with %s, now %s%s", w.describeTime(fieldText(m, "time")),
		fieldText(m, "kind"),
		fieldText(m, "amount"), w.names.nameOf(kindPayment, fieldText(m, "payment_id")), fieldText(m, "purpose"),
		fieldText(m, "institution"),
		w.personAlias(m["counterparty"]), fieldText(m, "status"), w.describeOtherFields(m, entryFields))
}

func (w *world) describeGrant(m map[string]any) string {
	s := fmt.Sprintf("%s %s: %s→%s, %s, %s, from %s", w.names.nameOf(kindGrant, fieldText(m, "grant_id")),
		fieldText(m, "status"),
		w.personAlias(m["payer"]), w.personAlias(m["beneficiary"]), fieldText(m, "relation"), fieldText(m, "channel"),
		fieldText(m, "valid_from"))
	s += describeParts(m, []fieldPart{
		{" until ", "valid_until", ""},
		{", ", "per_payment_limit", " a payment"},
		{", ", "annual_limit", " a year"},
		{", ended by ", "end_cause", ""},
		{", virtual limit ", "limit", ""},
		{", hotline ", "hotline", ""},
	})
	return s + w.describeOtherFields(m, grantFields)
}

// describeOtherFields describes the fields that are not known, in the order of their names.
func (w *world) describeOtherFields(m map[string]any, known []string) string {
	var b strings.Builder
	for _, key := range slices.Sorted(maps.Keys(m)) {
		if !slices.Contains(known, key) {
			b.WriteString(", " + key + " " + w.describeValue(key, m[key]))
		}
	}
	return b.String()
}

// personAlias is the name that the situation gave a person, or the masked identity if it fits none.
func (w *world) personAlias(v any) string {
	m, ok := v.(map[string]any)
	if !ok {
		return "nobody"
	}
	for _, called := range w.aliases {
		p := w.people[called].Masked()
		if p.IDNumber == fieldText(m, "id_number") && p.Name == fieldText(m, "name") && p.Region == fieldText(m, "region") {
			return called
		}
	}
	return fmt.Sprintf("%s %s (%s)", fieldText(m, "name"), fieldText(m, "id_number"), fieldText(m, "region"))
}

// describeTime gives a time to the minute, with the date if that is not today.
func (w *world) describeTime(v string) string {
	at, err := time.Parse(time.RFC3339, v)
	if err != nil {
		return v
	}
	at = at.In(beijingZone()).Round(time.Minute)
	if at.Format(time.DateOnly) == w.now().In(beijingZone()).Format(time.DateOnly) {
		return at.Format("15:04")
	}
	return at.Format("2006-01-02 15:04")
}

// idKinds are the kinds of ids by the fields that hold them.
var idKinds = map[string]string{
	"grant_id": kindGrant, "payment_id": kindPayment, "hold_id": kindHold, "refund_id": kindRefund,
	"mandate_id": kindMandate,
	"top_up_id":  kindTopUp,
	"grants":     kindGrant,
}

// longTextFields are fields with long texts, which are left out.
var longTextFields = []string{
	"message", "message_zh", "text", "text_zh", "digest", "title", "title_zh", "detail",
	"detail_zh",
}

// describeObject describes an answer of any other form: its plain fields in one line, and a line for each element of
// its lists.
func (w *world) describeObject(m map[string]any) []string {
	lines := []string{w.describePlainFields(m)}
	for _, key := range slices.Sorted(maps.Keys(m)) {
		all := fieldList(m, key)
		for _, one := range all {
			switch {
			case key == "payments":
				lines = append(lines, w.describePayment(one)...)
			case key == "mandates":
				lines = append(lines, w.describeMandate(one)...)
			case key == "refunds":
				lines = append(lines, w.describeRefund(one)...)
			case key == "entries":
				lines = append(lines, w.describeEntry(one))
			case key == "grants" && one["payer"] != nil && one["channel"] != nil:
				lines = append(lines, w.describeGrant(one))
			default:
				inner := w.describeObject(one)
				inner[0] = strings.TrimSuffix(key, "s") + " " + inner[0]
				for i := range inner[1:] {
					inner[i+1] = "  " + inner[i+1]
				}
				lines = append(lines, inner...)
			}
		}
		if a, ok := m[key].([]any); ok && (len(a) == 0 || len(all) > 0) {
			lines[0] = strings.TrimSpace(fmt.Sprintf("%s %s: %d", lines[0], key, len(a)))
		}
	}
	return lines
}

// describePlainFields describes the plain fields of an object.
func (w *world) describePlainFields(m map[string]any) string {
	var parts []string
	for _, key := range slices.Sorted(maps.Keys(m)) {
		if slices.Contains(longTextFields, key) || len(fieldList(m, key)) > 0 {
			continue
		}
		if all, ok := m[key].([]any); ok && len(all) == 0 {
			continue
		}
		parts = append(parts, key+" "+w.describeValue(key, m[key]))
	}
	return strings.Join(parts, ", ")
}

// describeValue describes one value.
func (w *world) describeValue(key string, v any) string {
	switch v := v.(type) {
	case string:
		if kind := idKinds[key]; kind != "" {
			return w.names.nameOf(kind, v)
		}
		if _, err := time.Parse(time.RFC3339, v); err == nil {
			return w.describeTime(v)
		}
		return v
	case []any:
		var words []string
		for _, x := range v {
			words = append(words, w.describeValue(key, x))
		}
		return strings.Join(words, " ")
	case map[string]any:
		if v["id_number"] != nil {
			return w.personAlias(v)
		}
		return "(" + w.describePlainFields(v) + ")"
	default:
		return fmt.Sprint(v)
	}
}
