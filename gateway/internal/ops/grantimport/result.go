package grantimport

// This file explains the result of a row.

import (
	"cmp"
	"slices"
	"strings"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

func newResult(name string, c code.Code, en, zh string) admin.GrantResult {
	return admin.GrantResult{State: name, Code: string(c), Reason: &admin.Words{EN: en, ZH: zh}}
}

func rejectForm(p problem) admin.GrantResult {
	return newResult(admin.GrantRejected, code.InvalidRequest, p.field+": "+p.reason.EN, p.field+"："+p.reason.ZH)
}

// waitingCodes are the refusals that can end without a change of the file.
var waitingCodes = []code.Code{
	code.RegionUnreachable, code.RegionPairClosed, code.RegionRecovering, code.CoreUnavailable, code.Timeout, code.Expired,
}

// resultOf explains a refusal. region is the one that a waiting row waits for.
func resultOf(r code.Refusal, region string) admin.GrantResult {
	en, zh := cmp.Or(r.Detail, r.Code.Message()), cmp.Or(r.DetailZH, r.Code.MessageZH())
	switch {
	case slices.Contains(waitingCodes, r.Code):
		if region != "" && r.Code != code.CoreUnavailable {
			en, zh = "Region "+region+": "+en, "统筹区 "+region+"："+zh
		}
		return newResult(admin.GrantWaiting, r.Code, en+" Run the import again later.", zh+"请稍后重新执行导入。")
	case r.Code == code.DuplicateGrant:
		en = "These two people already have or had a grant in the gateway, which the import does not replace. Set " +
			"this row's status to ended."
		zh = "两人在网关中已有或曾有授权，导入不会取代它。请把本行状态改为已终止。"
	case r.Code == code.InvalidRegion:
		en = "The beneficiary's region is not in the federation's directory. Write a member's code or name, or import " +
			"the row after that region has joined."
		zh = "使用人参保地不在联盟成员目录中。请填写成员的代码或名称，或待该统筹区加入后再导入本行。"
	case r.Field == "/wallet_left":
		en = "The payer's account does not have the wallet's remainder above its minimum balance. Check that the old " +
			"system has returned this money to the account."
		zh = "共济人账户在最低保留余额之上的可用余额少于钱包余额。请核实原系统已把这笔资金退回个人账户。"
	case r.Field == "/payer":
		en, zh = "Payer: "+en, "共济人："+zh
	case r.Field == "/beneficiary":
		en, zh = "Beneficiary: "+en, "使用人："+zh
	}
	return newResult(admin.GrantRejected, r.Code, en, zh)
}

func describeValid(isOver bool) admin.GrantResult {
	if isOver {
		return describeOver()
	}
	return admin.GrantResult{State: admin.GrantValid}
}

func describeOver() admin.GrantResult {
	return newResult(admin.GrantEnded, "",
		"The binding has ended. It gets no grant and no wallet, and only its spending and paid premiums count. "+
			"Only --correct lowers them later.",
		"该绑定已终止，不建立授权和钱包，只计入其占用的年度额度和已缴保费。此后只能用 --correct 调低。")
}

func (im *importer) describeCorrected(it *item) {
	values := it.planned.Values
	it.result = newResult(admin.GrantCorrected, "", "Correction: "+values+".", "更正："+translateValues(values)+"。")
	if it.result.GrantID, it.result.Change = it.Grant.GrantID, it.planned; im.order.ImportID == "" {
		it.result.State = admin.GrantValid
	}
}

// addExcess adds what the log has reported about an accepted row.
func addExcess(it *item, p state.Part) {
	if p.Refused != "" || p.Why == nil || it.IsPartial {
		return
	}
	why := cmp.Or(it.result.Reason, new(admin.Words))
	it.result.Excess, it.result.Reason = p.Why.Detail, &admin.Words{
		EN: strings.TrimSpace(why.EN + " Already used beyond the limits: " + p.Why.Detail + ". Check the row's amounts."),
		ZH: why.ZH + "已超出限额的金额：" + p.Why.Detail + "。请核对本行金额。",
	}
}

func describeUnheld(grantID string) admin.GrantResult {
	r := newResult(admin.GrantWaiting, code.CoreUnavailable,
		"The grant is imported, but the core system does not hold its wallet yet. The gateway keeps retrying. Check "+
			"that the old system has returned this money to the account, and whether the payer's insurance is suspended.",
		"授权已导入，但核心系统尚未冻结其钱包资金，网关会持续重试。请核实原系统已把这笔资金退回个人账户，以及共济人是否暂停参保。")
	r.GrantID = grantID
	return r
}

// describeImported gives a result to a row that has been imported, or that an export has written for one of this
// region's grants. It leaves any other row in progress.
func describeImported(v ledger.View, it *item, exportedID string, today date.Date) error {
	mark, err := v.ImportedRow(it.Grant.Request.ID)
	if err != nil {
		return err
	}
	g, err := v.Grant(exportedID)
	if err != nil || g == nil && mark == nil {
		return err
	}
	if g != nil && !hasPeopleOf(v, &it.binding, g) {
		it.result = newResult(admin.GrantRejected, code.Conflict,
			"The grant in the column grant_id belongs to other people. Clear that cell, or export the grants again.",
			"“网关授权编号”列的授权属于其他人员。请清空该单元格，或重新导出授权。")
		return nil
	}
	isSame := mark != nil && mark.Values == it.Values
	if g == nil {
		g, err = v.Grant(mark.GrantID)
	} else if !isSame {
		isSame, err = matchesGrant(v, &it.binding, g, today)
	}
	switch {
	case g == nil && mark.GrantID == "" && isSame:
		it.result = describeOver()
	case g == nil && mark.GrantID == "" && it.IsOver(today) && mark.Revision == 0: // its amounts may be raised
	case g == nil && mark.GrantID == "" && !it.IsOver(today):
		it.result = newResult(admin.GrantRejected, code.Conflict,
			"This binding was imported as ended, and an import never revives one. The payer can bind again.",
			"该绑定已按终止状态导入，导入不会恢复它。共济人可重新绑定。")
	case g == nil && mark.GrantID != "", g != nil && g.EffectiveStatus(today).Final():
		it.result = newResult(admin.GrantEnded, "",
			"The grant was revoked or has ended in the gateway, and stays so. The payer can bind again. "+
				"Only --correct changes its used amounts.",
			"该授权已在网关中撤销或终止，不予恢复。共济人可重新绑定。其已用金额只能用 --correct 更正。")
	case isSame:
		it.result = admin.GrantResult{State: admin.GrantUnchanged}
	default:
		it.result = newResult(admin.GrantRejected, code.Conflict,
			"The gateway already has this binding with other values. Check whether the old system is still in use. "+
				"If this file is the right one, import it with --correct.",
			"网关中已有该绑定且数据不同。请核实原系统是否仍在使用；如本文件才是正确的，请加 --correct 导入。")
	}
	if g != nil {
		it.result.GrantID = g.ID
	}
	return err
}

// hasPeopleOf compares the masked identities of a row with those of a grant.
func hasPeopleOf(v ledger.View, row *binding, g *ledger.GrantRecord) bool {
	is := func(no grant.PersonRef, who person.Person) bool {
		stored, err := v.Person(string(no))
		return err == nil && stored != nil && person.MayBeSameNumber(stored.MaskedNumber, who.Number.Mask())
	}
	return is(g.Payer, row.payer) && is(g.Beneficiary, row.beneficiary)
}

// matchesGrant reports whether a row has the values that an export would write for a grant. The order and the quota are
// not compared, because they depend on other grants.
func matchesGrant(v ledger.View, row *binding, g *ledger.GrantRecord, today date.Date) (bool, error) {
	described, err := describeGrant(v, g, row.AsOf)
	described.Status = string(g.EffectiveStatus(today))
	stored, _ := parseRow(&described) // only its people are missing
	stored.Origin.Rank, stored.QuotaUsed = row.Origin.Rank, row.QuotaUsed
	return slices.Equal(stored.valueParts(), row.valueParts()), err
}
