package service

// This file merges what all regions recorded of a payment, and bundles its evidence.

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/audit/evidence"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/api"
	"gongji/gateway/internal/serving/exchange"
	"gongji/gateway/internal/serving/search"
	"gongji/gateway/internal/support/lists"
)

// traceEventsMax bounds what is taken of one peer's answer.
const traceEventsMax = 1000

// Trace is a payment's way through all regions: what this region recorded, and what each region of a leg
// recorded of its part. A region that does not answer, or has not everything at hand, is named. A platform asks for its
// own payments.
func (s *Service) Trace(ctx context.Context, platform, id string) (client.Trace, error) {
	if err := s.readState(ctx, func(v ledger.View) error { return s.checkPaymentOwner(v, platform, id) }); err != nil {
		return client.Trace{}, err
	}
	return s.traceRegions(ctx, id, false)
}

// checkPaymentOwner answers not_found for a payment that another platform asked for. Unsigned requests are allowed on a
// testnet only; payments made by them, and callers without a signature, are not checked.
func (s *Service) checkPaymentOwner(v ledger.View, platform, id string) error {
	p, err := v.Payment(id)
	if err != nil {
		return err
	}
	if p == nil || p.Request.Platform != platform && platform != api.UnsignedPlatform &&
		p.Request.Platform != api.UnsignedPlatform {
		return s.newRefusal(code.NotFound)
	}
	return nil
}

// TraceAnywhere is Trace for operators, who may also ask at a payer's home: the trace then has what that home
// recorded, and what the visit region recorded about its messages with it.
func (s *Service) TraceAnywhere(ctx context.Context, id string) (client.Trace, error) {
	return s.traceRegions(ctx, id, true)
}

// otherRegions are the other regions with a part in a payment, as far as this region knows; not_found for an unknown
// payment.
func (s *Service) otherRegions(v ledger.View, id string, anywhere bool) ([]string, error) {
	p, err := v.Payment(id)
	if err != nil {
		return nil, err
	}
	var all []string
	if p != nil {
		for _, leg := range p.Legs {
			all = append(all, leg.Region)
		}
	} else {
		var holds []*ledger.HoldRecord
		if anywhere {
			holds, err = v.HoldsOf(id)
		}
		if err != nil || len(holds) == 0 {
			return nil, cmp.Or[error](err, s.newRefusal(code.NotFound))
		}
		for _, h := range holds {
			all = append(all, h.Origin)
		}
	}
	return slices.DeleteFunc(lists.Distinct(all), func(r string) bool { return r == string(s.Self) }), nil
}

// traceRegions merges what this region and the others recorded of a payment.
func (s *Service) traceRegions(ctx context.Context, id string, anywhere bool) (client.Trace, error) {
	var own []*wirepb.TraceEvent
	var regions []string
	out := client.Trace{Events: []client.TraceEvent{}}
	err := s.readState(ctx, func(v ledger.View) error {
		var err error
		if regions, err = s.otherRegions(v, id, anywhere); err != nil {
			return err
		}
		source, err := s.Exchange.OpenEvidence(v, id)
		if err != nil {
			return err
		}
		own, err = s.Exchange.Trace(v, source, id, "")
		if len(source.MissingArchives()) > 0 {
			out.Missing = append(out.Missing, string(s.Self))
		}
		return errors.Join(err, source.Close())
	})
	if err != nil {
		return out, err
	}
	out.Events = appendEvents(out.Events, string(s.Self), own)
	answers := make([]*wirepb.TraceAnswer, len(regions))
	var wg sync.WaitGroup
	for i, r := range regions {
		wg.Go(func() {
			ask := &wirepb.Body{Kind: &wirepb.Body_TraceAsk{TraceAsk: &wirepb.TraceAsk{PaymentId: id}}}
			got, err := s.Exchange.Ask(ctx, federation.Region(r), ask, person.Person{})
			if err == nil {
				answers[i] = got.Body.GetTraceAnswer()
			}
		})
	}
	wg.Wait()
	for i, r := range regions {
		if answers[i] == nil || answers[i].GetMore() { // It has not responded, or has more than it could tell.
			out.Missing = append(out.Missing, r)
		}
		events := answers[i].GetEvents()
		out.Events = appendEvents(out.Events, r, events[:min(len(events), traceEventsMax)])
	}
	sortEvents(out.Events)
	return out, nil
}

func sortEvents(events []client.TraceEvent) {
	slices.SortStableFunc(events, func(a, b client.TraceEvent) int { return cmp.Compare(a.Time, b.Time) })
}

