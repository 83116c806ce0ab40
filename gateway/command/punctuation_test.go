package command_test

import (
	"cmp"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"gongji/gateway/command/internal/cli"
	"gongji/gateway/config"
	"gongji/gateway/corecheck"
	"gongji/gateway/internal/cluster/backup"
	"gongji/gateway/internal/formats/mapping"
	"gongji/gateway/internal/formats/rulebook"
)

// listSlips returns a line with each slip that a Chinese input method can cause in it, and the character that it adds.
func listSlips(line string) map[string]string {
	slips := map[string]string{}
	for _, slip := range [][2]string{
		{`: |:$`, "："},
		{`: `, "： "},
		{`: `, ":\u3000"},
		{`, `, "，"},
		{`, `, "、"},
		{`"([^"]*)"`, "“$1”"},
		{`"([^"]*)"`, `"$1”`},
		{` #`, "\u3000#"},
		{` #`, " ＃"},
		{`\[(.*)]`, "【$1】"},
		{`]`, "】"},
		{`\{(.*)}`, "｛$1｝"},
		{`^  `, "\u3000"},
		{`- `, "－ "},
		{`^([^#]*\S)$`, "$1\u3000"},
	} {
		form := regexp.MustCompile(slip[0])
		for _, at := range form.FindAllStringSubmatchIndex(line, -1) {
			changed := line[:at[0]] + string(form.ExpandString(nil, slip[1], line, at)) + line[at[1]:]
			slips[changed] = regexp.MustCompile(`[^ -~]`).FindString(slip[1])
		}
	}
	return slips
}

// TestChinesePunctuation: in every YAML file that people write, each slip is named with its line and its
// character. Package main of gateway-sdf tests that program's settings.
func TestChinesePunctuation(t *testing.T) {
	t.Parallel()
	f := newFounding(t)
	const name = "home-typist/gongji/profiles.yaml"
	f.check(os.MkdirAll(f.path("home-typist/gongji"), 0o700))
	path, text := f.path(name), func() []byte { return f.readFile(name) }
	command := func(line string) func() error {
		return func() error {
			_, err := f.as("typist", line)
			return err
		}
	}
	for _, file := range []struct {
		kind, text string
		read       func() error
	}{
		{"region.yaml", punctuatedRegion, command("region create --dir @n1 " + path)},
		{"gateway.yaml and core.yaml", punctuatedConfig, func() error {
			c, err := config.LoadAdapter(path)
			return cmp.Or(err, c.RejectMisleading())
		}},
		{"rules.yaml", punctuatedRules, func() error { _, err := rulebook.Read(text()); return err }},
		{"roots.yaml", f.read("office/roots.yaml"), func() error { _, err := cli.ParseRoots(text()); return err }},
		{"a mapping", punctuatedMapping, func() error { _, err := mapping.Parse(text(), "people import"); return err }},
		{"core-people.yaml", punctuatedPeople, func() error { _, err := corecheck.ReadPeople(path); return err }},
		{"s3.yaml", punctuatedS3, func() error { _, err := backup.Open("s3://b/bj", path, backup.Deps{}); return err }},
		{"profiles.yaml", punctuatedProfiles, command("whoami")},
	} {
		f.write(name, file.text)
		if err := file.read(); strings.Contains(fmt.Sprint(err), "U+") {
			t.Errorf("%s is rejected without a slip: %v", file.kind, err)
		}
		lines := strings.Split(file.text, "\n")
		for i, line := range lines {
			for slip, character := range listSlips(line) {
				if strings.HasPrefix(line, "#") {
					break
				}
				lines[i] = slip
				f.write(name, strings.Join(lines, "\n"))
				want := fmt.Sprintf(`line %d\b[^\n]*%s \(U\+`, i+1, character)
				if err := file.read(); !regexp.MustCompile(want).MatchString(fmt.Sprint(err)) {
					t.Errorf("%s: line %d is %q: %v", file.kind, i+1, slip, err)
				}
			}
			lines[i] = line
		}
	}
}

const (
	punctuatedRegion = `invitation: 110000.invite
nodes: [n1=127.0.0.1, n2=127.0.0.1]
sites: [亦庄, 西城]
safe: "/media/usb/110000"
core: core.yaml # 核心系统
rules: rules.yaml
backup:
  target: /备份/110000
bank:
  account: "9999000000110000"
  holder: 示例医保基金专户 # 户名
  name: 示例银行
core_sample: {id_number: "110105198506140019", name: "刘洋", balance: "5000.00", opening: "5000.00"}
platforms:
  - {request: hospital.request, roles: [payments], institutions: [H11000000001, H11000000002]}`
	punctuatedConfig = `region: "110000"
data_dir: /数据/gongji # 本节点独占
peers:
  - {id: bj1, site: 亦庄, addr: "127.0.0.1:1"}
kafka:
  brokers: ["127.0.0.1:1", "127.0.0.1:2"]
adapter:
  kind: embedded
backup: {target: /backup, keep_days: 30}`
	punctuatedRules = `region: "110000"
annual_share: "0.60" # 比例
purposes: [outpatient, drug]
institutions:
  - {code: H11000000001, name: 第一医院, kind: hospital}
sources:
  annual_share: 《实施办法》第三条 # 依据`
	punctuatedMapping = `command: people import
columns:
  姓名: name # 已核对
  "金额（元）": balance`
	punctuatedPeople = `account:
  id_number: "110105198506140019"
  name: 刘洋 # 测试用
unknown: {name: 张桂兰, id_number: "310101195803120020"}`
	punctuatedS3 = `endpoint: "http://127.0.0.1:1"
access_key: gongji # 账号
secret_key: synthetic`
	punctuatedProfiles = `default: none
profiles:
  chen: {admin: "https://127.0.0.1:1", name: chen}
  lin:
    admin: https://127.0.0.1:1
    key: /密钥/lin # 密钥`
)
