package exchange

// This file tells the visit region why a look-up cannot be answered now.

import (
	"context"
	"errors"
	"log/slog"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/formats/wire/wirepb"
)

var errCoreFailed = errors.New("exchange: the core system did not respond to a look-up")

// rejectForNow rejects a look-up with region_unreachable. The cause is a decline without a grant.
func rejectForNow(ticket *wirepb.Ticket, cause code.Cause) *wirepb.Ticket {
	ticket.Code, ticket.Declines = string(code.RegionUnreachable), []*wirepb.GrantDecline{{Code: string(cause)}}
	return ticket
}

// CauseOfTicket returns why a look-up was rejected with region_unreachable, or "". The ticket may be nil.
func CauseOfTicket(ticket *wirepb.Ticket) code.Cause {
	if ticket.GetCode() != string(code.RegionUnreachable) || len(ticket.GetDeclines()) != 1 {
		return ""
	}
	return code.Cause(ticket.GetDeclines()[0].GetCode())
}

// findInsuredFor is FindInsured for a look-up. For a peer, it gives up on the core system shortly before that peer
// stops waiting, and returns errCoreFailed.
func (t *term) findInsuredFor(ctx context.Context, from federation.Region, who person.Person) (InsuredPerson, error) {
	if from == t.s.Self || t.s.Core == nil {
		return t.s.FindInsured(ctx, who)
	}
	within, cancel := context.WithTimeout(ctx, t.s.Timing.Query*9/10)
	defer cancel()
	i, err := t.s.FindInsured(within, who)
	if ctx.Err() != nil || !errors.Is(err, adapters.ErrUnavailable) && !errors.Is(err, adapters.ErrUnknown) {
		return i, err
	}
	t.s.Logger.WarnContext(ctx, "failed to respond to a peer's query",
		slog.String("peer", string(from)), slog.String("error", err.Error()))
	return i, errCoreFailed
}
