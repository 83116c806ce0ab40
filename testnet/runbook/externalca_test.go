//go:build integration && linux

package runbook_test

// This file runs the procedures for an external CA, which OpenSSL plays.

import (
	"encoding/asn1"
	"regexp"
	"strings"

	"gongji/crypto"
	"gongji/crypto/cert"
	"gongji/crypto/sm/emm"
)

const (
	withSM2        = " -sm3 -sigopt distid:1234567812345678"
	signAndPublish = "\nfor who in wang li; do gateway office sign --keys $who; done\ngateway office publish $kafka"
)

// useExternalCA gives Beijing certificates with its agency's name. The CA then revokes them, and Beijing renews.
func (f *federation) useExternalCA() {
	f.run("", "mkdir public-ca; cd public-ca\n"+newPlatformKey("key")+`openssl req -x509 -key key.pem -subj /CN=Public \
		-days 2000 -addext keyUsage=critical,keyCertSign,cRLSign -out ../external-ca.pem`+withSM2)
	f.run("", f.page("directory.md", "State an organization's name").blocks(1)[0], "CERTIFICATES of")
	f.replaceByExternalKeys("7001", false)
	check := f.page("directory.md", "Check a large revocation list").blocks(1)[0]
	f.writeLargeList("")
	f.run("", check, "name no key in use")
	f.writeLargeList("700101 700102")
	out, err := f.try("", check)
	revocations := regexp.MustCompile(`run (gateway directory revoke 110000 --key [\w-]+)`).FindAllStringSubmatch(out, -1)
	if err == nil || len(revocations) != 2 {
		f.t.Fatalf("the check misses a revocation: %s", out)
	}
	for _, found := range revocations {
		f.run("", found[1]+" --draft office/draft.json --previous office/directory.json")
	}
	f.requestNewKeys()
	f.replaceByExternalKeys("7002", true)
	f.run("", check)
	f.run("", "gateway office renew $kafka --keys authority --fingerprint "+f.requestNewKeys()+" renewal.json"+
		signAndPublish, "uses an external CA")
	f.awaitVersion()
}

// requestNewKeys makes the upkeep request keys, as it does every year, and returns the request's fingerprint.
func (f *federation) requestNewKeys() string {
	f.byOfficers("gateway keys renew --reason yearly")
	return f.awaitOutput("lin", "gateway keys renew --out renewal.json", `Fingerprint: (\S+)`)
}

func (f *federation) replaceByExternalKeys(serial string, isRequested bool) {
	steps, n := f.page("directory.md", "Get or renew certificates").blocks(4), f.beijing.nodes[0]
	if isRequested {
		_, steps[0], _ = strings.Cut(steps[0], "\n")
	}
	f.run(n.folder, steps[0]+"mv region.csr ../../public-ca")
	f.write(n.folder+"/response.der", f.respondAsCA(serial))
	f.run(n.folder, steps[1]+"cp -a issued ../..; rm -r issued")
	f.retry(n.folder, f.as("lin", n, steps[2])+"mv offer.json ../..")
	f.run("", fill(f.t, steps[3], "24h", "0s")+signAndPublish)
	f.awaitVersion()
}

// respondAsCA returns a response of GM/T 0092 to region.csr.
func (f *federation) respondAsCA(serial string) string {
	issue := "\nopenssl x509 -req -in region.csr -vfyopt distid:1234567812345678 -CA ../external-ca.pem -CAkey key.pem " +
		"-days 700 -outform DER" + withSM2 + " -set_serial 0x" + serial
	f.run("public-ca", newPlatformKey("pair")+`openssl pkey -in pair.pem -pubout -out pair.pub
		openssl ec -in pair.pem -outform DER -out pair.der`+
		issue+"01 -out sign.der -extfile <(echo keyUsage=digitalSignature,nonRepudiation)"+
		issue+"02 -out seal.der -extfile <(echo keyUsage=keyEncipherment) -force_pubkey pair.pub")
	read := func(name string) []byte { return []byte(readFile(f.t, f.path("public-ca", name))) }
	var key struct {
		Version int
		Private []byte
	}
	_, err := asn1.Unmarshal(read("pair.der"), &key)
	must(f.t, err)
	pair, err := emm.New().Private(key.Private)
	must(f.t, err)
	sign, err := cert.Parse(read("sign.der"))
	must(f.t, err)
	envelope, err := cert.Envelope(emm.New(), sign.Public, pair, make([]byte, crypto.KeySize))
	must(f.t, err)
	response, err := asn1.Marshal([]asn1.RawValue{
		{Tag: asn1.TagSet, IsCompound: true, Bytes: sign.Raw},
		{Class: asn1.ClassContextSpecific, Tag: 0, IsCompound: true, Bytes: envelope},
		{Class: asn1.ClassContextSpecific, Tag: 1, IsCompound: true, Bytes: read("seal.der")},
	})
	must(f.t, err)
	return string(response)
}

// writeLargeList revokes 20,000 certificates of other customers, and those with the given serial numbers.
func (f *federation) writeLargeList(serials string) {
	f.write("public-ca/ca.conf", "[list]\ndatabase=index\ncrlnumber=number\n")
	f.run("public-ca", `printf 'R\t400101000000Z\t250101000000Z\t%s\tunknown\t/CN=x\n' {100001..120000} `+serials+` > index
		test -f number || echo 01 > number
		openssl ca -gencrl -config ca.conf -name list -cert ../external-ca.pem -keyfile key.pem -crldays 1 \
			-out ../external-ca.crl`+strings.Replace(withSM2, "-sm3", "-md sm3", 1))
}
