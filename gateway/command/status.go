package command

// This file has the errors of Program.Run and their exit statuses.

import "gongji/gateway/command/internal/cli"

// Errors of Program.Run.
var (
	// ErrUsage: the command line is invalid. The text of the error says why.
	ErrUsage = cli.ErrUsage
	// ErrRefused: a check failed, or the region rejected the request. The reasons are in the text or have been printed.
	ErrRefused = cli.ErrRefused
	// ErrWaits: the act was stored and waits for a second person.
	ErrWaits = cli.ErrWaits
	// ErrDoubtful: everything verifies, but a key that signed was revoked afterwards, or an archive was missing when the
	// bundle was made.
	ErrDoubtful = cli.ErrDoubtful
	// ErrUnjudged: nothing is known to be wrong, but none of the given directories has the key of a signature.
	ErrUnjudged = cli.ErrUnjudged
)

// Exit statuses of the program. Scripts rely on them.
const (
	StatusGood     = cli.StatusGood     // 0
	StatusRefused  = cli.StatusRefused  // 1: a check failed, the request was rejected, or the command failed
	StatusUsage    = cli.StatusUsage    // 2: the command line is invalid
	StatusDoubtful = cli.StatusDoubtful // 3: success with a warning, such as a revoked key or overdue work
	StatusUnjudged = cli.StatusUnjudged // 4: none of the given directories has the key of a signature
	StatusPending  = cli.StatusPending  // 5: a second person must approve; only with GONGJI_EXIT_PENDING
)

// Status is the exit status for what Run returned.
func Status(err error) int { return cli.Status(err) }
