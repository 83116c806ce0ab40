// Package daemon adds a function that earlier revisions lack.
package daemon

// The benchmark adds this file to a revision that does not have it.

import (
	"context"
	"runtime/debug"
)

// TuneCollector sets a fixed target, as the gateway of such a revision does.
func TuneCollector(_ context.Context, percent int) { debug.SetGCPercent(percent) }
