package accounts

// This file has the commands of gateway book export.

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"os"
	"time"

	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/domain/date"
)

const (
	exportSilence = time.Hour        // A node may read millions of records before it has the next row.
	exportSummary = "Gongji-Summary" // the HTTP trailer that ends a complete file
)

type bookExports struct {
	Balances  bookBalances  `cmd:"" help:"Export each account's balance, held amount and opening balance."`
	Movements bookMovements `cmd:"" help:"Export each movement with the entry or payment that caused it."`
}

type bookDownload struct {
	cli.Remote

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

// progressWriter restarts a timer whenever data arrives.
type progressWriter struct{ silent *time.Timer }

func (w progressWriter) Write(p []byte) (int, error) {
	w.silent.Reset(exportSilence)
	return len(p), nil
}

// downloadTo writes the answer into a file that only its owner may read, because it has identities in it. An incomplete
// file is removed.
func (e *bookDownload) downloadTo(ctx context.Context, p *cli.Program, path string) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	interrupted := cli.Errorf("the export was interrupted: run the command again / 导出中断，请重试")
	silent := time.AfterFunc(exportSilence, func() { cancel(interrupted) })
	defer silent.Stop()
	response, err := e.StartCall(ctx, cli.Call{Method: http.MethodGet, Path: path})
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		data, failed := io.ReadAll(io.LimitReader(response.Body, cli.AnswerMax))
		return errors.Join(failed, response.Body.Close(), p.PrintRefusal(response.Status, data))
	}
	f, err := os.OpenFile(e.Out, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return errors.Join(cli.UsageErrorf("%w", err), response.Body.Close())
	}
	_, err = io.Copy(io.MultiWriter(f, progressWriter{silent}), response.Body)
	err = errors.Join(err, response.Body.Close(), f.Close())
	summary := response.Trailer.Get(exportSummary)
	if err == nil && summary == "" {
		err = interrupted
	}
	if err != nil {
		return errors.Join(err, os.Remove(e.Out))
	}
	return p.Print("%s: %s\n", e.Out, summary)
}
