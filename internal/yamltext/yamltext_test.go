package yamltext_test

import (
	"fmt"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"gongji/internal/yamltext"
)

// TestTraps: each text has its trap in the second line.
func TestTraps(t *testing.T) {
	for text, want := range map[string]string{
		"safe: “/media/usb/110000”":       "“ (U+201C)",
		"holder: “示例专户”":                  "“",
		"holder: \"示例专户”":                 "”",
		"holder: 示例医保基金专户\u3000# 户名":      "U+3000",
		"holder: 示例专户＃户名":                 "＃",
		"holder: 示例专户# 户名":                "#",
		"holder:\u3000示例专户":               "U+3000",
		"  target：backup":                 "： (U+FF1A)",
		"  姓名：name":                       "：",
		"sites: [亦庄，西城]":                  "，",
		"sites: [亦庄、西城]":                  "、",
		"sites: 【亦庄, 西城】":                 "【",
		"sites: [亦庄, 西城】":                 "】",
		"bank: {holder: 示例，name: 示例银行}":   "，",
		"account: ６２００":                   "６",
		"share: 0。60":                     "。",
		"target: /备份／北京":                  "／",
		"target: /backup\u00a0":           "U+00A0",
		"  － 亦庄":                          "－",
		"\u3000\u3000target: /backup\r\n": "U+3000",
	} {
		err := yamltext.Check([]byte("\ufefffirst:\n" + text))
		if said := fmt.Sprint(err); !strings.Contains(said, "line 2 has the character") || !strings.Contains(said, want) {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}
}

// TestChineseTextIsNoTrap: names, sources and headings keep their own punctuation.
func TestChineseTextIsNoTrap(t *testing.T) {
	for _, text := range []string{
		"", "a: 1 # 注意：“不要”修改，谢谢", `a: "“x”：，"`, "a: |\n  SELECT '，' -- 说明：\n",
		"holder: 北京市医疗保险事务管理中心（基金专户）", "source: 《实施办法》第三条：个人账户，可用于“家庭共济”。",
		"source: “十四五”规划", "name: 阿依古丽·买买提", "金额（元）: amount", "【必填】姓名: name", "备注：: ignore",
		"a: [{name: 第一医院（东院）}]", "target: /mnt/备份（一）/bj", "name: 3#楼门诊", "a: [unclosed",
	} {
		if err := yamltext.Check([]byte(text)); err != nil {
			t.Errorf("%q: %v", text, err)
		}
	}
}

// TestQuote: a program can write any value so that it is read again.
func TestQuote(t *testing.T) {
	var n yaml.Node
	if err := n.Encode(map[string]any{"【备注】": []string{"“x”", "SELECT a || '，'"}}); err != nil {
		t.Fatal(err)
	}
	plain, _ := yaml.Marshal(&n)
	yamltext.Quote(&n)
	quoted, _ := yaml.Marshal(&n)
	if len(yamltext.Find(plain)) != 3 || yamltext.Check(quoted) != nil {
		t.Errorf("%s\n%s", plain, quoted)
	}
}
