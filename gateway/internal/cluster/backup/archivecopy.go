package backup

// This file stores and fetches single archives, for nodes that do not keep all of them on their own disks.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/lists"
	"gongji/internal/bilingual"
)

// listCopies returns the sizes of the copies of an archive. Nodes can write the same content with different bytes, and
// a restored region uses a name again.
func (t *Target) listCopies(ctx context.Context, name string) (map[string]int64, error) {
	key := archivesFolder + "/" + name
	sizes, err := t.store.listFiles(ctx, key+".", key+"/")
	maps.DeleteFunc(sizes, func(found string, _ int64) bool { return strings.HasSuffix(found, ".part") })
	return sizes, err
}

// FetchArchive offers take the copies of an archive, named as kind/name, until it accepts one. take must verify what
// write gives it. Errors: fs.ErrNotExist, those of take and of the store.
func (t *Target) FetchArchive(ctx context.Context, name string, take func(write func(io.Writer) error) error) error {
	return t.runDetached(ctx, func() error {
		sizes, err := t.listCopies(ctx, name)
		for _, key := range lists.Keys(sizes) {
			if err = take(func(out io.Writer) error { return t.store.getFile(ctx, key, out, sizes[key]) }); err == nil {
				return nil
			}
		}
		return fmt.Errorf("%s: %s: %w", t.address, name, cmp.Or(err, fs.ErrNotExist))
	})
}

// KeepArchive returns nil only after it has read a copy with the digest from the target. If the target has none, it
// first stores the file at source.
func (t *Target) KeepArchive(ctx context.Context, h ledger.History, name, digest, source string) error {
	verify := func(write func(io.Writer) error) error {
		found, wrong, err := t.identify(name, write)
		if err == nil && (wrong != nil || found.Digest != digest) {
			err = ErrDamaged
		}
		return err
	}
	if t.FetchArchive(ctx, name, verify) == nil { // The copy is of no use if its key is only in this node's memory.
		return t.keepKeys(ctx, h)
	}
	failed := t.runDetached(ctx, func() error {
		if err := t.claimHistory(ctx, h); err != nil {
			return err
		}
		f, err := describeFile(name, source, t.Hash)
		if err != nil || f.Digest != digest {
			return fmt.Errorf("%s: %w", source, cmp.Or(err, archive.ErrArchive))
		}
		j := &job{Target: t, m: new(Manifest)}
		if err = j.beginStoring(ctx); err != nil {
			return err
		}
		return j.storeFile(ctx, f, openLater(source))
	})
	if failed != nil {
		return failed
	}
	return t.FetchArchive(ctx, name, verify) // A corrupted encrypted copy hides the plaintext that storeFile has read.
}

// CheckSeparate returns an error if two targets are one bucket, or if one folder is or contains the other. Unlike the
// check of the configuration, it follows links and compares endpoints. The folders must exist.
func (t *Target) CheckSeparate(o *Target) error {
	shared := t.dir != "" && o.dir != "" && (IsInside(t.dir, o.dir) || IsInside(o.dir, t.dir))
	if first, ok := t.raw.(*bucket); ok {
		second, both := o.raw.(*bucket)
		shared = both && first.isSameBucket(second)
	}
	if shared {
		return bilingual.Errorf("%s and %s are the same store: change backup.second_target",
			"两个备份位置实为同一处：请修改 backup.second_target", t.address, o.address)
	}
	return nil
}

func (b *bucket) isSameBucket(o *bucket) bool {
	return b.name == o.name && strings.EqualFold(b.client.Get().EndpointURL().Host, o.client.Get().EndpointURL().Host)
}

// identify reads the archive that write produces. It returns what is wrong with the archive, and the error of write.
func (t *Target) identify(name string, write func(io.Writer) error) (archive.Identity, error, error) {
	in, out := io.Pipe()
	written := make(chan error, 1)
	go func() { written <- errors.Join(write(out), out.Close()) }()
	found, wrong := archive.Identify(name, in, t.Hash)
	_, _ = io.Copy(io.Discard, in) // a pipe that is closed without an error does not fail
	return found, wrong, <-written
}

// HasArchive reports whether the newest snapshot that this leader knows in the target has an archive.
func (s *Shipper) HasArchive(name string) bool {
	m := s.newest.Load()
	return m != nil && slices.ContainsFunc(m.Archives, func(f File) bool { return f.Name == name })
}
