package upkeep

// This file starts the rotations of the data key. Package rotate carries them out.

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"time"

	"gongji/gateway/internal/cluster/rotate"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/formats/tlsca"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/internal/bilingual"
)

// rotateEvery gives every month a new data key.
const rotateEvery = 4 * week

// rotateAt is the time of day in Beijing at which a rotation starts. All nodes rewrite their state at its end.
const rotateAt = time.Hour

// nextRotation is at most rotateEvery after the last one.
func nextRotation(last time.Time) time.Time {
	return date.Of(last.Add(-rotateAt)).Start().Add(rotateEvery + rotateAt)
}

// isRotationDue needs a state without an active rotation. The state has only the newest rotation. If that was not a
// completed one of the data key, the month in the key's ID decides.
func isRotationDue(in *ledger.InForce, now time.Time) bool {
	switch last := &in.Keys.Rotation; {
	case in.Keys.Data == "", last.Stage == ledger.RotationCancelled && now.Sub(last.Ended) < day:
		return false
	case last.Stage == ledger.RotationDone && last.Use == ledger.KeyData:
		return !now.Before(nextRotation(last.Begun))
	}
	return !now.Before(nextRotation(in.Upkeep.Since)) &&
		!strings.Contains(in.Keys.Data, now.In(date.Beijing()).Format("-200601-"))
}

func (k *Keeper) rotateDataKey(ctx context.Context, _ bool) error {
	in := k.Ledger.InForce()
	if under, on := in.Keys.ActiveRotation(); on {
		return k.watchRotation(ctx, &under)
	}
	if err := k.resealIssuer(ctx, &in); err != nil || !isRotationDue(&in, k.Now()) {
		return err
	}
	if k.usesModule() { // no backup would have the key that encrypts all identities
		return waitFor("the data key is due: generate one in the key module, back it up, copy it to the other modules, "+
			"and run gateway keys rotation start data",
			"数据密钥应当轮换：请在密钥模块中生成新密钥，备份并复制到其他模块，然后执行 gateway keys rotation start data")
	}
	if err := k.AwaitDevices(ctx); err != nil {
		return err
	}
	if err := k.StartRotation(ctx, ledger.KeyData, rotate.Scheduler); !errors.Is(err, rotate.ErrUnderWay) {
		return err
	}
	return nil
}

// watchRotation returns what a rotation waits for, whoever has started it.
func (k *Keeper) watchRotation(ctx context.Context, under *ledger.RotationRecord) error {
	if under.Stage == ledger.RotationPreparing {
		all := k.survey(ctx)
		mayHave := func(h holder) bool { return h.Keys == nil || h.Keys.has(under.New, nil) }
		if len(all) > 0 && !k.usesModule() && !slices.ContainsFunc(all, mayHave) {
			return k.restartRotation(ctx, under)
		}
		if err := errors.Join(k.awaitVoters(all, under.New), k.AwaitKit(under.New)); err != nil {
			return err
		}
	}
	if now := k.Now(); min(now.Sub(under.Started), now.Sub(under.Moved)) > stalledAfter {
		return bilingual.Errorf("the rotation to %s makes no progress: see the audit event rotation_stalled",
			"向 %s 的轮换没有进展：请查看审计事件 rotation_stalled", under.New)
	}
	return nil
}

// restartRotation replaces a key that was lost before its use, with the node that generated it or in a restore.
func (k *Keeper) restartRotation(ctx context.Context, under *ledger.RotationRecord) error {
	if err := k.AwaitDevices(ctx); err != nil {
		return err
	}
	if err := k.propose(ctx, &ledger.StageRotation{Rotation: under.Number, Cancel: true}); err != nil {
		return err
	}
	k.Audit("rotation_cancelled", slog.Uint64("rotation", under.Number), slog.String("operator", rotate.Scheduler))
	return k.StartRotation(ctx, under.Use, under.Operator)
}

// resealIssuer encrypts the online CAs with the active data key, so that the old one can be destroyed.
func (k *Keeper) resealIssuer(ctx context.Context, in *ledger.InForce) error {
	old, key := in.Upkeep.Issuer, in.Keys.Data
	if len(old.Sealed) == 0 || key == "" || old.Key == key {
		return nil
	}
	issuer, err := tlsca.OpenIssuer(k.Ring, old.Key, old.Sealed)
	if err != nil {
		return err
	}
	sealed, err := issuer.Seal(k.Ring, key)
	if err != nil {
		return err
	}
	return k.propose(ctx, &access.ResealIssuer{Old: old.Sealed, Issuer: access.SealedSecret{Key: key, Sealed: sealed}})
}
