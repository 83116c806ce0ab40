package console_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"gongji/docs"
	"gongji/gateway/internal/ops/console"
)

type manualPage struct {
	Page, Language string
	Headings       []struct {
		Text    string
		Anchors []string
	}
}

func getManual(manual http.Handler, name string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	manual.ServeHTTP(w, httptest.NewRequest(http.MethodGet, console.ManualPath+name, nil))
	return w
}

func readManual[T any](t *testing.T, manual http.Handler, name string) T {
	t.Helper()
	var out T
	w := getManual(manual, name)
	if err := json.Unmarshal(w.Body.Bytes(), &out); err != nil {
		t.Fatalf("%s: %d %s", name, w.Code, w.Body)
	}
	return out
}

// TestEveryAlertHasRunbookInBothLanguages: each rule links to both runbooks, and both open under its name.
func TestEveryAlertHasRunbookInBothLanguages(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("../../../../deploy/monitoring/alerts.yaml")
	if err != nil {
		t.Fatal(err)
	}
	manual := console.NewManual(docs.Files)
	links := regexp.MustCompile(`runbook_url: \S+/docs/(\S+)\.md\n +runbook_url_zh: \S+/docs/(\S+)\.zh-CN\.md\n`)
	rules := strings.Split(string(text), "- alert: ")[1:]
	if len(rules) == 0 {
		t.Fatal("alerts.yaml has no alerts")
	}
	for _, rule := range rules {
		name, _, _ := strings.Cut(rule, "\n")
		if strings.Contains(rule, "annotations: *") { // It shares those of an earlier rule.
			continue
		}
		found := links.FindStringSubmatch(rule)
		if found == nil || found[1] != found[2] {
			t.Fatalf("%s does not link to one runbook in both languages", name)
		}
		for _, language := range []string{"en", "zh"} {
			page := readManual[manualPage](t, manual, language+"/"+found[1]+".md")
			if page.Language != language || !strings.Contains(page.Headings[0].Text, name) {
				t.Errorf("%s in %s opens %+v", name, language, page)
			}
		}
	}
}

// TestManualLinksOpenInBothLanguages: each link between pages leads to a page, and to a heading if it names one.
func TestManualLinksOpenInBothLanguages(t *testing.T) {
	t.Parallel()
	manual := console.NewManual(docs.Files)
	links := regexp.MustCompile(`"page":"([^"]+\.md)"(?:,"anchor":"([^"]+)")?`)
	for _, language := range []string{"en", "zh"} {
		anchors := map[string][]string{}
		for _, page := range readManual[[]manualPage](t, manual, language+"/index") {
			anchors[page.Page] = []string{""}
			for _, heading := range page.Headings {
				anchors[page.Page] = append(anchors[page.Page], heading.Anchors...)
			}
		}
		for name := range anchors {
			for _, link := range links.FindAllStringSubmatch(getManual(manual, language+"/"+name).Body.String(), -1) {
				if !slices.Contains(anchors[link[1]], link[2]) {
					t.Errorf("%s/%s links to %s#%s, which does not open", language, name, link[1], link[2])
				}
			}
		}
	}
}

func TestManualOmitsMarkupAndFallsBackToEnglish(t *testing.T) {
	t.Parallel()
	manual := console.NewManual(fstest.MapFS{
		"a/one.md": {Data: []byte("# One\n\n[中文](one.zh-CN.md)\n\n<script>alert(1)</script>\n\n" +
			"`<b>` [x](javascript:alert(2)) see\n[two](../two.md#two) [code](../../go.mod)\n\n## Next step\n")},
		"a/one.zh-CN.md": {Data: []byte("# 一\n\n[English](one.md)\n\n第一行，\n第二行[下](#下一步)\n\n## 下一步\n")},
		"two.md":         {Data: []byte("# Two\n")},
	})
	for name, wanted := range map[string][]string{
		"en/a/one.md": {`"page":"two.md","anchor":"two"`, `"source":"go.mod"`, `["\u003cb\u003e"]`, `see\n"`},
		"zh/a/one.md": {`"language":"zh"`, `["next-step","下一步"]`, "第一行，第二行", `"page":"a/one.md","anchor":"下一步"`},
		"zh/two.md":   {`"language":"en"`},
	} {
		got := getManual(manual, name).Body.String()
		for _, want := range wanted {
			if !strings.Contains(got, want) || strings.Contains(got, "alert") || strings.Contains(got, "English") {
				t.Errorf("%s should have %s, and no script or language link: %s", name, want, got)
			}
		}
	}
	for _, name := range []string{"", "en/three.md", "fr/two.md", "en/../manual.go", "en/a"} {
		if w := getManual(manual, name); w.Code != http.StatusNotFound {
			t.Errorf("%q: %d", name, w.Code)
		}
	}
}
