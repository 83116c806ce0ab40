package bank

// This file matches a bank statement with this region's transfers.

import (
	"cmp"
	"context"
	"encoding/hex"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/text/width"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/formats/bankfile"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/lists"
)

const (
	// monthLength is the length of a reference's prefix and month. Less of a cut reference is not recognized.
	monthLength = len(ledger.SettlementPrefix + "2611")
	// linksMax is how many references an entry keeps, and how many entries that precede it.
	linksMax = 12
)

var referencePattern = regexp.MustCompile(fmt.Sprintf("(?:%s|%s)[0-9]{4,%d}", ledger.SettlementPrefix,
	ledger.RoundPrefix, ledger.ReferenceLength-2))

// matching is the work on one statement.
type matching struct {
	*booking

	s           *bankfile.Statement
	own, others []federation.Region // own has this region and those that it has taken over
	byAmount    map[money.Amount][]*ledger.OwnTransfer
	beginnings  map[string]bool     // of the transfers' references
	seen        map[string]int      // the rows by the IDs of their entries
	loose       []*ledger.BankEntry // the rows so far that count for no transfer

	account    string                    // the statement's, as the directory has it, or empty if that is unclear
	hasSeveral bool                      // this region has or had several accounts
	known      map[int]*ledger.BankEntry // the entries of other exports, by row
}

// PlanMatch returns the command that records a statement's entries about clearing, and the rows in keep. It has no
// entries if nothing is new. The error is an *Error that names the row if the statement belongs to another account.
func (o *Office) PlanMatch(ctx context.Context, s *bankfile.Statement, keep ...int) (*ledger.BookBank, error) {
	return o.planBooking(ctx, ledger.BookMatch, func(k *booking) error {
		k.c.Rows, k.c.From, k.c.Until = len(s.Entries), s.From, s.Until
		m := newMatching(k, s)
		err := m.checkStatement(keep)
		for i := 0; i < len(s.Entries) && err == nil; i++ {
			err = m.addRow(&s.Entries[i], slices.Contains(keep, s.Entries[i].Row))
		}
		k.c.Steps = nil // nobody has decided anything
		return err
	})
}

func newMatching(k *booking, s *bankfile.Statement) *matching {
	m := &matching{
		booking: k, s: s, byAmount: make(map[money.Amount][]*ledger.OwnTransfer), beginnings: map[string]bool{},
		seen: map[string]int{},
	}
	m.own, m.others = k.splitMembers()
	for _, t := range k.Transfers {
		for _, amount := range k.listAmounts(t) {
			m.byAmount[amount] = append(m.byAmount[amount], t)
		}
		for n := monthLength; n < len(t.Reference); n++ {
			m.beginnings[t.Reference[:n]] = true
		}
	}
	m.findOwnAccount()
	m.findKnownRows()
	return m
}

func (m *matching) checkStatement(keep []int) error {
	switch {
	case m.findAccount(m.in.Self).Number == "":
		return refuse("The directory has no bank account for this region. Ask the federation authority to add it.",
			"目录中没有本统筹区的银行账户，请联盟办公室补录。")
	case m.s.Account != "" && !m.isAccountOf(m.s.Account, m.own...):
		return reject("Row %d: the statement is for account %s, but this region clears through account %s. Export that "+
			"statement, or ask the federation authority to add the account to the directory.",
			"第 %d 行：该对账单属于账户 %s，而本统筹区的清算账户是 %s。请导出清算账户的对账单，或请联盟办公室把该账户补录到目录中。",
			m.s.AccountRow, m.s.Account, strings.Join(m.accounts[m.in.Self], ", "))
	case len(keep) > EntriesMax:
		return reject("At most %d rows can be kept at a time. Name fewer.", "每次最多保留 %d 行，请减少行数。", EntriesMax)
	}
	for _, row := range keep {
		if !slices.ContainsFunc(m.s.Entries, func(e bankfile.Entry) bool { return e.Row == row }) {
			return reject("Row %d has no entry to keep. Give the row's number as the spreadsheet shows it.",
				"第 %d 行没有可保留的流水。请按表格中显示的行号填写。", row)
		}
	}
	return nil
}

