package upgrade

// This file is the gate. While a node's own state is below ledger.FormatServed, the node serves nothing, and does only
// what an election needs. So no code outside the state machine needs to know an older format. The version never falls,
// so the gate never closes again.

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"gongji/consensus"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/lists"
	"gongji/internal/bilingual"
)

const (
	openEvery = 10 * time.Millisecond // how often a starting node checks the gate
	readMax   = time.Second
)

var errHold = bilingual.Errorf("upgrade.hold works only in a region that has reached effects version %d, and this "+
	"one is new or older: remove the setting. To keep a way back to an older release, make a backup with that "+
	"release first (see docs/operations/earlier-releases.md)",
	"upgrade.hold 仅适用于效果版本已达到 %d 的统筹区，而本统筹区为新建或版本更早：请删除该设置。如需保留回退到旧版的途径，请先用旧版备份",
	ledger.FormatServed)

func isOpen(l *ledger.Ledger) bool { return l.InForce().Format >= ledger.FormatServed }

// Await waits until the gate is open. It reports false if ctx ends first.
func (u *Upgrader) Await(ctx context.Context) bool {
	for !isOpen(u.Ledger) && ctx.Err() == nil {
		leader.Pause(ctx, openEvery)
	}
	return ctx.Err() == nil
}

// Read is log.Read behind the gate. A node that only lags passes, because it catches up before the check.
func Read(ctx context.Context, log consensus.Log, l *ledger.Ledger, view func(consensus.Reader) error) error {
	if isOpen(l) {
		return log.Read(ctx, view)
	}
	return log.Read(ctx, func(r consensus.Reader) error {
		if f, err := ledger.ReadFormat(r); f.Format < ledger.FormatServed {
			return cmp.Or(err, consensus.ErrNoLeader)
		}
		return view(r)
	})
}

// passes reports whether a command may be proposed. A login always may, because an operator must be able to see why
// the node waits, and to confirm the clock without which the leader cannot propose the upgrade.
func passes(l *ledger.Ledger, command []byte) bool { return isOpen(l) || ledger.IsLogin(command) }

// checkStart returns why the node must stop instead of waiting at the gate.
func (u *Upgrader) checkStart(ctx context.Context, announced map[string]int) error {
	if isOpen(u.Ledger) {
		return nil
	}
	var older []string
	for _, id := range lists.Keys(announced) {
		if version := announced[id]; version > 0 && version < ledger.FormatServed {
			older = append(older, id)
		}
	}
	if len(older) == 0 && !u.Config.Hold || !u.isRegionOlder(ctx) {
		return nil
	}
	if len(older) > 0 {
		return bilingual.Errorf("these nodes still run a release before 0.6.0, or keep its data format with "+
			"upgrade.hold: %[1]s. Such a region cannot upgrade node by node: stop all nodes, install this release on "+
			"each, and then start them. This node has converted nothing, so its previous release can run again "+
			"(see docs/operations/earlier-releases.md)",
			"以下节点仍在运行 0.6.0 之前的版本，或以 upgrade.hold 保持旧的数据格式：%[1]s。这样的统筹区不能逐个节点升级："+
				"请停止全部节点，逐一安装本版本后再全部启动。本节点尚未转换任何数据，可以重新运行原版本",
			strings.Join(older, ", "))
	}
	return errHold
}

// isRegionOlder asks the leader, because this node and the other members may not have replayed the upgrade yet.
func (u *Upgrader) isRegionOlder(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, readMax)
	defer cancel()
	format, err := leader.ReadState(ctx, u.Log, u.Ledger, ledger.View.Format)
	return err == nil && format < ledger.FormatServed
}

// ListReasons returns why the gate is closed, or why the node is about to stop.
func (u *Upgrader) ListReasons() []string {
	if err := u.findPairTopics(); err != nil {
		return []string{err.Error()}
	}
	switch waiting := u.nameWaiting(); {
	case isOpen(u.Ledger):
		return nil
	case waiting == "":
		return []string{"the leader has not activated the data format yet / 主节点尚未启用数据格式"}
	default:
		return []string{fmt.Sprintf("a new region, or one with data from before 0.6.0, begins only when all its members "+
			"respond: start %[1]s with this release and without upgrade.hold, or list a member that is permanently lost "+
			"in upgrade.without / "+
			"新建的统筹区或存有 0.6.0 之前数据的统筹区须等全部成员响应后才开始服务：请以本版本启动 %[1]s 且不设 upgrade.hold；永久丢失的成员请列入 upgrade.without",
			waiting)}
	}
}
