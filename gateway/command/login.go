package command

// This file logs an operator in, with gateway login or automatically with a profile.

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"time"

	"gongji/crypto"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/support/textfile"
)

// loginFactors are what an operator logs in with: a key in an encrypted file or in a token, and a passphrase.
type loginFactors struct {
	Name              string `help:"The operator's name."`
	Key               string `placeholder:"DIR" help:"Folder of the operator's key. Default: the name."`
	KeyPassphraseFile string `aliases:"key-passphrase" placeholder:"FILE" help:"Passphrase for --key. Default: a prompt."`
	PassphraseFile    string `placeholder:"FILE" help:"File with the different login passphrase. Default: a prompt."`
	Certificate       string `placeholder:"FILE" help:"Signing certificate of a token (UKey), instead of a key."`
	Signer            string `placeholder:"COMMAND" help:"Shell command that signs its input with the token."`
}

// chooseFolder sets the default key folder. With a token, a folder has only an officer's recovery key.
func (f loginFactors) chooseFolder(needsRecovery bool) (loginFactors, error) {
	if !f.usesToken() || needsRecovery {
		f.Key = cmp.Or(f.Key, f.Name)
	} else if f.Key+f.KeyPassphraseFile != "" {
		return f, usageErrorf("the token replaces the key folder: omit --key and --key-passphrase-file / " +
			"UKey 已代替密钥目录：请去掉 --key 和 --key-passphrase-file")
	}
	return f, nil
}

// personalKeys are an operator's opened keys. The token signs if there is one.
type personalKeys struct {
	token *tokenSigner
	ring  *keyfile.Ring // nil without a folder
	wrap  []byte        // the folder's passphrase
}

func (f loginFactors) openKeys(p *Program, enrolling bool) (personalKeys, error) {
	var k personalKeys
	var err error
	if f.usesToken() {
		k.token, err = f.openToken(p)
	}
	if err == nil && f.Key != "" {
		k.ring, k.wrap, err = f.openKey(p, enrolling)
	}
	return k, err
}

func (k personalKeys) close() error {
	if k.ring == nil {
		return nil
	}
	return k.ring.Close()
}

// public returns the key that signs, or nil if there is none.
func (k personalKeys) public() crypto.Public {
	if k.token != nil {
		return k.token.certificate.Public
	}
	id, _ := k.ring.Current(crypto.UseSign)
	public, _ := k.ring.Public(id)
	return public
}

func (k personalKeys) sign(ctx context.Context, message []byte) ([]byte, error) {
	if k.token != nil {
		return k.token.sign(ctx, message)
	}
	id, err := k.ring.Current(crypto.UseSign)
	if err != nil {
		return nil, err
	}
	return k.ring.Sign(id, message)
}

// openKey opens the key folder, and also returns its passphrase. With enrolling, the folder may be new.
func (f loginFactors) openKey(p *Program, enrolling bool) (*keyfile.Ring, []byte, error) {
	if !enrolling && isMissing(f.Key) {
		return nil, nil, usageErrorf("%s contains no key: create one with gateway operators enroll", f.Key)
	}
	wrap, err := p.askPassphrase(f.KeyPassphraseFile, p.err.Text("Passphrase of the key / 密钥口令"), isMissing(f.Key))
	if err != nil {
		return nil, nil, err
	}
	kek, err := keyfile.PassphraseKEK(wrap, keyfile.DefaultCost())
	if err != nil {
		return nil, nil, usageErrorf("%s: %w", cmp.Or(f.KeyPassphraseFile, f.Key), err)
	}
	ring, err := keyfile.Open(f.Key, kek, emm.New())
	if errors.Is(err, keyfile.ErrKEK) {
		err = errorf("failed to decrypt the key in %s: check --key-passphrase-file / "+
			"无法解密密钥，请核对 --key-passphrase-file (%w)", f.Key, err)
		if f.KeyPassphraseFile == "" {
			err = refuseWrongPassphrase(f.Key)
		}
	}
	return ring, wrap, err
}

func refuseWrongPassphrase(folder string) error {
	return refuseWith("the passphrase does not open the key in %s: repeat the command, and type it again",
		"该口令无法打开 %s 中的密钥：请重新执行命令，并再次输入", folder)
}

// openFactors opens the key and reads the passphrase of the login.
func (f loginFactors) openFactors(p *Program, enrolling bool) (personalKeys, []byte, error) {
	own, err := f.openKeys(p, enrolling)
	if err != nil {
		return own, nil, err
	}
	word, err := p.askPassphrase(f.PassphraseFile, p.err.Text("Login passphrase / 登录口令"), enrolling)
	if err == nil && own.ring != nil && bytes.Equal(own.wrap, word) {
		err = usageErrorf("the key passphrase and the login passphrase must differ, so that one guess does " +
			"not reveal both")
	}
	if err != nil {
		return own, nil, errors.Join(err, own.close())
	}
	return own, word, nil
}

