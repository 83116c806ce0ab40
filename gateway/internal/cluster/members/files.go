package members

// This file brings the archives to the members that lack them. What nodes confirm in the log does not do for that: it
// leaves out the files whose content has left the state, and those are the ones that can be lost.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"time"

	"gongji/consensus"
	"gongji/gateway/internal/fsm/leader"
)

const (
	partBytes  = consensus.AskMax / 4 // fits into an answer as base64, and holds up no other call for long
	pageNames  = partBytes / 32
	namesMax   = 1 << 20         // in a folder: a file every five minutes for ten years
	fileMax    = 64 << 30        // bytes; the largest archives have about one GB
	fetchPause = 5 * time.Second // after a failure, so that a damaged file is not copied without a pause
)

// Folder is a node's archives of one kind.
type Folder interface {
	ListFiles() ([]string, error) // sorted
	ReadPart(name string, offset, size int64) ([]byte, error)
	TakeFile(name string, write func(out io.Writer) error) error
}

type fileKey struct {
	folder int
	name   string
}

// holders says which members have each file.
type holders map[fileKey][]consensus.Member

// listLacking returns the files that others have and a member has not.
func (h holders) listLacking(id string) []fileKey {
	all := slices.SortedFunc(maps.Keys(h), func(a, b fileKey) int { return cmp.Compare(a.name, b.name) })
	return slices.DeleteFunc(all, func(f fileKey) bool { return findMember(h[f], id) != nil })
}

func listPage(f Folder, behind string) ([]string, error) {
	names, err := f.ListFiles()
	names = slices.DeleteFunc(names, func(name string) bool { return name <= behind })
	return names[:min(len(names), pageNames)], err
}

// findHolders lists the files of all members that are not away.
func (k *Keeper) findHolders(ctx context.Context, all []consensus.Member, states map[string]string) (holders, error) {
	found := holders{}
	for _, m := range all {
		if states[m.ID] == stateAway {
			continue
		}
		for folder := range k.Folders {
			if err := k.listFolder(ctx, m, folder, found); err != nil {
				return nil, waitFor("The archives of %s cannot be listed: %v. Repair or stop that node.",
					"无法列出 %s 的归档：%v。请修复或停止该节点。", m.ID, err)
			}
		}
	}
	return found, nil
}

func (k *Keeper) listFolder(ctx context.Context, m consensus.Member, folder int, into holders) error {
	q := request{Ask: askList, Folder: folder}
	for range namesMax / pageNames {
		a, err := k.askNode(ctx, m.Addr, q)
		for _, name := range a.Texts {
			f := fileKey{folder, name}
			into[f], q.Name = append(into[f], m), name
		}
		if err != nil || len(a.Texts) < pageNames {
			return err
		}
	}
	return fmt.Errorf("more than %d files", namesMax)
}

// checkArchives returns nil if some members have every file that any member has. Those that have not begin to copy.
func (k *Keeper) checkArchives(ctx context.Context, some []consensus.Member, states map[string]string) error {
	found, err := k.findHolders(ctx, k.Group.Members(), states)
	if err != nil {
		return err
	}
	for _, m := range some {
		lacking := found.listLacking(m.ID)
		if len(lacking) == 0 {
			continue
		}
		if _, failed := k.askNode(ctx, m.Addr, request{Ask: askFetch}); failed != nil {
			return waitFor("%s cannot copy archives: %v. Free up disk space, or put an intact copy into its folder.",
				"%s 无法复制归档：%v。请腾出空间，或将完好的副本放入其目录。", m.ID, failed)
		}
		err = waitFor("%s is copying archives: %d remaining.", "%s 正在复制归档：还剩 %d 个。", m.ID, len(lacking))
	}
	return err
}

// FetchFiles starts to copy the archives that this node lacks, and does not wait.
func (k *Keeper) FetchFiles() { k.startFetch() }

// startFetch has the missing files copied, and returns why that failed the last time.
func (k *Keeper) startFetch() string {
	select {
	case k.fetchWake <- struct{}{}:
	default:
	}
	k.mu.RLock()
	defer k.mu.RUnlock()
	return k.fetchError
}

func (k *Keeper) fetchWhenAsked(ctx context.Context) error {
	for {
		select {
		case <-k.fetchWake:
		case <-ctx.Done():
			return nil
		}
		failure := ""
		if err := k.fetchFiles(ctx); err != nil && ctx.Err() == nil {
			failure = err.Error()
		}
		k.mu.Lock()
		k.fetchError = failure
		k.mu.Unlock()
		if failure != "" {
			k.Logger.ErrorContext(ctx, "failed to copy archives from the other nodes", slog.String("error", failure))
			leader.Pause(ctx, fetchPause)
		}
	}
}

// fetchFiles copies what this node lacks. A file that fails does not hold up the others.
func (k *Keeper) fetchFiles(ctx context.Context) error {
	all := k.Group.Members()
	states := k.probeMembers(ctx, all)
	if own := states[k.Config.NodeID]; own == "" || own == stateAway {
		return nil // its own files would not be listed; the leader asks again
	}
	found, err := k.findHolders(ctx, all, states)
	for _, f := range found.listLacking(k.Config.NodeID) {
		if err = cmp.Or(err, k.fetchFile(ctx, f, found[f])); ctx.Err() != nil {
			break
		}
	}
	return err
}

// fetchFile copies a file from the first member that has it undamaged.
func (k *Keeper) fetchFile(ctx context.Context, f fileKey, from []consensus.Member) error {
	var failed error
	for _, m := range from {
		err := k.Folders[f.folder].TakeFile(f.name, func(out io.Writer) error { return k.copyParts(ctx, m.Addr, f, out) })
		if err == nil {
			return nil
		}
		failed = errors.Join(failed, fmt.Errorf("%s of %s: %w", f.name, m.ID, err))
	}
	return failed
}

func (k *Keeper) copyParts(ctx context.Context, addr string, f fileKey, out io.Writer) error {
	for q := (request{Ask: askPart, Folder: f.folder, Name: f.name}); q.Offset < fileMax; {
		a, err := k.askNode(ctx, addr, q)
		if err != nil || len(a.Data) == 0 {
			return err
		}
		if _, err = out.Write(a.Data); err != nil {
			return err
		}
		q.Offset += int64(len(a.Data))
	}
	return consensus.ErrTooLarge
}
