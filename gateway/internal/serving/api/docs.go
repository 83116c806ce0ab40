package api

// This file serves /docs: the OpenAPI document as one page in English or Chinese, with nothing else to load.

import (
	"bytes"
	"crypto/sha256"
	_ "embed"
	"encoding/base64"
	"encoding/json"
	"html/template"
	"net/http"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
)

var (
	//go:embed docs.html
	docsTemplate string
	//go:embed docs.css
	docsStyle string
	//go:embed docs.js
	docsScript string
)

var (
	textParts    = regexp.MustCompile("\n\n| · ")
	hanCharacter = regexp.MustCompile(`\p{Han}`)
	markedCode   = regexp.MustCompile("`([^`]+)`")
	markedStrong = regexp.MustCompile(`\*\*([^*]+)\*\*`)
	lowerWord    = regexp.MustCompile(`[a-z_]+`)
)

// docsHandler makes each language's page when it is first asked for.
func (s *Server) docsHandler() http.HandlerFunc {
	pages := map[string]func() ([]byte, error){}
	for _, language := range []string{"en", "zh"} {
		pages[language] = sync.OnceValues(func() ([]byte, error) { return renderDocs(language) })
	}
	allowed := "default-src 'none'; style-src " + hashSource(docsStyle) + "; script-src " + hashSource(docsScript) +
		"; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'"
	return func(w http.ResponseWriter, r *http.Request) {
		page, err := pages[docsLanguage(r)]()
		if err != nil {
			s.sendAnswer(w, s.refusalAnswer(apiError(err, false)))
			return
		}
		w.Header().Set("Content-Security-Policy", allowed)
		s.sendAnswer(w, answer{status: http.StatusOK, contentType: "text/html; charset=utf-8", body: page})
	}
}

// hashSource names an inline style or script in a content security policy.
func hashSource(text string) string {
	sum := sha256.Sum256([]byte(text))
	return "'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
}

// docsLanguage is the language of the query, else the browser's first one, else English.
func docsLanguage(r *http.Request) string {
	asked := r.URL.Query().Get("lang")
	if asked == "zh" || asked != "en" && strings.HasPrefix(r.Header.Get("Accept-Language"), "zh") {
		return "zh"
	}
	return "en"
}

func renderDocs(language string) ([]byte, error) {
	d, err := readDocModel()
	if err != nil {
		return nil, err
	}
	t, err := template.New("docs").Funcs(template.FuncMap{
		"language":   func() string { return language },
		"style":      func() template.CSS { return template.CSS(docsStyle) }, //nolint:gosec // a file of this package
		"script":     func() template.JS { return template.JS(docsScript) },  //nolint:gosec // a file of this package
		"paragraphs": func(text string) []string { return partsIn(language, text) },
		"say":        func(text string) template.HTML { return markUp(strings.Join(partsIn(language, text), " ")) },
		"words":      func(text string) []string { return lowerWord.FindAllString(text, -1) },
		"types":      typeNames, "example": exampleText, "base": path.Base,
		"resolve": d.resolve, "named": d.namedSchema, "fields": d.fieldsOf, "target": d.exampleTarget,
	}).Parse(docsTemplate)
	if err != nil {
		return nil, err
	}
	var page bytes.Buffer
	err = t.Execute(&page, d)
	return page.Bytes(), err
}

// partsIn returns one language of a text that has both: as paragraphs, or in one line with " · " between them.
func partsIn(language, text string) []string {
	return slices.DeleteFunc(textParts.Split(text, -1), func(part string) bool {
		return hanCharacter.MatchString(part) != (language == "zh")
	})
}

// markUp turns the Markdown that the document uses, code and bold, into HTML.
func markUp(text string) template.HTML {
	text = markedCode.ReplaceAllString(template.HTMLEscapeString(text), "<code>$1</code>")
	return template.HTML(markedStrong.ReplaceAllString(text, "<b>$1</b>")) //nolint:gosec // escaped above
}

// typeNames shows a schema's type or list of types. null is left out: it counts as absent everywhere.
func typeNames(types json.RawMessage) string {
	names := lowerWord.FindAllString(string(types), -1)
	return strings.Join(slices.DeleteFunc(names, func(name string) bool { return name == "null" }), " | ")
}

// exampleText shows a text as it is, and other JSON indented.
func exampleText(value json.RawMessage) (string, error) {
	var text string
	if json.Unmarshal(value, &text) == nil {
		return text, nil
	}
	var indented bytes.Buffer
	err := json.Indent(&indented, value, "", "  ")
	return indented.String(), err
}
