package large

import (
	"fmt"
	"io"
	"slices"
	"strings"
)

// Report is the result of a run.
type Report struct {
	Grants  int    `json:"grants"`
	Against string `json:"against,omitempty"`
	Rows    []Row  `json:"rows"`
}

// Row is one figure of one phase. A side that has not measured it has nil.
type Row struct {
	Name    string   `json:"name"`
	Gateway *float64 `json:"gateway,omitempty"`
	Base    *float64 `json:"base,omitempty"`
}

// record adds a figure to the report, and prints it at once.
func (s *side) record(phase, figure string, value float64) {
	name, r := phase+": "+figure, s.report
	s.say("  %s: %s", name, formatFigure(&value))
	at := slices.IndexFunc(r.Rows, func(row Row) bool { return row.Name == name })
	if at < 0 {
		at, r.Rows = len(r.Rows), append(r.Rows, Row{Name: name})
	}
	if s.isTree() {
		r.Rows[at].Gateway = &value
	} else {
		r.Rows[at].Base = &value
	}
}

// Print writes the table in Markdown.
func (r *Report) Print(w io.Writer) error {
	lines := []string{
		fmt.Sprintf("| %d grants | working tree | %s | ratio |", r.Grants, r.Against), "| --- | ---: | ---: | ---: |",
	}
	for _, row := range r.Rows {
		ratio := ""
		if row.Gateway != nil && row.Base != nil && *row.Base > 0 {
			ratio = fmt.Sprintf("%.2f", *row.Gateway / *row.Base)
		}
		lines = append(lines,
			fmt.Sprintf("| %s | %s | %s | %s |", row.Name, formatFigure(row.Gateway), formatFigure(row.Base), ratio))
	}
	_, err := fmt.Fprintln(w, strings.Join(lines, "\n"))
	return err
}

func formatFigure(v *float64) string {
	switch {
	case v == nil:
		return ""
	case *v >= 100:
		return fmt.Sprintf("%.0f", *v)
	}
	return fmt.Sprintf("%.3g", *v)
}
