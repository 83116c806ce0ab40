package command

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/fstest"

	"gongji/gateway/command/internal/cli"
	"gongji/gateway/usage"
)

// literal is a string in the commands' source. Literals that are joined with + count as one.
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
	translating = regexp.MustCompile(`(^|\.)(Print|Warn|\w*Errorf|Text|Sprintf|Headings|NewProgressBar)$`)
	bypassing   = regexp.MustCompile(`^(fmt|errors|io)\.`)
	pairing     = regexp.MustCompile(`^(finding|bilingual)\.|` +
		`(^|\.)(Confirm|Fix|printRefusals|PrintPair|judgeEnd|unfit|RefuseWith)$`)
	verbs      = regexp.MustCompile(`%[-+# 0-9.*\[\]]*[a-zA-Z]`)
	word       = regexp.MustCompile(`[A-Za-z]{2}|\p{Han}`)
	prose      = regexp.MustCompile(`[A-Za-z]{2,} +[a-z]{2,}|\p{Han}.* / | / .*\p{Han}`)
	pairedName = regexp.MustCompile(`^(en|zh|seePauses|nobodyImported)$|(EN|ZH)$`)
)

// describeUse looks at the nodes around a literal, the innermost last.
func describeUse(n ast.Node, around []ast.Node) (string, bool) {
	for _, outer := range slices.Backward(around) {
		switch e := outer.(type) {
		case *ast.CallExpr:
			name := types.ExprString(e.Fun)
			if e.Args != nil && e.Args[0] == n || bypassing.MatchString(name) || strings.HasSuffix(name, ".Headings") {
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

// listLiterals reads this package and all packages below it.
func listLiterals(t *testing.T) []literal {
	t.Helper()
	return listLiteralsIn(t, os.DirFS("."))
}

func listLiteralsIn(t *testing.T, source fs.FS) []literal {
	t.Helper()
	files := token.NewFileSet()
	var all []literal
	err := fs.WalkDir(source, ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
			return err
		}
		code, err := fs.ReadFile(source, name)
		if err != nil {
			return err
		}
		file, err := parser.ParseFile(files, name, code, parser.SkipObjectResolution)
		if err != nil {
			return err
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
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// verbatim are the beginnings of texts that are not translated: command lines, file contents, the summary of
// evidence verify, and one half of a pair.
var verbatim = []string{
	"gateway region cert ", "gateway acts ", "$ gateway ", ", gateway status ", "+%d: gateway ",
	"acts show", "acts approve", "acts reject", "links resume", "links accept", "platforms revoke",
	"\n# The federation's", "  - id: ", "# ADMIN: ", `{"done"`, "key module", "asked by a session",
	"^(.*?)field (.*) ", "yaml: ", "404 page ", "%s: ok: %s, prepared ", "person / ", "body / ",
	"  gateway region join ", "the setup is waiting", "%d rows are invalid", " (errors not shown",
	"Client sent an HTTP request ",
}

// findUntranslated returns a line for each literal that a user would see in only one language.
func findUntranslated(literals []literal) []string {
	catalog := usage.ParseCatalog(readCatalogs("help") + readCatalogs("messages"))
	var problems []string
	for _, l := range literals {
		bare := verbs.ReplaceAllString(l.text, "")
		bypasses := bypassing.MatchString(l.call)
		needed := prose.MatchString(bare) || !bypasses && translating.MatchString(l.call) && word.MatchString(bare)
		if !needed || l.paired || slices.ContainsFunc(verbatim, func(s string) bool { return strings.HasPrefix(l.text, s) }) {
			continue
		}
		if bypasses {
			problems = append(problems,
				fmt.Sprintf("%s: %s does not translate %q: use Print, Warn, cli.Errorf or a Voice", l.place, l.call, l.text))
		} else if _, found := catalog.Find(l.text); !found {
			problems = append(problems, fmt.Sprintf("%s: zh/messages lacks %q", l.place, strings.TrimSpace(l.text)))
		}
	}
	return problems
}

func TestTranslationsCoverEveryMessage(t *testing.T) {
	t.Parallel()
	for _, problem := range findUntranslated(listLiterals(t)) {
		t.Error(problem)
	}
}

// TestMissingTranslationIsFound plants a single word, which counts as a message only because of the function that gets
// it. The commands must really call each function, so that a renamed one cannot escape the check.
func TestMissingTranslationIsFound(t *testing.T) {
	t.Parallel()
	literals := listLiterals(t)
	for _, call := range []string{
		"p.Print", "p.Warn", "Errorf", "cli.Errorf", "cli.UsageErrorf", "cli.RefusedErrorf", "cli.DoubtErrorf",
		"p.Out.Text", "p.Out.Sprintf", "p.Out.Headings", "p.NewProgressBar",
	} {
		source := fstest.MapFS{"internal/x/x.go": {Data: []byte("package x\nfunc f() { " + call + `("planted") }`)}}
		if problems := findUntranslated(listLiteralsIn(t, source)); len(problems) != 1 {
			t.Errorf("%s: got %q, want one missing translation", call, problems)
		}
		if !slices.ContainsFunc(literals, func(l literal) bool { return l.call == call }) {
			t.Errorf("no command calls %s", call)
		}
	}
}

func TestTranslationsCoverAllHelpAndAreAllUsed(t *testing.T) {
	t.Parallel()
	texts, err := describe(t.Context(), &cli.Program{}).ListHelp(&commandLine{})
	if err != nil {
		t.Fatal(err)
	}
	help := usage.ParseCatalog(readCatalogs("help"))
	for _, text := range texts {
		if !usage.HasChinese(help[text].ZH) {
			t.Errorf("zh/help lacks %q", text)
		}
		delete(help, text)
	}
	messages := usage.ParseCatalog(readCatalogs("messages"))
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
	for text, to := range usage.ParseCatalog(readCatalogs("messages")) {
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
	v := cli.Voice{Translator: usage.Translator{Language: usage.Chinese}}
	var texts []string
	for _, to := range usage.ParseCatalog(readCatalogs("help") + readCatalogs("messages")) {
		if texts = append(texts, to.ZH); v.CitePages(to.ZH) != to.ZH {
			t.Errorf("%q cites an English page", to.ZH)
		}
	}
	for _, l := range listLiterals(t) {
		if l.paired && usage.HasChinese(l.text) {
			texts = append(texts, v.CitePages(l.text))
		}
	}
	for _, page := range regexp.MustCompile(`docs/[\w/.-]+\.md`).FindAllString(strings.Join(texts, "\n"), -1) {
		if _, err := os.Stat("../../" + page); err != nil {
			t.Errorf("%v: translate the page", err)
		}
	}
}
