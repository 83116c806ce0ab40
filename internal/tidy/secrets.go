package tidy

// This file has the rules for code with secrets: no comparison and no arithmetic whose time depends on them.

import (
	"go/ast"
	"go/token"
	"slices"
	"strings"
	"unicode"
)

// secretWords are the last words of names of secrets. A comparison that stops at the first different byte takes longer
// the more bytes are right, so its time reveals the secret.
func secretWords() []string {
	return []string{"mac", "hmac", "secret", "secrets", "pin", "passphrase", "password"}
}

// checkSecrets: secrets are compared with crypto/subtle.
func checkSecrets(t *Tree) []Finding {
	var found []Finding
	for _, f := range t.GoFiles() {
		if f.IsTest() || f.IsGenerated() || f.Path == "crypto/sm/selftest.go" || // published vectors
			f.IsIn("crypto/cryptotest", "testnet", "gateway/internal/simtest", "tools") {
			continue
		}
		ast.Inspect(f.Syntax, func(n ast.Node) bool {
			if comparesSecret(n) {
				found = append(found, t.newFinding(f, n.Pos(), "compares a secret byte by byte: use subtle.ConstantTimeCompare"))
			}
			return true
		})
	}
	return found
}

func comparesSecret(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.BinaryExpr:
		if n.Op != token.EQL && n.Op != token.NEQ {
			return false
		}
		return (isSecretName(n.X) && !isConstant(n.Y)) || (isSecretName(n.Y) && !isConstant(n.X))
	case *ast.CallExpr:
		sel, ok := n.Fun.(*ast.SelectorExpr)
		if !ok || (!isIdent(sel.X, "bytes") && !isIdent(sel.X, "slices") && !isIdent(sel.X, "strings")) {
			return false
		}
		return (sel.Sel.Name == "Equal" || sel.Sel.Name == "Compare") && slices.ContainsFunc(n.Args, isSecretName)
	}
	return false
}

// isConstant reports whether an expression is nil, a text or a number. A comparison with it reveals at most whether
// there is a secret.
func isConstant(e ast.Expr) bool {
	_, literal := e.(*ast.BasicLit)
	return literal || isIdent(e, "nil")
}

// isSecretName reports whether the last word of the name in an expression is one of a secret.
func isSecretName(e ast.Expr) bool {
	switch e := e.(type) {
	case *ast.Ident:
		return slices.Contains(secretWords(), lastWord(e.Name))
	case *ast.SelectorExpr:
		return isSecretName(e.Sel)
	case *ast.SliceExpr:
		return isSecretName(e.X)
	case *ast.ParenExpr:
		return isSecretName(e.X)
	case *ast.CallExpr:
		if len(e.Args) == 1 && !isSecretName(e.Fun) { // a conversion such as string(secret)
			_, simple := e.Fun.(*ast.Ident)
			return simple && !isIdent(e.Fun, "len") && isSecretName(e.Args[0])
		}
		return isSecretName(e.Fun)
	}
	return false
}

func lastWord(name string) string {
	i := strings.LastIndexFunc(name, func(r rune) bool { return !unicode.IsUpper(r) })
	if i == len(name)-1 { // it ends in lower case: the word begins at the capital before
		i = max(strings.LastIndexFunc(name, unicode.IsUpper), 0)
		return strings.ToLower(name[i:])
	}
	return strings.ToLower(name[i+1:])
}

// bigNumbers are the folders that may use math/big, whose time depends on the numbers: with public values only, in the
// engine that is known for it, and in tests.
func bigNumbers() []string {
	return []string{"crypto/sm/gmsm", "crypto/cert", "crypto/cryptotest", "testnet"}
}

func checkBigNumbers(t *Tree) []Finding {
	files := []string{
		"crypto/sm/point.go",                             // points of public keys and ciphertexts
		"gateway/command/internal/keycmd/certissue.go",   // serial numbers of certificates
		"gateway/internal/ops/platformcheck/mistakes.go", // public keys and signatures
	}
	var found []Finding
	for _, f := range t.GoFiles() {
		if f.IsTest() || f.IsIn(bigNumbers()...) || slices.Contains(files, f.Path) {
			continue
		}
		for _, spec := range f.Syntax.Imports {
			if importPath(spec) == "math/big" {
				found = append(found, t.newFinding(f, spec.Pos(),
					"imports math/big: its time depends on the numbers, and keys are some"))
			}
		}
	}
	return found
}
