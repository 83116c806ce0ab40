package bank

// This file matches a bank statement with this region's transfers.

import (
	"cmp"
	"context"
	"encoding/hex"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/text/width"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/formats/bankfile"
	"gongji/gateway/internal/fsm/ledger"
)

const (
	// EntriesMax is how many new entries about clearing one statement can have. One command holds them all.
	EntriesMax = 1000
	// transferEntriesMax is how many entries count for one transfer. Further ones are unidentified.
	transferEntriesMax = 64
	// visibleMin is how many digits of a masked account number must be visible to identify it.
	visibleMin = 4
)

// Why an entry is unidentified. The words are part of the operators' API.
const (
	WhyNoReference = "no_reference"      // it has a member's account, and no valid reference
	WhyUnknown     = "unknown_reference" // this region has no such transfer, or the entry names several
	WhyAccount     = "wrong_account"     // the other account is not that of the transfer's other region
	WhyDoNotPay    = "do_not_pay"
	WhySerial      = "serial_used" // operators have confirmed another transfer with this entry
	WhyTooMany     = "too_many"
	WhyReversed    = "reversed" // it no longer counts, because two operators have reversed its transfer
	WhyReturned    = "returned" // it no longer counts, because it is a payment or its return less a fee
)

const prefixPattern = "(?:" + ledger.SettlementPrefix + "|" + ledger.RoundPrefix + ")"

var (
	referencePattern    = regexp.MustCompile(fmt.Sprintf("%s[0-9]{%d}", prefixPattern, ledger.ReferenceLength-2))
	cutReferencePattern = regexp.MustCompile(prefixPattern + "[0-9]{6}")
)

// normalizeRemark undoes what banks do to a remark: they wrap its lines, and change the width and the case of letters.
func normalizeRemark(remark string) string {
	return strings.ToUpper(strings.Join(strings.Fields(width.Narrow.String(remark)), ""))
}

// findReferences returns the different references in a remark, including those whose check digits are wrong.
func findReferences(remark string) []string {
	return slices.Compact(slices.Sorted(slices.Values(referencePattern.FindAllString(normalizeRemark(remark), -1))))
}

// isAccount reports whether an account number of a statement, which may be masked, is that of the directory.
func isAccount(shown, number string) bool {
	return len(strings.ReplaceAll(shown, "*", "")) >= visibleMin && bankfile.SameAccount(shown, number)
}

// matching is the work on one statement.
type matching struct {
	*Book

	office   *Office
	s        *bankfile.Statement
	accounts map[federation.Region][]string // present and former
	debits   []money.Amount
	c        *ledger.BookBank
	touched  map[string]*ledger.OwnTransfer
	seen     map[string]int  // the rows by the IDs of their entries
	known    *bankfile.Entry // the first row that was stored before
	reversed *bankfile.Entry // such a row that operators have reversed
}

// PlanMatch returns the command that records a statement's entries about clearing. It returns an *Error that names the
// row if the statement belongs to another account, contradicts an earlier one, or has nothing new.
func (o *Office) PlanMatch(ctx context.Context, s *bankfile.Statement) (*ledger.BookBank, error) {
	return withBook(ctx, o, func(b *Book) (*ledger.BookBank, error) {
		m := &matching{
			Book: b, office: o, s: s, touched: map[string]*ledger.OwnTransfer{}, seen: map[string]int{},
			c: &ledger.BookBank{Kind: ledger.BookMatch, Rows: len(s.Entries), From: s.From, Until: s.Until},
		}
		err := m.readAccounts()
		if err == nil {
			m.debits, err = m.listDebits(), m.checkOwner()
		}
		for i := 0; i < len(s.Entries) && err == nil; i++ {
			err = m.addRow(&s.Entries[i])
		}
		if err == nil {
			err = m.checkSameColumns()
		}
		if err == nil {
			err = m.finish()
		}
		return m.c, err
	})
}

