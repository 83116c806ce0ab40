package operate

// This file has the commands about the addresses to which a region posts its platforms' notices.

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strings"

	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/cli"
)

// NoticeCommands are the commands about notices.
type NoticeCommands struct {
	List     noticeList     `cmd:"" help:"Show the delivery progress and errors of each address."`
	Retry    noticeRetry    `cmd:"" help:"Retry a platform's addresses immediately, or resend older notices."`
	Allow    noticeAllow    `cmd:"" help:"Allow a platform an address and its subpaths (two security officers)."`
	Withdraw noticeWithdraw `cmd:"" help:"Withdraw an allowed address, and stop delivering to it."`
}

type noticeList struct {
	cli.RemoteFlags
	cli.OutputFlag
}

// Run prints each platform with its addresses.
func (l *noticeList) Run(ctx context.Context, p *cli.Program) error {
	all, err := cli.GetAnswer[admin.NoticeAddresses](ctx, p, l.Remote, "/admin/v1/notices")
	switch {
	case err != nil:
		return err
	case l.WantsJSON():
		return json.NewEncoder(p.Stdout).Encode(all)
	case len(all.Platforms) == 0:
		return p.Print("No address is allowed yet. Allow one with gateway notices allow / 尚未许可任何通知地址\n")
	}
	for _, list := range all.Platforms {
		err = errors.Join(err, p.Print("%q may register %s\n", list.Platform, strings.Join(list.Allowed, ", ")))
		for _, a := range list.Addresses {
			err = errors.Join(err, p.Print("  %s: delivered up to %d, %d waiting, %d missed\n",
				a.URL, a.Taken, a.Waiting, a.Missed))
			if a.Failure != "" {
				err = errors.Join(err, p.Print("    failing since %s: %s\n", a.FailsSince, a.Failure))
			}
		}
	}
	return err
}

type noticeRetry struct {
	cli.RemoteFlags
	cli.ReasonFlag

	Platform string `arg:"" help:"Name of the platform."`
	URL      string `arg:"" optional:"" help:"One of the platform's addresses. Default: all."`
	From     uint64 `placeholder:"N" help:"Resend the notices starting with this number."`
}

// Run has the leader call the addresses.
func (r *noticeRetry) Run(ctx context.Context, p *cli.Program) error {
	body := admin.NoticeRetry{Platform: r.Platform, URL: r.URL, From: r.From}
	remote := r.Remote.WithReason(r.Reason)
	if _, err := remote.DoJSON(ctx, p, http.MethodPost, "/admin/v1/notices/retry", body); err != nil {
		return err
	}
	return p.Print("retrying delivery to %q. See the result with gateway notices list.\n", r.Platform)
}

// noticeAddress names an address of a platform.
type noticeAddress struct {
	cli.RemoteFlags

	Platform string `arg:"" help:"Name of the platform."`
	URL      string `arg:"" help:"Address, such as https://his.example/gongji."`
}

func (a *noticeAddress) changeAddress(ctx context.Context, p *cli.Program, what, done string) error {
	body := admin.NoticeAddress{Platform: a.Platform, URL: a.URL}
	if _, err := a.Remote.DoJSON(ctx, p, http.MethodPost, "/admin/v1/notices/"+what, body); err != nil {
		return err // ErrWaits if a second person must approve
	}
	return p.Print("%s: %s for %q\n", a.URL, p.Out.Text(done), a.Platform)
}

type noticeAllow struct{ noticeAddress }

// Run allows the address.
func (a *noticeAllow) Run(ctx context.Context, p *cli.Program) error {
	return a.changeAddress(ctx, p, "allow", "allowed")
}

type noticeWithdraw struct{ noticeAddress }

// Run withdraws the address.
func (a *noticeWithdraw) Run(ctx context.Context, p *cli.Program) error {
	return a.changeAddress(ctx, p, "withdraw", "withdrawn")
}
