// Package finding represents the results of diagnostic commands. A result says what was found and suggests a fix, in
// Chinese and English.
package finding

import (
	"fmt"
	"strings"
	"unicode"
)

// Verdict is how a step has ended.
type Verdict string

// The verdicts.
const (
	Good    Verdict = "ok"
	Warning Verdict = "warn" // it works all the same
	Failed  Verdict = "FAIL"
)

// Finding is what a step has found.
type Finding struct {
	Step         string
	Verdict      Verdict
	ZH, EN       string
	Seen         string // the same in both languages; may come from the server
	FixZH, FixEN string
	Cause        error // is set if Seen is the text of an error, which a command may translate
}

// Pass says that something is well.
func Pass(en, zh string) Finding { return Finding{Verdict: Good, ZH: zh, EN: en} }

// Warn says that something wants a look.
func Warn(en, zh string) Finding { return Finding{Verdict: Warning, ZH: zh, EN: en} }

// Fail says that something does not work.
func Fail(en, zh string) Finding { return Finding{Verdict: Failed, ZH: zh, EN: en} }

// Show adds what was seen.
func (f Finding) Show(what any) Finding {
	f.Seen = fmt.Sprint(what)
	f.Cause, _ = what.(error)
	return f
}

// Fix adds what to do.
func (f Finding) Fix(en, zh string) Finding {
	f.FixZH, f.FixEN = zh, en
	return f
}

// String is one line, and two more for a fix. It has nothing that could steer a terminal.
func (f Finding) String() string {
	line := fmt.Sprintf("%-4s  %-9s  %s / %s", f.Verdict, f.Step, f.ZH, f.EN)
	if f.Seen != "" {
		line += ": " + strings.Join(strings.FieldsFunc(f.Seen, func(r rune) bool { return !unicode.IsPrint(r) }), " ")
	}
	if f.FixEN != "" {
		line += "\n      → " + f.FixZH + "\n      → " + f.FixEN
	}
	return line
}
