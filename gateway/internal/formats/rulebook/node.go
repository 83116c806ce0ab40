package rulebook

// This file reads the values of a YAML document with their types, and reports each problem with its line.

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/support/lists"
	"gongji/internal/bilingual"
)

// reader reads a parsed document and gathers the problems. After a problem it goes on with the next field.
type reader struct{ problems []Problem }

// addProblem adds a problem at a node.
func (r *reader) addProblem(n *yaml.Node, at, reason, reasonZH string) {
	if len(r.problems) < problemsMax {
		r.problems = append(r.problems, Problem{Line: n.Line, Field: at, Reason: reason, ReasonZH: reasonZH})
	}
}

// value is a node of the document, with the name under which its problems are reported.
type value struct {
	*yaml.Node
	at     string
	reader *reader
}

// child returns the value of a node below a key of v.
func (v value) child(key string, n *yaml.Node) value { return value{n, joinPath(v.at, key), v.reader} }

func (v value) refuse(reason, reasonZH string) { v.reader.addProblem(v.Node, v.at, reason, reasonZH) }

// refusef is refuse with a format for each language.
func (v value) refusef(en, zh string, args ...any) {
	reason := bilingual.Format(en, zh, args...)
	v.refuse(reason.EN, reason.ZH)
}

// err is what was gathered, nil if nothing.
func (r *reader) err() error {
	if len(r.problems) == 0 {
		return nil
	}
	slices.SortStableFunc(r.problems, func(a, b Problem) int { return a.Line - b.Line })
	return &ProblemsError{Problems: r.problems}
}

var yamlLine = regexp.MustCompile(`line ([0-9]+): (.*)`)

// parseYAML reads one YAML document; nil if it is none.
func (r *reader) parseYAML(data []byte) *yaml.Node {
	var doc, more yaml.Node
	d := yaml.NewDecoder(bytes.NewReader(data))
	err := d.Decode(&doc)
	switch {
	case errors.Is(err, io.EOF), err == nil && len(doc.Content) != 1:
		r.addProblem(&yaml.Node{Line: 1}, "", "is empty", "文件为空")
		return nil
	case err != nil:
		r.addYAMLProblem(err)
		return nil
	}
	if err = d.Decode(&more); !errors.Is(err, io.EOF) {
		r.addProblem(&yaml.Node{Line: max(more.Line, 1)}, "", "the file contains more than one YAML document",
			"文件中有多个YAML文档")
		return nil
	}
	return doc.Content[0]
}

func (r *reader) addYAMLProblem(err error) {
	line, text := 1, strings.TrimPrefix(err.Error(), "yaml: ")
	if m := yamlLine.FindStringSubmatch(text); m != nil {
		text = m[2]
		if n, failed := strconv.Atoi(m[1]); failed == nil {
			line = n
		}
	}
	r.addProblem(&yaml.Node{Line: line}, "", "is not valid YAML: "+text, "不是有效的YAML："+text)
}

// checkPlain refuses anchors, aliases and tags: with them a value may differ from what the reader sees at its place.
func (v value) checkPlain() bool {
	if v.Kind == yaml.AliasNode || v.Anchor != "" || v.Style&yaml.TaggedStyle != 0 {
		v.refuse("anchors, aliases and tags are not allowed", "不允许使用锚点、别名和标签")
		return false
	}
	return true
}

// field is one key of a mapping.
type field struct {
	name     string
	required bool
	read     func(v value)
}

// readMapping reads a mapping with known keys, each at most once, in the order of fields, so that a field can be
// checked against those before it, whatever the order in the document.
func (v value) readMapping(fields []field) {
	names := lists.Map(fields, func(f field) string { return f.name })
	found := map[string]value{}
	v.readEntries(keysMax, func(key, entry value) {
		if !slices.Contains(names, key.Value) {
			key.refuse("is not a known key. The known keys are "+strings.Join(names, ", "),
				"不是已知的键；可用的键："+strings.Join(names, "、"))
			return
		}
		found[key.Value] = entry
	})
	for _, f := range fields {
		if entry, ok := found[f.name]; ok {
			f.read(entry)
		} else if f.required && v.Kind == yaml.MappingNode {
			v.child(f.name, v.Node).refuse("is missing", "缺少该项")
		}
	}
}

// keysMax is how many keys of a mapping are looked at, known or not.
const keysMax = 100

// readEntries reads a mapping of so many keys at most, none twice.
func (v value) readEntries(most int, visit func(key, entry value)) {
	if !v.checkPlain() {
		return
	}
	if v.Kind != yaml.MappingNode {
		v.refuse("must be a mapping (key: value)", "应为键值对（键: 值）")
		return
	}
	if len(v.Content)/2 > most {
		v.refusef("has more than %d keys", "超过%d项", most)
		return
	}
	first := map[string]int{}
	for pair := range slices.Chunk(v.Content, 2) {
		k := value{pair[0], v.at, v.reader}
		if !k.checkPlain() {
			continue
		}
		if k.Kind != yaml.ScalarNode {
			k.refuse("a key must be a plain string", "键应为单词")
			continue
		}
		key := v.child(safeText(k.Value), k.Node)
		if line, twice := first[k.Value]; twice {
			key.refusef("appears twice (first in line %d)", "重复出现（首次在第%d行）", line)
			continue
		}
		first[k.Value] = k.Line
		visit(key, v.child(k.Value, pair[1]))
	}
}

