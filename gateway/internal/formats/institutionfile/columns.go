package institutionfile

// This file lists the headings and the words that offices use in their lists of institutions.

import (
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/spreadsheet"
)

// The actions of a row.
const (
	ActionPut    = "put"
	ActionRemove = "remove"
)

func (f File) columns() []spreadsheet.Column {
	removes := f.Action == ActionRemove
	return []spreadsheet.Column{
		{Name: "code", Kind: spreadsheet.Identifier, Headings: append(listHeadings("代码", "编码", "编号"),
			"国家编码", "国家医保编码", "医保编码", "fixmedins_code", "institution code",
		), Also: []string{"代码", "编码"}},
		{Name: "name", Optional: removes, Headings: append(listHeadings("名称"),
			"医院名称", "fixmedins_name", "institution name",
		), Also: []string{"名称", "单位名称"}},
		{Name: "kind", Codes: kinds(), Default: f.Kind, Optional: removes, Headings: []string{
			"机构类型", "机构类别", "定点医药机构类型", "定点机构类型", "医药机构类型", "定点医疗服务机构类型", "fixmedins_type",
			"institution kind", "institution type",
		}, Also: []string{"类型", "类别", "type"}},
		{Name: "purposes", Codes: purposes(), Several: true, Optional: removes || len(f.Purposes) > 0, Headings: []string{
			"用途", "共济用途", "支付用途", "开通用途", "服务范围", "purpose",
		}, Hints: []string{"用途", "范围", "purpose"}},
		{Name: "valid_from", Kind: spreadsheet.Dates, Optional: true, Headings: []string{
			"生效日期", "开始日期", "起始日期", "开始时间", "有效期起", "有效期自", "协议开始日期", "协议生效日期", "begndate", "begntime",
			"start date",
		}},
		{Name: "valid_until", Kind: spreadsheet.Dates, Optional: true, Headings: []string{
			"截止日期", "结束日期", "终止日期", "到期日期", "结束时间", "有效期止", "有效期至", "协议结束日期", "协议截止日期", "协议到期日期",
			"enddate", "endtime", "valid to",
		}, Hints: []string{"截止", "到期", "有效期", "期限"}},
		{Name: "action", Codes: actions(), Default: f.Action, Headings: []string{
			"操作", "操作类型", "变更类型", "变动类型", "operation",
		}},
	}
}

// listHeadings puts each name for a designated institution before each ending. Errors suggest the first heading.
func listHeadings(endings ...string) []string {
	var headings []string
	names := []string{"机构", "医药机构", "医疗机构", "医疗服务机构", "零售药店", "药店"}
	for _, prefix := range []string{"", "定点", "医保定点", "医疗保障定点"} {
		for _, ending := range endings {
			for _, kind := range names {
				headings = append(headings, prefix+kind+ending)
			}
			if prefix != "" { // 医院编码 alone may be a hospital's own number.
				headings = append(headings, prefix+"医院"+ending)
			}
		}
	}
	return headings
}

// kinds has the national codes 1 and 2 (fixmedins_type) among its words.
func kinds() []spreadsheet.Code {
	return []spreadsheet.Code{
		{Value: string(policy.KindHospital), Words: []string{"医疗机构", "定点医疗机构", "医院", "定点医院", "1"}},
		{Value: string(policy.KindPharmacy), Words: []string{"零售药店", "定点零售药店", "药店", "定点药店", "2"}},
		{Value: string(policy.KindTax), Words: []string{"税务机关", "税务局", "税务", "tax office"}},
		{Value: string(policy.KindInsurer), Words: []string{"保险公司", "商业保险机构", "保险机构"}},
	}
}

func actions() []spreadsheet.Code {
	return []spreadsheet.Code{
		{Value: ActionPut, Words: []string{"新增", "变更", "修改", "更新", "续签", "add", "change", "update"}},
		{Value: ActionRemove, Reverses: true, Words: []string{"删除", "解除", "终止", "注销", "退出", "取消", "delete"}},
	}
}

// purposes are those that a region can open.
func purposes() []spreadsheet.Code {
	code := func(p policy.Purpose, words ...string) spreadsheet.Code {
		return spreadsheet.Code{Value: string(p), Words: words}
	}
	return []spreadsheet.Code{
		code(policy.PurposeOutpatient, "门诊", "普通门诊"),
		code(policy.PurposeInpatient, "住院"),
		code(policy.PurposeEmergency, "急诊"),
		code(policy.PurposeChronic, "门诊慢特病", "慢特病", "门慢特"),
		code(policy.PurposeDrug, "药品", "购药"),
		code(policy.PurposeDevice, "医疗器械", "器械"),
		code(policy.PurposeConsumable, "医用耗材", "耗材"),
		code(policy.PurposeResidentPremium, "居民医保缴费", "居民医保保费"),
		code(policy.PurposeLTCPremium, "长护险缴费", "长期护理保险缴费"),
		code(policy.PurposeCheckup, "体检", "健康体检"),
		code(policy.PurposeVaccine, "疫苗", "自费疫苗"),
		code(policy.PurposeSupplementaryInsurance, "补充医疗保险", "惠民保"),
	}
}
