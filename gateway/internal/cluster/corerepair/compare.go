package corerepair

// This file counts what a core system lacks, so that two operators can decide on a repair. It changes nothing.

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"gongji/consensus"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/internal/bilingual"
)

const (
	examplesMax = 3
	week        = 7 * 24 * time.Hour
)

type comparison struct {
	*Repairer

	mu           sync.Mutex
	found        ledger.RepairCore
	differsEarly bool // Something is missing from the period's first week or from before it.
}

// Compare returns the command that repairs the period since a time, with what the core system lacks. Without a time,
// it finds the period itself. An error that operators can correct is a code.Refusal.
func (r *Repairer) Compare(ctx context.Context, since time.Time) (*ledger.RepairCore, error) {
	if err := r.check(ctx, since); err != nil {
		return nil, err
	}
	job := leader.BeginJob(r.Log, "comparison with the core system", "与核心系统比对")
	defer job.End()
	in := r.Ledger.InForce()
	// Accounts may have been corrected by hand before an accepted loss, so only operators may go further back.
	earliest := ledger.Latest(in.CoreLoss.LastExcuse(), in.ArchivedBefore).Add(time.Millisecond)
	var err error
	if since.IsZero() {
		since, err = leader.FindInOwnState(r.Log, r.Ledger, findOldestAlarm, r.Now().Add(-2*week))
		since = ledger.Latest(extend(in.CoreLoss, since), earliest)
	} else {
		since = extend(in.CoreLoss, since)
		earliest = since
	}
	for err == nil {
		var c *comparison
		if c, err = r.comparePeriod(ctx, job, in, since); err == nil && (!c.differsEarly || !since.After(earliest)) {
			return &c.found, nil
		}
		// Doubling the period limits the repeated work to that of the last comparison.
		since = ledger.Latest(extend(in.CoreLoss, since.Add(-r.Now().Sub(since))), earliest)
	}
	return nil, err
}

// findOldestAlarm moves the start of a period back to the payments whose money is known to be missing.
func findOldestAlarm(v ledger.View, since time.Time) (time.Time, error) {
	const clockSlack = time.Hour // An ID has the time of the region that made it.
	prefix := state.Key(state.KeyAlarm, ledger.PartAlarm+state.JoinKey(ledger.AlarmCoreLacks))
	err := state.Each(v.State, prefix, func(a *ledger.AlarmRecord) bool {
		_, _, isBacking := ledger.ParseReserveRef(a.ID)
		if made := ledger.IDTime(a.ID).Add(-clockSlack); a.IsOpen() && !isBacking && made.Before(since) {
			since = made
		}
		return true
	})
	return since, err
}

// extend moves the start of a period back if the period includes an earlier repair. A backup from before that repair
// also lacks the older movements that it has repeated.
func extend(loss ledger.CoreLoss, since time.Time) time.Time {
	for _, r := range slices.Backward(loss.Repairs) {
		if !r.Ended.Before(since) && r.Since.Before(since) {
			since = r.Since
		}
	}
	return since
}

func (r *Repairer) comparePeriod(
	ctx context.Context, job *leader.Job, in ledger.InForce, since time.Time,
) (*comparison, error) {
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
	job.SetProgress(0, int64(len(p.holds)+len(p.wallets)+len(p.premiums)+len(p.returns)+len(p.orphans)))
	older := &comparison{Repairer: r, found: ledger.RepairCore{Since: since}} // This period's repair would not repeat it.
	for _, step := range []step{
		{p.holds, c.countHold},
		{p.wallets, c.countWallet},
		{p.orphans, c.countOrphan},
		{p.premiums, c.countPremium},
		{p.returns, c.countReturn},
		{p.olderWallets, older.countWallet},
		{p.olderPremiums, older.countPremium},
		{p.olderReturns, older.countReturn},
	} {
		for page := range slices.Chunk(step.tasks, pageMax) {
			if err = cmp.Or(r.workOnPage(ctx, page, step.work), job.Yield(ctx, len(page))); err != nil {
				return nil, describeFailure(err)
			}
		}
	}
	c.differsEarly = c.differsEarly || older.differsEarly
	return c, nil
}

// describeFailure is for a call to the core system. It returns nil for nil.
func describeFailure(err error) error {
	if err == nil {
		return nil
	}
	why := bilingual.Format("The comparison has failed. Check gateway status, and run the command again: %v",
		"比对失败。请检查 gateway status，然后重新执行命令：%v", err)
	return code.RefuseWith(code.CoreUnavailable, "", why.EN, why.ZH)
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
	case since.After(r.Now()) || !since.IsZero() && !since.After(in.ArchivedBefore):
		return code.RefuseWith(code.InvalidRequest, "",
			"The time must not be in the future, or so old that its payments are archived. Correct --since, or leave it out.",
			"该时间不能晚于当前时间，也不能早到当时的支付已经归档。请更正或去掉 --since。")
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
	c.differsEarly = c.differsEarly || e.mayBeOlder(found, all.Since.Add(week))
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
	c.add(&c.found.Wallets, t, max(w.lost, w.outdated))
	return nil
}

func (c *comparison) countPremium(ctx context.Context, t task) error {
	gap, err := c.findPremiumGap(ctx, t.id)
	c.add(&c.found.Premiums, t, gap.Amount())
	return err
}

func (c *comparison) countReturn(ctx context.Context, t task) error {
	back, err := leader.FindInOwnState(c.Log, c.Ledger, ledger.View.SuspenseReturn, t.id)
	if back == nil {
		return err
	}
	return c.retry(ctx, func(ctx context.Context) error {
		isMissing, failed := c.isReturnMissing(ctx, strings.TrimSuffix(t.id, ledger.ReleaseSuffix))
		if isMissing {
			c.add(&c.found.Refunds, t, back.Amount)
		}
		return failed
	})
}

func (c *comparison) add(sum *ledger.LostSum, t task, missing money.Amount) {
	c.mu.Lock()
	defer c.mu.Unlock()
	sum.Add(missing)
	c.differsEarly = c.differsEarly || missing > 0 && t.at.Before(c.found.Since.Add(week))
}
