//go:build integration && !race

package node_test

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/command"
	"gongji/gateway/node"
)

// staff are the officers and operators of a region, with their command lines. url is the region's operators' listener.
type staff struct {
	t         testing.TB
	url       string
	officers  []*console
	operators []*console
	auditor   *console
}

// serveAdmin opens a server for the operators' API of the node that runs at this place at the time of a call.
func (p *testNode) serveAdmin() string {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		p.node.Admin().ServeHTTP(w, q)
	}))
	p.f.t.Cleanup(s.Close)
	return s.URL
}

func (s *staff) adminArgs(args ...string) []string { return append(args, "--admin", s.url) }

func (s *staff) logIn(all ...*console) {
	s.t.Helper()
	for _, c := range all {
		until(s.t, c.name+" is logged in at "+s.url, func() bool {
			_, err := c.run(append(s.adminArgs("login"), c.keyFlags()...)...)
			return err == nil
		})
	}
}

// proposeAndApprove lets one operator propose an act and the other approve it.
func (s *staff) proposeAndApprove(pair []*console, args ...string) {
	s.t.Helper()
	out := pair[0].must(command.ErrWaits, s.adminArgs(args...)...)
	m := approvalPattern.FindStringSubmatch(out)
	pair[1].must(nil, s.adminArgs("acts", "approve", m[1], "--digest", m[2])...)
}

// enrollAll logs the officers in, and adds and logs in the other operators.
func (s *staff) enrollAll() {
	s.t.Helper()
	s.logIn(s.officers...)
	for _, c := range s.operators {
		s.proposeAndApprove(s.officers, "operators", "add", filepath.Join(c.home, "card.json"), "--role", "operator")
	}
	s.proposeAndApprove(s.officers, "operators", "add", filepath.Join(s.auditor.home, "card.json"), "--role", "auditor")
	s.logIn(s.operators...)
	s.logIn(s.auditor)
}

// writeConfig writes the configuration of a node, as it is on a real machine.
func (p *testNode) writeConfig() string {
	p.f.t.Helper()
	c := p.cfg
	c.Listen.API, c.Listen.Admin = "127.0.0.1:18000", "127.0.0.1:18001"
	c.Kafka.Brokers = []string{"127.0.0.1:9092"}
	c.Keys = p.locateKeys()
	c.TLS.CertFile, c.TLS.KeyFile, c.TLS.CAFile = "node.crt", "node.key", "ca.crt"
	raw, err := c.Encode()
	path := filepath.Join(p.f.dir, c.NodeID+".yaml")
	if err == nil {
		err = os.WriteFile(path, raw, 0o600)
	}
	if err != nil {
		p.f.t.Fatal(err)
	}
	return path
}

// runOnMachine runs a command that works on the node's own files, without a session.
func (p *testNode) runOnMachine(args ...string) (string, error) {
	var out strings.Builder
	program := command.Program{Stdout: &out, Stderr: &out, Backup: node.Backup, Restore: node.Restore}
	err := program.Run(p.f.t.Context(), append(args, "--config", p.writeConfig()))
	return out.String(), err
}

// crossPayers are two regions. Each has a payer for bills that arise in the other one.
type crossPayers struct {
	f       *testbed
	bj      []*testNode
	sh      *testNode
	payers  map[federation.Region]client.Person // at home there
	childs  map[federation.Region]client.Person // whose bills that region's payer pays; at home in Shanghai
	clients map[federation.Region]*client.Client
	visits  int
}

// newBill returns a bill for the payer of region home, and the other region, where it is to be paid.
func (k *crossPayers) newBill(home federation.Region) (federation.Region, client.PaymentRequest) {
	k.visits++
	at, visit := shanghai, fmt.Sprint("restored-", k.visits)
	if home == shanghai {
		at = beijing
	}
	who := k.childs[home]
	return at, client.PaymentRequest{
		RequestID: client.NewRequestID(), Beneficiary: who,
		Credential:  client.Credential{Type: client.CredentialECredential, HolderIDNumber: who.IDNumber},
		Institution: client.Institution{Code: "H" + string(at) + "00001", Kind: "hospital"}, Purpose: "outpatient",
		VisitID: visit, VisitDate: time.Now().In(time.FixedZone("", 8*60*60)).Format(time.DateOnly),
		Bill: client.Bill{ID: visit, Total: "10.00", FundPaid: "0.00", SelfBorne: "10.00"}, Amount: "10.00",
	}
}

// placeHold places a hold of 10.00 on the account of Beijing's payer, and returns the payment's id.
func (k *crossPayers) placeHold() string {
	k.f.t.Helper()
	at, bill := k.newBill(beijing)
	p, err := k.clients[at].CreatePayment(k.f.t.Context(), bill)
	if err != nil || p.Status != client.PaymentHeld {
		k.f.t.Fatalf("%+v, %v", p, err)
	}
	return p.PaymentID
}

