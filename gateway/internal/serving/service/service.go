// Package service executes API calls on the leader, after package api has validated the request. It checks the
// request against this region's state, queries the beneficiary's region, writes the command to the log, and builds
// the response from the state.
//
// The log decides every race between two requests. The service rejects a request earlier in only two cases: the log
// would also reject it, or the response of the beneficiary's region requires it. In both cases, nothing is written
// and no payment is created.
package service

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"log/slog"
	"sync/atomic"
	"time"

	"gongji/consensus"
	"gongji/crypto"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/cluster/directorywatch"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/fsm/vault"
	"gongji/gateway/internal/serving/admission"
	"gongji/gateway/internal/serving/api"
	"gongji/gateway/internal/serving/exchange"
)

// How long requests wait.
const (
	holdsWait  = 10 * time.Second // POST /v1/payments waits for the holds so long
	noticeWait = 3 * time.Second  // a new or changed grant waits so long until the beneficiary's home knows it
)

// Deps are what the service needs.
type Deps struct {
	Self     federation.Region
	Log      consensus.Log
	Ledger   *ledger.Ledger
	Exchange *exchange.Exchange
	Vault    *vault.Vault
	Now      func() time.Time
	// Audit writes an event to the audit log; no event names a person.
	Audit func(event string, attrs ...slog.Attr)
	// NotReady gives the reasons why this node is not ready, beside those of log and rules.
	NotReady func() []string
	// Warnings are what operators should know though this node is ready, beside the directory's age. Nil: there are none.
	Warnings func() []string
}

// Service answers the calls of the API (package api) on a node.
type Service struct {
	Deps

	gate admission.Gate
	seed maphash.Seed // of the digests by which the gate tells persons apart

	billsKnownIn atomic.Uint64 // the generation in which checkBillsKnown has nothing left to find
}

var _ api.Service = (*Service)(nil)

// New checks Deps and makes the service.
func New(d Deps) (*Service, error) {
	if d.Log == nil || d.Ledger == nil || d.Exchange == nil || d.Vault == nil || d.Now == nil || d.Audit == nil ||
		d.NotReady == nil {
		return nil, errors.New("service: a required field of Deps is missing")
	}
	return &Service{Deps: d, seed: maphash.MakeSeed()}, nil
}

// newRefusal makes an error with a code, from this region.
func (s *Service) newRefusal(code code.Code) *api.Error {
	return &api.Error{Code: code, Origin: string(s.Self), Outcome: client.OutcomeNone}
}

// newExplainedRefusal is newRefusal with a detail in both languages.
func (s *Service) newExplainedRefusal(code code.Code, detail, detailZH string) *api.Error {
	e := s.newRefusal(code)
	e.Detail, e.DetailZH = detail, detailZH
	return e
}

// outcomeError makes an error of the Outcome with which the log refused a command.
func (s *Service) outcomeError(o state.Outcome) error {
	e := s.newRefusal(o.Code)
	e.Field, e.Detail, e.DetailZH = o.Field, o.Detail, o.DetailZH
	return e
}

// queryError is the error of a query to a region that was not answered. A query has no effect.
func (s *Service) queryError(err error, region federation.Region) error {
	if _, ok := code.AsRefusal(err); ok {
		return err
	}
	if errors.Is(err, crypto.ErrAway) {
		return api.NewKeyOutage()
	}
	if errors.Is(err, exchange.ErrNotLeading) {
		return consensus.ErrNoLeader
	}
	if ended := s.checkOwnKeys(); ended != nil && (region != s.Self || errors.Is(err, federation.ErrNoKey)) {
		return ended
	}
	if errors.Is(err, exchange.ErrUnreachable) {
		e := s.newRefusal(code.RegionUnreachable)
		e.Region = string(region)
		return e
	}
	e := s.newRefusal(code.CoreUnavailable)
	e.Origin = string(region)
	return e
}

// checkOwnKeys returns an error that names this region's key if it has ended without a successor.
func (s *Service) checkOwnKeys() error {
	id := s.Ledger.InForce().FindEndedKey(s.Now(), federation.UseSign, federation.UseSeal)
	if id == "" {
		return nil
	}
	return s.newExplainedRefusal(code.RegionUnreachable,
		"This region's key "+id+" has expired or was revoked. Requests that involve other regions fail "+
			"until the directory lists a new key.",
		"本统筹区的密钥 "+id+" 已过期或被吊销，成员目录列入新密钥前无法办理跨区业务。")
}

