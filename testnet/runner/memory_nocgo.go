//go:build !cgo

package runner

// memoryOutside is nothing, since without C Pebble has its memtables and block caches in Go's heap.
const memoryOutside = 0
