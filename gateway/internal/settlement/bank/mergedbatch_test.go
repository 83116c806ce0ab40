package bank_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/simtest/countrytest"
)

// wantBookAlarms compares the kinds, issues and amounts of the alarms that a region's book asks for.
func wantBookAlarms(w *countrytest.Country, at federation.Region, want ...string) {
	w.T.Helper()
	var got []string
	for _, a := range w.ReadBook(at).ListAlarms(time.Now()) {
		got = append(got, fmt.Sprint(a.What, " ", a.ID[strings.LastIndex(a.ID, "/")+1:], " ", a.Amount))
	}
	if !slices.Equal(got, want) {
		w.T.Fatalf("%s has the alarms %q, want %q", at, got, want)
	}
}

// TestRepeatedBatchFromAMergedAccountIsAnAlarm: Beijing has taken over Fuzhou, and pays its list twice
// from either region's account. The bank shows the paying account in the row of a batch.
func TestRepeatedBatchFromAMergedAccountIsAnAlarm(t *testing.T) {
	t.Parallel()
	for name, account := range map[string]federation.Region{"own": beijing, "merged": fuzhou} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withTwoPayees(t, func(w *countrytest.Country, list []admin.ListedPayment) {
				w.Leave(beijing, fuzhou)
				first := entry("A", account, -800_00, "批量代付")
				w.Must(w.Match(beijing, account, first))
				takeAdvice(w, beijing, "A", admin.AsPayment)
				confirmAtPayees(w, list)
				w.WantState(beijing, chengdu, "confirmed 400.00")
				wantBookAlarms(w, beijing)

				w.Must(w.Match(beijing, account, first, entry("B", account, -800_00, "批量代付")))
				wantOpen(w, beijing, "B no_reference")
				wantText(w, findOpenEntry(w, beijing, "B").Help.Explanation, "perhaps for the second time")
				wantBookAlarms(w, beijing, "bank_differs unidentified 800.00")
				takeAdvice(w, beijing, "B", admin.AsPayment)
				wantBookAlarms(w, beijing, "bank_differs double 400.00", "bank_differs double 400.00")
			})
		})
	}
}

// TestBatchThatWasRepeatedBeforeAMergerIsOpen: Fuzhou has paid its list, and the bank has executed it
// again. The statement is matched by Fuzhou, or by Xiamen after it has taken over Fuzhou.
func TestBatchThatWasRepeatedBeforeAMergerIsOpen(t *testing.T) {
	t.Parallel()
	for name, at := range map[string]federation.Region{"own": fuzhou, "merged": xiamen} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withDebt(t, func(w *countrytest.Country, reference string) {
				w.WantList(fuzhou, "400.00")
				first, second := entry("A", fuzhou, -400_00, "批量代付"), entry("B", fuzhou, -400_00, "批量代付")
				w.Must(w.Match(fuzhou, fuzhou, first))
				w.Must(w.Decide(fuzhou, "A", admin.AsPayment, reference))
				w.Must(w.Match(beijing, beijing, entry("1", fuzhou, 400_00, reference)))
				w.Work(five...)
				w.Work(five...)
				if at != fuzhou {
					w.Leave(at, fuzhou)
					w.Settle(beijing, fujian, xiamen, chengdu)
				}
				w.Must(w.Match(at, fuzhou, second))
				wantOpen(w, at, "B no_reference")
			})
		})
	}
}
