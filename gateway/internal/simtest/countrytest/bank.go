package countrytest

// This file does the finance office's work with payment lists and bank statements.

import (
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/formats/bankfile"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/settlement/bank"
)

// Confirm lets a region confirm its side of a transfer.
func (w *Country) Confirm(at, peer string, x admin.ClearingTransfer) {
	w.T.Helper()
	c, err := w.Regions[federation.Region(at)].PlanConfirmation(w.T.Context(), x.Round, federation.Region(peer),
		w.ParseAmount(x.Amount), "bank "+x.Round+x.From+x.To)
	w.Must(err)
	w.Put(federation.Region(at), c)
}

// NewEntry is a row of today. A negative amount is paid to the other region.
func NewEntry(serial string, other federation.Region, amount money.Amount, remark string) bankfile.Entry {
	return bankfile.Entry{
		Serial: serial, Day: date.Of(time.Now()), Incoming: amount > 0, Amount: max(amount, -amount),
		Account: AccountOf(other), Remark: remark,
	}
}

// NewStatement returns a statement of an owner's account, for the last two months. Its first entry is in row 2.
func NewStatement(owner federation.Region, entries ...bankfile.Entry) *bankfile.Statement {
	today := date.Of(time.Now())
	s := &bankfile.Statement{
		Account: AccountOf(owner), AccountRow: 1, From: today - 62, Until: today, Entries: slices.Clone(entries),
	}
	for i := range s.Entries {
		s.Entries[i].Row = i + 2
	}
	return s
}

// Match lets a region match a statement of an owner's account.
func (w *Country) Match(at, owner federation.Region, entries ...bankfile.Entry) error {
	c, err := w.Regions[at].Bank().PlanMatch(w.T.Context(), NewStatement(owner, entries...))
	if err != nil {
		return err
	}
	return w.Try(at, c)
}

// Reverse lets a region's operators reverse a confirmation or a bank entry.
func (w *Country) Reverse(at federation.Region, id string) {
	w.T.Helper()
	c, err := w.Regions[at].Bank().PlanReversal(w.T.Context(), id)
	w.Must(err)
	w.Put(at, c)
}

// Decide lets a region's operators decide about an order, or about the open entry whose serial is id. Each of the
// targets can have a colon and an amount, which is the fee of a return. For arrived, the only target is the amount.
func (w *Country) Decide(at federation.Region, id, as string, targets ...string) error {
	d := admin.BankDecision{ID: id, As: as}
	for _, e := range w.ReadStatement(at).Unidentified {
		if e.Serial == id {
			d.ID = e.ID
		}
	}
	for _, target := range targets {
		of, amount, _ := strings.Cut(target, ":")
		if as == admin.AsReturn {
			d.Fee, amount = amount, ""
		}
		d.Of = append(d.Of, admin.BankShare{ID: of, Amount: amount})
	}
	if as == admin.AsArrived {
		d.Amount, d.Of = targets[0], nil
	}
	c, err := w.Regions[at].Bank().PlanDecisions(w.T.Context(), []admin.BankDecision{d})
	if err != nil {
		return err
	}
	return w.Try(at, c)
}

// ReadBook returns a region's transfers with their orders and allocations.
func (w *Country) ReadBook(at federation.Region) *bank.Book {
	in := w.Regions[at].Ledger.InForce()
	return ReadView(w, at, func(v ledger.View) (*bank.Book, error) { return bank.ReadBook(v, in) })
}

// TakeList exports a payment list.
func (w *Country) TakeList(at federation.Region) *admin.PaymentList {
	w.T.Helper()
	PassTime(time.Second)
	list, c, err := w.Regions[at].Bank().PlanList(w.T.Context())
	if w.Must(err); c != nil {
		w.Put(at, c)
		if w.Try(at, c) == nil {
			w.T.Error("two concurrent lists have the same transfer")
		}
	}
	return list
}

// WantList exports a payment list, and compares its amounts.
func (w *Country) WantList(at federation.Region, want string) *admin.PaymentList {
	w.T.Helper()
	list := w.TakeList(at)
	var got []string
	for _, p := range list.Payments {
		got = append(got, p.Amount)
	}
	if list.Copy {
		got = append(got, "copy")
	}
	if strings.Join(got, " ") != want {
		w.T.Fatalf("%s lists %q, want %q: %v", at, got, want, list.LeftOut)
	}
	return list
}

// FindTransfer returns a region's December transfer with a peer.
func (w *Country) FindTransfer(at, peer federation.Region) admin.ClearingTransfer {
	w.T.Helper()
	all := w.ReadStatement(at).Rounds[0].Transfers
	return all[slices.IndexFunc(all, func(x admin.ClearingTransfer) bool { return x.Peer == string(peer) })]
}

// WantState compares the state, settled amount and issue of a transfer, and checks the balance with the peer.
func (w *Country) WantState(at, peer federation.Region, want string) {
	w.T.Helper()
	x := w.FindTransfer(at, peer)
	if got := strings.TrimSpace(x.State + " " + x.Settled + " " + x.Issue); got != want {
		w.T.Fatalf("%s with %s: %q, want %q", at, peer, got, want)
	}
	for _, b := range w.ReadStatement(at).Balances {
		left := w.ParseAmount(x.Amount) - w.parseSigned(x.Settled)
		if !x.Incoming {
			left = -left
		}
		if b.Peer == x.Peer && (w.parseSigned(b.Closing) != left ||
			w.parseSigned(b.Opening)+w.parseSigned(b.Settlements)-w.parseSigned(b.Bank) != left) {
			w.T.Fatalf("%s has the balance %+v for %+v", at, b, x)
		}
	}
}

// WithTransfers lets Fuzhou and Xiamen each owe Beijing 400.00, in a settlement and in a round.
func WithTransfers(t *testing.T, test func(w *Country, reference string)) {
	t.Helper()
	for _, route := range []string{"center", "rounds"} {
		t.Run(route, func(t *testing.T) {
			t.Parallel()
			WithCenter(t, Five, func(w *Country) {
				if route == "rounds" {
					w.Put(Beijing, &ledger.JoinEpoch{Epoch: 1, Token: w.ReadMembership(Beijing).Token, Synced: true})
				}
				w.Owe(w.Day, Fuzhou, Beijing, 400_00)
				w.Owe(w.Day, Xiamen, Beijing, 400_00)
				w.Settle(Five...)
				w.ClearEverywhere()
				reference := w.FindTransfer(Fuzhou, Beijing).Reference
				if !ledger.IsReference(reference) || strings.HasPrefix(reference, ledger.RoundPrefix) != (route == "rounds") {
					w.T.Fatal(reference)
				}
				test(w, reference)
			})
		})
	}
}

// AccountOf returns the number of a region's bank account.
func AccountOf(code federation.Region) string { return "6222000000" + string(code) }
