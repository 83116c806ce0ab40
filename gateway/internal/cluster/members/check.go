package members

// This file says what stands against a change.

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"gongji/consensus"
	"gongji/gateway/config"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/threshold"
)

// How a member is.
const (
	stateLeads   = "leads"
	stateFollows = "follows"
	stateBehind  = "behind"
	stateAway    = "away"
)

// ObstacleError is what stands against a change, with its cure.
type ObstacleError struct {
	Text   string
	TextZH string

	final bool // waiting does not help
}

// Error says it in both languages.
func (e *ObstacleError) Error() string { return e.Text + " / " + e.TextZH }

func waitFor(text, textZH string, args ...any) error { return newObstacle(false, text, textZH, args) }

func refuseFor(text, textZH string, args ...any) error { return newObstacle(true, text, textZH, args) }

func newObstacle(final bool, text, textZH string, args []any) error {
	return &ObstacleError{Text: fmt.Sprintf(text, args...), TextZH: fmt.Sprintf(textZH, args...), final: final}
}

func (k *Keeper) probeNode(ctx context.Context, addr string) (consensus.Presence, error) {
	ctx, cancel := context.WithTimeout(ctx, answerWithin)
	defer cancel()
	return k.Group.ProbeNode(ctx, addr)
}

// probeMembers returns how each member is, by id. The leader follows too.
func (k *Keeper) probeMembers(ctx context.Context, all []consensus.Member) map[string]string {
	applied := k.Log.Status().AppliedIndex
	states := make(map[string]string, len(all))
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, m := range all {
		wg.Go(func() {
			there, err := k.probeNode(ctx, m.Addr)
			mu.Lock()
			defer mu.Unlock()
			switch {
			case err != nil || there.ID != m.ID:
				states[m.ID] = stateAway
			case !there.Votes || there.Applied+threshold.FollowerLag < applied:
				states[m.ID] = stateBehind
			default:
				states[m.ID] = stateFollows
			}
		})
	}
	wg.Wait()
	return states
}

// CheckOrder returns an *ObstacleError if a change cannot begin now. The order that is under way may be repeated.
func (k *Keeper) CheckOrder(ctx context.Context, o *access.OrderMembers) error {
	r, err := leader.ReadState(ctx, k.Log, k.Ledger, ledger.View.MembersChange)
	if err != nil || r.IsOpen() && r.Order == *o {
		return err
	}
	if r.IsOpen() {
		return refuseFor(access.MembersBusy, access.MembersBusyZH)
	}
	return k.checkStart(ctx, o)
}

// CheckAdmission is CheckOrder for an invited node, which starts only after the approval. For the invitation itself,
// it checks only the ID and the address.
func (k *Keeper) CheckAdmission(ctx context.Context, o *access.OrderMembers, inviting bool) error {
	all := k.Group.Members()
	if err := checkNames(all, o); err != nil || inviting {
		return err
	}
	r, err := leader.ReadState(ctx, k.Log, k.Ledger, ledger.View.MembersChange)
	if err == nil && r.IsOpen() && r.Order != *o {
		return refuseFor(access.MembersBusy, access.MembersBusyZH)
	}
	return err
}

// PlanMove returns the order that gives a member another address, or an *ObstacleError.
func (k *Keeper) PlanMove(id, peer string) (*access.OrderMembers, error) {
	m := findMember(k.Group.Members(), id)
	if m == nil {
		return nil, refuseStranger(id)
	}
	return &access.OrderMembers{ID: id, Peer: peer, From: m.Addr}, nil
}

func refuseStranger(id string) error {
	return refuseFor("%.64q is no member; see gateway members list.", "%.64q 不是成员，请查看 gateway members list。", id)
}

// checkStart checks a change of which no step has been made.
func (k *Keeper) checkStart(ctx context.Context, o *access.OrderMembers) error {
	all := k.Group.Members()
	if err := checkNames(all, o); err != nil {
		return err
	}
	if err := k.checkAddress(ctx, o); err != nil {
		return err
	}
	if o.From != "" {
		findMember(all, o.ID).Addr = o.Peer
	}
	states := k.probeMembers(ctx, all)
	if isJoin(o) { // it gets its vote only when it works
		all, states[o.ID] = append(all, consensus.Member{ID: o.ID, Voter: true}), stateFollows
	}
	return checkMajority(omitMember(all, o.Leaves), states)
}

func isJoin(o *access.OrderMembers) bool { return o.ID != "" && o.From == "" }

