package ledgertest

// This file lets records grow old and moves them to payment archives.

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// OneDay is the length of a business day.
const OneDay = 24 * time.Hour

// AgingFederation is a federation whose payment archives are kept in memory. The son pays from Beijing, and his mother
// is treated in Shanghai.
type AgingFederation struct {
	*Federation

	Files map[federation.Region][][]ledger.Bundle
}

// NewAgingFederation makes Beijing and Shanghai with a payer and a beneficiary.
func NewAgingFederation(t *testing.T) *AgingFederation {
	t.Helper()
	f := &AgingFederation{New(t, Beijing, Shanghai), map[federation.Region][][]ledger.Bundle{}}
	f.Son = f.Live("Son", Beijing, Employee(1_000_000, 1_000_000))
	f.Mother = f.Live("Mother", Shanghai, Resident())
	f.Grants(f.Son, f.Mother)
	return f
}

// NewOrder is a request whose id has its time, as the ids of the service have.
func (f *AgingFederation) NewOrder(who Someone, amount string) *ledger.CreatePayment {
	c := f.Bill(Shanghai, who, amount)
	letters := make([]byte, ledger.TimeLetters)
	for i, ms := len(letters)-1, f.Now.UnixMilli(); i >= 0; i, ms = i-1, ms>>5 {
		letters[i] = ledger.IDLetters[ms&31]
	}
	c.PaymentID = fmt.Sprintf("p-%s-%s%013d", Shanghai, letters, f.Fresh)
	c.Ticket, c.AutoConfirm = []byte(TicketOf(c.PaymentID)), true
	return c
}

// Pay applies a payment in Shanghai, and requires that all of it is captured.
func (f *AgingFederation) Pay(c *ledger.CreatePayment) *ledger.PaymentRecord {
	f.T.Helper()
	f.Must(Shanghai, c)
	f.Flow()
	p := f.Payment(c.PaymentID)
	if p.CapturedSum() != c.Amount {
		f.T.Fatalf("the payment is %s: %v", p.State, p.Declines)
	}
	return p
}

// CloseDays closes the open days before today in every region.
func (f *AgingFederation) CloseDays() {
	f.T.Helper()
	for _, at := range f.Order {
		days, err := f.View(at).ListOpenDays(at, date.Of(f.Now)-1)
		NoError(f.T, err)
		for _, d := range days {
			sum, err := f.View(at).SumDay(d.Peer, d.Day, "")
			NoError(f.T, err)
			f.Must(at, &ledger.CloseDay{Closed: ledger.ClosedDay{A: Beijing, B: Shanghai, Day: d.Day, Sum: sum}})
		}
	}
}

// ClearDays closes all past days and clears them. It returns what Beijing has owed, in fen.
func (f *AgingFederation) ClearDays() int64 {
	f.T.Helper()
	f.CloseDays()
	lines, err := f.View(Beijing).ListDue(Beijing, Shanghai, ledger.FindMonth(date.Of(Begins)), date.Of(f.Now))
	other, failed := f.View(Shanghai).ListDue(Shanghai, Beijing, ledger.FindMonth(date.Of(Begins)), date.Of(f.Now))
	if err != nil || failed != nil || !slices.Equal(lines, other) {
		f.T.Fatalf("the regions disagree: %v, %v, %v, %v", lines, other, err, failed)
	}
	round := ledger.Round{ID: f.ID(date.Of(f.Now).String(), Beijing), Organizer: Beijing, Lines: lines}
	for _, at := range f.Order {
		f.Must(at, &ledger.KeepRound{Round: round})
	}
	var owed int64
	for _, l := range lines {
		owed += l.AToB.Fen()
	}
	return owed
}

// NoError ends the test if there is an error.
func NoError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// CutPayments cuts and seals an archive if one is due, and returns its number or 0.
func (f *AgingFederation) CutPayments(at federation.Region) uint64 {
	f.T.Helper()
	no, err := f.View(at).NextPaymentCut(f.Now, ledger.PaymentAge)
	NoError(f.T, err)
	for done := no == 0; !done; {
		done = f.Must(at, &ledger.CutPayments{No: no, Age: ledger.PaymentAge}).Replay
	}
	a, err := f.View(at).PaymentArchive(no)
	if NoError(f.T, err); no == 0 || a == nil {
		return 0
	}
	var file []ledger.Bundle
	for i := range a.Pages {
		page, err := f.View(at).BundlePage(no, i)
		NoError(f.T, err)
		file = append(file, page.Bundles...)
	}
	if federation.Root(Hash, leavesOf(file)) != a.Root {
		f.T.Fatal("the pages do not have the archive's root")
	}
	f.Files[at] = append(f.Files[at], file)
	f.Must(at, &ledger.SealPayments{No: no, Digest: a.Root, KeyID: "key"})
	return no
}

