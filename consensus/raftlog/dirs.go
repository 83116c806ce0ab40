package raftlog

import (
	"errors"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// dirs are the folders of a node:
//
//	LOCK                   one process at a time
//	state/damaged          exists while the state has to be checked for damage (staterepair.go)
//	rejoining              exists while the node does not vote (rejoin.go)
//	moved, members         addresses of members beside the log (addresses.go)
//	restored               to what the node was restored (restorepoint.go)
//	wal/                   raft's log and its metadata
//	wal.new/               the repaired log while it is written; removed after a crash
//	wal.ready/             the repaired log, about to replace wal/
//	state/live/            the Pebble that is open
//	state/incoming/        a snapshot being unpacked; removed after a crash
//	state/ready/           a snapshot unpacked and synced, about to replace state/live/
//	state/checkpoints/ID/  a snapshot: meta.json, and db/ (a checkpoint) or state.tar (received)
//	state/checkpoints/ID.tmp, cut-N   snapshots being made; removed after a crash
type dirs struct {
	root, wal, walNew, walReady, state, live, incoming, ready, checkpoints, damageNote string
}

func newDirs(fs vfs.FS, root string) dirs {
	state := fs.PathJoin(root, "state")
	return dirs{
		root: root, wal: fs.PathJoin(root, "wal"), walNew: fs.PathJoin(root, "wal.new"),
		walReady: fs.PathJoin(root, "wal.ready"), state: state,
		live: fs.PathJoin(state, "live"), incoming: fs.PathJoin(state, "incoming"),
		ready: fs.PathJoin(state, "ready"), checkpoints: fs.PathJoin(state, "checkpoints"),
		damageNote: fs.PathJoin(state, "damaged"),
	}
}

const (
	tmpSuffix        = ".tmp"
	checkpointPrefix = "cut-"
)

// prepareFolders makes the folders, and completes or removes what a crash left unfinished.
func (d dirs) prepareFolders(fs vfs.FS) error {
	for _, dir := range []string{d.root, d.wal, d.state, d.checkpoints} {
		if err := makeDir(fs, dir); err != nil {
			return err
		}
	}
	if err := errors.Join(d.finishLogSwap(fs), d.finishStateSwap(fs)); err != nil {
		return err
	}
	names, err := listDir(fs, d.checkpoints)
	if err != nil {
		return err
	}
	for _, name := range names {
		if isUnfinished(name) {
			if err := removeTree(fs, fs.PathJoin(d.checkpoints, name)); err != nil {
				return err
			}
		}
	}
	return nil
}

// finishLogSwap replaces the damaged log by the repaired one, if that is ready.
func (d dirs) finishLogSwap(fs vfs.FS) error { return finishSwap(fs, d.walReady, d.wal, d.walNew) }

// finishStateSwap replaces the live state by the ready one, if there is one.
func (d dirs) finishStateSwap(fs vfs.FS) error { return finishSwap(fs, d.ready, d.live, d.incoming) }

// finishSwap replaces a folder by the one that is ready, if there is one, and removes an unfinished one. After a crash
// at any point the next start runs it again: the ready folder exists until the rename is durable.
func finishSwap(fs vfs.FS, ready, live, unfinished string) error {
	there, err := pathExists(fs, ready)
	if err != nil {
		return err
	}
	if there {
		if err = removeTree(fs, live); err != nil {
			return err
		}
		if err = moveDir(fs, ready, live); err != nil {
			return err
		}
	}
	return removeTree(fs, unfinished)
}
