package overapi_test

// This file compares cashiers' books with a region's daily bills, and tests the shortfalls in those bills.

import (
	"encoding/csv"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/ops/platformbooks"
	"gongji/gateway/internal/simtest/regiontest"
)

const (
	bookHeadings = "day,institution,bill_id,amount,cash,relatives"
	bookDay      = "2000-01-01"
	nextBookDay  = "2000-01-02"
)

// bookkeeper is a cashier whose regions' clock can jump.
type bookkeeper struct {
	*cashier
}

// RoundTrip lets a client call the visit region.
func (k *bookkeeper) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Body == nil {
		r.Body = http.NoBody
	}
	r.RequestURI = r.URL.RequestURI()
	answer := httptest.NewRecorder()
	k.servers[k.at].ServeHTTP(answer, r)
	return answer.Result(), nil
}

func withBookkeeper(t *testing.T, format int, act func(k *bookkeeper)) {
	t.Helper()
	k, ahead := new(bookkeeper), new(atomic.Int64)
	core := &refusingCore{SimCore: adaptertest.NewCore(0, time.Now, adaptertest.Faults{})}
	config := regiontest.Config{
		Cores: map[federation.Region]adapters.Core{beijing: core}, Format: format, Clock: clockAhead(ahead),
	}
	withFederation(t, config, func(w *world) {
		k.cashier = &cashier{
			world: w, at: shanghai, core: core, ahead: ahead,
			son: regiontest.NewEmployee("110000", "Son", 1, 0), mother: regiontest.NewResident("350100", "Mother", 2),
		}
		core.AddPerson(regiontest.CorePersonOf(k.son), adapters.Account{
			Scheme: adapters.SchemeEmployee, Status: 1, Balance: sonsBalance, Opening: sonsBalance, Year: 2000,
		})
		w.openAccounts(k.mother)
		w.makeGrant(k.son, k.mother)
		act(k)
	})
}

// jumpTo sets the clock to the given time after the first midnight.
func (k *bookkeeper) jumpTo(sinceMidnight time.Duration) {
	passTime(time.Second)
	k.ahead.Store(int64(untilMidnight() + sinceMidnight))
	passTime(5 * time.Second)
}

// named returns a request for a bill of 200.00 with the given ID.
func (k *bookkeeper) named(id string) object {
	return changed(k.newBill(), "bill", object{"id": id, "total": "200.00", "fund_paid": "0.00", "self_borne": "200.00"})
}

// send settles or reverses a request, requires the result, and returns the path of its payment.
func (k *bookkeeper) send(call string, request object, want string) string {
	k.t.Helper()
	_, r, problem := postJSON[client.BillResult](k.world, k.at, "/v1/payments/"+call, request)
	if r.Result != want {
		k.t.Fatalf("%s: got %+v %s, want %s", call, r, problem, want)
	}
	passTime(time.Second)
	if r.Payment == nil {
		return ""
	}
	return "/v1/payments/" + r.Payment.PaymentID
}

func (k *bookkeeper) pay(id string) object {
	k.t.Helper()
	request := k.named(id)
	k.send("settle", request, "paid")
	return request
}

func (k *bookkeeper) payShort(id string) object {
	k.t.Helper()
	k.core.refusesCaptures.Store(true)
	defer k.core.refusesCaptures.Store(false)
	return k.pay(id)
}

// compare returns the findings for a file. One that is no difference begins with "note".
func (k *bookkeeper) compare(file string) ([]string, error) {
	k.t.Helper()
	path := filepath.Join(k.t.TempDir(), "books.csv")
	gateway, err := client.New(client.Options{Nodes: []string{"http://127.0.0.1"}, HTTP: &http.Client{Transport: k}})
	if err = errors.Join(err, os.WriteFile(path, []byte(file), 0o600)); err != nil {
		k.t.Fatal(err)
	}
	var refusals spreadsheet.Refusals
	books, _, err := platformbooks.Read(path, spreadsheet.Choice{}, &refusals)
	if err != nil || refusals.All > 0 {
		k.t.Fatal(err, refusals.Kept)
	}
	comparison, err := books.Fetch(k.t.Context(), gateway, "", func() {})
	if err != nil {
		return nil, err
	}
	var found []string
	for f, failed := range comparison.Findings(k.t.Context()) {
		if failed != nil || f.ZH == "" || strings.Contains(f.EN+f.ZH, "%!") {
			k.t.Fatal(f, failed)
		}
		if !f.IsDifference {
			f.EN = "note " + f.EN
		}
		found = append(found, f.EN)
	}
	return found, nil
}

// bookRows makes rows of one day from the cells that follow the institution.
func bookRows(day string, rows ...string) string {
	var text strings.Builder
	for _, row := range rows {
		fmt.Fprintf(&text, "%s,H31000000001,%s\n", day, row)
	}
	return text.String()
}

// wantFindings compares rows under the plain headings, and matches the findings with patterns.
func (k *bookkeeper) wantFindings(rows string, patterns ...string) {
	k.t.Helper()
	k.wantFindingsOf(bookHeadings+"\n"+rows, patterns...)
}

