package simtest_test

// This file plays the operators of a restored region, and checks from outside what must be true after any restore.

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/testnet/check"
)

// recoverRegions takes restored regions through their recovery. Only their own operators have anything to do, unless a
// peer lies or another region was lost too.
func (d *drill) recoverRegions(regions ...*region) error {
	for _, r := range regions {
		if err := d.repeatAct(r, "/recovery/begin"); err != nil {
			return err
		}
		time.Sleep(time.Duration(d.rng.IntN(1500)) * time.Millisecond)
		if d.rng.IntN(3) == 0 || len(r.machines) > 1 {
			m := (&fault{region: r}).leaderMachine()
			d.cutPower(m)
			d.startMachine(m)
		}
	}
	for _, r := range regions {
		if err := d.repeatStep(r.code+" has compared its sources", func() error { return d.workOnSources(r) }); err != nil {
			return err
		}
		if err := errors.Join(d.repeatStep("holds are attributed", func() error { return d.attributeHolds(r) }),
			d.repeatStep("payouts are confirmed", r.confirmPayouts), d.repeatAct(r, "/recovery/finish")); err != nil {
			return err
		}
	}
	return nil
}

// recoverWithoutPeer finishes a recovery while a peer is down. The retries of the requests that this peer has paid
// must not be paid again.
func (d *drill) recoverWithoutPeer(r *region) error {
	peer := pickOne(d.rng, slices.DeleteFunc(slices.Clone(d.regions), func(other *region) bool { return other == r }))
	books := d.books.readRegion(peer)
	if books == nil {
		return errDown
	}
	d.silentPeer = peer
	d.cutPower(peer.machines[0])
	err := d.recoverRegions(r)
	if err == nil {
		time.Sleep(roundLength / 2) // the scan is reported with the next attempt to read the peer
		err = d.checkRetries(r, books)
	}
	d.silentPeer = nil
	if d.startMachine(peer.machines[0]); err != nil {
		return err
	}
	return errors.Join(d.repeatStep(r.code+" has compared its last source", func() error { return d.workOnSources(r) }),
		d.repeatStep("holds are attributed", func() error { return d.attributeHolds(r) }))
}

// workOnSources returns an error while a source is still open.
func (d *drill) workOnSources(r *region) error {
	var report admin.Recovery
	if err := r.askAnyAdmin(http.MethodGet, "/recovery", "", &report); err != nil {
		return err
	}
	if report.State.Stage == admin.RecoveryRestored {
		return errors.New("a restarted node does not know yet that the recovery has begun")
	}
	var open error
	for _, s := range report.Peers {
		peer := d.findRegion(s.Region)
		if err := d.acceptRepeatedCalls(r, peer); err != nil {
			return err
		}
		switch {
		case peer == nil, s.State == admin.SourceDone: // the fourth member does not run in drills
		case peer == d.silentPeer:
		case peer.liar.Load() != nil && d.loss.lie == lieWithholds && s.State == admin.SourceDifferences:
		case peer.liar.Load() != nil && d.loss.lie == lieInvents, len(d.loss.regions) > 1 && d.isLost(peer.code):
			if open = fmt.Errorf("%s is %s", s.Region, s.State); s.State != admin.SourceReading {
				open = errors.Join(open, r.acceptDifferences(peer), peer.acceptDifferences(r))
			}
		default:
			open = fmt.Errorf("%s is %s: %+v, and there %+v", s.Region, s.State, r.listDifferences(peer),
				peer.listDifferences(r))
		}
	}
	if open == nil && report.State.Stage == admin.RecoveryComparing && !report.State.MayFinish {
		return fmt.Errorf("the core system is %+v", report.Core)
	}
	return open
}

