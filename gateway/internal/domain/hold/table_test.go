package hold_test

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/money"
)

// The table in testdata is the whole truth of the home's side. It is written by -rewrite and read in review.
var rewrite = flag.Bool("rewrite", false, "write the table in testdata anew")

var (
	start    = time.Date(2026, 11, 20, 2, 0, 0, 0, time.UTC)
	decideBy = start.Add(15 * time.Minute)
	soon     = start.Add(10 * time.Second)
)

func newHold() *hold.Hold {
	return &hold.Hold{
		ID: "h-310000-x-1", PaymentID: "p-310000-x", Origin: "310000", GrantID: "g-110000-a",
		Asked: 10000, DecideBy: decideBy,
	}
}

// newPlacedHold is a hold of 80.00 of 100.00 asked.
func newPlacedHold() *hold.Hold {
	h := newHold()
	h.Request(start)
	h.Check(start, 8000, code.PaymentLimit, "")
	h.OnCoreHeld(start, 8000)
	return h
}

// inState brings a hold into a state; of requested there are two, before and after the check of the rules.
func inState(t *testing.T, s hold.State) *hold.Hold {
	t.Helper()
	h := newPlacedHold()
	switch s {
	case hold.Requested:
		h = newHold()
		h.Request(start)
		h.Check(start, 8000, code.PaymentLimit, "")
	case hold.Placed:
	case hold.Declined:
		h = newHold()
		h.Request(start)
		h.Check(start, 0, "", code.VisitLimit)
	case hold.Abandoning:
		h = inState(t, hold.Requested)
		h.Release(start, "act")
	case hold.InDoubt:
		h.Expire(decideBy.Add(hold.Grace))
	case hold.Capturing:
		h.Capture(start, "act", 5000)
	case hold.Undoing:
		h.Capture(start, "act", 5000)
		h.OnCoreRefusedCapture(start)
	case hold.Releasing:
		h.Release(start, "act")
	case hold.Released:
		h.Release(start, "act")
		h.OnCoreReleased(start)
	case hold.Captured:
		h.Capture(start, "act", 5000)
		h.OnCoreCaptured(start, 5000)
	case hold.CaptureFailed:
		h.Capture(start, "act", 5000)
		h.OnCoreRefusedCapture(start)
		h.OnCoreReleased(start)
	}
	if h.State != s {
		t.Fatalf("%s came out as %s", s, h.State)
	}
	return h
}

type event struct {
	name string
	do   func(h *hold.Hold) ([]hold.Action, code.Code)
}

func actionsEvent(name string, do func(h *hold.Hold) []hold.Action) event {
	return event{name, func(h *hold.Hold) ([]hold.Action, code.Code) { return do(h), "" }}
}

func allEvents() []event {
	far := decideBy.Add(240 * time.Hour)
	return []event{
		actionsEvent("rules allow", func(h *hold.Hold) []hold.Action {
			return h.Check(soon, 7000, code.VisitLimit,
				"")
		}),
		actionsEvent("rules refuse", func(h *hold.Hold) []hold.Action {
			return h.Check(soon, 0, "",
				code.AnnualQuota)
		}),
		actionsEvent("core holds all", func(h *hold.Hold) []hold.Action { return h.OnCoreHeld(soon, 8000) }),
		actionsEvent("core holds a part", func(h *hold.Hold) []hold.Action { return h.OnCoreHeld(soon, 1) }),
		actionsEvent("core holds nothing", func(h *hold.Hold) []hold.Action { return h.OnCoreHeld(soon, 0) }),
		actionsEvent("core holds too much", func(h *hold.Hold) []hold.Action { return h.OnCoreHeld(soon, 1<<60) }),
		actionsEvent("core refuses to hold", func(h *hold.Hold) []hold.Action {
			return h.OnCoreRefusedHold(soon, code.BalanceInsufficient)
		}),
		actionsEvent("capture", func(h *hold.Hold) []hold.Action { return h.Capture(soon, "act-2", 6000) }),
		actionsEvent("capture too much", func(h *hold.Hold) []hold.Action { return h.Capture(soon, "act-2", 1<<60) }),
		actionsEvent("release", func(h *hold.Hold) []hold.Action { return h.Release(soon, "act-2") }),
		actionsEvent("core captured", func(h *hold.Hold) []hold.Action { return h.OnCoreCaptured(soon, 5000) }),
		actionsEvent("core captured nonsense", func(h *hold.Hold) []hold.Action { return h.OnCoreCaptured(soon, -1) }),
		actionsEvent("core refuses to capture", func(h *hold.Hold) []hold.Action { return h.OnCoreRefusedCapture(soon) }),
		actionsEvent("core released", func(h *hold.Hold) []hold.Action { return h.OnCoreReleased(soon) }),
		actionsEvent("time, nothing due", func(h *hold.Hold) []hold.Action { return h.Expire(start) }),
		actionsEvent("time, a call is due", func(h *hold.Hold) []hold.Action { return h.Expire(soon) }),
		actionsEvent("time, decide_by", func(h *hold.Hold) []hold.Action { return h.Expire(decideBy) }),
		actionsEvent("time, long after", func(h *hold.Hold) []hold.Action { return h.Expire(far) }),
		{"one operator", func(h *hold.Hold) ([]hold.Action, code.Code) { return h.ForceRelease(soon, "li") }},
		{"one operator twice", func(h *hold.Hold) ([]hold.Action, code.Code) {
			_, _ = h.ForceRelease(soon, "li")
			return h.ForceRelease(soon, "li")
		}},
		{"two operators", func(h *hold.Hold) ([]hold.Action, code.Code) {
			_, _ = h.ForceRelease(soon, "li")
			return h.ForceRelease(soon, "wang")
		}},
	}
}

