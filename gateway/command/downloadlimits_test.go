//go:build integration && !race

package command_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gongji/gateway/client/admin"
	"gongji/gateway/command"
	"gongji/gateway/command/internal/cli"
)

// exportRun is a command line that has run against a node. @ in the line is an empty folder.
type exportRun struct {
	said  string
	err   error
	files []string
}

func runExport(t *testing.T, line string, node http.HandlerFunc) exportRun {
	t.Helper()
	server, dir := httptest.NewServer(node), t.TempDir()
	defer server.Close()
	line = strings.ReplaceAll(line, "@", dir+"/") + " --session " + writeFile(t, "session", "token")
	out, warned, err := run(t, append(strings.Fields(line), "--admin", server.URL)...)
	files, _ := filepath.Glob(filepath.Join(dir, "*"))
	return exportRun{fmt.Sprint(out, warned, err), err, files}
}

func (r exportRun) readFile(t *testing.T) []byte {
	t.Helper()
	if r.err != nil || len(r.files) != 1 {
		t.Fatalf("%q: %s", r.files, r.said)
	}
	data, err := os.ReadFile(r.files[0])
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// clearedMonth is a clearing report with a round, and also a valid response of the other calls.
const clearedMonth = `{"rounds":[{}]}`

// sendPadded writes size bytes. Their beginning is valid JSON wherever a reader cuts them.
func sendPadded(w http.ResponseWriter, size int) {
	_, err := w.Write([]byte(clearedMonth))
	spaces := bytes.Repeat([]byte{' '}, 1<<20)
	for size -= len(clearedMonth); size > 0 && err == nil; size -= len(spaces) {
		_, err = w.Write(spaces[:min(size, len(spaces))])
	}
}

// TestStreamedExportsAreWhole: they have no limit, and one that ends early leaves no file.
func TestStreamedExportsAreWhole(t *testing.T) {
	t.Parallel()
	serve := func(size int, end func(http.Header)) http.HandlerFunc {
		return func(w http.ResponseWriter, q *http.Request) {
			if q.URL.Path == cli.ClearingPath {
				sendPadded(w, 0)
				return
			}
			w.Header().Set("Content-Type", "application/x-ndjson")
			w.Header().Set("Trailer", "Gongji-Summary")
			sendPadded(w, size)
			end(w.Header())
		}
	}
	finish := func(h http.Header) { h.Set("Gongji-Summary", "lines 8 to 9") }
	for _, line := range []string{
		"audit export", "book export balances", "book export movements", "grants export", "clearing export --movements",
	} {
		line += " --out @out.csv"
		r := runExport(t, line, serve(cli.AnswerMax+1, finish))
		if size := len(r.readFile(t)); size != cli.AnswerMax+1 {
			t.Errorf("%s has written %d bytes", line, size)
		}
		if strings.HasPrefix(line, "audit") && !strings.Contains(r.said, "lines up to 7 are archived") {
			t.Errorf("%s: %s", line, r.said)
		}
		for _, end := range []func(http.Header){func(http.Header) {}, func(http.Header) { panic(http.ErrAbortHandler) }} {
			if r = runExport(t, line, serve(1<<20, end)); !strings.Contains(r.said, "interrupted") || len(r.files) > 0 {
				t.Errorf("%s has left %q: %s", line, r.files, r.said)
			}
		}
	}
	runExport(t, "audit export --out @log", func(w http.ResponseWriter, _ *http.Request) { // as a node of 0.6.0 does
		w.Header().Set("Content-Type", "application/x-ndjson")
		sendPadded(w, 1<<20)
	}).readFile(t)
}

// TestResponsesAboveTheirLimitFail: no command goes on with the beginning of a response.
func TestResponsesAboveTheirLimitFail(t *testing.T) {
	t.Parallel()
	for line, limit := range map[string]int{
		"clearing export --out @out.json":               cli.AnswerMax,
		"clearing export --institutions --out @out.csv": 256 << 20,
		"clearing instruct --out @out.csv":              cli.AnswerMax,
		"status --bundle @out.zip":                      cli.AnswerMax,
		"audit export --day 2026-12-25 --out @out":      cli.AnswerMax,
		"reconcile show --peer 310000 --day 2026-12-25": cli.AnswerMax,
		"platforms list -o json":                        cli.AnswerMax,
	} {
		r := runExport(t, line, func(w http.ResponseWriter, _ *http.Request) { sendPadded(w, limit+1) })
		if r.err == nil || !strings.Contains(r.said, fmt.Sprintf("more than %d MiB", limit>>20)) || len(r.files) > 0 {
			t.Errorf("%s has left %q: %.300s", line, r.files, r.said)
		}
	}
	runExport(t, "clearing export --out @out.json", func(w http.ResponseWriter, _ *http.Request) {
		sendPadded(w, cli.AnswerMax)
	}).readFile(t)
}

// TestCutListsFail: a file has every line of a search, and a list that a limit has cut is no success.
func TestCutListsFail(t *testing.T) {
	t.Parallel()
	const lines, pageSize, search = 200_001, 10_000, "audit export --day 2026-12-25"
	pages := func(w http.ResponseWriter, q *http.Request) {
		var asked admin.AuditSearch
		err := json.NewDecoder(q.Body).Decode(&asked)
		page := admin.AuditLines{Lines: make([]admin.AuditLine, min(pageSize, lines+1-asked.From))}
		if asked.From+pageSize <= lines {
			page.Next = asked.From + pageSize
		}
		if errors.Join(err, json.NewEncoder(w).Encode(page)) != nil {
			t.Error("a page was not sent", err)
		}
	}
	if n := bytes.Count(runExport(t, search+" --out @out", pages).readFile(t), []byte{'\n'}); n != lines {
		t.Errorf("the file has %d lines", n)
	}
	cut := func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte(`{"partial":true,"more":true}`)) }
	archived := func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte(`{"archived":7}`)) }
	if r := runExport(t, search, archived); !strings.Contains(r.said, "--from 8") {
		t.Errorf("a search of archived lines does not name the fix: %s", r.said)
	}
	for line, node := range map[string]http.HandlerFunc{
		search + " -o json": pages, search: cut, search + " --out @out": cut,
		"audit export --person chen": archived, "audit export --person chen --out @out": archived,
		"holds in-doubt": cut, "holds in-doubt -o json": cut,
	} {
		if r := runExport(t, line, node); command.Status(r.err) != command.StatusDoubtful || len(r.files) > 0 {
			t.Errorf("%s has left %q: %v", line, r.files, r.err)
		}
	}
}

// TestInstructFailsIfNothingCanBePaid: a debt without a payment list is no success.
func TestInstructFailsIfNothingCanBePaid(t *testing.T) {
	t.Parallel()
	for want, list := range map[int]admin.PaymentList{
		command.StatusGood: {}, command.StatusRefused: {LeftOut: []admin.Words{{EN: "no bank account"}}},
	} {
		r := runExport(t, "clearing instruct --out @list.csv", func(w http.ResponseWriter, _ *http.Request) {
			if err := json.NewEncoder(w).Encode(list); err != nil {
				t.Error(err)
			}
		})
		if command.Status(r.err) != want || len(r.files) > 0 {
			t.Errorf("%+v has left %q: %s", list, r.files, r.said)
		}
	}
}