// placeHoldSoon places a hold as soon as the regions can reach each other.
func (k *crossPayers) placeHoldSoon(home federation.Region) string {
	k.f.t.Helper()
	id := ""
	until(k.f.t, "a hold is placed in "+string(home), func() bool {
		at, bill := k.newBill(home)
		p, err := k.clients[at].CreatePayment(k.f.t.Context(), bill)
		id = p.PaymentID
		return err == nil && p.Status == client.PaymentHeld
	})
	return id
}

func (k *crossPayers) confirmPayment(at federation.Region, id, want string) {
	k.f.t.Helper()
	decision := client.Confirmation{RequestID: client.NewRequestID()}
	p, err := k.clients[at].Confirm(k.f.t.Context(), id, decision, 10*time.Second)
	if err != nil || p.Status != want {
		k.f.t.Fatalf("%s: %+v, %v; want %s", id, p, err, want)
	}
}

// holdState returns the state of the hold of a payment, as the auditor of a region reads it.
func (s *staff) holdState(payment string) string {
	s.t.Helper()
	name := sha256.Sum256([]byte(s.url))
	token, err := os.ReadFile(filepath.Join(s.auditor.home, "config", "gongji", "session-"+hex.EncodeToString(name[:8])))
	if err != nil {
		s.t.Fatal(err)
	}
	q, err := http.NewRequestWithContext(s.t.Context(), http.MethodGet, s.url+"/admin/v1/audit", http.NoBody)
	if err != nil {
		s.t.Fatal(err)
	}
	q.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	a, err := http.DefaultClient.Do(q)
	if err != nil {
		s.t.Fatal(err)
	}
	defer func() { _ = a.Body.Close() }()
	for lines := json.NewDecoder(a.Body); ; {
		var l client.AuditLine
		if err := lines.Decode(&l); err != nil {
			return "" // its end
		}
		if l.Hold != nil && l.Hold.ID == "h"+strings.TrimPrefix(payment, "p")+"-1" {
			return l.Hold.State
		}
	}
}

func newCrossPayers(t testing.TB) *crossPayers {
	t.Helper()
	f := newTestbed(t, beijing, shanghai)
	father, aunt := newInsured(beijing, 931, "司徒丙", "5000.00"), newInsured(shanghai, 932, "上官丁", "5000.00")
	child, niece := newInsured(shanghai, 933, "司徒戊", "0.00"), newInsured(shanghai, 934, "上官己", "0.00")
	child.Scheme, niece.Scheme = "390", "390"
	k := &crossPayers{
		f: f, bj: f.newNodes(beijing, 3, father), sh: f.newNodes(shanghai, 1, aunt, child, niece)[0],
		payers: map[federation.Region]client.Person{beijing: personOf(beijing, father), shanghai: personOf(shanghai, aunt)},
		childs: map[federation.Region]client.Person{beijing: personOf(shanghai, child), shanghai: personOf(shanghai, niece)},
	}
	return k
}

func (k *crossPayers) startRegions() {
	t := k.f.t
	t.Helper()
	startAll(t, append(slices.Clone(k.bj), k.sh)...)
	k.clients = map[federation.Region]*client.Client{beijing: dial(t, k.bj...), shanghai: dial(t, k.sh)}
	for home, payer := range k.payers {
		m := &household{child: k.childs[home]}
		m.createGrant(t, k.clients[home], payer)
	}
	k.placeHoldSoon(beijing)
	k.placeHoldSoon(shanghai)
}

// saveBackup backs up a follower in Beijing by the documented command while it runs.
func (k *crossPayers) saveBackup(to string) {
	k.f.t.Helper()
	p := k.bj[0]
	if lead, _ := p.node.Log().Leadership(); lead.Leader {
		p = k.bj[1]
	}
	if out, err := p.runOnMachine("backup", "--now", "--out", to); err != nil {
		k.f.t.Fatalf("%s: %v", out, err)
	}
}

// awaitLinkWarning waits until every node in Beijing is ready, with or without the warning about its link.
func (k *crossPayers) awaitLinkWarning(want bool) {
	k.f.t.Helper()
	for _, p := range k.bj {
		until(k.f.t, fmt.Sprint("the warning of the stopped link is ", want), func() bool {
			r := p.readReadiness()
			return r.Ready && r.hasWarning("no new holds: 310000") == want
		})
	}
}

// loseAll deletes the disks of all nodes in Beijing, and the messages for Beijing on the bus, which are gone after a
// day. Then it restores the nodes from the backup.
func (k *crossPayers) loseAll(from string) {
	t := k.f.t
	t.Helper()
	for _, p := range k.bj {
		p.stop()
	}
	lane := federation.Inbox(beijing)
	k.f.bus.Trim(lane, len(k.f.bus.Records(lane)))
	for _, p := range k.bj {
		if out, err := p.runOnMachine("restore", "--from", from); err == nil {
			t.Fatalf("restored over what a node has: %s", out)
		}
		if err := os.RemoveAll(p.cfg.DataDir); err != nil {
			t.Fatal(err)
		}
		if out, err := p.runOnMachine("restore", "--from", from); err != nil {
			t.Fatalf("%s: %v", out, err)
		}
	}
}
