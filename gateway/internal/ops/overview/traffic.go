package overview

// This file makes the traffic report from the counted minutes, the nodes' rejections and the sums of reconciliation.

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/search"
	"gongji/gateway/internal/support/lists"
)

const (
	busiestShown = 10
	outagesShown = 20
)

// span is the period of a chart, and the time that one of its points covers.
type span struct{ period, step time.Duration }

var spans = map[string]span{
	admin.SpanHour: {time.Hour, time.Minute},
	admin.SpanDay:  {day, 5 * time.Minute},
	admin.SpanWeek: {week, 30 * time.Minute},
}

// ErrSpan means that a chart was requested for an unknown period.
var ErrSpan = errors.New("overview: the span must be hour, day or week")

// keptReport is reused until a time by the machine's clock.
type keptReport struct {
	report admin.TrafficReport
	until  time.Time
}

// DescribeTraffic returns the report with the chart of a span, or ErrSpan. Callers share it and must not change it.
func (w *Watch) DescribeTraffic(ctx context.Context, name string) (admin.TrafficReport, error) {
	if _, known := spans[name]; !known {
		return admin.TrafficReport{}, ErrSpan
	}
	w.reporting.Lock()
	defer w.reporting.Unlock()
	if kept := w.reports[name]; time.Now().Before(kept.until) {
		return kept.report, nil
	}
	// Others wait for the same report, so a caller who leaves must not make the members seem unavailable.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), answerWithin)
	defer cancel()
	out, today, err := w.describeHistory(name, w.askRejections(ctx))
	if err != nil {
		return out, err
	}
	began := time.Now()
	err = w.Log.ReadStale(func(r consensus.Reader) error {
		v := w.Ledger.View(r)
		return errors.Join(w.addPeers(v, today, &out), w.nameInstitutions(v, today, out.Institutions))
	})
	if err == nil {
		w.reports[name] = keptReport{out, began.Add(min(max(freshFor, countShare*time.Since(began)), time.Minute))}
	}
	return out, err
}

// describeToday returns the totals for the overview, or nil if the state cannot be read. The caller holds w.counting.
func (w *Watch) describeToday(members []Member) *admin.Today {
	if w.history.err != nil {
		return nil
	}
	byNode := map[string]*Rejections{}
	for _, m := range members {
		if byNode[m.ID] = nil; m.Report != nil {
			byNode[m.ID] = m.Report.Rejections
		}
	}
	today, _ := w.history.sumToday()
	addRejections(&today, w.history.day, byNode)
	return &today
}

// addRejections adds the rejections of all nodes to today's totals, and returns their sum.
func addRejections(today *admin.Today, day date.Date, byNode map[string]*Rejections) *Rejections {
	sum := newRejections(day)
	for _, id := range lists.Keys(byNode) {
		if r := byNode[id]; r != nil {
			sum.add(r)
		} else {
			today.MissingNodes = append(today.MissingNodes, id)
		}
	}
	sum.addTo(&today.Requests)
	return sum
}

func (w *Watch) describeHistory(name string, byNode map[string]*Rejections) (admin.TrafficReport, date.Date, error) {
	w.counting.Lock()
	defer w.counting.Unlock()
	h := &w.history
	if w.refreshHistory(spans[name].period); h.err != nil {
		return admin.TrafficReport{}, 0, h.err
	}
	today, latency := h.sumToday()
	rejections, totals := addRejections(&today, h.day, byNode), newDayTotals()
	h.visitToday(totals.add)
	for c, n := range rejections.Codes {
		why := reason{admin.OutcomeRejected, c}
		if isFailure(c) {
			why.outcome = admin.OutcomeFailed
		}
		totals.reasons[why] += n
	}
	return admin.TrafficReport{
		At: h.now, StateAt: h.stamp, Today: today, Latency: latency.describe(), Reasons: listReasons(totals.reasons),
		Institutions: listBusiest(totals.institutions), Chart: h.drawChart(name, rejections),
	}, h.day, nil
}

func listReasons(counts map[reason]int) []admin.TrafficReason {
	out := []admin.TrafficReason{}
	for why, n := range counts {
		out = append(out, admin.TrafficReason{
			Outcome: why.outcome, Code: string(why.code), Words: explainCode(why.code), Count: n,
		})
	}
	slices.SortFunc(out, func(a, b admin.TrafficReason) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Code, b.Code), cmp.Compare(a.Outcome, b.Outcome))
	})
	return out
}

// explainCode returns a code's message without its advice, which is meant for platforms and patients.
func explainCode(c code.Code) admin.Words {
	if c == noActiveGrant {
		return say("The patient has no usable grant", "使用人没有可用的共济授权")
	}
	if c == completedLater {
		return say("An emergency payment was declined at first and requested again later", "急诊支付起初未受理，之后已补办")
	}
	if !c.Valid() {
		return say("An internal error or an unknown reason. See the node's log", "内部错误或未知原因，请查看节点日志")
	}
	words := search.ExplainCode(string(c))
	en, _, _ := strings.Cut(words.EN, ". ")
	zh, _, _ := strings.Cut(words.ZH, "，请")
	return say(strings.TrimSuffix(en, "."), strings.TrimSuffix(zh, "。"))
}

