package ledger_test

import (
	"fmt"
	"testing"
	"time"

	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// TestEvidenceIndexAcrossFormats: payments of one second share entries in the index of subjects, and each finds
// only its own messages. Dropping an archive keeps the entries that later messages need, and deletes those of both
// formats.
func TestEvidenceIndexAcrossFormats(t *testing.T) {
	t.Parallel()
	t.Run("short IDs", func(t *testing.T) {
		t.Parallel()
		checkEvidenceIndex(t, family(t), "", ledger.FormatHistory)
	})
	t.Run("IDs with a bill's tag", func(t *testing.T) {
		t.Parallel()
		f := family(t)
		f.upgradeTo(ledger.FormatHistory)
		checkEvidenceIndex(t, f, "000000", ledger.FormatRoutine)
	})
}

func checkEvidenceIndex(t *testing.T, f *fed, billTag string, grouping int) {
	t.Helper()
	const group = "p-310000-1m83ryx"
	var ids []string
	pay := func() {
		c := f.bill(shanghai, f.mother, "1.00")
		c.PaymentID = fmt.Sprintf("%s00%s%013d", group, billTag, len(ids))
		ids = append(ids, f.must(shanghai, c).ID)
		f.flow()
		f.now = f.now.Add(time.Second)
	}
	wantMessages := func(want ...int) {
		t.Helper()
		for i, id := range ids {
			if found, err := f.view(shanghai).Messages(id, ""); err != nil || len(found) != want[i] {
				t.Errorf("payment %d has %d messages, want %d: %v", i, len(found), want[i], err)
			}
		}
	}
	cut := func(no uint64) {
		f.must(shanghai, &ledger.CutArchive{No: no})
		f.must(shanghai, &ledger.SealArchive{No: no, KeyID: "k"})
		f.now = f.now.Add(time.Second)
	}
	pay()
	cut(1)
	pay()
	f.upgradeTo(grouping)
	pay()
	cut(2)
	pay()
	cut(3)
	wantMessages(2, 2, 2, 2)
	f.must(shanghai, &ledger.DropArchive{No: 1})
	f.must(shanghai, &ledger.DropArchive{No: 2})
	wantMessages(0, 0, 1, 2) // the last message that was sent stays
	f.must(shanghai, &ledger.DropArchive{No: 3})
	wantMessages(0, 0, 0, 1)
	entries := 0
	for _, length := range []int{len(group), len(ids[0])} {
		entries += len(state.Keys(f.stored(shanghai), []byte{state.KeySubject, 0, byte(length), 'p'}, "", 100))
	}
	if entries != 1 {
		t.Errorf("%d index entries are left", entries)
	}
}
