package machine

// This file brings a state to the newest data format, page by page, while payments go on.

import (
	"errors"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/apply/closing"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/payer"
	"gongji/gateway/internal/fsm/apply/people"
	"gongji/gateway/internal/fsm/apply/visit"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

func registerPlatform(x *journal.Tx, now time.Time, c *access.RegisterPlatform) state.Outcome {
	c.KeepsFor = x.MaskNewFlag(c.KeepsFor)
	if d := c.Platform.National; d != nil && x.ReplaysBefore(ledger.FormatWallet) {
		d.Switches = nil // The releases of those formats did not see them.
	}
	return x.RegisterPlatform(now, c)
}

func putOperator(x *journal.Tx, now time.Time, c *access.PutOperator) state.Outcome {
	return x.PutOperator(now, c, !x.ReplaysBefore(ledger.FormatOwnCard))
}

// upgradeFormat goes through the requests, since only they say which platform has made a grant.
func upgradeFormat(x *journal.Tx, _ time.Time, c *ledger.Upgrade) state.Outcome {
	f, err := ledger.ReadFormat(x.Txn)
	if err = errors.Join(err, ledger.CheckFormat(c.Format)); err != nil {
		x.Fail(err)
		return state.Outcome{}
	}
	if c.Format < ledger.FormatNotices {
		return state.Refuse(code.InvalidRequest)
	}
	if f.Done && f.Format >= c.Format {
		isDone := convertForRoutine(x) && visit.RegisterOldPremiums(x) && convertKeys(x) && convertDebts(x)
		return state.Outcome{Replay: isDone}
	}
	prepareFormats(x, f.Format, c.Format)
	f.Format = max(f.Format, c.Format)
	x.Format, x.InForceChanged = f.Format, true
	if !x.ReplaysBefore(ledger.FormatHistory) {
		x.Layout = max(x.Layout, state.LayoutMixed)
	}
	x.BeginFeed()
	if !f.Done {
		keys := state.Keys(x.Txn, []byte{state.KeyRequest}, f.After, ledger.PageMax)
		for _, key := range keys {
			if r := x.Requests.Get(key); r != nil {
				convertResult(x, state.SplitKey([]byte(key))[0], r)
			}
			f.After = key
		}
		f.Done = len(keys) < ledger.PageMax && closing.CountOldMovements(x)
	}
	x.Store(state.KeyMeta, ledger.MetaFormat, &f)
	isDone := convertForRoutine(x) && visit.RegisterOldPremiums(x) && f.Done && convertKeys(x) && convertDebts(x)
	return state.Outcome{Replay: isDone}
}

// prepareFormats runs the first step of each format that an upgrade reaches.
func prepareFormats(x *journal.Tx, from, to int) {
	reaches := func(format int) bool { return from < format && to >= format }
	if reaches(ledger.FormatInbox) {
		closing.IndexOpenDays(x)
	}
	if reaches(ledger.FormatRoutine) {
		x.RestartGrouping()
	}
	if reaches(ledger.FormatCenter) {
		closing.AwaitFirstList(x)
	}
	if reaches(ledger.FormatCorrections) {
		x.PacesEnds = true
		x.ReloadDeadlines()
	}
	if reaches(ledger.FormatBills) && len(x.ListKeys([]byte{state.KeyGrant}, 1)) > 0 {
		payer.ChangeCoreLoss(x, func(loss *ledger.CoreLoss) { loss.Changed = x.Now })
	}
	if reaches(ledger.FormatResults) {
		x.Store(state.KeyMeta, ledger.MetaDebts, &ledger.FormatRecord{Format: ledger.FormatResults})
		payer.ReportLostPayouts(x)
		people.EndInterimShares(x)
	}
}

// convertDebts looks at no more than PageMax alarms about failed refunds, and reports whether none is left.
func convertDebts(x *journal.Tx) bool {
	f := state.Load[ledger.FormatRecord](x.State, state.KeyMeta, ledger.MetaDebts)
	if f == nil {
		return true
	}
	alarms := keysUnder(state.KeyAlarm, ledger.PartAlarm+state.JoinKey(ledger.AlarmRefundFailed), payer.ConvertDebt)
	alarms.lo = max(alarms.lo, f.After+"\x00")
	if convertRange(x, alarms, ledger.PageMax, f) == ledger.PageMax {
		x.Store(state.KeyMeta, ledger.MetaDebts, f)
		return false
	}
	x.Remove(state.KeyMeta, ledger.MetaDebts)
	return true
}

// convertResult converts what a request has made or changed. A second time it changes nothing.
func convertResult(x *journal.Tx, platform string, r *ledger.RequestRecord) {
	switch r.Result {
	case ledger.RequestResultPayment:
		if p := x.Payments.Get(r.ID); p != nil && p.Listing == nil {
			x.ListPayment(p)
			x.Payments.Put(p.ID, p)
		}
	case ledger.RequestResultRefund:
		if made, p := x.Refunds.Get(r.ID), x.Payments.Get(ledger.PaymentOfRefund(r.ID)); made != nil && p != nil {
			x.ListRefund(p, made)
		}
	case ledger.RequestResultGrant:
		if g := x.Grants.Get(r.ID); g != nil && g.CreatedAt.Equal(r.At) {
			g.Platform = platform
			x.Grants.Put(g.ID, g)
		}
	}
}
