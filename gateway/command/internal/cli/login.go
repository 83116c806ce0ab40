package cli

// This file logs an operator in, with gateway login or automatically with a profile.

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"time"

	"gongji/crypto"
	"gongji/crypto/cert"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/operator"
)

const (
	challengesPath = "/admin/v1/challenges"
	sessionsPath   = "/admin/v1/sessions"
)

// LoginFactors are what an operator logs in with: a key in an encrypted file or in a token, and a passphrase.
type LoginFactors struct {
	Name              string `help:"The operator's name."`
	Key               string `placeholder:"DIR" help:"Folder of the operator's key. Default: the name."`
	KeyPassphraseFile string `placeholder:"FILE" help:"Passphrase for --key. Default: a prompt."`
	PassphraseFile    string `placeholder:"FILE" help:"File with the different login passphrase. Default: a prompt."`
	Certificate       string `placeholder:"FILE" help:"Signing certificate of a token (UKey), instead of a key."`
	Signer            string `placeholder:"COMMAND" help:"Shell command that signs its input with the token."`
}

// ChooseFolder sets the default key folder. With a token, a folder has only an officer's recovery key.
func (f LoginFactors) ChooseFolder(needsRecovery bool) (LoginFactors, error) {
	if !f.usesToken() || needsRecovery {
		f.Key = cmp.Or(f.Key, f.Name)
	} else if f.Key+f.KeyPassphraseFile != "" {
		return f, UsageErrorf("the token replaces the key folder: omit --key and --key-passphrase-file / " +
			"UKey 已代替密钥目录：请去掉 --key 和 --key-passphrase-file")
	}
	return f, nil
}

// PersonalKeys are an operator's opened keys. The token signs if there is one.
type PersonalKeys struct {
	token *tokenSigner
	Ring  *keyfile.Ring // nil without a folder
	wrap  []byte        // the folder's passphrase
}

// OpenKeys opens the token and the key folder that f names. With enrolling, the folder may be new.
func (f LoginFactors) OpenKeys(p *Program, enrolling bool) (PersonalKeys, error) {
	var k PersonalKeys
	var err error
	if f.usesToken() {
		k.token, err = f.openToken(p)
	}
	if err == nil && f.Key != "" {
		k.Ring, k.wrap, err = f.openKey(p, enrolling)
	}
	return k, err
}

// Close closes the key folder, if there is one.
func (k PersonalKeys) Close() error {
	if k.Ring == nil {
		return nil
	}
	return k.Ring.Close()
}

// Certificate returns the token's certificate, or nil if there is no token.
func (k PersonalKeys) Certificate() *cert.Certificate {
	if k.token == nil {
		return nil
	}
	return k.token.certificate
}

// Public returns the key that signs, or nil if there is none.
func (k PersonalKeys) Public() crypto.Public {
	if k.token != nil {
		return k.token.certificate.Public
	}
	id, _ := k.Ring.Current(crypto.UseSign)
	public, _ := k.Ring.Public(id)
	return public
}

// Sign signs with the token, or else with the folder's current key.
func (k PersonalKeys) Sign(ctx context.Context, message []byte) ([]byte, error) {
	if k.token != nil {
		return k.token.sign(ctx, message)
	}
	id, err := k.Ring.Current(crypto.UseSign)
	if err != nil {
		return nil, err
	}
	return k.Ring.Sign(id, message)
}

// openKey opens the key folder, and also returns its passphrase. With enrolling, the folder may be new.
func (f LoginFactors) openKey(p *Program, enrolling bool) (*keyfile.Ring, []byte, error) {
	if !enrolling && IsMissing(f.Key) {
		return nil, nil, UsageErrorf("%s contains no key: create one with gateway operators enroll", f.Key)
	}
	wrap, err := p.askPassphrase(f.KeyPassphraseFile, p.Err.Text("Passphrase of the key / 密钥口令"), IsMissing(f.Key))
	if err != nil {
		return nil, nil, err
	}
	kek, err := keyfile.PassphraseKEK(wrap, keyfile.DefaultCost())
	if err != nil {
		return nil, nil, UsageErrorf("%s: %w", cmp.Or(f.KeyPassphraseFile, f.Key), err)
	}
	ring, err := keyfile.Open(f.Key, kek, emm.New())
	if errors.Is(err, keyfile.ErrKEK) {
		err = Errorf("failed to decrypt the key in %s: check --key-passphrase-file / "+
			"无法解密密钥，请核对 --key-passphrase-file (%w)", f.Key, err)
		if f.KeyPassphraseFile == "" {
			err = RefuseWrongPassphrase(f.Key)
		}
	}
	return ring, wrap, err
}

// OpenFactors opens the key and reads the passphrase of the login.
func (f LoginFactors) OpenFactors(p *Program, enrolling bool) (PersonalKeys, []byte, error) {
	own, err := f.OpenKeys(p, enrolling)
	if err != nil {
		return own, nil, err
	}
	word, err := p.askPassphrase(f.PassphraseFile, p.Err.Text("Login passphrase / 登录口令"), enrolling)
	if err == nil && own.Ring != nil && bytes.Equal(own.wrap, word) {
		err = UsageErrorf("the key passphrase and the login passphrase must differ, so that one guess does " +
			"not reveal both")
	}
	if err != nil {
		return own, nil, errors.Join(err, own.Close())
	}
	return own, word, nil
}

