//go:build integration

package raftlog_test

// This file has the tests that put one fault at every possible place, one place after the other.

import (
	"bytes"
	"errors"
	"strconv"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"gongji/consensus/consensustest"
	"gongji/consensus/raftlog"
)

// TestEveryFlipOfALog: whichever bit of a log's files is flipped before the log is opened, every entry is
// there or known to be lost, and when the lost ones are fetched again the log is as it was.
func TestEveryFlipOfALog(t *testing.T) {
	fs := vfs.NewMem()
	log, done, err := raftlog.OpenLogOn(fs, "node/wal", 64<<10)
	if err != nil {
		t.Fatal(err)
	}
	const entries = 40
	var logs []*raft.Log
	for i := range uint64(entries) {
		data := bytes.Repeat([]byte{byte(i + 1)}, 3000+int(i%7)*11) // three files
		logs = append(logs, &raft.Log{Index: i + 1, Term: 1 + i/10, Type: raft.LogCommand, Data: data})
	}
	for i := 0; i < entries; i += 4 {
		if err = log.StoreLogs(logs[i : i+4]); err != nil {
			t.Fatal(err)
		}
	}
	if err = log.SetUint64([]byte("CurrentTerm"), 4); err != nil {
		t.Fatal(err)
	}
	done()
	names, err := fs.List("node/wal")
	if err != nil || len(names) < 4 {
		t.Fatalf("files %v, %v", names, err)
	}
	flips := 0
	for _, name := range names {
		path := fs.PathJoin("node/wal", name)
		size := fileSize(t, fs, path)
		for at := range size {
			if at > 96 && at%1511 > 9 && at < size-96 { // the middle of contents is all alike
				continue
			}
			flips++
			flipBits(t, fs, path, at, 1<<(at%8))
			lost, err := raftlog.RepairLogOn(fs, "node", 64<<10, logs)
			if err != nil {
				t.Fatalf("%s byte %d: %v", name, at, err)
			}
			if lost > 4 {
				t.Errorf("%s byte %d: %d entries were lost", name, at, lost)
			}
			flipBits(t, fs, path, at, 1<<(at%8))
		}
	}
	t.Log(flips, "flips")
}

// TestNoRoomAtEachStep: the writes of a first start, a snapshot and a second start break off halfway for want of room.
// It takes real time, since Pebble holds a mutex during some of them.
func TestNoRoomAtEachStep(t *testing.T) {
	g, disks := newTightGroup(t, 1, 1e10)
	g.tune, disks[0].flickers = nil, true
	r := consensustest.Start(t, g.cluster())
	for i := range 3 {
		if got := r.Do(r.Leader(), "once "+strconv.Itoa(i)+" n 1"); got != strconv.Itoa(i+1) {
			t.Fatalf("after start %d: n is %s", i+1, got)
		}
		if err := errors.Join(nodeOf(t, r, 0).Snapshot(), r.Stop(0)); err != nil {
			t.Fatal(err)
		}
		r.Run(0)
	}
	r.Leader()
}
