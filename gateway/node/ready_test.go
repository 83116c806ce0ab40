package node_test

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"gongji/federation"
	"gongji/federation/kafkabus"
	"gongji/gateway/client"
)

// readiness is what /readyz answers.
type readiness struct {
	status   int
	Ready    bool     `json:"ready"`
	Reasons  []string `json:"reasons"`
	Warnings []string `json:"warnings"`
}

func (r readiness) hasWarning(word string) bool {
	return slices.ContainsFunc(r.Warnings, func(w string) bool { return strings.Contains(w, word) })
}

func (p *testNode) readReadiness() readiness {
	p.f.t.Helper()
	w := httptest.NewRecorder()
	p.node.Handler().ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/readyz", http.NoBody))
	r := readiness{status: w.Code}
	if err := json.Unmarshal(w.Body.Bytes(), &r); err != nil {
		p.f.t.Fatal(err)
	}
	return r
}

// payAtHome makes a grant and a payment between two persons of Beijing.
func payAtHome(t *testing.T, places ...*testNode) client.Payment {
	t.Helper()
	const code = beijing
	payer, child := newInsured(code, 1, "张一", "4084.00"), newInsured(code, 2, "张二", "0.00")
	c := dial(t, places...)
	text, err := c.Commitment(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	today := time.Now().In(time.FixedZone("", 8*60*60)).Format(time.DateOnly)
	if _, err = c.CreateGrant(t.Context(), client.GrantRequest{
		RequestID: client.NewRequestID(), Payer: personOf(code, payer), Beneficiary: personOf(code, child),
		Relation: "child", Channel: "portal", Proofs: []client.Proof{}, ValidFrom: today,
		Consent: client.Consent{Version: text.Version, Digest: text.Digest, Signature: "c2lnbmF0dXJl"},
	}); err != nil {
		t.Fatal(err)
	}
	p, err := c.CreatePayment(t.Context(), client.PaymentRequest{
		RequestID: client.NewRequestID(), Beneficiary: personOf(code, child),
		Credential:  client.Credential{Type: client.CredentialECredential, HolderIDNumber: child.IDNumber},
		Institution: client.Institution{Code: "H11000000001", Kind: "hospital"}, Purpose: "outpatient", VisitID: "v",
		VisitDate: today, Bill: client.Bill{ID: "b", Total: "60.00", FundPaid: "0.00", SelfBorne: "60.00"}, Amount: "60.00",
	})
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// TestReadyWithoutKafka: if the bus between the regions fails, the nodes stay ready with a warning, because payments
// inside the region still work.
func TestReadyWithoutKafka(t *testing.T) {
	t.Parallel()
	f := newTestbed(t, beijing, shanghai)
	bj := f.newNodes(beijing, 3, newInsured(beijing, 1, "张一", "4084.00"), newInsured(beijing, 2, "张二", "0.00"))
	startAll(t, bj...)
	if err := f.bus.Close(); err != nil {
		t.Fatal(err)
	}
	for _, n := range bj {
		until(t, n.cfg.NodeID+" is ready with a warning", func() bool { // An election can make it unready for a moment.
			r := n.readReadiness()
			return r.hasWarning("Kafka is unreachable") && r.status == http.StatusOK && r.Ready && len(r.Reasons) == 0
		})
	}
	if p := payAtHome(t, bj...); p.Status != client.PaymentHeld {
		t.Errorf("payment inside the region: %s", p.Status)
	}
}

// TestReadyWithOneMissingTopic: the directory names a pair whose topics the brokers' operators have not made yet. The
// node is ready, and names the topic until it is there with the right settings.
func TestReadyWithOneMissingTopic(t *testing.T) {
	t.Parallel()
	const fuzhou federation.Region = "350100"
	f := newTestbed(t, beijing, shanghai, fuzhou)
	c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.Ports(0))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	lanes := f.keys.Directory.Routes(beijing)
	create := func(l federation.Lane) {
		if err := c.CreateTopic(l.Topic(), 1, nil); err != nil {
			t.Fatal(err)
		}
	}
	for _, l := range lanes[1:] {
		create(l)
	}
	bus, err := kafkabus.New(kafkabus.Options{Brokers: c.ListenAddrs()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = bus.Close() })
	p := f.newNodes(beijing, 1, newInsured(beijing, 1, "张一", "4084.00"))[0]
	p.deps.Bus = bus
	p.start()
	missing := lanes[0].Topic()
	until(t, "ready, with a warning", func() bool { r := p.readReadiness(); return r.Ready && r.hasWarning(missing) })
	if r := p.readReadiness(); r.status != http.StatusOK || r.hasWarning(lanes[1].Topic()) {
		t.Errorf("%+v", r)
	}
	if !strings.Contains(string(p.askAPI("/metrics")), `gongji_kafka_trouble{trouble="topic"} 1`) {
		t.Error("the missing topic is not in the metrics")
	}
	if err := c.CreateTopic(missing, 1, map[string]string{"cleanup.policy": "compact"}); err != nil {
		t.Fatal(err)
	}
	until(t, "a warning about the setting", func() bool {
		r := p.readReadiness()
		return r.hasWarning(missing) && r.hasWarning("cleanup.policy=compact") && !r.hasWarning("has no topic")
	})
	if !strings.Contains(string(p.askAPI("/metrics")), `gongji_kafka_trouble{trouble="setting"} 1`) {
		t.Error("the wrong setting is not in the metrics")
	}
	until(t, "a failure in the status", func() bool {
		_, status := p.askAdmin(http.MethodGet, "/admin/v1/status?core=ask")
		return strings.Contains(string(status), "setting stops payments: cleanup.policy=compact")
	})
	if err := c.DeleteTopic(missing); err != nil {
		t.Fatal(err)
	}
	until(t, "the topic is missing again", func() bool { return p.readReadiness().hasWarning("has no topic") })
	create(lanes[0])
	until(t, "no warning", func() bool { return !p.readReadiness().hasWarning(missing) })
}

// TestMonitorsNeedNoCertificate: on an operators' listener that asks for certificates, health, readiness and metrics
// are open, and nothing else is.
func TestMonitorsNeedNoCertificate(t *testing.T) {
	t.Parallel()
	f := newTestbed(t, shanghai)
	p := f.newListeningNode()
	ca := newAuthority(t, f.dir)
	p.cfg.AdminTLS.CertFile, p.cfg.AdminTLS.KeyFile = ca.issueFiles(t, "admin")
	p.cfg.AdminTLS.ClientCAFile = filepath.Join(f.dir, "ca.crt")
	startAll(t, p)
	pool := x509.NewCertPool()
	pool.AddCert(ca.cert)
	own, err := tls.LoadX509KeyPair(ca.issueFiles(t, "client"))
	if err != nil {
		t.Fatal(err)
	}
	with := func(certificates ...tls.Certificate) *http.Client {
		return &http.Client{Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{
			RootCAs: pool, Certificates: certificates, MinVersion: tls.VersionTLS13,
		}}}
	}
	for path, want := range map[string][2]int{ // without and with a certificate
		"/healthz": {200, 200}, "/readyz": {200, 200}, "/metrics": {200, 200},
		"/admin/v1/status": {403, 200}, "/debug/pprof/": {403, 200}, "/openapi.json": {403, 404}, "/healthz/x": {403, 404},
	} {
		for i, c := range []*http.Client{with(), with(own)} {
			if got, _ := fetchURL(t, c, http.MethodGet, "https://"+p.cfg.Listen.Admin+path); got != want[i] {
				t.Errorf("%s: %d, want %d", path, got, want[i])
			}
		}
	}
}
