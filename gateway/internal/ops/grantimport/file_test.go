package grantimport_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/gateway/internal/ops/grantimport"
	"gongji/gateway/internal/simtest/regiontest"
)

const header = "共济人姓名,共济人身份证号,使用人姓名,使用人身份证号,亲属关系,承诺书编号,生效日期"

func formatRow(payer, beneficiary int, reference, rest string) string {
	return fmt.Sprintf("张建国,%s,王秀英,%s,母亲,%s,2026/1/5%s\n", regiontest.IdentityNumber("110105", payer),
		regiontest.IdentityNumber("310101", beneficiary), reference, rest)
}

// TestCellsAreRead: each case has further columns, their cells, and a part of the row's JSON or of its error.
func TestCellsAreRead(t *testing.T) {
	t.Parallel()
	dated := grantimport.File{AsOf: "2026-11-30"}
	for _, c := range []struct {
		file                 grantimport.File
		columns, cells, want string
	}{
		{want: `"relation":"parent","channel":"portal","consent_reference":"A1","status":"active","valid_from":"2026-01-05"`},
		{columns: "使用人参保地", cells: "310115 浦东新区", want: `"region":"310115"`},
		{columns: "终止日期,年度限额", cells: "长期,不限", want: `"valid_from":"2026-01-05","funding":"balance"}`},
		{columns: "终止日期", cells: "9999-12-31", want: `"valid_from":"2026-01-05","funding":"balance"}`},
		{columns: "终止日期", cells: "2025-12-31", want: "the last day is before the first day"},
		{columns: "月限额", cells: "0", want: "--zero-is-unlimited"},
		{file: grantimport.File{ZeroIsUnlimited: true}, columns: "月限额", cells: "0", want: `05","funding":"balance"}`},
		{columns: "钱包余额（分）", cells: "1250", want: `"funding":"virtual_limit","wallet_left":"12.50"`},
		{columns: "钱包余额", cells: "0", want: "0 may mean an empty wallet"},
		{file: grantimport.File{Funding: "balance"}, columns: "钱包余额", cells: "0", want: `"funding":"balance"`},
		{file: grantimport.File{Funding: "balance"}, columns: "钱包余额", cells: "5", want: `"funding":"virtual_limit"`},
		{columns: "钱包余额", cells: "-", want: "0 may mean an empty wallet"},
		{columns: "钱包余额", cells: "无", want: "0 may mean an empty wallet"},
		{columns: "年度限额", cells: "—", want: "--zero-is-unlimited"},
		{file: dated, columns: "本年已用,已占用年度额度", cells: "5,-", want: "a dash may mean 0"},
		{columns: "钱包余额,状态", cells: "0,已解绑", want: `"funding":"balance"`},
		{columns: "备注", cells: "每月限200元", want: "the column may be"},
		{columns: "解绑日期", cells: "2026-02-01", want: "the column may be valid_until"},
		{columns: "统筹区", cells: "上海市", want: "the column may be beneficiary_region"},
		{columns: "使用人参保地,绑定状态", cells: "上海市,冻结中", want: `"冻结中"`},
		{columns: "钱包余额,共济方式", cells: "0,医保钱包", want: `"funding":"virtual_limit","wallet_left":"0.00"`},
		{columns: "钱包余额,共济方式", cells: "5,直接扣款", want: "cannot have a wallet remainder"},
		{columns: "本年已用金额", cells: "5", want: "--as-of"},
		{file: dated, columns: "本年已用", cells: "5", want: `"as_of":"2026-11-30","used_year":"5.00"`},
		{file: dated, columns: "统计日期", cells: "2026-12-01", want: "differs from --as-of"},
		{file: dated, columns: "本年已用,本月已用", cells: "5,6", want: "exceeds"},
		{columns: "使用顺序", cells: "0", want: "from 1 to 9999"},
		{columns: "代缴居民医保,居民医保已缴年度", cells: "是,2027年", want: `"resident_premium","mandate":true,"paid_year":2027`},
		{columns: "居民医保已缴年度", cells: "27", want: "four digits"},
		{columns: "年内支出", cells: "5", want: "the column may be"},
		{columns: "YYJE", cells: "120.50", want: "the column may be"},
		{columns: "保费代扣", cells: "是", want: "the column may be"},
		{columns: "序号,联系电话,性别,手续费,保费代扣", cells: "1,13800000000,1,0.00,否", want: `"status":"active"`},
		{columns: "绑定状态", cells: "已解绑", want: `"status":"revoked"`},
	} {
		text := strings.TrimSuffix(header+","+c.columns, ",") + "\n" +
			formatRow(1, 2, "A1", strings.TrimSuffix(","+c.cells, ","))
		rows, problems := readText(t, c.file, text)
		if data, err := json.Marshal(rows); err != nil || !strings.Contains(string(data)+problems, c.want) {
			t.Errorf("%s=%s gives %s %s, want %s", c.columns, c.cells, data, problems, c.want)
		}
	}
}

func TestAmbiguousRowsAreRejected(t *testing.T) {
	t.Parallel()
	for want, rows := range map[string]string{
		"row 2 already binds these two people": formatRow(1, 2, "A1", ",有效") + formatRow(1, 2, "A2", ",暂停"),
		"row 2 has the same reference":         formatRow(1, 2, "A1", ",有效") + formatRow(1, 2, "A1", ",已解绑"),
		"contains an identity number":          formatRow(1, 2, "A"+regiontest.IdentityNumber("110105", 1), ",有效"),
		"": formatRow(1, 2, "A1", ",已解绑") + formatRow(1, 2, "A2", ",有效") +
			formatRow(1, 3, "A2", ",有效"),
	} {
		_, problems := readText(t, grantimport.File{}, header+",状态\n"+rows)
		if !strings.Contains(problems, want) || want == "" && problems != "" {
			t.Errorf("the errors are %q, want %q", problems, want)
		}
	}
}

