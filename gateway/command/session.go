package command

// This file has the commands gateway logout and whoami, and what all calls to the operators' API share: TLS,
// token and problem documents.

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"encoding/hex"
	"encoding/json"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/support/textfile"
)

// ErrWaits: the act was stored and waits for a second person.
var ErrWaits = errorf("the operation has not run yet: a second person must approve it / 操作尚未执行，须由第二人复核")

// tokenFile returns where the token of the session is kept: the file of --session, or one in the user's own folder that
// nobody else can read.
func (r remote) tokenFile() (string, error) {
	if r.Session != "" {
		return r.Session, nil
	}
	dir, err := os.UserConfigDir()
	if err != nil {
		return "", errorf("cannot find a folder for the session file (set one with --session): %w", err)
	}
	name := sha256.Sum256([]byte(strings.TrimSuffix(r.Admin, "/"))) // only for a file name
	return filepath.Join(dir, "gongji", "session-"+hex.EncodeToString(name[:8])), nil
}

func (r remote) readToken() string {
	path, err := r.tokenFile()
	if err != nil {
		return ""
	}
	data, err := textfile.Read(path, textfile.SmallMax)
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(data))
}

// httpClient returns the HTTP client for the listener: TLS 1.3 at least, with a client certificate if one is named.
func (r remote) httpClient() (*http.Client, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS13, Time: r.now}
	if r.CA != "" {
		var err error
		if config.RootCAs, err = textfile.ReadCertPool(r.CA); err != nil {
			return nil, usageErrorf("--ca: %w", err)
		}
	}
	if (r.TLSCert == "") != (r.TLSKey == "") {
		return nil, usageErrorf("--tls-cert and --tls-key must be used together")
	}
	if r.TLSCert != "" {
		pair, err := textfile.ReadKeyPair(r.TLSCert, r.TLSKey)
		if err != nil {
			return nil, usageErrorf("--tls-cert: %w", err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return &http.Client{Transport: &http.Transport{
		Proxy: http.ProxyFromEnvironment, TLSClientConfig: config, DisableKeepAlives: true, // a command makes one call
	}}, nil
}

// printProblem prints a problem document in both languages, and returns its code. The code is empty if data is not a
// problem document.
func (p *Program) printProblem(data []byte) code.Code {
	var x client.Problem
	if json.Unmarshal(data, &x) != nil || x.Code == "" {
		return ""
	}
	p.warn("%s: %s\n", x.Code, p.err.sayPair(x.Detail, x.DetailZH))
	return code.Code(x.Code)
}

// printPendingAct prints that an act waits for a second person, and how to approve it.
func (p *Program) printPendingAct(data []byte) error {
	var a admin.PendingAct
	if err := json.Unmarshal(data, &a); err != nil && len(data) > 0 {
		return errorf("failed to read the node's response: %w", err)
	}
	if a.ID == "" {
		return nil // accepted for another reason: the work goes on
	}
	return p.printAct(&a)
}

// printAct prints how a second person approves an act, and returns ErrWaits.
func (p *Program) printAct(a *admin.PendingAct) error {
	err := p.print("%s waits for a second person: gateway acts approve %s --digest %s\n", a.ID, a.ID, a.Digest)
	p.warn("复核人请先阅读 / the second person should read it first: gateway acts show %s\n", a.ID)
	return errors.Join(err, ErrWaits)
}

func (r remote) doJSON(ctx context.Context, p *Program, method, path string, body any) ([]byte, error) {
	var data []byte
	if body != nil {
		var err error
		if data, err = json.Marshal(body); err != nil {
			return nil, err
		}
	}
	return r.sendCall(ctx, p, call{method, path, "application/json", data})
}

type logout struct{ remote }

// Run ends the session, and removes its token in any case.
func (l *logout) Run(ctx context.Context, p *Program) error {
	l.profileLogin = nil
	_, err := l.doJSON(ctx, p, http.MethodDelete, "/admin/v1/sessions", nil)
	if path, none := l.tokenFile(); none == nil {
		if gone := os.Remove(path); gone != nil && !errors.Is(gone, os.ErrNotExist) {
			err = errors.Join(err, gone)
		}
	}
	return err
}

type sessionShow struct{ remoteList }

// Run prints whose session it is.
func (w *sessionShow) Run(ctx context.Context, p *Program) error {
	if w.wantsJSON() {
		return w.copyAnswer(ctx, p, "/admin/v1/whoami")
	}
	who, err := fetchAnswer[admin.Caller](ctx, p, w.remote, http.MethodGet, "/admin/v1/whoami", nil)
	if err != nil {
		return err
	}
	if who.Operator == "" {
		return p.print("no login is needed: this node runs without operators (region %s, node %s) / "+
			"本节点未启用操作员，无需登录\n", who.Region, who.Node)
	}
	return p.print("%s, %s of region %s, at %s\n", who.Operator, who.Role, who.Region, who.Node)
}
