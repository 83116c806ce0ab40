package rulebook

// This file writes rules as a YAML document that Read reads back to the same rules.

import (
	"bytes"
	"fmt"

	"go.yaml.in/yaml/v3"

	"gongji/gateway/internal/domain/policy"
)

// indent of a written document, in spaces.
const indent = 2

// Write writes rules as a document that Read reads back to the same rules. Comments of a document that they came from
// are lost. Errors: policy.ErrRules for rules that are not valid.
func Write(r policy.Rules) ([]byte, error) {
	root, err := rulesTree(r)
	if err != nil {
		return nil, err
	}
	setStyle(root)
	var out bytes.Buffer
	e := yaml.NewEncoder(&out)
	e.SetIndent(indent)
	if err = e.Encode(root); err != nil {
		return nil, fmt.Errorf("rulebook: %w", err)
	}
	return out.Bytes(), nil
}

// rulesTree is the tree of the canonical form, which is JSON and so YAML.
func rulesTree(r policy.Rules) (*yaml.Node, error) {
	data, err := policy.EncodeRules(r)
	if err != nil {
		return nil, err
	}
	var doc yaml.Node
	if err = yaml.Unmarshal(data, &doc); err != nil {
		return nil, fmt.Errorf("rulebook: internal error: the canonical form is not valid YAML: %w", err)
	}
	return doc.Content[0], nil
}

// setStyle sets the style of one value: mappings over several lines, lists of words on one line, keys without quotes.
func setStyle(n *yaml.Node) {
	switch n.Kind {
	case yaml.MappingNode:
		n.Style = 0
		for i := 0; i+1 < len(n.Content); i += 2 {
			n.Content[i].Style = 0
			setStyle(n.Content[i+1])
		}
	case yaml.SequenceNode:
		if len(n.Content) > 0 && n.Content[0].Kind == yaml.MappingNode {
			n.Style = 0
		}
		for _, c := range n.Content {
			if c.Kind == yaml.ScalarNode {
				c.Style = 0
			}
			setStyle(c)
		}
	case yaml.ScalarNode, yaml.DocumentNode, yaml.AliasNode:
	}
}
