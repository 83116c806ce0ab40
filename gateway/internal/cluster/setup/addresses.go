package setup

// This file tests the nodes' addresses while the plan can still be changed. Each waiting node presents its own key on
// its peer port, connects to the others, and reports to the founder. Nodes need no other port of each other.

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"sync"
	"syscall"
	"time"

	"gongji/gateway/internal/cluster/kit"
	"gongji/gateway/internal/formats/tlsca"
	"gongji/gateway/internal/support/textfile"
	"gongji/internal/bilingual"
)

const (
	// testsHeader makes a first node of release 0.6.0 wait for the caller's test of the addresses.
	testsHeader = "Gongji-Tests-Addresses"
	retestEvery = 5 * time.Second // after a success
	dialTime    = 7 * time.Second // A resolver tries its second server after 5 s.
)

// addressList is what every node tests.
type addressList struct {
	Nodes []Node            `json:"nodes"`
	Keys  map[string][]byte `json:"keys"` // the TLS keys of the nodes that listen, by ID
}

func (l addressList) digest() string {
	text, _ := json.Marshal(l) //nolint:errchkjson // these types cannot fail
	return fmt.Sprintf("%x", sha256.Sum256(text))
}

// addressReport is one node's result. It is empty until the gateway runs there.
type addressReport struct {
	List      string         `json:"list"` // digest
	Listening Node           `json:"listening"`
	Fault     bilingual.Text `json:"fault,omitzero"`
}

// AddressResult is the state of the test. It is empty when all nodes reach each other.
type AddressResult struct {
	Fault    bilingual.Text `json:"fault,omitzero"`
	Untested []string       `json:"untested,omitempty"` // IDs
}

func (g *Founding) listAddresses() addressList {
	p := g.Plan()
	l := addressList{Nodes: p.Nodes, Keys: map[string][]byte{}}
	for i, n := range p.Nodes {
		if g.got.Reports[n.ID].Listening == n {
			l.Keys[n.ID] = p.Keys[i].TLS
		}
	}
	return l
}

// judgeAddresses skips nodes that have not called. The test ends with the first release, which frees a peer port.
func (g *Founding) judgeAddresses() AddressResult {
	var out AddressResult
	digest := g.listAddresses().digest()
	for _, n := range g.Draft.Plan.Nodes {
		switch report, hasCalled := g.got.Reports[n.ID]; {
		case !hasCalled || g.got.Released:
		case report.List != digest:
			out.Untested = append(out.Untested, n.ID)
		default:
			out.Fault = cmp.Or(out.Fault, report.Fault)
		}
	}
	return out
}

// AddressTest is one waiting node's part of the test. It is not safe for concurrent use.
type AddressTest struct {
	Folder Folder
	// Listen opens one of the node's ports.
	Listen func(ctx context.Context, addr string) (net.Listener, error)

	report addressReport
	key    []byte // that the peer port presents
	tested time.Time
	stop   func()
}

// Close frees the peer port. The test can be used again.
func (t *AddressTest) Close() {
	if t.stop != nil {
		t.stop()
	}
	t.report, t.stop = addressReport{}, nil
}

// run updates the report.
func (t *AddressTest) run(ctx context.Context, own NodeKeys, l addressList) {
	at := slices.IndexFunc(l.Nodes, func(n Node) bool { return n.ID == own.ID })
	if at < 0 || t.report.List == l.digest() && t.report.Fault.EN == "" && time.Since(t.tested) < retestEvery {
		return
	}
	if t.report.Listening != l.Nodes[at] || !bytes.Equal(t.key, own.TLS) {
		t.Close()
		t.key = own.TLS
		if err := t.open(ctx, own, l.Nodes[at]); err != nil {
			t.report = addressReport{List: l.digest(), Fault: bilingual.Format(
				"Node %s cannot open its ports (%v). Stop any program that uses them. %s",
				"节点 %s 无法监听自己的端口（%v）。请停止占用这些端口的程序。%s", own.ID, err, tellCorrection())}
			return
		}
	}
	faults := make([]bilingual.Text, len(l.Nodes))
	var probes sync.WaitGroup
	for i, n := range l.Nodes {
		if i != at && l.Keys[n.ID] != nil && l.Keys[own.ID] != nil { // The node's first report changes the list anyway.
			probes.Go(func() {
				if cause := probeNode(ctx, n, l.Keys[n.ID]); cause.EN != "" {
					faults[i] = bilingual.Format("Node %s cannot reach node %s at %s. %s %s", "节点 %s 无法访问节点 %s（%s）。%s%s",
						own.ID, n.ID, n.Reach().Peer, cause, tellCorrection())
				}
			})
		}
	}
	probes.Wait()
	t.report, t.tested = addressReport{List: l.digest(), Listening: l.Nodes[at], Fault: cmp.Or(faults...)}, time.Now()
}

