package operate

// This file has the commands about holds in doubt and unfinished refunds.

import (
	"context"
	"errors"
	"net/url"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/cli"
)

// HoldCommands are the commands of gateway holds.
type HoldCommands struct {
	InDoubt holdList `cmd:"" name:"in-doubt" help:"List holds that are waiting for the visit region or for two operators."`

	AskAgain     holdAskAgain `cmd:"" name:"ask-again" help:"Query the visit region about a hold in doubt immediately."`
	ForceRelease forceRelease `cmd:"" help:"Release the money that a hold in doubt reserves (two operators)."`
}

type holdList struct{ cli.RemoteList }

// Run prints a line for each hold.
func (l *holdList) Run(ctx context.Context, p *cli.Program) error {
	all, err := cli.GetAnswer[admin.HoldsInDoubt](ctx, p, l.Remote, "/admin/v1/holds/in-doubt")
	if err != nil {
		return err
	}
	if all.More {
		err = cli.DoubtErrorf("the list is incomplete: resolve these holds, and list again / 列表不完整：请先处理这些冻结，再重新列出")
	}
	if l.WantsJSON() {
		return errors.Join(err, p.EncodeJSON(all))
	}
	for _, h := range all.Holds {
		err = errors.Join(err, p.Print("%s from %s, %s of %s, to be decided by %s\n",
			h.HoldID, h.Origin, h.Amount, h.Payer, h.DecideBy.Format(time.RFC3339Nano)))
	}
	return err
}

type forceRelease struct {
	cli.RemoteAct

	Hold string `arg:"" help:"Hold ID."`
}

// Run proposes the release.
func (f *forceRelease) Run(ctx context.Context, p *cli.Program) error {
	return f.PostAct(ctx, p, "/admin/v1/holds/"+url.PathEscape(f.Hold)+"/force-release", nil, p.Out.Text("已解冻 / released"))
}

const repeatedNow = "已重新发起，结果见 / retrying now. For the result, run: gateway payment show "

type holdAskAgain struct {
	cli.RemoteAct

	Hold string `arg:"" help:"Hold ID."`
}

// Run has the origin asked.
func (a *holdAskAgain) Run(ctx context.Context, p *cli.Program) error {
	return a.PostAct(ctx, p, "/admin/v1/holds/"+url.PathEscape(a.Hold)+"/ask-again", nil, p.Out.Text(repeatedNow)+a.Hold)
}

// RefundCommands are the commands of gateway refunds.
type RefundCommands struct {
	Retry refundRetry `cmd:"" help:"Retry an unfinished refund immediately. It is never paid twice."`
}

type refundRetry struct {
	cli.RemoteAct

	Refund string `arg:"" help:"Refund ID."`
}

// Run has the refund repeated.
func (r *refundRetry) Run(ctx context.Context, p *cli.Program) error {
	return r.PostAct(ctx, p, "/admin/v1/refunds/"+url.PathEscape(r.Refund)+"/retry", nil, p.Out.Text(repeatedNow)+r.Refund)
}
