package bank_test

import (
	"slices"
	"testing"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/countrytest"
)

// TestRepeatedBatchWithTheOwnAccountIsOpen: the bank shows the payer's own account in the row of a batch.
func TestRepeatedBatchWithTheOwnAccountIsOpen(t *testing.T) {
	t.Parallel()
	withTwoPayees(t, func(w *countrytest.Country, list []admin.ListedPayment) {
		w.Must(w.Match(beijing, beijing, entry("A", beijing, -800_00, "批量代付")))
		takeAdvice(w, beijing, "A", admin.AsPayment)
		confirmAtPayees(w, list)
		w.Must(w.Match(beijing, beijing, entry("B", beijing, -800_00, "批量代付")))
		wantOpen(w, beijing, "B no_reference")
	})
}

// TestReturnOfLastMonthIsAdvised: December's transfers are confirmed, and the page shows January.
func TestReturnOfLastMonthIsAdvised(t *testing.T) {
	t.Parallel()
	withTwoPayees(t, func(w *countrytest.Country, list []admin.ListedPayment) {
		january := ledger.FindMonth(date.Of(time.Now()))
		payRowByRow(w, beijing, list)
		confirmAtPayees(w, list)
		settleJanuary(w, fuzhou, beijing, 250_00)
		w.Must(w.Match(beijing, beijing, entry("R", chengdu, 400_00, "退汇")))
		var shown admin.Clearing
		w.ReadBook(beijing).DescribeEntries(january, &shown)
		e := shown.Unidentified[0]
		if r := shown.Returnable[e.ID]; len(r) == 0 || r[0].Peer == "" {
			w.T.Errorf("the page cannot name the payee: %+v", r)
		}
		if !slices.ContainsFunc(e.Help.Advice, func(a admin.BankAdvice) bool { return a.As == admin.AsReturn }) {
			w.T.Errorf("no return is advised. The page has %v, and the advice is %+v", shown.Returnable[e.ID], e.Help)
		}
		w.Must(w.Decide(beijing, "R", admin.AsReturn, w.FindTransfer(beijing, chengdu).Reference+"-1"))
	})
}
