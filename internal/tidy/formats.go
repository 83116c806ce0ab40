package tidy

// This file checks that only the state machine and the gate know the data formats of earlier releases.

import (
	"go/ast"
	"go/token"
	"slices"
	"strings"
)

// releasedFormats are the ledger's names for formats at or below the one from which nodes serve. A comparison with a
// later format is allowed everywhere, because the previous release runs beside this one during an upgrade.
var releasedFormats = []string{
	"FormatFirst", "FormatNotices", "FormatCovers", "FormatAlarms", "FormatRecovery", "FormatWallet", "FormatInbox",
	"FormatHistory", "FormatRoutine", "FormatCauses", "FormatTakeover", "FormatCenter", "FormatUpkeep", "FormatOwnCard",
	"FormatCorrections", "FormatBills", "FormatServed",
}

// formatUsers may name those formats. Each is a folder or a file.
var formatUsers = []string{
	"gateway/internal/fsm",                               // It replays old logs.
	"gateway/internal/cluster/upgrade",                   // It is the gate.
	"gateway/internal/simtest",                           // Its fixtures write old data.
	"gateway/command/internal/authority/officestatus.go", // It reads the format in the members' stored reports.
	"gateway/internal/ops/overview/upgrade.go",           // It reads the format in the previous release's state.
}

func checkOldFormats(t *Tree) []Finding {
	var found []Finding
	for _, f := range t.GoFiles() {
		if f.IsTest() || !strings.HasPrefix(f.Path, "gateway/") ||
			slices.ContainsFunc(formatUsers, func(user string) bool { return isWithin(f.Path, user) }) {
			continue
		}
		for n := range ast.Preorder(f.Syntax) {
			if namesReleasedFormat(n) || comparesFormatWithNumber(n) {
				found = append(found, t.newFinding(f, n.Pos(),
					"nodes do not serve at an old data format: delete this check, or list a reader of stored data in formatUsers"))
			}
		}
	}
	return found
}

func namesReleasedFormat(n ast.Node) bool {
	s, ok := n.(*ast.SelectorExpr)
	return ok && slices.Contains(releasedFormats, s.Sel.Name)
}

func comparesFormatWithNumber(n ast.Node) bool {
	b, ok := n.(*ast.BinaryExpr)
	if !ok || !slices.Contains([]token.Token{token.LSS, token.LEQ, token.GTR, token.GEQ}, b.Op) {
		return false
	}
	field, isField := b.X.(*ast.SelectorExpr)
	_, isNumber := b.Y.(*ast.BasicLit)
	return isField && isNumber && field.Sel.Name == "Format"
}
