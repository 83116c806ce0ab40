package visit

// This file records the real cause of a decline with region_unreachable, for the message that the patient gets.

import (
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// noteCauses records the causes of the declines from an index on. findCause may return "".
func noteCauses(x *journal.Tx, p *ledger.PaymentRecord, from int, findCause func(d payment.Decline) code.Cause) {
	if x.ReplaysBefore(ledger.FormatCauses) {
		return
	}
	for _, d := range p.Declines[min(from, len(p.Declines)):] {
		if d.Code != code.RegionUnreachable || p.CauseOf(d) != "" {
			continue
		}
		if cause := findCause(d); cause.Valid() {
			p.Causes = append(p.Causes, ledger.DeclineCause{GrantID: d.GrantID, Cause: cause})
		}
	}
}

// noteUnasked begins the causes of an attempt with those of the payers that it does not ask.
func noteUnasked(x *journal.Tx, now time.Time, p *ledger.PaymentRecord) {
	p.Causes = nil
	noteCauses(x, p, 0, func(d payment.Decline) code.Cause {
		if x.ExpiryStops(now, federation.Region(d.Region)) {
			return code.CauseDirectory
		}
		if x.KeyStops(now, federation.Region(d.Region)) {
			return code.CauseKey
		}
		if link := x.Links.Get(d.Region); link != nil && (link.NewEpoch != 0 || link.IsRecovering()) {
			return code.CauseRecovery
		}
		return ""
	})
}

// expireLegs does what is due. If it gives up a leg whose request the payer's region has received, that region is
// most likely waiting for its core system. The log does not show whether a gateway was interrupted instead.
func expireLegs(x *journal.Tx, now time.Time, p *ledger.PaymentRecord) []payment.Effect {
	asked := now // or earlier, for a leg that had only the rest of the time for all legs
	for i := range p.Legs {
		if l := &p.Legs[i]; l.State == payment.LegRequested && l.Deadline.Before(p.LegsBy) {
			asked = l.Deadline.Add(-payment.LegWait)
		}
	}
	before := len(p.Declines)
	effects := p.Expire(now)
	for i := before; i < len(p.Declines); i++ {
		// A leg within the region crosses no link, so it can have waited only for the core system.
		d := &p.Declines[i]
		if !x.ReplaysBefore(ledger.FormatBills) && d.Region == string(x.Self) && d.Code == code.RegionUnreachable {
			d.Code = code.CoreUnavailable
		}
	}
	noteCauses(x, p, before, func(d payment.Decline) code.Cause {
		if hasReceived(x, federation.Region(d.Region), asked) {
			return code.CauseCore
		}
		return ""
	})
	return effects
}

// hasReceived reports whether a region has acknowledged all messages until a time.
func hasReceived(x *journal.Tx, region federation.Region, until time.Time) bool {
	link := x.Links.Get(string(region))
	if region == x.Self || link == nil || link.Out.Waiting() == 0 {
		return region == x.Self || link != nil
	}
	first := ledger.PeerKey(region, link.Out.Epoch, link.Out.Acked+1)
	oldest := state.Load[ledger.OutMessage](x.State, state.KeyOut, first)
	return oldest != nil && oldest.At.After(until)
}
