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

// addProblemf is addProblem with a format for each language.
func (r *reader) addProblemf(n *yaml.Node, at, en, zh string, args ...any) {
	reason := bilingual.Format(en, zh, args...)
	r.addProblem(n, at, reason.EN, reason.ZH)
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
func (r *reader) checkPlain(at string, n *yaml.Node) bool {
	if n.Kind == yaml.AliasNode || n.Anchor != "" || n.Style&yaml.TaggedStyle != 0 {
		r.addProblem(n, at, "anchors, aliases and tags are not allowed", "不允许使用锚点、别名和标签")
		return false
	}
	return true
}

// field is one key of a mapping.
type field struct {
	name     string
	required bool
	read     func(at string, n *yaml.Node)
}

// readMapping reads a mapping with known keys, each at most once, in the order of fields, so that a field can be
// checked against those before it, whatever the order in the document.
func (r *reader) readMapping(at string, n *yaml.Node, fields []field) {
	found := map[string]*yaml.Node{}
	r.readEntries(at, n, keysMax, func(key string, k, v *yaml.Node) {
		if !slices.ContainsFunc(fields, func(f field) bool { return f.name == key }) {
			r.unknownKey(at, k, fields)
			return
		}
		found[key] = v
	})
	for _, f := range fields {
		if v := found[f.name]; v != nil {
			f.read(joinPath(at, f.name), v)
		} else if f.required && n.Kind == yaml.MappingNode {
			r.addProblem(n, joinPath(at, f.name), "is missing", "缺少该项")
		}
	}
}

func (r *reader) unknownKey(at string, k *yaml.Node, fields []field) {
	names := make([]string, 0, len(fields))
	for _, f := range fields {
		names = append(names, f.name)
	}
	r.addProblem(k, joinPath(at, safeText(k.Value)), "is not a known key. The known keys are "+strings.Join(names, ", "),
		"不是已知的键；可用的键："+strings.Join(names, "、"))
}

// keysMax is how many keys of a mapping are looked at, known or not.
const keysMax = 100

// readEntries reads a mapping of so many keys at most, none twice.
func (r *reader) readEntries(at string, n *yaml.Node, most int, entry func(key string, k, v *yaml.Node)) {
	if !r.checkPlain(at, n) {
		return
	}
	if n.Kind != yaml.MappingNode {
		r.addProblem(n, at, "must be a mapping (key: value)", "应为键值对（键: 值）")
		return
	}
	if len(n.Content)/2 > most {
		r.addProblemf(n, at, "has more than %d keys", "超过%d项", most)
		return
	}
	first := map[string]int{}
	for i := 0; i+1 < len(n.Content); i += 2 {
		k, v := n.Content[i], n.Content[i+1]
		if !r.checkPlain(at, k) {
			continue
		}
		if k.Kind != yaml.ScalarNode {
			r.addProblem(k, at, "a key must be a plain string", "键应为单词")
			continue
		}
		if line, twice := first[k.Value]; twice {
			r.addProblemf(k, joinPath(at, safeText(k.Value)), "appears twice (first in line %d)", "重复出现（首次在第%d行）", line)
			continue
		}
		first[k.Value] = k.Line
		entry(k.Value, k, v)
	}
}

// readList reads a sequence of so many items at most.
func (r *reader) readList(at string, n *yaml.Node, most int, item func(at string, n *yaml.Node)) {
	if !r.checkPlain(at, n) {
		return
	}
	if n.Kind != yaml.SequenceNode {
		r.addProblem(n, at, "must be a list", "应为列表")
		return
	}
	if len(n.Content) > most {
		r.addProblemf(n, at, "has more than %d items", "超过%d项", most)
		return
	}
	for i, c := range n.Content {
		item(at+"["+strconv.Itoa(i)+"]", c)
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
func (r *reader) readScalar(at string, n *yaml.Node, want, wantZH string, tags ...string) (string, bool) {
	if !r.checkPlain(at, n) {
		return "", false
	}
	tag := n.ShortTag()
	switch {
	case n.Kind != yaml.ScalarNode:
	case slices.Contains(tags, tag):
		return n.Value, true
	case tag == tagNull:
		r.addProblem(n, at, "is empty, but must be "+want, "为空；应为"+wantZH)
		return "", false
	case slices.Contains(tags, tagText):
		r.addProblem(n, at, "must be "+want+": put it in quotes", "应为"+wantZH+"：请加引号")
		return "", false
	}
	r.addProblem(n, at, "must be "+want, "应为"+wantZH)
	return "", false
}

// parseScalar reads a text through a parser of its kind.
func parseScalar[T any](r *reader, at string, n *yaml.Node, want, wantZH string, parse func(string) (T, error)) (T,
	bool,
) {
	var none T
	tags := []string{tagText}
	if _, date := any(none).(date.Date); date {
		tags = append(tags, tagTime) // a date may stand without quotes: its text is used as it is
	}
	s, ok := r.readScalar(at, n, want, wantZH, tags...)
	if !ok {
		return none, false
	}
	v, err := parse(s)
	if err != nil {
		r.addProblem(n, at, quoteText(s)+" is not "+want, quoteText(s)+"不是"+wantZH)
		return none, false
	}
	return v, true
}

func (r *reader) amount(at string, n *yaml.Node) (money.Amount, bool) {
	return parseScalar(r, at, n, "an amount in yuan with two decimal places, like \"500.00\"",
		"以元为单位、两位小数的金额，如\"500.00\"",
		money.Parse)
}

func (r *reader) positive(at string, n *yaml.Node) money.Amount {
	a, ok := r.amount(at, n)
	if ok && a == 0 {
		r.addProblem(n, at, "must be greater than 0.00: omit it if there is no limit", "应大于0.00；不设限额时请删除该项")
	}
	return a
}

func (r *reader) share(at string, n *yaml.Node) (money.Share, bool) {
	return parseScalar(r, at, n, "a share from 0 to 1 with at most four decimal places, like \"0.60\"",
		"0至1之间、最多四位小数的比例，如\"0.60\"", money.ParseShare)
}

func (r *reader) date(at string, n *yaml.Node) date.Date {
	d, _ := parseScalar(r, at, n, "a valid date in the format YYYY-MM-DD", "存在的日期，格式YYYY-MM-DD", date.Parse)
	return d
}

// text reads a string of so many bytes at most.
func (r *reader) text(at string, n *yaml.Node, most int) string {
	s, ok := r.readScalar(at, n, "a string", "文本", tagText)
	if ok && len(s) > most {
		r.addProblemf(n, at, "has more than %d bytes", "超过%d字节", most)
		return ""
	}
	return s
}

// integer reads a whole number in plain decimal digits.
func (r *reader) integer(at string, n *yaml.Node, low, high int) int {
	want, wantZH := fmt.Sprintf("a whole number from %d to %d", low, high), fmt.Sprintf("%d至%d的整数", low, high)
	s, ok := r.readScalar(at, n, want, wantZH, tagInt)
	if !ok {
		return 0
	}
	v, err := strconv.Atoi(s)
	if err != nil || strconv.Itoa(v) != s || v < low || v > high {
		r.addProblem(n, at, "must be "+want, "应为"+wantZH)
		return 0
	}
	return v
}

// boolean reads true or false, the words and no others.
func (r *reader) boolean(at string, n *yaml.Node) bool {
	s, ok := r.readScalar(at, n, "true or false", "true或false", tagBool)
	if ok && s != "true" && s != "false" {
		r.addProblem(n, at, "must be true or false", "应为true或false")
	}
	return s == "true"
}

// readWord reads one word of a table.
func readWord[T ~string](r *reader, at string, n *yaml.Node, table []T) T {
	s, ok := r.readScalar(at, n, "a word", "单词", tagText)
	if ok && !slices.Contains(table, T(s)) {
		r.unknownWord(at, n, s, joinWords(table))
		return ""
	}
	return T(s)
}

func (r *reader) unknownWord(at string, n *yaml.Node, s, known string) {
	if policy.Purpose(s).Forbidden() {
		r.addProblem(n, at, s+" can never be enabled (R-14)", s+"不得开放（R-14）")
		return
	}
	r.addProblem(n, at, quoteText(s)+" is not a known value. The known values "+
		"are "+known, quoteText(s)+"不是已知的词；可用："+known)
}

// readWords reads a list of words of a table, none twice.
func readWords[T ~string](r *reader, at string, n *yaml.Node, table []T) []T {
	out := []T{}
	r.readList(at, n, len(table)*2, func(at string, n *yaml.Node) {
		w := readWord(r, at, n, table)
		switch {
		case w == "":
		case slices.Contains(out, w):
			r.addProblem(n, at, string(w)+" appears twice", string(w)+"重复出现")
		default:
			out = append(out, w)
		}
	})
	return out
}

func joinWords[T ~string](table []T) string {
	return strings.Join(policy.WordsOf(table), ", ")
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
