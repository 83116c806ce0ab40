//go:build integration && unix

package scenario_test

// This file finds the objects of a Go program in its core dump.

import (
	"debug/elf"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const (
	arenaBits = 26 // On Linux, an arena has 64 MiB.
	spanInUse = 1  // runtime.mSpanInUse
)

// span is a part of the heap that is divided into slots for objects of one size.
type span struct {
	begin, size, slots uint64
	firstFree          uint64 // all earlier slots are allocated
	allocated          []byte // one bit for each slot, valid from firstFree on
}

func (s *span) isAllocated(slot uint64) bool {
	return slot < s.firstFree || s.allocated[slot/8]>>(slot%8)&1 == 1
}

// goHeap says where a dumped process has its objects.
type goHeap struct {
	arenas map[uint64]bool // by their first address, shifted
	spans  []span
}

// holdsObject reports whether an address is in an allocated object, or outside of the heap. Only there does a finding
// count. The runtime overwrites freed objects, but not freed stacks, whose pages it reuses for spans. A free slot can
// therefore still have an old stack frame.
func (h *goHeap) holdsObject(address uint64) bool {
	return !h.arenas[address>>arenaBits] || slices.ContainsFunc(h.spans, func(s span) bool {
		return s.begin <= address && address < s.begin+s.slots*s.size && s.isAllocated((address-s.begin)/s.size)
	})
}

const listSpans = `set language c
set $all = 'runtime.mheap_'.allspans
set $i = 0
while $i < $all.len
  set $s = $all.array[$i]
  printf "span %lu %u %lu %u ", $s.startAddr, $s.state.s.value, $s.elemsize, $s.nelems
  printf "%u %lu %u\n", $s.freeindex, $s.allocBits, $s.allocCount
  set $i = $i + 1
end
`

// readHeap reads the runtime's spans from a dump with gdb. It compares the objects that it finds with the runtime's own
// count, so that another layout of the heap cannot hide a finding.
func readHeap(t *testing.T, program, core string) *goHeap {
	t.Helper()
	script := filepath.Join(t.TempDir(), "spans.gdb")
	if err := os.WriteFile(script, []byte(listSpans), 0o600); err != nil {
		t.Fatal(err)
	}
	out, err := exec.CommandContext(t.Context(), "gdb", "-nx", "-batch", "-x", script, program, core).Output()
	if err != nil {
		t.Fatalf("gdb: %v: %s", err, out)
	}
	dump, err := elf.Open(core)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = dump.Close() }()
	h := &goHeap{arenas: map[uint64]bool{}}
	var found, counted uint64
	for line := range strings.Lines(string(out)) {
		var s span
		var state, bits, count uint64
		_, err := fmt.Sscanf(line, "span %d %d %d %d %d %d %d", &s.begin, &state, &s.size, &s.slots, &s.firstFree, &bits,
			&count)
		if err != nil || s.begin == 0 {
			continue // an unused record
		}
		if h.arenas[s.begin>>arenaBits] = true; state != spanInUse {
			continue
		}
		s.allocated = readDumped(t, dump, bits, (s.slots+7)/8)
		for slot := range s.slots {
			if s.isAllocated(slot) {
				found++
			}
		}
		h.spans, counted = append(h.spans, s), counted+count
	}
	// The dump can interrupt an allocation or the sweep of a span.
	if len(h.spans) < 100 || found < counted*9/10 || counted < found*9/10 {
		t.Fatalf("gdb has found %d spans with %d of %d objects: %s", len(h.spans), found, counted, out)
	}
	return h
}

func readDumped(t *testing.T, dump *elf.File, address, size uint64) []byte {
	t.Helper()
	data := make([]byte, size)
	for _, p := range dump.Progs {
		if p.Type == elf.PT_LOAD && p.Vaddr <= address && address+size <= p.Vaddr+p.Filesz {
			if _, err := p.ReadAt(data, int64(address-p.Vaddr)); err != nil {
				t.Fatal(err)
			}
			return data
		}
	}
	t.Fatalf("the dump lacks the address %#x", address)
	return nil
}
