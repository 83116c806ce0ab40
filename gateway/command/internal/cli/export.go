package cli

// This file writes exports, which are whole or missing.

import (
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"time"
)

// ExportSilence is how long a node may send nothing. It may read millions of records before it has the next row.
const ExportSilence = time.Hour

// exportSummary is the HTTP trailer that ends a complete file.
const exportSummary = "Gongji-Summary"

// WriteExport writes a new file that only its owner may read, because it may have identities in it. The file gets its
// name when it is complete, so that a killed command leaves nothing that looks like a whole export.
func WriteExport(path string, write func(io.Writer) error) error {
	if err := checkFreeName(path); err != nil {
		return err
	}
	f, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".*.partial")
	if err != nil {
		return UsageErrorf("%w", err)
	}
	if err = errors.Join(write(f), f.Sync(), f.Close(), checkFreeName(path)); err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return nil
}

func checkFreeName(path string) error {
	if _, err := os.Lstat(path); err == nil {
		return UsageErrorf("%s: file exists; choose another name / 文件已存在，请另选文件名", path)
	}
	return nil
}

// progressWriter restarts a timer whenever data arrives.
type progressWriter struct{ silent *time.Timer }

func (w progressWriter) Write(p []byte) (int, error) {
	w.silent.Reset(ExportSilence)
	return len(p), nil
}

// Download streams a response of any size into a file, as WriteExport does, and returns the node's summary of it.
func (r Remote) Download(ctx context.Context, p *Program, path, file string) (string, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	interrupted := Errorf("the export was interrupted: run the command again / 导出中断，请重试")
	silent := time.AfterFunc(ExportSilence, func() { cancel(interrupted) })
	defer silent.Stop()
	var summary string
	err := WriteExport(file, func(out io.Writer) error {
		response, err := r.StartCall(ctx, Call{Method: http.MethodGet, Path: path})
		if err != nil {
			return err
		}
		if response.StatusCode != http.StatusOK {
			data, failed := ReadBody(response, AnswerMax)
			return errors.Join(failed, p.PrintRefusal(response.Status, data))
		}
		// A node of 0.6.0 announces no summary for its audit log.
		isBare := len(response.Trailer) == 0 && response.Header.Get("Content-Type") == "application/x-ndjson"
		_, err = io.Copy(io.MultiWriter(out, progressWriter{silent}), response.Body)
		err, summary = errors.Join(err, response.Body.Close()), response.Trailer.Get(exportSummary)
		if err != nil || summary == "" && !isBare {
			return errors.Join(interrupted, err)
		}
		return nil
	})
	return summary, err
}
