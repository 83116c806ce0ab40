package archive_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// billingRegion is a region whose payments leave the state after a minute.
type billingRegion struct {
	*regiontest.Region

	t        *testing.T
	patient  regiontest.Person
	requests int
}

// withArchivedBills pays each bill in full, and calls act when the payments have left the state.
func withArchivedBills(t *testing.T, bills []string, act func(*billingRegion)) {
	t.Helper()
	folder := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		f, err := regiontest.New(regiontest.Config{
			Codes: []federation.Region{regiontest.Beijing}, Archives: folder, PaymentAge: time.Minute,
		})
		if err != nil {
			t.Fatal(err)
		}
		f.Start(t)
		synctest.Wait()
		r := &billingRegion{Region: f.Regions[regiontest.Beijing], t: t}
		payer := regiontest.NewEmployee(string(r.Code), "王建国", 1, 1_000_000)
		r.patient = regiontest.NewResident(string(r.Code), "王小明", 2)
		r.must(r.OpenAccounts(t.Context(), payer, r.patient))
		_, err = r.MakeGrant(t.Context(), payer, r.patient)
		r.must(err)
		var last client.Payment
		for _, bill := range bills {
			last, err = r.payBill(bill)
			r.must(err)
		}
		<-time.After(5 * time.Minute)
		r.must(r.ReadState(func(v ledger.View) error {
			p, err := v.Payment(last.PaymentID)
			if p != nil {
				t.Errorf("the payment is still in the state, and is %s", p.State)
			}
			return err
		}))
		act(r)
	})
}

func (r *billingRegion) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// payBill requests the whole of a bill for a new visit.
func (r *billingRegion) payBill(id string) (client.Payment, error) {
	r.requests++
	form := r.PaymentRequest(r.patient, strconv.Itoa(r.requests), "10.00")
	form.Bill.ID, form.Confirm = id, "auto"
	p, _, err := r.Service.CreatePayment(r.t.Context(), regiontest.RequestKey("bill-"+form.VisitID), form)
	return p, err
}

func (r *billingRegion) wantRejected(bills ...string) {
	r.t.Helper()
	for _, id := range bills {
		if p, err := r.payBill(id); !strings.Contains(fmt.Sprint(err), string(code.AmountExceedsSelfBorne)) {
			r.t.Errorf("bill %q is paid again: %s, %v", id, p.Status, err)
		}
	}
}

func (r *billingRegion) hasUncheckedBill() bool {
	return slices.ContainsFunc(r.Audits.List(), func(e string) bool { return strings.Contains(e, "bill_unchecked") })
}

// Each of the bills 1 to 7 is archived with one padding, and is sent again with another. The service trims every kind
// of space, although the API accepts only the ASCII space.
var (
	archivedBills = []string{"1", "2 ", "   3    ", "4\t", "\u30005", "6\u00a0", "7       ", "55 "}
	repeatedBills = []string{" 1 ", "2       ", "3", "4", "5 ", "6", " 7", "7       "}
)

// TestArchivedBillIsRejectedWithAnyPadding: the spaces around the ID of an archived bill do not matter.
func TestArchivedBillIsRejectedWithAnyPadding(t *testing.T) {
	withArchivedBills(t, archivedBills, func(r *billingRegion) {
		r.wantRejected(repeatedBills...)
		for _, other := range []string{"5 5", "8 ", "0"} {
			_, err := r.payBill(other)
			r.must(err)
		}
	})
	withArchivedBills(t, []string{"9 ", "7    "}, func(r *billingRegion) { r.wantRejected("9    ") })
}

// TestOldIndexLearnsPaddedBills: an index of release 0.3.0 lists a bill only as it was sent. The node
// completes it, and reports until then that it has not checked a bill.
func TestOldIndexLearnsPaddedBills(t *testing.T) {
	withArchivedBills(t, archivedBills, func(r *billingRegion) {
		synctest.Wait()
		indexes, err := filepath.Glob(filepath.Join(r.Payments.Dir, "index-*"))
		r.must(err)
		r.must(archive.WriteOldIndex(r.Payments, filepath.Base(indexes[0]), archivedBills))
		if r.wantRejected("2 ", "1 "); !r.hasUncheckedBill() {
			r.t.Error("the audit log does not have the incomplete check")
		}
		<-time.After(2 * time.Minute)
		r.wantRejected(repeatedBills...)
	})
}

// TestAscendingPaddedBillsReadNoArchive: a CHAR column does not make each new bill read the indexes.
func TestAscendingPaddedBillsReadNoArchive(t *testing.T) {
	withArchivedBills(t, []string{"8    ", "9    "}, func(r *billingRegion) {
		synctest.Wait()
		r.must(os.RemoveAll(r.Payments.Dir))
		if _, err := r.payBill("10   "); err != nil || r.hasUncheckedBill() {
			r.t.Errorf("the bill has needed an archive: %v", err)
		}
	})
}
