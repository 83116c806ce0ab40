package cli

import (
	"fmt"
	"io"
	"os"
	"strings"
)

const (
	barWidth = 30
	barLines = 10 // lines where there is no terminal
)

// ProgressBar shows the progress of a long command: on a terminal as a moving bar, elsewhere as a few lines.
type ProgressBar struct {
	out         io.Writer
	moves       bool
	what        string
	line        string // the format of a line where there is no terminal
	done, total int
	shown       int
}

// NewProgressBar returns a bar on standard error. It translates the label what.
func (p *Program) NewProgressBar(what string, total int) *ProgressBar {
	b := &ProgressBar{
		out: p.Stderr, what: p.Err.Text(what), line: p.Err.Text("%s: %d of %d\n"), total: max(total, 1),
		shown: -1,
	}
	if f, ok := p.Stderr.(*os.File); ok {
		info, err := f.Stat()
		b.moves = err == nil && info.Mode()&os.ModeCharDevice != 0
	}
	return b
}

// Advance adds n to what is done, and shows it.
func (b *ProgressBar) Advance(n int) {
	b.done += n
	parts := barLines
	if b.moves {
		parts = 100
	}
	part := min(b.done, b.total) * parts / b.total
	if part == b.shown {
		return
	}
	b.shown = part
	if !b.moves {
		_, _ = fmt.Fprintf(b.out, b.line, b.what, b.done, b.total)
		return
	}
	full := part * barWidth / parts
	_, _ = fmt.Fprintf(b.out, "\r[%s%s] %3d%% %s", strings.Repeat("#", full), strings.Repeat(".", barWidth-full), part,
		b.what)
}

// Count shows on a terminal how far a long task with an unknown total has come.
func (b *ProgressBar) Count(n int) {
	const step = 2000
	if b.moves && n-b.done >= step {
		b.done, b.shown = n, 0
		_, _ = fmt.Fprintf(b.out, "\r%s: %d", b.what, n)
	}
}

// End ends the line of the bar.
func (b *ProgressBar) End() {
	if b.moves && b.shown >= 0 {
		_, _ = fmt.Fprintln(b.out)
	}
}
