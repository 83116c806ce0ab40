package operate

// This file has the commands that pause and reopen payments.

import (
	"context"
	"net/url"

	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/cli"
)

const pausesPath = "/admin/v1/pauses"

// PauseCommands are the commands of gateway pause.
type PauseCommands struct {
	List   pauseList   `cmd:"" help:"List what is paused, by whom and why."`
	Begin  pauseBegin  `cmd:"" help:"Reject new payments immediately. Started payments and refunds continue."`
	Reopen pauseReopen `cmd:"" help:"End a pause (two operators)."`
}

type pauseList struct{ cli.RemoteList }

// Run prints the pauses.
func (l *pauseList) Run(ctx context.Context, p *cli.Program) error {
	all, err := cli.GetAnswer[admin.Pauses](ctx, p, l.Remote, pausesPath)
	switch {
	case err != nil:
		return err
	case l.WantsJSON():
		return p.EncodeJSON(all)
	case len(all.Pauses) == 0:
		return p.Print("没有暂停 / nothing is paused\n")
	}
	rows := [][]string{p.Out.Headings("统筹区 REGION", "范围 WHAT", "开始 SINCE", "操作员 BY", "理由 REASON")}
	for _, x := range all.Pauses {
		what := p.Out.Text("两地之间 the pair")
		if x.Whole {
			what = p.Out.Text("全部 all payments")
		}
		rows = append(rows, []string{x.Region, what, cli.BeijingTime(x.Since), x.By, x.Reason})
	}
	return p.Print("%s", cli.FormatTable(rows))
}

type pauseTarget struct {
	cli.RemoteAct

	Region string `arg:"" help:"A peer's code for payments with that peer, or this region's code for all payments."`
}

type pauseBegin struct{ pauseTarget }

// Run begins the pause.
func (b *pauseBegin) Run(ctx context.Context, p *cli.Program) error {
	return b.PostAct(ctx, p, pausesPath+"/"+url.PathEscape(b.Region), nil,
		p.Out.Text("已暂停，恢复须两人执行 / paused. To reopen, two operators must run: gateway pause reopen ")+
			b.Region+" --reason TEXT "+b.Remote.NodeFlag())
}

type pauseReopen struct{ pauseTarget }

// Run proposes the end of the pause.
func (r *pauseReopen) Run(ctx context.Context, p *cli.Program) error {
	return r.PostAct(ctx, p, pausesPath+"/"+url.PathEscape(r.Region)+"/reopen", nil,
		p.Out.Text("暂停已结束 / the pause has ended"))
}
