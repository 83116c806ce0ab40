package node_test

import (
	"bytes"
	"context"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"gongji/crypto/sm/emm"
	"gongji/gateway/client"
	"gongji/gateway/command"
	"gongji/gateway/config"
)

// inbox is a platform's HTTPS server. It keeps the notices that pass the client's check.
type inbox struct {
	mu    sync.Mutex
	check client.NoticeCheck
	taken map[uint64]client.Notice
}

func (b *inbox) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	body, err := io.ReadAll(q.Body)
	b.mu.Lock()
	defer b.mu.Unlock()
	list, failed := b.check.Read(q.Header, body, time.Now())
	if err != nil || failed != nil {
		w.WriteHeader(http.StatusForbidden)
	}
	for _, n := range list.Notices {
		b.taken[n.Number] = n
	}
}

func sumSM3(data []byte) [32]byte { return emm.New().Sum(data) }

func verifySM2(public, message, signature []byte) error {
	v, err := emm.New().Verifier(public)
	if err != nil {
		return err
	}
	return v.Verify(message, signature)
}

// must ends the test at an error.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// hospitals is a region of three nodes with two hospitals, of which the first has an inbox.
type hospitals struct {
	household

	keys  map[string]*caller
	inbox *inbox
	url   string
}

func startHospitals(t *testing.T) *hospitals {
	t.Helper()
	f := newTestbed(t, shanghai)
	payer, child := newInsured(shanghai, 1, "郑一", "5000.00"), newInsured(shanghai, 2, "郑二", "0.00")
	h := &hospitals{keys: map[string]*caller{}, inbox: &inbox{taken: map[uint64]client.Notice{}}}
	h.payer, h.child, h.nodes = personOf(shanghai, payer), personOf(shanghai, child), f.newNodes(shanghai, 3, payer, child)
	server := httptest.NewTLSServer(h.inbox)
	t.Cleanup(server.Close)
	h.url = server.URL
	ca := filepath.Join(f.dir, "platforms.pem")
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	if err := os.WriteFile(ca, certificate, 0o600); err != nil {
		t.Fatal(err)
	}
	var platforms []config.Platform
	for id, role := range map[string]string{"first": "all", "second": "all", "first-app": "grants"} {
		h.keys[id] = newCaller(t, id)
		platforms = append(platforms, config.Platform{
			KeyID: id, Platform: strings.TrimSuffix(id, "-app"), Public: h.keys[id].public(), Roles: []string{role},
		})
	}
	for _, p := range h.nodes {
		p.cfg.Unsigned, p.cfg.Platforms, p.cfg.Notices = false, platforms, config.Notices{CAFile: ca, AllowLocal: true}
	}
	startAll(t, h.nodes...)
	h.createGrant(t, h.dialAs("first", h.nodes[0]), h.payer)
	return h
}

// dialAs returns a new client, whose first request goes to that node.
func (h *hospitals) dialAs(key string, p *testNode) *client.Client {
	return must(client.New(client.Options{
		Nodes: []string{"http://" + p.cfg.NodeID}, HTTP: &http.Client{Transport: handlerTransport(h.nodes)},
		AllowPlaintext: true,
		Sign:           h.keys[key].signMessage, Hash: sumSM3,
	}))
}

func (h *hospitals) payAs(ctx context.Context, key string) client.Payment {
	bill := h.newBill("visit")
	bill.Amount, bill.Confirm = "100.00", client.ConfirmAuto
	return must(h.dialAs(key, h.nodes[0]).CreatePayment(ctx, bill))
}

// TestHospitalsApart: two hospitals with equal numbers of visit and bill find only their own payment, on every
// node and by every way; a key for grants gets no notice of a payment.
func TestHospitalsApart(t *testing.T) {
	t.Parallel()
	h := startHospitals(t)
	own, other := h.payAs(t.Context(), "first"), h.payAs(t.Context(), "second")
	day := own.Created[:len(time.DateOnly)]
	for _, p := range h.nodes {
		var bill strings.Builder
		if err := h.dialAs("first", p).WriteDailyBill(t.Context(), &bill, client.BillQuery{Day: day}); err != nil {
			t.Fatal(err)
		}
		for way, found := range map[string]any{
			"bill": bill.String(), "notices": must(h.dialAs("first", p).Notices(t.Context(), 0, 0)),
			"list":   must(h.dialAs("first", p).PaymentsOfDay(t.Context(), client.DayQuery{Day: day})),
			"search": must(h.dialAs("first", p).SearchPayments(t.Context(), client.PaymentSearch{VisitID: "visit"})),
		} {
			if text := fmt.Sprint(found); !strings.Contains(text, own.PaymentID) || strings.Contains(text, other.PaymentID) {
				t.Errorf("%s at %s: %s", way, p.cfg.NodeID, text)
			}
		}
		for _, path := range []string{"payments?day=" + day + "&", "refunds?day=" + day + "&", "daily-bills/" + day + "?"} {
			q := client.Request{Method: http.MethodGet, Path: "/v1/" + path + "platform=second"}
			_, err := h.dialAs("first", p).Do(t.Context(), q)
			if !strings.Contains(fmt.Sprint(err), "not_found") {
				t.Errorf("%s of the other hospital: %v", path, err)
			}
		}
	}
	list := must(h.dialAs("first-app", h.nodes[0]).Notices(t.Context(), 0, 0))
	if len(list.Notices) != 1 || list.Notices[0].Kind != "grant" || list.NextAfter != 4 {
		t.Errorf("a key for grants gets %+v", list)
	}
}

