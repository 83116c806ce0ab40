package overview_test

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/config"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/ops/overview"
	"gongji/gateway/internal/simtest/regiontest"
)

// watchedRegion has a Watch for each node of a region. The watches reach each other directly.
type watchedRegion struct {
	*regiontest.Region

	t       *testing.T
	dirs    []string
	watches map[string]*overview.Watch // of the nodes that run
	stops   map[string]func()
	scanned int // records that the watches have read
}

type watchedLog struct {
	consensus.Log

	region *watchedRegion
}

func (l watchedLog) AskNode(_ context.Context, addr string, request []byte) ([]byte, error) {
	switch w := l.region.watches[addr]; {
	case w == nil:
		return nil, consensus.ErrStopped
	case string(request) == overview.Question:
		return w.AnswerNode(), nil
	default:
		return w.AnswerRejections(), nil
	}
}

func (l watchedLog) ReadStale(view func(consensus.Reader) error) error {
	return l.Log.ReadStale(func(r consensus.Reader) error { return view(countingReader{r, &l.region.scanned}) })
}

type countingReader struct {
	consensus.Reader

	scanned *int
}

func (r countingReader) Scan(lo, hi []byte, visit func(key, value []byte) bool) {
	r.Reader.Scan(lo, hi, func(key, value []byte) bool {
		*r.scanned++
		return visit(key, value)
	})
}

func watchRegion(t *testing.T, r *regiontest.Region) *watchedRegion {
	t.Helper()
	w := &watchedRegion{Region: r, t: t, watches: map[string]*overview.Watch{}, stops: map[string]func(){}}
	for i := range r.Nodes {
		w.dirs = append(w.dirs, t.TempDir())
		w.start(i)
	}
	return w
}

func (r *watchedRegion) nameNode(i int) string { return r.Nodes[i].Log.Status().ID }

// start gives a node a Watch with empty memory, as after a restart.
func (r *watchedRegion) start(i int) {
	var members []admin.Member
	for j := range r.Nodes {
		members = append(members, admin.Member{ID: r.nameNode(j), Peer: r.nameNode(j), Voter: true})
	}
	n, id := r.Nodes[i], r.nameNode(i)
	w := overview.New(overview.Deps{
		Config: config.Config{Region: string(r.Code), NodeID: id, DataDir: r.dirs[i]}, Log: watchedLog{n.Log, r},
		Ledger: n.Ledger, Vault: n.Vault, Members: func() []admin.Member { return members }, Now: time.Now,
		Report: func() overview.Report { return overview.Report{} }, Signs: func() overview.Signs { return overview.Signs{} },
		Logger: n.Logger(),
	})
	ctx, cancel := context.WithCancel(r.t.Context())
	var running sync.WaitGroup
	running.Go(func() { w.RecordEnd(context.WithoutCancel(ctx), w.Run(ctx)) })
	r.watches[id], r.stops[id] = w, func() {
		cancel()
		running.Wait()
		delete(r.watches, id)
	}
	r.t.Cleanup(r.stops[id])
	synctest.Wait()
}

func (r *watchedRegion) report(i int, span string) admin.TrafficReport {
	r.t.Helper()
	time.Sleep(2 * time.Second) // a newer report would be reused
	report, err := r.watches[r.nameNode(i)].DescribeTraffic(r.t.Context(), span)
	if err != nil {
		r.t.Fatal(err)
	}
	return report
}

// hospital is a platform in Shanghai, which keeps its own books of what it was told.
type hospital struct {
	t             *testing.T
	visit, home   *watchedRegion
	child, orphan regiontest.Person
	leader        int
	requests      int
	told          admin.Today
	paid, back    money.Amount
}

// openHospital starts Beijing and Shanghai some time before midnight.
func openHospital(t *testing.T, beforeMidnight time.Duration) *hospital {
	t.Helper()
	time.Sleep(time.Until(time.Date(2026, 3, 10, 0, 0, 0, 0, date.Beijing()).Add(-beforeMidnight)))
	f, err := regiontest.New(regiontest.Config{
		Codes: []federation.Region{regiontest.Beijing, regiontest.Shanghai}, Nodes: 3,
	})
	if err != nil {
		t.Fatal(err)
	}
	f.Start(t)
	h := &hospital{
		t: t, visit: watchRegion(t, f.Regions[regiontest.Shanghai]), home: watchRegion(t, f.Regions[regiontest.Beijing]),
		child: regiontest.NewResident("310000", "郑二", 2), orphan: regiontest.NewResident("310000", "郑三", 3),
	}
	payer := regiontest.NewEmployee("110000", "郑一", 1, 5_000_000)
	h.must(h.home.OpenAccounts(t.Context(), payer))
	h.must(h.visit.OpenAccounts(t.Context(), h.child, h.orphan))
	_, err = h.home.MakeGrant(t.Context(), payer, h.child)
	h.must(err)
	time.Sleep(time.Second)
	return h
}

