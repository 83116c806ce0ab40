package command

// This file maps errors to exit statuses.

import "errors"

// Exit statuses of the program. Scripts rely on them.
const (
	StatusGood     = 0
	StatusRefused  = 1 // not good, refused, or it could not be done
	StatusUsage    = 2 // the command line cannot be understood
	StatusDoubtful = 3 // good, with a doubt that is printed: a key was revoked, a part is missing, work is overdue
	StatusUnjudged = 4 // cannot be decided: no given directory has the key of a signature
)

// Status is the exit status for what Run returned.
func Status(err error) int {
	switch {
	case err == nil:
		return StatusGood
	case errors.Is(err, ErrUsage):
		return StatusUsage
	case errors.Is(err, ErrDoubtful):
		return StatusDoubtful
	case errors.Is(err, ErrUnjudged):
		return StatusUnjudged
	}
	return StatusRefused
}
