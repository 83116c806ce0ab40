package node_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"gongji/gateway/client"
)

// refusalTap is a transport that keeps the refusals which a client would only repeat.
type refusalTap struct {
	p       *testNode
	refused func(body string)
}

func (a refusalTap) RoundTrip(r *http.Request) (*http.Response, error) {
	r.RemoteAddr = "127.0.0.1:1"
	w := httptest.NewRecorder()
	a.p.node.Handler().ServeHTTP(w, r)
	if w.Code >= http.StatusBadRequest {
		a.refused(w.Body.String())
	}
	return w.Result(), nil
}

// checkRefusedForRoom makes a call, which the node has to refuse since its disk is full.
func (p *testNode) checkRefusedForRoom(t *testing.T, call func(context.Context, *client.Client) error) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var answer string
	c, err := client.New(client.Options{Nodes: []string{"https://" + p.cfg.NodeID}, HTTP: &http.Client{
		Transport: refusalTap{p, func(body string) { answer = body; cancel() }},
	}})
	if err != nil {
		t.Fatal(err)
	}
	if err = call(ctx, c); err == nil || !strings.Contains(answer, "磁盘已满") {
		t.Errorf("on a full disk: %v, %s", err, answer)
	}
}

// TestRegionWithoutRoom: a region whose disks are full places no hold, neither for itself nor for another region. It
// captures and releases what is held, and goes on by itself when there is room.
func TestRegionWithoutRoom(t *testing.T) {
	t.Parallel()
	f := newTestbed(t, beijing, shanghai)
	payer, child := newInsured(shanghai, 1, "张一", "4084.00"), newInsured(beijing, 2, "张二", "0.00")
	bj, sh := f.newNodes(beijing, 1, child)[0], f.newNodes(shanghai, 1, payer)[0]
	visitDisk, homeDisk := vfs.NewMem(), vfs.NewMem()
	bj.deps.FS, sh.deps.FS = visitDisk, homeDisk
	fill := func(disk *vfs.MemFS, percent uint64) {
		disk.TestingSetDiskUsage(vfs.DiskUsage{TotalBytes: 1e8, UsedBytes: percent * 1e6, AvailBytes: (100 - percent) * 1e6})
	}
	fill(homeDisk, 80)
	startAll(t, bj, sh)
	if !sh.readReadiness().hasWarning("80% full") ||
		!strings.Contains(string(sh.askAPI("/metrics")), "consensus_disk_free_bytes 2e+07") {
		t.Errorf("at 80 %%: %+v", sh.readReadiness())
	}
	visit, home := dial(t, bj), dial(t, sh)
	text, err := home.Commitment(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	today := time.Now().In(time.FixedZone("", 8*60*60)).Format(time.DateOnly)
	grant := client.GrantRequest{
		RequestID: client.NewRequestID(), Payer: personOf(shanghai, payer), Beneficiary: personOf(beijing, child),
		Relation: "child", Channel: "portal", Proofs: []client.Proof{}, ValidFrom: today,
		Consent: client.Consent{Version: text.Version, Digest: text.Digest, Signature: "c2lnbmF0dXJl"},
	}
	if _, err = home.CreateGrant(t.Context(), grant); err != nil {
		t.Fatal(err)
	}
	bills := 0
	pay := func(ctx context.Context, c *client.Client) (client.Payment, error) {
		bills++
		return c.CreatePayment(ctx, client.PaymentRequest{
			RequestID: client.NewRequestID(), Beneficiary: grant.Beneficiary, VisitID: "v", VisitDate: today, Amount: "6.00",
			Credential:  client.Credential{Type: client.CredentialECredential, HolderIDNumber: child.IDNumber},
			Institution: client.Institution{Code: "H11000000001", Kind: "hospital"}, Purpose: "outpatient",
			Bill: client.Bill{ID: strconv.Itoa(bills), Total: "6.00", FundPaid: "0.00", SelfBorne: "6.00"},
		})
	}
	var p client.Payment
	hold := func() string {
		until(t, "a payment is held", func() bool {
			p, err = pay(t.Context(), visit)
			return err == nil && p.Status == client.PaymentHeld
		})
		return p.PaymentID
	}
	toCapture, toRelease := hold(), hold()

	fill(homeDisk, 96)
	until(t, "the home is full", func() bool { r := sh.readReadiness(); return r.Ready && r.hasWarning("no new holds") })
	p, err = pay(t.Context(), visit)
	if p.Status != client.PaymentDeclined || len(p.Declines) != 1 || p.Declines[0].Code != "region_unreachable" {
		t.Errorf("the payer's home is full: %+v, %v", p, err)
	}
	grant.RequestID, grant.Funding, grant.Limit = client.NewRequestID(), client.FundingVirtualLimit, "1.00"
	sh.checkRefusedForRoom(t, func(ctx context.Context, c *client.Client) error {
		_, failed := c.CreateGrant(ctx, grant)
		return failed
	})
	fill(visitDisk, 96)
	until(t, "the visit region is full", func() bool { return bj.readReadiness().hasWarning("no new holds") })
	bj.checkRefusedForRoom(t, func(ctx context.Context, c *client.Client) error {
		_, failed := pay(ctx, c)
		return failed
	})

	_, err = visit.Confirm(t.Context(), toCapture, client.Confirmation{RequestID: client.NewRequestID()}, 0)
	if err != nil {
		t.Fatal(err)
	}
	if _, err = visit.Cancel(t.Context(), toRelease, client.NewRequestID()); err != nil {
		t.Fatal(err)
	}
	until(t, "one is captured, the other released", func() bool {
		captured, _ := visit.Payment(t.Context(), toCapture)
		released, _ := visit.Payment(t.Context(), toRelease)
		return captured.Status == client.PaymentCaptured && released.Status == client.PaymentReleased
	})

	fill(homeDisk, 50)
	fill(visitDisk, 50)
	until(t, "no warning", func() bool { return len(bj.readReadiness().Warnings)+len(sh.readReadiness().Warnings) == 0 })
	hold()
}
