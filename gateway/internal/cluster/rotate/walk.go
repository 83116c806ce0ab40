package rotate

// This file is the leader's part of a rotation once the new key is in force: it makes anew what the old key made.

import (
	"context"
	"errors"
	"fmt"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

// walkRecords goes through the records until the next look.
func (r *Rotator) walkRecords(ctx context.Context, under *ledger.RotationRecord) error {
	job := leader.BeginJob(r.Log, "key rotation", "密钥轮换")
	defer job.End()
	job.Rate = r.Timing.Rate
	job.SetProgress(under.Seen, 0)
	for began := time.Now(); time.Since(began) < r.Timing.Look && ctx.Err() == nil; {
		c, err := r.makePage(int(float64(r.Timing.Rate) * r.Timing.Look.Seconds()))
		if err != nil || c == nil {
			r.pageError = err
			return err
		}
		o, err := leader.Propose(ctx, r.Log, c)
		if err != nil {
			return err
		}
		if o.Code == code.WrongState {
			return nil // another leader was faster: the next look sees where the walk stands
		}
		r.Metrics.records.WithLabelValues(c.Step.String()).Add(float64(len(c.Tokens) + len(c.Sealed)))
		_ = job.Yield(ctx, max(int(c.Seen), 1)) // The loop checks the context.
	}
	return nil
}

// makePage makes the command of the next page; nil when all records are done.
func (r *Rotator) makePage(limit int) (*ledger.RotatePage, error) {
	var k ledger.KeysRecord
	page, err := leader.ReadOwnState(r.Log, r.Ledger, func(v ledger.View) (ledger.WalkPage, error) {
		var err error
		if k, err = v.Keys(); err != nil || k.Rotation.Stage != ledger.RotationMoving {
			return ledger.WalkPage{}, err
		}
		return v.WalkPage(&k, limit)
	})
	if err != nil || k.Rotation.Stage != ledger.RotationMoving {
		return nil, err
	}
	under := &k.Rotation
	c := &ledger.RotatePage{
		Rotation: under.Number, Step: under.Step, After: under.After, Next: page.Next, Last: page.Last, Seen: page.Seen,
	}
	c.Tokens = make([]ledger.TokenReplacement, len(page.Tokens))
	c.Sealed = make([]ledger.SealReplacement, len(page.Sealed))
	err = r.Vault.ForEach(len(page.Tokens), func(n int) error {
		var failed error
		c.Tokens[n], failed = r.moveToken(under, &page.Tokens[n])
		return failed
	})
	if err != nil {
		return nil, err
	}
	return c, r.Vault.ForEach(len(page.Sealed), func(n int) error {
		i := &page.Sealed[n]
		who, failed := r.Vault.Open(i.Sealed)
		if failed != nil {
			return fmt.Errorf("rotate: a person of the %s: %w", under.Step, failed)
		}
		fresh, failed := r.Vault.SealUnder(under.New, who)
		c.Sealed[n] = ledger.SealReplacement{Key: i.Key, Place: i.Place, Old: r.Vault.Hash(i.Sealed), New: fresh}
		return failed
	})
}

// errUnsealed: the persons of the index have no record. It is a fault of the state.
var errUnsealed = errors.New("rotate: a person of the index has no record")

// moveToken makes a person's tokens under the new key. The old token must belong to the same identity: otherwise a
// record with another person's sealed identity would take over that person's token.
func (r *Rotator) moveToken(under *ledger.RotationRecord, i *ledger.TokenItem) (ledger.TokenReplacement, error) {
	none := ledger.TokenReplacement{}
	if len(i.Sealed) == 0 {
		return none, errUnsealed
	}
	who, err := r.Vault.Open(i.Sealed)
	if err != nil {
		return none, fmt.Errorf("rotate: person %s: %w", i.Person, err)
	}
	fresh, err := r.Vault.ReplaceToken(who, ledger.PersonToken{Key: under.Old, Token: i.Token}, under.New)
	if err != nil {
		return none, fmt.Errorf("rotate: person %s: %w", i.Person, err)
	}
	return ledger.TokenReplacement{Old: i.Token, New: fresh.Token, Name: fresh.Name}, nil
}
