package bankfile_test

import (
	"strings"
	"testing"

	"gongji/gateway/internal/formats/bankfile"
	"gongji/gateway/internal/formats/mapping"
	"gongji/internal/bilingual"
)

// TestWrongFiles: a file that is no statement gets one sentence about the right file, and no question.
func TestWrongFiles(t *testing.T) {
	t.Parallel()
	const other, own = "这不是银行对账单：请选择", "网关导出的文件"
	for text, want := range map[string]string{
		"":                      other,
		"%PDF-1.7\n":            other,
		"\x89PNG\r\n\x1a\n\x00": other,
		"\xff\xd8\xff\xe0\x00":  other,
		`{"rows": []}`:          other,
		"姓名,部门,基本工资,实发金额\n张示例,财务,5200.00,4800.50\n":                                        other,
		"类型,时间,支付金额,退费金额,支付编号,退费编号\n支付,2027-01-05 09:00:00,80.00,,p-1,\n":                  own,
		"kind,time,paid,refunded,payment_id,refund_id\npayment,2027-01-05,80.00,,p-1,\n":   own,
		"账户编号 (account),时间 (time),余额变动 (change),余额 (balance)\n1,2027-01-05,-80.00,20.00\n": own,
		"本区划款：2027-01,共济网关导出 Gongji export\n日期,流水号,收入,支出\n2027-02-05,B1,80.00,\n":          own,
		"已匹配的银行流水\n日期,银行流水号,对方账号,收入,支出,附言参考码,操作\n2027-02-05,B1,990021,80.00,,GJ2701A7,\n":  own,
	} {
		_, err := parse(t, text, mapping.Mapping{})
		if err == nil || !strings.Contains(bilingual.Describe(err).ZH, want) || len(bankfile.Questions(err)) > 0 {
			t.Errorf("%q: %v", text, err)
		}
	}
	// A payer writes the remark, and must not make the statement unreadable.
	if _, err := parse(t, "交易日期,收入,支出,流水号,附言\n20270105,1.00,,A1,批次 round\n", mapping.Mapping{}); err != nil {
		t.Error(err)
	}
}

// TestFeesAndMonthToDateTotals: equal fees may share a serial number, and 本月累计 may count days before the period.
func TestFeesAndMonthToDateTotals(t *testing.T) {
	t.Parallel()
	const fees = "记账日期,交易流水号,支出,收入,对方账号,附言\n2027-02-03,P1,956.45,,990031,A\n2027-02-03,P1,5.00,,,手续费\n" +
		"2027-02-03,P1,406.00,,990035,B\n2027-02-03,P1,5.00,,,手续费\n"
	const footer = "起止日期:20270211-20270220\n记账日期,交易流水号,支出,收入,余额,对方账号,附言\n" +
		"2027-02-12,P7,956.45,,9043.55,990031,A\n本月累计借方发生额:,8000.00,本月累计贷方发生额:,100.00\n"
	for text, want := range map[string]string{
		fees:   "5|P1#2|2027-02-03|-5.00||手续费",
		footer: "3|P7|2027-02-12|-956.45|990031|A",
		strings.ReplaceAll(fees, ",,,手续费", ",,990031,手续费"): "same serial number",
		strings.Replace(footer, "20270211", "20270201", 1): "the total is 8000.00",
	} {
		got, err := parse(t, text, mapping.Mapping{})
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("%q: want %q, got %s", text, want, got)
		}
	}
}
