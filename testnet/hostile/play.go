package hostile

// This file plays attacks, and looks for each refusal in the region's counters and audit log.

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"text/tabwriter"
	"time"

	"gongji/federation"
	"gongji/testnet/poll"
)

// How refusals are waited for.
const (
	foundWait  = 20 * time.Second       // for an audit line; it is written after a second or two
	foundPause = 500 * time.Millisecond // between two looks, each of which reads the metrics of up to nine nodes
)

// Attacker is the fourth member, in this process or in its own.
type Attacker interface {
	// Attacks makes the list of attacks.
	Attacks(ctx context.Context, facts Facts) ([]Attack, error)
	// Send plays the attack at that place of the list, and returns the offset of its record.
	Send(ctx context.Context, place int) (int64, error)
	// Flood floods the plan's regions until the flood is ended by the next method.
	Flood(ctx context.Context, plan FloodPlan) error
	// EndFlood ends the flood and returns its size; zero if there was none.
	EndFlood(ctx context.Context) (FloodResult, error)
}

var _ Attacker = (*FourthMember)(nil)

// Result is an attack, and how the region answered it.
type Result struct {
	Attack

	Sent    bool   `json:"sent"`
	Refused bool   `json:"refused"` // the region's counter has grown
	Audited bool   `json:"audited"` // the region's audit log has it, in line Line
	Line    uint64 `json:"line,omitempty"`
	Blamed  bool   `json:"blamed,omitempty"` // an attack on an inbox was counted under an honest region's name
}

// OK reports whether the attack was rejected for its reason and is in the audit log. An attack on an inbox needs no
// audit line, but it must not be attributed to an honest region.
func (r *Result) OK() bool { return r.Sent && r.Refused && !r.Blamed && (r.Audited || r.Event == "") }

// PlayStage plays the attacks of one stage and waits until their refusals show. The audit log has one line a second for
// attacks that are alike, so attacks are played in rounds without two alike ones. A missing refusal is in the results,
// and no error.
func PlayStage(ctx context.Context, who Attacker, w *Watch, list []Attack, stage Stage) ([]Result, error) {
	var out []Result
	left := make([]int, 0, len(list))
	for i := range list {
		if list[i].Stage == stage {
			left = append(left, i)
		}
	}
	for len(left) > 0 {
		var now, later []int
		for _, i := range left {
			if hasAlike(list, now, i) {
				later = append(later, i)
			} else {
				now = append(now, i)
			}
		}
		results, err := playRound(ctx, who, w, list, now)
		if out = append(out, results...); err != nil {
			return out, err
		}
		left = later
	}
	return out, nil
}

func hasAlike(list []Attack, places []int, i int) bool {
	for _, j := range places {
		if list[i].isAlike(&list[j]) {
			return true
		}
	}
	return false
}

// playRound plays attacks of which no two are alike, and waits for their refusals.
func playRound(ctx context.Context, who Attacker, w *Watch, list []Attack, places []int) ([]Result, error) {
	before := map[federation.Region]map[string]float64{}
	for _, i := range places {
		at := list[i].At
		if before[at] != nil {
			continue
		}
		counters, err := w.ReadCounters(ctx, at)
		if err != nil {
			return nil, err
		}
		before[at] = counters
		if _, err = w.ReadNewLines(ctx, at); err != nil { // skip the earlier lines
			return nil, err
		}
	}
	out := make([]Result, 0, len(places))
	for _, i := range places {
		r := Result{Attack: list[i]}
		at, err := who.Send(ctx, i)
		if err != nil {
			return out, fmt.Errorf("%s: %w", r.Name, err)
		}
		if r.Sent = true; r.Attr == attrOffset {
			r.Value = formatOffset(at)
		}
		out = append(out, r)
	}
	waiting, cancel := context.WithTimeout(ctx, foundWait)
	defer cancel()
	for !allRefused(out) {
		if err := w.updateResults(waiting, out, before); err != nil && waiting.Err() == nil {
			return out, err
		}
		if !poll.Pause(waiting, foundPause) {
			break // the results say what is missing
		}
	}
	return out, ctx.Err()
}

func allRefused(list []Result) bool {
	for i := range list {
		if !list[i].OK() {
			return false
		}
	}
	return true
}

// updateResults reads audit logs and counters, and updates the results.
func (w *Watch) updateResults(ctx context.Context, list []Result,
	before map[federation.Region]map[string]float64,
) error {
	wanted := map[federation.Region]map[string]float64{}
	for i := range list {
		r := &list[i]
		if wanted[r.At] == nil {
			wanted[r.At] = map[string]float64{}
		}
		wanted[r.At][r.counterName()]++
	}
	for at, series := range wanted {
		lines, err := w.ReadNewLines(ctx, at)
		if err != nil {
			return err
		}
		counters, err := w.ReadCounters(ctx, at)
		if err != nil {
			return err
		}
		for i := range list {
			if r := &list[i]; r.At == at {
				name := r.counterName()
				r.updateFrom(lines, counters[name] >= before[at][name]+series[name])
				r.Blamed = r.Event == "" && CountRejected(counters, r.Peer) > CountRejected(before[at], r.Peer)
			}
		}
	}
	return nil
}

// updateFrom updates a result by new audit lines, and by whether the counter has grown.
func (r *Result) updateFrom(lines []Line, counted bool) {
	r.Refused = r.Refused || counted
	for i := range lines {
		if lines[i].matches(&r.Attack) {
			r.Audited, r.Line = true, lines[i].Number
		}
	}
}

// Print writes the attacks as a table: what was sent where, whether and why it was refused, and its line in the audit
// log.
func Print(out io.Writer, list []Result) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	_, err := fmt.Fprintln(w, "attack\tat\tsent\trejected\treason\taudit line")
	for i := range list {
		r := &list[i]
		line := "MISSING"
		switch {
		case r.Blamed:
			line = "BLAMED ON " + string(r.Peer)
		case r.Event == "":
			line = "only counted"
		case r.Audited:
			line = formatOffset(int64(r.Line)) //nolint:gosec // lines are counted from 1
		}
		if err == nil {
			_, err = fmt.Fprintf(w, "%s: %s\t%s\t%s\t%s\t%s %s\t%s\n", r.Kind, r.Name, r.At, yesOrNo(r.Sent), yesOrNo(r.Refused),
				cmp.Or(r.Event, "inbox"), r.Reason, line)
		}
	}
	if err != nil {
		return err
	}
	return w.Flush()
}

func yesOrNo(yes bool) string {
	if yes {
		return "yes"
	}
	return "NO"
}
