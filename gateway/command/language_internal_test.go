package command

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"gongji/gateway/usage"
)

// literal is a string in the package's source. Literals that are joined with + count as one.
type literal struct {
	text, place string
	call        string // the function that gets it as its format or text, if any
	paired      bool   // it stands next to its version in the other language
}

func readLiteral(n ast.Node) (string, bool) {
	switch e := n.(type) {
	case *ast.BasicLit:
		text, err := strconv.Unquote(e.Value)
		return text, err == nil && e.Kind == token.STRING
	case *ast.BinaryExpr:
		left, ok := readLiteral(e.X)
		right, too := readLiteral(e.Y)
		return left + right, ok && too && e.Op == token.ADD
	}
	return "", false
}

var (
	translating = regexp.MustCompile(`(^|\.)(print|warn|errorf|\w+Errorf|Text|Sprintf|headings|newProgressBar)$`)
	bypassing   = regexp.MustCompile(`^(fmt|errors|io)\.`)
	pairing     = regexp.MustCompile(`^finding\.|\.(Fix|printRefusals|printPair|judgeEnd)$|^refuseWith$`)
	verbs       = regexp.MustCompile(`%[-+# 0-9.*\[\]]*[a-zA-Z]`)
	word        = regexp.MustCompile(`[A-Za-z]{2}|\p{Han}`)
	prose       = regexp.MustCompile(`[A-Za-z]{2,} +[a-z]{2,}|\p{Han}.* / | / .*\p{Han}`)
	pairedName  = regexp.MustCompile(`^(en|zh|seePauses|nobodyImported)$|(EN|ZH)$`)
)

// describeUse looks at the nodes around a literal, the innermost last.
func describeUse(n ast.Node, around []ast.Node) (string, bool) {
	for _, outer := range slices.Backward(around) {
		switch e := outer.(type) {
		case *ast.CallExpr:
			name := types.ExprString(e.Fun)
			if e.Args != nil && e.Args[0] == n || bypassing.MatchString(name) || strings.HasSuffix(name, ".headings") {
				return name, pairing.MatchString(name)
			}
			return "", pairing.MatchString(name)
		case *ast.ValueSpec:
			return "", pairedName.MatchString(e.Names[0].Name)
		case *ast.AssignStmt:
			return "", pairedName.MatchString(types.ExprString(e.Lhs[0]))
		case *ast.KeyValueExpr:
			return "", pairedName.MatchString(types.ExprString(e.Key))
		}
	}
	return "", false
}

func listLiterals(t *testing.T) []literal {
	t.Helper()
	names, _ := filepath.Glob("*.go")
	files := token.NewFileSet()
	var all []literal
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(files, name, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		ast.PreorderStack(file, nil, func(n ast.Node, around []ast.Node) bool {
			text, ok := readLiteral(n)
			if !ok {
				return true
			}
			if _, isTag := around[len(around)-1].(*ast.Field); !isTag {
				call, paired := describeUse(n, around)
				all = append(all, literal{text, files.Position(n.Pos()).String(), call, paired})
			}
			return false
		})
	}
	return all
}

// verbatim are the beginnings of texts that are not translated: command lines, file contents, the summary of
// evidence verify, and one half of a pair.
var verbatim = []string{
	"gateway region cert ", "gateway check\n", "gateway acts ", "$ gateway ", ", gateway status ", "+%d: gateway ",
	"acts show", "acts approve", "acts reject", "links resume", "links accept", "platforms revoke",
	"\n# The federation's", "  - id: ", "# ADMIN: ", `{"done"`, "key module", "asked by a session",
	"field (.*) ", "yaml: ", "404 page ", "%s: ok: %s, prepared ", "person / ", "body / ",
	"  gateway region join ", "the setup is waiting", "%d rows are invalid", " (errors not shown",
}

func TestTranslationsCoverEveryMessage(t *testing.T) {
	t.Parallel()
	catalog := usage.ParseCatalog(helpTranslations + messageTranslations)
	for _, l := range listLiterals(t) {
		bare := verbs.ReplaceAllString(l.text, "")
		bypasses := bypassing.MatchString(l.call)
		needed := prose.MatchString(bare) || !bypasses && translating.MatchString(l.call) && word.MatchString(bare)
		if !needed || l.paired || slices.ContainsFunc(verbatim, func(s string) bool { return strings.HasPrefix(l.text, s) }) {
			continue
		}
		if bypasses {
			t.Errorf("%s: %s does not translate %q: use print, warn, errorf or a voice", l.place, l.call, l.text)
		} else if _, found := catalog.Find(l.text); !found {
			t.Errorf("%s: zh/messages.txt lacks %q", l.place, strings.TrimSpace(l.text))
		}
	}
}

func TestTranslationsCoverAllHelpAndAreAllUsed(t *testing.T) {
	t.Parallel()
	texts, err := (&Program{}).describe(t.Context()).ListHelp(&commandLine{})
	if err != nil {
		t.Fatal(err)
	}
	help := usage.ParseCatalog(helpTranslations)
	for _, text := range texts {
		if !usage.HasChinese(help[text].ZH) {
			t.Errorf("zh/help.txt lacks %q", text)
		}
		delete(help, text)
	}
	messages := usage.ParseCatalog(messageTranslations)
	for _, l := range listLiterals(t) {
		delete(messages, strings.TrimSpace(l.text))
	}
	for _, unused := range []usage.Catalog{help, messages} {
		for text := range unused {
			t.Errorf("the source no longer has %q: remove its translation", text)
		}
	}
}

func TestTranslationsKeepTheFormatVerbs(t *testing.T) {
	t.Parallel()
	for text, to := range usage.ParseCatalog(messageTranslations) {
		want, en, zh := usage.ListVerbs(text), usage.ListVerbs(to.EN), usage.ListVerbs(to.ZH)
		good := slices.Equal(en, want) && slices.Equal(zh, want)
		if !good && usage.HasChinese(text) { // the source may pass an argument once for each language
			all := slices.Compact(slices.Sorted(slices.Values(slices.Concat(en, zh))))
			good = slices.Equal(all, want) && len(en) == len(zh) && strings.Contains(to.EN, "%[") &&
				strings.Contains(to.ZH, "%[")
		}
		if !good || to.ZH == "" || usage.HasChinese(to.EN) && !strings.Contains(to.EN, "张三") {
			t.Errorf("%q has the verbs %q, but its translations are %q", text, want, to)
		}
	}
}

func TestTranslationsCiteChinesePagesThatExist(t *testing.T) {
	t.Parallel()
	v := voice{usage.Translator{Language: usage.Chinese}}
	var texts []string
	for _, to := range usage.ParseCatalog(helpTranslations + messageTranslations) {
		if texts = append(texts, to.ZH); v.citePages(to.ZH) != to.ZH {
			t.Errorf("%q cites an English page", to.ZH)
		}
	}
	for _, l := range listLiterals(t) {
		if l.paired && usage.HasChinese(l.text) {
			texts = append(texts, v.citePages(l.text))
		}
	}
	for _, page := range regexp.MustCompile(`docs/[\w/.-]+\.md`).FindAllString(strings.Join(texts, "\n"), -1) {
		if _, err := os.Stat("../../" + page); err != nil {
			t.Errorf("%v: translate the page", err)
		}
	}
}
