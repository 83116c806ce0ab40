package service

// This file finds payments by request, visit or bill, for a platform that does not know their ids, and shows those that
// it may see.

import (
	"context"

	"gongji/gateway/client"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/api"
)

// searchLimits is how many payments one page of a search reads: at once, and in all. Hospitals number their visits
// themselves, so many payments under one number may belong to others and be left out.
type searchLimits struct{ atOnce, all int }

func defaultSearchLimits() searchLimits { return searchLimits{atOnce: 200, all: 10_000} }

// SearchPayments finds payments by request, visit or bill.
func (s *Service) SearchPayments(
	ctx context.Context, who api.Searcher, f client.PaymentSearch,
) ([]client.Payment, string, error) {
	if f.Institution != "" { // The response will have bill_used.
		if err := s.checkBillsKnown(ctx); err != nil {
			return nil, "", err
		}
	}
	out := []client.Payment{}
	next := ""
	err := s.readState(ctx, func(v ledger.View) error {
		var found []*ledger.PaymentRecord
		var err error
		if f.RequestID != "" {
			found, err = paymentsOfRequest(v, who, f.RequestID)
		} else {
			found, next, err = searchPage(v, who, f, defaultSearchLimits())
		}
		for _, p := range found {
			out = append(out, s.clientPayment(p))
		}
		return err
	})
	return out, next, err
}

// paymentsOfRequest finds the payment that a request of the caller itself has made or changed.
func paymentsOfRequest(v ledger.View, who api.Searcher, id string) ([]*ledger.PaymentRecord, error) {
	rec, err := v.Request(who.Platform, id)
	if err != nil || rec == nil || rec.Result != ledger.RequestResultPayment {
		return nil, err
	}
	p, err := v.Payment(rec.ID)
	if err != nil || p == nil || !who.Reaches(p.Request.Platform) {
		return nil, err
	}
	return []*ledger.PaymentRecord{p}, nil
}

// searchPage is one page of the payments of a visit or bill that the caller may see. After most.all payments the page
// ends early, with a cursor that gives away no payment of another platform.
func searchPage(
	v ledger.View, who api.Searcher, f client.PaymentSearch, most searchLimits,
) ([]*ledger.PaymentRecord, string, error) {
	last, err := v.Payment(f.Cursor)
	if err != nil || last != nil && !who.Reaches(last.Request.Platform) {
		return nil, "", err
	}
	var out []*ledger.PaymentRecord
	for after, looked := f.Cursor, 0; ; {
		list, err := v.PaymentsOf(f.VisitID, f.BillID, after, most.atOnce)
		if err != nil {
			return nil, "", err
		}
		for _, p := range list {
			if !who.Reaches(p.Request.Platform) {
				continue
			}
			if len(out) == f.Limit {
				return out, out[len(out)-1].ID, nil
			}
			out = append(out, p)
		}
		if len(list) < most.atOnce {
			return out, "", nil
		}
		if looked += len(list); looked >= most.all {
			return out, list[len(list)-1].ListCursor(), nil
		}
		after = list[len(list)-1].ID
	}
}
