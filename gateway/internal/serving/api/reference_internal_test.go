package api

import (
	"flag"
	"fmt"
	"path"
	"regexp"
	"strings"
	"testing"
	"text/template"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/simtest/gentest"
)

var rewrite = flag.Bool("rewrite", false, "write the reference of the endpoints and errors")

var (
	pageHeading = regexp.MustCompile(`(?m)^#+ (.*)$`)
	notInAnchor = regexp.MustCompile(`[^\pL\pN_ -]`)
	extraBreaks = regexp.MustCompile(`\n{3,}`)
)

// errorSchemas are described on the page of errors, under these headings. All others are on the page of endpoints.
var errorSchemas = map[string]string{
	"Problem": "Error responses · 错误响应", "ProblemCode": "Error codes · 错误代码",
	"DeclineCode": "Decline codes · 未受理代码", "RefundCode": "Refund codes · 退费代码",
}

// TestReferenceIsCurrent: the manual has the calls, schemas and codes of the OpenAPI document in both languages, with
// the roles and statuses that the server uses.
func TestReferenceIsCurrent(t *testing.T) {
	t.Parallel()
	d, err := readDocModel()
	if err != nil {
		t.Fatal(err)
	}
	g := gentest.Generator{Package: "gateway/internal/serving/api", Rewrite: *rewrite}
	for _, r := range []referenceWriter{{d, "en", ".md"}, {d, "zh", ".zh-CN.md"}} {
		for _, name := range []string{"endpoints", "errors"} {
			page, err := r.render(name)
			if err != nil {
				t.Fatal(err)
			}
			checkAnchors(t, page)
			g.CheckFile(t, "docs/reference/"+name+r.suffix, page)
		}
	}
}

// TestErrorCodesHaveAdvice: the document describes each code with the server's title, and says what to do.
func TestErrorCodesHaveAdvice(t *testing.T) {
	t.Parallel()
	d, err := readDocModel()
	if err != nil {
		t.Fatal(err)
	}
	codes := d.namedSchema(&docSchema{Ref: "ProblemCode"})
	for i, word := range codes.Enum {
		c := code.Code(word)
		en, zh, _ := strings.Cut(codes.Meanings[i], " · ")
		if !strings.HasPrefix(en, c.Message()) || !strings.HasPrefix(zh, c.MessageZH()) || !strings.Contains(en, ". ") {
			t.Errorf("%s must begin with its titles, and have a sentence about what to do: %s", c, codes.Meanings[i])
		}
	}
}

func checkAnchors(t *testing.T, page string) {
	t.Helper()
	seen := map[string]bool{}
	for _, heading := range pageHeading.FindAllStringSubmatch(page, -1) {
		anchor := anchorOf(heading[1])
		if seen[anchor] {
			t.Errorf("two headings have the anchor %s", anchor)
		}
		seen[anchor] = true
	}
}

func anchorOf(heading string) string {
	return strings.ReplaceAll(strings.ToLower(notInAnchor.ReplaceAllString(heading, "")), " ", "-")
}

// referenceWriter writes the pages of one language.
type referenceWriter struct {
	model            *docModel
	language, suffix string
}

func (r referenceWriter) render(name string) (string, error) {
	t, err := template.New(name).Funcs(template.FuncMap{
		"say": r.say, "link": r.link, "anchor": anchorOf, "roles": rolesFor, "problem": problemFor,
		"suffix":  func() string { return r.suffix },
		"heading": func(schema string) string { return errorSchemas[schema] },
		"schema":  func(schema string) *docSchema { return r.model.namedSchema(&docSchema{Ref: schema}) },
		"cell":    strings.NewReplacer("|", `\|`).Replace,
		"resolve": r.model.resolve,
		"fields":  r.model.fieldsOf,
		"types":   typeNames,
		"example": exampleText,
	}).ParseFiles("testdata/reference.tmpl")
	if err != nil {
		return "", err
	}
	var page strings.Builder
	err = t.ExecuteTemplate(&page, name, r.model)
	return strings.TrimSpace(extraBreaks.ReplaceAllString(page.String(), "\n\n")) + "\n", err
}

// say returns the writer's language of a text that must have both.
func (r referenceWriter) say(text string) (string, error) {
	parts := partsIn(r.language, text)
	if len(parts) == 0 {
		return "", fmt.Errorf("%q lacks the language %s", text, r.language)
	}
	return strings.Join(parts, " "), nil
}

// link returns a link to the description of a schema.
func (r referenceWriter) link(ref string) string {
	name := path.Base(ref)
	page, heading := "endpoints", name
	if title, ok := errorSchemas[name]; ok {
		page, heading = "errors", partsIn(r.language, title)[0]
	}
	return fmt.Sprintf("[%s](%s%s#%s)", name, page, r.suffix, anchorOf(heading))
}

// rolesFor lists the roles that permit an operation. It is empty for a call that is not under /v1.
func rolesFor(id string) string {
	var names []string
	for _, op := range Operations() {
		for _, role := range Roles() {
			if op.ID == id && role.May(op) {
				names = append(names, "`"+string(role)+"`")
			}
		}
	}
	return strings.Join(names, ", ")
}

// problemFor returns the error that the server sends for a code.
func problemFor(word string) any {
	return new(Server).completeProblem(&Error{Code: code.Code(word)})
}
