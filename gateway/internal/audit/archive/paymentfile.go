package archive

// This file defines the file of a payment archive. It is a table with the seal as its header, and two rows for each
// page: the page's Merkle root, and the encoded page. The seal covers the content and not the compressed bytes.

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/audit/archive/table"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/record"
)

// KindPayments names the folder of the payment archives.
const KindPayments = "payments"

const (
	paymentsFormat = "gongji-payments-1"
	paymentsMode   = 0o600
	rowPage        = 'p'
	rowRoot        = 'r'
)

// hashSum is a digest of the federation's hash function.
type hashSum = [federation.HashSize]byte

// PaymentsName is the name of a payment archive's file.
func PaymentsName(no uint64) string { return fmt.Sprintf("payments-%08d.gpa", no) }

func parsePaymentsName(name string) (uint64, bool) {
	var no uint64
	_, err := fmt.Sscanf(name, "payments-%d", &no)
	return no, err == nil && PaymentsName(no) == name
}

// paymentSeal is the header of a payment archive. Entries counts its bundles, and Digest is its Merkle root.
type paymentSeal struct {
	Format string `json:"format"`
	Seal

	Pages  int       `json:"pages"`
	Before time.Time `json:"before"`
}

func newPaymentSeal(region federation.Region, a *ledger.PaymentArchive) *paymentSeal {
	return &paymentSeal{
		Format: paymentsFormat, Pages: a.Pages, Before: a.Before.UTC(), Seal: Seal{
			Region: string(region), No: a.No, Entries: a.Bundles, Digest: hex.EncodeToString(a.Root[:]),
			Time: a.Time.UTC(), KeyID: a.KeyID, Signature: a.Signature,
		},
	}
}

// message is what the leader signs.
func (s *paymentSeal) message() []byte {
	return fmt.Appendf(nil, "%s\x00%s %d %d %d %s %d %d", paymentsFormat, s.Region, s.No, s.Entries, s.Pages, s.Digest,
		s.Before.UnixMicro(), s.Time.UnixMicro())
}

func pageKey(kind byte, page int) []byte {
	return binary.BigEndian.AppendUint32([]byte{kind}, uint32(page)) //nolint:gosec // far fewer pages
}

// paymentFile reads one payment archive.
type paymentFile struct {
	*table.Reader

	seal paymentSeal
}

func openPaymentFile(t *table.Reader) (*paymentFile, error) {
	f := &paymentFile{Reader: t}
	if !parseRow(t.Header(), &f.seal) || f.seal.Format != paymentsFormat {
		return nil, table.ErrCorrupted
	}
	return f, nil
}

// checkSeal compares the file's seal with the one in the state. A restored region can use a number again.
func (f *paymentFile) checkSeal(region federation.Region, a *ledger.PaymentArchive) error {
	want, err := json.Marshal(newPaymentSeal(region, a))
	if err == nil && !bytes.Equal(want, f.Header()) {
		err = fmt.Errorf("%w: it is not the archive that the region signed", table.ErrCorrupted)
	}
	return err
}

// decodePage returns a page whose rows share the memory of data.
func decodePage(data []byte) (*ledger.BundlePage, error) {
	page := new(ledger.BundlePage)
	if record.Borrow(data, page) != nil {
		return nil, table.ErrCorrupted
	}
	return page, nil
}

func (f *paymentFile) readPage(page int) (*ledger.BundlePage, error) {
	key := pageKey(rowPage, page)
	for r, err := range f.Scan(key, pageKey(rowPage, page+1)) {
		if err != nil {
			return nil, err
		}
		return decodePage(r.Value)
	}
	return nil, table.ErrCorrupted
}

// readRoots returns the roots of the pages, after checking them against the seal.
func (f *paymentFile) readRoots(h federation.Hash) ([]hashSum, error) {
	var roots []hashSum
	for r, err := range f.Scan([]byte{rowRoot}, nil) {
		if err != nil {
			return nil, err
		}
		if len(r.Value) != federation.HashSize || !bytes.Equal(r.Key, pageKey(rowRoot, len(roots))) {
			return nil, table.ErrCorrupted
		}
		roots = append(roots, hashSum(r.Value))
	}
	if root := federation.Root(h, roots); len(roots) != f.seal.Pages || hex.EncodeToString(root[:]) != f.seal.Digest {
		return nil, table.ErrCorrupted
	}
	return roots, nil
}

// visitPages visits all pages in order, and checks each one against the seal.
func (f *paymentFile) visitPages(h federation.Hash, visit func(page int, p *ledger.BundlePage) error) error {
	roots, err := f.readRoots(h)
	if err != nil {
		return err
	}
	page, bundles := 0, uint64(0)
	for r, err := range f.Scan(nil, []byte{rowRoot}) {
		var p *ledger.BundlePage
		if err == nil {
			p, err = decodePage(r.Value)
		}
		if err != nil {
			return err
		}
		if page >= len(roots) || !bytes.Equal(r.Key, pageKey(rowPage, page)) || p.Root(h) != roots[page] {
			return fmt.Errorf("%w: page %d does not match the seal", table.ErrCorrupted, page)
		}
		if err = visit(page, p); err != nil {
			return err
		}
		page, bundles = page+1, bundles+uint64(len(p.Bundles))
	}
	if page != len(roots) || bundles != f.seal.Entries {
		return table.ErrCorrupted
	}
	return nil
}

func (f *paymentFile) verify(h federation.Hash) error {
	return f.visitPages(h, func(int, *ledger.BundlePage) error { return nil })
}
