package service

// This file searches payments for operators in two rounds: first which payments match, then what each region with a
// part in them knows.

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"gongji/consensus"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/search"
	"gongji/gateway/internal/support/lists"
)

// leaderWait is how long an operator waits for the newest state, before this node's own has to do.
const leaderWait = 3 * time.Second

// ReadAnyState reads the newest state, or without a leader this node's own. It returns the time of that state, and
// whether it may be behind.
func (s *Service) ReadAnyState(ctx context.Context, see func(ledger.View) error) (time.Time, bool, error) {
	seen := false
	view := func(r consensus.Reader) error {
		seen = true
		return s.Ledger.ReadWithArchives(r, see)
	}
	if leader.IsKnown(s.Log) {
		soon, cancel := context.WithTimeout(ctx, leaderWait)
		defer cancel()
		if err := s.Log.Read(soon, view); seen {
			return s.Now(), false, err
		}
	}
	return s.Log.Status().LastStamp, true, s.Log.ReadStale(view)
}

// inquiry is one search.
type inquiry struct {
	s     *Service
	self  string
	ask   *wirepb.Search
	who   search.Subject
	files search.Files
	gaps  map[string]string // by region
	out   admin.Findings

	requests []search.FoundRequest // whose ID is the word

	where       string // the code of the visit region or its province, if the caller has named one
	needsRegion bool   // there were too many peers to query them all
	forCitizen  bool   // the visit regions are always queried for declined payments, and no timeline is needed
}

// FindPayments searches this region and, on the leader, the others. A region that does not answer is named, and takes
// nothing away from what the rest knows. where is empty, or the start of the codes of the visit regions to query.
func (s *Service) FindPayments(ctx context.Context, ask *wirepb.Search, where string) (admin.Findings, error) {
	var found admin.Findings
	var readings []string
	_, _, err := s.ReadAnyState(ctx, func(v ledger.View) error {
		var failed error
		readings, failed = search.ListReadings(v, s.Vault, ask.GetWord())
		return failed
	})
	for i := 0; err == nil && i < len(readings) && len(found.Payments)+len(found.Requests) == 0; i++ {
		next := proto.CloneOf(ask)
		next.Word = readings[i]
		found, err = s.newInquiry(next, where).run(ctx)
	}
	if len(found.Payments)+len(found.Requests) == 0 {
		found.Invalid = search.ExplainInvalid(ask.GetWord())
	}
	return found, err
}

func (s *Service) newInquiry(ask *wirepb.Search, where string) *inquiry {
	return &inquiry{
		s: s, self: string(s.Self), ask: ask, files: search.Files{}, gaps: map[string]string{}, where: where,
		out: admin.Findings{Payments: []admin.Case{}, Missing: []admin.Gap{}},
	}
}

func (q *inquiry) run(ctx context.Context) (admin.Findings, error) {
	if err := q.findMatches(ctx); err != nil {
		return q.out, err
	}
	if _, err := q.describeMatches(ctx); err != nil {
		return q.out, err
	}
	err := q.findClosedRequests(ctx)
	return q.out, err
}

// describeMatches is the second round.
func (q *inquiry) describeMatches(ctx context.Context) (admin.Findings, error) {
	ids := search.SortIDs(slices.Collect(maps.Keys(q.files)))
	if len(ids) > search.FoundMax {
		ids, q.out.More = ids[:search.FoundMax], true
	}
	if q.out.More && len(ids) == search.FoundMax {
		q.out.Next = ids[len(ids)-1]
	}
	if err := q.completeFiles(ctx, ids); err != nil {
		return q.out, err
	}
	for _, id := range ids {
		q.addCase(q.files[id])
	}
	detailed := len(q.out.Payments) == 1 && !q.forCitizen
	if detailed {
		q.addTimeline(ctx, &q.out.Payments[0])
	}
	if err := q.explainCases(ctx, detailed); err != nil {
		return q.out, err
	}
	for _, region := range lists.Keys(q.gaps) {
		q.out.Missing = append(q.out.Missing, search.NewGap(region, q.gaps[region]))
	}
	if q.needsRegion {
		q.out.Missing = append(q.out.Missing, search.NewRegionGap())
	}
	return q.out, nil
}

