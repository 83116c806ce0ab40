package raftlog

// This file keeps members that were restored to different states from forming a group. Raft would take them for
// replicas of one log, and would silently drop or mix entries.

import (
	"context"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"gongji/consensus/raftlog/internal/fault"
	"gongji/consensus/raftlog/internal/kv"
	"gongji/internal/bilingual"
)

// ErrRestoreDiffers means that no majority of the members was restored to the same state as this node.
var ErrRestoreDiffers = bilingual.Errorf("raftlog: the nodes were not restored to the same state: empty this node's "+
	"data directory, and restore it with the same --index, --practice and peers as the others",
	"各节点恢复到的状态不一致：请清空本节点的数据目录，并使用与其他节点相同的 --index、--practice 和 peers 重新恢复")

const (
	restorePointName   = "restored"
	restorePointMax    = 128
	restorePointFormat = "entry %d, state %x"
)

// termsPerEra divides raft's terms into eras. A restore begins the next era, and elections never reach it. So no entry
// of the old log has the term of an entry that follows the restore.
const termsPerEra = 1 << 32

// isOtherEra reports whether a restore separates a node from its caller. A node that is still in the first term has no
// log of its own, and may join any era.
func isOtherEra(own, caller uint64) bool { return own > 1 && own/termsPerEra != caller/termsPerEra }

// writeRestorePoint records the last entry that was restored, and a digest of state and members.
func writeRestorePoint(fs vfs.FS, dir string, m kv.Mark, members []byte) error {
	digest := sha256.Sum256(slices.Concat(m.Digest[:], members))
	point := fmt.Appendf(nil, restorePointFormat, m.Index-1, digest[:16])
	return replaceFile(fs, fs.PathJoin(dir, restorePointName), point)
}

// readRestorePoint returns nothing for a node that was never restored.
func (n *Node) readRestorePoint() ([]byte, error) {
	point, err := readLimited(n.cfg.FS, n.cfg.FS.PathJoin(n.cfg.Dir, restorePointName), restorePointMax)
	if fault.IsNotExist(err) {
		return nil, nil
	}
	return point, err
}

// awaitRestoredMajority returns when a majority of the members was restored as this node was, so at most one restored
// state ever runs. A node that has received an entry since its restore does not ask again.
func (n *Node) awaitRestoredMajority(ctx context.Context, p *nodeParts) error {
	own, err := n.readRestorePoint()
	if err != nil || !strings.HasPrefix(string(own), fmt.Sprintf("entry %d,", n.bootStatus.lastIndex-1)) {
		return err
	}
	others, logged := n.otherPeers(), ""
	needed := (len(others) + 1) / 2 // besides this node
	return retryUntilDone(ctx, func() (bool, error) {
		heard := askPeers(ctx, p.client, others, callRestorePoint, nil, func(id string, point []byte) ([2]string, error) {
			return [2]string{id, string(point)}, nil
		})
		same, different := 0, []string(nil)
		for _, h := range heard {
			if h[1] == string(own) {
				same++
			} else if h[1] != "" {
				different = append(different, h[0]+" has "+h[1])
			}
		}
		slices.Sort(different)
		found := fmt.Sprintf("this node has %s; %s", own, strings.Join(different, "; "))
		if len(others)-len(different) < needed {
			return false, fmt.Errorf("%w: %s", ErrRestoreDiffers, found)
		}
		if found != logged && len(different) > 0 {
			n.cfg.Logger.Error("other nodes were restored to a different state", slog.String("detail", found))
		} else if found != logged && same < needed {
			n.cfg.Logger.Info("waiting for a majority of the nodes to be restored", slog.String("detail", string(own)))
		}
		logged = found
		return same >= needed, nil
	})
}