func actionsText(list []hold.Action) string {
	words := map[hold.Action]string{
		hold.CallPerson: "call person", hold.CallHold: "call hold", hold.CallCapture: "call capture",
		hold.CallRelease: "call release", hold.SendAnswer: "tell answer", hold.SendOutcome: "tell outcome",
		hold.SendForced: "tell forced", hold.AskOrigin: "ask origin", hold.Free: "free",
	}
	out := make([]string, 0, len(list))
	for _, a := range list {
		out = append(out, words[a])
	}
	if len(out) == 0 {
		return "-"
	}
	return strings.Join(out, ", ")
}

func writeTable(b *strings.Builder, title string, of func() *hold.Hold) {
	fmt.Fprintf(b, "%s\n", title)
	for _, e := range allEvents() {
		h := of()
		do, code := e.do(h)
		word := ""
		if code != "" {
			word = " [" + string(code) + "]"
		}
		fmt.Fprintf(b, "  %-24s → %-14s | amount %s, take %s, captured %s, counts %s | %s%s\n",
			e.name, h.State, h.Amount, h.Take, h.Captured, h.UsedAmount(), actionsText(do), word)
	}
}

// TestTransitions is every state and every event.
func TestTransitions(t *testing.T) {
	t.Parallel()
	var b strings.Builder
	writeTable(&b, "requested, the rules not checked", func() *hold.Hold {
		h := newHold()
		h.Request(start)
		return h
	})
	for _, s := range hold.States() {
		writeTable(&b, s.String(), func() *hold.Hold { return inState(t, s) })
	}
	compareTable(t, "testdata/transitions.txt", b.String())
}

func compareTable(t *testing.T, path, got string) {
	t.Helper()
	if *rewrite {
		if err := os.WriteFile(path, []byte(got), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	a, b := strings.Split(got, "\n"), strings.Split(string(want), "\n")
	for i := range max(len(a), len(b)) {
		var x, y string
		if i < len(a) {
			x = a[i]
		}
		if i < len(b) {
			y = b[i]
		}
		if x != y {
			t.Errorf("%s:%d\n got %q\nwant %q", path, i+1, x, y)
		}
	}
}

// TestSomebodyMovesItOn: every state that is not final has an owner that moves it on and a time at which it wakes;
// a final one has neither. The list comes from States.
func TestSomebodyMovesItOn(t *testing.T) {
	t.Parallel()
	for _, s := range hold.States() {
		h := inState(t, s)
		if s.Final() {
			if h.PendingCall() != 0 || !h.WakeAt.IsZero() || len(h.Expire(h.DecideBy.Add(time.Hour*1e5))) != 0 {
				t.Errorf("%s is final, calls %d, wakes at %s", s, h.PendingCall(), h.WakeAt)
			}
			continue
		}
		if h.WakeAt.IsZero() {
			t.Errorf("%s never wakes", s)
		}
		owner := h.PendingCall()
		if s == hold.Placed || s == hold.InDoubt {
			owner = hold.AskOrigin
		}
		if owner == 0 {
			t.Errorf("nobody moves %s on", s)
		}
		// What the owner does, it does again at each deadline, for ever.
		for range 20 {
			at := h.WakeAt
			do := h.Expire(at)
			if h.State == hold.Abandoning {
				owner = hold.CallRelease // given up at decide_by, before it was placed
			}
			if len(do) != 1 || do[0] != owner || !h.WakeAt.After(at) {
				t.Fatalf("%s at its deadline: %s, wakes at %s", s, actionsText(do), h.WakeAt)
			}
		}
	}
}

// TestWords: the states' own words, and the words of the API.
func TestWords(t *testing.T) {
	t.Parallel()
	var own, shown []string
	for _, s := range hold.States() {
		own, shown = append(own, s.String()), append(shown, s.API())
	}
	if got := strings.Join(own, " "); got != "requested placed declined abandoning in_doubt capturing undoing releasing "+
		"released captured capture_failed" {
		t.Error(got)
	}
	if got := strings.Join(shown, ","); got != "requested,placed,declined,releasing,in_doubt,capturing,capturing,"+
		"releasing,released,captured,capture_failed" {
		t.Error(got)
	}
	if hold.State(0).String() != "state(0)" || hold.State(77).API() != "state(77)" {
		t.Error("a state that is none must show as such")
	}
}

// TestLate: a hold that arrives after its own deadline holds nothing.
func TestLate(t *testing.T) {
	t.Parallel()
	h := newHold()
	do := h.DeclineLate(decideBy)
	if h.State != hold.Declined || h.Code != code.RegionUnreachable || actionsText(do) != "tell answer" {
		t.Errorf("%s %s: %s", h.State, h.Code, actionsText(do))
	}
	if money.Amount(0) != h.UsedAmount() {
		t.Error("it counts")
	}
}
