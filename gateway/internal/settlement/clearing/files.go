package clearing

// This file writes a statement as tables.

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"io"
	"slices"
	"strconv"
	"strings"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/gateway/internal/fsm/ledger"
)

// The tables of a statement, in their order.
const (
	tableStopped = iota
	tableMissing
	tablePositions
	tableProvinces
	tableTransfers
	tableNetting
	tablePeerProvinces
	tablePairs
	tableDays
	tableUncleared
	tableUnsigned
	tableLate
	tableIrregular
	tableSignatures
	tableCenter
	tableDisputes
	tableLater
	tableOwn
	tableEntries
	tableUnidentified
	tableBalances
	tableOrders
	tableOther
)

type tables []spreadsheet.Page

func (t tables) addRow(table int, cells ...string) { t[table].Rows = append(t[table].Rows, cells) }

func (t tables) addSums(table int, s admin.ClearingSums, cells ...string) {
	t.addRow(table, append(cells, s.Payable, s.Receivable, s.Net)...)
}

// addProof gives each line of a text its row, since a cell has room for 32,767 characters only.
func (t tables) addProof(of string, p admin.ClearingProof) {
	for line := range strings.Lines(p.Text) {
		t.addRow(tableSignatures, of, "", "", strings.TrimSuffix(line, "\n"))
	}
	for _, s := range p.Signatures {
		t.addRow(tableSignatures, of, s.Region, s.KeyID, base64.StdEncoding.EncodeToString(s.Signature))
	}
}

func (t tables) addTransfers(all []admin.ClearingTransfer) {
	words := map[string]string{
		admin.TransferWaiting: "待收齐后再付", admin.TransferDue: "待付", admin.TransferPaid: "已付", admin.TransferConfirmed: "已到账",
		admin.TransferStopped: "不得付款",
	}
	for _, x := range all {
		t.addRow(tableTransfers, x.Round, x.From, x.To, words[x.State]+" "+x.State, x.Paid.Reference,
			x.Received.Reference, x.Amount)
		t.addProof(x.From+" → "+x.To, x.Paid.Proof)
		t.addProof(x.From+" → "+x.To, x.Received.Proof)
	}
}

func (t tables) addRound(self string, r *admin.ClearingRound) {
	const total = "合计 total"
	t.addProof(r.ID, r.Proof)
	t.addProof(r.ID+" text", admin.ClearingProof{Text: r.Text})
	t.addProof(r.ID+" lines", admin.ClearingProof{Text: r.Lines})
	t.addTransfers(r.Transfers)
	for _, p := range r.Provinces {
		t.addRow(tableProvinces, r.ID, p.Province, p.Agent, p.Within, p.Sums.Payable, p.Sums.Receivable, p.Sums.Net)
	}
	for _, p := range r.PeerProvinces {
		t.addSums(tablePeerProvinces, p.Sums, r.ID, self, p.Province)
	}
	how := map[bool]string{true: "多边轧差，笔数最少 netted, the fewest", false: "多边轧差 netted"}[r.Fewest]
	t.addRow(tableNetting, r.ID, "两两结算 pair by pair", strconv.Itoa(r.PairTransfers), r.PairAmount)
	t.addRow(tableNetting, r.ID, how, strconv.Itoa(cmp.Or(r.TransferCount, len(r.Transfers))), r.Amount)
	for _, p := range r.Pairs {
		t.addSums(tablePairs, p.Sums, r.ID, self, p.Peer, p.Month)
		for _, d := range p.Days {
			t.addSums(tableDays, d.Sums, r.ID, self, p.Peer, d.Day)
		}
		if t.addDayProofs(&p); p.Adjustment != nil {
			t.addSums(tableDays, *p.Adjustment, r.ID, self, p.Peer, "调整 adjustment "+p.Month)
		}
	}
	for _, p := range r.Positions {
		if t.addSums(tablePositions, p.Sums, r.ID, p.Region); p.Region == self && len(r.Pairs) > 0 {
			t.addSums(tablePairs, p.Sums, r.ID, self, total, "")
			t.addSums(tableDays, p.Sums, r.ID, self, total, "")
		}
	}
	t.addSums(tablePositions, r.Total, r.ID, total)
}

