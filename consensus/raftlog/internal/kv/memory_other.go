//go:build !unix

package kv

// mapMemory refuses here: in Go's heap the garbage collector would ask for several times the size.
func mapMemory(int) []byte { return nil }

func unmapMemory([]byte) error { return nil }
