// Package hsm implements a key module: a separate process that stores a region's keys. Programs use it through
// crypto.KeyKeeper. They name a key by its ID and receive the result of the operation, never the key. The module takes
// the place of a hardware security module and uses the same concepts (GM/T 0018). A program opens a device, opens a
// session on it, and logs in with a PIN. All later operations refer to keys by ID.
//
// A module is a Server that wraps any crypto.KeyKeeper and listens on a Unix domain socket. Client connects to it.
// RoleUser may use the keys. Only RoleOfficer, which has a different PIN, may destroy a key, and that role cannot use
// keys.
//
//	frame     = length 4 | body            length of the body, at most FrameMax
//	hello     = status 1 | "GJHSM-1\n" | server nonce 32
//	login     = role 1 | client nonce 32   response: status 1 | salt 16
//	proof     = client proof 32            response: status 1 | server proof 32
//	request   = operation 1 | arguments    response: status 1 | result, or the cause of a failure
//
// The PIN is never sent. Both sides prove that they know it, using the exchange of RFC 5802 with SM3 and Argon2id. A
// process that impersonates the module therefore does not receive the PIN, and the data that the module stores is not
// enough to open a session.
package hsm

import (
	"errors"
	"time"

	"gongji/crypto"
)

// Bounds.
const (
	// FrameMax bounds a request or an answer, in bytes: the largest content that anybody signs at once.
	FrameMax = 1 << 20
	// SessionsMax is how many sessions a module has open; those that are not logged in count too.
	SessionsMax = 64
	// loginMax bounds a frame before the PIN is proven, in bytes.
	loginMax = 128
	// partsMax is of how many parts the content of one MAC may be.
	partsMax = 64
	// generateMax bounds the keys that sessions make within generateWithin: a faulty process must not fill the ring, which
	// has to last for decades.
	generateMax    = 32
	generateWithin = time.Hour
	// monthDistanceMax is how far from now the month of a data key may be.
	monthDistanceMax = 62 * 24 * time.Hour
)

// How long each side waits.
const (
	loginWithin   = 5 * time.Second  // a session that has not proven its PIN by then is closed
	frameWithin   = 10 * time.Second // the rest of a frame, once it has begun
	sessionIdle   = 5 * time.Minute  // a session that asks nothing is closed
	clientIdle    = 4 * time.Minute  // the client lets its sessions go before
	requestWithin = 10 * time.Second // an answer; signing takes a fraction of a millisecond
	dialWithin    = time.Second
	backoffMin    = 50 * time.Millisecond // pause after a failed connection; doubled after each further one
	backoffMax    = 2 * time.Second
	pinBackoff    = time.Minute // after a refused PIN: five refusals lock it
)

// Role is what a PIN gives the right to.
type Role byte

// The roles; never reused.
const (
	RoleUser    Role = 1 // works with keys, and has new ones made
	RoleOfficer Role = 2 // destroys keys
)

// String is the role's name.
func (r Role) String() string {
	switch r {
	case RoleUser:
		return "user"
	case RoleOfficer:
		return "officer"
	}
	return "unknown"
}

// Errors beside those of package crypto.
var (
	// ErrPIN: the module refused the PIN, or is not the one that knows it.
	ErrPIN = errors.New("hsm: the PIN was rejected")
	// ErrLocked: too many wrong PINs; the role is locked for some time.
	ErrLocked = errors.New("hsm: locked after too many wrong PINs")
	// ErrBusy: the module has SessionsMax sessions.
	ErrBusy = errors.New("hsm: the key module has reached its session limit")
	// ErrMonth: a data key of a month far from now.
	ErrMonth = errors.New("hsm: the month is too far from the current date")
	// ErrRequest: the module could not read the request, or failed at it.
	ErrRequest = errors.New("hsm: the key module failed to process the request")
)

const (
	magic     = "GJHSM-1\n"
	nonceSize = 32
	saltSize  = 16
	proofSize = crypto.HashSize
)

// operation is what a request asks for.
type operation byte

// The operations; never reused.
const (
	opPing operation = iota + 1
	opCurrent
	opPublic
	opSign
	opUnwrap
	opMAC
	opSeal
	opOpen
	opIDs
	opGenerate
	opMonthly
	opReload
	opDestroy
	opVerify
	opCopyOut
	opCopyIn
	opMACs
	opSample
	opMatch

	opLast = opMatch
)

// mayAsk reports whether the role may ask for it.
func (r Role) mayAsk(op operation) bool {
	switch op {
	case opPing, opIDs:
		return r == RoleUser || r == RoleOfficer
	case opCurrent, opPublic, opSign, opUnwrap, opMAC, opSeal, opOpen, opGenerate, opMonthly, opReload,
		opVerify, opCopyOut, opCopyIn, opMACs, opSample, opMatch:
		return r == RoleUser
	case opDestroy:
		return r == RoleOfficer
	}
	return false
}

// status is how an answer begins.
type status byte

// The statuses; never reused.
const (
	statusOK status = iota
	statusNoKey
	statusOpen
	statusSignature
	statusKey
	statusUse
	statusFull
	statusDestroyed
	statusOrder
	statusAccess
	statusMalformed
	statusFailed
	statusLocked
	statusBusy
	statusPIN
	statusMonth
	statusAway
)

// outcomes pairs statuses with errors, on both sides.
var outcomes = []struct {
	status status
	err    error
}{
	{statusAway, crypto.ErrAway},
	{statusNoKey, crypto.ErrNoKey},
	{statusOpen, crypto.ErrOpen},
	{statusSignature, crypto.ErrSignature},
	{statusKey, crypto.ErrKey},
	{statusUse, crypto.ErrUse},
	{statusFull, crypto.ErrFull},
	{statusDestroyed, crypto.ErrDestroyed},
	{statusOrder, crypto.ErrOrder},
	{statusAccess, crypto.ErrAccess},
	{statusMonth, ErrMonth},
	{statusLocked, ErrLocked},
	{statusBusy, ErrBusy},
	{statusPIN, ErrPIN},
	{statusMalformed, ErrRequest},
	{statusFailed, ErrRequest},
}

// statusOf is the status that is sent for an error.
func statusOf(err error) status {
	if err == nil {
		return statusOK
	}
	for _, o := range outcomes {
		if errors.Is(err, o.err) && o.err != ErrRequest { //nolint:errorlint // the table's own value
			return o.status
		}
	}
	return statusFailed
}

// errorOf is what a status means.
func errorOf(s status) error {
	if s == statusOK {
		return nil
	}
	for _, o := range outcomes {
		if o.status == s {
			return o.err
		}
	}
	return ErrRequest
}
