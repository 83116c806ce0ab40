package approval

// This file summarizes the approval request for an import of grants, and for its correction.

import (
	"cmp"
	"slices"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/ops/grantimport"
)

func summarizeImport(c *ledger.ApproveImport) *admin.ActSummary {
	var s *admin.ActSummary
	switch {
	case c.List != nil:
		s = summarizeList(c)
	case c.IsCorrection:
		s = summarizeGrantChanges(c)
	default:
		s = summarizeBindings(c)
	}
	s.OnlyPermits = true
	return s
}

func summarizeBindings(c *ledger.ApproveImport) *admin.ActSummary {
	t := c.SumParts()
	s := newSummary(say("import an old system's bindings (count %d, in wallets ¥%s)", "导入原系统的绑定（%d 行，钱包余额合计 ¥%s）",
		t.Rows, t.WalletLeft),
		say("The beneficiaries can pay immediately, and the wallets are held. First confirm that the old system has "+
			"stopped and has released the wallets, and compare its control totals.",
			"导入后使用人即可付款，钱包资金随即冻结。请先确认原系统已停用并已退回钱包资金，再核对其控制总数。"),
		describeFile(c)...)
	s.Count, s.Sum = t.Rows, t.WalletLeft.String()
	return s
}

// describeFile gives the control totals, which the second operator compares with those of the old system.
func describeFile(c *ledger.ApproveImport) []admin.Words {
	t := c.SumParts()
	manager := say("Any platform that may manage grants can change or revoke them", "凡可管理授权的平台均可变更或撤销这些授权")
	if c.Platform != "" {
		manager = say("The platform %s manages these grants", "由平台 %s 管理这些授权", c.Platform)
	}
	used := say("The file has no used amounts", "文件中没有已用金额")
	if t.AsOf != 0 {
		used = say("In the file, as of %s, used in the year: ¥%s, in the month: ¥%s, of the quotas: ¥%s",
			"文件中截至 %s，本年已用 ¥%s，本月已用 ¥%s，占用年度额度 ¥%s", t.AsOf, t.UsedYear, t.UsedMonth, t.QuotaUsed)
	}
	return []admin.Words{
		say("In the file, bindings that have not ended: %d, mandates: %d, in wallets: ¥%s",
			"文件中未终止的绑定 %d 个，代缴委托 %d 个，钱包余额 ¥%s", t.Open, t.Mandates, t.WalletLeft),
		used, manager, say("Import: %s", "导入编号：%s", c.ID), remindOfSecondRun(),
	}
}

// sumGrantChanges returns the sums of a correction, and all its changes or examples of them.
func sumGrantChanges(c *ledger.ApproveImport) ([]admin.GrantChangeSum, []admin.GrantChange) {
	review := cmp.Or(c.Correction, new(ledger.ReviewedCorrection))
	var changes []admin.GrantChange
	for _, change := range slices.Concat(c.Changes, review.Examples) {
		changes = append(changes, admin.GrantChange(change))
	}
	if len(c.Changes) > 0 {
		return grantimport.SumChanges(changes)
	}
	var sums []admin.GrantChangeSum
	for _, sum := range review.Sums {
		sums = append(sums, admin.GrantChangeSum(sum))
	}
	return sums, changes
}

func summarizeGrantChanges(c *ledger.ApproveImport) *admin.ActSummary {
	sums, changes := sumGrantChanges(c)
	s, of := new(admin.ActSummary), map[string]admin.GrantChangeSum{}
	for _, sum := range sums {
		s.Facts, of[sum.Kind] = append(s.Facts, say("%s", "%s", grantimport.DescribeSum(sum))), sum
	}
	ended, added, corrected := of[grantimport.KindEnded], of[grantimport.KindAdded], of[grantimport.KindCorrected]
	s.Title = say("correct imported bindings (grants that end: %d, limits removed: %d, raised: %d, corrected: %d, "+
		"rows in the file: %d)", "更正已导入的绑定（终止 %d 个授权，取消 %d 项限额，调高 %d 项限额，更正 %d 行，文件共 %d 行）",
		ended.Count, of[grantimport.KindLimitRemoved].Count, of[grantimport.KindLimitRaised].Count, corrected.Count,
		c.SumParts().Rows)
	s.Irreversible = say("A grant that ends cannot be revived. Payments under the new values "+
		"are not undone. Limits that a payer has set stay, and so do grants that have already ended, "+
		"although their rows are counted.",
		"被终止的授权无法恢复。按新数据完成的支付不会撤销。共济人自行设定的限额和已经终止的授权不变，但这些行也计入统计。")
	s.Count = corrected.Count + added.Count
	moved := of[grantimport.KindWalletRaised].Amount + of[grantimport.KindWalletLowered].Amount + added.Amount
	if moved > 0 {
		s.Sum = money.Amount(moved).String()
		addFact(s, "All changes of wallets, up or down: ¥%s", "钱包余额变动总额（增减均计）：¥%s", s.Sum)
	}
	s.Facts = append(s.Facts, describeUnchanged(c.Correction)...)
	s.Facts = append(s.Facts, describeFile(c)...)
	s.Heading = new(say("Rows, in the order of the kinds above, and then largest first", "明细，按上列类别排序，同类中金额大的在前"))
	if len(changes) < s.Count {
		s.Heading = new(say("Examples from the %d corrected and new rows, in the order of the kinds above, and then "+
			"largest first",
			"更正和新增共 %d 行，以下是示例，按上列类别排序，同类中金额大的在前", s.Count))
	}
	for _, change := range changes {
		s.Items = append(s.Items, say("%s", "%s", grantimport.DescribeChange(change)))
	}
	return s
}

// describeUnchanged warns of what a correction leaves as it is.
func describeUnchanged(r *ledger.ReviewedCorrection) []admin.Words {
	if r == nil {
		return []admin.Words{say("WARNING: the file's new rows are imported too, even if they are not counted here.",
			"注意：文件中尚未导入的行会一并导入，即使此处未计入。")}
	}
	var warnings []admin.Words
	if r.Absent > 0 {
		warnings = append(warnings, say("%s", "%s", grantimport.DescribeAbsent(r.Absent, r.AbsentExamples)))
	}
	if r.Exceeding > 0 {
		warnings = append(warnings, say("WARNING: %d rows have already paid beyond their new limits, or under a binding "+
			"that ends. No payment is reversed.", "注意：有 %d 行已经超出更正后的限额，或在将要终止的绑定下有过支付。这些支付不会冲回。", r.Exceeding))
	}
	if r.Rejected > 0 {
		warnings = append(warnings, say("WARNING: the dry run has rejected %d rows. They may be counted above, but change "+
			"no grant unless their cause is gone. The spending of a new row counts in either case.",
			"注意：试运行拒绝了 %d 行。它们可能已计入上述统计，但原因消除之前不会变更授权。新增行的已用金额无论是否被拒绝都会计入。", r.Rejected))
	}
	return warnings
}
