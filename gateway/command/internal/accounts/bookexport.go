package accounts

// This file has the commands of gateway book export.

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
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

// downloadTo writes the answer into a file that only its owner may read, because it has identities in it. The file gets
// its name when it is complete, so that a killed command leaves nothing that looks like a whole export.
func (e *bookDownload) downloadTo(ctx context.Context, p *cli.Program, path string) error {
	if err := e.checkFreeName(); err != nil {
		return err
	}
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
	f, err := os.CreateTemp(filepath.Dir(e.Out), filepath.Base(e.Out)+".*.partial")
	if err != nil {
		return errors.Join(cli.UsageErrorf("%w", err), response.Body.Close())
	}
	_, err = io.Copy(io.MultiWriter(f, progressWriter{silent}), response.Body)
	err = errors.Join(err, response.Body.Close(), f.Sync(), f.Close(), e.checkFreeName())
	summary := response.Trailer.Get(exportSummary)
	if summary == "" {
		err = errors.Join(interrupted, err)
	} else if err == nil {
		err = os.Rename(f.Name(), e.Out)
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return p.Print("%s: %s\n", e.Out, summary)
}

func (e *bookDownload) checkFreeName() error {
	if _, err := os.Lstat(e.Out); err == nil {
		return cli.UsageErrorf("%s: file exists; choose another name / 文件已存在，请另选文件名", e.Out)
	}
	return nil
}
