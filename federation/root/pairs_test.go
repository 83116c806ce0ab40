package root_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/federation"
	"gongji/federation/federationtest"
	"gongji/federation/membus"
	"gongji/federation/root"
)

const (
	bj   = federationtest.Beijing
	sh   = federationtest.Shanghai
	fz   = federationtest.Fuzhou
	away = federationtest.Away
)

// office publishes versions for the test federation. Beijing, Shanghai and Fuzhou have entries with each other, and the
// one of Beijing and Fuzhou has a last day.
type office struct {
	*federationtest.Federation

	t    *testing.T
	live *federation.Directory
}

func newOffice(t *testing.T) *office {
	t.Helper()
	f, err := federationtest.NewFederation()
	o := &office{Federation: f, t: t}
	o.check(err)
	o.live, err = f.Directory()
	o.check(err)
	return o
}

func (o *office) check(err error) {
	o.t.Helper()
	if err != nil {
		o.t.Fatal(err)
	}
}

// publish signs a changed version, and checks that its description has each of the words in it.
func (o *office) publish(change func(d *federation.DirectoryData) error, words ...string) {
	o.t.Helper()
	before := o.live.Data()
	o.Data = root.Next(o.live, before.Issued, before.Expires)
	o.check(change(&o.Data))
	o.check(root.CheckRevocations(before, o.Data))
	var err error
	o.live, err = o.Directory()
	o.check(err)
	text := fmt.Sprint(root.Head(o.Data, before.Issued), root.Changes(before, o.Data))
	for _, w := range words {
		if !strings.Contains(text, w) || strings.Contains(text, "%!") {
			o.t.Errorf("no %q in %s", w, text)
		}
	}
}

func (o *office) wantOpen(region federation.Region, peers ...federation.Region) {
	o.t.Helper()
	open := slices.DeleteFunc(o.live.Peers(region), func(r federation.Region) bool {
		return !o.live.PairOpen(region, r, federationtest.Start())
	})
	if !slices.Equal(open, peers) {
		o.t.Errorf("version %d: %s is open to %v, want %v", o.live.Version(), region, open, peers)
	}
}

func raiseAll(d *federation.DirectoryData) error {
	var err error
	for _, m := range d.Members {
		err = errors.Join(err, root.SetProtocol(d, m.Code, federation.ProtocolInbox))
	}
	return err
}

// TestChangeoverKeepsPairs: raising, pruning and lowering open no pair and disconnect none. A pair without an
// entry can be closed and reopened.
func TestChangeoverKeepsPairs(t *testing.T) {
	t.Parallel()
	o := newOffice(t)
	prune := func(want int) func(d *federation.DirectoryData) error {
		return func(d *federation.DirectoryData) error {
			if got := root.PrunePairs(d, o.live.Data()); got != want {
				t.Errorf("removed %d entries, want %d", got, want)
			}
			return nil
		}
	}
	o.publish(func(d *federation.DirectoryData) error { return errors.Join(raiseAll(d), prune(0)(d)) },
		"protocol changes from 1 to 5", "gongji.in.110000 and ACLs must exist", "keep them closed (3)", "4 members, 3 pairs")
	o.wantOpen(away)
	o.publish(prune(2), "no longer need an entry (2)", "without an entry: 2; pair entries: 4")
	o.wantOpen(sh, bj, fz)

	o.publish(func(d *federation.DirectoryData) error { return root.ClosePair(d, sh, bj, "2026-10-01") },
		"pair 110000-310000 ", "CLOSES", "2026-10-01")
	o.publish(prune(0))
	o.publish(func(d *federation.DirectoryData) error { return root.OpenAll(d, sh, "2026-10-31") },
		"OPEN without an entry", "(1): 310000-650100")
	o.wantOpen(sh, fz, away)

	o.publish(func(d *federation.DirectoryData) error { return root.SetState(d, away, federation.MemberPaused) },
		"closed until both members are open (1)")
	o.publish(func(d *federation.DirectoryData) error {
		if err := root.SetProtocol(d, sh, 1); !errors.Is(err, root.ErrDraft) {
			t.Errorf("a member has lost its inbox: %v", err)
		}
		return root.OpenPair(d, federation.Pair{A: sh, B: bj, From: "2026-10-31"})
	})
	o.publish(prune(1))
	o.wantOpen(bj, sh, fz)
}

// TestEditsByHandAreDescribed: signers are told if a removed entry opens a pair, or a lower protocol
// cuts one off.
func TestEditsByHandAreDescribed(t *testing.T) {
	t.Parallel()
	o := newOffice(t)
	o.publish(raiseAll)
	o.publish(func(d *federation.DirectoryData) error { d.Pairs = nil; return nil },
		"pair 110000-350100 OPENS without a time limit", "read an inbox (3)", "4 members, 6 pairs")
	o.publish(func(d *federation.DirectoryData) error { d.Members[0].Protocol = 1; return nil },
		"pair 110000-310000 is removed: payments in progress cannot be completed", "DO NOT SIGN")
}

