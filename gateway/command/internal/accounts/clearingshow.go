package accounts

// This file prints a month's statement for a clerk: the totals and the next step come first.

import (
	"cmp"
	"strings"

	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/settlement/clearing"
	"gongji/internal/bilingual"
)

// sayIndented returns texts as lines. A serial number or an account in them cannot control the terminal.
func sayIndented(v cli.Voice, indent string, texts ...bilingual.Text) string {
	var out strings.Builder
	for _, t := range texts {
		for _, line := range v.SayLines(t.EN, t.ZH) {
			out.WriteString(indent + cli.DropControls(line) + "\n")
		}
	}
	return out.String()
}

func formatStatement(v cli.Voice, s *admin.Clearing, all bool) string {
	head := v.Sprintf("%s  %s  清算批次 rounds: %d\n", s.Region, s.Month, len(s.Rounds))
	next := bilingual.Format("Next step: %s", "下一步：%s", clearing.FindNextStep(s))
	parts := []string{head + sayIndented(v, "", append(clearing.DescribeTotals(s), next)...)}
	if s.WaitsFor != "" {
		parts = append(parts, v.Text("等待发起方决定 / a round is waiting for its organizer: ")+s.WaitsFor+"\n")
	}
	for i := range s.Unidentified {
		parts = append(parts, formatOpenEntry(v, &s.Unidentified[i]))
	}
	for _, page := range clearing.MakeScreenTables(s, all) {
		page.Rows[0] = v.Headings(page.Rows[0]...)
		parts = append(parts, v.NameTable(page.Name)+"\n"+cli.FormatTable(page.Rows))
	}
	if !all {
		parts = append(parts, sayIndented(v, "", bilingual.Format(
			"Add --all for positions, orders, bank entries and balances.", "加 --all 可查看头寸、付款指令、银行流水和往来余额。")))
	}
	return strings.Join(parts, "\n")
}

func formatOpenEntry(v cli.Voice, e *admin.BankEntry) string {
	head := bilingual.Format("Open entry %s, ¥%s, serial number %s", "待处理流水 %s，¥%s，银行流水号 %s", e.ID, e.Amount, e.Serial)
	lines := []string{sayIndented(v, "", head)}
	help := cmp.Or(e.Help, new(admin.BankHelp))
	for _, w := range help.Explanation {
		lines = append(lines, sayIndented(v, "  ", bilingual.Text(w)))
	}
	for _, a := range help.Advice {
		decision := strings.TrimSuffix(e.ID+"="+a.As+":"+a.Of, ":")
		command := bilingual.Format("Run gateway clearing assign %s", "执行 gateway clearing assign %s", decision)
		lines = append(lines, sayIndented(v, "  - ", command))
		lines = append(lines, sayIndented(v, "    ", bilingual.Text(a.Effect)))
	}
	return strings.Join(lines, "")
}
