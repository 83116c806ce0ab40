package corerepair

// This file finds the holds, wallets and premiums that a loss can have affected.

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

const (
	// olderMax is how many holds from just before the period are compared too, to notice a time that is too late.
	olderMax = 20
	// tasksMax bounds the memory of a period, which needs about 150 bytes for each hold.
	tasksMax = 5_000_000
)

var errTooMany = code.RefuseWith(code.InvalidRequest, "",
	"The period has more than 5,000,000 holds. Give the time of the backup with --since, or restore a newer backup.",
	"该时段的冻结超过 500 万笔，请用 --since 指定备份的时间，或还原更新的备份。")

// task names a hold, a wallet's grant, a premium's payment, or a suspense item.
type task struct {
	id      string
	account string // the person number
	at      time.Time
}

func byTime(a, b task) int { return cmp.Or(a.at.Compare(b.at), strings.Compare(a.id, b.id)) }

// period has what was open or has changed since a time.
type period struct {
	since    time.Time
	loss     ledger.CoreLoss
	holds    []task // in their original order
	older    []task // the newest holds from before the period
	wallets  []task
	premiums []task
	orphans  []task          // see orphans.go
	returns  []task          // the suspense items of released money that were returned in the period
	returned map[string]bool // the holds and wallets whose suspense items were returned in the period
	// The newest wallets, premiums and returns from before the period only show whether it begins too late.
	olderWallets, olderPremiums, olderReturns []task
}

// keepNewest adds a task to a sorted list of at most olderMax.
func keepNewest(list []task, t task) []task {
	at, _ := slices.BinarySearchFunc(list, t, byTime)
	list = slices.Insert(list, at, t)
	return list[max(0, len(list)-olderMax):]
}

func (r *Repairer) readPeriod(ctx context.Context, job *leader.Job, since time.Time) (*period, error) {
	p := &period{since: since, loss: r.Ledger.InForce().CoreLoss, returned: map[string]bool{}}
	for _, scan := range []struct {
		letter byte
		part   string
		add    func(v ledger.View, key string) error
	}{
		{state.KeyLife, ledger.PartReturned, p.addReturn},
		{state.KeyHold, "", p.addHold},
		{state.KeyCover, "", p.addWallet},
		{state.KeyPremium, state.JoinKey(ledger.KeyPremiumOf), p.addPremium},
	} {
		if err := r.scanKeys(ctx, job, state.Key(scan.letter, scan.part), scan.add); err != nil {
			return nil, err
		}
	}
	p.holds = append(p.holds, p.older...)
	slices.SortFunc(p.holds, byTime)
	var err error
	p.orphans, err = r.listOrphans(ctx, job)
	return p, describeFailure(err)
}

func (r *Repairer) scanKeys(
	ctx context.Context, job *leader.Job, prefix []byte, add func(v ledger.View, key string) error,
) error {
	for after, more := "", true; more; {
		err := r.read(func(v ledger.View) error {
			keys := state.Keys(v.State, prefix, after, pageMax)
			more = len(keys) == pageMax
			for _, after = range keys {
				if err := add(v, after); err != nil {
					return err
				}
			}
			return nil
		})
		if err = cmp.Or(err, job.Yield(ctx, 0)); err != nil {
			return err
		}
	}
	return nil
}

func (p *period) addReturn(v ledger.View, key string) error {
	back, err := v.SuspenseReturn(strings.TrimPrefix(key, ledger.PartReturned))
	if back == nil {
		return err
	}
	t := task{id: back.Item, at: back.EndedAt()}
	if !t.at.Before(p.since) {
		p.returned[(&ledger.Irregular{ID: back.Item}).HoldID()] = true
	}
	switch {
	case !back.Done || !strings.HasSuffix(back.Item, ledger.ReleaseSuffix):
	case !t.at.Before(p.since):
		p.returns = append(p.returns, t)
	case !t.at.Before(p.loss.LastExcuse()):
		p.olderReturns = keepNewest(p.olderReturns, t)
	}
	return err
}

func (p *period) addHold(v ledger.View, id string) error {
	h, err := v.Hold(id)
	if h == nil || !h.InCore {
		return err
	}
	changed := h.Ended
	if h.Refunded > 0 {
		e, failed := describe(v, h)
		changed, err = e.changed, failed
	}
	t := task{id: id, account: h.Account, at: cmp.Or(h.Placed, h.Ended)}
	switch {
	case !h.State.Final() || !changed.Before(p.since) || p.returned[id]:
		p.holds = append(p.holds, t)
	case (h.Captured > 0 || !h.Placed.IsZero()) && !changed.Before(p.loss.LastExcuse()):
		t.at = changed
		p.older = keepNewest(p.older, t)
	}
	return err
}

// addWallet includes every wallet if the period begins before data format 16, when no cover had a time.
func (p *period) addWallet(v ledger.View, id string) error {
	c, err := v.Cover(id)
	g, unread := v.Grant(id)
	if c == nil || g == nil {
		return errors.Join(err, unread)
	}
	t := task{id: id, account: string(g.Payer), at: time.Unix(c.Changed, 0)}
	if c.Call != 0 || max(c.Changed, p.loss.Changed.Unix()) >= p.since.Unix() || p.returned[id] {
		p.wallets = append(p.wallets, t)
	} else if !t.at.Before(p.loss.LastExcuse()) {
		p.olderWallets = keepNewest(p.olderWallets, t)
	}
	return nil
}

func (p *period) addPremium(v ledger.View, key string) error {
	premium, err := readRegistered(v, ledger.LastPart(key))
	if premium == nil {
		return err
	}
	paid, err := v.Payment(premium.PaymentID)
	if paid == nil {
		return err
	}
	changed := ledger.LastChange(paid.StateChanges, paid.Created)
	t := task{id: paid.ID, account: premium.Person, at: changed}
	if premium.State.IsOpen() || !changed.Before(p.since) {
		p.premiums = append(p.premiums, t)
	} else if !changed.Before(p.loss.LastExcuse()) {
		p.olderPremiums = keepNewest(p.olderPremiums, t)
	}
	return nil
}