func leavesOf(file []ledger.Bundle) [][32]byte {
	var leaves [][32]byte
	for i := range file {
		leaves = append(leaves, file[i].Leaf(Hash))
	}
	return leaves
}

// DropPayments deletes an archive's records from the state. It checks that one file is not enough for two.
func (f *AgingFederation) DropPayments(at federation.Region, no uint64) {
	f.T.Helper()
	f.Must(at, &ledger.ConfirmPayments{Node: "a", Through: no})
	if out := f.Apply(at, &ledger.DropPayments{No: no, Need: 2}); out.Code != code.WrongState {
		f.T.Fatal("the state drops an archive that only one node has")
	}
	f.Must(at, &ledger.ConfirmPayments{Node: "b", Through: no})
	for f.Apply(at, &ledger.DropPayments{No: no, Need: 2}).Code == "" {
		f.Same(at)
	}
}

// Archive cuts and drops one payment archive in every region that has something to cut.
func (f *AgingFederation) Archive() {
	f.T.Helper()
	for _, at := range f.Order {
		if no := f.CutPayments(at); no != 0 {
			f.DropPayments(at, no)
		}
	}
}

// Age clears everything, and archives what is old enough after so many days.
func (f *AgingFederation) Age(days int) {
	f.T.Helper()
	f.Pass(OneDay)
	f.ClearDays()
	f.Pass(time.Duration(days) * OneDay)
	f.Archive()
}

// Find makes the command that recalls the newest archived version of a key.
func (f *AgingFederation) Find(at federation.Region, key []byte) *ledger.Recall {
	for n, file := range slices.Backward(f.Files[at]) {
		for i, b := range file {
			if slices.ContainsFunc(b.RecallKeys(), func(k []byte) bool { return bytes.Equal(k, key) }) {
				return &ledger.Recall{Key: key, Proof: ledger.ProveBundle(Hash, uint64(n+1), leavesOf(file), i, b)}
			}
		}
	}
	return &ledger.Recall{Key: key}
}

// RecallWaiting does the leaders' work.
func (f *AgingFederation) RecallWaiting() {
	f.T.Helper()
	for range 2 { // a response can wait in the other region
		f.Flow()
		for _, at := range f.Order {
			for _, key := range f.View(at).ListWaiting() {
				f.Must(at, f.Find(at, key))
			}
		}
	}
	f.Flow()
}

// CountKeys counts the keys of a region that contain the unique part of a payment's id. It ignores evidence, alarms,
// day lists and the records of archives, which have their own lifetimes.
func (f *AgingFederation) CountKeys(at federation.Region, p *ledger.PaymentRecord) int {
	n := 0
	f.View(at).State.Scan(nil, nil, func(key, _ []byte) bool {
		if !strings.Contains("I!H<", string(key[:1])) && bytes.Contains(key, []byte(p.ID[1:])) {
			n++
		}
		return true
	})
	return n
}

// WantInState checks whether each region's state still has keys of a payment.
func (f *AgingFederation) WantInState(p *ledger.PaymentRecord, want bool) {
	f.T.Helper()
	for _, at := range f.Order {
		if n := f.CountKeys(at, p); n > 0 != want {
			f.T.Fatalf("%s has %d keys of the payment", at, n)
		}
	}
}

// Measure returns the bytes of each letter, without the evidence and the audit log, which have their own archives.
func (f *AgingFederation) Measure(at federation.Region) (map[string]int, int) {
	sizes, sum := map[string]int{}, 0
	f.View(at).State.Scan(nil, nil, func(key, value []byte) bool {
		if !strings.Contains("eVoIWEQ", string(key[:1])) {
			sizes[string(key[:1])] += len(key) + len(value)
			sum += len(key) + len(value)
		}
		return true
	})
	return sizes, sum
}

// ForgetEvidence keeps a long test fast.
func (f *AgingFederation) ForgetEvidence() {
	for _, at := range f.Order {
		for _, n := range f.Regions[at].Nodes {
			for _, letter := range []byte("eVI") {
				for _, key := range state.Keys(n.Txn, []byte{letter}, "", 1<<20) {
					n.Txn.Delete(state.Key(letter, key))
				}
			}
		}
	}
}

// PayPremium pays next year's premium of a person in Beijing, and returns the payment and that person's number.
func (f *AgingFederation) PayPremium(asksHome bool) (*ledger.PaymentRecord, string) {
	f.T.Helper()
	father := f.Live("Father", Beijing, Resident())
	f.Grants(f.Son, father)
	c := f.NewOrder(father, "100.00")
	c.Purpose, c.InsuredYear, c.AsksHome = Premium, date.Of(f.Now).Year()+1, asksHome
	return f.Pay(c), f.Number(Beijing, father)
}
