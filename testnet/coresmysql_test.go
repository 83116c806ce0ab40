//go:build integration && unix

package main_test

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"gongji/adapters/mysql/mysqltest"
	"gongji/testnet/topology"
)

// TestInvariantsHoldInMySQLAfterTheServerAndTheLeaderCrash kills both under load. The check reads MySQL's own
// tables, and it fails when one fen is missing there.
func TestInvariantsHoldInMySQLAfterTheServerAndTheLeaderCrash(t *testing.T) {
	const flavor = mysqltest.MySQL
	l := playWithCores(t, "--database", string(flavor))
	r := startTestnet(t, l.Dir, "--cores", "--processes") // the folder remembers the database
	s := r.readSession(t)
	if s.Cores[0].MySQL == "" {
		t.Fatalf("the second start does not use MySQL: %+v", s.Cores[0])
	}
	pairs, err := topology.ReadLoadPairs(l.Dir)
	must(t, err)
	for _, p := range pairs {
		makeGrant(t, s, p)
	}
	files, err := os.Readlink(filepath.Join(l.Cores(), string(flavor)))
	must(t, err)
	text, err := os.ReadFile(filepath.Join(files, "pid"))
	must(t, err)
	pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
	must(t, err)
	leader := findLeader(t, s, topology.PostgresRegion)
	captured := payUntilKilled(t, s, pairs, func() {
		err = errors.Join(syscall.Kill(pid, syscall.SIGKILL), syscall.Kill(leader.PID, syscall.SIGKILL))
	})
	must(t, err)
	restarted, err := mysqltest.Start(t.Context(), flavor, files)
	must(t, err)
	t.Cleanup(func() { _ = restarted.Kill() })

	pair := pairs[slices.IndexFunc(pairs, func(p topology.Pair) bool {
		return p.Payer.Region == topology.PostgresRegion && p.Visit != p.Payer.Region
	})]
	id, err := payOnce(t.Context(), s, pair)
	for until := time.Now().Add(time.Minute); err != nil && time.Now().Before(until); <-time.After(time.Second) {
		id, err = payOnce(t.Context(), s, pair)
	}
	must(t, err)
	captured[id] = pair.Visit
	awaitInvariants(t, l.Dir, s, captured)
	checkMissingFen(t, l.Dir, s)
	r.interruptTestnet(t)
}
