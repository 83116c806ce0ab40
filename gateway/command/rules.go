package command

// This file has the commands of gateway rules that need no running region.

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/rulebook"
	"gongji/gateway/internal/support/textfile"
)

// decisionsMax bounds a file of decisions, in bytes: a payment has at most eight holds, each about a KiB.
const decisionsMax = 1 << 20

// rules are the commands about regional rules.
type rules struct {
	Check    rulesCheck    `cmd:"" help:"Say everything that is wrong with documents; status 1 if anything is."`
	Diff     rulesDiff     `cmd:"" help:"Say what the second document changes in the first."`
	Explain  rulesExplain  `cmd:"" help:"Say in words why a payment got what it got, from the recorded facts."`
	Show     rulesShow     `cmd:"" help:"Print a built-in sample (invented test data); 100000 is the template."`
	Schema   rulesSchema   `cmd:"" help:"Print the JSON Schema of a document, for editors."`
	List     rulesList     `cmd:"" help:"List the versions of a running region."`
	Apply    rulesApply    `cmd:"" help:"Bring a document into a running region's log."`
	Withdraw rulesWithdraw `cmd:"" help:"Take back a version that is not yet in force."`
}

type rulesCheck struct {
	Files []string `arg:"" name:"file" help:"Documents."`
}

// Run reads every file.
func (c *rulesCheck) Run(p *Program) error {
	bad := false
	for _, path := range c.Files {
		r, err := rulebook.ReadFile(path)
		if err != nil {
			bad = true
			p.printProblems(path, err)
			continue
		}
		if err = p.print("%s: ok: region %s, in force from %s\n", path, r.Region, r.EffectiveFrom); err != nil {
			return err
		}
	}
	if bad {
		return ErrRefused
	}
	return nil
}

// printProblems prints what is wrong with a file, a line each: FILE:LINE: FIELD: reason / 原因.
func (p *Program) printProblems(path string, err error) {
	wrong, ok := errors.AsType[*rulebook.ProblemsError](err)
	if !ok {
		_, _ = fmt.Fprintf(p.Stderr, "%s: %v\n", path, err)
		return
	}
	for _, x := range wrong.Problems {
		field := cmp.Or(x.Field, "document")
		_, _ = fmt.Fprintf(p.Stderr, "%s:%d: %s: %s / %s\n", path, x.Line, field, x.Reason, x.ReasonZH)
	}
}

func (p *Program) print(format string, args ...any) error {
	_, err := fmt.Fprintf(p.Stdout, format, args...)
	return err
}

type rulesDiff struct {
	A string `arg:"" help:"The document before."`
	B string `arg:"" help:"The document after."`
}

// Run prints a line for each change, and nothing if the documents say the same.
func (d *rulesDiff) Run(p *Program) error {
	a, errA := rulebook.ReadFile(d.A)
	b, errB := rulebook.ReadFile(d.B)
	for path, err := range map[string]error{d.A: errA, d.B: errB} {
		if err != nil {
			p.printProblems(path, err)
		}
	}
	if errA != nil || errB != nil {
		return ErrRefused
	}
	changes, err := rulebook.Diff(a, b)
	for _, c := range changes {
		err = errors.Join(err, p.print("%s\n", c))
	}
	return err
}

type rulesExplain struct {
	Payment string `required:"" placeholder:"FILE" help:"What /admin/v1/decisions?payment=ID gave; -: standard input."`
	Lang    string `enum:"both,zh,en" default:"both" help:"Language: both, zh or en."`
}

// Run reads the file and prints every decision in it.
func (e *rulesExplain) Run(p *Program) error {
	data, err := textfile.ReadInput(e.Payment, decisionsMax)
	if err != nil {
		return err
	}
	var all rulebook.Decisions
	if err = json.Unmarshal(data, &all); err != nil {
		return fmt.Errorf("command: %s is not what /admin/v1/decisions gives: %w", e.Payment, err)
	}
	if len(all.Decisions) == 0 {
		return fmt.Errorf("command: %s has no decision in it", e.Payment)
	}
	for i, d := range all.Decisions {
		x, err := d.Explain()
		if err != nil {
			return err
		}
		lines := []string{fmt.Sprintf("[%d/%d] %q %q", i+1, len(all.Decisions), d.PaymentID, d.HoldID)}
		if e.Lang != "en" {
			lines = append(lines, x.ZH...)
		}
		if e.Lang != "zh" {
			lines = append(lines, x.EN...)
		}
		if err = p.print("%s\n", strings.Join(lines, "\n")); err != nil {
			return err
		}
	}
	return nil
}

type rulesShow struct {
	Region string `arg:"" help:"Region code."`
}

// Run prints the built-in document with its comments.
func (s *rulesShow) Run(p *Program) error {
	doc, err := rulebook.Document(s.Region)
	if errors.Is(err, policy.ErrNoRules) {
		return fmt.Errorf("command: there is no built-in document of %q; there are %s and %s", s.Region,
			strings.Join(rulebook.Regions(), ", "), rulebook.National)
	}
	if err != nil {
		return err
	}
	_, err = p.Stdout.Write(doc)
	return err
}

type rulesSchema struct{}

// Run prints the schema.
func (*rulesSchema) Run(p *Program) error {
	_, err := p.Stdout.Write(rulebook.Schema())
	return err
}
