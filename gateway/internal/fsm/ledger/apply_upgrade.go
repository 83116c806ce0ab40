package ledger

// This file brings a state to the newest data format, page by page, while payments go on.

import (
	"errors"
	"fmt"
	"time"

	"gongji/consensus"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/state"
)

const metaFormat = "format"

// readFormat refuses a state that a newer program has upgraded.
func readFormat(r consensus.Reader) (FormatRecord, error) {
	f, err := state.Value[FormatRecord](r, state.KeyMeta, metaFormat)
	return f, errors.Join(err, checkFormat(f.Format))
}

func checkFormat(format int) error {
	if format <= FormatNewest {
		return nil
	}
	return fmt.Errorf("ledger: the region uses data format %d, but this program supports formats only up to %d: start "+
		"the newer version (本统筹区的数据格式高于本程序所支持的版本，请使用新版程序)", format, FormatNewest)
}

// FindFormat returns the data format that an encoded command needs; 0 if any will do.
func FindFormat(command []byte) (int, error) {
	kind, err := commands.ReadKind(command)
	if err != nil {
		return 0, err
	}
	if _, wraps := kind.Empty().(*access.OperatorCommand); !wraps {
		return kind.Format, nil
	}
	c, err := commands.Decode(command)
	if wrapper, ok := c.(*access.OperatorCommand); ok {
		return FindFormat(wrapper.Command)
	}
	return 0, err
}

// maskNewFlag ignores a field that nodes of the first format do not see, as long as there may be one.
func (x *tx) maskNewFlag(set bool) bool { return set && x.Format >= FormatNotices }

func (x *tx) registerPlatform(now time.Time, c *access.RegisterPlatform) state.Outcome {
	c.KeepsFor = x.maskNewFlag(c.KeepsFor)
	if d := c.Platform.National; d != nil && x.Format < FormatWallet {
		d.Switches = nil // An older node does not see them.
	}
	return x.RegisterPlatform(now, c)
}

// Format returns the data format that commands write; 0 before the first Upgrade.
func (v View) Format() (int, error) {
	f, err := readFormat(v.State)
	return f.Format, err
}

// IsUpgraded reports whether all records of the first format are converted.
func (v View) IsUpgraded() (bool, error) {
	f, err := readFormat(v.State)
	return f.Done, err
}

// upgradeFormat goes through the requests, since only they say which platform has made a grant.
func (x *tx) upgradeFormat(_ time.Time, c *Upgrade) state.Outcome {
	f, err := readFormat(x.Txn)
	if err = errors.Join(err, checkFormat(c.Format)); err != nil {
		x.Fail(err)
		return state.Outcome{}
	}
	if c.Format < FormatNotices {
		return state.Refuse(code.InvalidRequest)
	}
	if f.Done && f.Format >= c.Format {
		return state.Outcome{Replay: x.convertForRoutine() && x.registerOldPremiums() && x.convertKeys()}
	}
	if f.Format < FormatInbox && c.Format >= FormatInbox {
		x.indexOpenDays()
	}
	if f.Format < FormatRoutine && c.Format >= FormatRoutine {
		x.restartGrouping()
	}
	f.Format = max(f.Format, c.Format)
	x.Format, x.inForceChanged = f.Format, true
	if x.Format >= FormatHistory {
		x.Layout = max(x.Layout, state.LayoutMixed)
	}
	x.beginFeed()
	if !f.Done {
		keys := state.Keys(x.Txn, []byte{state.KeyRequest}, f.After, PageMax)
		for _, key := range keys {
			if r := x.requests.Get(key); r != nil {
				x.convertResult(state.SplitKey([]byte(key))[0], r)
			}
			f.After = key
		}
		f.Done = len(keys) < PageMax && x.countOldMovements()
	}
	x.Store(state.KeyMeta, metaFormat, &f)
	return state.Outcome{Replay: x.convertForRoutine() && x.registerOldPremiums() && f.Done && x.convertKeys()}
}

// convertResult converts what a request has made or changed. A second time it changes nothing.
func (x *tx) convertResult(platform string, r *RequestRecord) {
	switch r.Result {
	case RequestResultPayment:
		if p := x.payments.Get(r.ID); p != nil && p.Listing == nil {
			x.listPayment(p)
			x.payments.Put(p.ID, p)
		}
	case RequestResultRefund:
		if made, p := x.refunds.Get(r.ID), x.payments.Get(paymentOfRefund(r.ID)); made != nil && p != nil {
			x.listRefund(p, made)
		}
	case RequestResultGrant:
		if g := x.grants.Get(r.ID); g != nil && g.CreatedAt.Equal(r.At) {
			g.Platform = platform
			x.grants.Put(g.ID, g)
		}
	}
}
