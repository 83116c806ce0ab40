package raftlog_test

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"gongji/consensus"
	"gongji/consensus/consensustest"
	"gongji/consensus/raftlog"
)

// namedMachine names its history with the command "set history NAME". After "set fault ID", that node's writes differ.
type namedMachine struct {
	consensustest.Machine

	id, name string
}

func (m *namedMachine) Apply(txn consensus.Txn, c consensus.Command) ([]byte, error) {
	if string(c.Data) == "set fault "+m.id {
		m.Salt = "different"
	}
	if name, ok := bytes.CutPrefix(c.Data, []byte("set history ")); ok {
		txn.Set([]byte("name of the history"), name)
		m.name = string(name)
	}
	return m.Machine.Apply(txn, c)
}

func (m *namedMachine) Reset(r consensus.Reader) error {
	name, _ := r.Get([]byte("name of the history"))
	m.name = string(name)
	return m.Machine.Reset(r)
}

func nameHistory(_ int, c *raftlog.Config) {
	m := &namedMachine{id: c.NodeID}
	c.StateMachine, c.History = m, func() string { return m.name }
}

func stopNode(t *testing.T, r *consensustest.Running, node int) {
	t.Helper()
	if err := r.Stop(node); err != nil {
		t.Fatal(err)
	}
}

// TestFolderOfAnotherHistory: it gets no entry and no vote, whether its log is shorter or longer, and also if it
// is too old to have a name. With an empty folder the node joins again.
func TestFolderOfAnotherHistory(t *testing.T) {
	for _, c := range []struct {
		first   string
		entries int
	}{{"set history old", 1}, {"set history old", 40}, {"set no name", 40}} {
		synctest.Test(t, func(t *testing.T) {
			old, g := newMemGroup(t, 3), newMemGroup(t, 3)
			old.with, g.with = nameHistory, nameHistory
			r := consensustest.Start(t, old.cluster())
			for range c.entries {
				r.Do(0, c.first)
			}
			r.Same()
			if err := nodeOf(t, r, 2).Snapshot(); err != nil {
				t.Fatal(err)
			}
			last := r.Log(2).Status().LastIndex
			r.StopAll()

			r = consensustest.Start(t, g.cluster())
			for range 12 {
				r.Do(0, "set history new")
			}
			r.Same()
			r.StopAll()
			g.setDisk(2, old.disk(2))
			r.Run(2)
			r.Run(0)
			time.Sleep(10 * time.Second) // these two would be a majority
			r.Run(1)
			r.Do(0, "set k v")
			time.Sleep(3 * time.Second)
			s, foreign := r.Log(2).Status(), nodeOf(t, r, 0).ForeignMembers()
			if s.LastIndex != last || s.Refused != raftlog.RefusedHistory || !slices.Equal(foreign, []string{"n3"}) {
				t.Fatalf("%v: the old log ended at %d: %+v, foreign %v", c, last, s, foreign)
			}
			stopNode(t, r, 2)
			g.setDisk(2, consensustest.NewCrashFS())
			r.Run(2)
			r.Do(2, "set k w")
			r.Same()
		})
	}
}

// TestMembersThatNameNoHistory: a member of an earlier release works with the others, and so does one that was away
// when the history got its name.
func TestMembersThatNameNoHistory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newMemGroup(t, 3)
		g.with = func(node int, c *raftlog.Config) {
			if nameHistory(node, c); node == 0 {
				c.History = nil
			}
		}
		r := consensustest.Start(t, g.cluster())
		r.Do(2, "set k v")
		time.Sleep(3 * time.Second)
		stopNode(t, r, 2)
		r.Do(0, "set history new")
		stopNode(t, r, 0)
		r.Run(2)
		r.Do(2, "set k w")
	})
}

// TestDivergedLeaderReports: before it stops, it tells the majority since when its results may be wrong.
func TestDivergedLeaderReports(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, reported := newMemGroup(t, 3), make(chan [2]time.Time, 1)
		var r *consensustest.Running
		g.with = func(node int, c *raftlog.Config) {
			nameHistory(node, c)
			c.OnDivergence = func(ctx context.Context, from, until time.Time) error {
				_, err := r.Log(node).Propose(ctx, []byte("set alarm "+c.NodeID))
				if err == nil {
					reported <- [2]time.Time{from, until}
				}
				return err
			}
		}
		r = consensustest.Start(t, g.cluster())
		odd := r.Leader()
		other, began := (odd+1)%3, time.Now()
		work := func() {
			for range consensus.DigestInterval {
				r.Do(other, "set k v")
			}
			time.Sleep(time.Second)
		}
		work()
		fault := time.Now()
		r.Do(odd, "set fault "+g.id(odd))
		work()
		if err := r.Ended(odd); !errors.Is(err, raftlog.ErrDiverged) || r.Get(other, "alarm") != g.id(odd) {
			t.Fatalf("it ended with %v, and the alarm is %q", err, r.Get(other, "alarm"))
		}
		if span := <-reported; span[0].Before(began) || span[0].After(fault) || span[1].Before(time.Now()) {
			t.Errorf("reported %v for a fault at %v", span, fault)
		}
	})
}

// TestDivergedNodeNeverServes: an elected node compares its state first, long before the regular comparison.
func TestDivergedNodeNeverServes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newMemGroup(t, 3)
		g.with = nameHistory
		r := consensustest.Start(t, g.cluster())
		first := r.Leader()
		odd := (first + 1) % 3
		r.Do(first, "set fault "+g.id(odd))
		time.Sleep(3 * time.Second)
		heir := nodeOf(t, r, first).Members()[odd]
		go func() { _ = nodeOf(t, r, first).PassLeadership(t.Context(), heir) }()
		r.Until("it stops", func() bool {
			if lead, _ := r.Log(odd).Leadership(); lead.Leader {
				t.Fatal("it serves")
			}
			return r.Stopped(odd)
		})
		if err := r.Ended(odd); !errors.Is(err, raftlog.ErrDiverged) {
			t.Error(err)
		}
		r.Do(first, "set k v")
	})
}
