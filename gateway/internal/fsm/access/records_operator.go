package access

// This file has the records of operators, sessions and acts of two persons, with their bounds.

import (
	"time"

	"gongji/gateway/internal/domain/operator"
)

// Bounds and times of operators and their sessions (GB/T 22239-2019, identity and login).
const (
	OperatorsMax       = 256
	SessionsMax        = 4 // of one operator; one more ends the oldest
	FailuresMax        = 5 // wrong passphrases with the right key
	LockDuration       = 30 * time.Minute
	SessionIdle        = 15 * time.Minute
	SessionLifetime    = 8 * time.Hour
	sessionUpdateEvery = time.Minute // a session's use is written at most that often

	ActsMax       = 64        // that wait for a second person
	ActBodyMax    = 512 << 10 // bytes
	ActTimeout    = 24 * time.Hour
	actRetention  = 183 * 24 * time.Hour // with its result; the audit log keeps its lines longer
	actsStoredMax = 4096                 // past it nobody proposes until old ones are gone
	resultMax     = 4 << 10              // bytes of an act's result
)

// OperatorState says whether an operator may log in.
type OperatorState string

// The states. A removed operator's name is never given again.
const (
	OperatorActive  OperatorState = "active"
	OperatorLocked  OperatorState = "locked"
	OperatorRemoved OperatorState = "removed"
)

// OperatorRecord is an operator.
type OperatorRecord struct {
	Registration operator.Registration
	Role         operator.Role
	State        OperatorState
	Failures     int       // wrong passphrases in a row
	LockedUntil  time.Time // by failures
	Sessions     []string  // digests of their tokens, the oldest first
	Changed      time.Time // of registration, role or state
	By           string
}

// SessionRecord is a session. Its key is the digest of the token: nobody reads a token out of the state.
type SessionRecord struct {
	Name  string
	Begun time.Time
	Seen  time.Time // to the minute
	Ends  time.Time
}

// IsValid reports whether a session is still valid.
func (s *SessionRecord) IsValid(now time.Time) bool {
	return now.Before(s.Ends) && now.Sub(s.Seen) < SessionIdle
}

// NeedsUpdate reports whether the session's last use is to be written again.
func (s *SessionRecord) NeedsUpdate(now time.Time) bool { return now.Sub(s.Seen) >= sessionUpdateEvery }

// ActState says how far an act of two persons is.
type ActState string

// The states. An act stays approved only where a node of an older version stopped before it reported the result.
const (
	ActPending  ActState = "pending"
	ActApproved ActState = "approved"
	ActDone     ActState = "done"
	ActRejected ActState = "rejected"
	ActExpired  ActState = "expired"
)

// ActRecord is an act of two persons.
type ActRecord struct {
	ID       string
	Act      operator.Act
	Digest   [32]byte
	Needs    operator.Duty
	State    ActState
	By       string
	Second   string
	Proposed time.Time
	Due      time.Time // it expires; later, it is forgotten
	Decided  time.Time
	// Status and Result are the answer to the call, where an older version made it.
	Status int
	Result string
	Change *ActChange `record:"rare"` // nil: an older version stored the request alone
}
