package daemon

// This file keeps a large heap from growing to several times its size. Without cgo, the state store's cache and
// memtables are part of the heap. A fixed memory limit would collect continuously once the live data reached it.

import (
	"context"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

// TuneCollector sets the garbage collector's target until ctx ends. The percentage applies to the first 256 MiB of live
// data. It is never lowered below 100.
func TuneCollector(ctx context.Context, percent int) {
	live, current := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}, 0
	for ticks := time.Tick(time.Second); ctx.Err() == nil; {
		metrics.Read(live)
		if next := choosePercent(percent, live[0].Value.Uint64()); next != current {
			current = next
			debug.SetGCPercent(next)
		}
		select {
		case <-ticks:
		case <-ctx.Done():
		}
	}
}

func choosePercent(percent int, live uint64) int {
	const counted, doubling = 256 << 20, 100
	return max(int(float64(percent)*counted/float64(max(live, counted))), min(percent, doubling))
}
