package corerepair

// This file counts what a core system lacks, so that two operators can decide on a repair. It changes nothing.

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"gongji/consensus"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/internal/bilingual"
)

const examplesMax = 3

type comparison struct {
	*Repairer

	mu    sync.Mutex
	found ledger.RepairCore
}

// Compare returns the command that repairs the period since a time, with what the core system lacks. An error
// that operators can correct is a code.Refusal.
func (r *Repairer) Compare(ctx context.Context, since time.Time) (*ledger.RepairCore, error) {
	if err := r.check(ctx, since); err != nil {
		return nil, err
	}
	job := leader.BeginJob(r.Log, "comparison with the core system", "与核心系统比对")
	defer job.End()
	in := r.Ledger.InForce()
	since = in.CoreLoss.Extend(since)
	c := &comparison{Repairer: r, found: ledger.RepairCore{
		Since: since, Decided: in.CoreLoss.LastDecision(),
		IsAcrossYears: in.BenefitYear(since) != in.BenefitYear(r.Now()),
	}}
	p, err := r.readPeriod(ctx, job, since)
	if err != nil {
		return nil, err
	}
	if len(p.holds) > tasksMax {
		return nil, errTooMany
	}
	job.SetProgress(0, int64(len(p.holds)+len(p.wallets)+len(p.premiums)))
	for _, step := range []step{{p.holds, c.countHold}, {p.wallets, c.countWallet}, {p.premiums, c.countPremium}} {
		for page := range slices.Chunk(step.tasks, pageMax) {
			if err = cmp.Or(r.workOnPage(ctx, page, step.work), job.Yield(ctx, len(page))); err != nil {
				why := bilingual.Format("The comparison has failed. Check gateway status, and run the command again: %v",
					"比对失败。请检查 gateway status，然后重新执行命令：%v", err)
				return nil, code.RefuseWith(code.CoreUnavailable, "", why.EN, why.ZH)
			}
		}
	}
	return &c.found, nil
}

// check says why a region cannot be repaired now.
func (r *Repairer) check(ctx context.Context, since time.Time) error {
	if err := leader.Read(ctx, r.Log, func(consensus.Reader) error { return nil }); err != nil { // A follower catches up.
		return err
	}
	switch in := r.Ledger.InForce(); {
	case r.Core == nil || !r.Core.Capabilities().NativeHolds:
		return code.RefuseWith(code.NotSupported, "",
			"Only an external core system with native holds can be repaired, and not "+
				"one with take_at: capture. See \"Accept a core system that has lost data\" in the recovery guide.",
			"只有支持原生冻结的外部核心系统才能修复，take_at: capture 不在此列。请参阅恢复指南的“接受丢失了数据的核心系统”。")
	case in.History.InRecovery():
		return code.RefuseWith(code.RegionRecovering, "",
			"The gateway's own records are incomplete. Finish its recovery first.",
			"网关自身的记录尚不完整，请先完成恢复处理。")
	case in.CoreLoss.IsRepairing():
		return code.RefuseWith(code.WrongState, "",
			"A repair is running. See its progress with gateway status.",
			"修复正在进行，请用 gateway status 查看进度。")
	case since.After(r.Now()) || !since.After(in.ArchivedBefore):
		return code.RefuseWith(code.InvalidRequest, "",
			"Give the time of the backup. It must not be in the future, or so old "+
				"that its payments are archived.", "请填写备份的时间。它不能晚于当前时间，也不能早到当时的支付已经归档。")
	}
	return nil
}

func (c *comparison) countHold(ctx context.Context, t task) error {
	e, found, err := c.examine(ctx, t.id)
	if e == nil || err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	gap, all := e.compare(found), &c.found
	if e.isOlder(found, all.Since) && (all.Older.IsZero() || e.placedAt().Before(all.Older)) {
		all.Older = e.placedAt()
	}
	if !e.canRepeat(found, all.Since) {
		all.Unrepeatable.Add(gap.Amount())
		return nil
	}
	all.Holds.Add(gap.Hold)
	all.Captures.Add(gap.Capture)
	all.Releases.Add(gap.Release)
	all.Refunds.Add(gap.Refunds)
	if len(all.Examples) < examplesMax {
		amount := cmp.Or(gap.Capture, gap.Amount())
		all.Examples = append(all.Examples, ledger.LostMovement{Ref: e.ID, Amount: amount, At: e.changed})
	}
	return nil
}

func (c *comparison) countWallet(ctx context.Context, t task) error {
	w, err := c.examineWallet(ctx, t, c.readStatus)
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.found.Wallets.Add(max(w.lost, w.outdated))
	return nil
}

func (c *comparison) countPremium(ctx context.Context, t task) error {
	p, err := c.readPremium(t)
	if p == nil {
		return err
	}
	var isPaid bool
	err = c.retry(ctx, func(ctx context.Context) error {
		var failed error
		isPaid, failed = p.register.PremiumPaid(ctx, p.who, string(p.Purpose), p.Year)
		return failed
	})
	if isPaid || !isAnswer(err) {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.found.Premiums.Add(p.Amount)
	return nil
}
