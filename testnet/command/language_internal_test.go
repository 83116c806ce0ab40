//go:build integration

package command

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"gongji/gateway/usage"
)

// constantText returns a string literal or a sum of literals, and "" for any other expression.
func constantText(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.BasicLit:
		text, _ := strconv.Unquote(e.Value)
		return text
	case *ast.BinaryExpr:
		return constantText(e.X) + constantText(e.Y)
	}
	return ""
}

// listMessages returns the texts that the testnet's source passes to a translating function.
func listMessages(t *testing.T) []string {
	translating := regexp.MustCompile(
		`(printLine|printTitle|printProgress|phrase|usage\.Errorf|narrate\.Line|\bt\.Text|\bt\.Sprintf|addAddress)$`)
	paths, _ := filepath.Glob("../*/*.go") // the pattern is valid
	var texts []string
	for _, path := range paths {
		if !regexp.MustCompile(`^\.\./(story|runner|command|topology|check|sandbox|load|device)/`).
			MatchString(filepath.ToSlash(path)) || strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		for node := range ast.Preorder(file) {
			call, ok := node.(*ast.CallExpr)
			if !ok || !translating.MatchString(types.ExprString(call.Fun)) {
				continue
			}
			format := call.Args[0]
			if types.ExprString(call.Fun) == "narrate.Line" {
				format = call.Args[1]
			}
			if text := constantText(format); text != " console" && regexp.MustCompile(`[a-z]{3}`).MatchString(text) {
				texts = append(texts, text)
			}
		}
	}
	return texts
}

func TestEveryHelpTextAndMessageHasAChineseVersionWithTheSameArguments(t *testing.T) {
	program := describe(t.Context(), io.Discard, io.Discard)
	catalog := program.NewTranslator([]string{"--lang", "zh"}, io.Discard).Catalog
	help, err := program.ListHelp(&commandLine{})
	messages := listMessages(t)
	if err != nil || len(messages) < 100 {
		t.Fatalf("%d messages, %v", len(messages), err)
	}
	for _, text := range slices.Concat(help, messages) {
		found, ok := catalog.Find(text)
		if !ok {
			t.Errorf("zh.txt lacks: %s", strings.ReplaceAll(strings.TrimSpace(text), "\n", `\n`))
		} else if !slices.Equal(usage.ListVerbs(found.ZH), usage.ListVerbs(text)) {
			t.Errorf("%q has other arguments than %q", found.ZH, text)
		}
	}
}

func TestLangSelectsTheLanguageOfHelpAndErrors(t *testing.T) {
	locale := func(string) (string, bool) { return "zh_CN.UTF-8", true }
	var out strings.Builder
	if err := Run(t.Context(), []string{"--help", "--lang", "zh"}, &out, io.Discard); err != nil ||
		!strings.Contains(out.String(), "演示场景") {
		t.Errorf("%v\n%s", err, &out)
	}
	for flag, want := range map[string]string{"--lang=zh": "没有运行中的测试网", "--data=.": "no testnet is running"} {
		// The locale does not count, because the output is not a terminal.
		err := RunWithEnv(t.Context(), []string{"check", flag}, io.Discard, io.Discard, locale)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", flag, err)
		}
	}
}
