//go:build integration

package recovery_test

import (
	"slices"
	"strings"
	"sync"
	"testing"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// TestFeedAfterRecovery: a cursor from before the backup continues with the rebuilt movements, each once. A
// cursor into the lost interval is rejected, however many movements follow.
func TestFeedAfterRecovery(t *testing.T) {
	restoretest.WithBoth(t, func(w *restoretest.LostRegion) {
		read := func(cursor string) (client.MovementList, error) {
			return w.Regions[beijing].Service.Movements(w.T.Context(), "office", cursor, 100)
		}
		describe := func(list client.MovementList) []string {
			var lines []string
			for _, m := range list.Movements {
				lines = append(lines, strings.Join([]string{m.Side, m.Kind, m.HoldID, m.RefundID, m.Amount}, " "))
			}
			return slices.Sorted(slices.Values(lines))
		}
		w.Pay(fuzhou, w.Child, "kept", "1.00")
		w.TakeBackup()
		kept, err := read("")
		w.Must(err)
		w.WantRefunded(fuzhou, w.Pay(fuzhou, w.Child, "home", "20.00"), "back", 5_00)
		w.Pay(beijing, w.Niece, "visit", "30.00")
		lost, err := read(kept.NextCursor)
		w.Must(err)
		w.RecoverFully()

		rebuilt, err := read(kept.NextCursor)
		w.Must(err)
		if len(lost.Movements) != 5 || !slices.Equal(describe(rebuilt), describe(lost)) {
			w.T.Errorf("rebuilt %q\nlost %q", describe(rebuilt), describe(lost))
		}
		if want := (client.FeedRestore{LastNumber: 2, Cursor: kept.NextCursor}); !slices.Contains(rebuilt.Restores, want) {
			w.T.Errorf("the restores are %+v", rebuilt.Restores)
		}
		w.Pay(beijing, w.Son, "after", "1.00")
		_, err = read(lost.NextCursor)
		if refusal, ok := code.AsRefusal(err); !ok || refusal.Code != code.WrongState ||
			!strings.Contains(refusal.Detail, kept.NextCursor) {
			w.T.Errorf("a lost cursor gets %v", err)
		}
	})
}

// TestFeedReleasesALegOfALostDecline: the backup has the aunt's hold. The payment is declined afterward,
// because the father's core system does not respond.
func TestFeedReleasesALegOfALostDecline(t *testing.T) {
	t.Parallel()
	restoretest.Run(t, restoretest.InRecordedCore, true, func(w *restoretest.LostRegion) {
		first, err := w.Regions[shanghai].MakeGrant(w.T.Context(), w.Aunt, w.Child, withPaymentLimit("60.00"))
		w.Must(err)
		putFirst(w, w.Child, first)
		abandonHold(w, "-2", 40_00, sync.OnceFunc(func() { w.Backup = w.Regions[beijing].Group.Backup() }))
		f := w.Regions[beijing].PaymentRequest(w.Child, "visit", "100.00")
		f.AllowPartial = new(false)
		id := sendPayment(w, "lost", f).PaymentID
		recoverWithHealthyCore(w)
		list, err := w.Regions[beijing].Service.Movements(w.T.Context(), "office", "", 100)
		w.Must(err)
		var got []string
		for _, m := range list.Movements {
			if m.HoldID == regiontest.HoldOf(id) {
				got = append(got, m.Kind+" "+m.Amount)
			}
		}
		if !slices.Equal(got, []string{"hold 60.00", "release 60.00"}) {
			w.T.Errorf("%q", got)
		}
	})
}