func (h *hospital) must(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

func (h *hospital) service() regiontest.Service { return h.visit.Nodes[h.leader].Service }

// nextKey alternates between two platforms, because each has its own bill.
func (h *hospital) nextKey() ledger.Request {
	h.requests++
	key := regiontest.RequestKey(fmt.Sprint("r-", h.requests))
	key.Platform = []string{"app", "hospital"}[h.requests%2]
	return key
}

func (h *hospital) note(p client.Payment) {
	h.t.Helper()
	if p.Status == client.PaymentCaptured {
		amount, err := money.Parse(p.Captured)
		h.must(err)
		h.told.Payments, h.paid = h.told.Payments+1, h.paid+amount
	}
}

func (h *hospital) pay(who regiontest.Person, amount, confirm string) client.Payment {
	h.t.Helper()
	key := h.nextKey()
	q := h.visit.PaymentRequest(who, key.ID, amount)
	q.Confirm = confirm
	p, _, err := h.service().CreatePayment(h.t.Context(), key, q)
	h.must(err)
	if h.note(p); p.Status == client.PaymentDeclined {
		h.told.Requests.Declined++
	} else {
		h.told.Requests.Approved++
	}
	return p
}

// checkNodes compares the report and the overview of each node with what the hospital was told.
func (h *hospital) checkNodes(when string) admin.TrafficReport {
	h.t.Helper()
	h.told.Day, h.told.Paid, h.told.Refunded = date.Of(time.Now()).String(), h.paid.String(), h.back.String()
	var report admin.TrafficReport
	for i := range h.visit.Nodes {
		w := h.visit.watches[h.visit.nameNode(i)]
		if w == nil {
			continue
		}
		report = h.visit.report(i, admin.SpanHour)
		for _, got := range []any{report.Today, w.DescribeRegion(h.t.Context()).Today} {
			if got, want := h.encode(got), h.encode(h.told); got != want {
				h.t.Errorf("%s, node %d has\n%s, want\n%s", when, i, got, want)
			}
		}
	}
	return report
}

func (h *hospital) encode(v any) string {
	data, err := json.Marshal(v)
	h.must(err)
	return string(data)
}

// TestTrafficEqualsWhatPlatformsWereTold: every node has the exact totals after a leader change, after a restart
// and on both sides of midnight.
func TestTrafficEqualsWhatPlatformsWereTold(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := openHospital(t, 7*time.Minute)
		first := h.pay(h.child, "10.01", client.ConfirmAuto)
		h.pay(h.child, "20.02", client.ConfirmAuto)
		h.pay(h.orphan, "5.00", client.ConfirmAuto)
		late := h.pay(h.child, "40.04", client.ConfirmManual)
		h.checkNodes("while the minute is open")

		time.Sleep(2 * time.Minute)
		h.visit.watches[h.visit.nameNode(0)].CountRejection(code.NoLeader)
		h.visit.watches[h.visit.nameNode(2)].CountRejection(code.InvalidAmount)
		h.told.Requests.Failed, h.told.Requests.Rejected, h.leader = 1, 1, 1
		h.visit.Group.SetLeader(1)
		time.Sleep(5 * time.Second)
		h.pay(h.child, "80.08", client.ConfirmAuto)
		_, _, err := h.service().CreateRefund(t.Context(), h.nextKey(), first.PaymentID,
			client.RefundRequest{Amount: "3.00", Reason: "退药"}, 300)
		h.must(err)
		h.told.Refunds, h.back = 1, 300
		h.checkNodes("after a leader change")

		h.visit.stops[h.visit.nameNode(0)]()
		h.told.Requests.Failed, h.told.MissingNodes = 0, []string{h.visit.nameNode(0)}
		h.checkNodes("while a node is stopped")
		h.visit.start(0)
		h.told.Requests.Failed, h.told.MissingNodes = 1, nil
		report := h.checkNodes("after a restart")
		checkBreakdown(t, &report, h.home.report(0, admin.SpanHour))

		time.Sleep(time.Until(date.Of(time.Now()).AddDays(1).Start()))
		h.told, h.paid, h.back = admin.Today{}, 0, 0
		h.checkNodes("at midnight")
		late, _, err = h.service().Confirm(t.Context(), h.nextKey(), late.PaymentID, nil, 5*time.Second)
		h.must(err)
		h.note(late)
		time.Sleep(2 * time.Minute)
		h.pay(h.child, "1.00", client.ConfirmAuto)
		if report = h.checkNodes("after midnight"); report.Today.Paid != "41.04" || len(report.Chart.Outages) != 1 {
			t.Errorf("the new day lacks the late capture, or the chart has lost yesterday's outage: %+v", report)
		}
		_, _, err = h.service().CreateRefund(t.Context(), h.nextKey(), first.PaymentID,
			client.RefundRequest{Amount: "2.00", Reason: "退药"}, 200)
		h.must(err)
		h.told.Refunds, h.back = 1, 200
		if report = h.checkNodes("after a refund of yesterday's payment"); report.Peers[0].Here.EarlierDays != "-2.00" {
			t.Errorf("the peer's row lacks the refund: %+v", report.Peers)
		}
	})
}

