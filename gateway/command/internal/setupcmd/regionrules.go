package setupcmd

// This file reads a new region's rules, institutions and people, and rejects those that are not its own.

import (
	"context"
	"encoding/json"
	"errors"
	"regexp"
	"slices"
	"strings"

	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/accounts"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/command/internal/operate"
	"gongji/gateway/config"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/peoplefile"
	"gongji/gateway/internal/formats/rulebook"
	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/support/lists"
	"gongji/internal/bilingual"
)

// readRules accepts the invented rules only if region.yaml asks for them, and never for a core system's accounts.
func (r *newRegion) readRules() (policy.Rules, error) {
	if r.Rules == "" && r.conf.Adapter.Kind != config.AdapterEmbedded {
		return policy.Rules{}, cli.RefuseWith("rules: sample is only for a trial with the embedded account store: "+
			"write the region's own rules (docs/rules.md)",
			"rules: sample 仅用于内置账本的试用：请编写本统筹区自己的规则（docs/rules.md）")
	}
	if r.Rules == "" {
		return rulebook.LoadBuiltIn(r.conf.Region)
	}
	rules, err := rulebook.ReadFile(r.Rules)
	switch {
	case err != nil:
		operate.PrintRuleProblems(r.p, r.Rules, err)
		return rules, operate.ErrInvalidRules
	case rules.Region != r.conf.Region:
		return rules, cli.RefuseWith("%s has the rules of region %s, but the invitation is for %s: use this region's rules",
			"%s 是统筹区 %s 的规则，而邀请函是给 %s 的：请使用本统筹区的规则", r.Rules, rules.Region, r.conf.Region)
	case rulebook.IsSample(rules):
		return rules, cli.RefuseWith("%s is still the sample: delete its invented institutions, and replace its shares "+
			"and limits with the region's policy", "%s 仍是示例：请删除其中虚构的定点机构，并把比例和限额改为本区政策", r.Rules)
	case isForeignHotline(rules.Hotline, rules.Region):
		return rules, cli.RefuseWith("%s has the hotline %s, which is not in region %s: set hotline to its own number",
			"%s 中的热线 %s 不属于统筹区 %s：请将 hotline 改为本地热线", r.Rules, rules.Hotline, rules.Region)
	}
	return rules, nil
}

// isForeignHotline knows only the area codes of the four municipalities. The template has that of Beijing.
func isForeignHotline(hotline, region string) bool {
	for area, province := range map[string]string{"010-": "11", "021-": "31", "022-": "12", "023-": "50"} {
		if strings.HasPrefix(hotline, area) != strings.HasPrefix(region, province) {
			return true
		}
	}
	return false
}

// readTables checks the rules, and reads the institutions into the content and the insured people into the files.
func (r *newRegion) readTables(ctx context.Context) error {
	rules, err := r.readRules()
	if err == nil && r.Institutions != "" {
		err = r.readInstitutions(ctx, lists.Map(rules.Institutions, func(i policy.Institution) string { return i.Code }))
	}
	if err == nil && r.People != "" {
		r.draft.Files[peopleName], err = convertPeople(ctx, r.p, r.People, rules.UsesOpening())
	}
	return err
}

func (r *newRegion) readInstitutions(ctx context.Context, inRules []string) error {
	list, err := (&accounts.InstitutionsImport{File: r.Institutions, Action: "put"}).ReadFile(ctx, r.p)
	codes := lists.Map(list.Put, func(i admin.Institution) string { return i.Code })
	if err == nil && areForeign(codes, r.conf.Region) {
		err = cli.RefuseWith("by their codes, all of these institutions are outside region %s",
			"从代码看，这些机构均不在统筹区 %s", r.conf.Region)
	}
	if err != nil {
		return errors.Join(err, cli.RefuseWith("correct %s, or omit it and run gateway institutions import after the start",
			"请更正 %s，或先删去该项，启动后再执行 gateway institutions import", r.Institutions))
	}
	r.content.Institutions = list.Put
	known := slices.Concat(codes, inRules, []string{access.AllInstitutions})
	for _, platform := range r.draft.Plan.Platforms {
		for _, code := range platform.Institutions {
			if !slices.Contains(known, code) {
				return cli.RefuseWith("%s lacks the institution %s of the platform %s: correct the code, or add it",
					"%[1]s 中没有平台 %[3]s 的机构 %[2]s：请更正该代码，或将其列入", r.Institutions, code, platform.Name)
			}
		}
	}
	return nil
}

// nationalCode has a letter for the kind of institution, and then the code of the place where it is.
var nationalCode = regexp.MustCompile(`^[A-Z]\d{11}$`)

// areForeign reports whether there are national codes, and none is in the region's city. A pool of a whole province
// has no city.
func areForeign(codes []string, region string) bool {
	place := region[:4]
	if strings.HasSuffix(place, "00") || strings.HasSuffix(place, "99") {
		place = region[:2]
	}
	return slices.ContainsFunc(codes, nationalCode.MatchString) && !slices.ContainsFunc(codes, func(code string) bool {
		return nationalCode.MatchString(code) && strings.HasPrefix(code[1:], place)
	})
}

func convertPeople(ctx context.Context, p *cli.Program, path string, needsOpening bool) ([]byte, error) {
	var list config.People
	var noOpening spreadsheet.Rows
	err := new(accounts.FileChoice).CheckFile(ctx, p, bilingual.Format("nothing was created", "未生成任何文件"),
		func(choice spreadsheet.Choice, refusals *spreadsheet.Refusals) (spreadsheet.About, error) {
			list.People = nil
			sum, err := peoplefile.File{Path: path, Choice: choice}.Each(refusals, func(_ int, who config.Person) error {
				list.People = append(list.People, who)
				return nil
			})
			noOpening = sum.NoYear
			return sum.About, err
		})
	if err == nil && needsOpening {
		err = accounts.RefuseMissingOpenings(&noOpening)
	}
	if err != nil {
		return nil, err
	}
	return json.Marshal(list)
}