// findReferences returns a remark's whole references, even with wrong check digits, and the cut ones of this region's
// transfers. Banks wrap a remark's lines, and change the width and the case of its letters.
func (m *matching) findReferences(remark string) ([]string, []string) {
	whole, cut := map[string]bool{}, map[string]bool{}
	remark = strings.ToUpper(strings.Join(strings.Fields(width.Narrow.String(remark)), ""))
	for _, r := range referencePattern.FindAllString(remark, -1) {
		if len(r) == ledger.ReferenceLength {
			whole[r] = true
			continue
		}
		for r != "" && !m.beginnings[r] { // other digits may follow the cut
			r = r[:len(r)-1]
		}
		cut[r] = true
	}
	all := lists.Keys(whole)
	return all, slices.DeleteFunc(lists.Keys(cut), func(r string) bool { // another column may repeat it
		return r == "" || slices.ContainsFunc(all, func(w string) bool { return strings.HasPrefix(w, r) })
	})
}

// joinReferences returns what an entry keeps of a remark. The rest may name a person.
func joinReferences(whole, cut []string) string {
	all := slices.Concat(whole, cut)
	return strings.Join(all[:min(len(all), linksMax)], " ")
}

func (m *matching) isOwnAccount(shown string) bool {
	return m.isAccountOf(shown, m.in.Self) && !m.isAccountOf(shown, m.others...)
}

// checkRow rejects a row that shows the statement to be another region's, or to be corrupted.
func (m *matching) checkRow(row *bankfile.Entry, references []string) error {
	foreign := slices.ContainsFunc(references, func(r string) bool {
		from, to := federation.Region(r[monthLength:][:6]), federation.Region(r[monthLength+6:][:6])
		return strings.HasPrefix(r, ledger.SettlementPrefix) && ledger.IsReference(r) && !slices.Contains(m.own, from) &&
			!slices.Contains(m.own, to)
	})
	mirrored := len(references) > 0 && len(m.accounts[m.in.Self]) == 1 && m.isOwnAccount(row.Account)
	switch {
	case m.s.Account == "" && (foreign || mirrored):
		return reject("Row %d: this entry shows that the statement belongs to another region. Export the statement of "+
			"account %s.", "第 %d 行：该笔流水表明此对账单属于其他统筹区。请导出账户 %s 的对账单。", row.Row, m.findAccount(m.in.Self).Number)
	case row.Day > date.Of(m.office.Now()):
		return reject("Row %d: the date %s is in the future. Export the statement again.", "第 %d 行：日期 %s 晚于今天，请重新导出对账单。",
			row.Row, row.Day)
	case !ledger.IsSerial(row.Serial):
		return reject("Row %d: the bank's serial number has characters that cannot be printed. Export the statement again.",
			"第 %d 行：银行流水号含有不可见字符，请重新导出对账单。", row.Row)
	}
	return nil
}

// nameEntry needs more than the serial, which banks use again on other days, for a fee and for the rows of a batch.
func (m *matching) nameEntry(row *bankfile.Entry, references []string) string {
	if len(references) == 0 {
		references = []string{row.Account[max(len(row.Account)-visibleMin, 0):]} // exports mask the rest differently
	}
	sum := m.office.Sealer.Hash(fmt.Appendf(nil, "%s %q %t %d %q", row.Day, row.Serial, row.Incoming, row.Amount.Fen(),
		references))
	return "b-" + hex.EncodeToString(sum[:8])
}

