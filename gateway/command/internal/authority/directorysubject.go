package authority

// This file keeps certificates with an organization's name out of a directory that a member could not accept.

import (
	"slices"
	"strings"

	"gongji/federation"
	"gongji/federation/root"
	"gongji/gateway/command/internal/cli"
)

// addSubject states a name. Before the first one, every member must be known to support names. That includes a closed
// member as long as it has keys, because it still completes its payments.
func (c *dirAlias) addSubject(p *cli.Program, d *federation.DirectoryData) error {
	for _, code := range c.Upgraded {
		if _, listed := findMember(d.Members, federation.Region(code)); !listed {
			return cli.RefuseWith("%q is not a member: correct --upgraded", "%q 不是成员：请更正 --upgraded", code)
		}
	}
	isFirst := !d.StatesSubjects()
	if err := root.AddSubject(d, federation.Region(c.Region), c.Subject); err != nil || !isFirst {
		return err
	}
	store, err := c.readReports()
	if err != nil {
		return err
	}
	var old, silent []string
	for _, m := range d.Members {
		switch report := store.of(m.Code).Newest; {
		case m.State == federation.MemberClosed && findKeysEnd(m).Before(p.Now()):
		case p.Now().Sub(report.Made) > reportKept:
			silent = append(silent, string(m.Code))
		case !report.Subjects || isBeforeSupported(report):
			old = append(old, string(m.Code))
		}
	}
	silent = slices.DeleteFunc(silent, func(code string) bool { return slices.Contains(c.Upgraded, code) })
	switch {
	case len(old) > 0:
		return cli.RefuseWith("%s would reject the directory: wait for the upgrade, and read the new reports with gateway "+
			"office status", "%s 将拒绝该目录：请等待其升级完成，再用 gateway office status 读取新的报告", strings.Join(old, ","))
	case len(silent) > 0:
		return cli.RefuseWith("there is no recent report of %s, and an earlier release would reject the directory: run "+
			"gateway office status, or confirm the upgrade with each member and use --upgraded",
			"没有 %s 的近期报告，而较早的版本会拒绝该目录：请执行 gateway office status，或向各成员确认已升级后使用 --upgraded",
			strings.Join(silent, ","))
	}
	return nil
}

// warnOfNewMembers names the members that join a directory with stated names. They have not sent a report yet.
func warnOfNewMembers(p *cli.Program, before, after federation.DirectoryData) {
	if before.Version == 0 || !after.StatesSubjects() {
		return
	}
	for _, m := range after.Members {
		if _, listed := findMember(before.Members, m.Code); !listed {
			p.Warn("warning: the directory states certificate subjects, so %s cannot join with an earlier release\n", m.Code)
		}
	}
}
