package archive

// This file opens the files in a node's folder of payment archives.

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"

	"github.com/klauspost/compress/zstd"

	"gongji/federation"
	"gongji/gateway/internal/audit/archive/table"
	"gongji/gateway/internal/fsm/ledger"
)

// PaymentFolder is a node's folder of payment archives. It implements ledger.ArchiveSource.
type PaymentFolder struct {
	Dir    string
	Region federation.Region
	Node   string
	Hash   federation.Hash
	// Fetch puts an absent file, named as kind/name, into the folder. It may be nil.
	Fetch func(name string) error

	faults Faults
}

// ListUnavailable returns the sorted names of the files that this node needs and cannot read. A nil folder has none.
func (d *PaymentFolder) ListUnavailable() []string {
	if d == nil {
		return nil
	}
	return d.faults.ListUnavailable()
}

// refuseFile returns the error for a file that a read needs, and has the file checked.
func (d *PaymentFolder) refuseFile(name string, cause error) error {
	d.faults.addSuspect(name)
	return explainFault(d.Region, d.Node, path.Join(KindPayments, name), cause)
}

// opener opens the files for one reader, which closes them together.
type opener struct {
	folder  *PaymentFolder
	decoder *zstd.Decoder
	open    []*os.File
}

func (d *PaymentFolder) newOpener() *opener { return &opener{folder: d} }

func (o *opener) openTable(name string) (*table.Reader, error) {
	var err error
	if o.decoder == nil {
		if o.decoder, err = table.NewDecoder(); err != nil {
			return nil, err
		}
	}
	f, err := os.Open(filepath.Join(o.folder.Dir, name))
	if err != nil {
		return nil, err
	}
	o.open = append(o.open, f)
	t, err := table.OpenFile(f, o.decoder)
	if err != nil {
		return nil, err
	}
	return t, nil
}

func (o *opener) openIndex(name string) (monthIndex, error) {
	t, err := o.openTable(name)
	return monthIndex{t}, err
}

// openArchive opens the file of an archive, and checks its seal but not its pages.
func (o *opener) openArchive(a *ledger.PaymentArchive) (*paymentFile, error) {
	t, err := o.openTable(PaymentsName(a.No))
	if err != nil {
		return nil, err
	}
	f, err := openPaymentFile(t)
	if err != nil {
		return nil, err
	}
	return f, f.checkSeal(o.folder.Region, a)
}

// fetchArchive is openArchive, but it first fetches a file that is absent.
func (o *opener) fetchArchive(a *ledger.PaymentArchive) (*paymentFile, error) {
	f, err := o.openArchive(a)
	if fetch := o.folder.Fetch; errors.Is(err, fs.ErrNotExist) && fetch != nil &&
		fetch(path.Join(KindPayments, PaymentsName(a.No))) == nil {
		return o.openArchive(a)
	}
	return f, err
}

func (o *opener) closeAll() {
	for _, f := range o.open {
		_ = f.Close() // it was only read
	}
	o.open = nil
}
