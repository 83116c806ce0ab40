package overview

// This file counts the payment requests that ended with an error. They leave nothing in the replicated state, so the
// node that received them counts them, keeps the counts in a file, and reports them to the other nodes.

import (
	"context"
	"encoding/json"
	"log/slog"
	"maps"
	"path/filepath"
	"sync"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/support/textfile"
)

// RejectionsQuestion is what a node sends to another for its Rejections.
const RejectionsQuestion = `{"ask":"rejections"}`

const (
	rejectionsName = "rejections.json" // in data_dir; nothing else depends on it
	rejectionsMax  = 1 << 20           // bytes; a week with errors in every minute takes a third of that
)

// Rejections counts the payment requests that one node has rejected. Nodes of several versions read it.
type Rejections struct {
	Day   string            `json:"day"`
	Codes map[code.Code]int `json:"codes"` // of Day
	// Minutes has the rejected and the failed requests of the last week, by the second at which their minute begins.
	Minutes map[int64][2]int `json:"minutes,omitempty"`
}

func newRejections(day date.Date) *Rejections {
	return &Rejections{Day: day.String(), Codes: make(map[code.Code]int), Minutes: map[int64][2]int{}}
}

func (r *Rejections) add(o *Rejections) {
	for c, n := range o.Codes {
		if o.Day == r.Day {
			r.Codes[limitCode(c)] += n
		}
	}
	for at, n := range o.Minutes {
		r.Minutes[at] = [2]int{r.Minutes[at][0] + n[0], r.Minutes[at][1] + n[1]}
	}
}

// isFailure reports whether an error is a fault of the system and not of the request.
func isFailure(c code.Code) bool { return c.Retryable() || !c.Valid() }

// addTo adds the requests of the day.
func (r *Rejections) addTo(sum *admin.Outcomes) {
	for c, n := range r.Codes {
		if isFailure(c) {
			sum.Failed += n
		} else {
			sum.Rejected += n
		}
	}
}

// rejectionCounter has this node's Rejections. Its lock is never held during I/O, because requests wait for it.
type rejectionCounter struct {
	mu              sync.Mutex
	counts          *Rejections
	minute          int64 // in which old counts were last dropped
	loaded, changed bool
}

// advance drops what is too old. The caller holds c.mu.
func (c *rejectionCounter) advance(now time.Time) {
	at := now.Truncate(time.Minute).Unix()
	if c.counts == nil {
		c.counts = newRejections(date.Of(now))
	} else if at == c.minute {
		return
	}
	if day := date.Of(now).String(); day > c.counts.Day { // a clock that is set back must not erase the day
		c.counts.Day, c.counts.Codes = day, make(map[code.Code]int)
	}
	c.minute = at
	maps.DeleteFunc(c.counts.Minutes, func(old int64, _ [2]int) bool {
		return now.Sub(time.Unix(old, 0)).Abs() > week
	})
}

// CountRejection counts a request for a new payment that this node has received, and that ended with an error.
func (w *Watch) CountRejection(why code.Code) {
	c, kind := &w.rejections, 0
	if isFailure(why) {
		kind = 1
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.advance(w.Now())
	n := c.counts.Minutes[c.minute]
	n[kind]++
	c.counts.Minutes[c.minute], c.changed = n, true
	c.counts.Codes[limitCode(why)]++
}

func (w *Watch) copyRejections(withMinutes bool) *Rejections {
	c := &w.rejections
	c.mu.Lock()
	defer c.mu.Unlock()
	c.advance(w.Now())
	out := &Rejections{Day: c.counts.Day, Codes: maps.Clone(c.counts.Codes)}
	if withMinutes {
		out.Minutes = maps.Clone(c.counts.Minutes)
	}
	return out
}

// AnswerRejections responds to RejectionsQuestion.
func (w *Watch) AnswerRejections() []byte {
	data, err := json.Marshal(w.copyRejections(true))
	if err != nil {
		return nil // which the caller cannot read
	}
	return data
}

// loadRejections adds the counts of the last run. Without a readable file, the node begins at zero.
func (w *Watch) loadRejections() {
	var stored Rejections
	data, err := textfile.Read(filepath.Join(w.Config.DataDir, rejectionsName), rejectionsMax)
	if err != nil || json.Unmarshal(data, &stored) != nil {
		stored = Rejections{}
	}
	c := &w.rejections
	c.mu.Lock()
	defer c.mu.Unlock()
	c.advance(w.Now())
	c.counts.add(&stored)
	c.loaded, c.minute = true, 0
}

func (w *Watch) saveRejections(ctx context.Context) {
	c := &w.rejections
	c.mu.Lock()
	due := c.loaded && c.changed
	c.changed = c.changed && !due
	c.mu.Unlock()
	if !due {
		return
	}
	if err := w.writeFile(rejectionsName, w.copyRejections(true)); err != nil {
		w.Logger.WarnContext(ctx, "failed to save the counts of rejected payment requests; retrying",
			slog.String("error", err.Error()))
		c.mu.Lock()
		defer c.mu.Unlock()
		c.changed = true
	}
}

// askRejections returns the Rejections of each member, or nil for a member that did not report them.
func (w *Watch) askRejections(ctx context.Context) map[string]*Rejections {
	members := w.Members()
	answers := make([]*Rejections, len(members))
	var wg sync.WaitGroup
	for i, m := range members {
		if m.ID == w.Config.NodeID {
			continue
		}
		wg.Go(func() {
			var r Rejections
			data, err := w.Log.AskNode(ctx, m.Peer, []byte(RejectionsQuestion))
			if err == nil && json.Unmarshal(data, &r) == nil && r.Day != "" {
				answers[i] = &r
			}
		})
	}
	wg.Wait()
	byNode := map[string]*Rejections{}
	for i, m := range members {
		byNode[m.ID] = answers[i]
	}
	byNode[w.Config.NodeID] = w.copyRejections(true)
	return byNode
}
