//go:build integration

package exchange_test

import (
	"errors"
	"testing"
	"time"

	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestEvidenceBeginsBeforeTheHold: the origin of a premium asks the beneficiary's home before it requests
// a hold. That message belongs to the payment's evidence, even if its archive ended before the hold began.
func TestEvidenceBeginsBeforeTheHold(t *testing.T) {
	const id = "p-110000-premium"
	dir := t.TempDir()
	withFakePeer(t, regiontest.Config{}, func(t *testing.T, p *fakePeer) {
		sh, decideBy := p.sh, time.Now().Add(time.Minute)
		sh.Exchange.Archives = archive.Folder{Dir: dir, Hash: sh.Sealer.Hash}
		a, err := archive.NewEvidence(archive.Deps{
			Region: shanghai, Log: sh.Log, Ledger: sh.Ledger, Sealer: sh.Sealer, Dir: dir, Keep: time.Hour, Early: true,
			Interval: time.Second, Node: "n", Members: func() []string { return []string{"n"} }, Now: time.Now,
			Logger: sh.Logger(), Audit: sh.WriteAudit,
		}, 1, nil)
		if err != nil {
			t.Fatal(err)
		}
		for _, body := range []*wirepb.Body{
			{Kind: &wirepb.Body_PremiumUse{PremiumUse: &wirepb.PremiumUse{PaymentId: id}}},
			{Kind: &wirepb.Body_HoldRequest{HoldRequest: &wirepb.HoldRequest{
				HoldId: regiontest.HoldOf(id), PaymentId: id, Amount: 100, DecideBy: decideBy.UnixMicro(),
			}}},
		} {
			p.sendMany(1, func(int) *wirepb.Body { return body })
			passTime(time.Second)
			err = errors.Join(err, a.Update(t.Context()))
			passTime(time.Second)
		}
		received := 0
		err = errors.Join(err, sh.ReadState(func(v ledger.View) error {
			source, failed := sh.Exchange.OpenEvidence(v, id)
			if failed != nil {
				return failed
			}
			messages, failed := source.Messages(id, "")
			for _, m := range messages {
				if m.Evidence != nil {
					received++
				}
			}
			return errors.Join(failed, source.Close())
		}))
		if err != nil || received != 2 {
			t.Errorf("the evidence has %d of 2 received messages: %v", received, err)
		}
	})
}
