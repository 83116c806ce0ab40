//go:build integration

package exchange_test

import (
	"slices"
	"strings"
	"sync"
	"testing"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
)

// TestFeedAfterRecovery: a cursor from before the backup continues with the rebuilt movements, each once. A
// cursor into the lost interval is rejected, however many movements follow.
func TestFeedAfterRecovery(t *testing.T) {
	withBothLostRegions(t, func(w *lostRegion) {
		read := func(cursor string) (client.MovementList, error) {
			return w.Regions[beijing].Service.Movements(w.t.Context(), "office", cursor, 100)
		}
		describe := func(list client.MovementList) []string {
			var lines []string
			for _, m := range list.Movements {
				lines = append(lines, strings.Join([]string{m.Side, m.Kind, m.HoldID, m.RefundID, m.Amount}, " "))
			}
			return slices.Sorted(slices.Values(lines))
		}
		w.pay(fuzhou, w.child, "kept", "1.00")
		w.takeBackup()
		kept, err := read("")
		w.must(err)
		w.wantRefunded(fuzhou, w.pay(fuzhou, w.child, "home", "20.00"), "back", 5_00)
		w.pay(beijing, w.niece, "visit", "30.00")
		lost, err := read(kept.NextCursor)
		w.must(err)
		w.recoverFully()

		rebuilt, err := read(kept.NextCursor)
		w.must(err)
		if len(lost.Movements) != 5 || !slices.Equal(describe(rebuilt), describe(lost)) {
			w.t.Errorf("rebuilt %q\nlost %q", describe(rebuilt), describe(lost))
		}
		if want := (client.FeedRestore{LastNumber: 2, Cursor: kept.NextCursor}); !slices.Contains(rebuilt.Restores, want) {
			w.t.Errorf("the restores are %+v", rebuilt.Restores)
		}
		w.pay(beijing, w.son, "after", "1.00")
		_, err = read(lost.NextCursor)
		if refusal, ok := code.AsRefusal(err); !ok || refusal.Code != code.WrongState ||
			!strings.Contains(refusal.Detail, kept.NextCursor) {
			w.t.Errorf("a lost cursor gets %v", err)
		}
	})
}

// TestFeedReleasesALegOfALostDecline: the backup has the aunt's hold. The payment is declined afterward,
// because the father's core system does not respond.
func TestFeedReleasesALegOfALostDecline(t *testing.T) {
	t.Parallel()
	runLostRegion(t, inRecordedCore, true, func(w *lostRegion) {
		first, err := w.Regions[shanghai].MakeGrant(w.t.Context(), w.aunt, w.child, withPaymentLimit("60.00"))
		w.must(err)
		w.putFirst(w.child, first)
		w.abandonHold("-2", 40_00, sync.OnceFunc(func() { w.backup = w.Regions[beijing].Group.Backup() }))
		f := w.Regions[beijing].PaymentRequest(w.child, "visit", "100.00")
		f.AllowPartial = new(false)
		id := w.sendPayment("lost", f).PaymentID
		w.recoverWithHealthyCore()
		list, err := w.Regions[beijing].Service.Movements(w.t.Context(), "office", "", 100)
		w.must(err)
		var got []string
		for _, m := range list.Movements {
			if m.HoldID == holdOf(id) {
				got = append(got, m.Kind+" "+m.Amount)
			}
		}
		if !slices.Equal(got, []string{"hold 60.00", "release 60.00"}) {
			w.t.Errorf("%q", got)
		}
	})
}