func (m *matching) readAccounts() error {
	m.accounts = map[federation.Region][]string{}
	for _, member := range m.in.Directory.Members() {
		m.accounts[member.Code] = nil
	}
	for _, t := range m.Transfers {
		m.accounts[t.From], m.accounts[t.To] = nil, nil
		for r := range m.in.Directory.Successors(t.From) {
			m.accounts[r] = nil
		}
	}
	for region := range m.accounts {
		numbers, err := m.view.FormerAccounts(region)
		if err != nil {
			return err
		}
		if number := m.findAccount(region).Number; number != "" {
			numbers = append(numbers, number)
		}
		m.accounts[region] = numbers
	}
	return nil
}

// isAccountOf reports whether an account is that of one of some regions.
func (m *matching) isAccountOf(shown string, regions ...federation.Region) bool {
	return slices.ContainsFunc(regions, func(r federation.Region) bool {
		return slices.ContainsFunc(m.accounts[r], func(number string) bool { return isAccount(shown, number) })
	})
}

// listRegions lists this region and those that it has taken over, or all others.
func (m *matching) listRegions(own bool) []federation.Region {
	return slices.DeleteFunc(slices.Collect(maps.Keys(m.accounts)), func(r federation.Region) bool {
		return (r == m.in.Self || m.in.Successor(r) == m.in.Self) != own
	})
}

func (m *matching) checkOwner() error {
	own := m.findAccount(m.in.Self).Number
	switch {
	case own == "":
		return refuse("The directory has no bank account for this region. Ask the federation authority to add it with "+
			"gateway directory alias.", "目录中没有本统筹区的银行账户，请联盟办公室用 gateway directory alias 补录。")
	case m.s.Account != "" && !m.isAccountOf(m.s.Account, m.listRegions(true)...):
		return reject("Row %d: the statement is for account %s, but this region clears through account %s. Export the "+
			"statement of that account.", "第 %d 行：该对账单属于账户 %s，而本统筹区的清算账户是 %s。请导出清算账户的对账单。",
			m.s.AccountRow, m.s.Account, own)
	}
	return nil
}

