package command

// This file has the commands that pause payments, and those that hurry what waits.

import (
	"context"
	"net/http"
	"net/url"

	"gongji/gateway/client/admin"
)

const pausesPath = "/admin/v1/pauses"

type pauseCommands struct {
	List   pauseList   `cmd:"" help:"List what is paused, by whom and why."`
	Begin  pauseBegin  `cmd:"" help:"Reject new payments immediately. Started payments and refunds continue."`
	Reopen pauseReopen `cmd:"" help:"End a pause (two operators)."`
}

type pauseList struct{ remoteList }

// Run prints the pauses.
func (l *pauseList) Run(ctx context.Context, p *Program) error {
	all, err := fetchAnswer[admin.Pauses](ctx, p, l.remote, http.MethodGet, pausesPath, nil)
	switch {
	case err != nil:
		return err
	case l.wantsJSON():
		return p.encodeJSON(all)
	case len(all.Pauses) == 0:
		return p.print("没有暂停 / nothing is paused\n")
	}
	rows := [][]string{p.out.headings("统筹区 REGION", "范围 WHAT", "开始 SINCE", "操作员 BY", "理由 REASON")}
	for _, x := range all.Pauses {
		what := p.out.Text("两地之间 the pair")
		if x.Whole {
			what = p.out.Text("全部 all payments")
		}
		rows = append(rows, []string{x.Region, what, beijingTime(x.Since), x.By, x.Reason})
	}
	return p.print("%s", formatTable(rows))
}

type pauseTarget struct {
	remoteAct

	Region string `arg:"" help:"A peer's code for payments with that peer, or this region's code for all payments."`
}

type pauseBegin struct{ pauseTarget }

// Run begins the pause.
func (b *pauseBegin) Run(ctx context.Context, p *Program) error {
	return b.postAct(ctx, p, pausesPath+"/"+url.PathEscape(b.Region), nil,
		p.out.Text("已暂停，恢复须两人执行 / paused. To reopen, two operators must run: gateway pause reopen ")+
			b.Region+" --reason TEXT "+b.nodeFlag())
}

type pauseReopen struct{ pauseTarget }

// Run proposes the end of the pause.
func (r *pauseReopen) Run(ctx context.Context, p *Program) error {
	return r.postAct(ctx, p, pausesPath+"/"+url.PathEscape(r.Region)+"/reopen", nil,
		p.out.Text("暂停已结束 / the pause has ended"))
}

const repeatedNow = "已重新发起，结果见 / retrying now. For the result, run: gateway payment show "

type holdAskAgain struct {
	remoteAct

	Hold string `arg:"" help:"Hold ID."`
}

// Run has the origin asked.
func (a *holdAskAgain) Run(ctx context.Context, p *Program) error {
	return a.postAct(ctx, p, "/admin/v1/holds/"+url.PathEscape(a.Hold)+"/ask-again", nil, p.out.Text(repeatedNow)+a.Hold)
}

type refundCommands struct {
	Retry refundRetry `cmd:"" help:"Retry an unfinished refund immediately. It is never paid twice."`
}

type refundRetry struct {
	remoteAct

	Refund string `arg:"" help:"Refund ID."`
}

// Run has the refund repeated.
func (r *refundRetry) Run(ctx context.Context, p *Program) error {
	return r.postAct(ctx, p, "/admin/v1/refunds/"+url.PathEscape(r.Refund)+"/retry", nil, p.out.Text(repeatedNow)+r.Refund)
}
