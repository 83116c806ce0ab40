//go:build integration && linux

package runbook_test

import (
	"path/filepath"
	"regexp"
	"testing"
)

// TestKeyProcedures runs the procedures for keys and certificates.
func TestKeyProcedures(t *testing.T) {
	runProcedures(t, []procedure{
		{"keys at rest", (*federation).replaceKeysAtRest},
		{"key ring", (*federation).changeKEK},
		{"node certificates", (*federation).replaceNodeCertificates},
		{"stolen key", (*federation).revokeSigningKey},
		{"key module", (*federation).runKeyModule},
	})
}

const ownKeys = " --keys keys --kek-file kek"

// copyKeys copies the keys of Beijing's first node to the others.
func (f *federation) copyKeys() {
	page, file := f.page("keys.md", "A node lacks a key"), f.path(f.newRequestID())
	secret := ownKeys + " --backup-kek-file " + file + ".kek"
	f.run(f.beijing.nodes[0].folder, page.command("keys backup")+secret+" --out "+file)
	for _, n := range f.beijing.nodes[1:] {
		f.run(n.folder, page.command("keys restore")+secret+" --in "+file)
	}
}

func (f *federation) replaceKeysAtRest() {
	page, destroy := f.page("keys.md", "Replace keys at rest"), f.page("keys.md", "Destroy a key")
	start := fill(f.t, page.command("rotation start"), "NAME", "lin")
	f.do("lin", start)
	f.do("lin", page.command("rotation cancel")+" --operator lin --admin URL")
	for _, use := range []string{"token", "data", "evidence"} {
		f.do("lin", fill(f.t, start, "token", use))
		f.copyKeys()
		show := page.command("gateway keys rotation show")
		old := f.awaitOutput("lin", show, `may be destroyed: (`+use+`-\S+)`)
		for _, n := range f.beijing.nodes {
			f.retry("", f.as("lin", n, show)+" | grep 'may be destroyed: "+old+"'")
		}
		f.do("lin", destroy.command("cluster list"), old)
		order := fill(f.t, destroy.command("cluster destroy "), "data-202601-0f1e2d3c4b5a6978", old)
		f.byOfficers("echo " + old + " | script -qec '" + order + " ' /dev/null") // The officer types the ID again.
		f.awaitOutput("lin", destroy.command("cluster destroyed"), `(?s)`+old+`(.*?bj\d){3}`)
	}
	f.whileStopped(f.beijing.nodes[1], "ls data/purged-*")
}

func (f *federation) changeKEK() {
	page, n := f.page("keys.md", "The key ring"), f.beijing.nodes[2]
	f.run("", "mkdir ring; cd ring\n"+page.blocks(1)[0])
	f.run(n.folder, fill(f.t, page.command("keys rewrap"), " F ", " new.kek ")+ownKeys)
	f.whileStopped(n, "mv new.kek kek; "+page.command("keys verify"))
}

// replaceNodeCertificates replaces the CA, which includes the renewal of every certificate.
func (f *federation) replaceNodeCertificates() {
	f.run("110000", `openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 3650 -subj /CN=next \
		-keyout next.key -out next.crt`)
	renew := fill(f.t, f.page("keys.md", "Node certificates").blocks(1)[0],
		"ca.crt", "../next.crt", "ca.key", "../next.key", "node-1", "node", "350100-1", "${PWD##*/}")
	for _, step := range []string{"cat ../next.crt >> ca.crt", renew, "cp ../next.crt ca.crt"} {
		for _, n := range f.beijing.nodes {
			f.run(n.folder, step)
		}
		f.awaitReady(f.beijing)
	}
	f.whileStopped(f.beijing.nodes[0], "gateway check") // The other nodes must have reloaded their files.
}

// revokeSigningKey revokes Beijing's only signing key, renews the directory, and then replaces the key.
func (f *federation) revokeSigningKey() {
	keys := f.run(f.beijing.nodes[0].folder, f.page("keys.md", "The key ring").command("keys list"))
	f.run("", fill(f.t, f.page("directory.md", "Revoke a key").blocks(1)[0],
		"KEY_ID", regexp.MustCompile(`sign-[\w-]+`).FindString(keys)), `version \d+ is published`)
	f.awaitVersion()
	publish := f.page("directory.md", "Publish a new version")
	f.run("", publish.command("directory renew"))
	for _, who := range []string{"wang", "zhao"} {
		f.run("", fill(f.t, publish.command("office sign"), "wang", who+" --kek-file "+who+".kek"))
	}
	f.run("", fill(f.t, publish.command("office publish"), "--brokers kafka-1.example:9093", "$(kafka office)"))
	f.awaitVersion()
	blocks := f.page("keys.md", "Replace signing and encryption keys").blocks(3)
	f.run("", blocks[0]+blocks[1])
	f.awaitVersion()
	f.run("", fill(f.t, f.page("keys.md", "Certificates").command("cert check"), "--ca root.pem --ca ", "--ca office/",
		"350100-", "rotation/110000-", "350100", "110000"))
}

func (f *federation) runKeyModule() {
	page := f.page("keys.md", "Run a key module")
	for _, n := range f.beijing.nodes {
		socket := filepath.Join(scratch, n.id) // A socket needs a short name.
		f.run(n.folder, "umask 077; openssl rand -hex 32 > pin; openssl rand -hex 32 > officer-pin\n"+
			page.command("--role user")+" --pin-file pin\n"+page.command("--role officer")+" --pin-file officer-pin\n"+
			fill(f.t, page.command("keys serve"), "/run/gongji/keys", socket, "-u gongji", "-u")+
			" > module.log 2>&1 & echo $! > module.pid")
		f.retry("", "test -S "+socket)
		f.configure(`^keys:.*\n`, fill(f.t, page.blocks(2)[1], "/run/gongji/keys", socket), n)
		f.whileStopped(n, "gateway check")
	}
}
