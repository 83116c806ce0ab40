package archive

// This file opens the files in a node's folder of payment archives, and remembers which of them are unavailable.

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/klauspost/compress/zstd"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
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

	mu          sync.Mutex
	suspects    map[string]bool // files that a read has failed on since the last check of the folder
	unavailable []string        // files that the last check of the folder has found missing
}

// ListUnavailable returns the sorted names of the files that this node needs and cannot read. A nil folder has none.
func (d *PaymentFolder) ListUnavailable() []string {
	if d == nil {
		return nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Compact(slices.Sorted(slices.Values(slices.AppendSeq(slices.Clone(d.unavailable),
		maps.Keys(d.suspects)))))
}

func (d *PaymentFolder) listSuspects() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Sorted(maps.Keys(d.suspects))
}

// recordCheck stores the result of a check that has examined the given suspects.
func (d *PaymentFolder) recordCheck(examined, unavailable []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, name := range examined {
		delete(d.suspects, name)
	}
	d.unavailable = unavailable
}

// refuseFile returns the error for a file that a read needs, and has the file checked.
func (d *PaymentFolder) refuseFile(name string, cause error) error {
	d.mu.Lock()
	if d.suspects == nil {
		d.suspects = map[string]bool{}
	}
	d.suspects[name] = true
	d.mu.Unlock()
	en, zh := "cannot be read", "无法读取"
	switch {
	case errors.Is(cause, fs.ErrNotExist):
		en, zh = "is missing", "缺失"
	case errors.Is(cause, errCorrupted):
		en, zh = "is corrupted", "已损坏"
	}
	fix, fixZH := "The region's operators must copy it from another node or a backup", "请统筹区操作员从其他节点或备份复制该文件"
	if strings.HasSuffix(name, monthIndexSuffix) {
		fix, fixZH = "The node rebuilds this index as soon as it has all payment archives of that month",
			"节点具备该月的全部支付归档后会自动重建此索引"
	}
	name = path.Join(KindPayments, name)
	return code.RefuseWith(code.ArchiveUnavailable, "",
		fmt.Sprintf("The file %s on node %s of region %s %s. %s (docs/operations/archives.md). Then retry the same request.",
			name, d.Node, d.Region, en, fix),
		fmt.Sprintf("统筹区 %s 节点 %s 上的文件 %s %s。%s（见 docs/operations/archives.md），之后请用同一请求重试。",
			d.Region, d.Node, name, zh, fixZH))
}

// opener opens the files for one reader, which closes them together.
type opener struct {
	folder  *PaymentFolder
	decoder *zstd.Decoder
	open    []*os.File
}

func (d *PaymentFolder) newOpener() *opener { return &opener{folder: d} }

func (o *opener) openTable(name string) (*table, error) {
	var err error
	if o.decoder == nil {
		if o.decoder, err = newDecoder(); err != nil {
			return nil, err
		}
	}
	f, err := os.Open(filepath.Join(o.folder.Dir, name))
	if err != nil {
		return nil, err
	}
	o.open = append(o.open, f)
	t, err := openTableFile(f, o.decoder)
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
