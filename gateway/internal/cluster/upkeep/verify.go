package upkeep

// This file verifies the backup and the key ring, and stores the audit log's checkpoints outside of the region's nodes.

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"gongji/crypto"
	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

const (
	verifyWithin  = day       // then the verification fails
	verifyAgain   = time.Hour // after the upkeep has begun, and after a failure
	verifyOverdue = week + 2*day
	problemMax    = 1 << 10 // bytes in the state
)

func (k *Keeper) isVerificationDue(u *access.UpkeepRecord) bool {
	switch v := &u.Verification; {
	case v.At.IsZero():
		return k.hasPassed(verifyAgain, u.Since)
	case v.Problem != "":
		return k.hasPassed(verifyAgain, v.At)
	default:
		return k.hasPassed(week, v.At)
	}
}

// isVerifier reports whether this node is the first follower that responds, or a leader without any.
func (k *Keeper) isVerifier(ctx context.Context) bool {
	lead, _ := k.Log.Leadership()
	followers := slices.DeleteFunc(k.survey(ctx), func(h holder) bool {
		return h.Keys == nil || !h.Voter || h.ID == lead.LeaderID
	})
	if len(followers) == 0 {
		return lead.Leader
	}
	return slices.MinFunc(followers, func(a, b holder) int { return strings.Compare(a.ID, b.ID) }).ID == k.Config.NodeID
}

func (k *Keeper) verifyBackup(ctx context.Context, _ bool) error {
	if k.Target == nil || !k.isVerificationDue(k.Ledger.InForce().Upkeep) {
		return nil
	}
	in, err := k.readNewest(ctx)
	if err != nil || !k.isVerificationDue(in.Upkeep) || !k.isVerifier(ctx) {
		return err
	}
	limited, cancel := context.WithTimeout(ctx, verifyWithin)
	defer cancel()
	note, result := &access.NoteVerification{}, auditlog.ResultDone
	if note.Backup, err = k.VerifyBackup(limited); ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		if away := errors.Join(err, k.checkHealth()); errors.Is(away, crypto.ErrAway) { // The backup may be intact.
			return away
		}
		text := err.Error()
		note.Problem, result = strings.ToValidUTF8(text[:min(len(text), problemMax)], ""), auditlog.ResultRefused
	}
	k.Audit("backup_verified", slog.String("object", note.Backup), slog.String("result", result))
	return k.propose(ctx, note)
}

// verifyRing runs at each start too, so it needs no record.
func (k *Keeper) verifyRing(context.Context, bool) error {
	if !k.hasPassed(week, k.ringVerified) {
		return nil
	}
	head, err := k.VerifyRing()
	if err != nil { // a key that has just arrived is in the journal, but may not have been read
		head, err = k.VerifyRing()
	}
	if err != nil {
		return err
	}
	if k.ringVerified = k.Now(); head != "" {
		k.Audit("keys_verified", slog.String("head", head))
	}
	return nil
}

func (k *Keeper) storeCheckpoint(ctx context.Context, _ bool) error {
	history := k.Ledger.InForce().History
	name := fmt.Sprintf("%s-g%d", date.Of(k.Now()), history.Generation)
	if k.Target == nil || name == k.checkpointed {
		return nil
	}
	newest, err := leader.ReadOwnState(k.Log, k.Ledger, func(v ledger.View) (*auditlog.Checkpoint, error) {
		var found *auditlog.Checkpoint
		head, failed := v.AuditHead()
		if failed == nil {
			failed = v.AuditCheckpoints(head.Checkpointed, func(p *auditlog.Checkpoint) bool {
				found = p
				return true
			})
		}
		return found, failed
	})
	if err != nil || newest == nil {
		return err
	}
	if err = k.awaitTarget(ctx, history); err == nil {
		err = k.Target.StoreCheckpoint(ctx, name, archive.EncodeCheckpoint(newest))
	}
	if err == nil {
		k.checkpointed = name
	}
	return err
}
