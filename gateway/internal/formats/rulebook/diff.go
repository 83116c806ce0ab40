package rulebook

// This file compares two versions of rules.

import (
	"cmp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"gongji/gateway/internal/domain/policy"
)

// Change is one thing in which two versions of rules differ.
type Change struct {
	Field string // "annual_share", "purposes", "institutions[H11000000001].name"
	From  string // "" if it is new
	To    string // "" if it is gone
}

// String is one line: + what is new, - what is gone, ~ what is another.
func (c Change) String() string {
	label := c.Field
	if zh := labels[topKey(c.Field)]; zh != "" {
		label += " (" + zh + ")"
	}
	switch {
	case c.From == "":
		return "+ " + label + ": " + c.To
	case c.To == "":
		return "- " + label + ": " + c.From
	default:
		return "~ " + label + ": " + c.From + " -> " + c.To
	}
}

// Diff is everything in which b differs from a, in the order of a document. Errors: policy.ErrRules for rules that are
// not valid.
func Diff(a, b policy.Rules) ([]Change, error) {
	before, err := flattenRules(a)
	if err != nil {
		return nil, err
	}
	after, err := flattenRules(b)
	if err != nil {
		return nil, err
	}
	var out []Change
	for _, f := range before.order {
		if to := after.of[f]; to != before.of[f] {
			out = append(out, Change{Field: fieldName(f), From: before.of[f], To: to})
		}
	}
	for _, f := range after.order {
		if _, had := before.of[f]; !had {
			out = append(out, Change{Field: fieldName(f), To: after.of[f]})
		}
	}
	slices.SortStableFunc(out, func(a, b Change) int { return fieldPosition(a.Field) - fieldPosition(b.Field) })
	return out, nil
}

// fieldTexts is rules as fields with one text each, in order. Those of a list of words have the word behind listMark.
type fieldTexts struct {
	of    map[string]string
	order []string
}

const listMark = "\x00"

// fieldName is the field without listMark and the word behind it.
func fieldName(f string) string {
	before, _, _ := strings.Cut(f, listMark)
	return before
}

func flattenRules(r policy.Rules) (fieldTexts, error) {
	f := fieldTexts{of: map[string]string{}}
	root, err := rulesTree(r)
	if err == nil {
		f.addNode("", root)
	}
	return f, err
}

func (f *fieldTexts) addNode(at string, n *yaml.Node) {
	switch n.Kind {
	case yaml.MappingNode:
		for i := 0; i+1 < len(n.Content); i += 2 {
			f.addNode(joinPath(at, n.Content[i].Value), n.Content[i+1])
		}
	case yaml.SequenceNode:
		if len(n.Content) == 0 {
			f.addField(at, "[]")
		}
		for _, c := range n.Content {
			if c.Kind == yaml.ScalarNode {
				f.addField(at+listMark+c.Value, c.Value)
				continue
			}
			f.addNode(at+"["+itemName(c)+"]", c)
		}
	case yaml.ScalarNode, yaml.DocumentNode, yaml.AliasNode:
		f.addField(at, n.Value)
	}
}

func (f *fieldTexts) addField(at, text string) {
	f.of[at] = cmp.Or(text, `""`)
	f.order = append(f.order, at)
}

// itemName tells the items of a list apart: an institution by its code, a pair by region and first day.
func itemName(n *yaml.Node) string {
	var parts []string
	for i := 0; i+1 < len(n.Content); i += 2 {
		if key := n.Content[i].Value; key == "code" || key == "region" || key == "from" {
			parts = append(parts, n.Content[i+1].Value)
		}
	}
	return strings.Join(parts, " ")
}

// fieldPosition is the position of a field's key in a document.
func fieldPosition(f string) int {
	top := topKey(f)
	d := &document{reader: &reader{}, lines: map[string]*yaml.Node{}}
	return slices.IndexFunc(d.fields(), func(x field) bool { return x.name == top })
}
