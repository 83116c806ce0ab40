package bankfile

// This file refuses what is no bank statement. The gateway's own exports matter most: they have the right references
// and amounts, so a mapping could turn them into payments that never happened.

import (
	"slices"
	"strings"

	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/internal/bilingual"
)

// ownHeadings has at least one heading of every table that the gateway exports. No bank uses any of them.
var ownHeadings = []string{
	"附言 reference", "清单编号 list number", "付款账号 from account", "收款方 payee", // payment lists
	"清算单 statement", "批次 round", "对方 peer", "对象 of", "编号 entry", "指令 order", // clearing
	"退费编号", "refund_id", // daily bills
	"账户编号 (account)", "consent_reference", // accounts and grants
	"共济网关导出 Gongji export", "附言参考码", "Other account", // the console
}

func checkHeading(text string) error {
	if !slices.Contains(ownHeadings, strings.TrimSpace(text)) {
		return nil
	}
	return refuseFile("the gateway exported this file, so it is not a bank statement", "这是网关导出的文件，不是银行对账单")
}

func notAStatement() error {
	return refuseFile("this is not a bank statement", "这不是银行对账单")
}

func refuseFile(en, zh string) error {
	return bilingual.Errorf("%w: %s: choose the account's transactions as the bank exported them, in Excel or CSV",
		"%[2]s：请选择从银行导出的账户交易明细（Excel 或 CSV 文件）", spreadsheet.ErrFile, bilingual.Text{EN: en, ZH: zh})
}
