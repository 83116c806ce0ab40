//go:build integration && !race

package node_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/command"
)

// lostRegion is Beijing with three nodes on real disks, beside Shanghai. Both have operators.
type lostRegion struct {
	*crossPayers

	t           *testing.T
	staff, peer *staff
}

func newLostRegion(t *testing.T) *lostRegion {
	t.Helper()
	people := []*console{
		newConsole(t, "officer.one"), newConsole(t, "officer.two"), newConsole(t, "op.one"), newConsole(t, "op.two"),
		newConsole(t, "audrey"),
	}
	k := newCrossPayers(t)
	for _, p := range append(slices.Clone(k.bj), k.sh) {
		p.cfg.Operators.None, p.cfg.Operators.File = false, writeOfficers(k.f, people[:2]...)
	}
	k.startRegions()
	enroll := func(p *testNode) *staff {
		s := &staff{t: t, url: p.serveAdmin(), officers: people[:2], operators: people[2:4], auditor: people[4]}
		s.enrollAll()
		return s
	}
	return &lostRegion{crossPayers: k, t: t, staff: enroll(k.bj[0]), peer: enroll(k.sh)}
}

func (r *lostRegion) wantText(got string, words ...string) {
	r.t.Helper()
	for _, word := range words {
		if !strings.Contains(got, word) {
			r.t.Errorf("want %q in %s", word, got)
		}
	}
}

// operate runs a command as an operator of Beijing, and looks for words in its output.
func (r *lostRegion) operate(want error, line string, words ...string) string {
	r.t.Helper()
	out := r.staff.operators[0].must(want, r.staff.adminArgs(strings.Fields(line)...)...)
	r.wantText(out, words...)
	return out
}

// callAPI makes one call to Beijing, without the client's retries.
func (r *lostRegion) callAPI(method, path string, body any) *httptest.ResponseRecorder {
	r.t.Helper()
	var data []byte
	if body != nil {
		var err error
		if data, err = json.Marshal(body); err != nil {
			r.t.Fatal(err)
		}
	}
	q := httptest.NewRequestWithContext(r.t.Context(), method, path, strings.NewReader(string(data)))
	q.Header.Set("Content-Type", "application/json")
	response := httptest.NewRecorder()
	r.bj[0].node.Handler().ServeHTTP(response, q)
	return response
}

func (r *lostRegion) readNotices(after uint64) client.NoticeList {
	r.t.Helper()
	list, err := r.clients[beijing].Notices(r.t.Context(), after, 0)
	if err != nil {
		r.t.Fatal(err)
	}
	return list
}

// checkRestored checks what operators and platforms see before the recovery begins.
func (r *lostRegion) checkRestored(bill client.PaymentRequest, lost string, notice uint64) {
	r.t.Helper()
	for _, p := range r.bj {
		if ready := p.readReadiness(); !ready.Ready || !ready.hasWarning("gateway recovery show") {
			r.t.Errorf("%s: %+v", p.cfg.NodeID, ready)
		}
	}
	r.operate(command.ErrRefused, "status", "the region is in recovery")
	r.operate(command.ErrRefused, "watch --once", "its recovery has not started")
	r.operate(nil, "recovery show", "may be lost", "$ gateway recovery begin", "revocation of a platform key")
	r.operate(command.ErrRefused, "recovery finish", "gateway recovery begin first", "尚未开始")
	r.staff.auditor.must(command.ErrRefused, r.staff.adminArgs("recovery", "begin")...)
	r.wantText(r.callAPI(http.MethodPost, "/v1/payments", bill).Body.String(), `"region_recovering"`, `"unknown"`)
	r.wantText(r.callAPI(http.MethodGet, "/v1/payments/"+lost, nil).Body.String(), `"region_recovering"`)
	r.wantText(r.callAPI(http.MethodGet, "/v1/info", nil).Body.String(), `"recovering":true`, `"lost_from"`)
	if list := r.readNotices(notice); list.NextAfter != notice || len(list.Notices) > 0 {
		r.t.Errorf("a platform that is ahead loses its place %d: %+v", notice, list)
	}
}