// TestNoticesOverHTTPS: from the officers' command to the platform's check of what is posted, which is what it can
// fetch from any node.
func TestNoticesOverHTTPS(t *testing.T) {
	t.Parallel()
	h := startHospitals(t)
	listener := httptest.NewServer(h.nodes[1].node.Admin())
	defer listener.Close()
	await := func(want string, args ...string) {
		t.Helper()
		until(t, fmt.Sprint(args, " says ", want), func() bool {
			var out bytes.Buffer
			p := command.Program{Stdout: &out, Stderr: &out}
			_ = p.Run(t.Context(), append(append([]string{"notices"}, args...), "--admin", listener.URL))
			return strings.Contains(out.String(), want)
		})
	}
	await("gateway platforms list", "allow", "nobody", h.url)
	await("allowed for", "allow", "first", h.url)
	c := h.dialAs("first", h.nodes[0])
	must(c.SetNoticeAddresses(t.Context(), client.AddressRequest{RequestID: "a", Addresses: []string{h.url + "/n"}}))
	h.payAs(t.Context(), "first")
	await("The response status is 403", "list") // the inbox does not know the region's keys yet
	check := client.NoticeCheck{Platform: "first", Keys: must(c.NoticeKeys(t.Context())), Hash: sumSM3, Verify: verifySM2}
	h.inbox.mu.Lock()
	h.inbox.check = check
	h.inbox.mu.Unlock()
	await("retrying delivery", "retry", "first", "--from", "1")
	await("delivered up to 4, 0 waiting", "list")
	await("withdrawn", "withdraw", "first", h.url)
	h.inbox.mu.Lock()
	defer h.inbox.mu.Unlock()
	for _, p := range h.nodes {
		a := must(h.dialAs("first", p).Do(t.Context(), client.Request{Method: http.MethodGet, Path: "/v1/notices"}))
		fetched, posted := must(check.Read(a.Header, a.Body, time.Now())).Notices, h.inbox.taken
		if !slices.Equal(fetched, []client.Notice{posted[1], posted[2], posted[3], posted[4]}) {
			t.Errorf("fetched %+v, posted %+v", fetched, posted)
		}
		another := check
		another.Platform = "second"
		_, misdirected := another.Read(a.Header, a.Body, time.Now())
		_, changed := check.Read(a.Header, bytes.ReplaceAll(a.Body, []byte("100.00"), []byte("900.00")), time.Now())
		if _, old := check.Read(a.Header, a.Body, time.Now().Add(time.Hour)); misdirected == nil || changed == nil ||
			old == nil {
			t.Errorf("believed: %v, %v, %v", misdirected, changed, old)
		}
	}
}

// TestAddressByTwoOfficers: no operator allows an address, and no officer alone or on the node's own machine.
func TestAddressByTwoOfficers(t *testing.T) {
	t.Parallel()
	p, people := newStaffedNode(t, "li")
	one, two := people["officer.one"], people["officer.two"]
	id, digest := p.propose(one, "/admin/v1/platforms?new=true",
		`{"key_id":"k","platform":"h","public":"`+newCaller(t, "k").public()+`","roles":["grants"]}`)
	p.approve(two, id, digest)
	const path, body = "/admin/v1/notices/allow", `{"platform":"h","url":"https://his.example"}`
	p.want(people["li"], http.MethodPost, path, body, http.StatusForbidden)
	p.want(one, http.MethodPost, path, `{"platform":"h","url":"https://127.0.0.1"}`, http.StatusBadRequest)
	id, digest = p.propose(one, path, body)
	p.want(one, http.MethodPost, "/admin/v1/notices/withdraw", body, http.StatusNotFound)
	p.approve(two, id, digest)
	p.want(one, http.MethodPost, "/admin/v1/notices/withdraw", body, http.StatusNoContent)
}
