package exchange

// This file carries the searches of operators between regions. They travel as a TraceAsk without a payment.

import (
	"context"
	"errors"
	"log/slog"
	"sync"

	"google.golang.org/protobuf/proto"

	"gongji/federation"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/search"
	"gongji/gateway/internal/support/lists"
)

// foundBytesMax keeps an answer within one message.
const foundBytesMax = federation.BodyMax - 1<<10

var errSearching = errors.New("exchange: a search by another region is in progress")

// SearchRegions asks regions at the same time. It returns their answers, and for the others why there is none.
func (s *Exchange) SearchRegions(
	ctx context.Context, asks map[string]*wirepb.Search,
) (map[string]*wirepb.Found, map[string]string) {
	found, gaps := map[string]*wirepb.Found{}, map[string]string{}
	var mu sync.Mutex
	var asking sync.WaitGroup
	for region, ask := range asks {
		asking.Go(func() {
			body := &wirepb.Body{Kind: &wirepb.Body_TraceAsk{TraceAsk: &wirepb.TraceAsk{Search: ask}}}
			got, err := s.Ask(ctx, federation.Region(region), body, person.Person{})
			mu.Lock()
			defer mu.Unlock()
			switch answer := got.Body.GetTraceAnswer().GetFound(); {
			case errors.Is(err, ErrNotLeading):
				gaps[region] = search.GapNotAsked
			case err != nil, answer == nil:
				gaps[region] = search.GapNoAnswer
			default:
				found[region] = answer
			}
		})
	}
	asking.Wait()
	return found, gaps
}

// answerSearch tells a peer of the payments that it has a part in, and audits that.
func (t *term) answerSearch(ctx context.Context, from string, ask *wirepb.Search) (*wirepb.TraceAnswer, error) {
	if ask.GetWord() == "" && len(ask.GetPayments()) == 0 {
		if !t.searching.TryLock() { // all peers together get one processor at most; this one asks again
			return nil, errSearching
		}
		defer t.searching.Unlock()
	}
	soon, cancel := context.WithTimeout(ctx, t.s.Timing.Query/2) // a part in time is worth more than all too late
	defer cancel()
	found, err := leader.ReadState(ctx, t.s.Log, t.s.Ledger, func(v ledger.View) (*wirepb.Found, error) {
		f := search.Finder{View: v, Vault: t.s.Vault, Self: string(t.s.Self), Asker: from, Now: t.s.Now(), Ask: ask}
		return f.Find(soon)
	})
	if ledger.IsArchiveError(err) {
		found, err = &wirepb.Found{Incomplete: true}, nil
	}
	if err != nil {
		return nil, err
	}
	if len(ask.GetPayments()) == 1 && len(found.GetPayments()) == 1 {
		t.addOtherHomes(soon, from, found)
	}
	for proto.Size(found) > foundBytesMax {
		found.Payments, found.Holds = found.Payments[:len(found.Payments)/2], found.Holds[:len(found.Holds)/2]
		found.Incomplete = true
	}
	told := search.Files{}
	if told.Add(from, string(t.s.Self), found); len(told) > 0 {
		attrs := []slog.Attr{slog.String("object", from)}
		for _, a := range search.ListInAudit(lists.Keys(told)) {
			attrs = append(attrs, slog.String(a.Name, a.Value))
		}
		t.s.Audit("payments_told", attrs...)
	}
	return &wirepb.TraceAnswer{Found: found}, nil
}

// addOtherHomes asks the other payers' homes in a peer's stead: they cannot know that it has a part in the payment.
func (t *term) addOtherHomes(ctx context.Context, from string, found *wirepb.Found) {
	p, asks := found.GetPayments()[0], map[string]*wirepb.Search{}
	for _, l := range p.GetLegs() {
		if l.GetRegion() != from && l.GetRegion() != string(t.s.Self) {
			asks[l.GetRegion()] = &wirepb.Search{Payments: []string{p.GetId()}}
		}
	}
	answers, gaps := t.s.SearchRegions(ctx, asks)
	found.Silent = lists.Keys(gaps)
	for region, answer := range answers {
		for _, h := range answer.GetHolds() {
			if h.GetRegion() == region && h.GetPaymentId() == p.GetId() {
				search.HidePayer(h)
				found.Holds = append(found.Holds, h)
			}
		}
	}
}
