package reconcile

// This file tells a region about days in which only its peer knows of movements. Regions do not close empty days,
// so the region that has lost a movement would otherwise never compare that day.

import (
	"context"
	"slices"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

// fetchDays opens the peer's days that this region may have lost. It runs once after each restart of the link. The
// peer has already closed those days, so it would not begin them again.
func (p *pair) fetchDays(ctx context.Context, epoch uint64) error {
	tell, err := p.askThere(ctx, &ledger.DayAsk{Days: true})
	if err != nil {
		return err
	}
	if len(tell.Days) > DaysMax+1 {
		return ErrForm
	}
	today := date.Of(p.Now())
	days := slices.DeleteFunc(tell.Days, func(d ledger.ReportedDay) bool { // the peer's clock may show another day
		return d.Day > today || d.Day < today.AddDays(-DaysMax)
	})
	return p.propose(ctx, &ledger.AmendDays{Peer: p.peer, Reported: days, Epoch: epoch})
}

// answerDays includes closed days that are empty. If only one region had such a day, the two would put a late movement
// into different days.
func (p *pair) answerDays(ctx context.Context) (*ledger.DayTell, error) {
	tell, today := new(ledger.DayTell), date.Of(p.Now())
	return tell, p.readState(ctx, func(v ledger.View) error {
		days, err := v.PairDays(p.peer, today.AddDays(-DaysMax), today)
		for _, d := range days {
			if d.Moved || d.Closed != nil {
				tell.Days = append(tell.Days, ledger.ReportedDay{Day: d.Day})
			}
		}
		return err
	})
}

// answerDiffers opens a day in which the peer has found differences. A peer can cause one command for each day.
func (p *pair) answerDiffers(ctx context.Context, day date.Date) error {
	switch today := date.Of(p.Now()); {
	case day >= today:
		return ErrNotOver
	case day < today.AddDays(-DaysMax-1):
		return ErrForm
	}
	d, err := leader.ReadState(ctx, p.Log, p.Ledger, func(v ledger.View) (ledger.PairDay, error) {
		return v.PairDay(p.peer, day)
	})
	if err != nil || d.Moved || d.Closed != nil {
		return err
	}
	return p.propose(ctx, &ledger.AmendDays{Peer: p.peer, Reported: []ledger.ReportedDay{{Day: day}}})
}