// checkRow rejects a row that shows the statement to be another region's.
func (m *matching) checkRow(row *bankfile.Entry, references []string) error {
	foreign := slices.ContainsFunc(references, func(r string) bool {
		const partiesAt = len(ledger.SettlementPrefix + "2611")
		from, to := federation.Region(r[partiesAt:][:6]), federation.Region(r[partiesAt+6:][:6])
		own := m.listRegions(true)
		return strings.HasPrefix(r, ledger.SettlementPrefix) && ledger.IsReference(r) && !slices.Contains(own, from) &&
			!slices.Contains(own, to)
	})
	mirrored := len(references) > 0 && m.isAccountOf(row.Account, m.in.Self) &&
		!m.isAccountOf(row.Account, m.listRegions(false)...)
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

// isFee reports whether a row is the bank's own charge, which repeats a transfer's remark and has no other account.
func isFee(row *bankfile.Entry) bool {
	return !row.Incoming && row.Account == "" &&
		slices.ContainsFunc([]string{"手续费", "汇划费", "电汇费", "服务费", "工本费", "邮电费", "FEE"}, func(word string) bool {
			return strings.Contains(strings.ToUpper(row.Remark), word)
		})
}

func (m *matching) addRow(row *bankfile.Entry) error {
	references := findReferences(row.Remark)
	if isFee(row) || len(references) == 0 && !m.isMember(row.Account) && !m.mayConcernTransfer(row) {
		m.c.Other++
		return nil
	}
	if err := m.checkRow(row, references); err != nil {
		return err
	}
	id := m.nameEntry(row, references)
	old, err := m.view.BankEntry(id)
	switch first := m.seen[id]; {
	case err != nil:
		return err
	case first != 0:
		return reject("Row %d: the entry %s is already in row %d. Export the statement again.",
			"第 %d 行：流水 %s 已出现在第 %d 行，请重新导出对账单。", row.Row, row.Serial, first)
	}
	m.seen[id] = row.Row
	e := ledger.BankEntry{
		ID: id, Serial: row.Serial, Day: row.Day, Incoming: row.Incoming, Amount: row.Amount, Account: row.Account,
		Remark: strings.Join(references[:min(len(references), 2)], " "), // the rest of a remark may name a person
	}
	t, why := m.identify(&e, references)
	if t != nil && m.IsInternal(t) && m.s.Account != "" && !m.isAccountOf(m.s.Account, m.in.Self) {
		m.c.Other++ // the other side's view of a transfer between this region and one that it has taken over
		return nil
	}
	if old != nil && (old.Transfer != "" || old.Void || t == nil) {
		if m.c.Known, m.known = m.c.Known+1, cmp.Or(m.known, row); old.Void {
			m.reversed = row
		}
		return nil
	}
	if e.Why = why; old != nil {
		e.Version = old.Version
	}
	return m.addEntry(row, t, e)
}

// addEntry records a row's entry. t is nil if it is unidentified.
func (m *matching) addEntry(row *bankfile.Entry, t *ledger.OwnTransfer, e ledger.BankEntry) error {
	if t != nil {
		revived, err := m.reviveReturned(t, &e)
		if err != nil {
			return err
		}
		m.c.Entries = append(m.c.Entries, revived...)
		bindEntry(t, &e)
		m.touched[t.Reference] = t
	}
	if m.c.Entries = append(m.c.Entries, e); len(m.c.Entries) > EntriesMax {
		return reject("Row %d: the statement has more than %d new entries about clearing. Export a shorter period.",
			"第 %d 行：对账单中与清算有关的新流水超过 %d 笔，请缩短导出期间。", row.Row, EntriesMax)
	}
	return nil
}

func (m *matching) isMember(shown string) bool {
	for region, numbers := range m.accounts {
		if region != m.in.Self && slices.ContainsFunc(numbers, func(n string) bool { return isAccount(shown, n) }) {
			return true
		}
	}
	return false
}

func bindEntry(t *ledger.OwnTransfer, e *ledger.BankEntry) {
	e.Transfer, e.Why, e.Void = t.Reference, "", false
	t.Entries = append(slices.DeleteFunc(t.Entries, func(old ledger.BankEntry) bool { return old.ID == e.ID }), *e)
	if !slices.Contains(t.Book.Entries, e.ID) {
		t.Book.Entries = append(t.Book.Entries, e.ID)
	}
}

// findConfirmed returns the transfer that operators have confirmed with an entry's serial, if no entry backs that yet.
func (b *Book) findConfirmed(e *ledger.BankEntry) *ledger.OwnTransfer {
	for _, t := range b.Transfers {
		if t.Incoming == e.Incoming && t.SumByHand() > 0 && t.Mark(t.Incoming).Serial == e.Serial {
			return t
		}
	}
	return nil
}

// identify returns an entry's transfer, or why it has none.
func (m *matching) identify(e *ledger.BankEntry, references []string) (*ledger.OwnTransfer, string) {
	var t *ledger.OwnTransfer
	if len(references) == 1 {
		t = m.findTransfer(references[0])
	}
	confirmed := m.findConfirmed(e)
	if t == nil && confirmed != nil && confirmed.Amount == e.Amount {
		t = confirmed
	}
	switch {
	case t == nil && !slices.ContainsFunc(references, ledger.IsReference):
		return nil, WhyNoReference
	case t == nil || e.Day <= ledger.FindMonthEnd(t.Of.Month): // the transfer did not exist then
		return nil, WhyUnknown
	case confirmed != nil && confirmed != t:
		return nil, WhySerial
	case !t.IsPayable():
		return nil, WhyDoNotPay
	case len(t.Book.Entries) >= transferEntriesMax:
		return nil, WhyTooMany
	}
	other := t.To
	if t.Incoming {
		other = t.From
	}
	// A bank often returns money from an account of its own. Operators decide about every return anyway.
	isReturn := e.Incoming && !t.Incoming
	if !isReturn && t != confirmed && !m.isAccountOf(e.Account, other, t.Peer) {
		return nil, WhyAccount
	}
	return t, ""
}

// findFirstDay returns the first day on which a transfer can have been paid.
func findFirstDay(t *ledger.OwnTransfer) date.Date { return date.Of(t.Of.At) }

// listRemovedDoubts lists the doubts about a transfer for which the statement has the right account and period.
func (m *matching) listRemovedDoubts(t *ledger.OwnTransfer) []string {
	return slices.DeleteFunc(m.listDoubts(t), func(doubt string) bool {
		switch payer := m.findPayer(t, doubt); {
		case !t.IsPayable() || m.s.From > findFirstDay(t): // no entry can count for a transfer that is not payable
			return true
		case payer != m.in.Self: // this directory or an earlier one has named the successor
			return m.s.Until < date.Of(m.in.Directory.Issued()) ||
				len(m.accounts[payer]) > 0 && !m.isAccountOf(m.s.Account, payer)
		}
		return m.s.Until < date.Of(m.in.History.Began) || m.s.Account != "" && !m.isAccountOf(m.s.Account, m.in.Self)
	})
}

// finish signs the marks of the transfers that are now complete.
func (m *matching) finish() error {
	for _, reference := range slices.Sorted(maps.Keys(m.touched)) {
		t := m.touched[reference]
		if err := m.checkUnchanged(t); err != nil {
			return err
		}
		m.c.Transfers = append(m.c.Transfers, t.Book)
		if t.SumEntries().Net() >= t.Amount && !t.Mark(t.Incoming).Stands() {
			if err := m.office.addMark(m.c, t, findLastSerial(t), false); err != nil {
				return err
			}
		}
	}
	m.addAlarms()
	if doubtful := m.addChecks(); len(m.c.Entries)+len(m.c.Checks) == 0 {
		return m.explainNothing(doubtful)
	}
	return nil
}

// addChecks removes the doubts that the statement settles. It returns the first day of a transfer that stays in doubt.
func (m *matching) addChecks() string {
	doubtful := ""
	for _, t := range m.Transfers {
		removed := m.listRemovedDoubts(t)
		if len(removed) < len(m.listDoubts(t)) && t.IsPayable() {
			doubtful = cmp.Or(doubtful, findFirstDay(t).String())
		}
		if len(removed) > 0 && len(m.c.Checks) < EntriesMax {
			m.c.Checks = append(m.c.Checks, m.makeCheck(t, removed))
		}
	}
	return doubtful
}

// addAlarms raises the alarms of the new entries with the match, and not only in the leader's next run.
func (m *matching) addAlarms() {
	for _, book := range m.c.Transfers {
		m.c.Alarms = append(m.c.Alarms, m.listIssueAlarms(m.touched[book.Reference], m.office.Now())...)
	}
	for i := range m.c.Entries {
		if e := &m.c.Entries[i]; e.Transfer == "" {
			m.c.Alarms = append(m.c.Alarms, makeEntryAlarm(e))
		}
	}
}

func (m *matching) explainNothing(doubtful string) error {
	switch {
	case doubtful != "":
		return reject("The statement covers %s to %s and has no new entry about clearing. To check the transfers that may "+
			"have been paid, export the paying account's statement from %s until today.",
			"对账单期间为 %s 至 %s，没有与清算有关的新流水。如需核对可能已付的划款，请导出付款账户自 %s 至今的对账单。", m.s.From, m.s.Until, doubtful)
	case m.reversed != nil:
		return reject("Row %d: the entry %s was matched before and then reversed, and the statement has nothing new. To "+
			"count that entry again, run gateway clearing confirm with its serial number.",
			"第 %d 行：流水 %s 此前已匹配并被冲正，对账单中没有新的内容。如需重新计入，请用其流水号执行 gateway clearing confirm。",
			m.reversed.Row, m.reversed.Serial)
	case m.known != nil:
		return reject("Row %d: the entry %s was matched before, and so were all %d entries about clearing in this "+
			"statement. Use a newer statement.", "第 %d 行：流水 %s 此前已匹配，该对账单中与清算有关的 %d 笔流水均已匹配过。请使用更新的对账单。",
			m.known.Row, m.known.Serial, m.c.Known)
	}
	return reject("None of the statement's %d entries has a transfer's reference or a member's account. Check the "+
		"period, and that the export includes the remarks and the other side's account.",
		"对账单的 %d 笔流水中没有划款参考码或成员账户。请核对期间，并确认导出内容包含附言和对方账号。", m.c.Rows)
}

// findLastSerial returns the serial of the last entry that counts for a transfer.
func findLastSerial(t *ledger.OwnTransfer) string {
	for _, e := range slices.Backward(t.Entries) {
		if !e.Void && e.Incoming == t.Incoming {
			return e.Serial
		}
	}
	return "-"
}