var tableWords = map[string]string{
	ledger.RoundDropped: "已放弃", ledger.RoundOverlaps: "与已清算日重叠", ledger.RoundUnverified: "签名无法验证",
	ledger.RoundDisputed: "有争议", ledger.RoundRejected: "已作废", ledger.RoundUnconfirmed: "尚待各方确认",
	ledger.IrregularShortfall: "短款", ledger.IrregularClaim: "追索", ledger.IrregularCancelled: "已取消支付的扣款",
	ledger.IrregularSuspense: "退费挂账", ledger.RoundPending: "尚待多数成员确认或本区核对",
	"open": "未了结", ledger.EndRefunded: "已退费", ledger.EndPaid: "已付", ledger.EndWrittenOff: "已核销",
	ledger.EndReturned: "已退回账户", ledger.IrregularCoreLoss: "核心系统缺失",
}

func sayBoth(word string) string { return tableWords[word] + " " + word }

func (t tables) addStopped(r *admin.ClearingRound) {
	for _, region := range r.Missing {
		t.addRow(tableMissing, r.ID, region)
	}
	for _, x := range r.Transfers {
		t.addRow(tableStopped, r.ID, sayBoth(r.Why), r.By, x.From, x.To, cmp.Or(x.Paid.Reference, x.Received.Reference),
			x.Amount)
	}
	if len(r.Transfers) == 0 {
		t.addRow(tableStopped, r.ID, sayBoth(r.Why), r.By, "", "", "", r.Amount)
	}
}

func (t tables) addUncleared(u *admin.ClearingRest) {
	var notes []string
	if len(u.Late) > 0 {
		notes = append(notes, "逾期 late "+strings.Join(u.Late, " "))
	}
	if u.Removed {
		notes = append(notes, "已移出目录 pair removed")
	}
	t.addSums(tableUncleared, u.Sums, u.Peer, strings.Join(u.Disputed, " "), strings.Join(u.Open, " "))
	if len(notes) > 0 {
		t.addRow(tableLate, u.Peer, strings.Join(notes, ", "), u.Sums.Net)
	}
	if len(u.Disputed)+len(u.Open) > 0 {
		t.addSums(tableUnsigned, u.OpenSums, u.Peer)
	}
}

func (t tables) addIrregular(s *admin.Clearing) {
	for _, i := range s.Irregular {
		t.addRow(tableIrregular, i.ID, i.Peer, i.Day, sayBoth(i.Kind), strings.TrimSpace(sayBoth(i.State)+" "+i.Reference),
			i.Refunded, i.Amount)
	}
	if s.MoreIrregular {
		t.addRow(tableIrregular, "其余未列出，请按日查看 more are not listed: see each day", "", "", "", "", "0.00", "0.00")
	}
}

// MakeTables returns those tables of a statement that have rows.
func MakeTables(s *admin.Clearing) []spreadsheet.Page { return fillTables(s).dropEmpty() }