// TestRevokedKeysStay: expired keys are dropped, and can still be revoked afterwards. A revoked key is never
// dropped, and a draft that removes it or makes it usable is refused.
func TestRevokedKeysStay(t *testing.T) {
	t.Parallel()
	o := newOffice(t)
	first := o.live
	old, _ := first.SignKey(bj, first.Issued())
	rotate := func(d *federation.DirectoryData, id string) error {
		k := old
		k.ID, k.Public, k.NotAfter = id, []byte(id), old.NotAfter.AddDate(5, 0, 0)
		return root.Rotate(d, bj, []federation.Key{k}, d.Issued)
	}
	dropAfter := func(days int) func(d *federation.DirectoryData) error {
		return func(d *federation.DirectoryData) error {
			d.Issued = d.Issued.AddDate(0, 0, days)
			d.Expires = d.Issued.AddDate(1, 0, 0)
			root.DropExpiredKeys(d)
			return nil
		}
	}
	o.publish(func(d *federation.DirectoryData) error { return rotate(d, "second") })
	o.publish(dropAfter(60))
	o.publish(dropAfter(1), "key "+old.ID+" is removed")
	o.publish(func(d *federation.DirectoryData) error { return root.RevokeDropped(d, first, bj, old.ID) }, "is REVOKED")
	o.publish(dropAfter(3650))
	if k, _ := o.live.Key(bj, old.ID); !k.Revoked || len(o.Data.Members[0].Keys) != 3 || len(o.Data.Members[1].Keys) != 2 {
		t.Errorf("a revoked key or a last key is missing: %+v", o.Data.Members[:2])
	}
	for name, edit := range map[string]func(k *federation.Key){
		"usable":   func(k *federation.Key) { k.Revoked = false },
		"renamed":  func(k *federation.Key) { k.ID = "other" },
		"replaced": func(k *federation.Key) { k.Public = []byte("other") },
	} {
		d := root.Next(o.live, o.live.Issued(), o.live.Expires())
		keys := d.Members[0].Keys
		edit(&keys[slices.IndexFunc(keys, func(k federation.Key) bool { return k.Revoked })])
		if err := root.CheckRevocations(o.live.Data(), d); !errors.Is(err, root.ErrDraft) {
			t.Errorf("%s: %v", name, err)
		}
	}
	d := root.Next(o.live, o.live.Issued(), o.live.Expires())
	for i := range 14 { // the last one takes the place of the revoked encryption key
		o.check(errors.Join(root.Revoke(&d, bj, ""), rotate(&d, fmt.Sprint("key", i))))
	}
	o.check(errors.Join(root.Revoke(&d, bj, ""), root.CheckRevocations(o.live.Data(), d)))
	if err := rotate(&d, "last"); !errors.Is(err, root.ErrDraft) {
		t.Errorf("a 17th key: %v", err)
	}
}

// TestNewestOnTheBoard: the newest genuine version is found among older, forged and malformed records.
func TestNewestOnTheBoard(t *testing.T) {
	t.Parallel()
	o, board := newOffice(t), membus.New(1)
	for range 20 {
		o.publish(func(*federation.DirectoryData) error { return nil })
		o.check(root.Post(t.Context(), board, o.live))
	}
	o.Data.Version = 99
	forged, err := federation.SignDirectory(o.Data, o.Sealers[bj].Sign)
	o.check(errors.Join(err, board.Post(t.Context(), "a", forged), board.Post(t.Context(), "b", forged[:30])))
	d, err := root.Newest(t.Context(), board, o.Root, o.Roots())
	if err != nil || d.Version() != 21 || federation.PeekVersion(forged) != 99 || federation.PeekVersion(nil) != 0 {
		t.Errorf("%v, %v", d, err)
	}
}

// TestNewDatesAreDescribed: signers read whether new dates close a pair, open it or keep it open.
func TestNewDatesAreDescribed(t *testing.T) {
	t.Parallel()
	version := func(days string) federation.DirectoryData {
		d := federation.DirectoryData{Issued: time.Date(2026, 12, 26, 16, 0, 0, 0, time.UTC)} // the 27th in Beijing
		for _, code := range []federation.Region{bj, sh} {
			d.Members = append(d.Members, federation.Member{Code: code, State: federation.MemberOpen, Protocol: 5})
		}
		if from, until, listed := strings.Cut(days, "/"); listed {
			d.Pairs = []federation.Pair{{A: bj, B: sh, From: from, Until: until}}
		}
		return d
	}
	for _, c := range [][4]string{
		{"", "1970-01-02/2026-12-26", "CLOSES: its last day is 2026-12-26", "关闭"},
		{"", "1970-01-02/2026-12-27", "stays open until 2026-12-27, and then CLOSES", "之后关闭"},
		{"", "2027-06-01/", "CLOSES, and opens again only from 2027-06-01", "关闭"},
		{"2026-01-01/", "2027-06-01/2027-07-01", "CLOSES, and opens again only from 2027-06-01 to 2027-07-01", "关闭"},
		{"", "1970-01-02/", "stay open and get an entry (1)", "保持开通"},
		{"2026-01-01/2027-01-01", "2026-01-01/", "stays open from 2026-01-01, with no last day", "保持开通"},
		{"2026-01-01/2026-02-01", "2026-12-27/", "opens from 2026-12-27", "开通"},
		{"2026-01-01/2026-02-01", "2026-01-01/2026-03-01", "is closed: its last day is 2026-03-01", "已关闭"},
	} {
		text := fmt.Sprint(root.Changes(version(c[0]), version(c[1])))
		if !strings.Contains(text, c[2]) || !strings.Contains(text, c[3]) || strings.ContainsAny(text, "…%") {
			t.Errorf("%q: %s", c, text)
		}
	}
}