// acceptRepeatedCalls accepts the differences that old nodes cause if they keep running, contrary to the manual, and
// their core system has no fence. They can capture or refund after the recovery has read the core system. The restored
// region then repeats the call, and the comparison may find it under way. The invariants show that it has ended well.
func (d *drill) acceptRepeatedCalls(r, peer *region) error {
	if d.loss.old != oldConnected || r.core == nil || !r.plainCore || peer == nil || peer == d.silentPeer {
		return nil
	}
	acceptOnly := func(at, other *region, shapes ...string) error {
		var found admin.Differences
		err := at.askAnyAdmin(http.MethodGet, "/links/"+other.code+"/differences", "", &found)
		if err != nil || !found.Compared || slices.ContainsFunc(found.Differences, func(x admin.Difference) bool {
			return x.AmountHere != x.AmountThere || !slices.Contains(shapes, x.Kind+" "+x.Here+" "+x.There)
		}) {
			return err
		}
		return at.acceptDifferences(other)
	}
	return errors.Join(acceptOnly(r, peer, "return requested done", "hold capturing captured"),
		acceptOnly(peer, r, "refund done requested", "leg captured capturing"))
}

func (d *drill) isLost(code string) bool { return slices.Contains(d.loss.regions, code) }

func (r *region) listDifferences(peer *region) []admin.Difference {
	var found admin.Differences
	_ = r.askAnyAdmin(http.MethodGet, "/links/"+peer.code+"/differences", "", &found) // a failure leaves the list empty
	return found.Differences
}

func (r *region) acceptDifferences(peer *region) error {
	if len(r.listDifferences(peer)) == 0 {
		return nil
	}
	return r.askAnyAdmin(http.MethodPost, "/links/"+peer.code+"/accept", "", nil)
}

// attributeHolds names the grant of each hold whose payer the recovery could not prove. Operators would find it in the
// platforms' records. A grant that was itself lost cannot be named.
func (d *drill) attributeHolds(r *region) error {
	books := d.books.readRegion(r)
	if books == nil {
		return errDown
	}
	var err error
	for _, a := range books.alarms {
		grant := d.lostGrants[a.ID]
		if _, exists := books.grants[grant]; a.What == "hold_unattributed" && a.Open && exists {
			body := `{"grant_id":"` + grant + `"}`
			err = errors.Join(err, r.askAnyAdmin(http.MethodPost, "/holds/"+a.ID+"/attribute", body, nil))
		}
	}
	return err
}

// noteTruth reads what a lost region knew. The journal gets its requests, so that I-8 also notices a second payment
// for a request whose first response never arrived.
func (d *drill) noteTruth(c *lostCluster) error {
	var err error
	if c.truth, err = d.books.readNode(c.old[0]); err != nil {
		return err
	}
	d.books.checkLimits(c.truth) // after the restore, I-7 can no longer be checked for an embedded book
	for id, h := range c.truth.holds {
		d.lostGrants[id] = h.GrantID
	}
	for _, p := range c.truth.payments {
		d.lostPayments[p.RequestID] = p
		err = errors.Join(err, d.outside.journal.AddPayment(c.region.code, &client.Payment{
			PaymentID: p.ID, RequestID: p.RequestID, Status: client.PaymentRequested, Amount: formatYuan(p.Amount),
		}))
	}
	for _, r := range c.truth.refunds {
		err = errors.Join(err, d.outside.journal.AddRefund(c.region.code, &client.Refund{
			RefundID: r.ID, PaymentID: r.PaymentID, RequestID: r.RequestID, Status: client.RefundRequested,
			Amount: formatYuan(r.Amount),
		}))
	}
	return err
}

// checkGuarantees lets the platforms retry, and then checks the books, grants, notices, new payments and clearing.
func (d *drill) checkGuarantees(lost []*lostCluster, changes *grantChanges) error {
	d.forFamilies((*family).repeatRequests)
	d.retryRequests()
	if err := d.checkRecoveredRest(); err != nil {
		return err
	}
	for _, v := range d.visits {
		if !v.atRisk {
			v.verifyAnswers()
		}
	}
	err := changes.checkGrants(d)
	for _, c := range lost {
		err = errors.Join(err, d.checkNotices(c), d.checkQuotas(c.region), d.refundRecovered(c))
	}
	if err != nil {
		return err
	}
	var load sync.WaitGroup
	d.visits = nil
	d.startVisits(&load, roundPayments, roundLength/4, false)
	d.forFamilies((*family).finish)
	load.Wait()
	if err = d.checkRecoveredRest(); err != nil {
		return err
	}
	d.checkFamilies()
	for _, v := range d.visits {
		v.verifyAnswers()
	}
	if err = d.clearMonth(time.March); err != nil {
		return err
	}
	return d.checkRecoveredRest()
}

