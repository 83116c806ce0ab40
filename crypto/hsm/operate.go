package hsm

// This file carries out the requests of sessions that have logged in.

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"gongji/crypto"
)

// doRequest carries out one request of a session with that role. Errors: errFrame for a malformed request, else the
// error whose status is sent.
func (s *Server) doRequest(ctx context.Context, role Role, request []byte) ([]byte, error) {
	d := &decoder{rest: request}
	op := operation(d.byte())
	if op < opPing || op > opLast {
		return nil, errFrame
	}
	if !role.mayAsk(op) {
		s.writeAudit(ctx, "hsm_access_refused", slog.String("role", role.String()), slog.Int("operation", int(op)))
		return nil, crypto.ErrAccess
	}
	do := s.readRequest(ctx, op, d)
	if !d.isComplete() {
		return nil, errFrame
	}
	return do()
}

// readRequest reads the arguments of an operation, and returns what carries it out.
func (s *Server) readRequest(ctx context.Context, op operation, d *decoder) func() ([]byte, error) {
	keys := s.m.Keys
	switch op {
	case opPing:
	case opVerify, opCopyOut, opCopyIn, opSample, opMatch:
		return s.readDeviceRequest(ctx, op, d)
	case opCurrent:
		use := crypto.Use(d.text())
		return func() ([]byte, error) { return asBytes(keys.Current(use)) }
	case opPublic:
		id := d.text()
		return func() ([]byte, error) { return keys.Public(id) }
	case opSign:
		id, message := d.text(), d.bytes()
		return func() ([]byte, error) { return keys.Sign(id, message) }
	case opUnwrap:
		id, wrapped := d.text(), d.bytes()
		return func() ([]byte, error) { return keys.Unwrap(id, wrapped) }
	case opMAC:
		id, parts := d.text(), d.parts()
		return func() ([]byte, error) {
			sum, err := keys.MAC(id, parts...)
			return sum[:], err
		}
	case opMACs:
		id, messages := d.text(), d.parts()
		return func() ([]byte, error) { return s.computeMACs(id, messages) }
	case opSeal:
		id, plain, additional := d.text(), d.bytes(), d.bytes()
		return func() ([]byte, error) { return keys.Seal(id, plain, additional) }
	case opOpen:
		id, sealed, additional := d.text(), d.bytes(), d.bytes()
		return func() ([]byte, error) { return keys.Open(id, sealed, additional) }
	case opIDs:
		use := crypto.Use(d.text())
		return func() ([]byte, error) { return s.listIDs(use) }
	case opGenerate:
		use := crypto.Use(d.text())
		return func() ([]byte, error) { return asBytes(s.generateKey(ctx, use)) }
	case opMonthly:
		at := d.number()
		return func() ([]byte, error) { return asBytes(s.monthlyKey(at)) }
	case opReload:
		return func() ([]byte, error) { return nil, keys.Reload() }
	case opDestroy:
		id, order := d.text(), crypto.Order{Who: d.text(), Reason: d.text()}
		return func() ([]byte, error) {
			err := keys.Destroy(id, order)
			s.writeAudit(ctx, "hsm_destroy", slog.String("key", id), slog.Bool("done", err == nil))
			return nil, err
		}
	}
	return s.answerPing
}

func asBytes(text string, err error) ([]byte, error) { return []byte(text), err }

func (s *Server) listIDs(use crypto.Use) ([]byte, error) {
	ids, err := s.m.Keys.IDs(use)
	var e encoder
	for _, id := range ids {
		e.appendText(id)
	}
	return e.b, err
}

func (s *Server) generateKey(ctx context.Context, use crypto.Use) (string, error) {
	if !s.mayGenerate() {
		return "", crypto.ErrFull
	}
	id, err := s.m.Keys.Generate(use)
	if errors.Is(err, crypto.ErrAway) || errors.Is(err, crypto.ErrFull) { // A node retries until the device has a key.
		s.uncountKey()
		return "", err
	}
	s.writeAudit(ctx, "hsm_generate", slog.String("key", id), slog.Bool("done", err == nil))
	return id, err
}

func (s *Server) monthlyKey(at int64) (string, error) {
	now := s.m.Now()
	if at < now.Add(-monthDistanceMax).Unix() || at > now.Add(monthDistanceMax).Unix() {
		return "", ErrMonth
	}
	return s.m.Keys.Monthly(time.Unix(at, 0))
}