// automaticLogin logs in for a command whose profile has the factors.
type automaticLogin struct {
	p       *Program
	factors LoginFactors
	session string // the profile's file; any other may be another person's

	mu     sync.Mutex
	at     time.Time // of the last login
	failed error     // a wrong passphrase or PIN is tried only once, because a few lock the operator out
}

func (r *Remote) prepareLogin(p *Program, profile Connection) {
	f := profile.Factors()
	if f.usesToken() { // A login does not need the recovery key.
		f.Key, f.KeyPassphraseFile = "", ""
	}
	if f.Name != "" && (f.Key != "" || f.usesToken()) {
		r.profileLogin = &automaticLogin{p: p, factors: f, session: profile.Session}
	}
}

func (r Remote) logsInAutomatically() bool {
	return r.profileLogin != nil && r.profileLogin.session == r.Session
}

// run logs in, unless a concurrent call has just done so.
func (a *automaticLogin) run(ctx context.Context, r Remote) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.failed == nil && time.Since(a.at) > time.Minute {
		l := Login{RemoteFlags: RemoteFlags{r}, LoginFactors: a.factors}
		l.Remote.reason = ""
		if _, err := l.openSession(ctx, a.p); err != nil {
			a.failed = WithStatus(ErrUsage, err) // callers do not retry after ErrUsage
		}
		a.at = time.Now()
	}
	return a.failed
}

// Login is the command gateway login.
type Login struct {
	RemoteFlags
	LoginFactors
}

// Run logs in with the flags, or with the profile's factors.
func (l *Login) Run(ctx context.Context, p *Program) error {
	if l.LoginFactors == (LoginFactors{}) && l.Remote.profileLogin != nil {
		l.LoginFactors = l.Remote.profileLogin.factors
	}
	if l.Name == "" {
		return UsageErrorf("specify --name, or a profile that has a name and a key / 请指定 --name，或使用含 name 和 key 的连接配置")
	}
	var err error
	if l.LoginFactors, err = l.ChooseFolder(false); err != nil {
		return err
	}
	in, err := l.openSession(ctx, p)
	if err != nil {
		return err
	}
	return p.Print("%s, %s: logged in. The session expires after 15 minutes without use, or after 8 hours.\n",
		in.Operator, in.Role)
}

// openSession signs the node's challenge, and keeps the token of the session.
func (l *Login) openSession(ctx context.Context, p *Program) (admin.Session, error) {
	l.Remote.profileLogin = nil
	own, word, err := l.OpenFactors(p, false)
	if err != nil {
		return admin.Session{}, err
	}
	in, err := l.requestSession(ctx, p, own, word)
	if err = errors.Join(err, own.Close()); err != nil {
		return in, err
	}
	path, err := l.Remote.TokenFile()
	if err == nil {
		err = os.MkdirAll(filepath.Dir(path), 0o700)
	}
	if err == nil {
		err = os.WriteFile(path, []byte(in.Token+"\n"), 0o600)
	}
	return in, err
}

// requestSession retries the whole login, because a challenge is valid only once and at one node.
func (l *Login) requestSession(ctx context.Context, p *Program, own PersonalKeys, word []byte) (admin.Session, error) {
	if own.Public() == nil {
		return admin.Session{}, UsageErrorf("%s contains no key: create one with gateway operators enroll", l.Key)
	}
	ctx, cancel := context.WithTimeout(ctx, AdminTimeout+leaderWait+signerTimeout)
	defer cancel()
	a, err := readResponse(l.Remote.tryNodes(ctx, func(at Remote) attempt { //nolint:bodyclose // ReadBody closes it
		a := at.tryCall(ctx, Call{Method: http.MethodPost, Path: challengesPath})
		if a.err != nil || a.response.StatusCode != http.StatusOK {
			return a
		}
		body, err := l.answerChallenge(ctx, p, own, word, a.response)
		if err != nil {
			return attempt{err: err}
		}
		if a = at.tryCall(ctx, Call{http.MethodPost, sessionsPath, "application/json", body}); own.token != nil {
			a.obstacle = nil // Each retry would ask for the PIN.
		}
		return a
	}))
	if err != nil {
		return admin.Session{}, err
	}
	if a.Code != http.StatusOK {
		return admin.Session{}, p.PrintRefusal(a.Status, a.Body)
	}
	return decodeAnswer[admin.Session](a.Body, nil)
}

func (l *Login) answerChallenge(
	ctx context.Context, p *Program, own PersonalKeys, word []byte, challenge *http.Response,
) ([]byte, error) {
	a, err := readResponse(challenge, nil)
	c, err := decodeAnswer[admin.Challenge](a.Body, err)
	if err != nil {
		return nil, err
	}
	in := admin.Login{Name: l.Name, Challenge: c.Challenge, Passphrase: string(word)}
	if in.Signature, err = own.Sign(ctx, operator.LoginMessage(c.Region, c.Node, l.Name, c.Challenge)); err != nil {
		return nil, err
	}
	if own.token != nil && c.ChecksCertificates {
		in.Certificate = own.token.certificate.Raw
	} else if own.token != nil {
		p.WarnUncheckedCertificate()
	}
	return json.Marshal(in)
}
