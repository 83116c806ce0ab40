package ledger

// This file gives queries the records that have left the state for payment archives. Apply never reads them.

import (
	"cmp"

	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/internal/domain/code"
)

// ArchiveSource is a node's folder of payment archives.
type ArchiveSource interface {
	// Merge returns the state of a view together with its archives. With all set, scans of all keys of one kind also
	// read the archives.
	Merge(live View, all bool) MergedState
}

// MergedState reads the state first, and then the archives from the newest to the oldest. Its errors are refusals with
// the codes archive_unavailable and payment_deleted.
type MergedState interface {
	consensus.Reader

	Live() consensus.Reader
	FindBundle(key []byte) (*BundleProof, error)
	// ListBillKeys lists at most limit archived keys of the index by bill that have the same TrimBillTerm as a term.
	ListBillKeys(term []byte, limit int) [][]byte
	// TakeError returns why a read since the last call was incomplete.
	TakeError() error
	// Close releases the files, and returns why a read was incomplete.
	Close() error
}

// ReadWithArchives calls read with a view of the state and its payment archives. If an archive that read needed is
// unavailable, it returns that error instead of the error of read, and the caller must discard what it has read.
func (l *Ledger) ReadWithArchives(r consensus.Reader, read func(View) error) error {
	return l.readMerged(r, false, read)
}

// ReadAllWithArchives is ReadWithArchives for exports and checks. Payments, Holds and similar scans then visit the
// archived records too.
func (l *Ledger) ReadAllWithArchives(r consensus.Reader, read func(View) error) error {
	return l.readMerged(r, true, read)
}

func (l *Ledger) readMerged(r consensus.Reader, all bool, read func(View) error) error {
	v := l.View(r)
	if l.cfg.Archives == nil {
		return read(v)
	}
	merged := l.cfg.Archives.Merge(v, all)
	v.State = merged
	err := read(v)
	return cmp.Or(merged.Close(), err)
}

// FindArchivedBundle returns the newest archived bundle that has a key among its RecallKeys. It returns nil without an
// error only if no retained archive has such a bundle.
func (l *Ledger) FindArchivedBundle(r consensus.Reader, key []byte) (*BundleProof, error) {
	if l.cfg.Archives == nil {
		return nil, nil //nolint:nilnil // see View
	}
	merged := l.cfg.Archives.Merge(l.View(r), false)
	proof, err := merged.FindBundle(key)
	return proof, cmp.Or(err, merged.Close())
}

// Live returns the view without payment archives.
func (v View) Live() View {
	if merged, ok := v.State.(MergedState); ok {
		v.State = merged.Live()
	}
	return v
}

// TakeArchiveError returns and clears the error of an unavailable archive. The caller must report that its result is
// incomplete.
func (v View) TakeArchiveError() error {
	if merged, ok := v.State.(MergedState); ok {
		return merged.TakeError()
	}
	return nil
}

// Prove makes the proof of a page's bundle, given the roots of all pages of its archive.
func (p *BundlePage) Prove(
	hash federation.Hash, no uint64, roots [][federation.HashSize]byte, page, index int,
) *BundleProof {
	proof := ProveBundle(hash, no, p.listLeaves(hash), index, p.Bundles[index])
	proof.Position += uint32(page * PageBundles) //nolint:gosec // at most archiveBundlesMax
	for _, node := range federation.Path(hash, roots, page) {
		proof.Path = append(proof.Path, node[:]...)
	}
	return proof
}

// IsArchiveError reports whether a read has failed because a payment archive is unavailable or deleted.
func IsArchiveError(err error) bool {
	c := code.Of(err)
	return c == code.ArchiveUnavailable || c == code.PaymentDeleted
}
