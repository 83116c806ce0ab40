package service

// This file adds to found payments what only this region's own records say.

import (
	"context"
	"errors"
	"slices"
	"strings"

	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/search"
)

// explainCases adds the payments' results, why they were declined and, if detailed is set, their milestones.
func (q *inquiry) explainCases(ctx context.Context, detailed bool) error {
	if len(q.out.Payments) == 0 {
		return nil
	}
	_, _, err := q.s.ReadAnyState(ctx, func(v ledger.View) error {
		for i := range q.out.Payments {
			if err := q.explainCase(v, &q.out.Payments[i], detailed); err != nil {
				return err
			}
		}
		return nil
	})
	return err
}

func (q *inquiry) explainCase(v ledger.View, c *admin.Case, detailed bool) error {
	p, err := v.Payment(c.PaymentID)
	own := &search.Records{Payment: p}
	if p != nil {
		shown := q.s.clientPayment(p)
		own.Declines, c.Declined = shown.Declines, convertReason(shown.DeclineReason)
	} else if c.Status == client.PaymentDeclined && c.Declined == nil && len(c.Payers) == 0 {
		c.Declined = &admin.Words{ZH: noActiveGrant.textZH, EN: noActiveGrant.text}
	}
	if d := c.Declined; d != nil {
		c.Summary = admin.Words{ZH: c.Summary.ZH + d.ZH, EN: strings.TrimSpace(c.Summary.EN + " " + d.EN)}
	}
	if err == nil {
		c.Result, err = q.s.describeResult(v, p)
	}
	if err != nil || !detailed {
		return err
	}
	if err = own.ReadDetails(v, c.PaymentID); err != nil {
		return err
	}
	if p != nil {
		own.Requests, err = q.s.readRequests(v, p.ID)
	}
	hasGap := slices.ContainsFunc(c.Missing, func(g admin.Gap) bool { return g.Region == q.self })
	if (err != nil || own.ActsCut) && !hasGap { // the steps are still right without the names
		c.Missing = append(c.Missing, search.NewGap(q.self, search.GapTimeline))
	}
	c.Milestones = q.files[c.PaymentID].ListMilestones(own, c.Declined)
	return nil
}

func (s *Service) readRequests(v ledger.View, id string) ([]*ledger.SignedRequestRecord, error) {
	source, err := s.Exchange.OpenEvidence(v, id)
	if err != nil {
		return nil, err
	}
	requests, err := source.SignedRequests(id)
	return requests, errors.Join(err, source.Close())
}

func convertReason(r *client.DeclineReason) *admin.Words {
	if r == nil {
		return nil
	}
	return &admin.Words{ZH: r.MessageZH, EN: r.Message}
}
