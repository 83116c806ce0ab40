//go:build integration && linux

package runbook_test

// This file backs Beijing up to an S3-compatible store, and restores it from there twice.

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// TestStoreProcedures runs the procedures for backups in SeaweedFS, and for a recovery without a peer.
func TestStoreProcedures(t *testing.T) {
	newTrial(t).runProcedures([]procedure{
		{"restore from S3", (*federation).restoreFromStore},
		{"ignore a peer", (*federation).recoverWithoutPeer},
	})
}

const (
	storeSecret = "synthetic"
	storeCurl   = "curl -sS --fail-with-body --aws-sigv4 aws:amz:cn-north-1:s3 --user backup-110000:" + storeSecret +
		" -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD'"
)

// useStore starts SeaweedFS with the bucket "backups", and gives each node of Beijing the manual's settings file.
func (f *federation) useStore() {
	f.t.Helper()
	const folder = "store/seaweed"
	f.write(filepath.Join(folder, "s3.json"), `{"identities": [{"name": "backup", "actions": ["Admin", "Read", "Write",
		"List"], "credentials": [{"accessKey": "backup-110000", "secretKey": "`+storeSecret+`"}]}]}`)
	server := "weed server -dir=. -ip=127.0.0.1 -ip.bind=127.0.0.1 -master.telemetry=false -s3 -s3.config=s3.json " +
		"-s3.port.iceberg=0 -s3.localSocket=s3.sock -filer.localSocket=filer.sock -master.volumeSizeLimitMB=64 " +
		"-volume.max=32 -volume.minFreeSpace=0 -master.raftHashicorp -master.electionTimeout=1s"
	for i, part := range []string{"s3", "master", "volume", "filer"} {
		server += fmt.Sprintf(" -%s.port=%d -%[1]s.port.grpc=%[3]d", part, f.base+180+2*i, f.base+181+2*i)
	}
	endpoint := fmt.Sprint("http://127.0.0.1:", f.base+180)
	f.run(folder, "command -v weed # .ci/integration installs it\n"+server+" > weed.log 2>&1 & echo $! > weed.pid")
	f.retry("", storeCurl+" -X PUT "+endpoint+"/backups")

	var settings strings.Builder
	for line := range strings.Lines(f.page("backup.md", "Use an S3-compatible store").text) {
		if setting, ok := strings.CutPrefix(line, "    "); ok {
			settings.WriteString(setting)
		}
	}
	for _, n := range f.beijing.nodes {
		f.write(filepath.Join(n.folder, "s3.yaml"),
			fill(f.t, settings.String(), "https://s3.example.org:9000", endpoint, "…", storeSecret, "ca_file", "# ca_file"))
	}
}

// storeTarget returns the name of a prefix in the bucket.
func (f *federation) storeTarget(prefix string) string {
	f.t.Helper()
	return fill(f.t, f.page("backup.md", "Use an S3-compatible store").command("s3://"),
		"BUCKET", "backups", "PREFIX", prefix)
}

// loseAndRestore moves Beijing's data folders away, restores the nodes with further flags, and starts them.
func (f *federation) loseAndRestore(flags string) {
	f.t.Helper()
	f.killRegion(f.beijing)
	for _, n := range f.beijing.nodes {
		f.run(n.folder, "mv data lost-"+f.newRequestID()+"\n"+
			f.page("backup.md", "Restore each node").command("gateway restore")+flags)
	}
	f.startNodes(f.beijing.nodes...)
	f.logIn(f.beijing, operator, secondOperator, auditor, "chen", "lin")
}