func appendEvents(out []client.TraceEvent, region string, events []*wirepb.TraceEvent) []client.TraceEvent {
	for _, e := range search.SortRegionEvents(events) {
		c := client.TraceEvent{
			Time: client.FormatTime(time.UnixMicro(e.GetTime()).UTC()), Region: region, Node: e.GetNode(), What: e.GetWhat(),
			FromState: e.GetFromState(), ToState: e.GetToState(), MessageID: e.GetMessageId(), SignedBy: e.GetSignedBy(),
		}
		if e.GetVerified() != exchange.TraceUnsigned {
			c.Verified = new(e.GetVerified() == exchange.TraceGood)
		}
		out = append(out, c)
	}
	return out
}

// Evidence is the bundle of a payment of this region.
func (s *Service) Evidence(ctx context.Context, platform, id string) ([]byte, error) {
	return s.EvidenceOf(ctx, id, EvidenceParts{}, func(v ledger.View) (bool, error) {
		return true, s.checkPaymentOwner(v, platform, id)
	})
}

// EvidenceParts selects the parts of a bundle that platforms never get.
type EvidenceParts struct {
	Opening  bool // the salts, with which a known person can be checked against the digests
	Clearing bool // a payment's days, settlements and transfers, which show the totals of regions
}

// EvidenceOf is the bundle of a payment, grant or mandate; known reports whether the state has it.
func (s *Service) EvidenceOf(
	ctx context.Context, subject string, parts EvidenceParts, known func(ledger.View) (bool, error),
) ([]byte, error) {
	b, opening := &evidence.Bundle{Subject: subject, Region: string(s.Self), Prepared: s.Now()}, parts.Opening
	err := s.readState(ctx, func(v ledger.View) error {
		ok, err := known(v)
		if err != nil {
			return err
		}
		if err = s.addOwnTicket(v, b, opening); err != nil {
			return err
		}
		source, err := s.Exchange.OpenEvidence(v, subject)
		if err != nil {
			return err
		}
		if !ok {
			err = s.checkArchived(source, subject)
		}
		if err == nil {
			err = s.collectEvidence(v, source, b, opening)
		}
		if err == nil && parts.Clearing {
			err = b.CollectClearing(v, s.Ledger, s.Exchange.Sealer)
		}
		return errors.Join(err, source.Close())
	})
	if err != nil {
		return nil, err
	}
	if len(b.Missing) > 0 {
		s.Audit("evidence_incomplete", slog.String("subject", subject), slog.String("reason", "archive_missing"),
			slog.Int("archives", len(b.Missing)))
	}
	if opening {
		s.Audit("evidence_opened", slog.String("subject", subject))
	}
	return b.Sign(s.Exchange.Sealer)
}

// checkArchived returns not_found for a subject that no archive mentions, provided that no archive is missing.
func (s *Service) checkArchived(source *archive.Reader, subject string) error {
	messages, err := source.Messages(subject, "")
	if err != nil || len(messages) > 0 {
		return err
	}
	requests, err := source.SignedRequests(subject)
	if err != nil || len(requests) > 0 || len(source.MissingArchives()) > 0 {
		return err
	}
	return s.newRefusal(code.NotFound)
}

// collectEvidence adds the signed messages to a bundle, and the region's own unsigned record of state changes.
func (s *Service) collectEvidence(v ledger.View, source *archive.Reader, b *evidence.Bundle, opening bool) error {
	if err := b.Collect(source, s.Exchange.Sealer.Hash, opening); err != nil {
		return err
	}
	b.Missing = append(b.Missing, source.MissingArchives()...)
	events, err := s.Exchange.Trace(v, source, b.Subject, "")
	for _, e := range events {
		if e.GetMessageId() == "" {
			b.OwnClaims = append(b.OwnClaims, evidence.Claim{
				Time: time.UnixMicro(e.GetTime()).UTC(), Node: e.GetNode(), What: e.GetWhat(), From: e.GetFromState(),
				To: e.GetToState(),
			})
		}
	}
	return err
}

// addOwnTicket adds the ticket of a payment, which no message has if all its holds are in this region.
func (*Service) addOwnTicket(v ledger.View, b *evidence.Bundle, opening bool) error {
	p, err := v.Payment(b.Subject)
	if err != nil || p == nil || len(p.Ticket) == 0 {
		return err
	}
	if proof, err := federation.DecodeProof(p.Ticket); err == nil {
		b.Add(proof, opening)
	}
	return nil
}
