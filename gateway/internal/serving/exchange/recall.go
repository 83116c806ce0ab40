package exchange

// This file recalls the archived payments and holds for which messages wait in the state. The link has already
// acknowledged those messages, so an archive that cannot be read delays nothing else.

import (
	"context"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

// recallRetry is the wait before an archive is read again. A node may be copying it from another one meanwhile.
const recallRetry = 10 * time.Second

func (t *term) wakeRecalls() {
	select {
	case t.recalls <- struct{}{}:
	default:
	}
}

// recallWaiting runs when the term begins, when a message begins to wait, and again while any archive is unavailable.
func (t *term) recallWaiting(ctx context.Context) error {
	failing := map[string]time.Time{}
	for ctx.Err() == nil {
		keys, err := leader.ReadOwnState(t.s.Log, t.s.Ledger, func(v ledger.View) ([][]byte, error) {
			return v.ListWaiting(), nil
		})
		failing = t.recallAll(ctx, keys, failing)
		var retry <-chan time.Time
		if err != nil || len(failing) > 0 {
			retry = time.After(recallRetry)
		}
		select {
		case <-t.recalls:
		case <-retry:
		case <-ctx.Done():
		}
	}
	return nil
}

// recallAll returns the keys that still wait, with the time of their last attempt. The second failure raises an alarm.
func (t *term) recallAll(ctx context.Context, keys [][]byte, failed map[string]time.Time) map[string]time.Time {
	failing := map[string]time.Time{}
	for _, key := range keys {
		last, again := failed[string(key)]
		if again && time.Since(last) < recallRetry {
			failing[string(key)] = last
			continue
		}
		err := t.recallOne(ctx, key)
		if err == nil {
			continue
		}
		failing[string(key)] = time.Now()
		if id := string(key[1:]); again && code.Of(err) == code.ArchiveUnavailable {
			// If the alarm is not stored now, the next attempt raises it.
			_ = t.propose(ctx, &ledger.RaiseAlarm{What: ledger.AlarmArchiveNeeded, ID: id, Peer: ledger.RegionOfID(id)})
		}
	}
	return failing
}

// recallOne ends the wait for one record. Without a record, the messages get the responses for an unknown one.
func (t *term) recallOne(ctx context.Context, key []byte) error {
	found, err := leader.Recall(ctx, t.s.Log, t.s.Ledger, key)
	if found || err != nil && code.Of(err) != code.PaymentDeleted {
		return err
	}
	out, err := leader.Propose(ctx, t.s.Log, &ledger.Recall{Key: key})
	if err == nil && out.Code != "" {
		return code.Refuse(out.Code, "")
	}
	return err
}
