package command_test

import (
	"encoding/asn1"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"math/big"
	"os"
	"strings"
	"testing"
	"time"

	"gongji/crypto"
	"gongji/crypto/cert"
	"gongji/crypto/sm/emm"
	"gongji/federation"
)

// externalCA has a key management center, and certifies the name in a request.
type externalCA struct {
	*testOffice

	issuer *cert.Issuer
	terms  cert.Terms
}

func valueOf[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func (c externalCA) readPEM(name string) []byte {
	block, _ := pem.Decode(valueOf(os.ReadFile(c.path(name))))
	return block.Bytes
}

// deliver writes a response of GM/T 0092 with an implicit tag, as Base64 from a Windows editor.
func (c externalCA) deliver(code, name string) {
	c.runCert(code, "csr", "--region", code, "--subject", name, "--out", c.path(code+".csr"))
	suite := emm.New()
	r, pair := valueOf(cert.ParseRequest(suite, c.readPEM(code+".csr"))), valueOf(suite.Generate())
	envelope := valueOf(cert.Envelope(suite, r.Public, pair, make([]byte, crypto.KeySize)))
	envelope[0] = 0xa0
	seal := valueOf(c.issuer.Seal(r, pair.Public(), c.terms))
	c.writeFile(code+".response", "\ufeff"+base64.StdEncoding.EncodeToString(valueOf(asn1.Marshal([]asn1.RawValue{
		{Tag: asn1.TagSet, IsCompound: true, Bytes: valueOf(c.issuer.Sign(r, c.terms))},
		{FullBytes: envelope},
		{Class: asn1.ClassContextSpecific, Tag: 1, IsCompound: true, Bytes: seal},
	})))+"\r\n")
}

// expect runs a command, whose output and error together must contain a text. Success reads as <nil>.
func (c externalCA) expect(want, line string) string {
	c.t.Helper()
	out, errs, err := c.run(strings.Fields(strings.ReplaceAll(line, "@", c.dir+"/"))...)
	if all := fmt.Sprint(out, errs, err); !strings.Contains(all, want) {
		c.t.Fatalf("%s: want %q in:\n%s", line, want, all)
	}
	return out
}

// TestExternalCA takes a CA's response into the directory, and a revocation out of its large list.
func TestExternalCA(t *testing.T) {
	t.Parallel()
	const name, keys = "示例省示例土家族苗族自治州医疗保障基金管理服务中心", " --keys @110000 --kek-file @110000.kek"
	c, key := externalCA{testOffice: newTestOffice(t)}, valueOf(emm.New().Generate())
	c.terms = cert.Terms{NotBefore: c.now.Add(-time.Hour), NotAfter: c.now.AddDate(3, 0, 0)}
	root := valueOf(cert.NewRoot(key, cert.Name{Common: "Public CA"}, c.terms, 0))
	c.issuer = valueOf(cert.NewIssuer(root, key))
	c.writeFile("root.der", string(root))
	c.deliver("110000", name)
	c.expect("--out", "cert import-key @110000.response"+keys)
	c.expect("no key can decrypt", "cert import-key @110000.response --out @new --keys @310000 --kek-file @310000.kek")
	line := "cert import-key @110000.response --out @new" + keys
	c.expect(c.expect("<nil>", line)+"<nil>", line)
	c.writeFile("offer.json", c.expect("<nil>", "directory offer --code 110000 --name x"+keys))
	c.must("init --draft @v1.json", "trust --draft @v1.json --authority @root.der",
		"add-region --draft @v1.json --offer @offer.json", "add-region --draft @v1.json --offer @310000.json",
		"revoke --draft @v1.json 310000 --all",
		"revoke --draft @v1.json 110000 --key "+c.keysOf("110000")[federation.UseSeal],
		"certify --draft @v1.json 110000 --certificate @new/sign.pem",
		"certify --draft @v1.json 110000 --certificate @new/seal.pem")
	c.stateSubject(name)
	c.revokeByLargeList()
}

func (c externalCA) stateSubject(name string) {
	const alias = "directory alias --draft @v1.json --office @ "
	sign := "directory " + c.signLine("v1.json", "a", "v1.signed", "")
	c.expect("--subject", sign)
	c.expect("--subject", alias+"110000 --add subject:"+name)
	for _, bad := range []string{"310000", "CN=x", name + name, "a\x00"} {
		c.expect("not a valid subject", alias+"110000 --subject "+bad)
	}
	c.expect("no recent report of 110000,310000", alias+"110000 --subject "+name)
	for _, r := range [][2]string{
		{`"effects":16`, "310000 would reject"},
		{`"effects":15,"subjects":true`, "310000 would reject"},
		{`"effects":16,"subjects":true`, "CERTIFICATES of"},
	} {
		c.writeFile("reports.json",
			fmt.Sprintf(`{"members":{"310000":{"newest":{"made":%q,%s}}}}`, c.now.Format(time.RFC3339), r[0]))
		c.expect(r[1], alias+"310000 --upgraded 110000,310000 --subject "+name)
	}
	c.expect("--subject", sign) // The name belongs to the other member.
	c.expect("is an alias of 310000", alias+"110000 --subject "+name)
	c.expect("<nil>", alias+"310000 --remove subject:"+name)
	c.expect("<nil>", alias+"110000 --upgraded 110000 --subject "+name)
	c.expect("<nil>", sign)
}

func (c externalCA) revokeByLargeList() {
	entries := make([]cert.Entry, cert.EntriesMax)
	for i := range entries {
		entries[i] = cert.Entry{Serial: fmt.Sprintf("%04x", i+1), Since: c.now}
	}
	write := func(number int64, list []cert.Entry) {
		c.writeFile("ca.crl", string(valueOf(c.issuer.List(list, big.NewInt(number), c.now, c.now.Add(time.Hour)))))
	}
	const trust = "directory trust --draft @v1.json --crl @ca.crl"
	const check = "cert check --directory @v1.signed --crl @ca.crl"
	write(1, nil)
	c.expect("<nil>", trust)
	write(2, entries)
	c.expect("stays out of the directory", trust)
	c.expect(`"revocation_lists": []`, "directory show @v1.json -o json")
	c.expect("list 2 of", "cert show @ca.crl")
	c.expect("<nil>", check)
	c.expect("get the current one", check+" --at 2099-01-01T00:00:00Z")
	entries[0].Serial = valueOf(cert.Parse(c.readPEM("new/sign.pem"))).Serial
	write(3, entries)
	revoke := "directory revoke 110000 --key " + c.keysOf("110000")[federation.UseSign]
	c.expect(revoke, check)
	c.expect(revoke, trust)
	c.expect("<nil>", revoke+" --draft @v1.json")
	c.expect("<nil>", trust)
}
