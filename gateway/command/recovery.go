package command

// This file has the commands of the recovery after a restore.

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/support/finding"
)

const (
	recoveryPath = "/admin/v1/recovery"
	recoveryPoll = 250 * time.Millisecond
	peersShown   = 20 // without --all
)

type recoveryCommands struct {
	Begin     recoveryBegin     `cmd:"" help:"Rebuild lost data from peers and the core system (two operators)."`
	Show      recoveryShow      `cmd:"" help:"Show the lost interval, progress by peer, and manual actions."`
	Finish    recoveryFinish    `cmd:"" help:"Reopen the region for payments (two operators)."`
	Ignore    recoveryIgnore    `cmd:"" help:"Stop blocking all requests because of one peer (two operators)."`
	Attribute recoveryAttribute `cmd:"" help:"Assign a recovered hold with no payer to a grant (two operators)."`
}

// recoveryCall has the flags that all recovery commands share.
type recoveryCall struct {
	remote
	jsonOutput
}

func (c *recoveryCall) chooseOutput() outputFlag {
	if c.JSON {
		return outputFlag{Output: "json"}
	}
	return c.outputFlag
}

type recoveryStep struct {
	recoveryCall
	reasonFlag
}

func (s *recoveryStep) postStep(ctx context.Context, p *Program, path string, body any, done string) error {
	act := remoteAct{remote: s.remote, outputFlag: s.chooseOutput(), Reason: s.Reason}
	return act.postAct(ctx, p, path, body, done)
}

type recoveryBegin struct{ recoveryStep }

// Run proposes to begin the recovery.
func (b *recoveryBegin) Run(ctx context.Context, p *Program) error {
	return b.postStep(ctx, p, recoveryPath+"/begin", nil,
		p.out.Text("恢复处理已开始 / the recovery has begun: gateway recovery show"))
}

type recoveryFinish struct{ recoveryStep }

// Run proposes to reopen the region.
func (f *recoveryFinish) Run(ctx context.Context, p *Program) error {
	return f.postStep(ctx, p, recoveryPath+"/finish", nil, p.out.Text("已恢复支付 / the region accepts payments again"))
}

type recoveryIgnore struct {
	recoveryStep

	Peer string `arg:"" help:"Peer region, from gateway recovery show."`
}

// Run proposes to stop waiting for the peer.
func (i *recoveryIgnore) Run(ctx context.Context, p *Program) error {
	return i.postStep(ctx, p, "/admin/v1/links/"+url.PathEscape(i.Peer)+"/ignore", nil,
		p.out.Text("不再因该统筹区暂缓全部请求 / the peer no longer blocks all requests"))
}

type recoveryAttribute struct {
	recoveryStep

	Hold  string   `arg:"" help:"Hold ID, from the alarm hold_unattributed."`
	Grant string   `arg:"" help:"Grant under which the hold was placed."`
	More  []string `arg:"" help:"Further pairs of a hold and its grant, for the same approval." optional:""`
}

// Run proposes the attribution.
func (a *recoveryAttribute) Run(ctx context.Context, p *Program) error {
	done := p.out.Text("冻结已归入该授权 / the hold is attributed to the grant")
	if len(a.More) == 0 {
		path := "/admin/v1/holds/" + url.PathEscape(a.Hold) + "/attribute"
		return a.postStep(ctx, p, path, admin.Attribution{GrantID: a.Grant}, done)
	}
	if len(a.More)%2 != 0 {
		return usageErrorf("the last hold has no grant: give pairs of HOLD GRANT / 最后一笔冻结缺少授权：请成对给出冻结和授权")
	}
	all := admin.Attributions{Holds: []admin.HoldGrant{{HoldID: a.Hold, GrantID: a.Grant}}}
	for i := 0; i < len(a.More); i += 2 {
		all.Holds = append(all.Holds, admin.HoldGrant{HoldID: a.More[i], GrantID: a.More[i+1]})
	}
	return a.postStep(ctx, p, recoveryPath+"/attribute", all, done)
}

type recoveryShow struct {
	recoveryCall

	Wait time.Duration `help:"How long to wait for peers. Exits with 3 if some remain, 1 if it cannot finish."`
	All  bool          `help:"List every peer, not only the first 20."`
}

