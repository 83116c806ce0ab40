package accounts

// This file reviews the dry run of a correction: what it changes, and which imported grants the file lacks.

import (
	"context"
	"errors"
	"net/url"
	"slices"

	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/ops/grantimport"
)

const absentShown = 20

// correctionPlan is what the dry run of a correction has found.
type correctionPlan struct {
	changes   [][]admin.GrantChange // of each part
	isLive    []bool                // whether the part has a change that is not rejected
	rejected  int
	exceeding int
	absent    []admin.ImportedGrant
}

func (c *correctionPlan) add(part int, r *admin.GrantResult) {
	isRejected := r.State == admin.GrantRejected
	if isRejected {
		c.rejected++
	}
	if r.Excess != "" {
		c.exceeding++
	}
	if r.Planned != nil {
		c.changes[part] = append(c.changes[part], *r.Planned)
		c.isLive[part] = c.isLive[part] || !isRejected
	}
}

// review collects the results of a dry run, and prints what the second operator will see.
func (s *grantSender) review(ctx context.Context) error {
	plan, inFile := &s.plan, map[string]bool{}
	for at, results := range s.results {
		for i := range results {
			r := &results[i]
			if r.Key == "" && r.State != admin.GrantRejected {
				return cli.RefuseWith("the region's leader has an earlier release: finish the upgrade first",
					"本统筹区的主节点仍是较早的版本：请先完成升级")
			}
			inFile[r.Key] = true
			plan.add(at, r)
		}
	}
	if err := s.findAbsent(ctx, inFile); err != nil {
		return err
	}
	sums, ordered := grantimport.SumChanges(slices.Concat(plan.changes...))
	var err error
	for _, change := range ordered[:min(len(ordered), ledger.ImportChangesMax)] {
		line := grantimport.DescribeChange(change)
		err = errors.Join(err, s.p.Print("%s\n", s.p.Out.Choose(line.EN, line.ZH, line.EN)))
	}
	for _, sum := range sums {
		tell(s.p, grantimport.DescribeSum(sum))
	}
	if r := plan.summarize(); r.Absent > 0 {
		tell(s.p, grantimport.DescribeAbsent(r.Absent, r.AbsentExamples))
	}
	return err
}

func (s *grantSender) findAbsent(ctx context.Context, inFile map[string]bool) error {
	for after := ""; ; {
		page, err := cli.GetAnswer[admin.ImportedGrants](ctx, s.p, s.to,
			admin.GrantImportsPath+"?after="+url.QueryEscape(after))
		for _, g := range page.Grants {
			if !inFile[g.Key] {
				s.plan.absent = append(s.plan.absent, g)
			}
		}
		if after = page.Next; after == "" {
			return err
		}
	}
}

func (c *correctionPlan) summarize() *admin.GrantReview {
	r := &admin.GrantReview{Rejected: c.rejected, Exceeding: c.exceeding, Absent: len(c.absent)}
	for _, g := range c.absent[:min(len(c.absent), absentShown)] {
		r.AbsentExamples = append(r.AbsentExamples, g.Reference)
	}
	return r
}

// planCorrection makes the dry run that precedes the approval request.
func (s *grantSender) planCorrection(ctx context.Context) error {
	if err := s.sendParts(ctx); err != nil {
		return err
	}
	err := s.review(ctx)
	clear(s.results)
	if s.plan.rejected > 0 {
		s.p.Warn("%[1]d rows are rejected: add --dry-run to see them / 有 %[1]d 行被拒绝：加 --dry-run 可查看\n", s.plan.rejected)
	}
	return err
}
