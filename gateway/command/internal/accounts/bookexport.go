package accounts

// This file has the commands of gateway book export.

import (
	"context"
	"net/url"

	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/domain/date"
)

type bookExports struct {
	Balances  bookBalances  `cmd:"" help:"Export each account's balance, held amount and opening balance."`
	Movements bookMovements `cmd:"" help:"Export each movement with the entry or payment that caused it."`
}

type bookDownload struct {
	cli.RemoteFlags

	Out string `required:"" placeholder:"FILE" help:"Output file. It must not exist."`
}

type bookBalances struct{ bookDownload }

// Run writes the present balances.
func (b *bookBalances) Run(ctx context.Context, p *cli.Program) error {
	return b.downloadTo(ctx, p, "/admin/v1/book/balances")
}

type bookMovements struct {
	bookDownload

	From string `placeholder:"DAY" help:"First day, YYYY-MM-DD. Default: the beginning."`
	To   string `placeholder:"DAY" help:"Last day, YYYY-MM-DD. Default: today."`
}

// Run writes the movements of some days.
func (b *bookMovements) Run(ctx context.Context, p *cli.Program) error {
	asked := url.Values{}
	for name, day := range map[string]string{"from": b.From, "to": b.To} {
		if day == "" {
			continue
		}
		if _, err := date.Parse(day); err != nil {
			return cli.UsageErrorf("--%s: %w", name, err)
		}
		asked.Set(name, day)
	}
	return b.downloadTo(ctx, p, "/admin/v1/book/movements?"+asked.Encode())
}

func (e *bookDownload) downloadTo(ctx context.Context, p *cli.Program, path string) error {
	summary, err := e.Remote.Download(ctx, p, path, e.Out)
	if err != nil {
		return err
	}
	return p.Print("%s: %s\n", e.Out, summary)
}
