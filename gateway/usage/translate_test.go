package usage_test

import (
	"errors"
	"io/fs"
	"testing"

	"gongji/gateway/usage"
)

func TestTranslatorSplitsOnlyTextsWhoseHalvesUseTheSameArguments(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]usage.Translation{
		"done / 完成\n":                        {EN: "done\n", ZH: "完成\n"},
		"状态 STATE":                           {EN: "STATE", ZH: "状态"},
		"%s: %d left / 剩余 %[2]d":             {EN: "%[1]s: %[2]d left", ZH: "%[1]s: 剩余 %[2]d"},
		"leader / 主节点: %s":                   {EN: "leader: %[1]s", ZH: "主节点: %[1]s"},
		"已开始 / begun: gateway recovery show": {EN: "begun: gateway recovery show", ZH: "已开始: gateway recovery show"},
		"未完，请重试 / incomplete: retry":         {EN: "incomplete: retry", ZH: "未完，请重试"},
		"%d rows / %d 行":                     {},
		"read / write":                       {},
		"a / 甲, b / 乙":                       {},
	} {
		if got, found := (usage.Catalog{}).Find(text); got != want || found != (want.ZH != "") {
			t.Errorf("%q: %q, %t", text, got, found)
		}
	}
}

func TestTranslatedErrorKeepsItsCausesAndArguments(t *testing.T) {
	t.Parallel()
	zh := usage.Translator{Language: usage.Chinese, Catalog: usage.ParseCatalog("cannot read %s: %w\n\t无法读取 %s：%w\n")}
	inner := usage.Errorf("it is missing / 文件不存在: %w", fs.ErrNotExist)
	err := errors.Join(usage.Errorf("cannot read %s: %w", "a / 甲", inner), errors.New("b / 乙"))
	got := zh.Translate(err)
	if got.Error() != "无法读取 a / 甲：文件不存在: file does not exist\nb / 乙" || !errors.Is(got, fs.ErrNotExist) {
		t.Error(got)
	}
	if err.Error() != "cannot read a / 甲: it is missing / 文件不存在: file does not exist\nb / 乙" {
		t.Error(err)
	}
}
