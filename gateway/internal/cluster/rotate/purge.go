package rotate

// This file removes the records of replaced keys from this node's disk.

import (
	"context"
	"fmt"
	"log/slog"

	"gongji/gateway/internal/fsm/ledger"
)

// Folder is the node's data folder. A file in it records each purge, so that a restart neither skips nor repeats one.
type Folder interface {
	Has(name string) bool
	Write(name, text string) error // durably
}

// namePurge names the file for the active token and data keys. The evidence key leaves nothing to purge.
func (r *Rotator) namePurge(k *ledger.KeysRecord) string {
	return fmt.Sprintf("purged-%.8x", r.Vault.Hash([]byte(k.Token+" "+k.Data)))
}

// needsPurge reports whether the disk may still have records of a replaced key. The state describes only the newest
// rotation, so any earlier one counts as a replacement.
func (r *Rotator) needsPurge(k *ledger.KeysRecord) bool {
	last := &k.Rotation
	replaced := last.Number > 1 || last.Stage == ledger.RotationDone && last.Use != ledger.KeyEvidence
	return replaced && !r.Folder.Has(r.namePurge(k))
}

func (r *Rotator) purgeOldKeys(ctx context.Context, k *ledger.KeysRecord) error {
	if err := r.Forget(ctx); err != nil {
		return err
	}
	text := fmt.Sprintf("This node has purged the records of the keys before %s and %s.\n", k.Token, k.Data)
	if err := r.Folder.Write(r.namePurge(k), text); err != nil {
		return fmt.Errorf("rotate: record the purge: %w", err)
	}
	r.Audit("rotation_forgotten", slog.Uint64("rotation", k.Rotation.Number), slog.String("old", k.Rotation.Old))
	return nil
}
