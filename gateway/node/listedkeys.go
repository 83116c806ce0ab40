package node

// This file compares the signing and encryption keys that the directory lists for this region with the keys of each
// node. A node that lacks a current key leaves the leadership to one that has it. If no such node is available, it
// stays ready and may lead, because payments inside the region do not need these keys. A node whose key module or
// device is unavailable is never ready, and leaves the leadership to any node whose keys work.

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/consensus"
	"gongji/crypto"
	"gongji/federation"
	wire "gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/vault"
	"gongji/gateway/internal/ops/admin"
	"gongji/gateway/internal/support/telemetry"
)

const (
	listedKeysEvery = time.Second
	keysAnswerMax   = 5 * time.Second // a node that takes longer to list its keys counts as unavailable
	keysHangAfter   = 3 * time.Second // longer than the default timeout of a device, whose own error says more
)

// Questions to another node, which responds with a keysAnswer.
const (
	askKeys      = `{"ask":"keys"}`
	askFreshKeys = `{"ask":"fresh_keys"}` // it reads its key ring again first
)

type keysAnswer struct {
	wire.NodeKeys

	LacksAtRest bool `json:"lacks_at_rest"`
}

// keyGap is the result of one comparison.
type keyGap struct {
	wire.MissingKeys

	better     []string // members that can lead and have more of the current keys
	cannotSign error    // set if the ring has no signing key at all
}

// keyCheck is what the key ring has reported for one comparison.
type keyCheck struct {
	gap     keyGap
	current []federation.Key
	outage  error
}

// listedKeys is what a node remembers between two comparisons.
type listedKeys struct {
	checking sync.Mutex
	running  chan keyCheck // a check that has not returned in time, or nil
	gap      atomic.Pointer[keyGap]
	missing  *prometheus.GaugeVec
}

func (n *Node) registerListedKeys(set *telemetry.MetricSet) {
	n.listed.gap.Store(&keyGap{})
	n.listed.missing = set.GaugeVec("gongji_directory_keys_missing",
		"Signing and encryption keys that the directory lists for this region but that this node does not have. The kind "+
			"is current or upcoming.", "kind")
	n.showKeyGap(&keyGap{})
}

func (n *Node) showKeyGap(gap *keyGap) {
	n.listed.missing.WithLabelValues("current").Set(float64(len(gap.Current)))
	n.listed.missing.WithLabelValues("upcoming").Set(float64(len(gap.Upcoming)))
}

// missingKeys returns the listed keys that this node lacked at the last comparison.
func (n *Node) missingKeys() wire.MissingKeys { return n.listed.gap.Load().MissingKeys }

// leavesLeadership reports whether the keys are unavailable, or a node that can lead has more of the current ones.
func (n *Node) leavesLeadership() bool {
	return n.guard.findOutage() != nil || len(n.listed.gap.Load().better) > 0
}

// listKeyFaults returns why the keys keep this node from working.
func (n *Node) listKeyFaults() []string {
	var reasons []string
	lacking := n.rotator.MissingKeys()
	if gap := n.listed.gap.Load(); len(gap.better) > 0 {
		lacking = append(lacking, gap.Current...)
	}
	if len(lacking) > 0 {
		reasons = append(reasons, "this node is missing active keys: "+strings.Join(lacking, " "))
	}
	err := n.guard.findOutage()
	if err == nil {
		err = n.listed.gap.Load().cannotSign
	}
	if err != nil {
		reasons = append(reasons, "the region's keys are unavailable: "+err.Error())
	}
	return reasons
}

func (n *Node) listKeyWarnings() []string {
	var warnings []string
	gap := n.listed.gap.Load()
	if ids := strings.Join(gap.Current, " "); ids != "" && len(gap.better) == 0 {
		warnings = append(warnings, "this node is missing current keys that the directory lists, and no node that has "+
			"them can become the leader, so payments with other regions may fail: restore the keys "+
			"/ 本节点缺少目录中的现行密钥，且没有持有该密钥的节点可以接替，跨区支付可能失败：请恢复密钥: "+ids)
	}
	if ids := strings.Join(gap.Upcoming, " "); ids != "" {
		warnings = append(warnings, "this node is missing upcoming keys that the directory lists: restore them before "+
			"they become valid / 本节点缺少目录中即将生效的密钥：请在生效前恢复: "+ids)
	}
	return warnings
}

