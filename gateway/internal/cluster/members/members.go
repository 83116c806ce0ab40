// Package members adds, removes, replaces and moves the nodes of a running region, and tracks their addresses.
//
// Two security officers order a change, and the order is stored in the replicated state. The leader carries it out in
// steps of one log entry each (steps.go). Before each step, it checks that a quorum will remain (check.go). The steps
// are stateless, because the next step follows from the order and from the members in the Raft log. A new member
// receives the log from the leader and the archives from any node (files.go). Only then does it become a voter, and
// only after that is the replaced node removed.
//
// The Raft log contains the node IDs and peer addresses. Each node reports the addresses of its own platform API and
// admin API (calls.go), so these remain correct after every move and restore.
package members

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"gongji/consensus"
	"gongji/gateway/client/admin"
	"gongji/gateway/config"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

const (
	lookEvery    = 500 * time.Millisecond
	refreshLooks = 20              // looks until the members are asked for their addresses though nothing has changed
	answerWithin = 3 * time.Second // a node that takes longer is away
)

// Group is the log's side of the members.
type Group interface {
	Members() []consensus.Member
	SetMember(ctx context.Context, m consensus.Member) error
	RemoveNode(ctx context.Context, id string) error
	HandOver(ctx context.Context)
	ProbeNode(ctx context.Context, addr string) (consensus.Presence, error)
	AskNode(ctx context.Context, addr string, request []byte) ([]byte, error)
}

// Deps are what a Keeper works with; all but Folders are needed.
type Deps struct {
	Config   config.Config
	Log      consensus.Log
	Group    Group
	Ledger   *ledger.Ledger
	Folders  []Folder                           // in the same order on all nodes
	NotReady func(ctx context.Context) []string // what keeps this node from working
	Effects  func() int                         // the highest effects version that this node agrees to
	Now      func() time.Time
	Logger   *slog.Logger
}

// Keeper is one node's part in all that. Safe for concurrent use.
type Keeper struct {
	Deps

	fetchWake chan struct{} // buffered 1

	mu         sync.RWMutex
	cards      map[string]card // of the members, by id
	waits      ObstacleError   // on the leader: what the change waits for
	fetchError string          // of the last attempt to copy files
	configured []config.Peer   // in the configuration file
}

// New makes a keeper, and starts nothing.
func New(d Deps) *Keeper {
	k := &Keeper{Deps: d, fetchWake: make(chan struct{}, 1), cards: map[string]card{}, configured: d.Config.Peers}
	k.cards[d.Config.NodeID] = k.makeCard()
	return k
}

// Run works until ctx ends.
func (k *Keeper) Run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return k.watchMembers(ctx) })
	g.Go(func() error { return k.fetchWhenAsked(ctx) })
	g.Go(func() error { return leader.Run(ctx, k.Log, k.carryOutOrders) })
	return g.Wait()
}

// watchMembers logs where configuration and log disagree, and learns the members' addresses.
func (k *Keeper) watchMembers(ctx context.Context) error {
	var known []consensus.Member
	var led consensus.Leadership
	var told []string
	for look, complete := 0, false; ctx.Err() == nil; look++ {
		lead, changed := k.Log.Leadership()
		if now := k.ListDisagreements(); !slices.Equal(now, told) {
			told = now
			for _, text := range now {
				k.Logger.WarnContext(ctx, "the configuration and the Raft log list different members",
					slog.String("detail", text))
			}
		}
		if now := k.Group.Members(); !complete || look%refreshLooks == 0 || lead != led || !slices.Equal(now, known) {
			known, led, complete = now, lead, k.collectCards(ctx, now)
		}
		select {
		case <-changed:
		case <-time.After(lookEvery):
		case <-ctx.Done():
		}
	}
	return nil
}

// collectCards asks the members for their cards, and says whether all are known.
func (k *Keeper) collectCards(ctx context.Context, all []consensus.Member) bool {
	var wg sync.WaitGroup
	for _, m := range all {
		wg.Go(func() {
			if c, err := k.askCard(ctx, m.Addr); err == nil && c.ID == m.ID {
				k.mu.Lock()
				defer k.mu.Unlock()
				k.cards[m.ID] = c
			}
		})
	}
	wg.Wait()
	k.mu.Lock()
	defer k.mu.Unlock()
	maps.DeleteFunc(k.cards, func(id string, _ card) bool { return id != k.Config.NodeID && findMember(all, id) == nil })
	return len(k.cards) >= len(all)
}

func findMember(all []consensus.Member, id string) *consensus.Member {
	if i := slices.IndexFunc(all, func(m consensus.Member) bool { return m.ID == id }); i >= 0 {
		return &all[i]
	}
	return nil
}

