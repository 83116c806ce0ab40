package hsm

// This file is the client's side of a login.

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"fmt"
	"io"
	"time"

	"gongji/crypto"
)

// connect opens a session and logs in. Errors: crypto.ErrAway; crypto.ErrAccess with ErrPIN or ErrLocked.
//
// On a busy machine, deriving the PIN's keys can outlast the time for a login. They are kept, so a second try is quick.
func (p *pool) connect() (*link, error) {
	known := p.readProofs()
	l, err := p.dial()
	if errors.Is(err, crypto.ErrAway) && p.readProofs() != known {
		return p.dial()
	}
	return l, err
}

func (p *pool) readProofs() *proofs {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.proofs
}

func (p *pool) dial() (*link, error) {
	ctx, cancel := context.WithTimeout(context.Background(), dialWithin)
	defer cancel()
	c, err := p.options.Dial(ctx, "unix", p.options.Socket)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", crypto.ErrAway, err)
	}
	l := &link{c: c}
	if err = c.SetDeadline(time.Now().Add(loginWithin)); err == nil {
		err = p.login(l)
	}
	if err != nil {
		_ = c.Close()
		return nil, err
	}
	return l, nil
}

func loginError(err error) error { return fmt.Errorf("%w: login: %w", crypto.ErrAway, err) }

// readHello takes the module's greeting and returns its nonce.
func readHello(r io.Reader) ([]byte, error) {
	frame, err := readFrame(r, loginMax, func() error { return nil })
	if err != nil {
		return nil, loginError(err)
	}
	if refused := errorOf(status(frame[0])); refused != nil {
		return nil, fmt.Errorf("%w: %w", crypto.ErrAway, refused)
	}
	nonce, ok := bytes.CutPrefix(frame[1:], []byte(magic))
	if !ok || len(nonce) != nonceSize {
		return nil, loginError(errFrame)
	}
	return nonce, nil
}

// login proves the PIN, and has the module prove that it knows it too.
func (p *pool) login(l *link) error {
	server, err := readHello(l.c)
	if err != nil {
		return err
	}
	client := make([]byte, nonceSize)
	_, _ = rand.Read(client) // which never fails
	salt, err := l.exchangeLoginFrame(append([]byte{byte(p.role)}, client...), saltSize)
	if err != nil {
		return err
	}
	keys, err := p.proofsFor(salt)
	if err != nil {
		return err
	}
	login := loginMessage(p.role, server, client, salt)
	stored := p.options.Suite.Sum(keys.client[:])
	proof := p.options.Suite.MAC(stored[:], login)
	subtle.XORBytes(proof[:], proof[:], keys.client[:])
	own, err := l.exchangeLoginFrame(proof[:], proofSize)
	if err != nil {
		return err
	}
	want := p.options.Suite.MAC(keys.server[:], login)
	if subtle.ConstantTimeCompare(own, want[:]) != 1 {
		return fmt.Errorf("%w: %w: the process on the socket is not the expected key module", crypto.ErrAccess, ErrPIN)
	}
	return nil
}

// exchangeLoginFrame sends a frame of the login and takes an answer of exactly that size.
func (l *link) exchangeLoginFrame(body []byte, size int) ([]byte, error) {
	answer, err := l.exchangeFrame(body, loginMax)
	if err != nil {
		return nil, loginError(err)
	}
	if refused := errorOf(status(answer[0])); refused != nil {
		return nil, fmt.Errorf("%w: %w", crypto.ErrAccess, refused)
	}
	if len(answer) != 1+size {
		return nil, loginError(errFrame)
	}
	return answer[1:], nil
}

// proofsFor derives the keys of the PIN, once for each salt.
func (p *pool) proofsFor(salt []byte) (*proofs, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return nil, fmt.Errorf("%w: closed", crypto.ErrAway)
	}
	if p.proofs == nil || !bytes.Equal(p.salt, salt) { // a salt is no secret
		if read := p.options.ReadPIN[p.role]; read != nil {
			clear(p.pin)
			p.pin = bytes.Clone(read())
		}
		p.salt, p.proofs = bytes.Clone(salt), deriveProofs(p.options.Suite, p.pin, salt)
	}
	return p.proofs, nil
}
