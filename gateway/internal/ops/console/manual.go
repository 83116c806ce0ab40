package console

// This file serves the manual. A page is sent as a tree of elements in JSON, because the console never turns a string
// into markup. The manual contains no data of the region, so it needs neither a session nor a leader.

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"net/http"
	"path"
	"strings"
	"sync"
)

// ManualPath is where the manual is served. It is followed by zh/ or en/, and then by the English name of a file in
// docs/, by "index", or by "text", which is the index with all bodies, for the search.
const ManualPath = Path + "manual/"

const (
	chineseSuffix = ".zh-CN.md"
	pictureSuffix = ".png"
)

// manualPage is one page in one language.
type manualPage struct {
	Page     string    `json:"page"`     // the English file name, relative to docs/
	Language string    `json:"language"` // en if the page has no translation
	Summary  string    `json:"summary"`  // the first paragraph
	Headings []heading `json:"headings"`
	Body     []any     `json:"body,omitempty"` // omitted in the index
}

// heading has the anchors of all languages, English first, so that a link leads to the same place in each.
type heading struct {
	Text    string   `json:"text"`
	Anchors []string `json:"anchors"`
}

// NewManual returns the handler for ManualPath. It renders the pages once, at the first request.
func NewManual(files fs.FS) http.HandlerFunc {
	render := sync.OnceValues(func() (map[string][]byte, error) { return renderManual(files) })
	return func(w http.ResponseWriter, q *http.Request) {
		name := strings.TrimPrefix(q.URL.Path, ManualPath)
		all, err := render()
		switch data, ok := all[name]; {
		case err != nil:
			http.Error(w, err.Error(), http.StatusInternalServerError)
		case !ok:
			http.Error(w, "手册中没有此页面，请在手册首页查找。 / The manual has no such page. Search for it on the first page.",
				http.StatusNotFound)
		default:
			w.Header().Set("Content-Type", "application/json")
			if path.Ext(name) == pictureSuffix {
				w.Header().Set("Content-Type", "image/png")
			}
			_, _ = w.Write(data) //nolint:gosec // a file of the program
		}
	}
}

// renderManual returns the responses by their paths below ManualPath.
func renderManual(files fs.FS) (map[string][]byte, error) {
	out, lists := map[string][]byte{}, map[string][]manualPage{}
	err := fs.WalkDir(files, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || strings.HasSuffix(name, chineseSuffix) {
			return err
		}
		if path.Ext(name) == pictureSuffix {
			out[name], err = fs.ReadFile(files, name)
			return err
		}
		pages, err := renderLanguages(files, name)
		if err != nil {
			return fmt.Errorf("failed to render docs/%s: %w", name, err)
		}
		for language, page := range pages {
			if out[language+"/"+page.Page], err = json.Marshal(page); err != nil {
				return err
			}
			lists[language+"/text"] = append(lists[language+"/text"], page)
			page.Body = nil
			lists[language+"/index"] = append(lists[language+"/index"], page)
		}
		return nil
	})
	for name, pages := range lists {
		if err == nil {
			out[name], err = json.Marshal(pages)
		}
	}
	return out, err
}

// renderLanguages returns the page that readers of each language get.
func renderLanguages(files fs.FS, name string) (map[string]manualPage, error) {
	english, err := renderPage(files, name)
	if err != nil {
		return nil, err
	}
	translation := strings.TrimSuffix(english.Page, ".md") + chineseSuffix
	if !hasFile(files, translation) {
		return map[string]manualPage{"en": english, "zh": english}, nil
	}
	chinese, err := renderPage(files, translation)
	if err != nil {
		return nil, err
	}
	chinese.Language = "zh"
	if len(chinese.Headings) == len(english.Headings) { // A repository check requires this.
		for i := range english.Headings {
			both := []string{english.Headings[i].Anchors[0], chinese.Headings[i].Anchors[0]}
			english.Headings[i].Anchors, chinese.Headings[i].Anchors = both, both
		}
	}
	return map[string]manualPage{"en": english, "zh": chinese}, nil
}

func hasFile(files fs.FS, name string) bool {
	info, err := fs.Stat(files, name)
	return err == nil && !info.IsDir()
}

func englishName(name string) string { return strings.Replace(name, chineseSuffix, ".md", 1) }