func omitMember(all []consensus.Member, id string) []consensus.Member {
	return slices.DeleteFunc(slices.Clone(all), func(m consensus.Member) bool { return m.ID == id })
}

// checkNames checks the ids and the address of an order against the members.
func checkNames(all []consensus.Member, o *access.OrderMembers) error {
	m := findMember(all, o.ID)
	switch {
	case o.Leaves != "" && findMember(all, o.Leaves) == nil:
		return refuseStranger(o.Leaves)
	case o.From != "" && (m == nil || m.Addr != o.From):
		return refuseFor("%s is not at %s any more; see gateway members list.",
			"%s 已不在 %s，请查看 gateway members list。", o.ID, o.From)
	case isJoin(o) && m != nil:
		return refuseFor("%s is a member already. Give the new node a new id, or use gateway members move.",
			"%s 已是成员。请为新节点另取编号，或使用 gateway members move。", o.ID)
	case isJoin(o) && o.Leaves == "" && len(all) >= config.MembersMax:
		return refuseFor("A region has at most %d members. Remove one first.", "成员最多 %d 个，请先移除一个。", config.MembersMax)
	}
	for _, other := range omitMember(all, o.ID) {
		if other.Addr == o.Peer {
			return refuseFor("%s is the address of %s. Take another one.", "%s 是 %s 的地址，请另选地址。", o.Peer, other.ID)
		}
	}
	return nil
}

// checkAddress checks who listens where the region's data is about to be sent.
func (k *Keeper) checkAddress(ctx context.Context, o *access.OrderMembers) error {
	if o.ID == "" {
		return nil
	}
	var c card
	there, err := k.probeNode(ctx, o.Peer)
	if err == nil {
		c, err = k.askCard(ctx, o.Peer)
	}
	switch {
	case err != nil && isJoin(o):
		return waitFor("No node responds at %s (%v). Start it first, with a certificate for that host from the region's "+
			"CA. An invited node responds a few seconds after its approval.",
			"%s 没有节点应答（%v）。请先启动该节点，并使用本统筹区 CA 为该主机签发的证书。受邀节点会在获批几秒后应答。", o.Peer, err)
	case err != nil:
		return nil //nolint:nilerr // a member may be started there afterwards; checkMajority does not count it
	case there.ID != o.ID || c.Region != k.Config.Region:
		return refuseFor("The node at %s is %s of region %s. Correct the address or the id.",
			"%s 上的节点是 %s（统筹区 %s）。请改正地址或编号。", o.Peer, there.ID, c.Region)
	case isJoin(o) && there.LastIndex > 0:
		return refuseFor("%s has a log of its own. Start it with an empty data_dir and with all members in peers.",
			"%s 已有自己的日志。请以空的 data_dir 启动，并在 peers 中列出全部成员。", o.ID)
	}
	return nil
}

// checkMajority returns nil if most of the voters work. The log counts by the new members from the moment at which
// the leader writes them, so without their majority not even the way back could be decided.
func checkMajority(after []consensus.Member, states map[string]string) error {
	voters := 0
	var idle []string
	for _, m := range after {
		if !m.Voter {
			continue
		}
		if voters++; states[m.ID] != stateFollows {
			idle = append(idle, m.ID+": "+states[m.ID])
		}
	}
	if voters == 0 {
		return refuseFor("The last member cannot be removed. Use gateway members replace.",
			"不能移除最后一个成员，请使用 gateway members replace。")
	}
	if work := voters - len(idle); work <= voters/2 {
		return waitFor("The change would leave no quorum: only %d of %d voters would be working (%s). Restore or replace "+
			"those nodes first.",
			"变更后将没有可工作的多数：%d/%d 个投票成员（%s）。请先恢复或替换这些节点。", work, voters, strings.Join(idle, ", "))
	}
	return nil
}

// checkCaughtUp returns nil if a new member has the log, the keys and the archives.
func (k *Keeper) checkCaughtUp(ctx context.Context, m consensus.Member, states map[string]string) error {
	if states[m.ID] != stateFollows {
		return waitFor("%s has not caught up with the log (%s).", "%s 尚未追上日志（%s）。", m.ID, states[m.ID])
	}
	a, err := k.askNode(ctx, m.Addr, request{Ask: askReady})
	if err != nil {
		return err
	}
	if len(a.Texts) > 0 {
		return waitFor("%s is not ready: %s.", "%s 尚未就绪：%s。", m.ID, strings.Join(a.Texts, "; "))
	}
	return k.checkArchives(ctx, []consensus.Member{m}, states)
}
