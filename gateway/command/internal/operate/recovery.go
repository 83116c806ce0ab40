package operate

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
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/fsm/leader"
	"gongji/internal/bilingual"
)

const (
	recoveryPath = "/admin/v1/recovery"
	recoveryPoll = 250 * time.Millisecond
	peersShown   = 20 // without --all
)

// RecoveryCommands are the commands of gateway recovery.
type RecoveryCommands struct {
	Begin     recoveryBegin     `cmd:"" help:"Rebuild lost data from peers and the core system (two operators)."`
	Show      recoveryShow      `cmd:"" help:"Show the lost interval, progress by peer, and manual actions."`
	Finish    recoveryFinish    `cmd:"" help:"Reopen the region for payments (two operators)."`
	Ignore    recoveryIgnore    `cmd:"" help:"Stop blocking all requests because of one peer (two operators)."`
	Attribute recoveryAttribute `cmd:"" help:"Assign a recovered hold with no payer to a grant (two operators)."`
}

// recoveryCall has the flags that all recovery commands share.
type recoveryCall struct {
	cli.RemoteFlags
	cli.OutputFlag
}

type recoveryStep struct {
	recoveryCall
	cli.ReasonFlag
}

func (s *recoveryStep) postStep(ctx context.Context, p *cli.Program, path string, body any, done string) error {
	act := cli.RemoteAct{RemoteFlags: s.RemoteFlags, OutputFlag: s.OutputFlag, Reason: s.Reason}
	return act.PostAct(ctx, p, path, body, done)
}

type recoveryBegin struct{ recoveryStep }

// Run proposes to begin the recovery.
func (b *recoveryBegin) Run(ctx context.Context, p *cli.Program) error {
	return b.postStep(ctx, p, recoveryPath+"/begin", nil,
		p.Out.Text("恢复处理已开始 / the recovery has begun: gateway recovery show"))
}

type recoveryFinish struct{ recoveryStep }

// Run proposes to reopen the region.
func (f *recoveryFinish) Run(ctx context.Context, p *cli.Program) error {
	return f.postStep(ctx, p, recoveryPath+"/finish", nil, p.Out.Text("已恢复支付 / the region accepts payments again"))
}

type recoveryIgnore struct {
	recoveryStep

	Peer string `arg:"" help:"Peer region, from gateway recovery show."`
}

// Run proposes to stop waiting for the peer.
func (i *recoveryIgnore) Run(ctx context.Context, p *cli.Program) error {
	return i.postStep(ctx, p, "/admin/v1/links/"+url.PathEscape(i.Peer)+"/ignore", nil,
		p.Out.Text("不再因该统筹区暂缓全部请求 / the peer no longer blocks all requests"))
}

type recoveryAttribute struct {
	recoveryStep

	Hold  string   `arg:"" help:"Hold ID, from the alarm hold_unattributed."`
	Grant string   `arg:"" help:"Grant under which the hold was placed."`
	More  []string `arg:"" help:"Further pairs of a hold and its grant, for the same approval." optional:""`
}

