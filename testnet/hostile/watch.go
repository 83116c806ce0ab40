package hostile

// This file reads what the nodes show to operators: audit logs and metrics.

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"gongji/federation"
	"gongji/testnet/poll"
	"gongji/testnet/topology"
)

// Limits for one request to a node.
const (
	askWait   = 5 * time.Second
	answerMax = 64 << 20 // bytes
)

// Watch reads the audit logs and counters of all regions. For one goroutine.
type Watch struct {
	regions map[federation.Region][]topology.SessionNode
	next    map[federation.Region]uint64 // number of the next line of the audit log to read
}

// NewWatch watches the nodes of a session.
func NewWatch(s topology.Session) *Watch {
	w := &Watch{map[federation.Region][]topology.SessionNode{}, map[federation.Region]uint64{}}
	for _, r := range s.Regions {
		w.regions[federation.Region(r.Code)] = r.Nodes
	}
	return w
}

// Line is a line of an audit log.
type Line struct {
	Number uint64 `json:"number"`
	Event  string `json:"event"`
	Count  int    `json:"count"`
	Attrs  []Attr `json:"attrs"`
}

// Attr is an attribute of a Line.
type Attr struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

// AttrValue is the value of an attribute, empty if there is none.
func (l *Line) AttrValue(name string) string {
	for _, a := range l.Attrs {
		if a.Name == name {
			return a.Value
		}
	}
	return ""
}

// matches reports whether the line is about an attack.
func (l *Line) matches(a *Attack) bool {
	reason := l.AttrValue("reason")
	if a.Event == ticketEvent && !strings.Contains(reason, a.Reason) || a.Event != ticketEvent && reason != a.Reason {
		return false
	}
	return l.Event == a.Event && l.AttrValue("peer") == string(a.Peer) && (a.Attr == "" || l.AttrValue(a.Attr) == a.Value)
}

// ReadNewLines reads the lines of a region's audit log since the last call.
func (w *Watch) ReadNewLines(ctx context.Context, at federation.Region) ([]Line, error) {
	from := max(w.next[at], 1)
	var failed error
	for _, n := range w.regions[at] {
		body, err := fetchURL(ctx, n.Admin+"/admin/v1/audit/log?from="+strconv.FormatUint(from, 10))
		if err != nil {
			failed = errors.Join(failed, err)
			continue
		}
		lines, err := readLines(bytes.NewReader(body))
		if err != nil {
			failed = errors.Join(failed, err)
			continue
		}
		if len(lines) > 0 {
			w.next[at] = lines[len(lines)-1].Number + 1
		}
		return lines, nil
	}
	return nil, fmt.Errorf("hostile: read the audit log of %s: %w", at, failed)
}

// readLines reads an audit log in the form of `gateway audit export`.
func readLines(r io.Reader) ([]Line, error) {
	var out []Line
	for d := json.NewDecoder(r); ; {
		var row struct {
			Entry Line `json:"entry"`
		}
		switch err := d.Decode(&row); {
		case errors.Is(err, io.EOF):
			return out, nil
		case err != nil:
			return nil, err
		case row.Entry.Number > 0: // the others are the header and checkpoints
			out = append(out, row.Entry)
		}
	}
}

// ReadCounters reads a region's metrics, each by its name with labels, summed over the nodes.
func (w *Watch) ReadCounters(ctx context.Context, at federation.Region) (map[string]float64, error) {
	out := map[string]float64{}
	for _, n := range w.regions[at] {
		body, err := fetchURL(ctx, n.API+"/metrics")
		if err != nil {
			return nil, fmt.Errorf("hostile: read the counters of %s: %w", n.ID, err)
		}
		for line := range strings.Lines(string(body)) {
			name, value := parseCounter(strings.TrimSuffix(line, "\n"))
			out[name] += value
		}
	}
	return out, nil
}

// parseCounter reads one line of a node's metrics: the name with its labels, and the value.
func parseCounter(line string) (string, float64) {
	name, text, ok := strings.Cut(line, "} ")
	if ok {
		name += "}"
	} else {
		name, text, _ = strings.Cut(line, " ")
	}
	value, err := strconv.ParseFloat(text, 64)
	if err != nil {
		return "", 0 // a comment
	}
	return name, value
}

// counterName is the name, with labels, of the metric that an attack must increase.
func (a *Attack) counterName() string {
	switch a.Counter {
	case ticketsRefused:
		return fmt.Sprintf(`%s{peer="%s"}`, a.Counter, a.Peer)
	case inboxRecords:
		return fmt.Sprintf(`%s{result="%s"}`, a.Counter, a.Reason)
	}
	return fmt.Sprintf(`%s{peer="%s",reason="%s"}`, a.Counter, a.Peer, a.Reason)
}

// countRecordsRead is how many records of a member a region has read.
func (w *Watch) countRecordsRead(ctx context.Context, at, from federation.Region) (float64, error) {
	counters, err := w.ReadCounters(ctx, at)
	return counters[fmt.Sprintf(`gongji_parcels_total{direction="in",peer="%s"}`, from)] + CountRejected(counters, from),
		err
}

// CountRejected returns how many parcels a region has rejected under a peer's name, given the region's counters.
func CountRejected(counters map[string]float64, from federation.Region) float64 {
	sum := 0.0
	for name, v := range counters {
		if strings.HasPrefix(name, fmt.Sprintf(`%s{peer="%s",`, parcelsRefused, from)) {
			sum += v
		}
	}
	return sum
}

// fetchURL asks a node over plain HTTP.
func fetchURL(ctx context.Context, url string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, askWait)
	defer cancel()
	answer, err := poll.Get(ctx, http.DefaultClient, url)
	if err != nil {
		return nil, err
	}
	body, err := io.ReadAll(io.LimitReader(answer, answerMax))
	return body, errors.Join(err, answer.Close())
}
