package config

// This file finds values that are valid but do not mean what they appear to mean. Earlier releases have accepted them,
// so they are no errors of Load: a backup must still be restored.

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"gongji/gateway/internal/support/lists"
	"gongji/internal/bilingual"
	"gongji/internal/yamltext"
)

// Misleading is a value in the file that does not mean what it appears to mean. Its texts quote no path or address.
type Misleading struct {
	Line   int
	Key    string
	EN, ZH string // what it means, and the fix
}

// String has the line, the key and both texts.
func (m Misleading) String() string { return m.explain().Error() }

func (m Misleading) explain() error {
	meaning := bilingual.Errorf("%s", "%s", bilingual.Text{EN: m.EN, ZH: m.ZH})
	return fmt.Errorf("line %d: %s: %w", m.Line, m.Key, meaning)
}

// ListMisleading returns the first misleading values of the file from which the configuration was read.
func (c Config) ListMisleading() []Misleading { return slices.Clone(c.misleading) }

// RejectMisleading returns ErrInvalid with the misleading values, or nil if there are none.
func (c Config) RejectMisleading() error {
	p := problems(lists.Map(c.misleading, Misleading.explain))
	return p.err()
}

// RejectMisleadingTexts is RejectMisleading for region.yaml, whose values are all texts.
func RejectMisleadingTexts(text []byte) error {
	r := reviewer{onlyTexts: true}
	return errors.Join(lists.Map(r.review(text), Misleading.explain)...)
}

// misleadingMax keeps a status readable.
const misleadingMax = 20

// reviewer compares a file with the configuration that was decoded from it. The decoder has already rejected cycles
// and excessive aliases.
type reviewer struct {
	lines  []string
	unused []unusedKeys
	found  []Misleading

	onlyTexts bool
}

func findMisleading(text []byte, c Config) []Misleading {
	r, fix := reviewer{unused: c.listUnused()}, yamltext.Fix()
	for _, t := range yamltext.Find(text) {
		r.add(t.Line, t.Character, fix.EN, fix.ZH)
	}
	return r.review(text)
}

func (r *reviewer) review(text []byte) []Misleading {
	r.lines = strings.Split(string(text), "\n")
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	var first yaml.Node
	if decoder.Decode(&first) != nil || len(first.Content) == 0 {
		return nil
	}
	r.visit("", first.Content[0], readDefaults())
	for {
		var next yaml.Node
		err := decoder.Decode(&next)
		if errors.Is(err, io.EOF) {
			return r.found
		}
		if err != nil || next.Content[0].ShortTag() != "!!null" {
			line, marker := findDocumentEnd(text, first.Content[0].Line)
			r.add(line, marker, "everything after this line is ignored: remove the line", "此行之后的内容均被忽略：请删除此行")
			return r.found
		}
	}
}

func findDocumentEnd(text []byte, start int) (int, string) {
	for i, line := range strings.Split(string(text), "\n") {
		if i >= start && (strings.HasPrefix(line, "---") || strings.HasPrefix(line, "...")) {
			return i + 1, line[:3]
		}
	}
	return start, "---"
}

func (r *reviewer) add(line int, key, en, zh string) {
	if en != "" && len(r.found) < misleadingMax {
		r.found = append(r.found, Misleading{line, key, en, zh})
	}
}

// readDefaults returns the default configuration as the values of a YAML file. A list has one item with its defaults.
func readDefaults() map[string]any {
	c, all := Default(), map[string]any{}
	c.Platforms = []Platform{{}}
	text, _ := c.Encode() // the defaults can always be written and read
	_ = yaml.Unmarshal(text, &all)
	return all
}

// visit checks a node whose default value is usual. That is nil for a key that is not written by default.
func (r *reviewer) visit(key string, n *yaml.Node, usual any) {
	switch {
	case n.Alias != nil:
		r.visit(key, n.Alias, usual)
	case !strings.HasPrefix(n.ShortTag(), "!!"):
		r.add(n.Line, key, "a tag that begins with ! is ignored: write the value itself", "以 ! 开头的标签不起作用：请直接写出取值")
	case n.Kind == yaml.MappingNode:
		section, _ := usual.(map[string]any)
		for pair := range slices.Chunk(n.Content, 2) {
			if name := pair[0].Value; pair[0].ShortTag() == "!!merge" {
				r.visit(key, pair[1], usual)
			} else {
				r.visit(strings.TrimPrefix(key+"."+name, "."), pair[1], section[name])
			}
		}
	case n.Kind == yaml.SequenceNode:
		if items, _ := usual.([]any); len(items) > 0 {
			usual = items[0]
		}
		for _, item := range n.Content {
			r.visit(key, item, usual)
		}
	case r.isContinued(key, n):
		r.add(n.Line, key, "the next line is read as a part of this value: correct its indentation, or add its colon",
			"下一行被当作此取值的一部分：请更正其缩进，或补上冒号")
	case r.onlyTexts:
		en, zh := explainText(key, n.Value)
		r.add(n.Line, key, en, zh)
	default:
		en, zh := r.explainScalar(key, n, formatScalar(usual))
		r.add(n.Line, key, en, zh)
	}
}

