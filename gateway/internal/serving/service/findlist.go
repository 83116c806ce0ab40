package service

// This file lists the newest payments for operators.

import (
	"context"
	"slices"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/search"
)

// ListNewestPayments chooses a page from this region's records, and then completes it as FindPayments does. A payment
// whose visit region does not respond passes every filter that this region's records do not rule out.
func (s *Service) ListNewestPayments(ctx context.Context, filter, before string) (admin.Findings, error) {
	q := s.newInquiry(&wirepb.Search{}, "")
	var page search.Page
	_, _, err := s.ReadAnyState(ctx, func(v ledger.View) error {
		f := search.Finder{View: v, Vault: s.Vault, Self: q.self, Asker: q.self, Origins: s.listPeers(), Now: s.Now()}
		var failed error
		page, failed = f.ListNewest(ctx, filter, before)
		return failed
	})
	if err == nil {
		err = q.searchHere(ctx, &wirepb.Search{Payments: page.IDs}, nil)
	}
	if err != nil {
		return q.out, err
	}
	if page.Incomplete {
		q.gaps[q.self] = search.GapIncomplete
	}
	found, err := q.describeMatches(ctx)
	found.Payments = slices.DeleteFunc(found.Payments, func(c admin.Case) bool {
		return filter != search.ListAll && c.Status != filter && q.files[c.PaymentID].Payment != nil
	})
	if page.Next != "" {
		found.More, found.Next, found.BackTo = true, page.Next, ledger.IDTime(page.Next)
	}
	return found, err
}
