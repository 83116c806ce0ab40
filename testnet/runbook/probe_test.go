//go:build integration && linux

package runbook_test

// This file watches the nodes from the test's own process, which is much cheaper than a command for each look.

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"strings"

	"gongji/gateway/client/admin"
)

// trustedCAs is the file with the roots of all regions. The manual's curl commands expect it under this name.
const trustedCAs = "ca.crt"

// newTransport trusts the regions' present roots, by the nodes' clock.
func (f *federation) newTransport() *http.Transport {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(readFile(f.t, f.path(trustedCAs))))
	return &http.Transport{TLSClientConfig: &tls.Config{MinVersion: tls.VersionTLS13, RootCAs: roots, Time: f.now}}
}

// awaitResponse requests a path of a node's admin API until it accepts the response, and returns the body. It sends a
// person's session, unless who is empty.
func (f *federation) awaitResponse(who string, n node, path string, accept func(status int, body []byte) bool) []byte {
	f.t.Helper()
	web := http.Client{Transport: f.newTransport(), Timeout: patience}
	defer web.CloseIdleConnections()
	q, err := http.NewRequestWithContext(f.t.Context(), http.MethodGet, n.admin+path, nil)
	must(f.t, err)
	if who != "" {
		q.Header.Set("Authorization", "Bearer "+strings.TrimSpace(readFile(f.t, f.sessionFile(who, n))))
	}
	var body []byte
	watch(f.t, path+" of "+n.id, func() error {
		response, failed := web.Do(q)
		if failed != nil {
			return failed
		}
		defer func() { _ = response.Body.Close() }()
		if body, failed = io.ReadAll(response.Body); failed == nil && !accept(response.StatusCode, body) {
			return fmt.Errorf("%s: %s", response.Status, body)
		}
		return failed
	})
	return body
}

func isOK(status int, _ []byte) bool { return status == http.StatusOK }

// awaitText waits until a path that needs no session shows a pattern.
func (f *federation) awaitText(n node, path, pattern string) {
	f.t.Helper()
	wanted := regexp.MustCompile("(?m)" + pattern)
	f.awaitResponse("", n, path, func(_ int, body []byte) bool { return wanted.Match(body) })
}

func (f *federation) awaitReady(r *region) {
	f.t.Helper()
	for _, n := range r.nodes {
		f.awaitResponse("", n, "/readyz", isOK)
	}
}

func (f *federation) status(n node) admin.Status {
	f.t.Helper()
	var s admin.Status
	must(f.t, json.Unmarshal(f.awaitResponse(operator, n, "/admin/v1/status", isOK), &s))
	return s
}

// awaitVersion waits until every node uses the published directory.
func (f *federation) awaitVersion() {
	f.t.Helper()
	published := readFile(f.t, f.path("office", "directory.json"))
	for _, r := range f.regions {
		for _, n := range r.nodes {
			watch(f.t, "the directory of "+n.id, func() error {
				text, err := os.ReadFile(f.path(n.folder, "data", "directory-in-force.json"))
				if err == nil && string(text) != published {
					return errors.New("another version is in force")
				}
				return err
			})
		}
	}
}
