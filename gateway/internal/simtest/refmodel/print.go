package refmodel

// This file prints the tables, requests and payments, so that a failed comparison can be followed by hand.

import (
	"fmt"
	"maps"
	"slices"
	"sort"
	"strings"
	"text/tabwriter"
)

// FormatYuan writes fen as yuan with two places; None as a dash.
func FormatYuan(fen int) string {
	if fen == None {
		return "-"
	}
	sign := ""
	if fen < 0 {
		sign, fen = "-", -fen
	}
	return fmt.Sprintf("%s%d.%02d", sign, fen/100, fen%100)
}

// formatTable aligns the columns of rows, which are separated by tabs.
func formatTable(rows []string) string {
	var b strings.Builder
	t := tabwriter.NewWriter(&b, 0, 4, 2, ' ', 0)
	for _, r := range rows {
		_, _ = fmt.Fprintln(t, "  "+r)
	}
	_ = t.Flush()
	return b.String()
}

func amounts(m map[string]int, show func(int) string) string {
	var parts []string
	for _, k := range slices.Sorted(maps.Keys(m)) {
		parts = append(parts, k+" "+show(m[k]))
	}
	if parts == nil {
		return "-"
	}
	return strings.Join(parts, ", ")
}

func formatShare(s int) string {
	if s == None {
		return "-"
	}
	return fmt.Sprintf("%d.%04d", s/10000, s%10000)
}

func joinOrDash(words ...string) string {
	if s := strings.Join(words, " "); s != "" {
		return s
	}
	return "-"
}

func formatScopes(r *Region) []string {
	var out []string
	for _, s := range slices.Sorted(maps.Keys(r.ScopePurposes)) {
		out = append(out, s+": "+joinOrDash(r.ScopePurposes[s]...))
	}
	return out
}

func formatPairs(r *Region) []string {
	var out []string
	for _, p := range r.Pairs {
		out = append(out, p.Region+" from "+p.From+" to "+joinOrDash(p.Until))
	}
	return out
}

func formatModes(r *Region) []string {
	var out []string
	if r.CarriedOver {
		out = append(out, "carried_over_only")
	}
	if r.ZeroOnly {
		out = append(out, "zero_only")
	}
	if r.WalletFirst {
		out = append(out, "wallet_first")
	}
	if r.YearStarts != "" {
		out = append(out, "year_starts "+r.YearStarts)
	}
	if r.TopUpMax+r.TopUpsPerDay > 0 {
		out = append(out, fmt.Sprintf("top_ups %s, %d a day", FormatYuan(r.TopUpMax), r.TopUpsPerDay))
	}
	for _, s := range slices.Sorted(maps.Keys(r.ScopeFundings)) {
		out = append(out, s+": "+joinOrDash(r.ScopeFundings[s]...))
	}
	return out
}

// String prints all tables.
func (w *World) String() string {
	var b strings.Builder
	closed := joinOrDash(slices.Sorted(maps.Keys(w.Closed))...)
	b.WriteString("It is " + w.Now + " in Beijing. Closed: " + closed + "\nregions\n")
	rows := []string{"code\tshare\traised\tfloor\tvisit limits\tpurposes\tby scope\tpairs\trelations\tmodes"}
	for _, code := range slices.Sorted(maps.Keys(w.Regions)) {
		r := w.Regions[code]
		rows = append(rows, strings.Join([]string{
			code, formatShare(r.Share), amounts(r.PurposeShare, formatShare), FormatYuan(r.Floor),
			amounts(r.VisitLimit, FormatYuan),
			joinOrDash(r.Purposes...), joinOrDash(formatScopes(r)...), joinOrDash(formatPairs(r)...), joinOrDash(r.Relations...),
			joinOrDash(formatModes(r)...),
		}, "\t"))
	}
	b.WriteString(formatTable(rows) + "persons\n")
	rows = []string{"who\thome\tscheme\tstatus\tbalance\theld\topenings\tcredited since"}
	for _, name := range slices.Sorted(maps.Keys(w.Persons)) {
		p := w.Persons[name]
		rows = append(rows, fmt.Sprintf("%s\t%s\t%d\t%d\t%s\t%s\t%s\t%s", name, p.Region, p.Scheme, p.Status,
			FormatYuan(w.Balance(name)), FormatYuan(w.AmountOnHold(name)), amounts(p.Opening, FormatYuan),
			amounts(p.Credited, FormatYuan)))
	}
	b.WriteString(formatTable(rows) + "grants, as they were made\n")
	rows = []string{"id\tpayer\tbeneficiary\trelation\tstatus\tfrom\tuntil\tat once\ta year\ta month\tfunding\tleft" +
		"\tmade\tended"}
	for _, g := range w.Grants {
		rows = append(rows, strings.Join([]string{
			g.ID, g.Payer, g.Beneficiary, g.Relation, g.Status, g.From, joinOrDash(g.Until), FormatYuan(g.PerPayment),
			FormatYuan(g.Annual),
			FormatYuan(g.Monthly), g.funding(), amounts(g.LeftByYear, FormatYuan), joinOrDash(g.Made), joinOrDash(g.Ended),
		}, "\t"))
	}
	b.WriteString(formatTable(rows) + "holds\n")
	rows = []string{"payment\tgrant\tpayer\tvisit\tyear\tmonth\tstate\tamount\tcaptured\trefunded\tlimited by"}
	for _, h := range w.Holds {
		rows = append(rows, strings.Join([]string{
			h.Payment, h.Grant, h.Payer, h.VisitRegion + "/" + h.Visit, h.Year, h.Month, h.State,
			FormatYuan(h.Amount), FormatYuan(h.Captured),
			FormatYuan(h.Refunded), joinOrDash(h.LimitedBy),
		}, "\t"))
	}
	b.WriteString(formatTable(rows))
	for _, who := range slices.Sorted(maps.Keys(w.Order)) {
		b.WriteString("order of " + who + ": " + joinOrDash(w.Order[who]...) + "\n")
	}
	return b.String()
}