func tellCorrection() bilingual.Text {
	return tell("If the address is wrong, correct it, and repeat gateway region create or restore.",
		"如果地址有误，请更正后重新执行 gateway region create 或 restore。")
}

// open serves TLS on the peer port. It only tries the other ports, so that no health probe finds a running node there.
func (t *AddressTest) open(ctx context.Context, own NodeKeys, n Node) error {
	pair, err := t.newCertificate(own)
	state, unread := t.Folder.ReadState()
	if err = cmp.Or(err, unread); err != nil {
		return err
	}
	others := []string{n.Listen().API}
	if state.Draft == nil { // The founder already serves its admin port.
		others = append(others, n.Listen().Admin)
	}
	for _, addr := range others {
		l, failed := t.Listen(ctx, addr)
		if failed != nil {
			return failed
		}
		_ = l.Close() // it has accepted nothing
	}
	l, err := t.Listen(ctx, n.Listen().Peer)
	if err != nil {
		return err
	}
	server := &http.Server{
		Handler: http.NotFoundHandler(), ReadTimeout: probeTime, WriteTimeout: probeTime, MaxHeaderBytes: CallMax,
		ErrorLog: slog.NewLogLogger(slog.DiscardHandler, slog.LevelDebug),
	}
	secured := &tls.Config{MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{pair}}
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(tls.NewListener(l, secured)) }) // it ends with Close
	t.stop = func() {
		_ = server.Close() // the other nodes retry
		serving.Wait()
	}
	return nil
}

// newCertificate uses a CA that nobody trusts, so that CheckStopped cannot take the node for an old one.
func (t *AddressTest) newCertificate(own NodeKeys) (tls.Certificate, error) {
	ca, err := tlsca.NewRoot("address test", time.Now())
	if err != nil {
		return tls.Certificate{}, err
	}
	chain, err := ca.Issue(tlsca.Leaf{Name: own.ID, Public: own.TLS}, time.Now())
	key, unread := textfile.Read(t.Folder.Path(kit.KeyFile), textfile.SmallMax)
	if err = cmp.Or(err, unread); err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(chain, key)
}

// probeNode returns nothing if the node's peer port has the key, and otherwise the cause.
func probeNode(ctx context.Context, n Node, key []byte) bilingual.Text {
	ctx, cancel := context.WithTimeout(ctx, dialTime)
	defer cancel()
	conn, err := (&tls.Dialer{Config: pinTLS(requireKey(key))}).DialContext(ctx, "tcp", n.Reach().Peer)
	switch failed, _ := errors.AsType[*net.OpError](err); {
	case err == nil:
		_ = conn.Close() // nothing was sent
		return bilingual.Text{}
	case errors.As(err, new(*net.DNSError)):
		return tell("The host name cannot be resolved, so check DNS.", "无法解析该主机名，请检查 DNS。")
	case errors.Is(err, syscall.ECONNREFUSED):
		return tell("The port is closed, so check that this is the node's machine, that its gateway runs, and that no "+
			"firewall rejects the connection.", "该端口未开放，请确认这是该节点的机器、网关正在运行，且防火墙没有拒绝连接。")
	case ctx.Err() != nil || failed != nil && failed.Op == "dial":
		return tell("Nothing responds, so check the firewall and the route.", "没有任何响应，请检查防火墙和路由。")
	}
	return tell("Another node or program responds there.", "在该地址响应的是其他节点或程序。")
}

// requireKey returns a check that a server has the public key.
func requireKey(key []byte) func(tls.ConnectionState) error {
	return func(c tls.ConnectionState) error {
		if !bytes.Equal(c.PeerCertificates[0].RawSubjectPublicKeyInfo, key) {
			return errImpostor
		}
		return nil
	}
}
