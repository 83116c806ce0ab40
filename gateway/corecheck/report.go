package corecheck

// This file makes the report from the results of the check and the recorded calls.

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/gateway/internal/domain/money"
)

// Verdict is the result for one promise.
type Verdict string

// The verdicts.
const (
	Kept       Verdict = "kept"
	Broken     Verdict = "broken"
	Absent     Verdict = "absent"      // not kept, but not claimed either: the gateway does without it
	NotOffered Verdict = "not_offered" // premiums and the calls for recovery, where the core has none
	NotRun     Verdict = "not_run"     // a test person was not given
)

// Results of a run.
const (
	Conforms      = "conforms"
	ConformsPart  = "conforms_in_part" // can be connected; some promise is absent or was not checked
	Fails         = "does_not_conform"
	NotAdmissible = "not_admitted" // neither remembers refusals nor makes releases final
)

// Report is the outcome of a run. Programs may rely on its JSON form: fields are added but never renamed, and the id of
// a promise keeps its meaning.
type Report struct {
	Version  int       `json:"version"` // 1
	Core     string    `json:"core"`
	Began    time.Time `json:"began"`
	Seconds  float64   `json:"seconds"`
	Result   string    `json:"result"`
	Claims   Claims    `json:"claims"`
	Account  string    `json:"account"` // the test account, masked
	Promises []Promise `json:"promises"`
	Speed    []Speed   `json:"speed"`
	// Records are the amounts that a person must look up in the core system, because no call returns them.
	Records []Text `json:"records,omitempty"`
}

// Claims are the core's adapters.Capabilities.
type Claims struct {
	NativeHolds       bool `json:"native_holds"`
	RemembersRefusals bool `json:"remembers_refusals"`
	ReleaseIsFinal    bool `json:"release_is_final"`
	Premiums          bool `json:"premiums"`
}

// Promise is one line of the report.
type Promise struct {
	ID        string     `json:"id"`
	Rule      string     `json:"rule"` // 1 to 5, or money, person, late, entries, input, premium
	Text      Text       `json:"text"`
	Verdict   Verdict    `json:"verdict"`
	Seen      *Text      `json:"seen,omitempty"`      // what was seen instead
	Exchanges []Exchange `json:"exchanges,omitempty"` // of a promise that was not kept
	Left      int        `json:"left,omitempty"`      // earlier exchanges that are not listed
}

// Speed is how fast the core answered one kind of call.
type Speed struct {
	Call       string  `json:"call"`
	Answered   int     `json:"answered"`
	Unanswered int     `json:"unanswered"`
	P50MS      float64 `json:"p50_ms"`
	P95MS      float64 `json:"p95_ms"`
	P99MS      float64 `json:"p99_ms"`
	MaxMS      float64 `json:"max_ms"`
}

func milliseconds(d time.Duration) float64 {
	return float64(d.Round(10*time.Microsecond)) / float64(time.Millisecond)
}

func verdictOf(c adaptertest.Check, claims adapters.Capabilities) Verdict {
	if c.Verdict == adaptertest.Absent && (c.Rule == "premium" && !claims.Premiums || c.Rule == "recover") {
		return NotOffered
	}
	return map[adaptertest.Verdict]Verdict{
		adaptertest.Kept: Kept, adaptertest.Broken: Broken, adaptertest.NotRun: NotRun, adaptertest.Absent: Absent,
	}[c.Verdict]
}

// makeReport makes the report of the run.
func (o Options) makeReport(calls *recorder, found adaptertest.Report, began time.Time) Report {
	r := Report{
		Version: 1, Core: o.Core, Began: began.UTC().Truncate(time.Second), Result: Conforms,
		Seconds: o.Clock().Sub(began).Round(100 * time.Millisecond).Seconds(), Account: o.People.Account.String(),
		Claims: Claims(found.Claims), Speed: calls.measureSpeed(),
	}
	for i, c := range found.Checks {
		p := Promise{Verdict: verdictOf(c, found.Claims)}
		p.ID, p.Text = promiseOf(c)
		p.Rule, _, _ = strings.Cut(c.Rule, ",") // the first rule of a check that tests two
		if c.Detail != "" {
			p.Seen = &Text{ZH: calls.mask.Replace(c.DetailZH), EN: calls.mask.Replace(c.Detail)}
		}
		if p.Verdict == Broken || p.Verdict == Absent {
			p.Exchanges, p.Left = calls.checks[i+1].exchanges, calls.checks[i+1].dropped
		}
		if p.Verdict == Kept {
			r.Records = append(r.Records, describeRecords(p.ID, calls.checks[i+1].exchanges)...)
		}
		if p.Verdict == Absent || p.Verdict == NotRun {
			r.Result = ConformsPart
		}
		r.Promises = append(r.Promises, p)
	}
	if !found.Claims.Admitted() {
		r.Result = NotAdmissible
	}
	if len(r.Of(Broken)) > 0 {
		r.Result = Fails
	}
	return r
}

