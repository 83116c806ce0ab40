//go:build integration && linux

package runbook_test

// This file keeps a region's accounts in the manual's example of an HTTP core system.

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"gongji/testnet/topology"
)

const connectPage = "connect.md"

// describeHTTPCore writes the accounts of a payer with 5000.00 and a child into a folder. It returns how to read the
// example's data there.
func describeHTTPCore(s *shell, folder string, payer, child person) topology.SessionCore {
	s.t.Helper()
	newAccount := func(name string, p person, scheme, balance string) topology.CoreAccount {
		return topology.CoreAccount{
			Account: name, IDType: "01", IDNumber: p.number, Name: p.name, Scheme: scheme, Status: "1",
			Balance: balance, Opening: balance,
		}
	}
	text, err := json.Marshal(topology.CoreAccountList{Accounts: []topology.CoreAccount{
		newAccount("1", payer, "310", "5000.00"), newAccount("2", child, "390", "0.00"),
	}})
	must(s.t, err)
	s.write(filepath.Join(folder, "accounts.json"), string(text))
	source, err := filepath.Abs("../../examples/core/python/core.py")
	must(s.t, err)
	return topology.SessionCore{
		Book:     []string{"python3", source, "book", "--data", s.path(folder, "core-data")},
		Accounts: s.path(folder, "accounts.json"),
	}
}

// serveHTTPCore starts the example in a folder, and waits until it listens. It leaves core.pid there.
func serveHTTPCore(s *shell, folder, flags string) {
	s.t.Helper()
	serve := fill(s.t, readExample(s.t).command("core.py\" serve"),
		`"$gongji/examples/core/accounts.json"`, "accounts.json", " &", " "+flags)
	s.run(folder, ": > core.log; "+serve+" >> core.log 2>&1 & echo $! > core.pid")
	s.retry(folder, "cat core.log; grep -q listening core.log")
}

func readExample(t *testing.T) section {
	t.Helper()
	return readSection(t, connectPage, "Try the example core system")
}

// connectHTTP keeps Beijing's accounts in the example, whose data is the folder core/core-data. It precedes setUp.
func (f *federation) connectHTTP() {
	f.t.Helper()
	f.database = describeHTTPCore(f.shell, "core", f.beijing.payer, f.beijing.child)
	settings := find(f.t, `(?s)<<'END'\n(.*)END`, readExample(f.t).blocks(2)[0])
	f.write(coreFile, fill(f.t, settings, "127.0.0.1:8480", f.httpCoreAddress()))
	f.t.Cleanup(f.killHTTPCore)
	f.startHTTPCore()
}

func (f *federation) httpCoreAddress() string { return fmt.Sprint("127.0.0.1:", f.base+80) }

func (f *federation) startHTTPCore() {
	f.t.Helper()
	serveHTTPCore(f.shell, "core", "--listen "+f.httpCoreAddress())
}

func (f *federation) killHTTPCore() { f.kill(filepath.Join("core", "core.pid")) }

// connectHTTP starts the region's core system with mutual TLS, and writes the files for it on the first node.
func (c *country) connectHTTP(r *province) {
	server := c.newComputer("core")
	server.run(`new='openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 7300'
		$new -subj /CN=core -addext subjectAltName=DNS:core.example -keyout core.key -out core-ca.pem
		$new -subj /CN=gateway -keyout core-client.key -out core-client.crt`)
	c.run("", "echo 192.0.2.1 core.example >> hosts")
	folder := strings.TrimPrefix(server.dir, c.dir)
	r.core = describeHTTPCore(c.shell, folder, r.payer, r.child)
	c.t.Cleanup(func() { c.kill(filepath.Join(folder, "core.pid")) })
	serveHTTPCore(c.shell, folder, "--listen 192.0.2.1:8443 --cert core-ca.pem --key core.key --client-ca core-client.crt")
	r.nodes[0].receive(server, "core-ca.pem", "core-client.crt", "core-client.key")
	r.nodes[0].write("core.yaml", readSection(c.t, connectPage, "Connect your core system over HTTP").blocks(1)[0])
}
