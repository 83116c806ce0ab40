package members_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gongji/consensus"
	"gongji/gateway/config"
	"gongji/gateway/internal/cluster/members"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

type order = access.OrderMembers

// region is a group that does whatever it is told, with the members a, b, c and the empty nodes d, e. A node's
// address is its id. a leads.
type region struct {
	t     *testing.T
	nodes map[string]*testNode

	mu  sync.Mutex
	all []consensus.Member
}

// testNode is a node with its faults, and its folder of archives.
type testNode struct {
	*members.Keeper

	r                                 *region
	away, behind, used, keyless, full bool
	files                             map[string][]byte
}

type followerLog struct{ consensus.Log }

func (followerLog) Leadership() (consensus.Leadership, <-chan struct{}) {
	return consensus.Leadership{LeaderID: "a"}, nil
}

func withRegion(t *testing.T, act func(r *region)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		f, err := regiontest.New(regiontest.Config{Nodes: 1})
		if err != nil {
			t.Fatal(err)
		}
		f.Start(t)
		synctest.Wait()
		state, r := f.Regions[regiontest.Shanghai].Nodes[0], &region{t: t, nodes: map[string]*testNode{}}
		for i, id := range []string{"a", "b", "c", "d", "e"} {
			n := &testNode{r: r, files: map[string][]byte{}}
			d := members.Deps{
				Config: config.Config{NodeID: id, Peers: []config.Peer{{ID: id, Addr: id}}}, Log: state.Log, Group: r,
				Ledger: state.Ledger, Folders: []members.Folder{n}, NotReady: n.listReasons, Now: time.Now,
				Effects: func() int { return ledger.FormatNewest }, Logger: slog.New(slog.DiscardHandler),
			}
			if i > 0 {
				d.Log = followerLog{d.Log}
			}
			if i < 3 {
				r.all = append(r.all, consensus.Member{ID: id, Addr: id, Voter: true})
			}
			n.Keeper, r.nodes[id] = members.New(d), n
		}
		for _, n := range r.nodes {
			go func() { _ = n.Run(t.Context()) }()
		}
		act(r)
	})
}

func (r *region) Members() []consensus.Member {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.all)
}

func (r *region) SetMember(ctx context.Context, m consensus.Member) error {
	err := r.RemoveNode(ctx, m.ID)
	r.change(func() { r.all = append(r.all, m) })
	return err
}

func (r *region) RemoveNode(_ context.Context, id string) error {
	r.change(func() { r.all = slices.DeleteFunc(r.all, func(m consensus.Member) bool { return m.ID == id }) })
	return nil
}

func (*region) HandOver(context.Context) {}

func (r *region) ProbeNode(_ context.Context, addr string) (consensus.Presence, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch n := r.nodes[addr]; {
	case n == nil || n.away:
		return consensus.Presence{}, io.EOF
	case n.used:
		return consensus.Presence{ID: addr, LastIndex: 1}, nil
	default:
		return consensus.Presence{ID: addr, Votes: !n.behind}, nil
	}
}

func (r *region) AskNode(ctx context.Context, addr string, request []byte) ([]byte, error) {
	if _, err := r.ProbeNode(ctx, addr); err != nil {
		return nil, err
	}
	return r.nodes[addr].AnswerNode(ctx, request), nil
}

func (n *testNode) listReasons(context.Context) []string {
	n.r.mu.Lock()
	defer n.r.mu.Unlock()
	if n.keyless {
		return []string{"no keys"}
	}
	return nil
}

func (n *testNode) ListFiles() ([]string, error) {
	n.r.mu.Lock()
	defer n.r.mu.Unlock()
	return slices.Sorted(maps.Keys(n.files)), nil
}

func (n *testNode) ReadPart(name string, offset, _ int64) ([]byte, error) {
	n.r.mu.Lock()
	defer n.r.mu.Unlock()
	return io.ReadAll(io.NewSectionReader(bytes.NewReader(n.files[name]), offset, 3))
}

func (n *testNode) TakeFile(name string, write func(io.Writer) error) error {
	var b bytes.Buffer
	err := write(&b)
	n.r.mu.Lock()
	defer n.r.mu.Unlock()
	if err != nil || n.full {
		return errors.Join(err, io.ErrShortWrite)
	}
	n.files[name] = b.Bytes()
	return nil
}

func (r *region) change(do func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	do()
}

// putOrder brings an order into the log unchecked, as the approval of yesterday's act does. It returns why not.
func (r *region) putOrder(o order) string {
	r.t.Helper()
	out, err := leader.Propose(r.t.Context(), r.nodes["a"].Log, &o)
	if err != nil {
		r.t.Fatal(err)
	}
	return out.Detail
}

