package raftlog

// This file lets a program sign the files of a snapshot, and read them while its node runs.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path"

	"github.com/cockroachdb/pebble/v2/vfs"

	"gongji/consensus"
	"gongji/consensus/raftlog/internal/kv"
)

// ViewSnapshot calls view with this node's newest snapshot. A table is checked when view opens it, so an incremental
// backup reads only new tables. The other files are checked first. The snapshot is not removed meanwhile, but the log
// is truncated as usual. Errors: ErrNoBackup if the newest snapshot is not one that this node took itself, ErrSnapshot
// (also from Open), consensus.ErrNoLeader before raft runs, those of view.
func (n *Node) ViewSnapshot(ctx context.Context, view func(consensus.Snapshot) error) error {
	p, err := n.activeParts()
	if err != nil {
		return err
	}
	s := p.snapshots
	meta, err := s.newestMeta()
	if err != nil || meta.ID == "" || meta.Tar {
		return errors.Join(err, fmt.Errorf("%w that this node took itself", ErrNoBackup))
	}
	s.holdSnapshot(meta.ID)
	defer s.releaseSnapshot(meta.ID)
	dir := s.fs.PathJoin(s.dir, meta.ID)
	if err = checkSums(s.fs, dir, meta, func(int64) error { return ctx.Err() }); err != nil {
		return fmt.Errorf("%w: %w", ErrSnapshot, err)
	}
	files, err := listSnapshotFiles(ctx, s.fs, dir, meta.Tar)
	if err != nil {
		return err
	}
	for i, f := range files {
		if path.Ext(f.Name) != kv.TableSuffix {
			continue
		}
		files[i].Open = func() (io.ReadCloser, error) {
			if failed := kv.CheckTable(s.fs, s.fs.PathJoin(dir, f.Name)); failed != nil {
				return nil, fmt.Errorf("%w: %w", ErrSnapshot, failed)
			}
			return f.Open()
		}
	}
	return kv.ViewCheckpoint(s.fs, s.fs.PathJoin(dir, dbName), func(shown consensus.Snapshot) error {
		shown.Files = files
		return view(shown)
	})
}

// signSnapshot stores what Config.SignSnapshot returns for the finished files in a folder.
func (n *Node) signSnapshot(ctx context.Context, dir string, tar bool) error {
	if n.cfg.SignSnapshot == nil {
		return nil
	}
	files, err := listSnapshotFiles(ctx, n.cfg.FS, dir, tar)
	if err != nil {
		return err
	}
	signature := n.cfg.SignSnapshot(files)
	if len(signature) == 0 {
		return nil
	}
	return writeSynced(n.cfg.FS, n.cfg.FS.PathJoin(dir, consensus.SignatureName), signature)
}

// listSnapshotFiles returns the files of a snapshot without its signature. They cannot be read after ctx has ended.
func listSnapshotFiles(ctx context.Context, fs vfs.FS, dir string, tar bool) ([]consensus.SnapshotFile, error) {
	names := []string{snapMetaName, tarName}
	if !tar {
		inside, err := listDir(fs, fs.PathJoin(dir, dbName))
		if err != nil {
			return nil, err
		}
		names = names[:1]
		for _, name := range inside {
			names = append(names, path.Join(dbName, name))
		}
	}
	files := make([]consensus.SnapshotFile, 0, len(names))
	for _, name := range names {
		place := fs.PathJoin(dir, name)
		info, err := fs.Stat(place)
		if err != nil {
			return nil, fmt.Errorf("stat %s: %w", place, err)
		}
		files = append(files, consensus.SnapshotFile{
			Name: name, Size: info.Size(), Modified: info.ModTime(),
			Open: func() (io.ReadCloser, error) {
				f, failed := fs.Open(place)
				return stoppableReader{f, ctx.Err}, failed
			},
		})
	}
	return files, nil
}

// stoppableReader keeps a large file from delaying the end of a node.
type stoppableReader struct {
	io.ReadCloser

	stopped func() error
}

func (r stoppableReader) Read(p []byte) (int, error) {
	if err := r.stopped(); err != nil {
		return 0, err
	}
	return r.ReadCloser.Read(p)
}
