package command

// This file has the commands gateway login, logout and whoami, and what all calls to the operators' API share: TLS,
// token and problem documents.

import (
	"bytes"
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

	"gongji/crypto"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/operator"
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
	config := &tls.Config{MinVersion: tls.VersionTLS13}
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

// loginFactors are what an operator logs in with: a key in an encrypted file, and a passphrase.
type loginFactors struct {
	Name              string `required:"" help:"The operator's name."`
	Key               string `required:"" placeholder:"DIR" help:"Folder of the operator's key."`
	KeyPassphraseFile string `aliases:"key-passphrase" required:"" placeholder:"FILE" help:"Passphrase file for --key."`
	PassphraseFile    string `required:"" placeholder:"FILE" help:"File with the login passphrase, a different one."`
}

// openFactors opens the key and reads the passphrase of the login.
func (f *loginFactors) openFactors() (*keyfile.Ring, []byte, error) {
	wrap, err := readPassphrase(f.KeyPassphraseFile)
	if err != nil {
		return nil, nil, err
	}
	word, err := readPassphrase(f.PassphraseFile)
	if err != nil {
		return nil, nil, err
	}
	if string(wrap) == string(word) {
		return nil, nil, usageErrorf("the key passphrase and the login passphrase must differ, so that one guess does " +
			"not reveal both")
	}
	kek, err := keyfile.PassphraseKEK(wrap, keyfile.DefaultCost())
	if err != nil {
		return nil, nil, usageErrorf("%s: %w", f.KeyPassphraseFile, err)
	}
	ring, err := keyfile.Open(f.Key, kek, emm.New())
	if errors.Is(err, keyfile.ErrKEK) {
		err = errorf("failed to decrypt the key in %s: check --key-passphrase-file / "+
			"无法解密密钥，请核对 --key-passphrase-file (%w)", f.Key, err)
	}
	return ring, word, err
}

// readPassphrase reads a file that only its owner may read.
func readPassphrase(path string) ([]byte, error) {
	text, err := textfile.ReadPrivate(path, operator.PassphraseMax+2) // with a line end
	if err != nil {
		return nil, usageErrorf("%w", err)
	}
	return bytes.TrimRight(text, "\r\n"), nil
}

type login struct {
	remote
	loginFactors
}

// Run signs the node's challenge, and keeps the token of the session.
func (l *login) Run(ctx context.Context, p *Program) error {
	ring, word, err := l.openFactors()
	if err != nil {
		return err
	}
	in, err := l.answerChallenge(ctx, p, ring, word)
	if err = errors.Join(err, ring.Close()); err != nil {
		return err
	}
	path, err := l.tokenFile()
	if err == nil {
		err = os.MkdirAll(filepath.Dir(path), 0o700)
	}
	if err == nil {
		err = os.WriteFile(path, []byte(in.Token+"\n"), 0o600)
	}
	if err != nil {
		return err
	}
	return p.print("%s, %s: logged in. The session expires after 15 minutes without use, or after 8 hours.\n",
		in.Operator, in.Role)
}

func (l *login) answerChallenge(
	ctx context.Context, p *Program, ring *keyfile.Ring, word []byte,
) (admin.Session, error) {
	c, err := fetchAnswer[admin.Challenge](ctx, p, l.remote, http.MethodPost, "/admin/v1/challenges", nil)
	if err != nil {
		return admin.Session{}, err
	}
	id, err := ring.Current(crypto.UseSign)
	if err != nil {
		return admin.Session{}, usageErrorf("%s contains no key: create one with gateway operators enroll", l.Key)
	}
	signature, err := ring.Sign(id, operator.LoginMessage(c.Region, c.Node, l.Name, c.Challenge))
	if err != nil {
		return admin.Session{}, err
	}
	return fetchAnswer[admin.Session](ctx, p, l.remote, http.MethodPost, "/admin/v1/sessions", admin.Login{
		Name: l.Name, Challenge: c.Challenge, Signature: signature, Passphrase: string(word),
	})
}

type logout struct{ remote }

// Run ends the session, and removes its token in any case.
func (l *logout) Run(ctx context.Context, p *Program) error {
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