func (k *bookkeeper) wantFindingsOf(file string, patterns ...string) {
	k.t.Helper()
	found, err := k.compare(file)
	matches := func(finding, pattern string) bool { return regexp.MustCompile("^" + pattern).MatchString(finding) }
	if err != nil || !slices.EqualFunc(found, patterns, matches) {
		k.t.Errorf("%v\ngot:\n%s\nwant:\n%s", err, strings.Join(found, "\n"), strings.Join(patterns, "\n"))
	}
}

// TestCorrectBooksHaveNoDifference: the money of a day's bills moves before and after midnight.
func TestCorrectBooksHaveNoDifference(t *testing.T) {
	t.Parallel()
	withBookkeeper(t, 0, func(k *bookkeeper) {
		reversed, unbooked, lowered := k.pay("reversed"), k.pay("unbooked"), k.pay("lowered")
		k.pay("007")
		k.pay("=1+1")
		k.payShort("short")
		canceledShort := k.payShort("canceled-short")
		twice := k.pay("twice")
		k.send("settle", k.again(twice), "already_paid")
		k.send("reverse", twice, "reversed")
		k.send("settle", changed(k.again(twice), "amount", "150.00"), "paid")
		k.core.refusesRefunds.Store(true)
		k.send("reverse", k.pay("failed-refund"), "refund_failed")
		k.core.refusesRefunds.Store(false)
		k.jumpTo(-time.Minute)
		late := k.wantPayment(releasedPayment, k.named("late"), "held")
		k.jumpTo(0)
		mustPost[client.Payment](k.world, k.at, late+"/confirm", object{})
		k.jumpTo(time.Hour)
		for _, request := range []object{reversed, unbooked, canceledShort} {
			k.send("reverse", request, "reversed")
		}
		refund := object{"amount": "10.00", "reason": "drug returned"}
		mustPost[client.Refund](k.world, k.at, k.send("settle", lowered, "paid")+"/refunds", refund)
		k.pay("tomorrow")

		first := bookRows(bookDay, "reversed,0,0,0", "lowered,190,0,190", "007,200,0,200", "=1+1,200,0,200",
			"short,200,0,200", "canceled-short,0,0,0", "twice,200,50,150", "failed-refund,200,0,200", "cash,80,80,0")
		second := bookRows(nextBookDay, "tomorrow,200,0,200")
		k.wantFindings(first + bookRows(bookDay, "late,200,0,200"))
		k.wantFindings(second + bookRows(nextBookDay, "late,200,0,200"))
		k.wantFindings(first, `note Bill "late".* may belong to 2000-01-02`)
		k.wantFindings(second, `note Bill "late".* may belong to 2000-01-01`)
		k.wantFindings(first+second, `Bill "late".* the books lack the bill`)
		k.wantFindings(second+bookRows(nextBookDay, "late,200,200,0"), `Bill "late".* overpaid by 200.00`)
		if _, err := k.compare(bookHeadings + "\n" + strings.Replace(first, ",007,", ",7,", 1)); err == nil ||
			!strings.Contains(err.Error(), `row 4: the bill ID "007" has lost its leading zeros`) {
			t.Errorf("a shortened ID gives %v", err)
		}
		if _, err := k.compare(bookHeadings + "\n" + bookRows("2000-01-04", "future,1,1,0")); err == nil {
			t.Error("a day that has not begun was compared")
		}
	})
}

// TestHonestBooksShowAWrongCashier: each bill has one mistake, and its row has the cash that was collected.
func TestHonestBooksShowAWrongCashier(t *testing.T) {
	t.Parallel()
	withBookkeeper(t, 0, func(k *bookkeeper) {
		k.pay("new-ids-1")
		k.pay("new-ids-2")
		k.send("reverse", k.again(k.pay("own-msgid")), "reversed")
		k.payShort("from-captured")
		k.pay("after-cash")
		again := k.named("asked-again")
		k.send("reverse", again, "reversed")
		k.send("settle", k.again(again), "paid")
		k.wantPayment("/v1/quotes", k.named("quote"), "held")
		k.wantPayment(releasedPayment, k.named("held"), "held")
		k.pay("repeated")
		k.pay("no-refund")
		k.pay("cash-return")
		k.pay("wrong-share")
		other := k.pay("others-paid")
		k.send("reverse", k.again(other), "reversed")
		k.send("reverse", other, "reversed")
		k.wantFindings(bookRows(bookDay,
			"new-ids-2,200,0,200", "own-msgid,0,0,0", "from-captured,200,200,0", "after-cash,200,200,200",
			"asked-again,200,200,0", "quote,200,0,200", "held,200,0,200", "repeated,200,0,200", "repeated,200,0,200",
			"no-refund,290,100,190", "cash-return,0,-200,200", "wrong-share,200,0,0", "others-paid,200,0,200",
			"\"a\x1b[2J\",50,40,0"),
			`Bill "own-msgid".* row 3.* Relatives have paid 200.00 too much, and the patient 0.00`,
			`Bill "from-captured".* overpaid by 200.00`,
			`Bill "after-cash".* The patient has paid 200.00 too much`,
			`Bill "asked-again".* overpaid by 200.00`,
			`Bill "quote".* has 0.00. The patient has paid 200.00 too little`,
			`Bill "held".* still in progress`,
			`Bill "repeated".* Row 10 has the same bill`,
			`Bill "no-refund".* overpaid by 10.00.* return no cash`,
			`Bill "cash-return".* returned more than it collected`,
			`Bill "wrong-share".* Nobody has paid too much`,
			`Bill "others-paid".* 200.00 too little`,
			`Bill "a\\x1b\[2J".* 10.00 too little`,
			`Bill "new-ids-1".* the books lack the bill. It may still be in progress`)
	})
}