func checkBreakdown(t *testing.T, visit *admin.TrafficReport, home admin.TrafficReport) {
	t.Helper()
	var reasons []string
	for _, r := range visit.Reasons {
		reasons = append(reasons, fmt.Sprint(r.Outcome, " ", r.Code, " ", r.Count))
	}
	want := []string{"rejected invalid_amount 1", "declined no_active_grant 1", "failed no_leader 1"}
	if !slices.Equal(reasons, want) {
		t.Errorf("the reasons are %q, want %q", reasons, want)
	}
	moved := admin.PeerTotals{Movements: 4, Paid: "110.11", Refunded: "3.00", EarlierDays: "0.00"}
	if visit.Here != moved || home.Elsewhere != moved || visit.Elsewhere.Movements != 0 || home.Today.Payments != 0 ||
		len(home.Peers) != 1 || home.Peers[0].Region != "310000" {
		t.Errorf("the visit region has %+v, and the payer's region has %+v", visit.Peers, home.Peers)
	}
	if list := visit.Institutions; len(list) != 1 || list[0].Name == "" || list[0].Paid != "110.11" {
		t.Errorf("the institutions are %+v", list)
	}
}

// TestOutageOfOneMinuteStaysVisibleInEveryChart: a point keeps its worst minute, whatever period it covers.
func TestOutageOfOneMinuteStaysVisibleInEveryChart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := openHospital(t, time.Hour)
		outage := time.Now().Truncate(time.Minute).Add(2 * time.Minute)
		for range 5 * 6 {
			if time.Now().Truncate(time.Minute).Equal(outage) {
				h.visit.watches[h.visit.nameNode(1)].CountRejection(code.RegionUnreachable)
			} else {
				h.pay(h.child, "1.00", client.ConfirmAuto)
			}
			time.Sleep(10 * time.Second)
		}
		for span, points := range map[string]int{admin.SpanHour: 60, admin.SpanDay: 288, admin.SpanWeek: 336} {
			chart := h.visit.report(0, span).Chart
			i := slices.IndexFunc(chart.Points, func(p admin.TrafficPoint) bool { return p.WorstFailedPercent > 0 })
			if i < 0 || len(chart.Points) != points || len(chart.Outages) != 1 || chart.Counting {
				t.Fatalf("%s: %d points, outages %+v", span, len(chart.Points), chart.Outages)
			}
			p, o := chart.Points[i], chart.Outages[0]
			if p.WorstFailedPercent != 100 || *p.LowestApproved != 0 || span != admin.SpanHour && p.Requests.Approved != 24 ||
				!o.From.Equal(outage) || o.Minutes != 1 || o.Requests.Failed != 6 {
				t.Errorf("%s: the point is %+v, and the outage is %+v", span, p, o)
			}
		}

		time.Sleep(2 * time.Minute)
		h.pay(h.child, "1.00", client.ConfirmAuto)
		h.visit.report(0, admin.SpanWeek)
		h.visit.scanned = 0
		if r := h.visit.report(0, admin.SpanWeek); r.Today.Payments != 25 || h.visit.scanned >= 2*25 {
			t.Errorf("a refresh read %d records for %d payments", h.visit.scanned, r.Today.Payments)
		}
		if _, err := h.visit.watches[h.visit.nameNode(0)].DescribeTraffic(t.Context(), "year"); err == nil {
			t.Error("an unknown span was accepted")
		}
	})
}
