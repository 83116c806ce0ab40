//go:build integration && linux

package runbook_test

// This file changes operators over to tokens, with OpenSSL as the CA and as the signer.

import (
	"path/filepath"
	"strings"
)

// tokenCA defines shell functions for a root and an intermediate CA.
const tokenCA = `id=distid:1234567812345678
issue() { # name, usage, further flags
	test -f $1.key || openssl genpkey -algorithm SM2 -out $1.key
	openssl req -config ca.cnf -new -x509 -sm3 -sigopt $id -key $1.key -subj /CN=$1 -days 365 -out $1.crt \
		-addext keyUsage=critical,$2 "${@:3}"
}
token() {
	issue wu digitalSignature,keyEncipherment -addext extendedKeyUsage=critical,clientAuth -CA sub.crt -CAkey sub.key
}
ca() { openssl ca -config ca.cnf -cert sub.crt -keyfile sub.key -md sm3 -sigopt $id "$@"; }
`

// changeOverToTokens ends without the settings, because later procedures log in with key folders.
func (f *federation) changeOverToTokens() {
	const home = "staff/wu"
	use, steps := f.page("operators.md", "Use a token (UKey)"), f.page("operators.md", "Require certificates")
	nodes := f.beijing.nodes
	f.write(home+"/ukey-sign", use.blocks(2)[1])
	f.write(home+"/wrap.txt", keyPassphrase)
	f.write(home+"/word.txt", loginPassphrase)
	f.write(home+"/ca.cnf", "[req]\ndistinguished_name=req\n[ca]\ndefault_ca=ca\ndatabase=index\ncrlnumber=number\n")
	publish := func(script string) {
		f.run(home, tokenCA+script+"\nca -gencrl -crldays 7 -out tokens.crl")
		for _, n := range nodes {
			f.run(home, "cp tokens-ca.crt tokens.crl "+f.path(n.folder))
		}
	}
	configure := func(section string) {
		f.configure(`^operators:.*\n(?: +.*\n)*`, section, nodes...)
		for _, n := range nodes {
			f.whileStopped(n, "")
		}
	}
	publish(`chmod +x ukey-sign; touch index; echo 01 >number
		issue root keyCertSign,cRLSign -addext basicConstraints=critical,CA:true
		issue sub keyCertSign,cRLSign -addext basicConstraints=critical,CA:true -CA root.crt -CAkey root.key
		token; cat root.crt sub.crt >tokens-ca.crt`)
	settings := strings.ReplaceAll("\n"+steps.blocks(1)[0], "\n   ", "\n")
	configure(settings)

	const word = " --passphrase-file word.txt"
	const add = "gateway operators add staff/wu/wu.card --role security_officer"
	f.run(home, ownProfile+fill(f.t, use.command("enroll"), "https://bj1.example:18001", nodes[0].admin)+word+
		" --ca "+f.path(trustedCAs)+" --key-passphrase-file wrap.txt")
	f.byOfficers(add)
	f.run(home, ownProfile+"cd ..; gateway console --print; gateway operators list", `"wu".*UKey`)
	f.awaitOutput(operator, steps.command("gateway status"), "have no token.*chen, gao, he, lin, shen\n")
	f.logIn(f.beijing, auditor)

	login := f.as("wu", nodes[1], use.command("gateway login")) + word
	publish("ca -revoke wu.crt")
	f.run(home, "! "+login, "is revoked")
	f.do("chen", "! "+add, "is revoked")
	f.run(home, tokenCA+"token")
	configure(settings + "  " + steps.command("require_certificates") + "\n")
	f.changeLeader(f.beijing)
	f.retry(home, login)
	withKey := fill(f.t, f.page("operators.md", "Log in").command("gateway login"), "chen.jing", auditor)
	f.run(filepath.Join("staff", auditor), "! "+f.as(auditor, nodes[0], withKey), "needs a token")
	f.do("chen", "! gateway operators add staff/he/card.json --role operator", "needs a token")
	for _, event := range []string{"login_refused", "operator_refused"} {
		f.awaitOutput(auditor, "rm -f tokens.jsonl; gateway audit export --out tokens.jsonl; grep "+event+
			" tokens.jsonl", "(?s)certificate_revoked.*certificate_missing")
	}

	configure("operators:\n  file: operators.json\n")
	find(f.t, "not its certificate", f.retry(home, login))
}