func listBusiest(sums map[string]billSum) []admin.InstitutionTraffic {
	codes := slices.SortedFunc(maps.Keys(sums), func(a, b string) int {
		return cmp.Or(cmp.Compare(sums[b].payments, sums[a].payments), cmp.Compare(a, b))
	})
	out := []admin.InstitutionTraffic{}
	for _, c := range codes[:min(len(codes), busiestShown)] {
		s := sums[c]
		out = append(out, admin.InstitutionTraffic{
			Code: c, Payments: s.payments, Paid: s.paid.String(), Refunded: s.refunded.String(),
		})
	}
	return out
}

func (w *Watch) nameInstitutions(v ledger.View, today date.Date, list []admin.InstitutionTraffic) error {
	rules, _ := w.Ledger.InForce().Rules.At(today) // without rules, only the table is read
	for i := range list {
		found, err := v.Institution(rules, list[i].Code)
		if err != nil {
			return err
		}
		if found != nil {
			list[i].Name = found.Name
		}
	}
	return nil
}

// addPeers reads the sums that the ledger keeps for reconciliation. It reads no payment.
func (w *Watch) addPeers(v ledger.View, today date.Date, out *admin.TrafficReport) error {
	self, peers := federation.Region(w.Config.Region), []admin.PeerTraffic{}
	var allHere, allElsewhere ledger.DayTotals
	add := func(sum *ledger.DayTotals, t ledger.DayTotals) admin.PeerTotals {
		sum.Count, sum.Captured, sum.Refunded = sum.Count+t.Count, sum.Captured+t.Captured, sum.Refunded+t.Refunded
		sum.Corrections += t.Corrections
		return describeTotals(t)
	}
	for _, peer := range v.ListPastPeers(self) {
		sum, err := v.SumDay(peer, today, "")
		if err != nil {
			return err
		}
		here, elsewhere := sum.AToB, sum.BToA
		if self < peer {
			here, elsewhere = elsewhere, here
		}
		if sum.Count() > 0 {
			peers = append(peers, admin.PeerTraffic{
				Region: string(peer), Here: add(&allHere, here), Elsewhere: add(&allElsewhere, elsewhere),
			})
		}
	}
	slices.SortStableFunc(peers, func(a, b admin.PeerTraffic) int {
		return cmp.Compare(b.Here.Movements+b.Elsewhere.Movements, a.Here.Movements+a.Elsewhere.Movements)
	})
	out.Peers = peers[:min(len(peers), busiestShown)]
	out.Here, out.Elsewhere = describeTotals(allHere), describeTotals(allElsewhere)
	return nil
}

func describeTotals(t ledger.DayTotals) admin.PeerTotals {
	return admin.PeerTotals{
		Movements: t.Count, Paid: t.Captured.String(), Refunded: t.Refunded.String(), EarlierDays: t.Corrections.String(),
	}
}

func (h *history) drawChart(name string, rejections *Rejections) admin.TrafficChart {
	s := spans[name]
	out := admin.TrafficChart{
		Span: name, StepMinutes: int(s.step / time.Minute), Points: []admin.TrafficPoint{}, Outages: []admin.Outage{},
	}
	for from := h.now.Truncate(s.step).Add(s.step - s.period); !from.After(h.now); from = from.Add(s.step) {
		point, sum := admin.TrafficPoint{At: from}, minute{}
		for at := from; at.Sub(from) < s.step && !at.After(h.now); at = at.Add(time.Minute) {
			found := h.findMinute(at)
			if found == nil {
				out.Counting = true
				continue
			}
			m, n := *found, rejections.Minutes[at.Unix()]
			addOutcomes(&m.outcomes, admin.Outcomes{Rejected: n[0], Failed: n[1]})
			sum.add(&m)
			noteExtremes(&point, &m, h.now.Sub(at) >= time.Minute)
			out.Outages = noteOutage(out.Outages, at, m.outcomes)
		}
		if point.Requests, point.Latency = sum.outcomes, sum.latency.describe(); point.Minutes > 0 {
			out.Points = append(out.Points, point)
		}
	}
	slices.Reverse(out.Outages)
	out.Outages = out.Outages[:min(len(out.Outages), outagesShown)]
	return out
}

func noteExtremes(p *admin.TrafficPoint, m *minute, ended bool) {
	o := m.outcomes
	if ended && (p.LowestApproved == nil || o.Approved < *p.LowestApproved) {
		p.LowestApproved = &o.Approved
	}
	if total := o.Approved + o.Declined + o.Rejected + o.Failed; total > 0 {
		p.WorstFailedPercent = max(p.WorstFailedPercent, (100*o.Failed+total-1)/total)
	}
	p.Minutes, p.WorstP99MS = p.Minutes+1, max(p.WorstP99MS, m.latency.findPercentile(99))
}

// noteOutage adds a minute with failed requests to the last outage, or begins a new one.
func noteOutage(list []admin.Outage, at time.Time, o admin.Outcomes) []admin.Outage {
	if o.Failed == 0 {
		return list
	}
	if n := len(list); n == 0 || at.Sub(list[n-1].From) > time.Duration(list[n-1].Minutes)*time.Minute {
		list = append(list, admin.Outage{From: at})
	}
	last := &list[len(list)-1]
	last.Minutes++
	addOutcomes(&last.Requests, o)
	return list
}