// checkPlatform checks what the platform sees of the lost payment when the region is open again.
func (r *lostRegion) checkPlatform(bill client.PaymentRequest, lost string, notice uint64) {
	r.t.Helper()
	ctx, c := r.t.Context(), r.clients[beijing]
	info, err := c.Info(ctx)
	list := r.readNotices(notice)
	if err != nil || info.Recovering || info.Incomplete || list.Missed > 0 || len(list.Notices) == 0 {
		r.t.Fatalf("%+v, %v, %+v", info, err, list)
	}
	if n := list.Notices[0]; n.Kind != "recovery" || n.LostFrom != info.LostFrom || n.LostUntil != info.LostUntil ||
		n.LostFrom >= n.LostUntil || n.Number >= 1<<53 {
		r.t.Errorf("%+v, %+v", n, info)
	}
	found, err := c.Payment(ctx, lost)
	if err != nil || !found.Recovered || found.RequestID != "" || found.Institution != (client.Institution{}) ||
		found.Captured != "10.00" {
		r.t.Errorf("%+v, %v", found, err)
	}
	daily := r.callAPI(http.MethodGet, "/v1/daily-bills/"+found.Created[:len(time.DateOnly)], nil)
	r.wantText(daily.Header().Get("Gongji-Recovered"), "true")
	r.wantText(daily.Body.String(), lost, ",,,outpatient,,,")
	if p, failed := c.CreatePayment(ctx, bill); failed != nil || p.PaymentID != lost || p.BillID != bill.Bill.ID {
		r.t.Errorf("the retry: %+v, %v", p, failed)
	}
}

// TestRestoredFromDisks: a region loses all its disks and is restored from
// an older backup. Two of its operators bring back every payment, and the peer's operators do nothing.
func TestRestoredFromDisks(t *testing.T) { //nolint:paralleltest // sessions use the environment
	r := newLostRegion(t)
	r.operate(nil, "recovery show", "has not been restored")
	r.operate(command.ErrRefused, "recovery begin", "not in recovery")
	known, decided, waits := r.placeHold(), r.placeHold(), r.placeHold()
	saved := filepath.Join(r.f.dir, "backup")
	r.saveBackup(saved)
	r.confirmPayment(shanghai, decided, client.PaymentCaptured)
	after, taken := r.placeHold(), r.placeHold()
	r.confirmPayment(shanghai, taken, client.PaymentCaptured)
	_, bill := r.newBill(shanghai)
	own, err := r.clients[beijing].CreatePayment(t.Context(), bill)
	if err != nil {
		t.Fatal(err)
	}
	r.confirmPayment(beijing, own.PaymentID, client.PaymentCaptured)
	notice := r.readNotices(0).NextAfter
	r.loseAll(saved)
	r.confirmPayment(shanghai, waits, client.PaymentCapturing)
	startAll(t, r.bj...)
	r.clients[beijing] = dial(t, r.bj...)
	r.staff.logIn(append(slices.Clone(r.staff.operators), r.staff.auditor)...)
	r.checkRestored(bill, own.PaymentID, notice)

	begin := approvalPattern.FindStringSubmatch(r.operate(command.ErrWaits, "recovery begin"))
	r.operate(command.ErrRefused, "links begin 310000", "gateway recovery begin")
	r.staff.operators[1].must(nil, r.staff.adminArgs("acts", "approve", begin[1], "--digest", begin[2])...)
	r.operate(command.ErrRefused, "recovery begin", "already begun")
	var report admin.Recovery
	err = json.Unmarshal([]byte(r.operate(nil, "recovery show --wait 2m -o json")), &report)
	if err != nil || len(report.Peers) != 1 || report.Peers[0].State != admin.SourceDone || report.AlarmCount > 0 ||
		report.Rebuilt.Holds < 3 || report.Rebuilt.Legs != 1 {
		t.Fatalf("%+v, %v", report, err)
	}
	r.operate(nil, "recovery show", "The comparison is complete", "Call the platforms", "in their original order",
		"$ gateway recovery finish")
	r.operate(command.ErrRefused, "recovery attribute h-310000-1-1 g-110000-1", "no such hold")
	paid, err := r.clients[shanghai].Payment(t.Context(), taken)
	if err != nil {
		t.Fatal(err)
	}
	leg := paid.Legs[0] // the recovery has attributed it, so this changes nothing
	r.staff.proposeAndApprove(r.staff.operators, "recovery", "attribute", leg.HoldID, leg.GrantID)
	pair := " " + leg.HoldID + " " + leg.GrantID
	r.operate(command.ErrRefused, "recovery attribute"+pair+pair, "listed twice")
	r.staff.proposeAndApprove(r.staff.operators, "recovery", "attribute", leg.HoldID, leg.GrantID,
		"h"+after[1:]+"-1", leg.GrantID)
	r.staff.proposeAndApprove(r.staff.operators, "recovery", "finish")
	r.awaitLinkWarning(false)

	r.checkPlatform(bill, own.PaymentID, notice)
	r.confirmPayment(shanghai, known, client.PaymentCaptured)
	r.confirmPayment(shanghai, after, client.PaymentCaptured)
	for _, id := range []string{known, decided, waits, after, taken} {
		until(t, id+" is captured in Beijing", func() bool { return r.staff.holdState(id) == "captured" })
	}
	r.confirmPayment(shanghai, r.placeHoldSoon(beijing), client.PaymentCaptured)
	r.confirmPayment(beijing, r.placeHoldSoon(shanghai), client.PaymentCaptured)
	r.wantText(r.staff.auditor.must(nil, r.staff.adminArgs("audit", "export")...), "recovery_begun", "recovery_finished")
}