// Run proposes the attribution.
func (a *recoveryAttribute) Run(ctx context.Context, p *cli.Program) error {
	done := p.Out.Text("冻结已归入该授权 / the hold is attributed to the grant")
	if len(a.More) == 0 {
		path := "/admin/v1/holds/" + url.PathEscape(a.Hold) + "/attribute"
		return a.postStep(ctx, p, path, admin.Attribution{GrantID: a.Grant}, done)
	}
	if len(a.More)%2 != 0 {
		return cli.UsageErrorf("the last hold has no grant: give pairs of HOLD GRANT / 最后一笔冻结缺少授权：请成对给出冻结和授权")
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
func (s *recoveryShow) Run(ctx context.Context, p *cli.Program) error {
	if s.Wait < 0 {
		return cli.UsageErrorf("--wait cannot be negative / --wait 不能为负数")
	}
	r, err := s.awaitReport(ctx, p)
	if err != nil {
		return err
	}
	if s.WantsJSON() {
		err = p.EncodeJSON(r)
	} else {
		err = p.Print("%s", s.formatReport(p.Out, &r))
	}
	if s.Wait > 0 {
		err = errors.Join(err, judgeRecovery(r.State))
	}
	return err
}

// awaitReport polls until waiting cannot change the report, or the time is over. It keeps polling while the node is
// unreachable or has no leader, because the nodes of a restored region may still be starting.
func (s *recoveryShow) awaitReport(ctx context.Context, p *cli.Program) (admin.Recovery, error) {
	for end := time.Now().Add(s.Wait); time.Now().Before(end) && ctx.Err() == nil; leader.Pause(ctx, recoveryPoll) {
		a, err := s.Remote.ExchangeCall(ctx, cli.Call{Method: http.MethodGet, Path: recoveryPath})
		if errors.Is(err, cli.ErrUsage) || err == nil && a.Code != http.StatusOK && a.Code < http.StatusInternalServerError {
			break // the call below reports it
		}
		var r admin.Recovery
		switch {
		case err != nil:
		case a.Code != http.StatusOK || json.Unmarshal(a.Body, &r) != nil:
			err = cli.RefuseWith("the node cannot report on the recovery yet (%s)", "节点尚无法报告恢复情况（%s）", a.Status)
		case isAdvancing(&r):
			err = explainWait(&r)
		default:
			return r, nil
		}
		if !s.WantsJSON() { // A script may parse both output streams.
			s.Remote.ReportRetry(err)
		}
	}
	return cli.GetAnswer[admin.Recovery](ctx, p, s.Remote, recoveryPath)
}

// explainWait names the peers whose operators must act, because the wait would not end without them.
func explainWait(r *admin.Recovery) error {
	for _, t := range r.Tasks {
		if t.Code == admin.SourceOperators {
			what := bilingual.Text{EN: t.What.EN, ZH: t.What.ZH}
			return cli.RefuseWith("%s: %s", "%s：%s", strings.Join(t.Regions, " "), what)
		}
	}
	return cli.RefuseWith("the comparison with the core system and the peers is not complete",
		"与核心系统和对端的比对尚未完成")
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
		return cli.RefuseWith("the recovery cannot be finished yet", "目前还不能结束恢复处理")
	case s.Uncompared > 0:
		return cli.DoubtErrorf("peers left to compare: %d / 尚有 %[1]d 个统筹区未完成比对", s.Uncompared)
	}
	return nil
}

// DescribeLostInterval returns the period whose data a restore may have lost.
func DescribeLostInterval(v cli.Voice, s *admin.RecoveryState) string {
	until := v.Text("现在 now")
	if !s.LostUntil.IsZero() {
		until = cli.BeijingTime(s.LostUntil)
	}
	return cli.BeijingTime(s.LostFrom) + " → " + until
}

func (s *recoveryShow) formatReport(v cli.Voice, r *admin.Recovery) string {
	rows := append([][]string{{v.Text("阶段 stage"), r.State.Stage}}, v.SayRows("", r.Summary.EN, r.Summary.ZH)...)
	if r.State.Stage != admin.RecoveryNone {
		rows = append(rows, []string{v.Text("可能丢失 may be lost"), DescribeLostInterval(v, &r.State)})
	}
	if r.Core != nil {
		n := r.Rebuilt
		rows = append(rows, []string{v.Text("代次 generation"), strconv.FormatUint(r.State.Generation, 10)},
			[]string{v.Text("核心系统 core system"), v.SayBoth(r.Core.Status.Why)},
			[]string{v.Text("已重建 rebuilt"), v.Sprintf("冻结 holds %d, 分项 legs %d, 退费 refunds %d, 授权 grants %d",
				n.Holds, n.Legs, n.Refunds, n.Grants)})
	}
	parts := []string{
		cli.FormatTable(append(rows, noteStale(v, r.Stale, r.AsOf)...)), s.formatPeers(v, r.Peers), s.formatTasks(v, r.Tasks),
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

func (s *recoveryShow) formatPeers(v cli.Voice, peers []admin.RecoverySource) string {
	if len(peers) == 0 {
		return ""
	}
	rows := [][]string{v.Headings("统筹区 PEER", "状态 STATE", "已重建 REBUILT", "差异 DIFFERENCES", "备注 REMARK")}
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
			strings.TrimSpace(x.Region + " " + x.Name), v.SayBoth(x.Status.Why),
			strconv.Itoa(n.Holds + n.Legs + n.Refunds + n.Grants), strconv.Itoa(x.Differences), remark,
		})
	}
	var others [][]string
	for rest := peers[shown:]; len(rest) > 0; { // they are sorted by state
		next := slices.IndexFunc(rest, func(x admin.RecoverySource) bool { return x.State != rest[0].State })
		count := cmp.Or(max(next, 0), len(rest))
		others = append(others, []string{v.Sprintf("另有 %d 个 / %[1]d more (--all):", count), v.SayBoth(rest[0].Status.Why)})
		rest = rest[count:]
	}
	return cli.FormatTable(rows) + cli.FormatTable(others)
}

func (s *recoveryShow) formatTasks(v cli.Voice, tasks []admin.RecoveryTask) string {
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
		rows = append(rows, v.SayRows(strconv.Itoa(i+1)+".", t.What.EN, t.What.ZH)...)
		if shown := s.countShown(len(t.Regions)); shown < len(t.Regions) {
			rows = append(rows, []string{"", fmt.Sprintf("%s … (%d)", strings.Join(t.Regions[:shown], " "), len(t.Regions))})
		} else if shown > 0 {
			rows = append(rows, []string{"", strings.Join(t.Regions, " ")})
		}
		for _, command := range t.Commands {
			rows = append(rows, []string{"", "$ " + command + " " + s.Remote.NodeFlag()})
		}
	}
	return v.Text("待办事项 / Manual actions\n") + cli.FormatTable(rows)
}

func (s *recoveryShow) formatAlarms(v cli.Voice, r *admin.Recovery) string {
	if r.AlarmCount == 0 {
		return ""
	}
	var rows [][]string
	for i := range r.Alarms {
		a := &r.Alarms[i]
		rows = append(rows, []string{"-", strings.TrimSpace(a.State + " " + a.ID + " " + a.Amount)})
		rows = append(rows, explainStep(v, &a.Next, s.Remote.NodeFlag())...)
	}
	if more := r.AlarmCount - len(r.Alarms); more > 0 {
		rows = append(rows, []string{"-", v.Sprintf("另有 %d 项 / %[1]d more: gateway alarms list", more)})
	}
	return v.Text("资金告警 / Money alarms\n") + cli.FormatTable(rows)
}