// retryRequests sends each request to a lost region again, with its request id, unless its bill was paid in cash.
func (d *drill) retryRequests() {
	var retries sync.WaitGroup
	defer retries.Wait()
	visits := slices.Clone(d.visits)
	for _, f := range d.families {
		visits = append(visits, f.visits...)
	}
	for _, v := range visits {
		if v.atRisk {
			retries.Go(v.retryVisit)
		}
	}
}

func (v *visit) retryVisit() {
	if v.decision != cancelPayment && v.decision != letExpire && isUnpaid(&v.last) &&
		v.w.mayHavePayment(v.rng, v.region, v.id) {
		return
	}
	for _, form := range v.refundForms {
		v.sendRefund(form)
	}
	if v.wait = 0; v.decision == letExpire { // a lost deadline becomes the longest one, and waiting costs computing time
		v.decision = cancelPayment
	}
	if v.requestPayment(); v.refusalCode == "gave_up" {
		v.w.events.reportFailure("the retry of %s gets no final response", v.form.RequestID)
	}
}

// isUnpaid reports whether a response lets the hospital collect the whole bill in cash.
func isUnpaid(p *client.Payment) bool {
	ends := []string{client.PaymentDeclined, client.PaymentReleasing, client.PaymentReleased, client.PaymentExpired}
	return slices.Contains(ends, p.Status) && p.CompletableUntil == ""
}

// mayHavePayment decides whether the patient of an unpaid bill has paid cash, so that the API forbids a retry. They
// have if the payment has survived the restore. It may be held again, and I-8 checks that it is never captured.
// Otherwise the bill is still open, and its retry is a new payment.
func (w *world) mayHavePayment(rng *rand.Rand, r *region, id string) bool {
	got, _ := w.requestUntilAnswered(rng, r, id, http.MethodGet, "/v1/payments/"+id, nil) // no response means "maybe"
	return got.problem.Code != "not_found"
}

// awaitRecoveredRest waits until nothing is under way.
func (d *drill) awaitRecoveredRest() error {
	for began := time.Now(); !d.shouldStop(); time.Sleep(2*time.Second + time.Since(began)/4) {
		why := d.books.openWork()
		if why == "" {
			return nil
		}
		if time.Since(began) > 2*restWaitMax {
			return errors.New("I-5 there is no rest: " + why)
		}
	}
	return errReported
}

// checkRecoveredRest checks I-1 to I-11. Of the two checkers only that of the testnet knows what a recovery may lose.
func (d *drill) checkRecoveredRest() error {
	if err := d.awaitRecoveredRest(); err != nil {
		return err
	}
	d.outside.checkFrom(check.Balances)
	for _, r := range d.regions {
		d.books.checkReplicas(r, d.books.readRegion(r))
	}
	if d.shouldStop() {
		return errReported
	}
	return nil
}

// askPlatform sends a platform's request and decodes the response, which has to be a success.
func (d *drill) askPlatform(r *region, method, path string, body, out any) error {
	return d.askPlatformAPI(d.newRandom(), r, method, path, body, out)
}

// checkQuotas checks that each payer's quota counts exactly what the holds on the account have taken.
func (d *drill) checkQuotas(r *region) error {
	books := d.books.readRegion(r)
	used := map[*syntheticPerson]int64{}
	for _, g := range d.grants {
		for _, h := range books.holds {
			if h.GrantID == g.id && h.Account != "" {
				used[g.payer] += h.Captured - h.Refunded
			}
		}
	}
	for payer, want := range used {
		var quota client.Quota
		err := d.askPlatform(r, http.MethodPost, "/v1/quotas", client.QuotaRequest{Person: payer.Person}, &quota)
		if err != nil || parseFen(quota.Used) != want {
			return errors.Join(err, fmt.Errorf("the holds of %s have taken %d fen, but the quota is %+v", payer.Name, want,
				quota))
		}
	}
	return nil
}