func (k *Keeper) findCard(id string) card {
	k.mu.RLock()
	defer k.mu.RUnlock()
	return k.cards[id]
}

// FindAPI returns where a member serves platforms; empty if that is not known. Until the member has said it, the
// configuration counts, unless that has the member at another place than the log.
func (k *Keeper) FindAPI(id string) string {
	if api := k.findCard(id).API; api != "" {
		return api
	}
	p, _ := k.Config.Peer(id)
	if m := findMember(k.Group.Members(), id); m != nil && m.Addr != p.Addr {
		return ""
	}
	return p.API
}

// ListMembers returns the members as this node knows them, and asks nobody.
func (k *Keeper) ListMembers() []admin.Member {
	out := []admin.Member{}
	for _, m := range k.Group.Members() {
		c := k.findCard(m.ID)
		configured, _ := k.Config.Peer(m.ID)
		out = append(out, admin.Member{
			ID: m.ID, Peer: m.Addr, Admin: c.Admin, API: k.FindAPI(m.ID), Site: cmp.Or(c.Site, configured.Site), Voter: m.Voter,
		})
	}
	return out
}

// DescribeMembers asks all members how they are. It needs no leader.
func (k *Keeper) DescribeMembers(ctx context.Context) (admin.Members, error) {
	all := k.Group.Members()
	if len(all) == 0 { // not added yet, or its log does not run
		return admin.Members{}, consensus.ErrNoLeader
	}
	var wg sync.WaitGroup
	wg.Go(func() { k.collectCards(ctx, all) })
	states := k.probeMembers(ctx, all)
	wg.Wait()
	// A node that was removed or has moved gets no more entries, so the view is that of the one that is farthest.
	best := k.makeCard()
	for _, m := range all {
		if c := k.findCard(m.ID); states[m.ID] != stateAway && c.isNewer(&best) {
			best = c
		}
	}
	out := admin.Members{
		Members: best.Members, States: map[string]string{}, Change: best.Change, Warnings: k.ListDisagreements(),
	}
	for _, m := range best.Members {
		out.States[m.ID] = cmp.Or(states[m.ID], stateBehind)
	}
	if best.Leads {
		out.States[best.ID] = stateLeads
	}
	return out, ctx.Err()
}

// describeChange returns the newest change in this node's state; nil if there is none, or the state cannot be read.
func (k *Keeper) describeChange() *admin.MemberChange {
	r, err := leader.ReadOwnState(k.Log, k.Ledger, ledger.View.MembersChange)
	if err != nil || r.Number == 0 {
		return nil
	}
	if r.IsOpen() {
		k.mu.RLock()
		defer k.mu.RUnlock()
		r.Why, r.WhyZH = k.waits.Text, k.waits.TextZH
	}
	return &admin.MemberChange{
		Number: r.Number, What: r.Order.Describe(), Ordered: r.Ordered, Result: r.Result, Why: r.Why, WhyZH: r.WhyZH,
	}
}

// SetConfigured records that the configuration file now lists these peers.
func (k *Keeper) SetConfigured(peers []config.Peer) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.configured = peers
}

// ListDisagreements says where this node's configuration has other members or addresses than its log.
func (k *Keeper) ListDisagreements() []string {
	all := k.Group.Members()
	k.mu.RLock()
	file := config.Config{Peers: k.configured}
	k.mu.RUnlock()
	var out []string
	for _, m := range all {
		switch p, named := file.Peer(m.ID); {
		case !named:
			out = append(out, fmt.Sprintf("peers: %[1]s at %[2]s is a member in the Raft log, but is not in the "+
				"configuration: add it to the configuration / %[1]s（%[2]s）是日志中的成员，但配置中没有：请补入配置", m.ID, m.Addr))
		case p.Addr != m.Addr:
			out = append(out, fmt.Sprintf("peers: the address of %[1]s is %[2]s in the Raft log, which takes precedence, "+
				"but %[3]s in the configuration: correct the configuration. If the node has really moved, run gateway "+
				"members move %[1]s --peer %[3]s instead. If all nodes have moved, run gateway members move --offline / "+
				"%[1]s 的地址在日志中为 %[2]s（以此为准），在配置中为 %[3]s：请改正配置；仅当节点确已迁至该地址时，执行 gateway members move（全部迁移时加 "+
				"--offline）", m.ID, m.Addr, p.Addr))
		}
	}
	for _, p := range file.Peers {
		if len(all) > 0 && findMember(all, p.ID) == nil {
			out = append(out, fmt.Sprintf("peers: %[1]s is in the configuration, but is not a member in the Raft log: "+
				"remove it from the configuration, or run gateway members add "+
				"/ %[1]s 在配置中，但不是日志中的成员：请删去，或执行 gateway members add", p.ID))
		}
	}
	return out
}
