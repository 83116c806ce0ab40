package authority

// This file has gateway office status.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"gongji/federation"
	"gongji/federation/root"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/command/internal/kafkacmd"
	"gongji/gateway/internal/formats/papers"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/finding"
	"gongji/gateway/internal/support/lists"
	trusted "gongji/gateway/trust"
)

const (
	// silentAfter is how old a member's newest report may be when the inbox is read.
	silentAfter = 7 * oneDay

	// The authority renews when this command asks. These two leave it two weeks before the regions begin to warn.
	renewBefore    = federation.ExpiryWarning + 14*oneDay
	requestWaitMax = 30 * oneDay

	listUrgent = 2 * oneDay // The regions warn one day before a revocation list is due.

	renewEN = "Run gateway office renew, and then sign and publish."
	renewZH = "请执行 gateway office renew，然后签名并发布。"
)

type officeStatus struct {
	OfficeFolder
	kafkacmd.Flags
	offlineFlag
}

// officeReport prints findings, and remembers whether one needs action.
type officeReport struct {
	p      *cli.Program
	err    error
	failed bool
}

func (o *officeReport) add(step string, all ...finding.Finding) {
	o.err = errors.Join(o.err, printOfficeFindings(o.p, step, all...))
	o.failed = o.failed || slices.ContainsFunc(all, func(f finding.Finding) bool { return f.Verdict == finding.Failed })
}

// Run stores new reports, and changes nothing else. It needs no secret key.
func (c *officeStatus) Run(ctx context.Context, p *cli.Program, line *kong.Context) error {
	if err := c.recallKafka(line); err != nil {
		return err
	}
	r, d, err := c.readState(p)
	if err != nil {
		return err
	}
	out := &officeReport{p: p}
	if len(c.Brokers) > 0 || !c.Offline {
		if err = r.collect(ctx, p, c.Flags, d.Members); err != nil {
			out.add("inbox", finding.Fail("the reports cannot be read", "无法读取报告").Show(p.Out.Translate(err)))
		}
	}
	roots, err := c.readRoots()
	if err != nil {
		return err
	}
	out.add("roots", finding.Pass("root signatures required for a directory", "目录所需的根签名数").
		Show(fmt.Sprintf("%d/%d: %s", roots.Threshold, len(roots.Keys), root.ListOthers(roots, nil))))
	if !cli.IsMissing(c.Path(draftName)) {
		err = c.reportDraft(out, r, roots)
	}
	if r.live == nil {
		out.add("directory", finding.Fail("no directory is published yet", "尚未发布目录").
			Fix("Admit regions, and then sign and publish.", "请接纳统筹区，然后签名并发布。"))
	} else {
		if r.live.Version() >= d.Version { // The folder has the version, but the regions may not.
			out.add("directory", finding.Fail("the last version is not completely published", "上一版尚未发布完毕").
				Fix("Run gateway office publish.", "请执行 gateway office publish。"))
		}
		out.add("directory", judgeOfficeEnds(r.live, r.now)...)
		out.add("keys", judgeKeyEnds(r.live.Members(), r.now)...)
		err = cmp.Or(err, r.reportRenewals(out, d))
		out.add("members", r.judgeMembers()...)
	}
	if err = cmp.Or(err, out.err); err == nil && out.failed {
		return cli.RefuseWith("the items marked FAIL need action now", "标有 FAIL 的事项须立即处理")
	}
	return err
}

func (c *officeStatus) reportDraft(out *officeReport, r *renewals, roots federation.Roots) error {
	d, err := c.readSignedDraft()
	if err != nil {
		return err
	}
	out.add("draft", finding.Warn("a draft is not published yet", "有草稿尚未发布").Show(d.Version()).
		Fix("Run gateway office sign and gateway office publish.", "请执行 gateway office sign 和 gateway office publish。"))
	var before federation.DirectoryData
	if r.live != nil {
		before = r.live.Data()
	}
	if err = r.printChanges(out.p, before, d.Data()); err != nil {
		return err
	}
	if waiting := root.AwaitedSigners(trusted.NewChecker(), d.RootChain()); len(waiting) > 0 {
		return printLines(out.p, waiting)
	}
	return showMissingSigners(out.p, listRootSets(roots, d), d.Signed(), r.allFollowRoots())
}

// judgeOfficeEnds reports when the directory, the last CA and the revocation lists end.
func judgeOfficeEnds(d *federation.Directory, now time.Time) []finding.Finding {
	var all []finding.Finding
	add := func(f finding.Finding, name any, end time.Time) {
		if end.Sub(now) > renewBefore {
			f = finding.Pass(f.EN, f.ZH)
		}
		all = append(all, f.Show(fmt.Sprint(name, ", ", end.Format(time.DateOnly))))
	}
	add(finding.Fail("version and expiry of the directory", "目录的版本和到期日").Fix(renewEN, renewZH),
		d.Version(), d.Expires())
	var ca trusted.Expiry
	for _, e := range trusted.Expiries(federation.DirectoryData{
		Authorities: d.Data().Authorities, RevocationLists: d.Data().RevocationLists,
	}) {
		if e.Kind == trusted.KindList {
			add(judgeListEnd(e.At.Sub(now)), e.Name, e.At)
		} else if e.At.After(ca.At) {
			ca = e
		}
	}
	if !ca.At.IsZero() {
		add(finding.Fail("last day on which the CA can issue certificates", "CA 可签发证书的最后一日").
			Fix("Create a new CA with gateway cert root, list it with gateway directory trust, and replace authority.pem.",
				"请用 gateway cert root 创建新的 CA，用 gateway directory trust 列入目录，并替换 authority.pem。"),
			ca.Name, ca.At.AddDate(0, 0, -certificateDays))
	}
	return all
}

