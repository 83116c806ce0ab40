package search

// This file lists the newest payments in which a region has a part.

import (
	"cmp"
	"context"
	"slices"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

const (
	// ListAll lists payments of every status.
	ListAll = "all"

	listReadMax = 2000 // payments that are read for one page
	spanKeysMax = 200  // a span of time with more keys is halved, unless it is one millisecond
)

// IsList reports whether a list can be filtered by a word, and can continue before an ID, which may be empty.
func IsList(filter, before string) bool {
	return (filter == ListAll || statusesZH[filter] != "") && (before == "" || OriginOf(before) != "")
}

// Page is one page of a list.
type Page struct {
	IDs  []string // at most FoundMax, newest first
	Next string   // the last payment that was read, if there are older ones
	// Incomplete says that a payment archive could not be read.
	Incomplete bool
}

// ListNewest returns the newest payments that may pass a filter, and are older than before if that is set. The state is
// only read forwards, so it goes back in spans of time that adapt to the traffic.
func (f *Finder) ListNewest(ctx context.Context, filter, before string) (Page, error) {
	var page Page
	read, last := 0, ""
	first, end := time.Unix(0, 0), f.Now.Add(time.Hour) // an origin's clock may be ahead
	if before != "" && ledger.IDTime(before).Before(end) {
		end = ledger.IDTime(before).Add(time.Millisecond)
	}
	isListed := func(id string) bool { return !IsOlder(id, before) }
	for span := time.Minute; end.After(first) && f.err == nil && ctx.Err() == nil; {
		span = min(span, end.Sub(first))
		ids, complete := f.listSpan(end.Add(-span), span)
		page.Incomplete = f.View.TakeArchiveError() != nil || page.Incomplete
		if !complete {
			span /= 2
			continue
		}
		for _, id := range slices.DeleteFunc(ids, isListed) {
			if len(page.IDs) == FoundMax || read == listReadMax {
				page.Next = last
				return page, f.err
			}
			read, last = read+1, id
			if filter == ListAll || f.mayHaveStatus(id, filter) {
				page.IDs = append(page.IDs, id)
			}
		}
		end, span = end.Add(-span), 2*span
	}
	return page, cmp.Or(f.err, ctx.Err())
}

// listSpan returns the IDs of a span of time, newest first. It decodes no record, and gives up if there are too many.
func (f *Finder) listSpan(begin time.Time, span time.Duration) ([]string, bool) {
	var ids []string
	fits := func() bool { return len(ids) <= spanKeysMax || span <= time.Millisecond }
	lo, hi := f.Vault.FirstIDAt("", begin), f.Vault.FirstIDAt("", begin.Add(span))
	for _, prefix := range f.listPrefixes(true) {
		f.View.State.Scan([]byte(prefix+lo), []byte(prefix+hi), func(key, _ []byte) bool {
			if id := PaymentOf(string(key[1:])); id != "" {
				ids = append(ids, id)
			}
			return fits()
		})
		if !fits() {
			return nil, false
		}
	}
	return slices.Compact(SortIDs(ids)), true
}

// listPrefixes returns the beginnings of the keys of the holds, and of the payments if asked to.
func (f *Finder) listPrefixes(payments bool) []string {
	var prefixes []string
	if payments {
		prefixes = append(prefixes, string(state.KeyPayment)+"p-"+f.Self)
	}
	for _, origin := range f.Origins {
		prefixes = append(prefixes, string(state.KeyHold)+"h-"+origin)
	}
	return prefixes
}

// mayHaveStatus is exact for a payment of this region. Only the visit region knows the status of another, so that one
// passes the filters that fit what has become of its money here.
func (f *Finder) mayHaveStatus(id, status string) bool {
	p, holds := f.readRecords(id)
	switch {
	case p != nil:
		return p.Status().String() == status
	case slices.ContainsFunc(holds, func(h *ledger.HoldRecord) bool { return !h.State.Final() }):
		return slices.Contains(openStatuses, status)
	case slices.ContainsFunc(holds, func(h *ledger.HoldRecord) bool { return h.Captured > 0 }):
		return status == client.PaymentCaptured
	}
	return !slices.Contains(openStatuses, status)
}

var openStatuses = []string{
	client.PaymentRequested, client.PaymentHeld, client.PaymentCapturing, client.PaymentReleasing,
}
