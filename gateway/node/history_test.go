//go:build unix && !race

package node_test

// This file builds the regions of the backup benchmarks.

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

const (
	paymentsOfGrant = 10
	historyWriters  = 256
	loadFamilies    = 3000 // as the testnet's load has
)

// history is a region of one node, and the grants of its families.
type history struct {
	*testNode

	region *regiontest.Region // the same node, for its commands
	grants []string
}

func makeFamily(i int) (regiontest.Person, regiontest.Person) {
	payer := regiontest.NewEmployee(string(shanghai), "郑一", 0, 50_000_00)
	child := regiontest.NewResident(string(shanghai), "郑二", 0)
	area := fmt.Sprintf("31%04d", i/500)
	payer.IDNumber, child.IDNumber = regiontest.IdentityNumber(area, i%500), regiontest.IdentityNumber(area, 500+i%500)
	return payer, child
}

// repeatWork has several workers do something n times in all.
func repeatWork(b *testing.B, workers, n int, work func(ctx context.Context, i int) error) {
	b.Helper()
	group, ctx := errgroup.WithContext(b.Context())
	var next atomic.Int64
	for range workers {
		group.Go(func() error {
			for i := int(next.Add(1)); i <= n; i = int(next.Add(1)) {
				if err := work(ctx, i-1); err != nil {
					return err
				}
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		b.Fatal(err)
	}
}

// makeHistory writes accounts, grants and payments through a new node's log.
func makeHistory(b *testing.B, grants int) *history {
	b.Helper()
	f := newTestbed(b, beijing, shanghai)
	h := &history{setTuning(f.newNodes(shanghai, 1)[0]), f.keys.Regions[shanghai], make([]string, grants)}
	h.deps.Logger = slog.New(slog.DiscardHandler)
	startAll(b, h.testNode)
	s := h.node.Service()
	h.region.Node = &regiontest.Node{Log: s.Log, Ledger: s.Ledger, Vault: s.Vault, Service: regiontest.Service{Service: s}}
	repeatWork(b, historyWriters, grants, func(ctx context.Context, i int) error {
		payer, child := makeFamily(i)
		err := h.region.OpenAccounts(ctx, payer, child)
		if err == nil {
			h.grants[i], err = h.region.MakeGrant(ctx, payer, child)
		}
		return err
	})
	repeatWork(b, historyWriters, grants*paymentsOfGrant, h.writePayment)
	return h
}

// writePayment is a captured payment without the work before the log. A family's payments follow each other, which
// saves most reads while the history is made.
func (h *history) writePayment(ctx context.Context, n int) error {
	family, id, v := n/paymentsOfGrant, client.NewRequestID(), h.region.Vault
	_, child := makeFamily(family)
	who, unsealed := v.Person(child.Identity(), v.NewPersonNumber())
	out, err := h.region.Put(ctx, &ledger.CreatePayment{
		Request: regiontest.RequestKey(id), PaymentID: v.IDAt("p-310000", time.Now()), Beneficiary: who,
		Credential: payment.ECredential, Institution: "H31000000001", InstKind: "hospital",
		Purpose: policy.PurposeOutpatient, VisitID: id, VisitDate: date.Of(time.Now()),
		Bill: payment.Bill{ID: id, Total: 100, SelfBorne: 100}, Amount: 100, AutoConfirm: true, DecideWithin: time.Minute,
		Offers: []ledger.Offer{{GrantID: h.grants[family], Region: string(shanghai)}},
	})
	if err == nil && n%1000 == 0 {
		if p, failed := h.region.Service.Payment(ctx, out.ID); p.Status != client.PaymentCaptured {
			err = fmt.Errorf("%+v: %w", p, failed)
		}
	}
	return errors.Join(unsealed, err)
}

// makePayments pays through the API for so many of the families, which are spread over all of them.
func (h *history) makePayments(b *testing.B, n, families int) {
	b.Helper()
	api := dial(b, h.testNode)
	repeatWork(b, benchPayers, n, func(context.Context, int) error {
		_, child := makeFamily(rand.IntN(families) * len(h.grants) / families)
		(&household{sh: api, child: child.Person}).payBill(b) //nolint:contextcheck // it takes b's
		return nil
	})
}
