//go:build !linux

package keycmd

// NoCoreDumps does nothing on this system: turn core dumps off in its settings.
func NoCoreDumps() error { return nil }