// isContinued reports whether a path without quotes has several lines.
func (r *reviewer) isContinued(key string, n *yaml.Node) bool {
	return n.Style == 0 && strings.Contains(n.Value, " ") && pathKeys.MatchString(key) &&
		n.Line <= len(r.lines) && !strings.Contains(r.lines[n.Line-1], n.Value)
}

// formatScalar writes equal values in the same way. It returns "" for a section or a list.
func formatScalar(value any) string {
	switch v := value.(type) {
	case nil, []any, map[string]any:
		return ""
	case string:
		if d, err := time.ParseDuration(v); err == nil {
			return d.String()
		}
	}
	return fmt.Sprint(value)
}

// explainScalar returns two empty texts for a value that means what it says.
func (r *reviewer) explainScalar(key string, n *yaml.Node, usual string) (string, string) {
	var value any
	if n.Decode(&value) != nil || value == nil {
		return explainEmpty(key, n.Value, usual)
	}
	given := formatScalar(value)
	if given == usual && !octalForm.MatchString(n.Value) {
		return "", ""
	}
	isZero := slices.Contains([]string{"", "0", "0s", "false"}, given)
	for _, u := range r.unused {
		if u.applies && u.keys.MatchString(key) {
			if isZero { // a program that writes every key
				return "", ""
			}
			return "has no effect without " + u.needs + ": set that, or remove this key",
				"缺少 " + u.needs + " 时不起作用：请补上该设置，或删除此项"
		}
	}
	if isZero || n.ShortTag() != "!!str" {
		return explainNumber(key, n, usual, isZero)
	}
	return explainText(key, n.Value)
}

func explainEmpty(key, text, usual string) (string, string) {
	switch {
	case usual != "":
		return fmt.Sprintf("has no value, so the default %v applies: write a value, or remove the key", usual),
			fmt.Sprintf("没有取值，因此采用默认值 %v：请填写取值，或删除此项", usual)
	case folderKeys.MatchString(key) && (text == "~" || text == "" && targetKeys.MatchString(key)):
		return `has no value, so it is not used: write a full path, or "" for none`, `没有取值，因此未启用：请填写完整路径，不用时写 ""`
	}
	return "", ""
}

var (
	octalForm = regexp.MustCompile(`^[-+]?0[0_]*[1-7]_*[0-7][0-7_]*$`) // 007 is 7 either way
	// zeroIsDefault are the keys whose 0 does not turn anything off.
	zeroIsDefault = regexp.MustCompile(`\.(snapshot_every|disk_reserve_mib|linger)$`)
)

// memoryLimitMin is less than any node needs, and more than any number that was meant as MiB.
const memoryLimitMin = 16 << 20

func explainNumber(key string, n *yaml.Node, usual string, isZero bool) (string, string) {
	duration, _ := time.ParseDuration(usual) // 0 for every other kind of key
	var size int64
	switch {
	case isZero && zeroIsDefault.MatchString(key):
		return fmt.Sprintf("0 means the default %v: write the value that you want", usual),
			fmt.Sprintf("0 表示默认值 %v：请写出所需的取值", usual)
	case !isZero && duration > 0:
		return "a number without a unit means nanoseconds: add a unit, such as ms, s or h",
			"不带单位的数字表示纳秒：请加上 ms、s 或 h 等单位"
	case !isZero && key == "tuning.memory_limit_bytes" && n.Decode(&size) == nil && size < memoryLimitMin:
		return "the unit is bytes, so this is less than 16 MiB: write 1073741824 for 1 GiB",
			"单位是字节，此值不足 16 MiB：1 GiB 应写作 1073741824"
	case octalForm.MatchString(n.Value):
		value, _ := strconv.ParseInt(strings.ReplaceAll(n.Value, "_", ""), 8, 64) // the pattern has matched octal digits
		return fmt.Sprintf("%s is an octal number and means %d: remove the leading zero", n.Value, value),
			fmt.Sprintf("%s 是八进制数，表示 %d：请删除开头的 0", n.Value, value)
	}
	return "", ""
}

