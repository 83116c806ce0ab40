package host_test

// This file measures what idle regions cost their hosts and the broker, for BenchmarkRegions.

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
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
	return nil, nil, false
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
	for !ended.Load() { //nolint:revive // The empty loop is the load.
	}
	return 0
}

// readOwnCPU returns the CPU seconds of this process, which runs the broker.
func (p *province) readOwnCPU() float64 {
	own := prometheus.NewRegistry()
	own.MustRegister(collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	families, err := own.Gather()
	p.check(err)
	for _, f := range families {
		if f.GetName() == "process_cpu_seconds_total" {
			return f.GetMetric()[0].GetCounter().GetValue()
		}
	}
	p.t.Fatal("this system does not report the CPU time of a process")
	return 0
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

// measureIdle reports the cost of a period without payments. It includes one scrape of each host's metrics.
func measureIdle(b *testing.B, p *province) {
	b.Helper()
	<-time.After(*idleTime / 2) // for the work that the start and the grants have left
	hosts, _ := p.readUsage()
	began, own := time.Now(), p.readOwnCPU()
	connections, metadata := p.broker.connections.Load(), p.broker.metadata.Load()
	<-time.After(*idleTime)
	seconds := time.Since(began).Seconds()
	own = p.readOwnCPU() - own
	b.ReportMetric(float64(p.broker.connections.Load()), "kafka-connections")
	b.ReportMetric(float64(p.broker.connections.Load()-connections)/seconds, "idle-kafka-connections/s")
	b.ReportMetric(float64(p.broker.metadata.Load()-metadata)/seconds, "idle-metadata-requests/s")
	after, memory := p.readUsage()
	b.ReportMetric(100*(after-hosts)/seconds, "idle-%core/host")
	b.ReportMetric((machines*(after-hosts)+own)/seconds, "idle-cores-with-broker")
	b.ReportMetric(memory, "idle-MiB/host")
}