// describeRecords says what a check has left in the region's own records. The check hold-after-capture captures and
// refunds a whole hold, so it leaves the same amounts whether the money is taken at the hold or at the capture.
func describeRecords(id string, exchanges []Exchange) []Text {
	for _, e := range exchanges {
		switch q := e.Request; {
		case id == "hold-after-capture" && e.Call == "hold":
			prefix, yuan := q.Ref[:strings.LastIndex(q.Ref, "-")+1], money.Amount(*q.Amount)
			return []Text{{
				fmt.Sprintf("网关无法读取您的账户流水，请自行核对：流水号以 %s 开头的记录应为支出、收入各一笔，金额均为 %s 元", prefix, yuan),
				fmt.Sprintf("The gateway cannot read your records of movements, so check them yourself: the references "+
					"that begin with %s must show one debit and one credit of %s yuan each", prefix, yuan),
			}}
		case id == "premium-once" && e.Call == "pay_premium":
			yuan := money.Amount(*q.Amount)
			return []Text{{
				fmt.Sprintf("另请核对缴费记录：测试居民 %d 年度的保费应为 %s 元", q.Year, yuan),
				fmt.Sprintf("Also check that the test resident's premium for %d is recorded as %s yuan", q.Year, yuan),
			}}
		}
	}
	return nil
}

// measureSpeed returns how long each kind of call took.
func (r *recorder) measureSpeed() []Speed {
	r.mu.Lock()
	defer r.mu.Unlock()
	var all []Speed
	for _, call := range []string{
		"person", "hold", "capture", "release", "refund", "void", "status", "entries", "premium_paid", "pay_premium",
		"open_holds", "generation", "raise_generation",
	} {
		took := slices.Sorted(slices.Values(r.took[call]))
		if len(took)+r.noReply[call] == 0 {
			continue
		}
		s := Speed{Call: call, Answered: len(took), Unanswered: r.noReply[call]}
		if n := len(took); n > 0 {
			at := func(percent int) float64 { return milliseconds(took[(n*percent+99)/100-1]) }
			s.P50MS, s.P95MS, s.P99MS, s.MaxMS = at(50), at(95), at(99), at(100)
		}
		all = append(all, s)
	}
	return all
}

// Of are the promises with a verdict.
func (r Report) Of(v Verdict) []Promise {
	var all []Promise
	for _, p := range r.Promises {
		if p.Verdict == v {
			all = append(all, p)
		}
	}
	return all
}

// Outcome is the result in words.
func (r Report) Outcome() Text {
	count := fmt.Sprintf("%d/%d", len(r.Of(Kept)), len(r.Promises)-len(r.Of(NotOffered)))
	switch r.Result {
	case Conforms:
		return Text{"符合：可以接入（" + count + "）", "conforms: it can be connected (" + count + ")"}
	case ConformsPart:
		return Text{
			"基本符合：可以接入，但有未检查或未承诺的条款（" + count + "）",
			"conforms in part: it can be connected, but some guarantees were not checked or are not claimed (" + count + ")",
		}
	case NotAdmissible:
		return Text{
			"不能接入：核心系统既不记住拒绝，解冻也不是最终的",
			"cannot be connected: the core system neither remembers rejections nor makes releases final",
		}
	}
	broken := len(r.Of(Broken))
	return Text{
		fmt.Sprintf("不符合：%d 条承诺未兑现，不能接入", broken),
		fmt.Sprintf("does not conform: failed checks: %d. Do not connect it", broken),
	}
}

// JSON writes the report for programs.
func (r Report) JSON(w io.Writer) error {
	e := json.NewEncoder(w)
	e.SetEscapeHTML(false)
	e.SetIndent("", "  ")
	return e.Encode(r)
}
