package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// smallGateway has one example of each way in which the releases declare routes, documents and keys.
var smallGateway = map[string]string{
	"go.mod": "module gongji\n\ngo 1.26\n",
	"gateway/config/config.go": `package config
import "time"
type Peer struct{ ID string 'yaml:"id"' }
type Config struct {
	Peers []Peer 'yaml:"peers"'
	Drain time.Duration 'yaml:"drain,omitempty"'
}`,
	"gateway/setup/setup.go": `package setup
import "net/http"
func Serve() { http.NewServeMux().HandleFunc("GET /admin/v1/plan", func(http.ResponseWriter, *http.Request) {}) }`,
	"gateway/node/node.go": `package node
import ("encoding/json"; "net/http"; _ "gongji/gateway/config"; _ "gongji/gateway/setup")
type route struct { pattern, summary string; handler func(http.ResponseWriter, *http.Request) (any, error) }
type Link struct { Peer string 'json:"peer"'; Next *Link 'json:"next"' }
type Status struct { Link; Applied uint64 'json:"applied"' }
type Order struct { Reason string 'json:"reason"' }
type Lock struct{}
const path = "/admin/v1/"
func routes() []route {
	return []route{
		{pattern: "GET " + path + "status", handler: showStatus},
		{pattern: "POST /admin/v1/operators/{name}/lock", handler: lock},
	}
}
func showStatus(http.ResponseWriter, *http.Request) (any, error) { return Status{}, nil }
func readBody(w http.ResponseWriter, q *http.Request, to any) error { return json.NewDecoder(q.Body).Decode(to) }
func lock(w http.ResponseWriter, q *http.Request) (any, error) {
	in := Order{Reason: q.URL.Query().Get("because")}
	return any(Lock{}), readBody(w, q, &in)
}
func answerTo(command any) (done any) {
	switch command.(type) {
	case Lock:
		done = map[string]any{"unchanged": true}
	}
	return done
}
func Handler() http.Handler { answerTo(routes()); return http.NewServeMux() }`,
}

// readChanged returns the facts of smallGateway after a replacement.
func readChanged(t *testing.T, before, after string) (facts, error) {
	t.Helper()
	return readFacts(writeChanged(t, before, after))
}

// writeChanged returns a folder with smallGateway after a replacement.
func writeChanged(t *testing.T, before, after string) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range smallGateway {
		text = strings.ReplaceAll(strings.ReplaceAll(text, before, after), "'", "`")
		path := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestLossesAreNamed(t *testing.T) {
	t.Parallel()
	release, err := readChanged(t, "", "")
	if err != nil {
		t.Fatal(err)
	}
	const status, lock = "GET /admin/v1/status: the ", "POST /admin/v1/operators/{}/lock: the "
	for _, c := range []struct{ name, before, after, want string }{
		{"renamed type", "Status", "Report", ""},
		{"renamed wildcard", "{name}", "{who}", ""},
		{"longer route", "handler: lock", `summary: "Locks an operator.", handler: lock`, ""},
		{"new field", "Link; ", `Link; Term int 'json:"term"'; `, ""},
		{"other path", `"status"`, `"state"`, status + "route was removed"},
		{"other method", `"GET "`, `"PUT "`, status + "route was removed"},
		{"query parameter", `"because"`, `"why"`, lock + "query parameter because was removed"},
		{"request field", `"reason"`, `"why"`, lock + "request field reason was removed"},
		{"embedded field", `"peer"`, `"-"`, status + "response field peer was removed"},
		{"field of a command", `"unchanged"`, `"same"`, lock + "response field unchanged was removed"},
		{"field type", `"applied"`, `"applied,string"`, status + "response field applied changed from integer to string"},
		{"key", `"id"`, `"name"`, "configuration: the key peers[].id was removed"},
		{"key type", "time.Duration", "time.Month", "configuration: the key drain changed from duration to integer"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			tree, err := readChanged(t, c.before, c.after)
			if err != nil {
				t.Fatal(err)
			}
			if got := strings.Join(findLosses(release, tree, nil), "\n"); got != c.want {
				t.Errorf("found %q, want %q", got, c.want)
			}
		})
	}
}

func TestOnlyExcusedLossesPass(t *testing.T) {
	t.Parallel()
	release := facts{{configuration, partKey, "a"}: {"string"}, {configuration, partKey, "b"}: {"string"}}
	got := findLosses(release, facts{}, []string{"", "configuration", "configuration: the key a was removed"})
	if !slices.Equal(got, []string{"configuration: the key b was removed"}) {
		t.Errorf("found %q", got)
	}
}

func TestSourceWithoutRoutesIsAnError(t *testing.T) {
	t.Parallel()
	if _, err := readChanged(t, "/admin/", "/other/"); err == nil || !strings.Contains(err.Error(), "found no route") {
		t.Errorf("the error is %v", err)
	}
}

func TestStoredFactsFindALoss(t *testing.T) {
	t.Parallel()
	release := writeChanged(t, "", "")
	var printed strings.Builder
	if err := run([]string{release}, &printed); err != nil {
		t.Fatal(err)
	}
	renamed := writeChanged(t, `"id"`, `"name"`)
	for _, c := range []struct{ stored, tree, want string }{
		{printed.String(), release, "<nil>"},
		{printed.String(), renamed, "the key peers[].id was removed"},
		{"", release, "found no route"},
		{printed.String() + "cut|off", release, "invalid line"},
	} {
		if err := os.WriteFile(filepath.Join(release, "surface.txt"), []byte(c.stored), 0o600); err != nil {
			t.Fatal(err)
		}
		err := run([]string{os.DevNull, c.tree, release}, io.Discard)
		if !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("the error is %v, want %s", err, c.want)
		}
	}
}
