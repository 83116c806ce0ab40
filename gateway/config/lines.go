package config

// This file adds line numbers to the errors of a file. The decoder only knows the keys.

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"gongji/internal/bilingual"
	"gongji/internal/yamltext"
)

// keyLines has the line of each key, named as in errors: timing.drain, or peers[0].id.
type keyLines map[string]int

func (l keyLines) collect(key string, n *yaml.Node) {
	if n.Kind != yaml.MappingNode {
		for i, item := range n.Content {
			name := fmt.Sprintf("%s[%d]", key, i)
			l[name] = item.Line
			l.collect(name, item)
		}
		return
	}
	for pair := range slices.Chunk(n.Content, 2) {
		name := strings.TrimPrefix(key+"."+pair[0].Value, ".")
		l[name] = pair[0].Line
		l.collect(name, pair[1])
	}
}

// leadingKey matches the key with which a problem begins.
var leadingKey = regexp.MustCompile(`(?m)(^ *|; )'?([\w.\[\]]+)(?:' | is |: )`)

// addLines puts "line N: " before each problem whose key is in the file.
func addLines(file []byte, problems error) error {
	var document yaml.Node
	if yaml.Unmarshal(file, &document) != nil || len(document.Content) == 0 {
		return problems
	}
	lines := keyLines{}
	lines.collect("", document.Content[0])
	addLine := func(start string) string {
		m := leadingKey.FindStringSubmatch(start)
		if lines[m[2]] == 0 {
			return start
		}
		return fmt.Sprintf("%sline %d: %s", m[1], lines[m[2]], start[len(m[1]):])
	}
	return bilingual.Edit(problems, func(s string) string { return leadingKey.ReplaceAllStringFunc(s, addLine) })
}

// locate adds the lines of a file to an error of Validate.
func locate(path string, invalid error) error {
	text, err := readText(path)
	if invalid == nil || err != nil {
		return invalid
	}
	list := bilingual.Edit(invalid, func(s string) string { return strings.TrimPrefix(s, ErrInvalid.Error()) })
	return errors.Join(fmt.Errorf("%w%w", ErrInvalid, addLines(text, list)), yamltext.Check(text))
}

// unknownKeys matches the decoder's message. It names the section, or the Go type at the top level.
var unknownKeys = regexp.MustCompile(`^'(?:config\.Config|(.*))' has invalid keys: (.*)`)

// explainDecoding puts the decoder's list of errors on one line, with the unknown keys first.
func explainDecoding(err error) error {
	var keys, problems []string
	for line := range strings.Lines(strings.TrimPrefix(err.Error(), "decoding failed due to the following error(s):")) {
		if m := unknownKeys.FindStringSubmatch(line); m != nil {
			for key := range strings.SplitSeq(m[2], ", ") {
				keys = append(keys, strings.TrimPrefix(m[1]+"."+key, "."))
			}
		} else if line = strings.TrimSpace(line); line != "" {
			problems = append(problems, line)
		}
	}
	unknown := bilingual.Errorf("unknown key", "未知配置项: %s", strings.Join(keys, ", "))
	if len(problems) == 0 {
		return unknown
	}
	advice := bilingual.Errorf("put codes in quotes, write switches as true or false, and durations in s, m or h",
		"代码请加引号，开关请写 true 或 false，时长请用 s、m 或 h")
	invalid := fmt.Errorf("%s (%w)", strings.Join(problems, "; "), advice)
	if len(keys) == 0 {
		return invalid
	}
	return fmt.Errorf("%w; %w", unknown, invalid)
}