// TestBooksCountAPaymentThatIsBeingCaptured: it is final for the cashier, but in no daily bill yet.
func TestBooksCountAPaymentThatIsBeingCaptured(t *testing.T) {
	t.Parallel()
	withBookkeeper(t, 0, func(k *bookkeeper) {
		held := k.wantPayment(releasedPayment, k.named("slow"), "held")
		k.Bus.Cut(federation.Lane{From: shanghai, To: beijing})
		k.wantPayment(held+"/confirm", k.newAct(), "capturing")
		k.wantFindings(bookRows(bookDay, "slow,200,0,200"))
		k.wantFindings(bookRows(bookDay, "slow,200,200,0"), `Bill "slow".* still in progress.* overpaid by 200.00`)
		k.wantFindings(bookRows(bookDay, "other,5,5,0"), `Bill "slow".* lack the bill. It may still be in progress`)
	})
}

// TestBooksOfACenter: the file has national headings and several visit regions, and another platform has paid
// a whole bill and a part of another.
func TestBooksOfACenter(t *testing.T) {
	t.Parallel()
	withBookkeeper(t, 0, func(k *bookkeeper) {
		k.send("settle", changed(k.named("shared"), "amount", "120.00"), "paid")
		for id, amount := range map[string]string{"app": "200.00", "shared": "80.00"} {
			request := k.Regions[k.at].PaymentRequest(k.mother, id, "200.00")
			request.Bill.ID, request.Amount, request.Confirm = id, amount, client.ConfirmAuto
			_, _, err := k.Regions[k.at].Service.CreatePayment(k.t.Context(), regiontest.RequestKey(id), request)
			if err != nil {
				k.t.Fatal(err)
			}
		}
		passTime(time.Second)
		k.wantFindingsOf(
			"setl_time,fixmedins_code,setl_id,psn_part_amt,acct_pay,acct_mulaid_pay,psn_cash_pay,mdtrtarea_admvs\n"+
				bookRows(bookDay+" 08:00:00", "app,250,230,200,20,310000", "shared,120,120,120,0,310000",
					"app,90,90,90,0,110000", "typo,90,90,90,0,310009", "own-money,250,30,0,250,310000"),
			`Bill "typo".* 90.00 too little`, `Bill "own-money".* 30.00 too much`)
	})
}

// shortfallRows returns the kind, the amounts and the last cell of each row of a daily bill.
func (k *bookkeeper) shortfallRows(day string) string {
	k.t.Helper()
	rows, err := csv.NewReader(k.get(k.at, "/v1/daily-bills/"+day).Body).ReadAll()
	if err != nil || len(rows[0]) != 15 {
		k.t.Fatal(rows, err)
	}
	var cells []string
	for _, row := range rows[1 : len(rows)-1] {
		cells = append(cells, row[0], row[2], row[3], row[9], row[14])
	}
	return strings.Join(cells, " ")
}

// TestDailyBillShowsAShortfallAndItsCancellation: the rows move no money, and no closed day changes.
func TestDailyBillShowsAShortfallAndItsCancellation(t *testing.T) {
	t.Parallel()
	withBookkeeper(t, ledger.FormatBills, func(k *bookkeeper) {
		older := k.payShort("older")
		k.put(&ledger.Upgrade{Format: ledger.FormatNewest})
		newer := k.payShort("newer")
		k.jumpTo(time.Hour)
		k.wantFindings(bookRows(bookDay, "older,200,0,200", "newer,200,0,200"))
		closed := k.get(k.at, firstBill).Body.String()
		for _, request := range []object{newer, newer, older} {
			k.send("reverse", request, "reversed")
		}
		if later := k.get(k.at, firstBill).Body.String(); later != closed {
			t.Errorf("the closed day %s has become %s", closed, later)
		}
		for day, want := range map[string]string{
			bookDay:                  "shortfall 0.00 0.00 newer 200.00",
			bookDay + "?headings=zh": "短款 0.00 0.00 newer 200.00",
			nextBookDay: "shortfall_canceled 0.00 0.00 newer 200.00 " +
				"shortfall 0.00 0.00 older 200.00 shortfall_canceled 0.00 0.00 older 200.00",
		} {
			if got := k.shortfallRows(day); got != want {
				t.Errorf("%s has %q, want %q", day, got, want)
			}
		}
		k.wantFindings(bookRows(bookDay, "older,0,0,0", "newer,0,0,0"))
	})
}
