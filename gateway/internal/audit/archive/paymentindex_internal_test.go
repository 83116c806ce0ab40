package archive

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"gongji/gateway/internal/audit/archive/table"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// TestTermsAreSortedInBoundedMemory: runs on disk give the same index as sorting in memory.
func TestTermsAreSortedInBoundedMemory(t *testing.T) {
	t.Parallel()
	root, err := os.OpenRoot(t.TempDir())
	decoder, failed := table.NewDecoder()
	if err != nil || failed != nil {
		t.Fatal(err, failed)
	}
	defer func() { _ = root.Close() }()
	const pages, visits, limit = 40, 97, 50
	s, want := &termSorter{root: root, decoder: decoder, limit: limit}, map[string][]pagePlace{}
	for page := range pages {
		var b ledger.Bundle
		for i := range 10 {
			term := state.Key(state.KeyByVisit, state.JoinKey(fmt.Sprint((page*31+i*7)%visits)))
			b.Rows = append(b.Rows, ledger.Row{Key: fmt.Append(bytes.Clone(term), page)})
			want[string(term)] = append(want[string(term)], pagePlace{1, page})
		}
		if err = s.addPage(pagePlace{1, page}, &ledger.BundlePage{Bundles: []ledger.Bundle{b}}); err != nil ||
			len(s.pending) >= limit {
			t.Fatalf("%d terms are in memory: %v", len(s.pending), err)
		}
	}
	var last []byte
	for r, err := range joinRows(table.MergeRows(append(s.runs, s.sortPending()))) {
		got, _ := appendPlaces(nil, r.Value)
		if err != nil || bytes.Compare(r.Key, last) <= 0 || !slices.Equal(got, want[string(r.Key)]) {
			t.Fatalf("%q has the pages %v: %v", r.Key, got, err)
		}
		last = bytes.Clone(r.Key)
		delete(want, string(r.Key))
	}
	if err = s.close(); err != nil || len(want) > 0 {
		t.Errorf("%d terms are missing: %v", len(want), err)
	}
}

// WriteOldIndex replaces an index with the one that release 0.3.0 writes for archives with these bills.
func WriteOldIndex(folder *PaymentFolder, name string, bills []string) error {
	files := folder.newOpener()
	defer files.closeAll()
	index, err := files.openIndex(name)
	if err != nil {
		return err
	}
	old := func(yield func(table.Row, error) bool) {
		for r, err := range index.Scan(nil, nil) {
			isNew := err == nil && r.Key[0] == state.KeyByBill && !slices.Contains(bills, state.SplitKey(r.Key[1:])[0])
			if !isNew && !yield(r, err) {
				return
			}
		}
	}
	var file bytes.Buffer
	if err = table.Write(&file, old, index.Header()[:len(indexFormat)+index.countCovered()*coverSize]); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(folder.Dir, name), file.Bytes(), paymentsMode)
}
