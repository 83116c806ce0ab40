package backup

// This file keeps a target for one history of one region, and makes it a fence against replaced nodes.

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"

	"gongji/adapters"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/lists"
	"gongji/internal/bilingual"
)

// Reasons why nothing is written to a target.
var (
	ErrOtherHistory = bilingual.Errorf("the target contains backups of another history, for example from before the "+
		"nodes lost their data: restore the region from it (gateway restore), or use a new target for a new region",
		"备份位置保存的是另一段历史（如节点丢失数据之前）的备份：请用 gateway restore 恢复，或为新统筹区使用新的位置")

	ErrSuperseded = bilingual.Errorf("the region was restored on other nodes, which replace these: stop these nodes",
		"本统筹区已在其他节点上恢复，这些节点已被取代：请停止这些节点")

	ErrRestored = bilingual.Errorf(
		"a restored region can be backed up only after gateway recovery begin, and a practice restore is never backed up",
		"恢复后的统筹区须先执行 gateway recovery begin 才能备份；演练恢复不做备份")
)

// generationPattern matches the file that records a generation. Its name says everything, and it is never removed.
var generationPattern = regexp.MustCompile(`^` + generationsFolder + `/(\d{20})-((?:[0-9a-f]{2})+)$`)

var _ adapters.Fence = (*Target)(nil)

// listGenerations returns the recorded generations, the highest last.
func (t *Target) listGenerations(ctx context.Context) ([]adapters.Generation, error) {
	sizes, err := t.listFolder(ctx, generationsFolder)
	var all []adapters.Generation
	for _, key := range lists.Keys(sizes) {
		parts := generationPattern.FindStringSubmatch(key)
		if parts == nil {
			continue
		}
		number, _ := strconv.ParseUint(parts[1], 10, 64) // too large a number becomes the highest
		history, _ := hex.DecodeString(parts[2])         // the pattern has checked it
		all = append(all, adapters.Generation{History: string(history), Number: number})
	}
	return all, err
}

// Generation returns the highest generation that the target has recorded, or the zero value.
func (t *Target) Generation(ctx context.Context) (adapters.Generation, error) {
	return callDetached(ctx, t, func() (adapters.Generation, error) {
		all, err := t.listGenerations(ctx)
		if err != nil || len(all) == 0 {
			return adapters.Generation{}, err
		}
		return all[len(all)-1], nil
	})
}

// RaiseGeneration records a generation. A lower number has no effect. Another history is refused with an
// *adapters.RefusedError that is also ErrOtherHistory.
func (t *Target) RaiseGeneration(ctx context.Context, g adapters.Generation) error {
	if g.History == "" || len(g.History) > adapters.RefMax {
		return &adapters.RefusedError{Reason: adapters.ReasonInvalid}
	}
	err := t.runDetached(ctx, func() error { return t.claimTarget(ctx, g) })
	switch {
	case errors.Is(err, ErrSuperseded):
		return nil
	case errors.Is(err, ErrOtherHistory):
		return fmt.Errorf("%w: %w", &adapters.RefusedError{Reason: adapters.ReasonConflict}, err)
	}
	return err
}

// HasBackups reports whether the target has any backup. Those of the first two releases record no generation.
func (t *Target) HasBackups(ctx context.Context) (bool, error) {
	return callDetached(ctx, t, func() (bool, error) {
		sizes, err := t.listBackupFiles(ctx)
		return len(backupNames(sizes)) > 0 || t.isBareSnapshot(), err
	})
}

// detachedMax bounds the calls that hang in a file system, each of which holds a thread.
const detachedMax = 8

// callDetached returns when ctx ends, even if the call hangs in a network file system.
func callDetached[T any](ctx context.Context, t *Target, call func() (T, error)) (T, error) {
	var result, none T
	done := make(chan error, 1)
	select {
	case t.detached <- struct{}{}:
		go func() {
			var err error
			result, err = call()
			<-t.detached
			done <- err
		}()
	case <-ctx.Done():
	}
	select {
	case err := <-done:
		return result, err
	case <-ctx.Done():
		return none, bilingual.Errorf("%s is not responding", "备份位置无响应: %[2]w", t.address, ctx.Err())
	}
}

// runDetached is callDetached for a call without a result.
func (t *Target) runDetached(ctx context.Context, call func() error) error {
	_, err := callDetached(ctx, t, func() (struct{}, error) { return struct{}{}, call() })
	return err
}

// claimTarget checks that a generation may write to the target, and records it. Errors: ErrOtherHistory,
// ErrSuperseded, ErrVanished, ErrUndecided, the store's.
func (t *Target) claimTarget(ctx context.Context, g adapters.Generation) error {
	all, err := t.listGenerations(ctx)
	switch {
	case err != nil:
		return err
	case slices.ContainsFunc(all, func(o adapters.Generation) bool { return o.History != g.History }):
		return fmt.Errorf("%s: %w", t.address, ErrOtherHistory)
	case len(all) > 0 && all[len(all)-1].Number > g.Number:
		return fmt.Errorf("%s has generation %d: %w", t.address, all[len(all)-1].Number, ErrSuperseded)
	case g.History == "" || slices.Contains(all, g):
		return nil
	case len(all) == 0 && t.Anchor != nil:
		if err = t.Anchor.AllowBeginning(ctx); err != nil {
			return fmt.Errorf("%s: %w", t.address, err)
		}
	}
	key, text := fmt.Sprintf("%s/%020d-%x", generationsFolder, g.Number, g.History), g.History+"\n"
	return t.putBytes(ctx, key, []byte(text))
}

// checkWritable returns why a state of this history must not be written to any target.
func checkWritable(h ledger.History) error {
	switch {
	case h.Superseded != nil:
		return ErrSuperseded
	case h.Practice || h.Stage == ledger.StageRestored: // its entries are not those of the generation that it still has
		return ErrRestored
	}
	return nil
}

// claimFor checks that the state of a new backup continues the target's history, and records its generation.
func (j *job) claimFor(ctx context.Context) error {
	m, before := j.m, j.before
	if err := checkWritable(m.history); err != nil {
		return err
	}
	// Backups of the first two releases name no history. The state that names it later has more entries than they.
	if before != nil && before.History == "" && m.History != "" && m.Generation == 0 && m.Index < before.Index {
		return fmt.Errorf("%s: %w", j.address, ErrOtherHistory)
	}
	if before != nil && before.History != "" && before.History != m.History {
		return fmt.Errorf("%s: %w", j.address, ErrOtherHistory)
	}
	return j.claimTarget(ctx, adapters.Generation{History: m.History, Number: m.Generation})
}
