// Package console serves the operators' web console. The pages are static files without a build step and contain no
// data. Everything that they show or do is a call to the admin API in the operator's session.
package console

import (
	"cmp"
	"embed"
	"net/http"
	"path"
	"strings"
)

// Path is where the pages are served.
const Path = "/console/"

// contentPolicy lets a page use only these files and this node. Trusted types without a policy make the browser refuse
// any text as markup.
const contentPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"

//go:embed web
var web embed.FS

// mediaTypes do not depend on the machine's table, as those of package mime do.
var mediaTypes = map[string]string{
	".html": "text/html", ".js": "text/javascript", ".css": "text/css", ".svg": "image/svg+xml", "": "text/plain",
}

// Redirect sends a browser from / or /console to Path. The location is relative, so that it keeps the path prefix of a
// reverse proxy. http.Redirect would make it absolute.
func Redirect(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Location", strings.TrimPrefix(Path, "/"))
	w.WriteHeader(http.StatusFound)
}

// ServeFile answers a request below Path.
func ServeFile(w http.ResponseWriter, q *http.Request) {
	name := strings.TrimPrefix(q.URL.Path, Path)
	name = cmp.Or(name, "index.html")
	data, err := web.ReadFile("web/" + name)
	kind, known := mediaTypes[path.Ext(name)]
	if err != nil || !known {
		http.NotFound(w, q)
		return
	}
	w.Header().Set("Content-Security-Policy", contentPolicy)
	w.Header().Set("Cross-Origin-Opener-Policy", "same-origin")
	w.Header().Set("Content-Type", kind+"; charset=utf-8")
	_, _ = w.Write(data) //nolint:gosec // a file of the program
}