// MakeScreenTables is MakeTables for a terminal. It has no signatures, and long lists of all parties are reduced to the
// rows of this region. Unless all is set, it has only this region's transfers and what needs attention.
func MakeScreenTables(s *admin.Clearing, all bool) []spreadsheet.Page {
	const rowsMax = 64
	t := fillTables(s)
	for _, table := range []int{tableStopped, tablePositions, tableTransfers} {
		if page := &t[table]; len(page.Rows) > rowsMax {
			page.Name += " (仅列本区，全部见导出文件 / this region only: the export has all regions)"
			seen := map[string]bool{} // each round that must not be paid keeps a row
			page.Rows = append(page.Rows[:1], slices.DeleteFunc(page.Rows[1:], func(row []string) bool {
				first := table == tableStopped && !seen[row[0]]
				seen[row[0]] = true
				return !first && !slices.Contains(row, s.Region)
			})...)
		}
	}
	if all {
		return slices.Delete(t, tableSignatures, tableSignatures+1).dropEmpty()
	}
	brief := tables{t[tableDisputes], t[tableStopped], t[tableMissing], t[tableOwn]}
	if slices.ContainsFunc(listOwnTransfers(s), needsCancellation) {
		brief = append(brief, t[tableOrders])
	}
	if len(s.Rounds) == 0 || len(t[tableLate].Rows) > 1 {
		brief = append(brief, t[tableUncleared])
	}
	return append(brief, t[tableLate], t[tableIrregular]).dropEmpty()
}

func needsCancellation(x admin.ClearingTransfer) bool {
	return x.PossiblyPaid || x.Issue == ledger.IssueOverordered
}

func (t tables) dropEmpty() []spreadsheet.Page {
	return slices.DeleteFunc(t, func(p spreadsheet.Page) bool { return len(p.Rows) == 1 })
}

func fillTables(s *admin.Clearing) tables {
	const round, sums = "批次 round|", "|应付 payable|应收 receivable|净额 net"
	const entry, moved = "编号 entry|日期 day|流水号 serial|对方账号 account|", "|收入 received|支出 paid"
	const progress = "|已列入清单 instructed|已结 settled|金额 amount"
	begin := func(name string, amounts int, header string) spreadsheet.Page {
		return spreadsheet.Page{Name: name, Amounts: amounts, Rows: [][]string{strings.Split(header, "|")}}
	}
	t := tables{
		tableStopped:       begin("不得付款 do not pay", 1, round+"原因 why|相关方 by|付款方 from|收款方 to|付款流水 paid|金额 amount"),
		tableMissing:       begin("未确认方 not confirmed by", 0, round+"统筹区 region"),
		tableProvinces:     begin("各省 provinces", 4, round+"省 province|省级清算方 agent|省内 within"+sums),
		tablePeerProvinces: begin("分省往来 by province", 3, round+"统筹区 region|对方省 peer province"+sums),
		tablePositions:     begin("头寸 positions", 3, round+"统筹区 region"+sums),
		tableTransfers:     begin("划款 transfers", 1, round+"付款方 from|收款方 to|状态 state|付款流水 paid|收款流水 received|金额 amount"),
		tableNetting:       begin("轧差 netting", 1, round+"方式 way|笔数 transfers|金额 amount"),
		tablePairs:         begin("往来 pairs", 3, round+"统筹区 region|对方 peer|月份 month"+sums),
		tableDays:          begin("业务日 days", 3, round+"统筹区 region|对方 peer|日期 day"+sums),
		tableUncleared:     begin("未清算 uncleared", 3, "对方 peer|有争议 disputed|未关账 open"+sums),
		tableUnsigned:      begin("未关账 not signed", 3, "对方 peer"+sums),
		tableLate:          begin("逾期或已移出 late or removed", 1, "对方 peer|说明 note|未清算净额 uncleared net"),
		tableIrregular:     begin("异常项 irregular", 2, "冻结号 hold|对方 peer|日期 day|类型 kind|状态 state|已退 refunded|金额 amount"),
		tableSignatures:    begin("签名 signatures", 0, "对象 of|统筹区 region|密钥 key|原文或签名 text or signature"),
		tableCenter:        begin("清算中心 center", 0, "清算中心 center|"+round+"结算单序号 settlement"),
		tableDisputes:      begin("争议 disputes", 0, round+"清算中心 center|对方 peer|日期 day|状态 state|类型 kind|原因 why"),
		tableLater:         begin("以后月份清算 cleared later", 3, round+"对方 peer|日期 day"+sums),
		tableOwn:           begin("本区划款 own transfers", 3, "附言 reference|"+round+"划款 transfer|说明 note"+progress),
		tableEntries:       begin("银行流水 bank entries", 2, entry+"附言 reference"+moved),
		tableOther:         begin("其他业务 other business", 2, entry+"附言 reference"+moved),
		tableOrders:        begin("付款指令 orders", 2, "指令 order|清单编号 list|收款账号 account|状态 state|已扣款 debited|金额 amount"),
		tableUnidentified:  begin("无法识别的流水 unidentified", 2, entry+"原因 why"+moved),
		tableBalances:      begin("往来余额 balances", 4, "对方 peer|期初 opening|本期清算 cleared|银行收付 bank|期末 closing"),
	}
	for i := range s.Rounds {
		t.addRound(s.Region, &s.Rounds[i])
	}
	t.addTransfers(s.Unconfirmed)
	for i := range s.DoNotPay {
		t.addStopped(&s.DoNotPay[i])
	}
	for i := range s.Uncleared {
		t.addUncleared(&s.Uncleared[i])
	}
	for i := range s.ClearedLater {
		t.addClearedLater(&s.ClearedLater[i])
	}
	t.addIrregular(s)
	t.addCenter(s)
	t.addBank(s)
	return t
}

