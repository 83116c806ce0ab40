package bank

// This file recognizes the rows of a statement that another export has already stored with other serial numbers.

import (
	"cmp"
	"slices"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/formats/bankfile"
	"gongji/gateway/internal/fsm/ledger"
)

// likeness is what all exports of an account say about a row.
type likeness struct {
	day        date.Date
	incoming   bool
	amount     money.Amount
	references string
}

func makeLikeness(e *ledger.BankEntry) likeness {
	return likeness{e.Day, e.Incoming, e.Amount, e.Remark}
}

// findOwnAccount leaves the account empty if the statement fits several.
func (m *matching) findOwnAccount() {
	var all []string
	for _, region := range m.own {
		all = append(all, m.accounts[region]...)
	}
	slices.Sort(all)
	all = slices.Compact(all)
	m.hasSeveral = len(all) > 1
	all = slices.DeleteFunc(all, func(number string) bool { return differ(m.s.Account, number) })
	if len(all) == 1 {
		m.account = all[0]
	}
}

// differ reports whether two account numbers, which may be masked or missing, contradict each other.
func differ(x, y string) bool { return x != "" && y != "" && !bankfile.SameAccount(x, y) }

func (m *matching) findKnownRows() {
	m.known = map[int]*ledger.BankEntry{}
	rows := map[likeness][]*bankfile.Entry{}
	for i := range m.s.Entries {
		row := &m.s.Entries[i]
		like := likeness{row.Day, row.Incoming, row.Amount, joinReferences(m.findReferences(row.Remark))}
		if len(m.alike[like]) > 0 {
			rows[like] = append(rows[like], row)
		}
	}
	for like, shown := range rows {
		// One row can be stored both with and without the bank's serial, so the two kinds are never added up.
		m.pairRows(shown, m.listStored(like, false))
		m.pairRows(shown, m.listStored(like, true))
	}
}

// listStored lists this account's entries with a likeness and a kind of serial. It leaves out what operators have
// dismissed as repeated, which would otherwise hide a further payment.
func (m *matching) listStored(like likeness, isBuilt bool) []*ledger.BankEntry {
	stored := slices.DeleteFunc(slices.Clone(m.alike[like]), func(e *ledger.BankEntry) bool {
		isOwn := !m.hasSeveral || m.account != "" && e.Own == m.account
		return !isOwn || e.Void && e.Why == WhyRepeated || hasBuiltSerial(e) != isBuilt
	})
	slices.SortStableFunc(stored, func(x, y *ledger.BankEntry) int { return cmp.Compare(x.Serial, y.Serial) })
	return stored
}

// pairRows gives each stored entry to at most one row. If there are more rows than entries, operators must decide.
func (m *matching) pairRows(rows []*bankfile.Entry, stored []*ledger.BankEntry) {
	if len(rows) > len(stored) {
		return
	}
	// A row with an entry's own serial chooses first.
	for _, fits := range []func(*bankfile.Entry, *ledger.BankEntry) bool{hasSameSerial, mayBeSameRow} {
		rows = slices.DeleteFunc(slices.Clone(rows), func(row *bankfile.Entry) bool { return m.known[row.Row] != nil })
		for _, row := range rows {
			at := slices.IndexFunc(stored, func(e *ledger.BankEntry) bool {
				return fits(row, e) && !differ(row.Account, e.Account)
			})
			if at >= 0 {
				m.known[row.Row] = stored[at]
				stored = slices.Delete(stored, at, at+1)
			}
		}
	}
}

func hasBuiltSerial(e *ledger.BankEntry) bool {
	_, balance := bankfile.ParseBuiltSerial(e.Day, e.Serial)
	return balance != ""
}

func hasSameSerial(row *bankfile.Entry, e *ledger.BankEntry) bool {
	return row.Serial == e.Serial || row.Serial == e.Alias
}

// mayBeSameRow is false for two serial numbers of the bank, and for two balances or times that differ. A return and its
// repayment leave the balance of the first debit.
func mayBeSameRow(row *bankfile.Entry, e *ledger.BankEntry) bool {
	rowClock, rowBalance := bankfile.ParseBuiltSerial(row.Day, row.Serial)
	clock, balance := bankfile.ParseBuiltSerial(e.Day, e.Serial)
	switch {
	case rowBalance == "":
		return balance != "" && e.Alias == ""
	case balance == "":
		return true
	}
	return rowBalance == balance && (rowClock == clock || rowClock == "" || clock == "")
}

// noteDetails adds what a row says about its entry, and reports whether a stored entry lacks any of it.
func (m *matching) noteDetails(e *ledger.BankEntry, row *bankfile.Entry) bool {
	before := *e
	e.Own, e.Label = cmp.Or(e.Own, m.account), cmp.Or(e.Label, lookUpLabel(row.Remark).word)
	if hasBuiltSerial(e) && !hasBuiltSerial(&ledger.BankEntry{Day: row.Day, Serial: row.Serial}) {
		e.Alias = row.Serial
	}
	return e.Alias != before.Alias || e.Own != before.Own && m.hasSeveral || e.Label != before.Label && e.SumOpen() > 0
}

// ListTwins returns the other entries that an export with other serial numbers could have made of the same row. Those
// that already count come first.
func (b *Book) ListTwins(e *ledger.BankEntry) []*ledger.BankEntry {
	twins := slices.DeleteFunc(slices.Clone(b.alike[makeLikeness(e)]), func(other *ledger.BankEntry) bool {
		return other.ID == e.ID || differ(other.Account, e.Account) || differ(other.Own, e.Own)
	})
	slices.SortStableFunc(twins, func(x, y *ledger.BankEntry) int { return cmp.Compare(y.Transfer, x.Transfer) })
	return twins
}
