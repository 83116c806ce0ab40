package operate

// This file has the commands of gateway rules. Only list, apply and withdraw need a running region.

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/rulebook"
	"gongji/gateway/internal/support/textfile"
	"gongji/gateway/usage"
)

// decisionsMax bounds a file of decisions, in bytes: a payment has at most eight holds, each about a KiB.
const decisionsMax = 1 << 20

// RuleCommands are the commands about regional rules.
type RuleCommands struct {
	Check    rulesCheck    `cmd:"" help:"Report all problems in rules files. Exits with 1 if there are any."`
	Diff     rulesDiff     `cmd:"" help:"Show the differences between two rules files."`
	Explain  rulesExplain  `cmd:"" help:"Explain the decision about a payment from its recorded facts."`
	Show     rulesShow     `cmd:"" help:"Print built-in sample rules (invented data). 100000 is the template."`
	Schema   rulesSchema   `cmd:"" help:"Print the JSON Schema of a rules file, for editors."`
	List     rulesList     `cmd:"" help:"List the rule versions of a running region."`
	Apply    rulesApply    `cmd:"" help:"Add a rule version to a running region."`
	Withdraw rulesWithdraw `cmd:"" help:"Withdraw a version that is not yet in force."`
}

// ErrInvalidRules follows the list of problems in a rules file.
var ErrInvalidRules = cli.RefuseWith("the rules are invalid: fix the problems above", "规则有误：请更正上述问题")

type rulesCheck struct {
	Files []string `arg:"" name:"file" help:"Rules files."`
}

// Run reads every file.
func (c *rulesCheck) Run(p *cli.Program) error {
	bad := false
	for _, path := range c.Files {
		r, err := rulebook.ReadFile(path)
		if err != nil {
			bad = true
			PrintRuleProblems(p, path, err)
			continue
		}
		if err = p.Print("%s: ok: region %s, in force from %s\n", path, r.Region, r.EffectiveFrom); err != nil {
			return err
		}
		if err = printSeasons(p, path, &r); err != nil {
			return err
		}
	}
	if bad {
		return ErrInvalidRules
	}
	return nil
}

// printSeasons prints the insured year of each current or next premium season.
func printSeasons(p *cli.Program, path string, r *policy.Rules) error {
	var err error
	for _, premium := range r.Premiums {
		day := max(r.EffectiveFrom, date.Of(p.Now()))
		for last := day + 366; day < last && !premium.InSeason(day); {
			day++
		}
		err = errors.Join(err, p.Print("%s: %s: the season that ends on %s collects for the insured year %d\n", path,
			premium.Purpose, day+date.Date(premium.DaysLeft(day)-1), premium.CollectsFor(day))) //nolint:gosec // days of a year
		if !premium.MandatesOff && premium.InsuredYear != premium.CollectsFor(day) {
			p.Warn("%s: %s: mandates will not collect this amount in that season, because insured_year is %d\n", path,
				premium.Purpose, premium.InsuredYear)
		}
	}
	return err
}

// PrintRuleProblems prints what is wrong with a file, a line each: FILE:LINE: FIELD: reason / 原因.
func PrintRuleProblems(p *cli.Program, path string, err error) {
	wrong, ok := errors.AsType[*rulebook.ProblemsError](err)
	if !ok {
		p.Warn("%s: %v\n", path, err)
		return
	}
	for _, x := range wrong.Problems {
		field := cmp.Or(x.Field, "document")
		p.Warn("%s:%d: %s: %s\n", path, x.Line, field, p.Err.SayPair(x.Reason, x.ReasonZH))
	}
}

type rulesDiff struct {
	A string `arg:"" help:"Old rules file."`
	B string `arg:"" help:"New rules file."`
}

// Run prints a line for each change, and nothing if the documents say the same.
func (d *rulesDiff) Run(p *cli.Program) error {
	a, errA := rulebook.ReadEarlierFile(d.A)
	b, errB := rulebook.ReadEarlierFile(d.B)
	for path, err := range map[string]error{d.A: errA, d.B: errB} {
		if err != nil {
			PrintRuleProblems(p, path, err)
		}
	}
	if errA != nil || errB != nil {
		return ErrInvalidRules
	}
	changes, err := rulebook.Diff(a, b)
	for _, c := range changes {
		err = errors.Join(err, p.Print("%s\n", c))
	}
	return err
}

