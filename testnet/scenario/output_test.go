//go:build integration && unix

package scenario_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/internal/freeport"
	"gongji/testnet/topology"
)

// openFullPipe returns a pipe that nobody reads, and that takes no further byte.
func openFullPipe(t *testing.T) *os.File {
	t.Helper()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = r.Close(), w.Close() })
	if err = w.SetWriteDeadline(time.Now().Add(time.Second)); err != nil {
		t.Fatal(err)
	}
	if _, err = w.Write(make([]byte, 4<<20)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatal("the pipe is not full:", err)
	}
	return w
}

// TestUnreadOutputStopsNoRegion: nobody reads the standard output of a region's nodes. They still elect a
// leader, and commit requests. The region needs no Kafka for that. The status names the cause.
func TestUnreadOutputStopsNoRegion(t *testing.T) {
	p := prepareGateways(t, freeport.Addr(t))
	pipe := openFullPipe(t)
	var urls []string
	for _, n := range p.nodesOf(markedVisit) {
		cmd := exec.CommandContext(t.Context(), programs.Gateway(t), "--config", topology.Layout{Dir: p.dir}.Config(n.ID))
		cmd.Stdout = pipe
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = cmd.Wait() }) // The end of the test kills it.
		urls = append(urls, n.APIURL())
	}
	c, err := client.New(client.Options{Nodes: urls, HTTP: &http.Client{Transport: p.direct.Transport}})
	if err != nil {
		t.Fatal(err)
	}
	for i := range 10 {
		id := fmt.Sprint("request-", i)
		bill := client.PaymentRequest{
			RequestID: id, VisitDate: time.Now().In(topology.Beijing()).Format(time.DateOnly), Amount: "1.00",
			Institution: client.Institution{Code: "H31000000001", Kind: "hospital"},
			Bill:        client.Bill{ID: id, Total: "1.00", FundPaid: "0.00", SelfBorne: "1.00"},
		}
		awaitCondition(t, id+" is reversed", func(ctx context.Context) bool { return c.Reverse(ctx, bill).Final })
	}
	program, config := programs.Gateway(t), topology.Layout{Dir: p.dir}.Config(p.nodesOf(markedVisit)[0].ID)
	awaitCondition(t, "the status names the output", func(ctx context.Context) bool {
		status, _ := exec.CommandContext(ctx, program, "status", "--config", config).CombinedOutput()
		return bytes.Contains(status, []byte("standard output is not being read"))
	})
}

// TestUnreadErrorPreventsNoExit: the service manager can restart only a process that has ended.
func TestUnreadErrorPreventsNoExit(t *testing.T) {
	t.Parallel()
	program, pipe, missing := programs.Gateway(t), openFullPipe(t), filepath.Join(t.TempDir(), "missing")
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for _, args := range [][]string{
		{"--config", missing},
		{"host", "--dir", missing, "--listen", freeport.Addr(t), "--monitor", freeport.Addr(t)},
	} {
		cmd := exec.CommandContext(ctx, program, args...)
		cmd.Stderr = pipe
		if err := cmd.Run(); cmd.ProcessState.ExitCode() <= 0 {
			t.Errorf("%q: %v", args, err)
		}
	}
}
