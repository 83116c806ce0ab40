package members

// This file carries out an order on the leader.

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"gongji/consensus"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

// orderDays is how long an order counts: enough to copy terabytes, and one that was forgotten surprises nobody later.
const orderDays = 3

// step is one entry of the log, which has been checked.
type step func(ctx context.Context) error

func (k *Keeper) carryOutOrders(ctx context.Context) error {
	for ctx.Err() == nil {
		var waits ObstacleError
		err := k.advanceOrder(ctx)
		if o, ok := errors.AsType[*ObstacleError](err); ok {
			waits = *o
		} else if err != nil && !errors.Is(err, consensus.ErrNoLeader) {
			waits = ObstacleError{Text: "Retrying a failed step: " + err.Error(), TextZH: "正在重试：" + err.Error()}
		}
		k.mu.Lock()
		before := k.waits
		k.waits = waits
		k.mu.Unlock()
		if waits != before && waits.Text != "" && ctx.Err() == nil {
			k.Logger.InfoContext(ctx, "the membership change is waiting", slog.String("reason", waits.Text))
		}
		leader.Pause(ctx, lookEvery)
	}
	return nil
}

// advanceOrder makes the next step, or returns why not.
func (k *Keeper) advanceOrder(ctx context.Context) error {
	r, err := leader.ReadOwnState(k.Log, k.Ledger, ledger.View.MembersChange)
	if err != nil || r.Number == 0 {
		return err
	}
	for _, m := range k.Group.Members() {
		if !m.Voter && (!r.IsOpen() || m.ID != r.Order.ID) { // its order has ended: it gets no more data
			return k.Group.RemoveNode(ctx, m.ID)
		}
	}
	if !r.IsOpen() {
		return nil
	}
	next, err := k.planStep(ctx, &r)
	if o, ok := errors.AsType[*ObstacleError](err); ok && o.final {
		next = k.planEnd(&access.EndMembers{Number: r.Number, Result: access.MembersRefused, Why: o.Text, WhyZH: o.TextZH})
	} else if err != nil {
		return err
	}
	// The checks took time, in which the order may have been cancelled.
	now, err := leader.ReadState(ctx, k.Log, k.Ledger, ledger.View.MembersChange)
	if err != nil || now.Number != r.Number || !now.IsOpen() {
		return err
	}
	return next(ctx)
}

// planStep returns the next step, which counts only without an error.
func (k *Keeper) planStep(ctx context.Context, r *access.MembersRecord) (step, error) {
	o, all := &r.Order, k.Group.Members()
	if len(all) == 0 { // the log has stopped: that is not the end of a removal
		return nil, consensus.ErrNoLeader
	}
	m := findMember(all, o.ID)
	placed := o.ID == "" || m != nil && m.Addr == o.Peer
	votes := m == nil || m.Voter
	switch {
	case placed && votes && findMember(all, o.Leaves) == nil:
		return k.planEnd(&access.EndMembers{Number: r.Number, Result: access.MembersDone}), nil
	case k.Now().Sub(r.Ordered) > orderDays*24*time.Hour:
		return nil, refuseFor("The change has not ended in %d days. Order it again.", "变更 %d 天内未完成，请重新发起。", orderDays)
	case !placed:
		return func(ctx context.Context) error { return k.placeMember(ctx, o) }, k.checkStart(ctx, o)
	}
	states := k.probeMembers(ctx, all)
	if m != nil {
		if err := k.checkCaughtUp(ctx, *m, states); err != nil {
			return nil, err
		}
	}
	if !votes {
		m.Voter = true
		return func(ctx context.Context) error { return k.Group.SetMember(ctx, *m) }, checkMajority(all, states)
	}
	after := omitMember(all, o.Leaves)
	if err := checkMajority(after, states); err != nil {
		return nil, err
	}
	// Those that work are a majority, so afterwards a majority has every file, as when its content left the state.
	work := slices.DeleteFunc(after, func(m consensus.Member) bool { return states[m.ID] != stateFollows })
	return func(ctx context.Context) error { return k.Group.RemoveNode(ctx, o.Leaves) }, k.checkArchives(ctx, work, states)
}

// placeMember writes a member's address into the log. A leader that is not there yet is about to be stopped, and
// leaves the step to the next one.
func (k *Keeper) placeMember(ctx context.Context, o *access.OrderMembers) error {
	self, _ := k.Config.Peer(k.Config.NodeID)
	if o.ID == self.ID && o.Peer != self.Addr && len(k.Group.Members()) > 1 {
		k.Group.HandOver(ctx)
		return nil
	}
	return k.Group.SetMember(ctx, consensus.Member{ID: o.ID, Addr: o.Peer})
}

func (k *Keeper) planEnd(c *access.EndMembers) step {
	return func(ctx context.Context) error {
		_, err := leader.Propose(ctx, k.Log, c)
		return err
	}
}
