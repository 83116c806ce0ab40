package tidy

// This file checks that no amount is a floating-point number.

import (
	"go/ast"
	"go/token"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// moneyWords are the words by which a line counts as one about money.
var moneyWords = regexp.MustCompile(
	`(?i)amount|balance|money|fen\b|yuan|captured|refund|cash|opening|quota|self_?borne|\bheld\b|floor\b`,
)

// checkFloats: amounts are whole fen, or decimal where they come in and go out. Packages that work only with
// money may use no floating point at all; elsewhere in the gateway (metrics, rates) it may not stand on a line that
// names money.
func checkFloats(t *Tree) []Finding {
	strict := []string{
		"adapters", "gateway/internal/domain", "gateway/internal/fsm/ledger", "gateway/internal/fsm/access",
		"gateway/internal/fsm/apply", "gateway/internal/fsm/state", "gateway/internal/formats/wire",
	}
	var found []Finding
	for _, f := range t.GoFiles() {
		if f.IsTest() || f.IsGenerated() || !f.IsIn("adapters", "gateway") {
			continue
		}
		lines := strings.Split(string(f.Data), "\n")
		ast.Inspect(f.Syntax, func(n ast.Node) bool {
			if n == nil || !isFloatingPoint(n) {
				return true
			}
			line := t.Positions.Position(n.Pos()).Line
			// the simulated core system draws its faults by probability
			only := f.IsIn(strict...) && !f.IsIn("adapters/adaptertest")
			if only || moneyWords.MatchString(lines[line-1]) {
				found = append(found, t.newFinding(f, n.Pos(), "floating point near money: use money.Amount or whole fen (R-22)"))
			}
			return true
		})
	}
	return found
}

// isFloatingPoint reports whether a node is a floating-point type or literal, or a call that makes or reads one.
func isFloatingPoint(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.Ident:
		return slices.Contains([]string{
			"float32", "float64", "ParseFloat", "FormatFloat", "Float64", "InexactFloat64", "NewFromFloat", "NewFromFloat32",
		}, n.Name)
	case *ast.BasicLit:
		return n.Kind == token.FLOAT
	default:
		return false
	}
}

func formatInt(n int) string { return strconv.Itoa(n) }