func (s *Service) listPeers() []string {
	return policy.WordsOf(s.Ledger.InForce().Peers())
}

// chooseRegions returns those that are asked which payments match. An identity number goes only to regions that have it
// already: the homes of the person's payers.
func (q *inquiry) chooseRegions(v ledger.View) ([]string, error) {
	var err error
	if q.who, err = search.FindSubject(v, q.s.Vault, q.ask.GetWord()); err != nil {
		return nil, err
	}
	if q.requests, err = search.RequestsWithID(v, q.ask.GetWord()); err != nil {
		return nil, err
	}
	var regions []string
	for _, id := range q.ask.GetPayments() {
		regions = append(regions, search.OriginOf(id))
	}
	if len(regions) == 0 && !q.who.Certain {
		return q.chooseVisitRegions(), nil
	}
	for _, no := range q.who.Numbers {
		index, failed := v.Index(no)
		if failed != nil {
			return nil, failed
		}
		for _, indexed := range index {
			regions = append(regions, indexed.PayerRegion)
		}
	}
	return regions, nil
}

func (q *inquiry) findMatches(ctx context.Context) error {
	asks := map[string]*wirepb.Search{}
	_, _, err := q.s.ReadAnyState(ctx, func(v ledger.View) error {
		regions, failed := q.chooseRegions(v)
		for _, region := range regions {
			asks[region] = q.ask
		}
		return failed
	})
	if err != nil {
		return err
	}
	q.askRegions(ctx, asks)
	origins := lists.Keys(q.gaps)       // the others have looked for themselves
	if q.who.Certain || q.needsRegion { // the holds here show in which regions this region's payers have paid
		origins = append(q.s.listPeers(), q.self)
	}
	if err = q.searchHere(ctx, q.ask, origins); err == nil {
		q.askOriginsByMask(ctx)
	}
	return err
}

// askOriginsByMask is the last resort of a patient's home, which has no record of a payment: the payer's home may be
// away, or no payer may have been asked. The visit regions have to look through their payments.
func (q *inquiry) askOriginsByMask(ctx context.Context) {
	if q.who.Known.GetRegion() != q.self || len(q.files) > 0 && !q.lacksPeer() && q.where == "" && !q.forCitizen {
		return
	}
	asks := map[string]*wirepb.Search{}
	for _, region := range q.chooseVisitRegions() {
		asks[region] = &wirepb.Search{
			Patient: q.who.Known, Institution: q.ask.GetInstitution(), Day: q.ask.GetDay(), Amount: q.ask.GetAmount(),
			Before: q.ask.GetBefore(),
		}
	}
	certain := maps.Clone(q.files)
	q.askRegions(ctx, asks)
	for id, f := range q.files {
		f.MaskOnly = certain[id] == nil
	}
}

func (q *inquiry) lacksPeer() bool {
	return slices.ContainsFunc(q.s.listPeers(), func(region string) bool { return q.gaps[region] != "" })
}

func (q *inquiry) searchHere(ctx context.Context, ask *wirepb.Search, origins []string) error {
	var err error
	q.out.AsOf, q.out.Stale, err = q.s.ReadAnyState(ctx, func(v ledger.View) error {
		f := search.Finder{View: v, Vault: q.s.Vault, Self: q.self, Asker: q.self, Origins: origins, Now: q.s.Now(), Ask: ask}
		found, failed := f.Find(ctx)
		q.addAnswer(q.self, found)
		return failed
	})
	return err
}

// askRegions does not wait for a region twice.
func (q *inquiry) askRegions(ctx context.Context, asks map[string]*wirepb.Search) {
	peers := q.s.listPeers()
	maps.DeleteFunc(asks, func(region string, _ *wirepb.Search) bool {
		return !slices.Contains(peers, region) || q.gaps[region] != "" && q.gaps[region] != search.GapIncomplete
	})
	answers, gaps := q.s.Exchange.SearchRegions(ctx, asks)
	maps.Copy(q.gaps, gaps)
	for region, found := range answers {
		q.addAnswer(region, found)
	}
}

