//go:build integration || race

package host_test

// This file measures what idle regions cost their hosts and the broker, for BenchmarkRegions.

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// brokerCounts counts what the broker is asked to do.
type brokerCounts struct{ connections, metadata atomic.Int64 }

func (c *brokerCounts) listen(network, address string) (net.Listener, error) {
	l, err := net.Listen(network, address)
	return countingListener{l, c}, err
}

func (c *brokerCounts) countRequest(r kmsg.Request) (kmsg.Response, error, bool) {
	if r.Key() == kmsg.Metadata.Int16() {
		c.metadata.Add(1)
	}
	return nil, nil, false //nolint:nilnil // This tells kfake to handle the request itself.
}

type countingListener struct {
	net.Listener

	counts *brokerCounts
}

func (l countingListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	l.counts.connections.Add(1)
	return conn, err
}

// spin keeps one core busy until its input ends.
func spin() int {
	var ended atomic.Bool
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		ended.Store(true)
	}()
	for !ended.Load() { // The empty loop is the load.
	}
	return 0
}

// readProcess returns the CPU seconds and the resident MiB of a process. It asks the operating system, because a scrape
// of a host with many regions costs more than its idle work.
func (p *province) readProcess(pid int) (float64, float64) {
	registry := prometheus.NewRegistry()
	registry.MustRegister(collectors.NewProcessCollector(collectors.ProcessCollectorOpts{
		PidFn: func() (int, error) { return pid, nil }, ReportErrors: true,
	}))
	families, err := registry.Gather()
	p.check(err)
	values := map[string]float64{}
	for _, f := range families {
		values[f.GetName()] = f.GetMetric()[0].GetCounter().GetValue() + f.GetMetric()[0].GetGauge().GetValue()
	}
	return values["process_cpu_seconds_total"], values["process_resident_memory_bytes"] / (1 << 20)
}

// readUsage is like readProcess, for the mean of the hosts.
func (p *province) readUsage(hosts []*exec.Cmd) (float64, float64) {
	var cpu, memory float64
	for _, h := range hosts {
		seconds, mib := p.readProcess(h.Process.Pid)
		cpu, memory = cpu+seconds/machines, memory+mib/machines
	}
	return cpu, memory
}

// awaitReady waits until /readyz of every node succeeds. A node that has been ready once is not asked again.
func (p *province) awaitReady(codes []string) {
	for _, code := range codes {
		web := &http.Client{Transport: &http.Transport{
			TLSClientConfig: p.loadTLS(code + "/hospital/client"), DisableKeepAlives: true,
		}}
		for m := range machines {
			p.until("a ready node of "+code, func() (string, bool) {
				answer, err := web.Get(p.urlOf(code, m, apiPort) + "/readyz")
				if err != nil {
					return err.Error(), false
				}
				body, err := io.ReadAll(answer.Body)
				p.check(answer.Body.Close())
				return fmt.Sprint(string(body), err), answer.StatusCode == http.StatusOK
			})
		}
	}
}

// measureIdle reports the cost of a period without payments. The broker runs in this process.
func measureIdle(b *testing.B, p *province, hosts []*exec.Cmd) {
	b.Helper()
	<-time.After(*idleTime / 2) // for the work that the start and the grants have left
	began := time.Now()
	before, _ := p.readUsage(hosts)
	brokerBefore, _ := p.readProcess(os.Getpid())
	connections, metadata := p.broker.connections.Load(), p.broker.metadata.Load()
	<-time.After(*idleTime)
	seconds := time.Since(began).Seconds()
	broker, _ := p.readProcess(os.Getpid())
	b.ReportMetric(float64(p.broker.connections.Load()), "kafka-connections")
	b.ReportMetric(float64(p.broker.connections.Load()-connections)/seconds, "idle-kafka-connections/s")
	b.ReportMetric(float64(p.broker.metadata.Load()-metadata)/seconds, "idle-metadata-requests/s")
	after, memory := p.readUsage(hosts)
	b.ReportMetric(100*(after-before)/seconds, "idle-%core/host")
	b.ReportMetric((machines*(after-before)+broker-brokerBefore)/seconds, "idle-cores-with-broker")
	b.ReportMetric(memory, "idle-MiB/host")
}
