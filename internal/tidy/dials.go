package tidy

// This file checks that the product's dials and TLS handshakes have deadlines of their own. net/http lets both outlive
// their request, so a frozen server could otherwise keep every connection.

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"
)

// deadlineFields lists the fields that a value of each type must set.
var deadlineFields = map[string][]string{
	"net.Dialer":     {"Timeout"},
	"http.Transport": {"DialContext", "TLSHandshakeTimeout"},
}

// unlimitedDials are the names that connect within the limit of a context only, or without any.
var unlimitedDials = []string{
	"net.Dial", "tls.Dial", "tls.Dialer", "tls.Client", "http.DefaultClient", "http.Get", "http.Post",
}

// handshakers may use those names, because a review has found a deadline on each of their paths.
var handshakers = []string{
	"adapters/rest/dialtls.go",
	"consensus/raftlog/mux.go",
	"federation/kafkabus/access.go",
	"gateway/internal/cluster/setup/addresses.go",
	"gateway/internal/cluster/setup/running.go",
}

func checkDials(t *Tree) []Finding {
	var found []Finding
	for _, f := range t.GoFiles() {
		if f.IsTest() || strings.Contains(f.Path, "test/") ||
			!f.IsIn("adapters", "consensus", "crypto", "federation", "gateway") {
			continue
		}
		for n := range ast.Preorder(f.Syntax) {
			for _, field := range listMissingDeadlines(n) {
				found = append(found, t.newFinding(f, n.Pos(), "set %s, so that a frozen server keeps no connection", field))
			}
			if s, ok := n.(*ast.SelectorExpr); ok && slices.Contains(unlimitedDials, types.ExprString(s)) &&
				!slices.Contains(handshakers, f.Path) {
				found = append(found, t.newFinding(f, n.Pos(), "give this a deadline, and list the file in handshakers"))
			}
		}
	}
	return found
}

// listMissingDeadlines looks at literals, at calls of new, and at declarations of variables.
func listMissingDeadlines(n ast.Node) []string {
	switch n := n.(type) {
	case *ast.CompositeLit:
		return slices.DeleteFunc(slices.Clone(deadlineFields[types.ExprString(n.Type)]), func(field string) bool {
			return slices.ContainsFunc(n.Elts, func(e ast.Expr) bool {
				pair, ok := e.(*ast.KeyValueExpr)
				return ok && types.ExprString(pair.Key) == field
			})
		})
	case *ast.CallExpr:
		if name, ok := n.Fun.(*ast.Ident); ok && name.Name == "new" && len(n.Args) == 1 {
			return deadlineFields[types.ExprString(n.Args[0])]
		}
	case *ast.ValueSpec:
		return deadlineFields[types.ExprString(n.Type)]
	}
	return nil
}
