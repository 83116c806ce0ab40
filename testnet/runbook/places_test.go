//go:build integration && linux

package runbook_test

// This file decides when each test starts, and logs what it has cost.

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// places limits the federations that run at the same time. They mostly wait for the timers of the default tuning. With
// four beside other work on two cores, Kafka and the devices miss their timeouts of two seconds.
const places = 3

// oneProcessor makes a mostly idle node wake fewer threads. It is not for commands, which hash passphrases in parallel.
const oneProcessor = "GOMAXPROCS=1"

// longestFirst lists the tests that must not run alone at the end. The others follow them. The tests with devices need
// the most CPU time each second, so they start apart.
var longestFirst = []string{
	"TestThreeYears", "TestGuidesInEnglish", "TestGuidesInChinese", "TestLossOfASite", "TestMistakesOnAFollower",
	"TestNodeProcedures", "TestRunbooks", "TestOfficeProcedures", "TestDeviceProcedures",
	"TestPostgresProcedures", "TestStoreProcedures", "TestKeyProcedures", "TestDeviceProceduresWithOptions",
	"TestManualProceduresOfAnOldRegion", "TestProceduresOfAnAgedRegion", "TestRestoreWithoutOnlyPairs",
	"TestMemberProcedures",
}

// queue has the tests that have not ended, in the order of their turns. The first ones have the places.
var queue = struct {
	*sync.Cond

	names []string
}{Cond: sync.NewCond(new(sync.Mutex))}

func rank(name string) int {
	if at := slices.Index(longestFirst, name); at >= 0 {
		return at
	}
	return len(longestFirst)
}

// takePlace makes a test parallel, and waits for its turn. The test adds its processes to the result.
func takePlace(t *testing.T) *cpuTime {
	t.Helper()
	queue.L.Lock()
	queue.names = append(queue.names, t.Name())
	slices.SortStableFunc(queue.names, func(a, b string) int { return rank(a) - rank(b) })
	queue.L.Unlock()
	t.Parallel()

	queue.L.Lock()
	defer queue.L.Unlock()
	for slices.Index(queue.names, t.Name()) >= places {
		queue.Wait()
	}
	began, used := time.Now(), new(cpuTime)
	t.Cleanup(func() {
		t.Logf("%s took %.0f s, and its processes %.0f s of CPU time", t.Name(), time.Since(began).Seconds(),
			time.Duration(used.sum.Load()).Seconds())
		queue.L.Lock()
		defer queue.L.Unlock()
		queue.names = slices.DeleteFunc(queue.names, func(name string) bool { return name == t.Name() })
		queue.Broadcast()
	})
	return used
}

// cpuTime sums up a test's commands and nodes. Apache Kafka and PostgreSQL count only in an isolated test.
type cpuTime struct{ sum atomic.Int64 }

// addExited adds a process, and the children that it has waited for.
func (c *cpuTime) addExited(process *exec.Cmd) {
	if state := process.ProcessState; state != nil {
		c.sum.Add(int64(state.UserTime() + state.SystemTime()))
	}
}

// addRunning adds a process that a script has left in the background, and that is about to end.
func (c *cpuTime) addRunning(pid int) {
	const tick = 10 * time.Millisecond
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid)) // missing if it has just exited
	if fields := strings.Fields(string(stat)); len(fields) > 17 {
		for _, field := range fields[13:17] { // utime, stime, cutime and cstime
			ticks, _ := strconv.ParseInt(field, 10, 64)
			c.sum.Add(ticks * int64(tick))
		}
	}
}