// TestAttributionAcceptsALostGrantID: the manual tells operators to use the ID of the original response.
func TestAttributionAcceptsALostGrantID(t *testing.T) { //nolint:paralleltest // sessions use the environment
	r, ctx := newLostRegion(t), t.Context()
	saved := filepath.Join(r.f.dir, "backup")
	r.saveBackup(saved)
	text, err := r.clients[beijing].Commitment(ctx)
	if err != nil {
		t.Fatal(err)
	}
	at, bill := r.newBill(beijing)
	bill.Beneficiary = r.childs[shanghai]
	bill.Credential.HolderIDNumber = bill.Beneficiary.IDNumber
	form := client.GrantRequest{
		RequestID: "bind", Payer: r.payers[beijing], Beneficiary: bill.Beneficiary, Relation: "child", Channel: "portal",
		Consent: client.Consent{Version: text.Version, Digest: text.Digest, Signature: "c2lnbmF0dXJl"},
		Proofs:  []client.Proof{}, ValidFrom: bill.VisitDate,
	}
	bind := func() string {
		g, failed := r.clients[beijing].CreateGrant(ctx, form)
		if failed != nil {
			t.Fatal(failed)
		}
		return g.GrantID
	}
	lost := bind()
	var paid client.Payment
	until(t, "the grant pays", func() bool {
		bill.RequestID, bill.Grants = client.NewRequestID(), []string{lost}
		paid, err = r.clients[at].CreatePayment(ctx, bill)
		return err == nil && paid.Status == client.PaymentHeld
	})
	r.confirmPayment(at, paid.PaymentID, client.PaymentCaptured)
	r.loseAll(saved)
	startAll(t, r.bj...)
	r.clients[beijing] = dial(t, r.bj...)
	r.staff.logIn(r.staff.operators...)
	r.staff.proposeAndApprove(r.staff.operators, "recovery", "begin")
	r.operate(nil, "recovery show --wait 2m")
	r.staff.proposeAndApprove(r.staff.operators, "recovery", "finish")

	attribute := "recovery attribute " + paid.Legs[0].HoldID + " " + lost
	r.operate(command.ErrRefused, attribute, "must create it again")
	again := bind()
	act := approvalPattern.FindStringSubmatch(r.operate(command.ErrWaits, attribute))
	r.operate(nil, "acts show "+act[1], again)
	r.staff.operators[1].must(nil, r.staff.adminArgs("acts", "approve", act[1], "--digest", act[2])...)
}
