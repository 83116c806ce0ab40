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

// loginFactors are what an operator logs in with: a key in an encrypted file, and a passphrase.
type loginFactors struct {
	Name              string `help:"The operator's name."`
	Key               string `placeholder:"DIR" help:"Folder of the operator's key. Default: the name."`
	KeyPassphraseFile string `aliases:"key-passphrase" placeholder:"FILE" help:"Passphrase for --key. Default: a prompt."`
	PassphraseFile    string `placeholder:"FILE" help:"File with the different login passphrase. Default: a prompt."`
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
func (f loginFactors) openFactors(p *Program, enrolling bool) (*keyfile.Ring, []byte, error) {
	ring, wrap, err := f.openKey(p, enrolling)
	if err != nil {
		return nil, nil, err
	}
	word, err := p.askPassphrase(f.PassphraseFile, p.err.Text("Login passphrase / 登录口令"), enrolling)
	if err == nil && bytes.Equal(wrap, word) {
		err = usageErrorf("the key passphrase and the login passphrase must differ, so that one guess does " +
			"not reveal both")
	}
	if err != nil {
		return nil, nil, errors.Join(err, ring.Close())
	}
	return ring, word, nil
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
	failed error     // a wrong passphrase is sent only once, because five lock the operator out
}

func (r *remote) prepareLogin(p *Program, profile connection) {
	if profile.Name != "" && profile.Key != "" {
		r.profileLogin = &automaticLogin{p: p, factors: profile.factors(), session: profile.Session}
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
	if l.Key = cmp.Or(l.Key, l.Name); l.Name == "" {
		return usageErrorf("specify --name, or a profile that has a name and a key / 请指定 --name，或使用含 name 和 key 的连接配置")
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
	ring, word, err := l.openFactors(p, false)
	if err != nil {
		return admin.Session{}, err
	}
	in, err := l.answerChallenge(ctx, p, ring, word)
	if err = errors.Join(err, ring.Close()); err != nil {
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
