package operate

// This file has the commands about money alarms.

import (
	"context"
	"net/url"

	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/cli"
)

const alarmsPath = "/admin/v1/alarms"

// AlarmCommands are the commands of gateway alarms.
type AlarmCommands struct {
	List    alarmList    `cmd:"" help:"List open alarms with cause and next step. Exits with 3 if there are any."`
	Show    alarmShow    `cmd:"" help:"Show one alarm, including who resolved it and why."`
	Resolve alarmResolve `cmd:"" help:"Close an alarm after you have fixed its cause. This moves no money."`
}

type alarmList struct{ cli.RemoteList }

// Run prints the open alarms, oldest first.
func (l *alarmList) Run(ctx context.Context, p *cli.Program) error {
	work, err := cli.GetAnswer[admin.Work](ctx, p, l.Remote, alarmsPath)
	if err != nil {
		return err
	}
	return printWork(p, l.OutputFlag, &work, l.Remote.NodeFlag())
}

type alarmName struct {
	What string `arg:"" help:"Kind of alarm, such as shortfall."`
	ID   string `arg:"" help:"ID of the alarm, from gateway alarms list."`
}

func (n alarmName) path() string {
	return alarmsPath + "/" + url.PathEscape(n.What) + "/" + url.PathEscape(n.ID)
}

type alarmShow struct {
	cli.RemoteList
	alarmName
}

// Run prints the alarm.
func (s *alarmShow) Run(ctx context.Context, p *cli.Program) error {
	if s.WantsJSON() {
		return s.Remote.CopyAnswer(ctx, p, s.path())
	}
	a, err := cli.GetAnswer[admin.Alarm](ctx, p, s.Remote, s.path())
	if err != nil {
		return err
	}
	rows := [][]string{
		{p.Out.Text("告警 alarm"), a.What + " " + a.ID + " " + a.Amount},
		{p.Out.Text("发生 raised"), cli.BeijingTime(a.Raised)},
	}
	if a.Next != nil {
		rows = append(rows, explainStep(p.Out, a.Next, s.Remote.NodeFlag())...)
	} else {
		rows = append(rows, []string{p.Out.Text("原因 cause"), p.Out.SayBoth(a.Cause)},
			[]string{p.Out.Text("已处理 resolved"), cli.BeijingTime(a.Resolved) + " " + a.By},
			[]string{p.Out.Text("理由 reason"), a.Reason})
	}
	return p.Print("%s", cli.FormatTable(rows))
}

type alarmResolve struct {
	cli.RemoteAct
	alarmName
}

// Run resolves the alarm.
func (r *alarmResolve) Run(ctx context.Context, p *cli.Program) error {
	return r.PostAct(ctx, p, r.path()+"/resolve", nil, p.Out.Text("告警已关闭 / the alarm is resolved"))
}