// expect lets the leader do all that it can. Then it checks the members, of which voters are in capitals, and what
// a follower says of the change.
func (r *region) expect(ids, text string) {
	r.t.Helper()
	<-time.After(12 * time.Second)
	synctest.Wait()
	all, err := r.nodes["b"].DescribeMembers(r.t.Context())
	var got strings.Builder
	for _, m := range all.Members {
		if m.Voter {
			m.ID = strings.ToUpper(m.ID)
		}
		got.WriteString(m.ID)
	}
	if err != nil || got.String() != ids || !strings.Contains(all.Change.Result+all.Change.Why, text) {
		r.t.Fatalf("%s, %+v, %v; want %s, %q", got.String(), all.Change, err, ids, text)
	}
}

// TestOrdersRefused: what would harm the region is refused before anybody has to approve it.
func TestOrdersRefused(t *testing.T) {
	withRegion(t, func(r *region) {
		for _, c := range []struct {
			fault *bool
			order order
			want  string
		}{
			{&r.nodes["c"].away, order{Leaves: "b"}, "no quorum"},
			{&r.nodes["c"].behind, order{Leaves: "b"}, "no quorum"},
			{&r.nodes["c"].away, order{ID: "b", From: "b", Peer: "nowhere"}, "no quorum"},
			{&r.nodes["d"].away, order{ID: "d", Peer: "d"}, "Start it first"},
			{&r.nodes["d"].used, order{ID: "d", Peer: "d"}, "a log of its own"},
			{new(bool), order{ID: "d", Peer: "e"}, "Correct the address"},
			{new(bool), order{ID: "d", Peer: "c"}, "the address of c"},
			{new(bool), order{ID: "c", Peer: "d"}, "a member already"},
			{new(bool), order{Leaves: "d"}, "is no member"},
		} {
			r.change(func() { *c.fault = true })
			if err := r.nodes["b"].CheckOrder(r.t.Context(), &c.order); err == nil || !strings.Contains(err.Error(), c.want) {
				r.t.Errorf("%s: %v, want %q", c.order.Describe(), err, c.want)
			}
			r.change(func() { *c.fault = false })
		}
	})
}

// TestReplacementComesFirst: the old member stays until the new one has log, keys and archives, and no other order
// gets it out earlier.
func TestReplacementComesFirst(t *testing.T) {
	withRegion(t, func(r *region) {
		d := r.nodes["d"]
		r.change(func() { d.behind, d.keyless, d.full, r.nodes["c"].files["1"] = true, true, true, []byte("evidence") })
		r.putOrder(order{ID: "d", Peer: "d", Leaves: "c"})
		r.expect("ABCd", "has not caught up")
		early := order{Leaves: "c"}
		if d.CheckOrder(r.t.Context(), &early) == nil || r.putOrder(early) != access.MembersBusy {
			r.t.Error("a second change is taken")
		}
		r.change(func() { d.behind = false })
		r.expect("ABCd", "no keys")
		r.change(func() { d.keyless = false })
		r.expect("ABCd", "cannot copy archives")
		r.change(func() { d.full = false })
		r.expect("ABD", access.MembersDone)
		r.change(func() {
			if got := string(d.files["1"]); got != "evidence" {
				r.t.Errorf("the new member has %q", got)
			}
		})
	})
}

// TestRemovalIsCheckedAgain: the leader goes by how the members are when it acts, and lets no archive leave.
func TestRemovalIsCheckedAgain(t *testing.T) {
	withRegion(t, func(r *region) {
		b := r.nodes["b"]
		r.change(func() { b.behind, b.full, r.nodes["c"].files["1"] = true, true, []byte("evidence") })
		r.putOrder(order{Leaves: "c"})
		r.expect("ABC", "no quorum")
		r.change(func() { b.behind = false })
		r.expect("ABC", "cannot copy archives")
		r.change(func() { b.full = false })
		r.expect("AB", access.MembersDone)
	})
}

// TestThreeToFive: on the way, a change is cancelled, and one is refused because its node has got a log meanwhile.
func TestThreeToFive(t *testing.T) {
	withRegion(t, func(r *region) {
		d := r.nodes["d"]
		r.change(func() { d.keyless = true })
		r.putOrder(order{ID: "d", Peer: "d"})
		r.expect("ABCd", "no keys")
		cancel := &access.EndMembers{Number: 1, Result: access.MembersCancelled}
		if _, err := leader.Propose(r.t.Context(), d.Log, cancel); err != nil {
			r.t.Fatal(err)
		}
		r.expect("ABC", access.MembersCancelled)
		r.change(func() { d.keyless, d.used = false, true })
		r.putOrder(order{ID: "d", Peer: "d"})
		r.expect("ABC", access.MembersRefused)
		r.change(func() { d.used = false })
		r.putOrder(order{ID: "d", Peer: "d"})
		r.expect("ABCD", access.MembersDone)
		r.putOrder(order{ID: "e", Peer: "e"})
		r.expect("ABCDE", access.MembersDone)
	})
}
