package tidy

// This file checks that the writers hide no statement in the header of an if or a switch.

import (
	"go/ast"
	"go/token"
)

// checkHeaders requires that a header only declares variables, or assigns to local ones, and that its statement tests
// one of them. A reader who looks for changes of the replicated state does not look inside conditions.
func checkHeaders(t *Tree) []Finding {
	var found []Finding
	for _, f := range t.GoFiles() {
		if f.IsTest() || !f.IsIn(writers) {
			continue
		}
		ast.Inspect(f.Syntax, func(n ast.Node) bool {
			header, conditions := splitHeader(n)
			if header != nil && !initializesTested(header, conditions) {
				found = append(found, t.newFinding(f, header.Pos(), "give the statement in this header its own line"))
			}
			return true
		})
	}
	return found
}

// splitHeader returns the statement in the header of an if or a switch, and the expressions that choose a branch.
func splitHeader(n ast.Node) (ast.Stmt, []ast.Node) {
	switch n := n.(type) {
	case *ast.IfStmt:
		return n.Init, []ast.Node{n.Cond}
	case *ast.TypeSwitchStmt:
		return n.Init, []ast.Node{n.Assign}
	case *ast.SwitchStmt:
		if n.Tag != nil {
			return n.Init, []ast.Node{n.Tag}
		}
		var conditions []ast.Node
		for _, statement := range n.Body.List {
			if clause, ok := statement.(*ast.CaseClause); ok {
				for _, condition := range clause.List {
					conditions = append(conditions, condition)
				}
			}
		}
		return n.Init, conditions
	}
	return nil, nil
}

func initializesTested(header ast.Stmt, conditions []ast.Node) bool {
	assignment, ok := header.(*ast.AssignStmt)
	if !ok || (assignment.Tok != token.DEFINE && assignment.Tok != token.ASSIGN) {
		return false
	}
	names := map[string]bool{}
	for _, target := range assignment.Lhs {
		variable, local := target.(*ast.Ident)
		if !local {
			return false
		}
		names[variable.Name] = true
	}
	for _, condition := range conditions {
		for n := range ast.Preorder(condition) {
			if id, isName := n.(*ast.Ident); isName && names[id.Name] {
				return true
			}
		}
	}
	return false
}
