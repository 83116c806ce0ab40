package cli

// This file has the errors of commands, and maps them to exit statuses.

import (
	"errors"

	"gongji/gateway/usage"
	"gongji/internal/bilingual"
)

// Exit statuses of the program. Scripts rely on them.
const (
	StatusGood     = 0
	StatusRefused  = 1 // a check failed, the request was rejected, or the command could not be carried out
	StatusUsage    = 2 // the command line is invalid
	StatusDoubtful = 3 // success with a warning: a key was revoked, a part is missing, or work is overdue
	StatusUnjudged = 4 // undecided: none of the given directories has the key of a signature
	StatusPending  = 5 // a second person must approve; only with EnvPending, because older scripts expect StatusRefused
)

// ErrUsage: the command line is invalid. The text of the error says why.
var ErrUsage = Errorf("the command line is invalid")

// ErrRefused: a check failed, or the region rejected the request. The reasons are in the text or have been printed.
var ErrRefused = Errorf("the command failed for the reasons shown above")

// ErrWaits: the act was stored and waits for a second person.
var ErrWaits = Errorf("the operation has not run yet: a second person must approve it / 操作尚未执行，须由第二人复核")

// Errors of the checks of evidence.
var (
	// ErrDoubtful: everything verifies, but a doubt remains, such as a later revocation or a missing archive.
	ErrDoubtful = Errorf("the evidence is valid, but has the doubts shown above")
	// ErrUnjudged: nothing is known to be wrong, but none of the given directories has the key of a signature.
	ErrUnjudged = Errorf("cannot verify the evidence with these directories: pass every directory version with " +
		"--directory")
)

// EnvPending selects StatusPending if it is not empty.
const EnvPending = "GONGJI_EXIT_PENDING"

var errPending = errors.New(EnvPending)

// Status is the exit status for a command's error.
func Status(err error) int {
	switch {
	case err == nil:
		return StatusGood
	case errors.Is(err, errPending):
		return StatusPending
	case errors.Is(err, ErrUsage):
		return StatusUsage
	case errors.Is(err, ErrDoubtful):
		return StatusDoubtful
	case errors.Is(err, ErrUnjudged):
		return StatusUnjudged
	}
	return StatusRefused
}

// statusError gives an error an exit status without changing its text.
type statusError struct {
	status error // ErrUsage, ErrRefused, ErrDoubtful, ErrUnjudged or errPending
	cause  error
}

func (e statusError) Error() string { return e.cause.Error() }

func (e statusError) Unwrap() []error { return []error{e.status, e.cause} }

// TranslateWith implements usage.Translatable.
func (e statusError) TranslateWith(t usage.Translator) string { return t.Translate(e.cause).Error() }

// WithStatus returns an error that has the text of cause, and is also status, such as ErrRefused.
func WithStatus(status, cause error) error { return statusError{status, cause} }

// DoubtErrorf formats an error that is ErrDoubtful.
func DoubtErrorf(format string, args ...any) error {
	return statusError{ErrDoubtful, Errorf(format, args...)}
}

// UsageErrorf formats an error that is ErrUsage.
func UsageErrorf(format string, args ...any) error {
	return statusError{ErrUsage, Errorf(format, args...)}
}

// RefusedErrorf formats an error that is ErrRefused.
func RefusedErrorf(format string, args ...any) error {
	return statusError{ErrRefused, Errorf(format, args...)}
}

// RefuseWith returns ErrRefused with a text in both languages, which bilingual.Errorf formats.
func RefuseWith(en, zh string, args ...any) error {
	return statusError{ErrRefused, bilingual.Errorf(en, zh, args...)}
}
