package bankfile

// This file lists the headings and the words that banks use in their statements.

import (
	"strings"

	"gongji/gateway/internal/formats/spreadsheet"
)

// The fields, as a mapping names them. Debit and credit are also the codes of the direction.
const (
	fieldDate         = "date"
	fieldTime         = "time"
	fieldDebit        = "debit" // from the bank's point of view, so money leaves the account
	fieldCredit       = "credit"
	fieldAmount       = "amount"
	fieldDirection    = "direction"
	fieldBalance      = "balance"
	fieldSerial       = "serial"
	fieldOwn          = "own_account"
	fieldCounterparty = "counterparty_account"
	fieldPayer        = "payer_account"
	fieldPayee        = "payee_account"
	fieldRemark       = "remark"
	fieldCurrency     = "currency"
)

const (
	debitWords  = "借 借方 借记 支 支出 支取 付 付款 出 出账 转出 汇出 往账 dr"
	creditWords = "贷 贷方 贷记 收 收入 存入 收款 入 入账 转入 汇入 来账 cr"
)

func columns() []spreadsheet.Column {
	words := strings.Fields
	optional := func(name string, kind spreadsheet.ColumnKind, headings, also, hints string) spreadsheet.Column {
		return spreadsheet.Column{
			Name: name, Kind: kind, Optional: true, Headings: words(headings), Also: words(also), Hints: words(hints),
		}
	}
	return []spreadsheet.Column{
		{
			Name: fieldDate, Kind: spreadsheet.Dates, Unless: []string{fieldTime},
			Headings: words("记账日期 记账日 入账日期 入账日 账务日期 会计日期 posting_date booking_date"),
			Also:     words("交易日期 交易日 日期 发生日期 transaction_date date"),
		},
		optional(fieldTime, spreadsheet.Dates, "交易时间 交易日期时间 transaction_time", "记账时间 入账时间 时间 交易时间戳", ""),
		optional(fieldDebit, spreadsheet.Amounts, sideHeadings("借 借方 支出 支取 转出 付款 汇出 出账 debit"), "", ""),
		optional(fieldCredit, spreadsheet.Amounts, sideHeadings("贷 贷方 收入 存入 转入 收款 汇入 入账 credit"), "", ""),
		{
			Name: fieldAmount, Kind: spreadsheet.Amounts, Unless: []string{fieldDebit, fieldCredit},
			Headings: words("交易金额 发生额 发生金额 交易额 收支金额 收入/支出金额 trade_amount transaction_amount"), Also: words("金额"),
		},
		{
			Name: fieldDirection, Optional: true,
			Headings: words("借贷标志 借贷标识 借贷标记 借贷方向 借/贷 收/支 收/付 收支标志 收支方向 收支类型 收付标志 收付方向 " +
				"收入/支出 交易方向 资金方向 来往账标志 debit/credit dr/cr d/c"),
			Also: words("方向"),
			Codes: []spreadsheet.Code{
				{Value: fieldDebit, Words: words(debitWords + " d out")},
				{Value: fieldCredit, Words: words(creditWords + " c in")},
			},
		},
		optional(fieldBalance, spreadsheet.Amounts, "余额 账户余额 交易后余额 本次余额 联机余额 账面余额 after-transaction_balance",
			"当前余额 结余 结存", "余额"),
		optional(fieldSerial, spreadsheet.Identifier, "交易流水号 流水号 银行流水号 银行交易流水号 唯一流水编号 核心唯一流水号 "+
			"账户明细编号-交易流水号 transaction_reference_number serial_number",
			"核心流水号 主机流水号 柜员流水号 交易流水 流水编号 账户明细编号 交易参考号 日志号", "流水"),
		optional(fieldOwn, spreadsheet.Identifier, "本方账号 我方账号 本方账户 查询账号 企业账号 own_account_number",
			"账号 银行账号 交易账号 客户账号 账户号 账号/卡号 account_number", ""),
		optional(fieldCounterparty, spreadsheet.Identifier, "对方账号 对手账号 交易对手账号 交易对方账号 对方银行账号 对方账户账号 "+
			"对方账号/卡号 对方卡号/账号 收(付)方账号 收/付款人账号 counterparty_account_number",
			"对方账户 对方卡号 交易方账号", "对方账号 对手账号 对方卡号"),
		optional(fieldPayer, spreadsheet.Identifier, "付款人账号 付款账号 付款方账号 付方账号 debit_account_no", "", ""),
		optional(fieldPayee, spreadsheet.Identifier, "收款人账号 收款账号 收款方账号 收方账号 payee's_account_number", "", ""),
		{
			Name: fieldRemark, Kind: spreadsheet.Remarks, Optional: true, Several: true,
			Headings: words("附言 摘要 用途 备注 交易说明 交易描述 说明 remarks memo purpose description narrative"),
			Hints:    words("附言 摘要 用途 备注 留言 附注 注释 事由 个性化信息 附加信息 补充信息 扩展信息 汇款信息 款说明 remark postscript"),
		},
		{
			Name: fieldCurrency, Optional: true, Headings: words("币种 币别 货币 交易币种 交易货币 trade_currency"),
			Codes: []spreadsheet.Code{{Value: "CNY", Words: words("人民币")}},
		},
	}
}

// sideHeadings returns the headings of one of the two columns of amounts, which may be below a common heading.
func sideHeadings(sides string) string {
	var all []string
	for side := range strings.FieldsSeq(sides) {
		all = append(all, side, side+"金额", side+"发生额", side+"发生金额", "发生额"+side, "交易金额"+side, "金额"+side, side+"amount")
	}
	return strings.Join(all, " ")
}