// TestPaidYearIsShared: the only row that has paid is over, and comes in a later part.
func TestPaidYearIsShared(t *testing.T) {
	t.Parallel()
	var text strings.Builder
	text.WriteString(header + ",状态,代缴居民医保,居民医保已缴年度\n")
	for i := range 300 {
		text.WriteString(formatRow(1, i, "A", ",有效,是,2026"))
	}
	text.WriteString(formatRow(2, 0, "B", ",已解绑,否,2027"))
	rows, problems := readText(t, grantimport.File{}, text.String())
	if len(rows) != 301 || rows[0].Premiums[0].PaidYear != 2027 || rows[1].Premiums[0].PaidYear != 2026 {
		t.Errorf("%d rows, beginning with %+v: %s", len(rows), rows[:min(2, len(rows))], problems)
	}
}

// TestUnknownHeadingsOfLimitsAreAsked: a skipped column must not remove a limit, an end or this year's spending.
func TestUnknownHeadingsOfLimitsAreAsked(t *testing.T) {
	t.Parallel()
	payer, child := regiontest.IdentityNumber("110000", 1), regiontest.IdentityNumber("110000", 4)
	for heading, value := range map[string]string{
		"年度上限": "500.00", "共济限额": "500.00", "授权额度": "500.00", "共济金额": "500.00", "年累计支付": "500.00", "已用额度": "500.00",
		"到期日": "2000-06-30", "解绑时间": "2000-01-31", "已缴费年度": "2001",
	} {
		t.Run(heading, func(t *testing.T) {
			t.Parallel()
			rows, _ := readText(t, grantimport.File{AsOf: "2000-03-09"},
				"共济人姓名,共济人证件号码,使用人姓名,使用人证件号码,亲属关系,承诺书编号,生效日期,"+heading+"\n"+
					"张建国,"+payer+",张小雨,"+child+",子女,CN-7,1999-05-01,"+value+"\n")
			if len(rows) > 0 {
				t.Errorf("the column was skipped without a question: %+v", rows[0])
			}
		})
	}
}

// TestRestOfALimitIsNoWallet: beside a yearly limit and its use, 剩余额度 is their difference.
func TestRestOfALimitIsNoWallet(t *testing.T) {
	t.Parallel()
	rows, _ := readText(t, grantimport.File{AsOf: "2000-03-09"},
		"共济人姓名,共济人证件号码,使用人姓名,使用人证件号码,亲属关系,承诺书编号,生效日期,年度限额,本年已用,剩余额度\n张建国,"+
			regiontest.IdentityNumber("110000", 1)+",张小雨,"+regiontest.IdentityNumber("110000", 4)+
			",子女,CN-7,1999-05-01,2000.00,500.00,1500.00\n")
	if len(rows) > 0 && rows[0].WalletLeft != "" {
		t.Errorf("the row became a wallet of %s without a question", rows[0].WalletLeft)
	}
}

// TestAssumptionsNeedAnAnswer: each case has further columns, their cells, and a part of its question.
func TestAssumptionsNeedAnAnswer(t *testing.T) {
	t.Parallel()
	for _, c := range [][3]string{
		{"年度限额,本年已用", "900,0", ""},
		{"年度限额", "900", "annual limits and quotas start again at zero"},
		{"月限额,本年已用", "900,0", "monthly limits start again at zero"},
		{"年度限额,本年已用", "900,5", "an earlier year"},
		{"年度限额,本年已用,代缴居民医保", "900,0,是", "collect immediately"},
		{"年度限额,本年已用,代缴居民医保,居民医保已缴年度", "900,0,是,", ""},
		{"本年已用", "0", "only the region's rules limit"},
		{"年度限额,本年已用", ",0", ""},
		{"本年已用,共济方式", "0,钱包", "the wallets are empty"},
		{"钱包余额,状态", "70,已解绑", ""},
	} {
		file := grantimport.File{Path: filepath.Join(t.TempDir(), "grants.csv"), AsOf: "2026-12-31"}
		file.Today, _ = date.Parse("2027-01-02")
		if err := os.WriteFile(file.Path, []byte(header+","+c[0]+"\n"+formatRow(1, 2, "A1", ","+c[1])), 0o600); err != nil {
			t.Fatal(err)
		}
		var asked, answered spreadsheet.Refusals
		_, _, err := file.Read(&asked)
		if err != nil || asked.All != min(1, len(c[2])) || !strings.Contains(fmt.Sprint(asked.Kept), c[2]) {
			t.Fatalf("%s=%s gives %v, %v, want %q", c[0], c[1], asked.Kept, err, c[2])
		}
		for _, e := range asked.Kept {
			file.Mapping.Apply(e.Question.Answers[0].Decisions...)
		}
		list, about, err := file.Read(&answered)
		if shown := fmt.Sprint(about.ListForApproval(1000)); err != nil || answered.All > 0 || len(list.Parts) != 1 ||
			strings.Contains(shown, "assumed") != (c[2] != "") {
			t.Errorf("%s=%s with the answer gives %v, %v, and the approver sees %s", c[0], c[1], answered.Kept, err, shown)
		}
	}
}