// propose puts a command into the log.
func (s *Service) propose(ctx context.Context, c state.Command) (state.Outcome, error) {
	o, err := s.Vault.Propose(ctx, s.Log, c)
	if err != nil {
		return state.Outcome{}, err
	}
	if o.Code != "" {
		return o, s.outcomeError(o)
	}
	return o, nil
}

// readState reads the replicated state as the leader has it.
func (s *Service) readState(ctx context.Context, see func(v ledger.View) error) error {
	return s.Log.Read(ctx, func(r consensus.Reader) error { return s.Ledger.ReadWithArchives(r, see) })
}

// read returns what find finds in the replicated state as the leader has it.
func read[T any](ctx context.Context, s *Service, find func(v ledger.View) (T, error)) (T, error) {
	return leader.ReadState(ctx, s.Log, s.Ledger, find)
}

// readByID is read for what a method of the view finds under an ID.
func readByID[T any](ctx context.Context, s *Service, find func(ledger.View, string) (T, error), id string) (T, error) {
	return read(ctx, s, func(v ledger.View) (T, error) { return find(v, id) })
}

// orNotFound is a record that was found; without one the error is not_found.
func orNotFound[T any](found *T, err error) (*T, error) {
	if err == nil && found == nil {
		err = &api.Error{Code: code.NotFound}
	}
	return found, err
}

// FindRequest finds what a request ID was used for. The record comes with an error if the ID has other content or is
// closed.
func (s *Service) FindRequest(ctx context.Context, key ledger.Request) (*ledger.RequestRecord, error) {
	rec, err := read(ctx, s, func(v ledger.View) (*ledger.RequestRecord, error) { return v.Request(key.Platform, key.ID) })
	if err != nil || rec == nil {
		return nil, err
	}
	if rejection := rec.CheckReuse(&key); rejection != "" {
		return rec, s.newRefusal(rejection)
	}
	return rec, nil
}

// HasRequest reports whether this node's own state, which may be behind, has a request id or cannot tell.
func (s *Service) HasRequest(key ledger.Request) bool {
	rec, err := leader.ReadOwnState(s.Log, s.Ledger, func(v ledger.View) (*ledger.RequestRecord, error) {
		return v.Request(key.Platform, key.ID)
	})
	return err != nil || rec != nil
}

// Member tells whether the directory knows the region.
func (s *Service) Member(region string) bool {
	if region == string(s.Self) {
		return true
	}
	dir := s.Ledger.InForce().Directory
	if dir == nil {
		return false
	}
	_, ok := dir.Member(federation.Region(region))
	return ok
}

// today is the present day in Beijing.
func (s *Service) today() date.Date { return date.Of(s.Now()) }

// Ready returns the reasons why this node is not ready, and warnings for its operators. An expired directory is only a
// warning, since captures, releases and refunds go on.
func (s *Service) Ready() ([]string, []string) {
	var reasons []string
	if !leader.IsKnown(s.Log) {
		reasons = append(reasons, "no leader")
	}
	in := s.Ledger.InForce()
	if _, err := in.Rules.At(s.today()); err != nil {
		reasons = append(reasons, "no rules in force")
	}
	if in.Directory == nil {
		reasons = append(reasons, "no directory")
	}
	warnings := directorywatch.Warnings(in, s.Now())
	if s.Warnings != nil {
		warnings = append(warnings, s.Warnings()...)
	}
	return append(reasons, s.NotReady()...), warnings
}

// SpendNonce writes the nonce of a request to the log, for requests without a command that would carry it.
func (s *Service) SpendNonce(ctx context.Context, auth access.RequestAuth) error {
	auth.Request = nil
	_, err := s.propose(ctx, &access.SpendNonce{Auth: auth})
	return err
}

// maskPerson is a person as answers show one.
func maskPerson(p person.Person) client.MaskedPerson {
	return client.MaskedPerson{IDNumber: p.Number.Mask(), Name: p.Name.Mask(), Region: p.Region}
}

// currentRules are those in force today.
func (s *Service) currentRules() (*policy.Rules, error) {
	r, err := s.Ledger.InForce().Rules.At(s.today())
	if err != nil {
		return nil, fmt.Errorf("%w: no rules in force yet", consensus.ErrNoLeader)
	}
	return r, nil
}