type rulesExplain struct {
	Payment string `required:"" placeholder:"FILE" help:"Response of /admin/v1/decisions?payment=ID, or - for stdin."`
}

// Run reads the file and prints every decision in it.
func (e *rulesExplain) Run(p *cli.Program) error {
	data, err := textfile.ReadInput(e.Payment, decisionsMax)
	if err != nil {
		return err
	}
	var all rulebook.Decisions
	if err = json.Unmarshal(data, &all); err != nil {
		return cli.Errorf("%s is not a response of /admin/v1/decisions: %w", e.Payment, err)
	}
	if len(all.Decisions) == 0 {
		return cli.Errorf("%s contains no decision", e.Payment)
	}
	for i, d := range all.Decisions {
		x, err := d.Explain()
		if err != nil {
			return err
		}
		lines := []string{fmt.Sprintf("[%d/%d] %q %q", i+1, len(all.Decisions), d.PaymentID, d.HoldID)}
		if p.Out.Language != usage.English {
			lines = append(lines, x.ZH...)
		}
		if p.Out.Language != usage.Chinese {
			lines = append(lines, x.EN...)
		}
		if err = p.Print("%s\n", strings.Join(lines, "\n")); err != nil {
			return err
		}
	}
	return nil
}

type rulesShow struct {
	Region string `arg:"" help:"Region code."`
}

// Run prints the built-in document with its comments.
func (s *rulesShow) Run(p *cli.Program) error {
	doc, err := rulebook.Document(s.Region)
	if errors.Is(err, policy.ErrNoRules) {
		return cli.Errorf("there are no built-in rules for %q: choose one of %s or %s", s.Region,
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
func (*rulesSchema) Run(p *cli.Program) error {
	_, err := p.Stdout.Write(rulebook.Schema())
	return err
}

type rulesList struct{ cli.RemoteList }

// Run prints a line for each version.
func (l *rulesList) Run(ctx context.Context, p *cli.Program) error {
	if l.WantsJSON() {
		return l.Remote.CopyAnswer(ctx, p, "/admin/v1/rules")
	}
	all, err := cli.GetAnswer[admin.RulesVersions](ctx, p, l.Remote, "/admin/v1/rules")
	if err != nil {
		return err
	}
	for _, v := range all.Versions {
		err = errors.Join(err, p.Print("%q %q %q\n", all.Region, v.EffectiveFrom, v.State))
	}
	return err
}

type rulesApply struct {
	cli.RemoteFlags

	File string `arg:"" help:"Rules file."`
}

// Run checks the document here, and then sends it to the region.
func (a *rulesApply) Run(ctx context.Context, p *cli.Program) error {
	r, err := rulebook.ReadFile(a.File)
	if err != nil {
		PrintRuleProblems(p, a.File, err)
		return ErrInvalidRules
	}
	doc, err := textfile.Read(a.File, rulebook.DocumentMax)
	if err != nil {
		return err
	}
	c := cli.Call{Method: http.MethodPost, Path: "/admin/v1/rules", Kind: "application/yaml", Body: doc}
	if _, err = a.Remote.SendCall(ctx, p, c); err != nil {
		return err
	}
	return p.Print("region %s: in force from %s\n", r.Region, r.EffectiveFrom)
}

type rulesWithdraw struct {
	cli.RemoteFlags

	From string `arg:"" help:"Effective date of the version, YYYY-MM-DD."`
}

// Run withdraws the version.
func (w *rulesWithdraw) Run(ctx context.Context, p *cli.Program) error {
	from, err := date.Parse(w.From)
	if err != nil {
		return cli.UsageErrorf("%w", err)
	}
	if _, err = w.Remote.DoJSON(ctx, p, http.MethodDelete, "/admin/v1/rules/"+from.String(), nil); err != nil {
		return err
	}
	return p.Print("withdrawn: %s\n", from)
}