// Run prints the report. Only with --wait does the exit status depend on it.
func (s *recoveryShow) Run(ctx context.Context, p *Program) error {
	if s.Wait < 0 {
		return usageErrorf("--wait cannot be negative / --wait 不能为负数")
	}
	r, err := s.awaitReport(ctx, p)
	if err != nil {
		return err
	}
	if s.chooseOutput().wantsJSON() {
		err = p.encodeJSON(r)
	} else {
		err = p.print("%s", s.formatReport(p.out, &r))
	}
	if s.Wait > 0 {
		err = errors.Join(err, judgeRecovery(r.State))
	}
	return err
}

// awaitReport polls until waiting cannot change the report, or the time is over. It keeps polling while the node is
// unreachable or has no leader, because the nodes of a restored region may still be starting.
func (s *recoveryShow) awaitReport(ctx context.Context, p *Program) (admin.Recovery, error) {
	for end := time.Now().Add(s.Wait); time.Now().Before(end) && ctx.Err() == nil; leader.Pause(ctx, recoveryPoll) {
		a, err := s.exchangeCall(ctx, call{method: http.MethodGet, path: recoveryPath})
		if errors.Is(err, ErrUsage) || err == nil && a.code != http.StatusOK && a.code < http.StatusInternalServerError {
			break // the call below reports it
		}
		var r admin.Recovery
		if a.code == http.StatusOK && json.Unmarshal(a.body, &r) == nil && !isAdvancing(&r) {
			return r, nil
		}
	}
	return fetchAnswer[admin.Recovery](ctx, p, s.remote, http.MethodGet, recoveryPath, nil)
}

// isAdvancing reports whether the recovery can get further without this region's operators.
func isAdvancing(r *admin.Recovery) bool {
	isOpen := func(s admin.RecoverySource) bool {
		return s.State != admin.SourceDone && s.State != admin.SourceDifferences
	}
	return r.Stale || r.Core != nil && isOpen(*r.Core) || slices.ContainsFunc(r.Peers, isOpen)
}

func judgeRecovery(s admin.RecoveryState) error {
	switch {
	case s.Stage == admin.RecoveryRestored, s.Stage == admin.RecoveryComparing && !s.MayFinish:
		return refuseWith("the recovery cannot be finished yet", "目前还不能结束恢复处理")
	case s.Uncompared > 0:
		return doubtErrorf("peers left to compare: %d / 尚有 %[1]d 个统筹区未完成比对", s.Uncompared)
	}
	return nil
}

func (v voice) describeLostInterval(s *admin.RecoveryState) string {
	until := v.Text("现在 now")
	if !s.LostUntil.IsZero() {
		until = beijingTime(s.LostUntil)
	}
	return beijingTime(s.LostFrom) + " → " + until
}

func (s *recoveryShow) formatReport(v voice, r *admin.Recovery) string {
	rows := append([][]string{{v.Text("阶段 stage"), r.State.Stage}}, v.sayRows("", r.Summary.ZH, r.Summary.EN)...)
	if r.State.Stage != admin.RecoveryNone {
		rows = append(rows, []string{v.Text("可能丢失 may be lost"), v.describeLostInterval(&r.State)})
	}
	if r.Core != nil {
		n := r.Rebuilt
		rows = append(rows, []string{v.Text("代次 generation"), strconv.FormatUint(r.State.Generation, 10)},
			[]string{v.Text("核心系统 core system"), v.sayBoth(r.Core.Status.Why)},
			[]string{v.Text("已重建 rebuilt"), v.Sprintf("冻结 holds %d, 分项 legs %d, 退费 refunds %d, 授权 grants %d",
				n.Holds, n.Legs, n.Refunds, n.Grants)})
	}
	parts := []string{
		formatTable(append(rows, v.noteStale(r.Stale, r.AsOf)...)), s.formatPeers(v, r.Peers), s.formatTasks(v, r.Tasks),
		s.formatAlarms(v, r),
	}
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), "\n")
}

func (s *recoveryShow) countShown(all int) int {
	if s.All {
		return all
	}
	return min(all, peersShown)
}

