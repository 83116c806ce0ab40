package approval

// This file summarizes the approval request for an import of grants.

import (
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/ledger"
)

func summarizeImport(c *ledger.ApproveImport) *admin.ActSummary {
	if c.List != nil {
		return summarizeList(c)
	}
	t := c.SumParts()
	manager := say("Any platform that may manage grants can change or revoke them", "任何有授权权限的平台均可变更或撤销这些授权")
	if c.Platform != "" {
		manager = say("The platform %s manages these grants", "由平台 %s 管理这些授权", c.Platform)
	}
	used := say("There are no used amounts, so all limits start at zero", "没有已用金额：各项限额重新起算")
	if t.AsOf != 0 {
		used = say("As of %s, used in the year: ¥%s, in the month: ¥%s, of the quotas: ¥%s",
			"截至 %s，本年已用 ¥%s，本月已用 ¥%s，占用年度额度 ¥%s",
			t.AsOf, t.UsedYear, t.UsedMonth, t.QuotaUsed)
	}
	s := newSummary(say("import an old system's bindings (count %d, in wallets ¥%s)", "导入原系统的绑定（%d 行，钱包余额合计 ¥%s）",
		t.Rows, t.WalletLeft),
		say("The beneficiaries can pay immediately, and the wallets are held. First confirm that the old system has "+
			"stopped and has released the wallets, and compare its control totals.",
			"导入后使用人即可付款，钱包资金随即冻结。请先确认原系统已停用并已退回钱包资金，再核对其控制总数。"),
		say("Import: %s", "导入编号：%s", c.ID),
		say("Bindings that have not ended: %d, mandates: %d", "未终止的绑定 %d 个，代缴委托 %d 个", t.Open, t.Mandates),
		used, manager)
	s.Count, s.Sum = t.Rows, t.WalletLeft.String()
	if c.IsCorrection {
		s.Title = say("correct imported bindings (rows in the file: %d, corrected: %d)", "更正已导入的绑定（文件共 %d 行，更正 %d 行）",
			t.Rows, len(c.Changes))
		s.Irreversible = say("The new values apply immediately, but limits that a payer has set stay. A grant that ends "+
			"cannot be revived. Rows of the file that are not imported yet are imported too.",
			"新数据立即生效，但共济人自行设定的限额不变。被终止的授权无法恢复。文件中尚未导入的行会一并导入。")
	}
	for _, change := range c.Changes {
		s.Items = append(s.Items, say("%s: %s", "%s：%s", change.Reference, change.Values))
	}
	return s
}