// watchListedKeys compares the keys every second and after each election, until ctx ends.
func (n *Node) watchListedKeys(ctx context.Context) error {
	ticker := time.NewTicker(listedKeysEvery)
	defer ticker.Stop()
	var failedAt time.Time // requests wait during a hand-over, so one that fails is not retried every second
	for {
		lead, changed := n.log.Leadership()
		better := n.checkListedKeys(ctx)
		if lead.Leader && len(better) > 0 && (time.Since(failedAt) >= shedEvery || n.guard.findOutage() != nil) {
			err := n.HandOver(ctx, n.chooseFittest(ctx, better))
			if err != nil && !errors.Is(err, admin.ErrNoHeir) && !errors.Is(err, admin.ErrNotLeader) {
				failedAt = time.Now()
			}
		}
		select {
		case <-ticker.C:
		case <-changed:
		case <-ctx.Done():
			return nil
		}
	}
}

// checkListedKeys compares once and reports the result. It returns the members that should lead instead of this node.
func (n *Node) checkListedKeys(ctx context.Context) []string {
	n.listed.checking.Lock()
	defer n.listed.checking.Unlock()
	c := n.awaitKeyCheck(ctx)
	if ctx.Err() != nil {
		return nil
	}
	n.reportOutage(ctx, c.outage)
	gap := &c.gap
	if len(gap.Current) > 0 || c.outage != nil && leader.Leads(n.log) {
		gap.better = n.findBetterNodes(ctx, &c)
	}
	before := n.listed.gap.Swap(gap)
	n.showKeyGap(gap)
	if (len(before.better) > 0) != (len(gap.better) > 0) {
		n.announceLeaving()
	}
	ids := slices.Concat(gap.Current, gap.Upcoming)
	if len(ids) > 0 && !slices.Equal(ids, slices.Concat(before.Current, before.Upcoming)) {
		n.queueAudit("key_missing", slog.String("keys", strings.Join(ids, " "))) //nolint:contextcheck // it only queues
	}
	return gap.better
}

// awaitKeyCheck gives up on a module that hangs. It starts no other check until that one has returned.
func (n *Node) awaitKeyCheck(ctx context.Context) keyCheck {
	if !n.guard.canStall {
		return n.checkKeys(ctx)
	}
	if n.listed.running == nil {
		result := make(chan keyCheck, 1)
		n.listed.running = result
		go func() { result <- n.checkKeys(ctx) }()
	}
	select {
	case c := <-n.listed.running:
		n.listed.running = nil
		return c
	case <-time.After(keysHangAfter):
	case <-ctx.Done():
	}
	return keyCheck{outage: errKeysHang}
}

func (n *Node) checkKeys(ctx context.Context) keyCheck {
	if err := n.guard.checkHealth(func(failed error) {
		n.deps.Logger.WarnContext(ctx, "a call to the key module failed, but the module passed a test since",
			slog.String("error", failed.Error()))
	}); err != nil {
		return keyCheck{outage: err}
	}
	c := n.findKeyGap()
	if len(c.gap.Current)+len(c.gap.Upcoming) > 0 && n.sealer.reloadRing() {
		c = n.findKeyGap()
	}
	if _, c.gap.cannotSign = n.guard.Current(crypto.UseSign); errors.Is(c.gap.cannotSign, crypto.ErrAway) {
		return keyCheck{outage: c.gap.cannotSign}
	}
	return c
}

// findKeyGap returns what this node lacks, and all current keys. A key counts as current a little early, because the
// clock of a peer may be ahead.
func (n *Node) findKeyGap() keyCheck {
	gap, d := keyGap{}, n.ledger.InForce().Directory
	if d == nil {
		return keyCheck{}
	}
	self, _ := d.Member(n.self)
	now := n.deps.Clock()
	var current []federation.Key
	for _, k := range self.Keys {
		if k.Revoked || !now.Before(k.NotAfter) {
			continue
		}
		missing := &gap.Upcoming
		if !k.NotBefore.After(now.Add(n.deps.Settled)) {
			current, missing = append(current, k), &gap.Current
		}
		public, err := n.keys.Public(k.ID)
		if errors.Is(vault.MarkOutage(err), crypto.ErrAway) {
			return keyCheck{outage: err}
		}
		if err != nil || !bytes.Equal(public, k.Public) {
			*missing = append(*missing, k.ID)
		}
	}
	return keyCheck{gap: gap, current: current}
}

