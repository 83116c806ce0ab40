package archive

// This file connects a folder with retention and with the backup stores. Archives that are deleted or offloaded are
// neither missing nor offered to other nodes.

import (
	"context"
	"os"
	"path"

	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

func (a *Archivist) kind() string {
	switch a.series.(type) {
	case *auditSeries:
		return KindAudit
	case *paymentSeries:
		return KindPayments
	}
	return KindEvidence
}

// readAbsent reads up to which number the files need not be in the folder. After a change, all files are checked again.
func (a *Archivist) readAbsent() error {
	d, err := leader.ReadOwnState(a.Log, a.Ledger, ledger.View.Deletion)
	absent := markOf(a.kind(), d.Through.Max(ledger.ArchiveMarks{Payments: d.Offloaded}))
	if err == nil && a.absent.Swap(absent) != absent {
		a.copied.Store(true)
	}
	return err
}

// isBackedUp reports whether content may leave the state. A restore replays the log after its snapshot, so the backup
// target must have the file before the log deletes its content. Audit lines stay for months anyway.
func (a *Archivist) isBackedUp(f *file) bool {
	return a.IsBackedUp == nil || a.keepsAudit() || a.IsBackedUp(path.Join(a.kind(), f.name))
}

// fetchFromStores reports whether a store had a missing file. The state has no digests to verify audit files with.
func (a *Archivist) fetchFromStores(ctx context.Context, f *file) bool {
	return a.FetchStored != nil && !a.keepsAudit() && a.FetchStored(ctx, a, path.Join(a.kind(), f.name)) == nil
}

// ReadOrder returns the verified deletion order of a folder, or nil if it has none. An evidence folder must continue
// the deleted chain. A folder of payments can begin later, because its older files may be offloaded.
func (v *EvidenceVerifier) ReadOrder(root *os.Root, r *EvidenceReport) (*DeletionOrder, error) {
	o, err := ReadDeletion(root.Name())
	switch {
	case o == nil:
		return nil, err
	case o.Region != r.Region:
		return nil, ErrDeletion
	case v.Directories != nil:
		d, failed := v.Directories.At(o.Signed)
		if err = failed; err == nil {
			err = o.Verify(v.Sealer, d)
		}
	}
	if err == nil && !HasPayments(root) {
		err = o.Evidence.CheckStart(r.First, r.Previous)
	}
	return o, err
}
