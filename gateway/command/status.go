package command

// This file maps errors to exit statuses.

import (
	"errors"

	"gongji/gateway/usage"
)

// Exit statuses of the program. Scripts rely on them.
const (
	StatusGood     = 0
	StatusRefused  = 1 // a check failed, the request was rejected, or the command could not be carried out
	StatusUsage    = 2 // the command line is invalid
	StatusDoubtful = 3 // success with a warning: a key was revoked, a part is missing, or work is overdue
	StatusUnjudged = 4 // undecided: none of the given directories has the key of a signature
	StatusPending  = 5 // a second person must approve; only with envPending, because older scripts expect StatusRefused
)

// envPending selects StatusPending if it is not empty.
const envPending = "GONGJI_EXIT_PENDING"

var errPending = errors.New(envPending)

// Status is the exit status for what Run returned.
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

// doubtErrorf formats an error that is ErrDoubtful.
func doubtErrorf(format string, args ...any) error {
	return statusError{ErrDoubtful, errorf(format, args...)}
}

// usageErrorf formats an error that is ErrUsage.
func usageErrorf(format string, args ...any) error {
	return statusError{ErrUsage, errorf(format, args...)}
}

// refusedErrorf formats an error that is ErrRefused.
func refusedErrorf(format string, args ...any) error {
	return statusError{ErrRefused, errorf(format, args...)}
}
