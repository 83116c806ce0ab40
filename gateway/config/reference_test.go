package config_test

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"gongji/gateway/config"
	"gongji/gateway/internal/simtest/gentest"
	"gongji/gateway/usage"
	"gongji/internal/bilingual"
)

var rewrite = flag.Bool("rewrite", false, "write the reference of the configuration")

// setting is a key of the sample, such as kafka.tls or peers[].id, with its comment. A section has no value.
type setting struct{ key, value, comment string }

var (
	settingLine  = regexp.MustCompile(`^( *(?:- )?)(\w+): *(.*?)(?: *# (.*))?$`)
	continuation = regexp.MustCompile(`^ {20,}# (.*)`)
	citedPage    = regexp.MustCompile(`docs/([\w/.-]+\.md(?:#[\pL\pN-]+)?)`)
	codeWord     = regexp.MustCompile(`\w+://(?:[\w./:]*\w)?|(?:\w+\.)?\w+_\w+`)
)

// readSettings reads the sample by lines, because the YAML parser gives the second line of a comment to the next key.
// It skips entries of lists that are written on one line.
func readSettings(t *testing.T) []setting {
	t.Helper()
	var settings []setting
	var path []string
	for line := range strings.SplitSeq(readFile(t, sample), "\n") {
		if m := continuation.FindStringSubmatch(line); m != nil {
			last := &settings[len(settings)-1]
			last.comment = strings.TrimSpace(last.comment + " " + m[1])
		} else if m = settingLine.FindStringSubmatch(line); m != nil {
			if strings.Contains(m[1], "-") {
				path = append(path, "[]")
			}
			path = append(path[:len(m[1])/2], "."+m[2])
			settings = append(settings, setting{strings.Join(path, "")[1:], m[3], m[4]})
		}
	}
	return settings
}

func readFile(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

// listValues returns the keys that the program writes for c, with their values. A list of sections has the keys of its
// first entry.
func listValues(t *testing.T, c config.Config) map[string]string {
	t.Helper()
	var document any
	if err := yaml.Unmarshal([]byte(encodeConfig(t, c)), &document); err != nil {
		t.Fatal(err)
	}
	values := map[string]string{}
	var add func(key string, value any)
	add = func(key string, value any) {
		if list, ok := value.([]any); ok && len(list) > 0 {
			if _, ok = list[0].(map[string]any); ok {
				key, value = key+"[]", list[0]
			}
		}
		section, ok := value.(map[string]any)
		if !ok {
			values[key[1:]] = fmt.Sprint(value)
		}
		for name, item := range section {
			add(key+"."+name, item)
		}
	}
	add("", document)
	return values
}

// formatComment turns a cited page into a link, and addresses and names with an underscore into code.
func formatComment(text, link string) string {
	return citedPage.ReplaceAllString(codeWord.ReplaceAllString(text, "`$0`"), link)
}

func readSample(t *testing.T) config.Config {
	t.Helper()
	c, err := config.Read(sample)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestSampleShowsEveryField(t *testing.T) {
	t.Parallel()
	full := readSample(t)
	full.Peers[0].Site, full.Evidence.KeepDays = "x", 1 // these and the next are not written if they are empty
	full.Adapter.Postgres.PremiumPaid, full.Adapter.Postgres.PayPremium = "x", "x"
	full.Adapter.MySQL.PremiumPaid, full.Adapter.MySQL.PayPremium = "x", config.Statements{"x"}
	missing := listValues(t, full)
	for _, s := range readSettings(t) {
		delete(missing, s.key)
	}
	if len(missing) > 0 {
		t.Errorf("the sample lacks %q", slices.Sorted(maps.Keys(missing)))
	}
}

// TestReferenceIsCurrent: the manual has every key of the sample, with its default and its comment in both languages.
func TestReferenceIsCurrent(t *testing.T) {
	t.Parallel()
	catalog := usage.ParseCatalog(readFile(t, "zh.txt"))
	unused := maps.Clone(catalog)
	shown, defaults := listValues(t, readSample(t)), listValues(t, config.Default())
	head := bilingual.Text{
		EN: "| Key | Default | Meaning |\n| --- | --- | --- |\n", ZH: "| 配置项 | 默认值 | 含义 |\n| --- | --- | --- |\n",
	}
	general := bilingual.Format("## General settings\n\n%s", "## 常规设置\n\n%s", head)
	var sections bilingual.Text
	for _, s := range readSettings(t) {
		delete(unused, s.comment)
		if !usage.HasChinese(catalog[s.comment].ZH) {
			t.Errorf("%s needs a comment in the sample, and its Chinese version in zh.txt: %s", s.key, s.comment)
		}
		if strings.Count(catalog[s.comment].ZH, ".zh-CN.md") != strings.Count(s.comment, ".md") {
			t.Errorf("the comment of %s must cite the Chinese version of each page in zh.txt", s.key)
		}
		meaning := bilingual.Text{
			EN: formatComment(s.comment, "see the [guide](../$1)"),
			ZH: formatComment(catalog[s.comment].ZH, "见[指南](../$1)"),
		}
		value := s.value // the sample writes 1h where the program writes 1h0m0s
		if shown[s.key] != defaults[s.key] {
			value = defaults[s.key]
		}
		if value = strings.Trim(value, `"[]`); value != "" {
			value = "`" + value + "` "
		}
		const heading, row = "\n## %s\n\n%s\n\n%s", "| `%s` | %s| %s |\n"
		switch {
		case strings.Contains(s.key, "."):
			sections = bilingual.Concat(sections, bilingual.Format(row, row, s.key, value, meaning))
		case s.value == "":
			sections = bilingual.Concat(sections, bilingual.Format(heading, heading, s.key, meaning, head))
		default:
			general = bilingual.Concat(general, bilingual.Format(row, row, s.key, value, meaning))
		}
	}
	for text := range unused {
		t.Errorf("the sample no longer has %q: remove it from zh.txt", text)
	}
	g := gentest.Generator{Package: "gateway/config", Rewrite: *rewrite}
	g.CheckBlock(t, "docs/reference/configuration.md", "settings", bilingual.Concat(general, sections))
}