// readList reads a sequence of so many items at most.
func (v value) readList(most int, item func(v value)) {
	if !v.checkPlain() {
		return
	}
	if v.Kind != yaml.SequenceNode {
		v.refuse("must be a list", "应为列表")
		return
	}
	if len(v.Content) > most {
		v.refusef("has more than %d items", "超过%d项", most)
		return
	}
	for i, c := range v.Content {
		item(value{c, v.at + "[" + strconv.Itoa(i) + "]", v.reader})
	}
}

// Tags of scalars, as YAML resolves them.
const (
	tagText = "!!str"
	tagTime = "!!timestamp"
	tagInt  = "!!int"
	tagBool = "!!bool"
	tagNull = "!!null"
)

// readScalar gives the text of a scalar that resolved to one of the tags.
func (v value) readScalar(want, wantZH string, tags ...string) (string, bool) {
	if !v.checkPlain() {
		return "", false
	}
	tag := v.ShortTag()
	switch {
	case v.Kind != yaml.ScalarNode:
	case slices.Contains(tags, tag):
		return v.Value, true
	case tag == tagNull:
		v.refuse("is empty, but must be "+want, "为空；应为"+wantZH)
		return "", false
	case slices.Contains(tags, tagText):
		v.refuse("must be "+want+": put it in quotes", "应为"+wantZH+"：请加引号")
		return "", false
	}
	v.refuse("must be "+want, "应为"+wantZH)
	return "", false
}

// parseScalar reads a text through a parser of its kind.
func parseScalar[T any](v value, want, wantZH string, parse func(string) (T, error)) (T, bool) {
	var none T
	tags := []string{tagText}
	if _, date := any(none).(date.Date); date {
		tags = append(tags, tagTime) // a date may stand without quotes: its text is used as it is
	}
	s, ok := v.readScalar(want, wantZH, tags...)
	if !ok {
		return none, false
	}
	parsed, err := parse(s)
	if err != nil {
		v.refuse(quoteText(s)+" is not "+want, quoteText(s)+"不是"+wantZH)
		return none, false
	}
	return parsed, true
}

func (v value) amount() (money.Amount, bool) {
	return parseScalar(v, "an amount in yuan with two decimal places, like \"500.00\"",
		"以元为单位、两位小数的金额，如\"500.00\"",
		money.Parse)
}

func (v value) positive() money.Amount {
	a, ok := v.amount()
	if ok && a == 0 {
		v.refuse("must be greater than 0.00: omit it if there is no limit", "应大于0.00；不设限额时请删除该项")
	}
	return a
}

func (v value) share() (money.Share, bool) {
	return parseScalar(v, "a share from 0 to 1 with at most four decimal places, like \"0.60\"",
		"0至1之间、最多四位小数的比例，如\"0.60\"", money.ParseShare)
}

func (v value) date() date.Date {
	d, _ := parseScalar(v, "a valid date in the format YYYY-MM-DD", "存在的日期，格式YYYY-MM-DD", date.Parse)
	return d
}

// text reads a string of so many bytes at most.
func (v value) text(most int) string {
	s, ok := v.readScalar("a string", "文本", tagText)
	if ok && len(s) > most {
		v.refusef("has more than %d bytes", "超过%d字节", most)
		return ""
	}
	return s
}

// integer reads a whole number in plain decimal digits.
func (v value) integer(low, high int) int {
	want, wantZH := fmt.Sprintf("a whole number from %d to %d", low, high), fmt.Sprintf("%d至%d的整数", low, high)
	s, ok := v.readScalar(want, wantZH, tagInt)
	if !ok {
		return 0
	}
	n, err := strconv.Atoi(s)
	if err != nil || strconv.Itoa(n) != s || n < low || n > high {
		v.refuse("must be "+want, "应为"+wantZH)
		return 0
	}
	return n
}

// boolean reads true or false, the words and no others.
func (v value) boolean() bool {
	s, ok := v.readScalar("true or false", "true或false", tagBool)
	if ok && s != "true" && s != "false" {
		v.refuse("must be true or false", "应为true或false")
	}
	return s == "true"
}

// readWord reads one word of a table.
func readWord[T ~string](v value, table []T) T {
	s, ok := v.readScalar("a word", "单词", tagText)
	if ok && !checkWord(v, table) {
		return ""
	}
	return T(s)
}

// checkWord reports whether a scalar is a word of the table, and refuses it otherwise.
func checkWord[T ~string](v value, table []T) bool {
	switch s := v.Value; {
	case slices.Contains(table, T(s)):
		return true
	case policy.Purpose(s).Forbidden():
		v.refuse(s+" can never be enabled (R-14)", s+"不得开放（R-14）")
	default:
		known := strings.Join(policy.WordsOf(table), ", ")
		v.refusef("%s is not a known value. The known values are %s", "%s不是已知的词；可用：%s", quoteText(s), known)
	}
	return false
}

// readWords reads a list of words of a table, none twice.
func readWords[T ~string](v value, table []T) []T {
	out := []T{}
	v.readList(len(table)*2, func(v value) {
		w := readWord(v, table)
		switch {
		case w == "":
		case slices.Contains(out, w):
			v.refuse(string(w)+" appears twice", string(w)+"重复出现")
		default:
			out = append(out, w)
		}
	})
	return out
}

// joinPath is the name of a key below a field.
func joinPath(at, key string) string {
	if at == "" {
		return key
	}
	return at + "." + key
}

// safeTextMax is how many characters of an unchecked text a message quotes.
const safeTextMax = 40

// safeText makes an unchecked text safe to print: shortened, and without control characters.
func safeText(s string) string {
	if characters := []rune(s); len(characters) > safeTextMax {
		s = string(characters[:safeTextMax]) + "…"
	}
	q := strconv.Quote(s)
	return q[1 : len(q)-1]
}

func quoteText(s string) string { return `"` + safeText(s) + `"` }