func (q *inquiry) addAnswer(region string, found *wirepb.Found) {
	q.files.Add(q.self, region, found)
	all := len(q.files)
	maps.DeleteFunc(q.files, func(id string, _ *search.File) bool { return !search.IsOlder(id, q.ask.GetBefore()) })
	repeatsFirstPage := len(q.files) < all && found.GetMore() // a peer of 0.6.0 has no other page
	if q.out.More = q.out.More || found.GetMore(); found.GetIncomplete() || repeatsFirstPage {
		q.gaps[region] = search.GapIncomplete
	}
	for _, home := range found.GetSilent() {
		if home != q.self && q.s.Member(home) {
			q.gaps[home] = cmp.Or(q.gaps[home], search.GapNotRelayed)
		}
	}
}

// completeFiles asks the homes about payments of this region, and the origins about the others.
func (q *inquiry) completeFiles(ctx context.Context, ids []string) error {
	if len(ids) == 0 {
		return nil
	}
	asks := map[string]*wirepb.Search{}
	for _, id := range ids {
		regions, witnesses := q.files[id].Regions(), q.files[id].ListWitnesses(q.who.Mask)
		if origin := search.OriginOf(id); origin != q.self {
			if len(q.ask.GetPayments()) > 0 && q.files[id].Payment != nil {
				continue // it has answered just this
			}
			regions, witnesses = []string{origin}, nil
		}
		for _, region := range regions {
			asks[region] = cmp.Or(asks[region], &wirepb.Search{})
			asks[region].Payments = append(asks[region].Payments, id)
		}
		for _, l := range witnesses {
			asks[l.GetRegion()].Word = q.ask.GetWord()
		}
	}
	q.askRegions(ctx, asks)
	return q.searchHere(ctx, &wirepb.Search{Payments: ids, Word: q.ask.GetWord()}, nil)
}

// addCase leaves out a payment of somebody else with the same masked number.
func (q *inquiry) addCase(f *search.File) {
	c := search.Judge{Self: q.self, Now: q.s.Now()}.Describe(f, q.gaps)
	isNamed := q.ask.GetWord() == c.BillID || q.ask.GetWord() == c.VisitID ||
		slices.ContainsFunc(q.requests, func(r search.FoundRequest) bool { return r.ID == f.ID })
	if q.who.Mask != "" && c.Origin == q.self && !isNamed {
		confirmed, denied := f.JudgeMask(q.who.Mask)
		if denied {
			return
		}
		f.MaskOnly = !confirmed && len(q.who.Numbers) == 0
	}
	if f.MaskOnly {
		c.Missing = append(c.Missing, search.NewGap(c.Origin, search.GapMaskOnly))
	}
	q.out.Payments = append(q.out.Payments, c)
}

// addTimeline takes the trace, with its messages, of the regions that give this one a trace, and of all others the
// changes of state that they have told.
func (q *inquiry) addTimeline(ctx context.Context, c *admin.Case) {
	var lacking []string
	if !q.out.Stale {
		switch trace, err := q.s.TraceAnywhere(ctx, c.PaymentID); {
		case err == nil:
			c.Timeline, lacking = trace.Events, trace.Missing
		case ledger.IsArchiveError(err):
			lacking = []string{string(q.s.Self)}
		}
	}
	for _, region := range lacking {
		if !slices.ContainsFunc(c.Missing, func(g admin.Gap) bool { return g.Region == region }) {
			c.Missing = append(c.Missing, search.NewGap(region, search.GapTimeline))
		}
	}
	traced := map[string]bool{}
	for _, e := range c.Timeline {
		traced[e.Region+e.What] = true
	}
	add := func(region string, changes []*wirepb.TraceEvent) {
		if len(changes) > 0 && !traced[region+changes[0].GetWhat()] {
			c.Timeline = appendEvents(c.Timeline, region, changes)
		}
	}
	f := q.files[c.PaymentID]
	add(c.Origin, f.Payment.GetChanges())
	for _, key := range lists.Keys(f.Holds) {
		add(f.Holds[key].GetRegion(), f.Holds[key].GetChanges())
	}
	c.Timeline = search.SortByCause(c.Origin, c.Timeline)
}
