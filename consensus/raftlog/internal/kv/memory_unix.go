//go:build unix

package kv

import "syscall"

// mapMemory returns zeroed memory outside of Go's heap, where the garbage collector would ask for several times its
// size. The system gives each page when it is first written. Nil if it refuses.
func mapMemory(size int) []byte {
	memory, err := syscall.Mmap(-1, 0, size, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_ANON|syscall.MAP_PRIVATE)
	if err != nil {
		return nil
	}
	return memory
}

func unmapMemory(memory []byte) error { return syscall.Munmap(memory) }
