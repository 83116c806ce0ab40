package aging_test

import (
	"fmt"
	"testing"
	"time"

	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/simtest/ledgertest"
)

// TestEvidenceIndexAcrossFormats: payments of one second share entries in the index of subjects, and each finds
// only its own messages. Dropping an archive keeps the entries that later messages need, and deletes those of both
// formats.
func TestEvidenceIndexAcrossFormats(t *testing.T) {
	t.Parallel()
	t.Run("short IDs", func(t *testing.T) {
		t.Parallel()
		checkEvidenceIndex(t, ledgertest.Family(ledgertest.AtFormat(t, ledger.FormatFirst)), "", ledger.FormatHistory)
	})
	t.Run("IDs with a bill's tag", func(t *testing.T) {
		t.Parallel()
		f := ledgertest.Family(ledgertest.AtFormat(t, ledger.FormatHistory))
		checkEvidenceIndex(t, f, "000000", ledger.FormatRoutine)
	})
}

func checkEvidenceIndex(t *testing.T, f *ledgertest.Federation, billTag string, grouping int) {
	t.Helper()
	const group = "p-310000-1m83ryx"
	var ids []string
	pay := func() {
		c := f.Bill(shanghai, f.Mother, "1.00")
		c.PaymentID = fmt.Sprintf("%s00%s%013d", group, billTag, len(ids))
		ids = append(ids, f.Must(shanghai, c).ID)
		f.Flow()
		f.Now = f.Now.Add(time.Second)
	}
	wantMessages := func(want ...int) {
		t.Helper()
		for i, id := range ids {
			if found, err := f.View(shanghai).Messages(id, ""); err != nil || len(found) != want[i] {
				t.Errorf("payment %d has %d messages, want %d: %v", i, len(found), want[i], err)
			}
		}
	}
	cut := func(no uint64) {
		f.Must(shanghai, &ledger.CutArchive{No: no})
		f.Must(shanghai, &ledger.SealArchive{No: no, KeyID: "k"})
		f.Now = f.Now.Add(time.Second)
	}
	pay()
	cut(1)
	pay()
	f.UpgradeTo(grouping)
	pay()
	cut(2)
	pay()
	cut(3)
	wantMessages(2, 2, 2, 2)
	f.Must(shanghai, &ledger.DropArchive{No: 1})
	f.Must(shanghai, &ledger.DropArchive{No: 2})
	wantMessages(0, 0, 1, 2) // the last message that was sent stays
	f.Must(shanghai, &ledger.DropArchive{No: 3})
	wantMessages(0, 0, 0, 1)
	entries := 0
	for _, length := range []int{len(group), len(ids[0])} {
		entries += len(state.Keys(f.Stored(shanghai), []byte{state.KeySubject, 0, byte(length), 'p'}, "", 100))
	}
	if entries != 1 {
		t.Errorf("%d index entries are left", entries)
	}
}
