package api_test

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/serving/api"
)

// walkDocument visits each object with its JSON pointer, but not the values of examples.
func walkDocument(at string, value any, visit func(at string, o map[string]any)) {
	switch v := value.(type) {
	case map[string]any:
		visit(at, v)
		for key, inner := range v {
			if key != "examples" {
				walkDocument(at+"/"+strings.ReplaceAll(key, "/", "~1"), inner, visit)
			}
		}
	case []any:
		for i, inner := range v {
			walkDocument(fmt.Sprint(at, "/", i), inner, visit)
		}
	}
}

var (
	bothLanguages = regexp.MustCompile(`^\P{Han}+(\n\n| · ).*\p{Han}`)
	refusalPlace  = regexp.MustCompile(`^#/paths/~1v1.*/responses/([45]\d\d)$`)
	listOfCodes   = regexp.MustCompile("^`[a-z_]+`(, `[a-z_]+`)*$")
	// describedPlace is where a description is needed, or a reference to something that has one.
	describedPlace = regexp.MustCompile(`/(schemas|properties|parameters|headers|tags|servers)/[^/]+$`)
	examplePlace   = regexp.MustCompile(`/(requestBody|responses/2\d\d)/content/[^/]+$`)
)

// TestDocumentLanguages: everything is described, in English and then in Chinese, and every call has a tag.
func TestDocumentLanguages(t *testing.T) {
	t.Parallel()
	walkDocument("#", readSpec(t).doc, func(at string, o map[string]any) {
		meanings, _ := o["x-enum-descriptions"].([]any)
		for _, value := range append([]any{o["summary"], o["description"], o["x-displayName"]}, meanings...) {
			if text, ok := value.(string); ok && !bothLanguages.MatchString(text) && !listOfCodes.MatchString(text) {
				t.Errorf("%s lacks a language: %q", at, text)
			}
		}
		if describedPlace.MatchString(at) && o["description"] == nil && !strings.Contains(fmt.Sprint(o), "$ref") {
			t.Errorf("%s has no description", at)
		}
		if o["operationId"] != nil && (o["tags"] == nil || o["summary"] == nil || o["description"] == nil) {
			t.Errorf("%s needs tags, summary and description", at)
		}
	})
}

// TestDocumentExamples: each body, answer and required parameter has an example, which fits its schema.
func TestDocumentExamples(t *testing.T) {
	t.Parallel()
	s := readSpec(t)
	walkDocument("#", s.doc, func(at string, o map[string]any) {
		var values []any
		if o["example"] != nil {
			values = append(values, o["example"])
		}
		examples, _ := o["examples"].(map[string]any)
		for _, example := range examples {
			values = append(values, s.resolve(example.(map[string]any))["value"])
		}
		if needed := examplePlace.MatchString(at) || o["in"] != nil && o["required"] == true; needed && values == nil {
			t.Errorf("%s has no example", at)
		}
		if o["schema"] != nil {
			s.checkExamples(t, at, values)
		}
	})
}

func (s *spec) checkExamples(t *testing.T, at string, values []any) {
	t.Helper()
	for _, value := range values {
		body, err := json.Marshal(value)
		if err == nil {
			err = s.validate(at+"/schema", body)
		}
		if err != nil {
			t.Errorf("%s: %v", at, err)
		}
	}
}

// TestDocumentCodes: a code stands under its own status, and each call lists what any call can be answered.
func TestDocumentCodes(t *testing.T) {
	t.Parallel()
	s := readSpec(t)
	known := map[string]bool{"500 `internal`": true, "413 `invalid_request`": true}
	for _, code := range code.All() {
		known[fmt.Sprintf("%d `%s`", code.Status(), code)] = true
	}
	walkDocument("#", s.doc, func(at string, o map[string]any) {
		if status := refusalPlace.FindStringSubmatch(at); status != nil {
			for code := range strings.SplitSeq(fmt.Sprint(s.resolve(o)["description"]), ", ") {
				if !known[status[1]+" "+code] {
					t.Errorf("%s lists %s", at, code)
				}
			}
		}
	})
	for _, op := range api.Operations() {
		for status := range strings.FieldsSeq("400 401 403 413 429 500 503 504") {
			if s.lookUp("paths", op.Path, strings.ToLower(op.Method), "responses", status) == nil {
				t.Errorf("%s does not list %s", op.ID, status)
			}
		}
	}
}

// sortedWords gives lists of different types one form.
func sortedWords(list any) []string {
	words := strings.Fields(strings.Trim(fmt.Sprint(list), "[]"))
	slices.Sort(words)
	return slices.DeleteFunc(words, func(word string) bool { return word == "<nil>" })
}