// restoreFromStore loses nothing. The payment is one that no peer and no core system could give back.
func (f *federation) restoreFromStore() {
	bj := f.beijing
	f.awaitCenter()
	f.useStore()
	f.addSettings(fill(f.t, f.page("backup.md", "Continuous backup").blocks(1)[0],
		"/backup/110000", f.storeTarget("110000")+"\n  s3_file: s3.yaml"), bj.nodes...)
	for _, n := range bj.nodes {
		f.whileStopped(n, "")
	}
	paid := f.pay(bj, f.bill(bj, bj.child, "8.00", "auto"), "captured")
	f.awaitBackup()
	f.retry("", storeCurl+fmt.Sprintf(" 'http://127.0.0.1:%d/backups?prefix=110000%%2Fkits%%2F'", f.base+180)+
		" | grep '<Key>'")
	f.killRegion(bj)
	f.run("", "mv 110000/bj1/s3.yaml .; rm -r 110000/bj?")
	f.restoreWithTokens(f.storeTarget("110000")+" --s3-file s3.yaml", bj.nodes...)
	f.awaitReady(bj)
	f.logIn(bj, operator, secondOperator, auditor, "chen", "lin")
	f.finishRecovery()
	f.refund(bj, paid)
	f.awaitBackup()
}

// recoverWithoutPeer restores a manual backup while Kafka is down, so Shanghai may have paid any request. The backup is
// older than a payment in Shanghai, and than the revocation of a platform's key. It needs restoreFromStore.
func (f *federation) recoverWithoutPeer() {
	bj, manual := f.beijing, f.storeTarget("manual")+" --s3-file "+f.path("s3.yaml")
	keys := f.page("operators.md", "Register, list and revoke keys")
	f.byOfficers(newPlatformKey("office-1") + keys.command("register office-1"))
	f.run(bj.nodes[0].folder, fill(f.t, f.page("backup.md", "Take a backup manually").blocks(1)[0],
		"/backup/110000", manual))
	revocation := f.page("recovery.md", "Changes that you must re-enter").command("platforms revoke") +
		" office-1 --reason lost"
	f.do("lin", revocation)
	lost := f.pay(f.shanghai, f.bill(f.shanghai, bj.child, "9.00", "auto"), "captured")
	f.awaitBackup() // The continuous backup is then newer, and the refusal has the flags that give it up.
	f.end("broker.pid", syscall.SIGTERM)
	f.loseAndRestore(fmt.Sprintf(" --from %s $(%s --from %[1]s 2>&1 | grep -o -e '--name [^ ]* --index [0-9]*' | uniq)",
		manual, f.page("backup.md", "Restore each node").command("gateway restore")))

	call := f.callWithKey("office-1.pem", bj.nodes[0]) + " GET /v1/info"
	f.retry("", call)
	f.do("lin", revocation)
	f.retry("", "! "+call)

	steps := f.page("recovery.md", "Recover a region").blocks(5)
	ignore := fill(f.t, f.page("recovery.md", "Pending peer regions").command("recovery ignore"), "PEER", "310000")
	f.withApproval(bj, operator, secondOperator, steps[0], steps[1])
	f.awaitOutput(operator, "gateway recovery show", "gateway recovery ignore 310000")
	f.withApproval(bj, operator, secondOperator, steps[3], steps[4])
	bill := f.bill(bj, bj.child, "6.00", "auto")
	f.awaitError(bj, http.MethodPost, "/v1/payments", bill, "region_recovering")
	f.byOperators(bj, ignore)
	f.pay(bj, bill, "captured")

	f.runTrialBroker()
	// This is Beijing's second recovery within a day, so Shanghai does not resume the link automatically.
	f.awaitOutput(operator, "gateway recovery show", "gateway links resume 110000")
	f.byOperators(f.shanghai, f.page("recovery.md", "Another region was restored").command("links resume"))
	f.do(operator, steps[2])
	f.renewCenter()
	f.refund(f.shanghai, lost)
}

// newPlatformKey returns a script that generates a platform's key, and sets the variable PUBLIC.
func newPlatformKey(name string) string {
	return fmt.Sprintf(`openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:SM2 -out %s.pem
		PUBLIC=$(openssl pkey -in %[1]s.pem -pubout -outform DER | tail -c 65 | base64 -w0)
		`, name)
}
