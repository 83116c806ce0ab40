package chaos

// This file gives each payment of a drill to its fault, judges the whole, and writes the report.

import (
	_ "embed"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"text/template"
	"time"

	"gongji/gateway/client"
	"gongji/internal/bilingual"
	"gongji/testnet/check"
	"gongji/testnet/load"
	"gongji/testnet/topology"
)

// Promises that a drill can find broken.
var (
	// ErrMoney: a payment is lost or taken wrongly, or an invariant does not hold.
	ErrMoney = bilingual.ChineseFirst.Errorf("the check found inconsistent records", "chaos: 账目不符")
	// ErrDeclined: at a change of leader a payment was declined as region_unreachable though that region was well.
	ErrDeclined = bilingual.ChineseFirst.Errorf("declined as region_unreachable though the region was well",
		"chaos: 统筹区正常却被拒付")
)

// Step is one fault of a drill, with the payments that ended between its beginning and that of the next.
type Step struct {
	Fault       string    `json:"fault"`
	Region      string    `json:"region,omitempty"`
	Began       time.Time `json:"began"`
	Lasted      float64   `json:"lasted_seconds"`
	Proof       string    `json:"proof"`                        // that it took effect
	LeaderAfter float64   `json:"new_leader_seconds,omitempty"` // 0 if the fault changes no leader
	Payments    int       `json:"payments"`
	Refused     Spell     `json:"refused"`
	Slow        Spell     `json:"slow"`
	Longest     float64   `json:"longest_seconds"`
	Lost        int       `json:"lost"`  // answered as captured, and not so in the books
	Extra       int       `json:"extra"` // captured twice, or though it was declined
	// Payments that were declined as region_unreachable though that region was well: those that began before the new
	// leader did, and those that began after.
	WrongDuring int `json:"wrongly_declined_during"`
	WrongAfter  int `json:"wrongly_declined_after"`

	method method
	victim topology.Node // the region's leader when the fault began
}

// Spell is the time in which payments of some kind began, from the first to the last.
type Spell struct {
	Payments int     `json:"payments"`
	Seconds  float64 `json:"seconds"`

	first time.Time
}

func (s *Spell) addPayment(began time.Time) {
	if s.Payments++; s.Payments == 1 {
		s.first = began
	}
	s.Seconds = (began.Sub(s.first) + time.Second/drillRate).Seconds()
}

// DrillReport is the result of a drill.
type DrillReport struct {
	Command    string            `json:"command"`
	Day        string            `json:"day"`
	Hardware   string            `json:"hardware"`
	Lasting    float64           `json:"lasting_seconds"`
	Steps      []Step            `json:"faults"`
	Invariants map[string]string `json:"invariants"`
}

// CountOutcomes gives each payment to the last fault that began before it ended. captures has the number of captured
// payments of each visit in the books.
func (r *DrillReport) CountOutcomes(outcomes []load.Outcome, captures map[string]int) {
	for _, o := range outcomes {
		i := len(r.Steps) - 1
		for i > 0 && o.Ended.Before(r.Steps[i].Began) {
			i--
		}
		s := &r.Steps[i]
		switch n := captures[o.VisitID]; {
		case n == 0 && o.Err == nil:
			s.Lost++
		case n > 1, n == 1 && len(o.Declines) > 0:
			s.Extra++
		}
		if !o.Ended.Before(s.Began) { // of the warm-up only the money counts
			s.countOutcome(o)
		}
	}
}

func (s *Step) countOutcome(o load.Outcome) {
	took := o.Ended.Sub(o.Began)
	s.Payments++
	s.Longest = max(s.Longest, took.Seconds())
	if o.Err != nil || o.Unreachable {
		s.Refused.addPayment(o.Began)
	} else if took > slowFrom {
		s.Slow.addPayment(o.Began)
	}
	blames := func(except string) bool {
		return slices.ContainsFunc(o.Declines, func(d client.Decline) bool {
			return d.Code == "region_unreachable" && d.Region != except
		})
	}
	after := o.Began.Sub(s.Began).Seconds() >= s.LeaderAfter
	switch {
	case s.LeaderAfter == 0:
	case after && (o.Unreachable || blames("")):
		s.WrongAfter++
	case blames(s.Region): // a region without a leader is not well
		s.WrongDuring++
	}
}

// Judge returns ErrMoney and ErrDeclined for the promises that were broken, or nil.
func (r *DrillReport) Judge() error {
	var all []error
	for _, s := range r.Steps {
		if s.Lost+s.Extra > 0 {
			all = append(all, fmt.Errorf("%w: %s: %d lost, %d extra", ErrMoney, s.Fault, s.Lost, s.Extra))
		}
		// A clock that steps ahead ends the legs under way before any change of leader.
		if s.WrongAfter > 0 || s.WrongDuring > 0 && s.Fault != "clock_step" {
			all = append(all, fmt.Errorf("%w: %s: %d that began before the new leader, %d after", ErrDeclined, s.Fault,
				s.WrongDuring, s.WrongAfter))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(r.Invariants)) {
		if text := r.Invariants[name]; text != "ok" {
			all = append(all, fmt.Errorf("%w: %s %s", ErrMoney, name, text))
		}
	}
	return errors.Join(all...)
}

//go:embed report.md.tmpl
var pageText string

// WritePage writes the report as Markdown.
func (r *DrillReport) WritePage(w io.Writer) error {
	page, err := template.New("").Funcs(template.FuncMap{
		"how":     func(s Step) string { return s.method.how },
		"promise": func(s Step) string { return s.method.promise },
		"spell":   func(s Spell) string { return fmt.Sprintf("%.1f (%d)", s.Seconds, s.Payments) },
	}).Parse(pageText)
	if err != nil {
		return err
	}
	left := slices.DeleteFunc(FaultNames(), func(name string) bool {
		return slices.ContainsFunc(r.Steps, func(s Step) bool { return s.Fault == name })
	})
	return page.Execute(w, map[string]any{
		"Run": r, "Broken": r.Judge(), "Left": left, "Rate": drillRate, "Slow": slowFrom, "Attempt": attemptWait,
		"Names": check.Names(),
	})
}