// judgeListEnd fails only shortly before the regions warn. An external CA's list may never last longer than a week, and
// an overdue list blocks nothing.
func judgeListEnd(left time.Duration) finding.Finding {
	f := finding.Fail("expiry of the revocation list", "吊销列表的到期日").Fix(
		"Run gateway office renew, or gateway directory trust --crl with an external CA's list. Then sign and publish.",
		"请执行 gateway office renew；外部 CA 的列表请用 gateway directory trust --crl 更新。然后签名并发布。")
	if left > listUrgent {
		return finding.Warn(f.EN, f.ZH).Fix(f.FixEN, f.FixZH)
	}
	return f
}

// reportRenewals shows what gateway office renew would do, and the vetoes that a draft has not published.
func (r *renewals) reportRenewals(out *officeReport, d federation.DirectoryData) error {
	if err := r.rehearse(d); err != nil {
		return err
	}
	var pending, revoked []string
	for _, e := range r.events {
		if e.Event == eventRenewed {
			pending = append(pending, e.Region)
		} else {
			out.add("renewal", judgeOutdated(e))
		}
	}
	for _, m := range d.Members {
		for _, k := range m.Keys {
			if old, listed := r.live.Key(m.Code, k.ID); listed && k.Revoked && !old.Revoked {
				revoked = append(revoked, fmt.Sprint(m.Code, " ", k.ID))
			}
		}
	}
	if len(revoked) > 0 {
		out.add("renewal", finding.Fail("a veto or a revocation in the draft is not published", "草稿中的否决或吊销尚未发布").
			Show(joinSome(revoked)).Fix("Sign and publish the draft now.", "请立即签名并发布。"))
	}
	if r.isOverdue {
		out.add("renewal", finding.Fail("a request for new keys has waited 30 days", "有换发申请已等待 30 天").
			Fix(renewEN, renewZH))
	}
	if len(pending) > 0 {
		out.add("renewal", finding.Pass("requests that wait for the next gateway office renew",
			"等待下一次 gateway office renew 的申请").Show(joinSome(pending)))
	}
	out.add("EXCEPTION", r.exceptions...)
	return nil
}

// isBeforeSupported reports whether a member is not known to have finished its upgrade to release 0.6.0. That includes
// a member without a report, because the releases before 0.4.0 send none.
func isBeforeSupported(report papers.Report) bool { return report.Effects < ledger.FormatServed }

// judgeMembers groups the members by what they last reported. It names every member that may run a release before
// 0.6.0, however many there are. That includes a closed one with keys, because it still completes its payments.
func (r *renewals) judgeMembers() []finding.Finding {
	var all []finding.Finding
	var old, silent, behind, manual []string
	releases := map[string][]string{}
	for _, m := range r.live.Members() {
		code, report := string(m.Code), r.store.of(m.Code).Newest
		if isBeforeSupported(report) && (m.State != federation.MemberClosed || !findKeysEnd(m).Before(r.now)) {
			old = append(old, code)
		}
		switch {
		case m.State == federation.MemberClosed, report.Made.IsZero():
			continue
		case r.store.Read.Sub(report.Made) > silentAfter:
			silent = append(silent, code)
			continue
		case isBeforeSupported(report): // It is named above.
		case report.Effects < ledger.FormatNewest:
			behind = append(behind, code)
		case !report.Upkeep:
			manual = append(manual, code)
		}
		releases[report.Release] = append(releases[report.Release], code)
	}
	for _, release := range lists.Keys(releases) {
		all = append(all, finding.Pass("members with this release", "运行该版本的成员").
			Show(fmt.Sprintf("%q: %s", release, joinSome(releases[release]))))
	}
	if len(old) > 0 {
		all = append(all, finding.Warn("these have not reported a finished upgrade to 0.6.0, so they count as older",
			"以下成员尚未报告已完成升级到 0.6.0，视为更早的版本").Show(strings.Join(old, ", ")).Fix(
			"Only peers of 0.6.0 or later are supported. Have each upgrade and report. See docs/operations/upgrade.md.",
			"仅支持 0.6.0 及以后版本的对端。请各成员完成升级并发送报告，见 docs/operations/upgrade.zh-CN.md。"))
	}
	warn := func(codes []string, f finding.Finding) {
		if len(codes) > 0 {
			all = append(all, f.Show(joinSome(codes)))
		}
	}
	warn(silent, finding.Warn("no recent report", "近期没有报告"))
	warn(behind, finding.Warn("the upgrade is not finished", "尚未完成升级"))
	warn(manual, finding.Warn("upkeep is off, so keys are not renewed automatically", "未开启自动维护，不会自动换发密钥"))
	if r.now.Sub(r.store.Read) > silentAfter {
		all = append(all, finding.Warn("the reports were not read recently", "近期未读取报告").
			Fix("Repeat this command with Kafka.", "请连接 Kafka 后重新执行。"))
	}
	return all
}
