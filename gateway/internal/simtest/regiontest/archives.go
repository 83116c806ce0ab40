package regiontest

import (
	"path/filepath"
	"time"

	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/fsm/ledger"
)

// ArchiveDir is the folder in which a node keeps its archives of evidence.
func (f *Federation) ArchiveDir(r *Region, n *Node) string {
	return filepath.Join(f.config.Archives, n.mem.Status().ID+"-"+string(r.Code))
}

// archiveFolder is the folder from which a node reads evidence that is no longer in its state.
func (f *Federation) archiveFolder(r *Region, n *Node) archive.Folder {
	if f.config.Archives == "" {
		return archive.Folder{}
	}
	return archive.Folder{Dir: f.ArchiveDir(r, n), Hash: r.Sealer.Hash}
}

func (f *Federation) makeArchivist(r *Region, n *Node) error {
	if f.config.Archives == "" {
		return nil
	}
	keep := f.config.ArchiveKeep
	if keep == 0 {
		keep = 24 * time.Hour
	}
	deps := archive.Deps{
		Region: r.Code, Log: n.Log, Ledger: n.Ledger, Sealer: r.Sealer, Dir: f.ArchiveDir(r, n), Keep: keep,
		Interval: archive.DefaultInterval, Node: n.mem.Status().ID, Now: r.clock,
		Members: func() []string { return n.mem.Status().Peers },
		Logger:  n.Logger(), Audit: n.Audits.addEvent,
	}
	var err error
	if n.Archives, err = archive.NewEvidence(deps, f.config.ArchiveMessages, n.Registry); err != nil {
		return err
	}
	n.Payments.Dir, n.Payments.Node = deps.Dir+"-payments", deps.Node
	n.PaymentArchives, err = archive.NewPayments(deps, n.Payments, f.config.PaymentAge, n.Registry)
	return err
}

// makePaymentFolder is called before the node has a name. makeArchivist completes the folder.
func (f *Federation) makePaymentFolder(r *Region, n *Node) ledger.ArchiveSource {
	if f.config.Archives == "" {
		return nil
	}
	n.Payments = &archive.PaymentFolder{Region: r.Code, Hash: r.Sealer.Hash}
	return n.Payments
}