// findID returns the ID of the stored entry that a row is, or else a new one.
func (m *matching) findID(row *bankfile.Entry, whole []string) string {
	id := m.nameEntry(row, whole)
	if bare := m.nameEntry(row, nil); m.entries[id] == nil && m.entries[bare] != nil && m.seen[bare] == 0 {
		id = bare // an earlier export lacked the remark
	}
	if e := m.entries[id]; e != nil && e.Own != "" && m.account != "" && e.Own != m.account {
		id = m.nameEntry(row, append([]string{m.account}, whole...)) // two accounts can use the same serial
	}
	for n, first := 2, id; len(whole) == 0 && m.seen[id] != 0; n++ { // the fees of a batch can look alike
		id = fmt.Sprintf("%s-%d", first, n)
	}
	if e := m.known[row.Row]; e != nil && m.entries[id] == nil && m.seen[e.ID] == 0 {
		return e.ID
	}
	return id
}

func (m *matching) addRow(row *bankfile.Entry, keep bool) error {
	whole, cut := m.findReferences(row.Remark)
	if keep { // The clerk says that the row is missing, so a person decides.
		delete(m.known, row.Row)
	}
	id := m.findID(row, whole)
	e := cmp.Or(m.entries[id], &ledger.BankEntry{
		ID: id, Serial: row.Serial, Day: row.Day, Incoming: row.Incoming, Amount: row.Amount, Account: row.Account,
	})
	e.Remark = cmp.Or(joinReferences(whole, cut), e.Remark)
	first := m.seen[id]
	if m.seen[id] = row.Row; m.entries[id] == nil && !keep && !m.concernsClearing(row, e) {
		m.c.Other++
		return nil
	}
	if first != 0 {
		return reject("Row %d: the entry %s is already in row %d. Export the statement again.",
			"第 %d 行：流水 %s 已出现在第 %d 行，请重新导出对账单。", row.Row, row.Serial, first)
	}
	e.Account = cmp.Or(row.Account, e.Account)
	hasDetails, counted := m.noteDetails(e, row), e.Transfer
	m.matchEntry(e)
	if e.Version > 0 && e.Transfer == counted {
		m.countKnown(e, hasDetails)
	}
	if len(m.changed) > EntriesMax {
		return reject("Row %d: the statement has more than %d new entries about clearing. Export a shorter period.",
			"第 %d 行：对账单中与清算有关的新流水超过 %d 笔，请缩短导出期间。", row.Row, EntriesMax)
	}
	return m.checkRow(row, whole)
}

// matchEntry also looks at an open entry again, because the export or the directory may have lacked its account.
func (m *matching) matchEntry(e *ledger.BankEntry) {
	t, why := m.identify(e)
	for _, earlier := range slices.Backward(m.loose) {
		if earlier.Day == e.Day && earlier.Incoming != e.Incoming && len(e.After) < linksMax &&
			min(e.Version, earlier.Version) == 0 { // one of them is new
			m.changed[e.ID], e.After = true, append(e.After, earlier.ID)
		}
	}
	if m.entries[e.ID] == nil {
		m.addEntry(e)
		m.changed[e.ID], e.Why = true, why
		// This stops each waiting request about the transfer, because its approver would not know of the entry.
		if m.transfers[e.Remark] != nil {
			m.touched[e.Remark] = true
		}
	}
	if t != nil && !e.Void && e.Why != WhyReversed {
		m.pay(t, e, e.Amount, findUnpaid(t, e.Amount))
	}
	if e.Transfer == "" {
		m.loose = append(m.loose, e)
	}
}

// countKnown counts a row whose entry moves no money again, although the row may add details or its predecessors.
func (m *matching) countKnown(e *ledger.BankEntry, hasDetails bool) {
	if hasDetails || m.changed[e.ID] {
		m.changed[e.ID], m.c.Noted = true, append(m.c.Noted, e.ID)
	}
	m.c.Known++
}

func (b *Book) splitMembers() ([]federation.Region, []federation.Region) {
	var own, others []federation.Region
	for r := range b.accounts {
		if r == b.in.Self || b.in.Successor(r) == b.in.Self {
			own = append(own, r)
		} else {
			others = append(others, r)
		}
	}
	return own, others
}