var (
	anyKey        = regexp.MustCompile(``)
	statementKeys = regexp.MustCompile(`^adapter\.(postgres|mysql)\.(account|take|give|premium_paid|pay_premium)$`)
	pathKeys      = regexp.MustCompile(`[._](file|dir|target)$|^safe$`)
	folderKeys    = regexp.MustCompile(`[._](dir|target)$|^safe$`)
	targetKeys    = regexp.MustCompile(`[._]target$`)
)

const (
	variableEN = "variables and placeholders are not expanded: write the value itself"
	variableZH = "变量和占位符不会被替换：请直接写出取值"
)

// textTraps are the texts that are taken literally although they look like something else.
var textTraps = []struct {
	keys, form *regexp.Regexp
	en, zh     string
}{
	{anyKey, regexp.MustCompile(`\$[{(]|\$[A-Z_][A-Z0-9_]+\b|\{\{|^<.+>`), variableEN, variableZH},
	{pathKeys, regexp.MustCompile("\\$[A-Za-z_]|%[A-Za-z_(]|<.+>|\\{.+}|`.+`|\\*"), variableEN, variableZH},
	{pathKeys, regexp.MustCompile(`^[~～]`), "~ is not expanded: write the full path", "~ 不会被替换：请写出完整路径"},
	{
		anyKey, regexp.MustCompile(`^\pZ|\pZ$|[\p{Cc}\p{Cf}]|^[“”‘’]`),
		"spaces, invisible characters or curly quotes are part of the value: remove them",
		"空格、不可见字符或中文引号被当作取值的一部分：请删除",
	},
	{
		pathKeys, regexp.MustCompile(`(?i)^[^/]*[:：]|^(s3|oss|obs|cos|nfs|https?);?//|^//|[\\／]`),
		"is read as a path on this machine: write the path of a mounted folder, or s3://BUCKET/PREFIX for a backup",
		"被当作本机路径：请写已挂载目录的路径，备份位置也可写 s3://桶/前缀",
	},
	{
		folderKeys, regexp.MustCompile(`(?i)^(off|no|none|nil|null|false|disabled?|default|on|yes|true|-|无)$`),
		`is read as the name of a folder: write a path, or "" for none`, `被当作目录名：请填写路径，不用时写 ""`,
	},
	{
		folderKeys, regexp.MustCompile(`[,;，； ]/|[,;，；]$|#`),
		"is read as the name of one folder: write one path, and put a space before a comment",
		"整体被当作一个目录名：请只写一个路径，注释前请留空格",
	},
}

func explainText(key, text string) (string, string) {
	if statementKeys.MatchString(key) {
		return "", ""
	}
	if bucket, ok := strings.CutPrefix(text, "s3://"); ok && targetKeys.MatchString(key) {
		text = "/" + bucket
	}
	for _, trap := range textTraps {
		if trap.keys.MatchString(key) && trap.form.MatchString(text) {
			return trap.en, trap.zh
		}
	}
	return "", ""
}

// unusedKeys are keys that nothing reads if applies is set.
type unusedKeys struct {
	applies bool
	keys    *regexp.Regexp
	needs   string
}

func (c Config) listUnused() []unusedKeys {
	a, match := c.Adapter, regexp.MustCompile
	storesHolds := a.Kind == AdapterREST && !a.REST.NativeHolds
	return []unusedKeys{
		{a.Kind != AdapterREST, match(`^adapter\.rest\.`), "adapter.kind = rest"},
		{a.Kind != AdapterPostgres && !storesHolds || a.UsesMySQL(), match(`^adapter\.postgres`), "adapter.kind = postgres"},
		{!a.UsesMySQL(), match(`^adapter\.mysql\.`), "adapter.kind = mysql"},
		{storesHolds, statementKeys, "adapter.kind = postgres | mysql"},
		{storesHolds, match(`^adapter\.rest\.premiums`), "adapter.rest.native_holds = true"},
		{
			strings.HasPrefix(a.REST.URL, "http:"), match(`^adapter\.rest\.(\w+_file|server_name)`),
			"adapter.rest.url = https://…",
		},
		{a.REST.Sign.Dialect == "", match(`^adapter\.rest\.sign\.id`), "adapter.rest.sign.dialect"},
		{c.Backup.Target == "", match(`^backup\.`), "backup.target"},
		{c.Backup.KeepAll, match(`^backup\.keep_(last|days|months)`), "backup.keep_all = false"},
		{c.Traces.Endpoint == "", match(`^traces\.`), "traces.endpoint"},
	}
}
