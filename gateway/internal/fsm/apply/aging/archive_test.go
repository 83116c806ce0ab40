package aging_test

import (
	"fmt"
	"testing"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/ledgertest"
)

// contents are what an archive of Shanghai's has: kind, peer, epoch and number of each record.
func contents(f *ledgertest.Federation, no uint64) []string {
	f.T.Helper()
	v := f.View(shanghai)
	a, err := v.Archive(no)
	if err != nil || a == nil {
		f.T.Fatal(a, err)
	}
	var out []string
	note := func(r *ledger.ArchiveItem) bool {
		kind := "receipt"
		switch {
		case r.Received != nil:
			kind = "received"
		case r.Sent != nil:
			kind = "sent"
		}
		out = append(out, fmt.Sprintf("%s %s %d %d", kind, r.Peer, r.Epoch, r.Number))
		return len(out)%2 == 0
	}
	for cursor := new(ledger.ArchiveCursor); !cursor.IsAtEnd(a); { // two at a time
		if err = v.ArchiveItems(a, cursor, note); err != nil {
			f.T.Fatal(err)
		}
	}
	return out
}

// TestArchives: each cut has what came since the one before, once; it is dropped only after it was sealed, and the
// index goes with it.
func TestArchives(t *testing.T) {
	t.Parallel()
	f := ledgertest.Family(t)
	f.Refuses(shanghai, &ledger.DropArchive{No: 1}, code.WrongState)
	p := f.Pays(shanghai, f.Mother, "50.00")
	f.Flow()
	if n, _, err := f.View(shanghai).ArchiveBacklog(); err != nil || n == 0 {
		t.Fatalf("%d messages wait for an archive, %v", n, err)
	}
	f.Refuses(shanghai, &ledger.CutArchive{No: 2}, code.WrongState)
	f.Must(shanghai, &ledger.CutArchive{No: 1})
	first := contents(f, 1)
	if n, at, err := f.View(shanghai).ArchiveBacklog(); err != nil || n != 0 || at.IsZero() || len(first) < 3 {
		t.Fatalf("%d wait after the cut at %s, %v: %v", n, at, err, first)
	}
	f.Refuses(shanghai, &ledger.CutArchive{No: 2}, code.WrongState) // the first is not sealed
	f.Refuses(shanghai, &ledger.DropArchive{No: 1}, code.WrongState)
	seal := &ledger.SealArchive{No: 1, Entries: uint64(len(first)), Time: f.Now, KeyID: "k", Signature: []byte("s")}
	seal.Digest[0] = 7
	f.Must(shanghai, seal)
	f.Refuses(shanghai, seal, code.WrongState)
	f.Refuses(shanghai, &ledger.CutArchive{No: 2}, code.WrongState) // nothing is new
	f.Confirms(p, "50.00")
	f.Flow()
	f.Must(shanghai, &ledger.CutArchive{No: 2})
	second := contents(f, 2)
	seen := map[string]bool{}
	for _, x := range append(append([]string{}, first...), second...) {
		if seen[x] {
			t.Errorf("%s is in two archives", x)
		}
		seen[x] = true
	}
	said, err := f.View(shanghai).Messages(p.ID, "")
	if err != nil || len(said) < 4 {
		t.Fatalf("%d messages about the payment, %v", len(said), err)
	}
	f.Must(shanghai, &ledger.DropArchive{No: 1})
	left, err := f.View(shanghai).Messages(p.ID, "")
	if err != nil || len(left) == 0 || len(left) >= len(said) {
		t.Errorf("%d of %d messages are left, %v", len(left), len(said), err)
	}
	if a, err := f.View(shanghai).Archive(1); err != nil || !a.Gone || len(a.Spans) != 0 || a.Digest != seal.Digest {
		t.Errorf("%+v, %v", a, err)
	}
	f.Refuses(shanghai, &ledger.DropArchive{No: 1}, code.WrongState)
	if got := contents(f, 2); fmt.Sprint(got) != fmt.Sprint(second) {
		t.Errorf("dropping one archive changed another: %v", got)
	}
	f.Want(p, "captured 50.00/50.00; 110000 captured 50.00 took 50.00")
}

// TestMoments: a payment, its holds and its refunds keep when they were in which state, and who led is known.
func TestMoments(t *testing.T) {
	t.Parallel()
	f := ledgertest.Family(t)
	f.Must(shanghai, &ledger.LeaderNote{Node: "310000-2"})
	p := f.Pays(shanghai, f.Mother, "50.00")
	f.Flow()
	f.Now = f.Now.Add(time.Second)
	f.Confirms(p, "50.00")
	f.Flow()
	rec := f.Payment(p.ID)
	var states []uint8
	for i, m := range rec.StateChanges {
		states = append(states, m.State)
		if i > 0 && m.At.Before(rec.StateChanges[i-1].At) {
			t.Errorf("%+v", rec.StateChanges)
		}
	}
	if len(states) < 4 || states[len(states)-1] != uint8(rec.State) {
		t.Errorf("the payment was in %v", states)
	}
	h := f.Hold(&rec.Legs[0])
	if n := len(h.StateChanges); n < 2 || h.StateChanges[n-1].State != uint8(h.State) {
		t.Errorf("the hold was in %+v", h.StateChanges)
	}
	if led := f.View(shanghai).Leaders(); led.LeaderAt(rec.StateChanges[0].At) != "310000-2" ||
		led.LeaderAt(time.Unix(1, 0)) != "" {
		t.Errorf("%+v", led)
	}
	f.Refuses(shanghai, &ledger.LeaderNote{}, code.InvalidRequest)
}
