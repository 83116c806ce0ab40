//go:build !linux && !darwin

package scratch

// This file is for other systems, where leftovers stay and every disk counts as large enough.

import "math"

func lockFolder(string, bool) (func(), bool) { return nil, false }

func measureFree(string) uint64 { return math.MaxUint64 }
