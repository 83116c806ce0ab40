package tidy

// This file checks that a command can print each error in one language.

import (
	"go/ast"
	"go/types"
	"regexp"
	"slices"
)

// joinedForm matches a format that has Chinese in it, or that joins two arguments as the two languages are joined.
var joinedForm = regexp.MustCompile(`\p{Han}|%[sv] / %[sv]`)

// checkJoinedErrors: the translator cannot split the text of errors.New or fmt.Errorf, so --lang would have no effect
// on it. The commands have catalogs with their own tests, the tools and gateway-sdf have no --lang, and a contract
// cannot import package bilingual.
func checkJoinedErrors(t *Tree) []Finding {
	var found []Finding
	for _, f := range t.GoFiles() {
		isCommand := f.IsIn("gateway/command", "gateway/usage", "testnet/command", "crypto/cmd", "internal")
		if f.IsTest() || isCommand || isContract(f) {
			continue
		}
		for n := range ast.Preorder(f.Syntax) {
			if call, ok := n.(*ast.CallExpr); ok && createsJoinedError(call) {
				found = append(found, t.newFinding(f, call.Pos(), "the error has both languages: use bilingual.Errorf"))
			}
		}
	}
	return found
}

func createsJoinedError(call *ast.CallExpr) bool {
	function, ok := call.Fun.(*ast.SelectorExpr)
	if !ok || len(call.Args) == 0 {
		return false
	}
	isPlain := slices.Contains([]string{"errors.New", "fmt.Errorf"}, types.ExprString(function))
	return isPlain && joinedForm.MatchString(types.ExprString(call.Args[0]))
}
