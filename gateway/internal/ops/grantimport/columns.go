package grantimport

// This file has the columns of a file of grants, and the words that their cells may contain.

import (
	"strings"

	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/spreadsheet"
)

// The values of a mandate's column.
const (
	yes = "yes"
	no  = "no"
)

// combine returns every heading that consists of one of the beginnings and one of the endings.
func combine(beginnings []string, endings ...string) []string {
	var headings []string
	for _, b := range beginnings {
		for _, e := range endings {
			headings = append(headings, b+e)
		}
	}
	return headings
}

// listColumns returns the columns in the order of an export. funding is the default of that column.
func listColumns(funding string) []spreadsheet.Column {
	amount := func(name string, headings ...string) spreadsheet.Column {
		return spreadsheet.Column{Name: name, Kind: spreadsheet.Amounts, Optional: true, Headings: headings}
	}
	columns := append(listPersonColumns("payer", "共济人", "授权人", "主账户人"),
		listPersonColumns("beneficiary", "使用人", "被共济人", "被授权人", "家庭成员")...)
	columns = append(columns,
		spreadsheet.Column{Name: "beneficiary_region", Optional: true, Hints: []string{"参保地", "统筹区"}, Headings: combine(
			[]string{"使用人", "被共济人", "被授权人", "家庭成员"}, "参保地", "参保地区划", "参保地代码", "统筹区")},
		spreadsheet.Column{Name: "relation", Codes: listRelations(), Headings: []string{"亲属关系", "与共济人关系", "与授权人关系", "关系"}},
		spreadsheet.Column{Name: "consent_reference", Kind: spreadsheet.Identifier, Headings: []string{
			"承诺书编号", "原承诺书编号", "授权书编号", "协议编号",
		}, Also: []string{"绑定编号", "授权编号", "业务流水号"}},
		spreadsheet.Column{
			Name: "channel", Codes: listChannels(), Default: string(policy.ChannelPortal),
			Headings: []string{"办理渠道", "绑定渠道", "渠道"},
		},
		spreadsheet.Column{
			Name: "status", Codes: listStatuses(), Default: string(grant.StatusActive),
			Headings: []string{"绑定状态", "授权状态", "共济状态"}, Also: []string{"状态"},
		},
		spreadsheet.Column{Name: "order", Optional: true, Headings: []string{"使用顺序", "扣款顺序", "支付顺序"}},
		spreadsheet.Column{Name: "valid_from", Kind: spreadsheet.Dates, Headings: []string{
			"生效日期", "开始日期", "有效期起",
		}, Also: []string{"绑定日期"}},
		spreadsheet.Column{Name: "valid_until", Kind: spreadsheet.Dates, Optional: true, Headings: []string{
			"终止日期", "结束日期", "有效期止", "失效日期",
		}},
		amount("per_payment_limit", "单笔限额", "单次限额"), amount("monthly_limit", "月度限额", "月限额", "每月限额"),
		amount("annual_limit", "年度限额", "年限额", "每年限额"),
		spreadsheet.Column{
			Name: "funding", Codes: listFundings(), Default: funding, Optional: true, Headings: []string{"共济方式", "出资方式"},
		},
		amount("wallet_left", "钱包余额", "钱包剩余额度"),
		spreadsheet.Column{Name: "as_of", Kind: spreadsheet.Dates, Optional: true, Headings: []string{"统计截止日期", "统计日期"}},
		amount("used_year", combine([]string{"本年", "当年", "本年度", "本年累计"}, "已用金额", "已用", "使用金额", "已使用金额")...),
		amount("used_month", combine([]string{"本月", "当月", "本月累计"}, "已用金额", "已用", "使用金额", "已使用金额")...),
		amount("quota_used", "已占用年度额度"))
	for _, premium := range []struct{ prefix, word string }{{"resident_", "居民医保"}, {"ltc_", "长护险"}} {
		columns = append(columns,
			spreadsheet.Column{Name: premium.prefix + "mandate", Default: no, Codes: []spreadsheet.Code{
				{Value: yes, Words: []string{"是", "已签约", "Y", "1"}}, {Value: no, Words: []string{"否", "未签约", "无", "N", "0"}},
			}, Headings: []string{"代缴" + premium.word, premium.word + "代缴", "是否代缴" + premium.word}},
			amount(premium.prefix+"max_amount", premium.word+"代缴上限"),
			spreadsheet.Column{Name: premium.prefix + "paid_year", Optional: true, Headings: []string{premium.word + "已缴年度"}})
	}
	for i := range columns { // A column that is overlooked would restart a limit, or lose a wallet or a mandate.
		c := &columns[i]
		c.Sought = len(c.Hints) == 0 && c.Name != "channel" && !strings.HasSuffix(c.Name, "_id_type")
	}
	return append(columns, spreadsheet.Column{Name: "grant_id", Optional: true, Headings: []string{"网关授权编号"}})
}

