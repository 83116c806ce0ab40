// Package probe collects measurements from the nodes for package load. It reads CPU time, memory, log entries and
// parcels from their metrics, and the CPU time of each stage from their profiles.
package probe

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"gongji/internal/bilingual"
	"gongji/testnet/load"
	"gongji/testnet/poll"
)

// Limits for the answers of nodes.
const (
	metricsMax   = 8 << 20
	profileBytes = 64 << 20
	answerWait   = 10 * time.Second
)

// Node is one node to ask.
type Node struct {
	API, Admin string // base addresses
	PID        int    // 0: it shares its process with the others
}

// Nodes reads the figures of a federation's nodes. Nodes that are down are left out.
type Nodes struct {
	nodes  []Node
	client *http.Client
	saveTo string
}

var _ load.Probe = (*Nodes)(nil)

// New makes a probe of the nodes.
func New(nodes []Node) *Nodes {
	return &Nodes{nodes: nodes, client: &http.Client{Transport: &http.Transport{DisableCompression: true}}}
}

// Close closes idle connections.
func (p *Nodes) Close() { p.client.CloseIdleConnections() }

// Read sums the nodes' metrics. CPU time and memory belong to a process, and are counted once for each. Log entries
// are the leaders', since followers apply the same ones.
func (p *Nodes) Read(ctx context.Context) (load.Figures, error) {
	var f load.Figures
	var failed error
	shared, answered := false, 0
	for _, n := range p.nodes {
		m, err := p.nodeMetrics(ctx, n)
		if err != nil {
			failed = errors.Join(failed, err)
			continue
		}
		answered++
		if n.PID != 0 || !shared {
			shared = shared || n.PID == 0
			f.CPU += m["process_cpu_seconds_total"]
			f.RSS += m["process_resident_memory_bytes"]
		}
		f.Parcels += m[`gongji_parcels_total{out}`]
		f.Messages += m[`gongji_messages_total{out}`]
		if m["consensus_leader"] == 1 {
			f.Commands += m["consensus_commands_total"]
			f.Entries += m["consensus_entries_total"]
		}
	}
	if answered == 0 {
		return f, failed
	}
	return f, nil
}

func (p *Nodes) nodeMetrics(ctx context.Context, n Node) (map[string]float64, error) {
	ctx, cancel := context.WithTimeout(ctx, answerWait)
	defer cancel()
	body, err := poll.Get(ctx, p.client, n.API+"/metrics")
	if err != nil {
		return nil, err
	}
	m, err := readMetrics(io.LimitReader(body, metricsMax))
	return m, errors.Join(err, body.Close())
}

// readMetrics sums each metric over its labels. Metrics with a direction are kept apart: name{out}.
func readMetrics(r io.Reader) (map[string]float64, error) {
	out := map[string]float64{}
	s := bufio.NewScanner(r)
	for s.Scan() {
		line := s.Text()
		if line == "" || line[0] == '#' {
			continue
		}
		end := max(strings.LastIndexByte(line, ' '), 0)
		series := line[:end]
		value, err := strconv.ParseFloat(strings.TrimSpace(line[end:]), 64)
		if err != nil {
			return nil, fmt.Errorf("probe: cannot parse a line of the metrics: %.80q", line)
		}
		name, labels, _ := strings.Cut(series, "{")
		if _, rest, found := strings.Cut(labels, `direction="`); found {
			direction, _, _ := strings.Cut(rest, `"`)
			name += "{" + direction + "}"
		}
		out[name] += value
	}
	return out, s.Err()
}

// SaveNextProfile makes the next call of Profile write the raw profile to a file. If each node has its own process,
// the files are named path.1, path.2 and so on. An empty path saves nothing.
func (p *Nodes) SaveNextProfile(path string) { p.saveTo = path }

func (p *Nodes) saveProfiles(profiles [][]byte) error {
	path := p.saveTo
	p.saveTo = ""
	for i, raw := range profiles {
		name := path
		if len(profiles) > 1 {
			name += "." + strconv.Itoa(i+1)
		}
		if path == "" || raw == nil {
			continue
		}
		if err := os.WriteFile(name, raw, 0o600); err != nil {
			problem := bilingual.Parenthesized.Errorf("probe: failed to save the profile", "无法保存性能剖析文件")
			return fmt.Errorf("%w: %w", problem, err)
		}
	}
	return nil
}

// Profile takes a CPU profile of every process for d, and returns their sum.
func (p *Nodes) Profile(ctx context.Context, d time.Duration) (load.Profile, error) {
	ctx, cancel := context.WithTimeout(ctx, d+answerWait)
	defer cancel()
	var asked []Node
	shared := false
	for _, n := range p.nodes {
		if n.PID != 0 || !shared {
			shared = shared || n.PID == 0
			asked = append(asked, n)
		}
	}
	results := make([][]byte, len(asked))
	var group errgroup.Group
	for i, n := range asked {
		group.Go(func() error {
			raw, err := p.fetchProfile(ctx, n, d)
			if err != nil && n.PID != 0 && ctx.Err() == nil {
				return nil // a node that is down uses no CPU time
			}
			results[i] = raw
			return err
		})
	}
	err := errors.Join(group.Wait(), p.saveProfiles(results))
	out := load.Profile{Stages: map[string]float64{}, Causes: map[string]float64{}}
	for _, raw := range results {
		if err == nil && raw != nil {
			err = addSamples(out, raw)
		}
	}
	return out, err
}

func (p *Nodes) fetchProfile(ctx context.Context, n Node, d time.Duration) ([]byte, error) {
	url := fmt.Sprintf("%s/debug/pprof/profile?seconds=%d", n.Admin, max(1, int(d/time.Second)))
	body, err := poll.Get(ctx, p.client, url)
	if err != nil {
		return nil, err
	}
	raw, err := io.ReadAll(io.LimitReader(body, profileBytes))
	return raw, errors.Join(err, body.Close())
}
