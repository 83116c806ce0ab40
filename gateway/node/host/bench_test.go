//go:build integration || race

package host_test

import (
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime/debug"
	"slices"
	"sync"
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/command"
	"gongji/gateway/config"
	"gongji/gateway/node/host"
)

const (
	benchPayers = 128 // at the same time, over all regions
	loadTime    = 10 * time.Second
)

var (
	openPairs = flag.Bool("pairs", false, "BenchmarkRegions opens every pair of regions, and pays between them")
	busyLoop  = flag.Bool("busy", false, "BenchmarkRegions runs beside a process that keeps one core busy")
	idleTime  = flag.Duration("idle", 30*time.Second, "BenchmarkRegions measures the idle regions for this long")
)

// serveAsChild is gateway host with the names of dialNameServer. It ends with its input, and so with its parent.
func serveAsChild() int {
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		defer cancel()
		_, _ = io.Copy(io.Discard, os.Stdin)
	}()
	program := command.Program{Stdout: os.Stdout, Stderr: os.Stderr, Host: func(ctx context.Context, c config.Host) error {
		debug.SetGCPercent(c.GCPercent)
		return host.Run(ctx, c, os.Stdout)
	}}
	if err := program.Run(ctx, os.Args[1:]); err != nil {
		fmt.Println(err)
		return 1
	}
	return 0
}

func (p *province) startChild(line string) *exec.Cmd {
	child := exec.CommandContext(p.t.Context(), os.Args[0], p.splitLine(line)...)
	child.Stdout, child.Stderr = p.log, p.log
	_, err := child.StdinPipe()
	p.check(err)
	p.check(child.Start())
	p.t.Cleanup(func() { _ = child.Wait() }) // it was killed
	return child
}

// BenchmarkRegions has the figures of docs/performance.md: three processes with a node of every region each, under
// the same number of payers however many regions there are. Run it with -benchtime 1x.
func BenchmarkRegions(b *testing.B) {
	admit, sizes := "--protocol 1", []int{1, 4, 32} // without inboxes, the regions have no peers
	if *openPairs {
		admit, sizes = "--with all", []int{2, 4, 8, 16, 32}
	}
	for _, regions := range sizes {
		b.Run(fmt.Sprint(regions), func(b *testing.B) {
			var codes []string
			for i := range regions {
				codes = append(codes, fmt.Sprint(350100+100*i))
			}
			p := newProvince(b, codes, benchPayers/regions, admit)
			for _, code := range codes {
				if *openPairs {
					p.must("kafka needs --config @%s/m0/gateway.yaml --make --replicas 1", code)
				}
				p.moveIn(code)
			}
			if *busyLoop {
				p.startChild("spin")
			}
			began := time.Now()
			var hosts []*exec.Cmd
			for m := range machines {
				hosts = append(hosts, p.startChild(p.hostLine(m)))
			}
			last := hosts[machines-1]
			p.awaitReady(codes)
			b.ReportMetric(time.Since(began).Seconds(), "s-until-ready")
			p.awaitSpread(regions, machines)
			if *busyLoop { // a full load on the remaining core would only measure how payments time out
				createFamilies(p, codes)
				measureIdle(b, p, hosts)
				return
			}
			measurePayments(b, p, codes, hosts)

			began = time.Now()
			p.check(last.Process.Kill())
			_, err := last.Process.Wait()
			p.check(err)
			p.awaitSpread(regions, machines-1)
			b.ReportMetric(time.Since(began).Seconds(), "s-even-after-kill")
			began = time.Now()
			p.startChild(p.hostLine(2))
			p.awaitSpread(regions, machines)
			b.ReportMetric(time.Since(began).Seconds(), "s-even-after-return")
			b.ReportMetric(0, "ns/op")
		})
	}
}

// createFamilies returns the children, each with the client of its home. With open pairs that is not the payer's.
func createFamilies(p *province, codes []string) map[client.Person]*client.Client {
	var clients []*client.Client
	for _, code := range codes {
		clients = append(clients, p.dialRegion(code, code))
	}
	children := map[client.Person]*client.Client{}
	for i, code := range codes {
		for family := range benchPayers / len(codes) {
			home := i
			if *openPairs {
				home = (i + 1 + family%(len(codes)-1)) % len(codes)
			}
			children[p.createGrant(clients[i], code, codes[home], family)] = clients[home]
		}
	}
	return children
}

func measurePayments(b *testing.B, p *province, codes []string, hosts []*exec.Cmd) {
	b.Helper()
	children := createFamilies(p, codes)
	measureIdle(b, p, hosts)
	before, _ := p.readUsage(hosts)
	var (
		mu     sync.Mutex
		payers sync.WaitGroup
		times  []time.Duration
	)
	began := time.Now()
	for child, c := range children {
		payers.Go(func() {
			for at := time.Now(); at.Sub(began) < loadTime; at = time.Now() {
				if err := payBill(b.Context(), c, child); err != nil {
					b.Error(err)
					return
				}
				mu.Lock()
				times = append(times, time.Since(at))
				mu.Unlock()
			}
		})
	}
	if payers.Wait(); b.Failed() {
		b.FailNow()
	}
	b.ReportMetric(float64(len(times))/time.Since(began).Seconds(), "payments/s")
	after, memory := p.readUsage(hosts)
	slices.Sort(times)
	b.ReportMetric(float64(times[len(times)*99/100].Milliseconds()), "p99-ms")
	b.ReportMetric(1000*machines*(after-before)/float64(len(times)), "cpu-ms/payment")
	b.ReportMetric(memory, "loaded-MiB/host")
}