func listPersonColumns(role string, words ...string) []spreadsheet.Column {
	idType := spreadsheet.IDTypeColumn()
	idType.Name, idType.Headings, idType.Also = role+"_id_type", combine(words, "证件类型"), nil
	return []spreadsheet.Column{
		{Name: role + "_name", Headings: combine(words, "姓名"), Also: words},
		idType,
		{Name: role + "_id_number", Kind: spreadsheet.Identifier, Headings: combine(words, "证件号码", "身份证号", "身份证号码", "证件号")},
	}
}

func listRelations() []spreadsheet.Code {
	return []spreadsheet.Code{
		{Value: string(policy.RelationSpouse), Words: []string{"配偶", "丈夫", "妻子"}},
		{Value: string(policy.RelationParent), Words: []string{"父母", "父亲", "母亲"}},
		{Value: string(policy.RelationChild), Words: []string{"子女", "儿子", "女儿"}},
		{Value: string(policy.RelationSibling), Words: []string{"兄弟姐妹"}},
		{Value: string(policy.RelationPaternalGrandparent), Words: []string{"祖父母", "祖父", "祖母"}},
		{Value: string(policy.RelationMaternalGrandparent), Words: []string{"外祖父母", "外祖父", "外祖母"}},
		{Value: string(policy.RelationPaternalGrandchild), Words: []string{"孙子女", "孙子", "孙女"}},
		{Value: string(policy.RelationMaternalGrandchild), Words: []string{"外孙子女", "外孙", "外孙女"}},
	}
}

func listChannels() []spreadsheet.Code {
	return []spreadsheet.Code{
		{Value: string(policy.ChannelPortal), Words: []string{"地方门户", "网上办事大厅"}},
		{Value: string(policy.ChannelNationalApp), Words: []string{"国家医保服务平台"}},
		{Value: string(policy.ChannelWechat), Words: []string{"微信"}},
		{Value: string(policy.ChannelAlipay), Words: []string{"支付宝"}},
		{Value: string(policy.ChannelCounter), Words: []string{"窗口", "柜台"}},
	}
}

func listStatuses() []spreadsheet.Code {
	return []spreadsheet.Code{
		{Value: string(grant.StatusActive), Words: []string{"有效", "正常", "已绑定"}},
		{Value: string(grant.StatusSuspended), Reverses: true, Words: []string{"暂停", "已暂停"}},
		{Value: string(grant.StatusPending), Reverses: true, Words: []string{"待确认"}},
		{Value: string(grant.StatusRevoked), Reverses: true, Words: []string{"已解绑", "已撤销"}},
		{Value: string(grant.StatusEnded), Reverses: true, Words: []string{"已终止", "已失效"}},
	}
}

func listFundings() []spreadsheet.Code {
	return []spreadsheet.Code{
		{Value: string(grant.FundingBalance), Words: []string{"直接扣款", "账户余额"}},
		{Value: string(grant.FundingVirtualLimit), Words: []string{"医保钱包", "钱包", "虚拟额度", "wallet"}},
	}
}
