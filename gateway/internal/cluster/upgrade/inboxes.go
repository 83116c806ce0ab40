package upgrade

// This file keeps a region of 0.6.0 from upgrading while it still uses pair topics. This release does not read them, so
// the region's open holds would be cut off. At ledger.FormatServed, 0.6.0 can still run and make the change.

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/internal/bilingual"
)

// directoryWait is how long a node lets the leader find a newer directory, which may have come while all nodes stood.
const directoryWait = 5 * time.Second

// Excuse is kept in a node's data folder. It says that the data has been restored or is older than 0.6.0. Such data has
// no way back to 0.6.0, so it opens, and its messages wait for the inboxes.
type Excuse interface {
	AwaitsInboxes() bool
	AwaitInboxes() error
}

func listWithoutInbox(in *ledger.InForce) []federation.Region {
	if in.Directory == nil {
		return nil
	}
	return in.Directory.ListWithoutInbox(in.Self)
}

// isRecovering also covers a finished recovery that has yet to be compared with every peer that lacks an inbox.
func isRecovering(in *ledger.InForce) bool {
	h := &in.History
	isCutOff := func(peer federation.Region) bool { return !in.ByInbox(peer) && !h.IsUnsettled(peer) }
	return h.Stage != ledger.StageOpen || len(h.Unsettled) > 0 && !slices.ContainsFunc(in.Peers(), isCutOff)
}

// findPairTopics returns why this node must not start, according to its own state.
func (u *Upgrader) findPairTopics() error {
	in := u.Ledger.InForce()
	if u.hasStarted.Load() || in.Format != ledger.FormatServed || isRecovering(&in) {
		return nil
	}
	lacking := listWithoutInbox(&in)
	if len(lacking) == 0 || u.Excuse.AwaitsInboxes() {
		return nil
	}
	return bilingual.Errorf("this release connects only through inboxes, and the directory gives these regions none: "+
		"%[1]v. Start this node with 0.6.0 again, change over to inboxes, and then upgrade. This node has converted "+
		"nothing (see docs/operations/upgrade.md#change-over-to-inboxes)",
		"本版本只通过收件箱连接，而目录中以下统筹区没有收件箱：%[1]v。请用 0.6.0 重新启动本节点，切换到收件箱后再升级。"+
			"本节点尚未转换任何数据（见 docs/operations/upgrade.zh-CN.md#切换到收件箱）", lacking)
}

// checkInboxes returns why the node must stop. A node that has passed once keeps running, whatever the authority
// publishes later, because all nodes would otherwise stop together.
func (u *Upgrader) checkInboxes(ctx context.Context) error {
	if u.hasStarted.Load() {
		return nil
	}
	isCurrent := isOpen(u.Ledger) && u.catchUp(ctx)
	in := u.Ledger.InForce()
	isOld := in.Format < ledger.FormatServed || isRecovering(&in)
	if isOld && len(listWithoutInbox(&in)) > 0 {
		if err := u.Excuse.AwaitInboxes(); err != nil { // Older and restored data always opens.
			u.Logger.WarnContext(ctx, "failed to write a marker file", slog.String("error", err.Error()))
		}
	}
	switch err := u.findPairTopics(); {
	case !isCurrent:
	case err == nil:
		u.hasStarted.Store(true)
	case u.failingSince.IsZero():
		u.failingSince = time.Now()
	case time.Since(u.failingSince) >= directoryWait:
		return err
	}
	return nil
}

func (u *Upgrader) catchUp(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, readMax)
	defer cancel()
	return leader.CatchUp(ctx, u.Log) == nil
}
