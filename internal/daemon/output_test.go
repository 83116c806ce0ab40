package daemon_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gongji/internal/daemon"
)

// stoppedReader accepts nothing until resumed is closed.
type stoppedReader struct {
	resumed chan struct{}
	got     bytes.Buffer
}

func (r *stoppedReader) Write(line []byte) (int, error) {
	<-r.resumed
	return r.got.Write(line)
}

// TestOutputCountsWhatItDrops: a write that waited would deadlock this test.
func TestOutputCountsWhatItDrops(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		reader := &stoppedReader{resumed: make(chan struct{})}
		long := strings.Repeat("x", daemon.OutputQueueMax/2-10) + "\n"
		err := daemon.WithOutput(reader, func(w io.Writer) error {
			_, _ = fmt.Fprintln(w, "first")
			synctest.Wait()
			for _, line := range []string{long, long, long, "short\n"} {
				_, _ = fmt.Fprint(w, line)
			}
			output, _ := w.(*daemon.Output)
			early := output.Hangs()
			time.Sleep(10 * time.Second)
			late := output.Hangs()
			close(reader.resumed)
			synctest.Wait()
			if early || !late || output.Hangs() || output.CountLost() != 2 {
				t.Errorf("hangs: %t, %t, %t; %d lines are lost", early, late, output.Hangs(), output.CountLost())
			}
			_, err := fmt.Fprintln(w, "last")
			return err
		})
		got := strings.ReplaceAll(reader.got.String(), long, "+")
		if err != nil || !strings.HasPrefix(got, "first\n++{") || !strings.HasSuffix(got, `"lines":2}`+"\nlast\n") {
			t.Errorf("%v: %s", err, got)
		}
	})
}

func TestOutputEndsWhileItsReaderHangs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		reader := &stoppedReader{resumed: make(chan struct{})}
		defer close(reader.resumed)
		err := daemon.WithOutput(reader, func(w io.Writer) error {
			_, _ = fmt.Fprintln(w, "last")
			return io.EOF
		})
		if !errors.Is(err, io.EOF) {
			t.Error(err)
		}
	})
}

func TestOutputCountsFailedWrites(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r, closed := io.Pipe()
		_ = r.Close()
		_ = daemon.WithOutput(closed, func(w io.Writer) error {
			_, err := fmt.Fprintln(w, "line")
			synctest.Wait()
			if output, _ := w.(*daemon.Output); output.CountLost() != 1 {
				t.Errorf("%d lines are lost", output.CountLost())
			}
			return err
		})
	})
}
