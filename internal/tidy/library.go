package tidy

// This file checks which functions of cryptographic libraries are used: some of them are wrong or unsafe.

import (
	"go/ast"
	"path"
	"slices"
	"strings"
)

const (
	tjfoc    = "github.com/tjfoc/gmsm"
	emmansun = "github.com/emmansun/gmsm"
)

// library says which names of a cryptographic package may be used.
type library struct {
	allow []string // the only names that may be used; nil means all
	deny  []string
}

// libraries lists the cryptographic packages that may be imported, with the names that may not be used. The rest of
// both modules (tjfoc's X.509, PKCS#7, #8 and #12, gmtls, SM9) crashes on hostile input or is not needed. Of
// emmansun's X.509 crypto/cert uses the encoder, and the parser after a check of the form; it verifies signatures
// itself.
//
// tjfoc/sm4: Sm4GCM is not GCM (tags are wrong and unchecked, the key stream repeats); the modes ignore padding errors
// and share one global IV. tjfoc/sm2: Decompress panics, the key exchange pads wrongly. emmansun/sm2: VerifyASN1 takes
// a hash and truncates it silently, so a forged message can be accepted.
func libraries() map[string]library {
	return map[string]library{
		tjfoc + "/sm2":    {deny: []string{"Compress", "Decompress", "KeyExchangeA", "KeyExchangeB"}},
		tjfoc + "/sm3":    {},
		tjfoc + "/sm4":    {allow: []string{"NewCipher", "BlockSize"}},
		emmansun + "/sm2": {deny: []string{"VerifyASN1", "Verify", "SignASN1"}},
		emmansun + "/sm3": {},
		emmansun + "/sm4": {},
		emmansun + "/smx509": {allow: []string{
			"Certificate", "CertificateRequest", "RevocationList", "RevocationListEntry", "SM2WithSM3",
			"KeyUsageDigitalSignature", "KeyUsageContentCommitment", "KeyUsageKeyEncipherment",
			"KeyUsageDataEncipherment", "KeyUsageKeyAgreement", "KeyUsageCertSign", "KeyUsageCRLSign",
			"ParseCertificate", "ParseCertificateRequest", "ParseRevocationList",
			"CreateCertificate", "CreateCertificateRequest", "CreateRevocationList", "MarshalCSRResponse",
		}},
	}
}

func checkLibraryCalls(t *Tree) []Finding {
	known := libraries()
	var found []Finding
	for _, f := range t.GoFiles() {
		for _, spec := range f.Syntax.Imports {
			imported := importPath(spec)
			if !isWithin(imported, tjfoc) && !isWithin(imported, emmansun) {
				continue
			}
			lib, ok := known[imported]
			if !ok && f.Path == tlcpTest {
				continue
			}
			if !ok {
				found = append(found, t.newFinding(f, spec.Pos(), "imports %s: closed, see the comment on libraries", imported))
				continue
			}
			found = append(found, t.checkLibraryUse(f, localName(spec), imported, lib)...)
		}
	}
	return found
}

// tlcpTest runs a TLCP proxy in front of the gateway, with the library's own TLCP on both sides. The program itself
// has none of it.
const tlcpTest = "gateway/node/tlcp_test.go"

// digestVerifier is the name of the one function that may call VerifyASN1. It checks the digest's length first; some
// published test vectors have only a digest, and no message.
const digestVerifier = "verifyDigest"

func localName(spec *ast.ImportSpec) string {
	if spec.Name != nil {
		return spec.Name.Name
	}
	return path.Base(importPath(spec))
}

func (t *Tree) checkLibraryUse(f *File, local, imported string, lib library) []Finding {
	var found []Finding
	ast.Inspect(f.Syntax, func(n ast.Node) bool {
		if fn, ok := n.(*ast.FuncDecl); ok && fn.Name.Name == digestVerifier {
			return false
		}
		if sel, ok := n.(*ast.SelectorExpr); ok && isIdent(sel.X, local) {
			name := sel.Sel.Name
			if slices.Contains(lib.deny, name) || (lib.allow != nil && !slices.Contains(lib.allow, name)) {
				found = append(found, t.newFinding(f, sel.Pos(), "uses %s.%s, which is unsafe", imported, name))
			}
		}
		if call, ok := n.(*ast.CallExpr); ok && imported == emmansun+"/sm2" && signsWithoutOptions(call) {
			found = append(found, t.newFinding(f, call.Pos(),
				"Sign with nil options takes the message for its hash: pass sm2.DefaultSM2SignerOpts"))
		}
		return true
	})
	return found
}

// signsWithoutOptions reports whether a call is key.Sign(random, message, nil).
func signsWithoutOptions(call *ast.CallExpr) bool {
	sel, ok := call.Fun.(*ast.SelectorExpr)
	last := len(call.Args) - 1
	return ok && strings.HasPrefix(sel.Sel.Name, "Sign") && last >= 2 && isIdent(call.Args[last], "nil")
}

func isIdent(e ast.Expr, name string) bool {
	id, ok := e.(*ast.Ident)
	return ok && id.Name == name
}