// WriteCSV writes the tables one below the other. Each row begins with its table's name, and all are equally wide.
func WriteCSV(w io.Writer, s *admin.Clearing) error {
	const width = 8
	title := [width]string{"清算单 statement", spreadsheet.EscapeText(s.Region), spreadsheet.EscapeText(s.Month)}
	out, err := spreadsheet.NewCSVWriter(w, title[:]...)
	if err != nil {
		return err
	}
	for _, page := range MakeTables(s) {
		for _, row := range page.Rows {
			cells := [width]string{page.Name}
			for i, cell := range row {
				if cells[i+1] = cell; i < len(row)-page.Amounts { //nolint:gosec // cells is longer than any row
					cells[i+1] = spreadsheet.EscapeText(cell)
				}
			}
			err = cmp.Or(err, out.Write(cells[:]...))
		}
	}
	return cmp.Or(err, out.Flush())
}

// WriteMovements writes the movements behind a detailed statement as CSV, those with one peer unless that is empty. It
// returns their number and net.
func WriteMovements(
	ctx context.Context, w io.Writer, v ledger.View, s *admin.Clearing, peer string,
) (int, money.Amount, error) {
	out, err := spreadsheet.NewCSVWriter(w, "批次 round", "对方 peer", "日期 day", "所属日 belongs to", "流水号 movement",
		"支付 payment", "净额 net")
	if err != nil {
		return 0, 0, err
	}
	var total money.Amount
	var pairs []admin.ClearingPair
	for _, r := range s.Rounds {
		for _, p := range r.Pairs {
			p.Round = r.ID
			pairs = append(pairs, p)
		}
	}
	for _, p := range append(pairs, s.ClearedLater...) {
		for i := 0; i < len(p.Days) && err == nil && cmp.Or(peer, p.Peer) == p.Peer; i++ {
			var net money.Amount
			net, err = writeDay(ctx, out, v, p.Round, p.Peer, p.Days[i].Day)
			total += net
		}
	}
	return out.Rows, total, cmp.Or(err, out.Flush())
}

func writeDay(
	ctx context.Context, out *spreadsheet.CSVWriter, v ledger.View, round, peer, when string,
) (money.Amount, error) {
	var total money.Amount
	day, err := date.Parse(when)
	unread := v.PairMovements(federation.Region(peer), day, "", func(m ledger.PairMovement) bool {
		net := m.Owed()
		if string(m.Origin()) == peer {
			net = -net
		}
		total += net
		err = cmp.Or(ctx.Err(), out.Write(round, peer, when, m.Of.String(), m.ID, m.PaymentID(), net.String()))
		return err == nil
	})
	return total, errors.Join(err, unread)
}
