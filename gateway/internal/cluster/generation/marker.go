package generation

// This file has the marker files of a data folder. They tell what the state says to programs that have not opened it.

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"

	"gongji/internal/bilingual"
)

const (
	awaitingFile   = "awaiting-restore" // the restore command accepts a folder that has it
	supersededFile = "superseded"
	restoredFile   = "filled-by-restore" // not "restored", in which the log keeps its restore point
	inboxesFile    = "awaiting-inboxes"
)

// PracticeFile marks the folder of a practice restore.
const PracticeFile = "practice"

// ListRestoreMarkers returns the marker files that a restore writes.
func ListRestoreMarkers(practice bool) []string {
	if practice {
		return []string{restoredFile, PracticeFile}
	}
	return []string{restoredFile}
}

// Folder is a node's data folder.
type Folder interface {
	Has(name string) bool
	Write(name, text string) error // durably
	Remove(name string) error
}

// Markers are the marker files of a data folder.
type Markers struct{ Folder Folder }

// IsPractice reports whether the folder has a practice restore.
func (m Markers) IsPractice() bool { return m.Folder.Has(PracticeFile) }

// IsRestored reports whether a restore has filled the folder. Until ForgetRestore, its node starts although its
// settings, which may come from an earlier release, would stop another node.
func (m Markers) IsRestored() bool { return m.Folder.Has(restoredFile) }

// ForgetRestore makes IsRestored false.
func (m Markers) ForgetRestore() error { return m.remove(restoredFile) }

// AwaitsInboxes reports whether the node starts although its region or a peer has no inbox. See upgrade.Excuse.
func (m Markers) AwaitsInboxes() bool { return m.Folder.Has(inboxesFile) }

// AwaitInboxes makes AwaitsInboxes true.
func (m Markers) AwaitInboxes() error {
	if m.AwaitsInboxes() {
		return nil
	}
	return m.Folder.Write(inboxesFile, "This data was restored, or is older than release 0.6.0.\n")
}

// CheckMayStart returns ErrSuperseded for the folder of a superseded node.
func (m Markers) CheckMayStart() error {
	if m.Folder.Has(supersededFile) {
		return ErrSuperseded
	}
	return nil
}

// CheckMayBackUp returns why a backup of the folder must not displace the region's real backups.
func (m Markers) CheckMayBackUp() error {
	switch {
	case m.Folder.Has(awaitingFile):
		return bilingual.Errorf(
			"this node started with an empty folder and is waiting for gateway restore, so it is not backed up",
			"本节点以空目录启动，正在等待 gateway restore，因此不予备份")
	case m.IsPractice():
		return bilingual.Errorf("this node is a practice restore: back up a production node instead",
			"本节点用于恢复演练：请备份正式节点")
	}
	return m.CheckMayStart()
}

func (m Markers) remove(name string) error {
	if err := m.Folder.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return bilingual.Errorf("delete the file %s in data_dir", "请删除 data_dir 中的 %s 文件: %w", name, err)
	}
	return nil
}

func (k *Keeper) setMarker(ctx context.Context, name, text string) {
	if k.Markers.Folder.Has(name) {
		return
	}
	if err := k.Markers.Folder.Write(name, text+"\n"); err != nil {
		k.Logger.ErrorContext(ctx, "failed to write a marker file", slog.String("error", err.Error()))
	}
}
