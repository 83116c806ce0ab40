//go:build integration

package exchange_test

import (
	"bytes"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// loseShanghaisPayment takes a backup. Shanghai then pays a request, and its payer revokes her grant, so that a retry
// would be offered only the father's.
func loseShanghaisPayment(w *restoretest.LostRegion) {
	w.T.Helper()
	_, err := w.Regions[beijing].MakeGrant(w.T.Context(), w.Father, w.Niece)
	w.Must(err)
	w.TakeBackup()
	paid := w.Pay(beijing, w.Niece, "lost", "70.00")
	_, _, err = w.Regions[shanghai].Service.RevokeGrant(w.T.Context(), regiontest.RequestKey("revoke"),
		w.ReadPayment(paid).Legs[0].GrantID)
	w.Must(err)
	passTime(3 * time.Second)
}

// wantRetryToWait recovers Beijing with the newest directory while Shanghai does not respond, and retries the request.
func wantRetryToWait(w *restoretest.LostRegion) {
	w.T.Helper()
	w.Bus.Cut(federation.Lane{From: beijing, To: shanghai})
	w.RestoreBeijing()
	w.Put(beijing, &ledger.SetDirectory{Signed: w.Directory.Signed()})
	w.Begin()
	w.Finish()
	_, err := w.Request(beijing, w.Niece, "lost", "70.00")
	w.WantSpent(shanghai, 70_00, 0)
	w.WantSpent(beijing, 0, 0)
	w.WantCode(err, code.RegionRecovering)
}

// TestBackupFromBeforeGoingBack: Shanghai has paid through the inbox, and an authority on 0.6.0 has taken
// the inboxes away since. Nothing can then show what Shanghai has paid.
func TestBackupFromBeforeGoingBack(t *testing.T) {
	t.Parallel()
	restoretest.With(t, true, true, func(w *restoretest.LostRegion) {
		loseShanghaisPayment(w)
		setProtocols(w.ThreeRegions, federation.ProtocolWallet)
		wantRetryToWait(w)
	})
}

// TestScanCountsParcelsOfAnExpiredKey: Shanghai's signing key expires between its payment and the recovery.
func TestScanCountsParcelsOfAnExpiredKey(t *testing.T) {
	t.Parallel()
	restoretest.With(t, false, true, func(w *restoretest.LostRegion) {
		for _, m := range w.Data.Members {
			if m.Code == shanghai {
				m.Keys[0].NotAfter = time.Now().UTC().Add(time.Minute).Truncate(time.Second)
			}
		}
		w.Must(w.UpdateDirectory(w.T.Context()))
		loseShanghaisPayment(w)
		passTime(time.Minute)
		wantRetryToWait(w)
	})
}

// TestOldClusterFindsItsSuccessorInTheBacklog: the old cluster was cut off during the recovery. When it
// returns, the responses that announce its successor are old records behind other old records.
func TestOldClusterFindsItsSuccessorInTheBacklog(t *testing.T) {
	t.Parallel()
	restoretest.With(t, false, true, func(w *restoretest.LostRegion) {
		w.TakeBackup()
		w.Regions[beijing].Group.SetLeader(-1)
		w.PayVisit(shanghai, w.Child) // both peers now probe Beijing
		w.PayVisit(fuzhou, w.Child)
		passTime(time.Minute)
		w.RecoverFully()
		passTime(time.Minute)
		w.Must(w.Restore(w.T.Context(), beijing, w.Backup)) // the old cluster's state, not marked as restored
		passTime(10 * time.Second)
		if w.Regions[beijing].Ledger.InForce().History.Superseded == nil {
			w.T.Error("the old cluster keeps running")
		}
	})
}

// TestIgnoredPeerEndsTheScans: once operators have ignored the peer that a scan could not account for, a
// new leader does not read the inbox from the backup again, which would delay every peer.
func TestIgnoredPeerEndsTheScans(t *testing.T) {
	t.Parallel()
	restoretest.With(t, false, true, func(w *restoretest.LostRegion) {
		loseShanghaisPayment(w)
		forged := recordsFrom(w.Federation, shanghai, beijing)[0].Value
		w.Bus.Inject(federation.Inbox(beijing), append(forged[:len(forged)-1:len(forged)-1], ^forged[len(forged)-1]))
		for range 40 {
			w.Bus.Inject(federation.Inbox(beijing), []byte("junk"))
		}
		wantRetryToWait(w)
		w.Put(beijing, &ledger.IgnorePeer{Generation: 1, Peer: shanghai})
		before := inboxCount(w.T, w.Regions[beijing], "malformed")
		w.Regions[beijing].Group.SetLeader(-1)
		passTime(time.Second)
		w.Regions[beijing].Group.SetLeader(0)
		passTime(5 * time.Second)
		if n := inboxCount(w.T, w.Regions[beijing], "malformed") - before; n >= 40 {
			w.T.Errorf("%d old records were read again", n)
		}
	})
}

// TestFloodInAScanDelaysNobody: a member has flooded the inbox under its own tag since the backup. The
// reader does not wait for its queue, so the other peers are heard and compared.
func TestFloodInAScanDelaysNobody(t *testing.T) {
	withInboxes(t, regiontest.Config{Absent: []federation.Region{tianjin}}, func(three *restoretest.ThreeRegions) {
		w := &restoretest.LostRegion{ThreeRegions: three}
		w.TakeBackup()
		secret := secretFor(three.T, w.Federation, tianjin)
		parcel, err := w.PackParcel(tianjin, federation.Content{To: beijing, Epoch: 1})
		w.Must(err)
		r, err := federation.ReadInboxRecord(federation.TagRecord(nil, nil, parcel))
		w.Must(err)
		id := bytes.Index(parcel, r.Header.ParcelID[:])
		for i := range 8000 {
			parcel[id], parcel[id+1] = byte(i), byte(i>>8)
			w.Bus.Inject(federation.Inbox(beijing), federation.TagRecord(w.Root.MAC, secret, parcel))
		}
		w.RestoreBeijing()
		w.Put(beijing, &ledger.BeginRecovery{Generation: 1, Epoch: w.Regions[beijing].Exchange.NewEpoch()})
		passTime(15 * time.Second)
		if w.Regions[beijing].Ledger.InForce().History.IsPending(shanghai) {
			w.T.Error("Shanghai has not been read")
		}
	})
}