// findBetterNodes returns the members that can lead, have every current key that this node has, and at least one more.
// That is a strict order, so two nodes never pass the leadership back and forth. A node in an outage has no keys.
func (n *Node) findBetterNodes(ctx context.Context, c *keyCheck) []string {
	var better []string
	for _, a := range n.askForKeys(ctx, n.log.ListHeirs(ctx), askKeys) {
		gains, loses := c.outage != nil && a.State == wire.KeysListed, a.LacksAtRest
		for _, k := range c.current {
			there, here := a.Has(k.ID, k.Public), !slices.Contains(c.gap.Current, k.ID)
			gains, loses = gains || there && !here, loses || here && !there
		}
		if gains && !loses {
			better = append(better, a.Node)
		}
	}
	return better
}

// listNodeKeys asks every member for its signing and encryption keys.
func (n *Node) listNodeKeys(ctx context.Context) wire.RegionKeys {
	out := wire.RegionKeys{Region: n.cfg.Region, Nodes: []wire.NodeKeys{}}
	for _, a := range n.askForKeys(ctx, n.log.Members(), askFreshKeys) {
		out.Nodes = append(out.Nodes, a.NodeKeys)
	}
	return out
}

func (n *Node) askForKeys(ctx context.Context, members []consensus.Member, question string) []keysAnswer {
	ctx, cancel := context.WithTimeout(ctx, keysAnswerMax)
	defer cancel()
	answers := make([]keysAnswer, len(members))
	var asking sync.WaitGroup
	for i, m := range members {
		asking.Go(func() {
			data, err := n.log.AskNode(ctx, m.Addr, []byte(question))
			answers[i] = readKeysAnswer(m.ID, data, err)
		})
	}
	asking.Wait()
	return answers
}

func readKeysAnswer(id string, data []byte, err error) keysAnswer {
	var a keysAnswer
	if err == nil && json.Unmarshal(data, &a) == nil && a.Node == id {
		return a
	}
	return keysAnswer{NodeKeys: wire.NodeKeys{Node: id, State: wire.KeysUnavailable, Keys: []wire.PublicKey{}}}
}

// answerKeys returns false for questions that are not of this file.
func (n *Node) answerKeys(question []byte) ([]byte, bool) {
	fresh := string(question) == askFreshKeys
	if !fresh && string(question) != askKeys {
		return nil, false
	}
	a := keysAnswer{
		NodeKeys:    wire.NodeKeys{Node: n.cfg.NodeID, State: wire.KeysListed},
		LacksAtRest: len(n.rotator.MissingKeys()) > 0,
	}
	var err error
	if a.Keys, err = n.listPublicKeys(fresh); err != nil {
		a.State, a.Keys = wire.KeysUnavailable, []wire.PublicKey{}
	}
	data, err := json.Marshal(a)
	return data, err == nil
}

func (n *Node) listPublicKeys(reload bool) ([]wire.PublicKey, error) {
	if err := n.guard.findOutage(); err != nil {
		return nil, err
	}
	if err := n.guard.pingRing(); err != nil { // The asking node may have noticed the loss of a shared device first.
		return nil, err
	}
	if reload {
		if err := n.keys.Reload(); err != nil {
			return nil, err
		}
	}
	keys := []wire.PublicKey{}
	for _, use := range []crypto.Use{crypto.UseSign, crypto.UseDecrypt} {
		ids, err := n.keys.IDs(use)
		if err != nil {
			return nil, err
		}
		for _, id := range ids {
			public, err := n.keys.Public(id)
			if err != nil {
				return nil, err
			}
			keys = append(keys, wire.PublicKey{ID: id, Public: public})
		}
	}
	return keys, nil
}
