package command

// This file has the commands about money alarms.

import (
	"context"
	"net/http"
	"net/url"

	"gongji/gateway/client/admin"
)

const alarmsPath = "/admin/v1/alarms"

type alarmCommands struct {
	List    alarmList    `cmd:"" help:"List open alarms with cause and next step. Exits with 3 if there are any."`
	Show    alarmShow    `cmd:"" help:"Show one alarm, including who resolved it and why."`
	Resolve alarmResolve `cmd:"" help:"Close an alarm after you have fixed its cause. This moves no money."`
}

type alarmList struct{ remoteList }

// Run prints the open alarms, oldest first.
func (l *alarmList) Run(ctx context.Context, p *Program) error {
	work, err := fetchAnswer[admin.Work](ctx, p, l.remote, http.MethodGet, alarmsPath, nil)
	if err != nil {
		return err
	}
	return l.printWork(p, &work, l.nodeFlag())
}

type alarmName struct {
	What string `arg:"" help:"Kind of alarm, such as shortfall."`
	ID   string `arg:"" help:"ID of the alarm, from gateway alarms list."`
}

func (n alarmName) path() string {
	return alarmsPath + "/" + url.PathEscape(n.What) + "/" + url.PathEscape(n.ID)
}

type alarmShow struct {
	remoteList
	alarmName
}

// Run prints the alarm.
func (s *alarmShow) Run(ctx context.Context, p *Program) error {
	if s.wantsJSON() {
		return s.copyAnswer(ctx, p, s.path())
	}
	a, err := fetchAnswer[admin.Alarm](ctx, p, s.remote, http.MethodGet, s.path(), nil)
	if err != nil {
		return err
	}
	rows := [][]string{
		{p.out.Text("告警 alarm"), a.What + " " + a.ID + " " + a.Amount},
		{p.out.Text("发生 raised"), beijingTime(a.Raised)},
	}
	if a.Next != nil {
		rows = append(rows, p.out.explainStep(a.Next, s.nodeFlag())...)
	} else {
		rows = append(rows, []string{p.out.Text("原因 cause"), p.out.sayBoth(a.Cause)},
			[]string{p.out.Text("已处理 resolved"), beijingTime(a.Resolved) + " " + a.By},
			[]string{p.out.Text("理由 reason"), a.Reason})
	}
	return p.print("%s", formatTable(rows))
}

type alarmResolve struct {
	remoteAct
	alarmName
}

// Run resolves the alarm.
func (r *alarmResolve) Run(ctx context.Context, p *Program) error {
	return r.postAct(ctx, p, r.path()+"/resolve", nil, p.out.Text("告警已关闭 / the alarm is resolved"))
}
