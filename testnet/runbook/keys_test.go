//go:build integration && linux

package runbook_test

import (
	"path/filepath"
	"regexp"
	"testing"
)

// TestKeyProcedures runs the procedures for keys and certificates, and restores a region whose keys
// are in modules.
func TestKeyProcedures(t *testing.T) {
	newTrial(t).runProcedures([]procedure{
		{"keys at rest", (*federation).replaceKeysAtRest},
		{"key ring", (*federation).changeKEK},
		{"node certificates", (*federation).replaceNodeCertificates},
		{"stolen key", (*federation).revokeSigningKey},
		{"external CA", (*federation).useExternalCA},
		{"key module", (*federation).runKeyModule},
		{"restore with the module", (*federation).restoreWithModule},
	})
}

const ownKeys = " --keys keys --kek-file kek"

func (f *federation) replaceKeysAtRest() {
	page, destroy := f.page("keys.md", "Replace keys at rest"), f.page("keys.md", "Destroy a key")
	start := page.command("rotation start")
	f.stopNodes(f.beijing.nodes[2]) // The rotation waits for it.
	f.awaitOutput("lin", start+" || "+page.command("gateway keys rotation show"), "preparing")
	f.do("lin", page.command("rotation cancel"))
	f.startNodes(f.beijing.nodes[2])
	f.awaitReady(f.beijing)
	for _, use := range []string{"token", "data", "evidence"} {
		f.do("lin", fill(f.t, start, "token", use))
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
	f.run("", "mkdir ring; cd ring; gateway keys init"+ownKeys+"\n"+page.command("keys list"))
	f.run(n.folder, fill(f.t, page.command("keys rewrap"), " F ", " new.kek ")+ownKeys)
	f.whileStopped(n, "mv new.kek kek; "+page.command("keys verify"))
}

// newRoot generates a root CA for Beijing's nodes, and puts it into the safe.
const newRoot = `openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 3650 \
	-subj '/CN=110000 next' -keyout next.key -out next.crt
	cp next.crt authority/ca.crt; cp next.key authority/ca.key`

// issueFromNewRoot returns the script that gives the node in its folder a certificate.
func (f *federation) issueFromNewRoot() string {
	return fill(f.t, f.page("keys.md", "Node certificates").blocks(1)[0],
		"ca.crt", "../next.crt", "ca.key", "../next.key", "node-1", "node", "350100-1", "${PWD##*/}")
}

// replaceNodeCertificates replaces the root and the online CA.
func (f *federation) replaceNodeCertificates() {
	bj := f.beijing
	f.run(bj.code, newRoot+"\ntee -a bj?/ca.crt {hospital,app}/ca.crt "+f.path(trustedCAs)+" < next.crt")
	f.awaitReady(bj)
	f.byOfficers(f.page("keys.md", "Node certificates").command("gateway region upkeep") +
		" 110000 --safe-passphrase-file safe.phrase")
	f.run(bj.code, "head -c 5 authority/ca.key", "^GJSEC") // The new root is encrypted like the other keys.
	for _, n := range bj.nodes {
		f.run(n.folder, f.issueFromNewRoot())
	}
	f.awaitReady(bj)
	f.run(bj.code, "tee bj?/ca.crt {hospital,app}/ca.crt < next.crt")
	f.awaitReady(bj)
	f.whileStopped(bj.nodes[0], "gateway check") // The other nodes must have reloaded their files.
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
	f.run("", publish.command("office publish"))
	f.awaitVersion()
	page := f.page("keys.md", "Replace signing and encryption keys")
	fetch := f.as("lin", f.beijing.nodes[0], page.command("--out"))
	f.retry("", fetch) // The revocation has started a renewal. The officers distrust its keys, and order others.
	f.do("lin", fill(f.t, f.page("keys.md", "Veto a key").command("keys veto"), "KEY_ID",
		regexp.MustCompile(`sign-[\w-]+`).FindString(f.run("", fetch))), "vetoed: decrypt-")
	f.byOfficers(page.command("--reason"))
	fingerprint := regexp.MustCompile(`Fingerprint: (\S+)`).FindStringSubmatch(f.run("", fetch, "chen, lin"))[1]
	f.run("", fill(f.t, page.command("office renew"), "FP", fingerprint)+` --kek-file authority.kek
		for who in wang li; do gateway office sign --keys $who --kek-file $who.kek; done
		gateway office publish $kafka`)
	f.awaitVersion()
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
		f.configure(`^keys:.*\n( .*\n)*`, fill(f.t, page.blocks(2)[1], "/run/gongji/keys", socket), n)
		f.whileStopped(n, "gateway check")
	}
	f.run("", "mv backup/110000/kits old-kits")
}

// restoreWithModule needs runKeyModule. The target has no kit, and the first data key is destroyed.
func (f *federation) restoreWithModule() {
	bj := f.beijing
	f.awaitCenter()
	paid := f.pay(bj, f.bill(bj, bj.child, "8.00", "auto"), "captured")
	f.awaitBackup()
	f.run(bj.nodes[0].folder, fill(f.t, backUpManually(f.t), "/backup/110000", f.path("manual")))
	f.run(bj.nodes[1].folder, "gateway backup verify --from "+f.path("manual"), "verified")
	for _, target := range []string{"backup/110000", "manual"} {
		wantEncrypted(f.t, f.path(target), bj.payer, bj.child)
	}
	f.loseAndRestore("")
	f.beginRecovery()
	f.finishRecovery()
	f.refund(bj, paid)
}