func (s *recoveryShow) formatPeers(v voice, peers []admin.RecoverySource) string {
	if len(peers) == 0 {
		return ""
	}
	rows := [][]string{v.headings("统筹区 PEER", "状态 STATE", "已重建 REBUILT", "差异 DIFFERENCES", "备注 REMARK")}
	shown := s.countShown(len(peers))
	for _, x := range peers[:shown] {
		remark := "-"
		if x.Rejected > 0 {
			remark = v.Sprintf("%d 条消息无效或缺失 / invalid or missing messages: %[1]d", x.Rejected)
		} else if x.Unproven {
			remark = v.Text("旧版本，不返回签名消息 / older release, returns no signed messages")
		}
		n := x.Rebuilt
		rows = append(rows, []string{
			strings.TrimSpace(x.Region + " " + x.Name), v.sayBoth(x.Status.Why),
			strconv.Itoa(n.Holds + n.Legs + n.Refunds + n.Grants), strconv.Itoa(x.Differences), remark,
		})
	}
	var others [][]string
	for rest := peers[shown:]; len(rest) > 0; { // they are sorted by state
		next := slices.IndexFunc(rest, func(x admin.RecoverySource) bool { return x.State != rest[0].State })
		count := cmp.Or(max(next, 0), len(rest))
		others = append(others, []string{v.Sprintf("另有 %d 个 / %[1]d more (--all):", count), v.sayBoth(rest[0].Status.Why)})
		rest = rest[count:]
	}
	return formatTable(rows) + formatTable(others)
}

func (s *recoveryShow) formatTasks(v voice, tasks []admin.RecoveryTask) string {
	if len(tasks) == 0 {
		return ""
	}
	var rows [][]string
	differing := 0
	for i, t := range tasks {
		if t.Code == admin.SourceDifferences {
			if differing++; differing > s.countShown(differing) { // the table of peers has counted the others
				continue
			}
		}
		rows = append(rows, v.sayRows(strconv.Itoa(i+1)+".", t.What.ZH, t.What.EN)...)
		if shown := s.countShown(len(t.Regions)); shown < len(t.Regions) {
			rows = append(rows, []string{"", fmt.Sprintf("%s … (%d)", strings.Join(t.Regions[:shown], " "), len(t.Regions))})
		} else if shown > 0 {
			rows = append(rows, []string{"", strings.Join(t.Regions, " ")})
		}
		for _, command := range t.Commands {
			rows = append(rows, []string{"", "$ " + command + " " + s.nodeFlag()})
		}
	}
	return v.Text("待办事项 / Manual actions\n") + formatTable(rows)
}

func (s *recoveryShow) formatAlarms(v voice, r *admin.Recovery) string {
	if r.AlarmCount == 0 {
		return ""
	}
	var rows [][]string
	for i := range r.Alarms {
		a := &r.Alarms[i]
		rows = append(rows, []string{"-", strings.TrimSpace(a.State + " " + a.ID + " " + a.Amount)})
		rows = append(rows, v.explainStep(&a.Next, s.nodeFlag())...)
	}
	if more := r.AlarmCount - len(r.Alarms); more > 0 {
		rows = append(rows, []string{"-", v.Sprintf("另有 %d 项 / %[1]d more: gateway alarms list", more)})
	}
	return v.Text("资金告警 / Money alarms\n") + formatTable(rows)
}

// reportRecovery is the first line of gateway status while a recovery needs anything.
func (s *statusPrinter) reportRecovery() {
	const zh, en = "请执行 gateway recovery show，见 docs/operations/recovery.md。",
		"Run gateway recovery show. See docs/operations/recovery.md."
	switch r := s.best.Recovery; {
	case r == nil:
	case r.Practice:
		s.report("recovery", finding.Warn("这是恢复演练", "this is a practice restore").Show(beijingTime(r.LostFrom)))
	case r.Stage != admin.RecoveryFinished:
		s.report("recovery", finding.Fail("正在进行灾后恢复，不受理支付", "the region is in recovery and accepts no payments").
			Show(r.Stage+s.p.out.Text(", may be lost: ")+s.p.out.describeLostInterval(r)).Fix(zh, en))
	case r.Uncompared > 0:
		s.report("recovery", finding.Warn("尚有统筹区未完成比对",
			"some peers have not been compared yet").Show(r.Uncompared).Fix(zh, en))
	}
}
