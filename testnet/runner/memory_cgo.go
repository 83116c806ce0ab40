//go:build cgo

package runner

// This file keeps the memory that Pebble takes from the C library together. glibc gives threads arenas of their own and
// keeps each at the most that it ever had, so the process of nine nodes would go on growing for a long time. Released
// programs are built without C.

/*
#include <stdlib.h>

#ifdef __GLIBC__
#include <malloc.h>

__attribute__((constructor)) static void shareArena(void) {
	mallopt(M_ARENA_MAX, 1);
	mallopt(M_MMAP_THRESHOLD, 1 << 20); // memtables go back to the system
}
#endif
*/
import "C"

// memoryOutside is about what the memtables, caches and resident records of nine nodes take outside of Go's heap.
const memoryOutside = 208 << 20
