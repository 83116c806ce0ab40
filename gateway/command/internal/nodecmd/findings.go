package nodecmd

// This file prints the findings of gateway check and gateway status.

import (
	"errors"
	"time"

	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/cluster/fitness"
	"gongji/gateway/internal/support/finding"
)

// findingPrinter prints findings as they come.
type findingPrinter struct {
	p      *cli.Program
	failed int
	found  map[string]bool // the steps that have warned or failed
	err    error
}

// Report prints the finding of a step, and records it for Outcome.
func (r *findingPrinter) Report(step string, f finding.Finding) {
	if f.Step = step; f.Verdict == finding.Failed {
		r.failed++
	}
	if f.Verdict != finding.Good {
		if r.found == nil {
			r.found = map[string]bool{}
		}
		r.found[step] = true
	}
	p := r.p
	r.err = errors.Join(r.err, p.Print("%s\n", r.p.Out.FormatFinding(f)))
}

// HasFailed reports whether a step has failed.
func (r *findingPrinter) HasFailed() bool { return r.failed > 0 }

// Outcome is ErrRefused if a step has failed.
func (r *findingPrinter) Outcome() error {
	if r.HasFailed() {
		return errors.Join(r.err, cli.RefuseWith("failed checks: %d (see the lines marked FAIL)", "%d 项未通过", r.failed))
	}
	return r.err
}

func (r *findingPrinter) judgeEnd(what string, end time.Time, en, zh string) finding.Finding {
	return fitness.JudgeEnd(r.p.Now(), what, end, en, zh)
}

func (r *findingPrinter) reportDirectoryEnd(version uint64, end time.Time) {
	r.Report("directory", r.judgeEnd(r.p.Out.Sprintf("version %d", version), end,
		"Ask the federation authority to run gateway office renew.", "请联盟办公室续期：gateway office renew。"))
}