// refundRecovered refunds one fen of each payment that was captured before the loss. All of them have to succeed,
// once operators have checked the payments that may lack a leg, and the refunds that a request has resembled.
func (d *drill) refundRecovered(c *lostCluster) error {
	var err error
	books := d.books.readRegion(c.region)
	for id, p := range books.payments {
		if c.truth.payments[id] == nil || p.State != client.PaymentCaptured || p.Captured == p.Refunded {
			continue
		}
		for _, a := range books.alarms {
			ofRefund := a.What == "possible_duplicate" && strings.HasPrefix(a.ID, "r"+id[1:])
			if a.Open && (ofRefund || a.What == "recovery_incomplete" && a.ID == id) {
				err = errors.Join(err, c.region.askAnyAdmin(http.MethodPost, "/alarms/"+a.What+"/"+a.ID+"/resolve", "", nil))
			}
		}
		var refund client.Refund
		form := client.RefundRequest{RequestID: id + ".after", Amount: "0.01", Reason: "simulated"}
		err = errors.Join(err, d.askPlatform(c.region, http.MethodPost, "/v1/payments/"+id+"/refunds", form, &refund))
		if err == nil {
			err = d.repeatStep("refund "+refund.RefundID+" is done", func() error { return d.readDoneRefund(c, &refund) })
		}
	}
	return err
}

func (d *drill) readDoneRefund(c *lostCluster, refund *client.Refund) error {
	path := "/v1/payments/" + refund.PaymentID + "/refunds/" + refund.RefundID
	err := d.askPlatform(c.region, http.MethodGet, path, nil, refund)
	if err != nil || refund.Status != client.RefundDone {
		return errors.Join(err, fmt.Errorf("it is %s %s", refund.Status, refund.Code))
	}
	if slices.ContainsFunc(c.truth.refunds, func(r client.AuditRefund) bool { return r.ID == refund.RefundID }) {
		d.events.reportFailure("the id of refund %s was used before the restore", refund.RefundID)
	}
	return d.outside.journal.AddRefund(c.region.code, refund)
}

// clearMonth lets time pass into a month, closes the days of the run with all peers and core systems, and clears them.
func (d *drill) clearMonth(month time.Month) error {
	for _, m := range d.allMachines() {
		m.stop()
	}
	d.broker.stop()
	sleepUntil(month, 2, 10*time.Hour)
	if err := d.start(); err != nil {
		return err
	}
	days := []string{"2000-01-31", "2000-02-01", "2000-02-02"}
	if month == time.February {
		days = days[:1]
	}
	for _, r := range d.regions {
		for _, day := range days {
			if err := d.repeatStep(r.code+" has closed "+day, func() error { return d.closeDay(r, day) }); err != nil {
				return err
			}
		}
	}
	for _, r := range d.regions {
		if err := d.repeatStep(r.code+" has cleared", func() error { return d.clearDays(r) }); err != nil {
			return err
		}
	}
	return nil
}

func (d *drill) closeDay(r *region, day string) error {
	peers := slices.DeleteFunc(regionCodes(), func(code string) bool { return code == r.code })
	if r.core != nil {
		peers = append(peers, admin.CorePeer)
	}
	for _, peer := range peers {
		var got admin.Day
		err := r.askAnyAdmin(http.MethodPost, "/reconcile/"+peer+"/"+day+"/close", "", &got)
		if err != nil || got.State != "closed" {
			time.Sleep(10 * time.Second)
			return errors.Join(err, fmt.Errorf("with %s it is %s: %+v", peer, got.State, got.Differences))
		}
	}
	return nil
}

// clearDays runs the clearing, and returns an error unless it leaves nothing. I-10 checks that nothing is paid twice.
func (d *drill) clearDays(r *region) error {
	var got admin.Clearing
	err := r.askAnyAdmin(http.MethodPost, "/clearing/run", "", &got)
	if err != nil || len(got.Uncleared)+len(got.DoNotPay) > 0 {
		for _, u := range got.Uncleared { // a peer that has lost a round must run the clearing itself, as the response says
			if d.isLost(u.Peer) {
				err = errors.Join(err, d.findRegion(u.Peer).askAnyAdmin(http.MethodPost, "/clearing/run", "", nil))
			}
		}
		time.Sleep(10 * time.Second)
		return errors.Join(err, fmt.Errorf("uncleared: %+v; not payable: %+v", got.Uncleared, got.DoNotPay))
	}
	return nil
}