// String is a request in one line, without the fields that have their usual value.
func (r Request) String() string {
	line := fmt.Sprintf("%s asks in %s for %s: %s %s, %s, %s/%s with %s self-borne", r.ID, r.VisitRegion, r.Beneficiary,
		r.Purpose, FormatYuan(r.Amount), r.Visit, r.Institution, r.Bill, FormatYuan(r.SelfBorne))
	if r.VisitDay != "" {
		line += ", visited on " + r.VisitDay
	}
	if r.OwnPaid != 0 {
		line += ", own account " + FormatYuan(r.OwnPaid)
	}
	if r.FundPaid+r.SelfBorne != r.Total {
		line += fmt.Sprintf(", total %s, funds %s", FormatYuan(r.Total), FormatYuan(r.FundPaid))
	}
	if !r.AllowPartial {
		line += ", all or nothing"
	}
	if r.Auto {
		line += ", confirmed at once"
	}
	if r.Named != nil {
		line += ", grants " + joinOrDash(r.Named...)
	}
	if r.Credential != "e_credential" || r.HolderIsOther {
		line += fmt.Sprintf(", %s (another's %v, remote %v)", r.Credential, r.HolderIsOther, r.RemoteUse)
	}
	if r.InsuredYear != 0 {
		line += fmt.Sprint(", for ", r.InsuredYear)
	}
	if r.Undesignated {
		line += ", not designated"
	}
	return line
}

// PaymentSummary is a payment in the form in which both sides of a comparison are printed.
type PaymentSummary struct {
	Status                                    string
	Held, Amount, Captured, Refunded, CashDue int
	Legs                                      []string // LegLine
	Declines                                  []Decline
}

// String is the payment in one line. The declines are sorted, since the rules do not fix their order; a declined
// payment shows no legs.
func (s PaymentSummary) String() string {
	parts := []string{fmt.Sprintf("%s %s of %s, took %s, gave back %s, cash due %s",
		s.Status, FormatYuan(s.Held), FormatYuan(s.Amount), FormatYuan(s.Captured), FormatYuan(s.Refunded),
		FormatYuan(s.CashDue))}
	if s.Status != "declined" {
		parts = append(parts, s.Legs...)
	}
	lines := make([]string, 0, len(s.Declines))
	for _, d := range s.Declines {
		lines = append(lines, "-"+d.Grant+" "+d.Code)
	}
	sort.Strings(lines)
	return strings.Join(append(parts, lines...), "; ")
}

// Summarize describes a payment as it is now.
func (w *World) Summarize(p *Payment) PaymentSummary {
	s := PaymentSummary{Status: p.Status, Held: p.Held, Amount: p.Amount, CashDue: p.CashDue(), Declines: p.Declines}
	s.Captured, s.Refunded = w.CaptureTotals(p)
	for _, h := range w.HoldsOf(p.ID) {
		s.Legs = append(s.Legs, LegLine(h.Grant, h.State, h.Amount, h.Captured, h.Refunded, h.LimitedBy))
	}
	return s
}

// LegLine is one leg in an answer.
func LegLine(grant, state string, amount, captured, refunded int, limitedBy string) string {
	line := fmt.Sprintf("%s %s %s", grant, state, FormatYuan(amount))
	if captured > 0 || refunded > 0 {
		line += fmt.Sprintf(" took %s gave back %s", FormatYuan(captured), FormatYuan(refunded))
	}
	if limitedBy != "" {
		line += " (" + limitedBy + ")"
	}
	return line
}