// askPassphrase reads a file, or else prompts. A fresh passphrase is typed twice.
func (p *Program) askPassphrase(path, label string, fresh bool) ([]byte, error) {
	if path != "" {
		return readPassphrase(path)
	}
	return p.readSecret("", label, fresh)
}

// readPassphrase reads a file that only its owner may read.
func readPassphrase(path string) ([]byte, error) {
	text, err := textfile.ReadPrivate(path, operator.PassphraseMax+2) // with a line end
	if err != nil {
		return nil, usageErrorf("%w", err)
	}
	return bytes.TrimRight(text, "\r\n"), nil
}

// automaticLogin logs in for a command whose profile has the factors.
type automaticLogin struct {
	p       *Program
	factors loginFactors
	session string // the profile's file; any other may be another person's

	mu     sync.Mutex
	at     time.Time // of the last login
	failed error     // a wrong passphrase or PIN is tried only once, because a few lock the operator out
}

func (r *remote) prepareLogin(p *Program, profile connection) {
	f := profile.factors()
	if f.usesToken() { // A login does not need the recovery key.
		f.Key, f.KeyPassphraseFile = "", ""
	}
	if f.Name != "" && (f.Key != "" || f.usesToken()) {
		r.profileLogin = &automaticLogin{p: p, factors: f, session: profile.Session}
	}
}

func (r remote) logsInAutomatically() bool {
	return r.profileLogin != nil && r.profileLogin.session == r.Session
}

// run logs in, unless a concurrent call has just done so.
func (a *automaticLogin) run(ctx context.Context, r remote) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.failed == nil && time.Since(a.at) > time.Minute {
		l := login{remote: r, loginFactors: a.factors}
		l.reason = ""
		if _, err := l.openSession(ctx, a.p); err != nil {
			a.failed = statusError{ErrUsage, err} // callers do not retry after ErrUsage
		}
		a.at = time.Now()
	}
	return a.failed
}

type login struct {
	remote
	loginFactors
}

// Run logs in with the flags, or with the profile's factors.
func (l *login) Run(ctx context.Context, p *Program) error {
	if l.loginFactors == (loginFactors{}) && l.profileLogin != nil {
		l.loginFactors = l.profileLogin.factors
	}
	if l.Name == "" {
		return usageErrorf("specify --name, or a profile that has a name and a key / 请指定 --name，或使用含 name 和 key 的连接配置")
	}
	var err error
	if l.loginFactors, err = l.chooseFolder(false); err != nil {
		return err
	}
	in, err := l.openSession(ctx, p)
	if err != nil {
		return err
	}
	return p.print("%s, %s: logged in. The session expires after 15 minutes without use, or after 8 hours.\n",
		in.Operator, in.Role)
}

// openSession signs the node's challenge, and keeps the token of the session.
func (l *login) openSession(ctx context.Context, p *Program) (admin.Session, error) {
	l.profileLogin = nil
	own, word, err := l.openFactors(p, false)
	if err != nil {
		return admin.Session{}, err
	}
	in, err := l.answerChallenge(ctx, p, own, word)
	if err = errors.Join(err, own.close()); err != nil {
		return in, err
	}
	path, err := l.tokenFile()
	if err == nil {
		err = os.MkdirAll(filepath.Dir(path), 0o700)
	}
	if err == nil {
		err = os.WriteFile(path, []byte(in.Token+"\n"), 0o600)
	}
	return in, err
}

func (l *login) answerChallenge(
	ctx context.Context, p *Program, own personalKeys, word []byte,
) (admin.Session, error) {
	c, err := fetchAnswer[admin.Challenge](ctx, p, l.remote, http.MethodPost, "/admin/v1/challenges", nil)
	if err != nil {
		return admin.Session{}, err
	}
	if own.public() == nil {
		return admin.Session{}, usageErrorf("%s contains no key: create one with gateway operators enroll", l.Key)
	}
	in := admin.Login{Name: l.Name, Challenge: c.Challenge, Passphrase: string(word)}
	if in.Signature, err = own.sign(ctx, operator.LoginMessage(c.Region, c.Node, l.Name, c.Challenge)); err != nil {
		return admin.Session{}, err
	}
	if own.token != nil && c.ChecksCertificates {
		in.Certificate = own.token.certificate.Raw
	} else if own.token != nil {
		p.warnUnchecked()
	}
	return fetchAnswer[admin.Session](ctx, p, l.remote, http.MethodPost, "/admin/v1/sessions", in)
}