// TestDocumentWords: no list of words is written twice, each word has its meaning, and they are the server's.
func TestDocumentWords(t *testing.T) {
	t.Parallel()
	s := readSpec(t)
	places := map[string]string{}
	walkDocument("#", s.doc, func(at string, o map[string]any) {
		if o["enum"] == nil {
			return
		}
		words := sortedWords(o["enum"])
		if other, twice := places[fmt.Sprint(words)]; twice {
			t.Errorf("%s repeats %s", at, other)
		}
		places[fmt.Sprint(words)] = at
		if meanings, ok := o["x-enum-descriptions"].([]any); ok && len(meanings) != len(words) {
			t.Errorf("%s has %d meanings for %d words", at, len(meanings), len(words))
		}
	})
	for name, words := range map[string]any{
		"IDType":          append(person.IDTypes(), person.IDTypeBirth),
		"InstitutionKind": policy.InstitutionKinds(), "OpenPurpose": policy.Purposes(),
		"Purpose": append(policy.Purposes(), policy.ForbiddenPurposes()...), "PremiumPurpose": policy.PremiumPurposes(),
		"PaymentStatus": payment.States(), "RefundStatus": refund.States(),
	} {
		if places[fmt.Sprint(sortedWords(words))] != "#/components/schemas/"+name {
			t.Errorf("%s is not %v", name, words)
		}
	}
}

// TestDocsPage: a node answers by itself, in the language asked for, with every call.
func TestDocsPage(t *testing.T) {
	t.Parallel()
	e := newEnv(t, func(d *api.Deps) { d.UnsignedAllowed = false })
	e.followerLog.ask = nil
	const english, chinese = "Confirm a payment", "确认扣款"
	for _, c := range []struct{ query, browser, has, lacks string }{
		{"", "", english, chinese},
		{"?lang=zh", "en", chinese, english},
		{"?lang=en", "zh-CN", english, chinese},
		{"?lang=fr", "zh-CN,zh;q=0.9,en;q=0.8", chinese, english},
	} {
		r := e.sendRequest(t, e.follower, http.MethodGet, "/docs"+c.query, "", "Accept-Language", c.browser)
		page := string(r.body)
		if r.status != http.StatusOK || !strings.Contains(page, c.has) || strings.Contains(page, c.lacks) {
			t.Fatalf("%+v: %d %.300s", c, r.status, page)
		}
		for _, op := range append(api.Operations(), api.Operation{ID: "receiveNotices"}) {
			if !strings.Contains(page, `id="`+op.ID+`"`) {
				t.Errorf("%s is not on the page", op.ID)
			}
		}
	}
}

// TestDocsPageIsWhole: the page may load nothing, its own style is allowed, and each link leads somewhere on the node.
func TestDocsPageIsWhole(t *testing.T) {
	t.Parallel()
	e := newEnv(t, nil)
	r := e.sendRequest(t, e.leader, http.MethodGet, "/docs", "")
	page := string(r.body)
	_, style, _ := strings.Cut(page, "<style>")
	style, _, _ = strings.Cut(style, "</style>")
	sum := sha256.Sum256([]byte(style))
	want := "default-src 'none'; style-src 'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "';"
	if got := r.header.Get("Content-Security-Policy"); !strings.HasPrefix(got, want) {
		t.Errorf("policy %q, want %q", got, want)
	}
	targets := map[string]bool{"#top": true, "openapi.json": true, "?lang=zh": true}
	for _, id := range regexp.MustCompile(` id="(.*?)"`).FindAllStringSubmatch(page, -1) {
		targets["#"+id[1]] = true
	}
	for _, link := range regexp.MustCompile(` (?:href|src)="(.*?)"`).FindAllStringSubmatch(page, -1) {
		if !targets[link[1]] {
			t.Errorf("a link leads to %s", link[1])
		}
	}
}

// TestDocsPageIgnoresHostHeaders: the script shows the browser's address, so no request header reaches the page.
func TestDocsPageIgnoresHostHeaders(t *testing.T) {
	t.Parallel()
	e := newEnv(t, nil)
	const markup = `"><img src=x>`
	plain := e.sendRequest(t, e.leader, http.MethodGet, "/docs", "")
	r := e.sendRequest(t, e.leader, http.MethodGet, "/docs", "", "Host", markup, "X-Forwarded-Host", markup)
	page := string(r.body)
	if page != string(plain.body) || strings.Contains(page, "127.0.0.1") {
		t.Error("the page depends on a header, or it contains an address")
	}
	_, script, _ := strings.Cut(page, `<script type="module">`)
	script, _, _ = strings.Cut(script, "</script>")
	sum := sha256.Sum256([]byte(script))
	want := "script-src 'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "';"
	if got := r.header.Get("Content-Security-Policy"); !strings.Contains(got, want) {
		t.Errorf("policy %q, want %q", got, want)
	}
}

// TestQuoteHasThePaymentsFields: one function reads both bodies, so a generated client must be able to send the same.
func TestQuoteHasThePaymentsFields(t *testing.T) {
	t.Parallel()
	s := readSpec(t)
	fields := func(schema string) []string {
		return slices.Sorted(maps.Keys(s.lookUp("components", "schemas", schema, "properties")))
	}
	quoted, paid := fields("QuoteRequest"), fields("PaymentRequest")
	if len(paid) == 0 || !slices.Equal(quoted, paid) {
		t.Errorf("a quote has the fields %v, but a payment has %v", quoted, paid)
	}
}
