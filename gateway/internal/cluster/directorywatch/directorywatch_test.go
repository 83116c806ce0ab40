package directorywatch_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/cluster/directorywatch"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/serving/api"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestTopicAndFile: a new version comes into force everywhere by the topic, and by a file where there is no
// topic; each source is told in the audit log.
func TestTopicAndFile(t *testing.T) {
	t.Parallel()
	withWatches(t, nil, func(t *testing.T, w *fixture) {
		w.post(federation.DirectoryKey(1), w.Directory.Signed())
		second := w.next(w.Directory, nil)
		w.post(federation.DirectoryKey(2), second)
		passTime(time.Second)
		w.wantVersion(2, w.bj, w.sh, w.fz)
		third := w.next(inForce(w.bj), nil)
		w.files[fuzhou].Store(&third)
		passTime(2 * time.Second)
		w.wantVersion(3, w.fz)
		w.wantVersion(2, w.bj, w.sh)
		if countAudits(w.bj, "directory_in_force", "version=2", "source=topic") != 1 ||
			countAudits(w.fz, "directory_in_force", "version=3", "source=file") != 1 {
			t.Errorf("%v\n%v", w.bj.Audits.List(), w.fz.Audits.List())
		}
		if got := sumMetric(t, w.fz, "gongji_directory_version"); got != 3 {
			t.Errorf("the gauge shows version %v", got)
		}
	})
}

// TestHistoryIsNoRefusal: a new leader reads the whole topic; versions that are over are history, until one comes
// again behind a newer one.
func TestHistoryIsNoRefusal(t *testing.T) {
	t.Parallel()
	withWatches(t, nil, func(t *testing.T, w *fixture) {
		w.boards[fuzhou].cut.Store(true)
		w.post(federation.DirectoryKey(1), w.Directory.Signed())
		var versions [][]byte
		last := w.Directory
		for range 3 {
			signed := w.next(last, nil)
			w.post(federation.DirectoryKey(last.Version()+1), signed)
			versions = append(versions, signed)
			passTime(time.Second)
			last = inForce(w.bj)
		}
		w.Bus.Compact()
		w.files[fuzhou].Store(&versions[2])
		passTime(3 * time.Second)
		w.boards[fuzhou].cut.Store(false)
		passTime(5 * time.Second)
		w.wantVersion(4, w.bj, w.sh, w.fz)
		if n := countAudits(w.fz, "directory_refused"); n != 0 {
			t.Errorf("history is refused: %v", w.fz.Audits.List())
		}
		w.post(federation.DirectoryKey(2), versions[0])
		passTime(time.Second)
		if countAudits(w.fz, "directory_refused", "directory_older", "version=2") != 1 {
			t.Errorf("a replay is not told: %v", w.fz.Audits.List())
		}
	})
}

// TestRefused: what must not come into force does not, by either way; it is counted, and audited once however
// often it comes.
func TestRefused(t *testing.T) {
	t.Parallel()
	for why, offer := range map[federation.Refusal]func(w *fixture) []byte{
		federation.RefusedDirUnsigned: func(w *fixture) []byte { return w.next(inForce(w.bj), nil, w.fz.Sealer.Sign) },
		federation.RefusedMalformed:   func(*fixture) []byte { return []byte("no directory") },
		federation.RefusedDirExpired: func(w *fixture) []byte {
			return w.next(inForce(w.bj), func(d *federation.DirectoryData) {
				d.Issued, d.Expires = time.Now().AddDate(0, 0, -2), time.Now().AddDate(0, 0, -1)
			})
		},
		federation.RefusedDirForked: func(w *fixture) []byte {
			return w.next(inForce(w.bj), func(d *federation.DirectoryData) { d.Previous = strings.Repeat("00", 32) })
		},
		federation.RefusedDirOlder: func(w *fixture) []byte { return w.Directory.Signed() },
	} {
		t.Run(string(why), func(t *testing.T) {
			t.Parallel()
			withWatches(t, nil, func(t *testing.T, w *fixture) {
				w.post(federation.DirectoryKey(2), w.next(w.Directory, nil))
				passTime(2 * time.Second)
				bad := offer(w)
				for range 3 {
					w.post("any", bad)
				}
				w.files[fuzhou].Store(&bad)
				passTime(5 * time.Second)
				w.wantVersion(2, w.bj, w.sh, w.fz)
				if n := countAudits(w.bj, "directory_refused", string(why), "topic"); n != 1 {
					t.Errorf("audited %d times: %v", n, w.bj.Audits.List())
				}
				if n := countAudits(w.fz, "directory_refused", string(why)); n != 1 {
					t.Errorf("audited %d times: %v", n, w.fz.Audits.List())
				}
				if n := sumMetric(t, w.bj, "gongji_directories_refused_total", "topic", string(why)); n != 3 {
					t.Errorf("counted %v", n)
				}
				w.post(federation.DirectoryKey(3), w.next(inForce(w.bj), nil))
				passTime(2 * time.Second)
				w.wantVersion(3, w.bj, w.sh) // and the next good one does
			})
		})
	}
}

// TestForkOfTheSameVersion: two directories of one version, both signed by the root: the first one stays.
func TestForkOfTheSameVersion(t *testing.T) {
	t.Parallel()
	withWatches(t, nil, func(t *testing.T, w *fixture) {
		w.post(federation.DirectoryKey(2), w.next(w.Directory, nil))
		passTime(time.Second)
		first := inForce(w.bj).Digest()
		w.post(federation.DirectoryKey(2), w.next(w.Directory, func(d *federation.DirectoryData) { d.Pairs = d.Pairs[1:] }))
		passTime(time.Second)
		if inForce(w.bj).Digest() != first || countAudits(w.bj, "directory_refused", "directory_forked") != 1 {
			t.Errorf("%v", w.bj.Audits.List())
		}
	})
}

// TestFloodHidesNothing: whoever operates the broker fills the topic with junk, before and behind a good
// version, under its own key too: the good one comes into force, and what is remembered stays bounded.
func TestFloodHidesNothing(t *testing.T) {
	t.Parallel()
	withWatches(t, nil, func(t *testing.T, w *fixture) {
		junk := func(n int) {
			for i := range n {
				key := federation.DirectoryKey(uint64(i % 7))
				w.post(key, fmt.Appendf(nil, `{"directory":"AAAA","signatures":[{"key_id":"k%d","signature":"AA=="}]}`, i))
			}
		}
		junk(1500)
		w.post(federation.DirectoryKey(2), w.next(w.Directory, nil))
		junk(100)
		passTime(time.Minute)
		w.wantVersion(2, w.bj, w.sh, w.fz)
		if n, most := w.watches[beijing].RefusalCount(); n > most {
			t.Errorf("%d refused contents are remembered, %d may be", n, most)
		}
	})
}

// TestAges: the last 60 and 14 days and the expiry are reported once each. The warning depends only on the
// time that is left, although each of these versions was just issued.
func TestAges(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	withWatches(t, nil, func(t *testing.T, w *fixture) {
		for i, c := range []struct {
			left  time.Duration
			stage directorywatch.Stage
			words string
			used  float64
		}{
			{61 * day, directorywatch.StageFresh, "", 0.66},
			{60 * day, directorywatch.StageHalf, "剩余 59 天", 0.66},
			{14 * day, directorywatch.StageLate, "剩余 13 天", 0.92},
			{0, directorywatch.StageExpired, "过期", 1},
			{180 * day, directorywatch.StageFresh, "", 0},
		} {
			w.post(federation.DirectoryKey(uint64(i+2)), w.next(inForce(w.bj), func(d *federation.DirectoryData) {
				d.Issued, d.Expires = time.Now(), time.Now().Add(c.left+10*time.Second)
			}))
			passTime(2 * time.Minute)
			reasons, warned := w.bj.Service.Ready()
			told := strings.Join(warned, "")
			if len(reasons) != 0 || !strings.Contains(told, c.words) || (c.words == "") != (told == "") {
				t.Errorf("with %s left: %v, %v", c.left, reasons, warned)
			}
			if n := countAudits(w.bj, "directory_ages", "stage="+string(c.stage)); c.stage != "" && n != 1 {
				t.Errorf("with %s left: told %d times: %v", c.left, n, w.bj.Audits.List())
			}
			used, left := sumMetric(t, w.bj, "gongji_directory_used_ratio"), sumMetric(t, w.bj, "gongji_directory_seconds_left")
			if used < c.used || used > c.used+0.01 || (left < 0) != (c.left == 0) {
				t.Errorf("with %s left, the metrics are %v and %v", c.left, used, left)
			}
		}
	})
}

// TestExpiredStopsNewHoldsOnly: once the directory has expired, no new hold begins between regions,
// nor a grant that holds its limit at once; and nothing else stops. What is held is captured, released, asked for
// and refunded, at the payer's home and the visit region; grants are made and statements told.
func TestExpiredStopsNewHoldsOnly(t *testing.T) {
	t.Parallel()
	short := func(d *federation.DirectoryData) { d.Issued, d.Expires = time.Now(), time.Now().Add(5*time.Minute) }
	withWatches(t, short, func(t *testing.T, w *fixture) {
		mother := w.addFamily()
		early := w.payAndHold(mother, "10.00")
		w.confirmPayment(early)
		passTime(time.Until(inForce(w.bj).Expires().Add(-time.Minute)))
		taken, given, late := w.payAndHold(mother, "20.00"), w.payAndHold(mother, "30.00"), w.payAndHold(mother, "40.00")
		child, atHome := w.payWithinRegion()
		passTime(2 * time.Minute)
		_, err := w.payVisit(mother, "50.00")
		w.wantExpired("a payment across regions", err)
		other := regiontest.NewEmployee("110000", "王五", 3, 1000)
		if err := w.bj.OpenAccounts(t.Context(), other); err != nil {
			t.Fatal(err)
		}
		w.checkGrantsAndStatement(other, mother)
		w.wantHoldsWithinRegion(other, child)
		var p client.Payment
		p, _, err = w.bj.Service.Confirm(t.Context(), regiontest.RequestKey("c-at-home"), atHome, nil, 5*time.Second)
		if err != nil || p.Status != "captured" {
			t.Errorf("within a region: %+v, %v", p, err)
		}
		w.confirmPayment(taken)
		if _, _, err := w.sh.Service.Cancel(t.Context(), regiontest.RequestKey("cancel"), given.PaymentID); err != nil {
			t.Error(err)
		}
		passTime(time.Second)
		p, err = w.sh.Service.Payment(t.Context(), given.PaymentID)
		if err != nil || p.Status != "released" {
			t.Errorf("released: %+v, %v", p, err)
		}
		w.refundPayment(early)
		passTime(15 * time.Minute) // the third one is nobody's: it expires, by an enquiry or the origin's own clock
		if p, err = w.sh.Service.Payment(t.Context(), late.PaymentID); err != nil || p.Status != "expired" {
			t.Errorf("late: %+v, %v", p, err)
		}
		w.wantMoney("998.00", "5.00") // 1000.00 and the other two payers' 10.00 each, less 20.00 and 2.00; the wallet
	})
}

// checkGrantsAndStatement checks that grants and statements go on when the directory has expired, but for a grant that
// holds its limit at once.
func (w *fixture) checkGrantsAndStatement(payer, mother regiontest.Person) {
	w.t.Helper()
	ctx := w.t.Context()
	_, err := w.bj.MakeGrant(ctx, payer, mother, func(f *client.GrantRequest) {
		f.Funding, f.Limit = client.FundingVirtualLimit, "5.00"
	})
	w.wantExpired("a limit across regions", err)
	if _, err = w.bj.MakeGrant(ctx, payer, mother); err != nil {
		w.t.Errorf("a grant across regions: %v", err)
	}
	today := date.Of(time.Now()).String()
	told, err := w.fz.Service.Statement(ctx, client.StatementRequest{
		Person: mother.Person, Role: "beneficiary", From: today, To: today, Limit: 10,
	})
	if err != nil || len(told.Entries) == 0 {
		w.t.Errorf("the beneficiary's statement over regions: %+v, %v", told, err)
	}
}

// payWithinRegion has a family of one region hold 2.00 there, and returns the child and the payment.
func (w *fixture) payWithinRegion() (regiontest.Person, string) {
	w.t.Helper()
	ctx := w.t.Context()
	payer, child := regiontest.NewEmployee("110000", "孙七", 5, 1000), regiontest.NewResident("110000", "赵六", 4)
	if err := errors.Join(w.bj.OpenAccounts(ctx, payer), w.bj.OpenAccounts(ctx, child)); err != nil {
		w.t.Fatal(err)
	}
	if _, err := w.bj.MakeGrant(ctx, payer, child); err != nil {
		w.t.Fatal(err)
	}
	p, err := w.bj.MakePayment(ctx, child, "at-home", "2.00")
	if err != nil || p.Status != "held" {
		w.t.Fatalf("within a region: %+v, %v", p, err)
	}
	return child, p.PaymentID
}

// wantHoldsWithinRegion: within the region, wallets and payments continue, and the node says until when.
func (w *fixture) wantHoldsWithinRegion(payer, child regiontest.Person) {
	w.t.Helper()
	ctx := w.t.Context()
	_, err := w.bj.MakeGrant(ctx, payer, child, func(f *client.GrantRequest) {
		f.Funding, f.Limit = client.FundingVirtualLimit, "5.00"
	})
	if err != nil {
		w.t.Errorf("a limit at home: %v", err)
	}
	if p, err := w.bj.MakePayment(ctx, child, "at-home-late", "3.00"); err != nil || p.Status != "held" {
		w.t.Errorf("a payment at home: %+v, %v", p, err)
	}
	if _, warned := w.bj.Service.Ready(); !strings.Contains(fmt.Sprint(warned), "inside the region stop at") {
		w.t.Errorf("the warnings are %q", warned)
	}
}

// TestEndedKeyIsNamed: a region whose key has expired says so, and does not blame its core system. Its own
// payers still pay.
func TestEndedKeyIsNamed(t *testing.T) {
	t.Parallel()
	withWatches(t, nil, func(t *testing.T, w *fixture) {
		ctx, mother := t.Context(), w.addFamily()
		far, near := regiontest.NewEmployee("110000", "王五", 3, 1000), regiontest.NewEmployee("310000", "孙七", 5, 1000)
		child := regiontest.NewResident("310000", "赵六", 4)
		err := errors.Join(w.bj.OpenAccounts(ctx, far), w.sh.OpenAccounts(ctx, near, child))
		if _, failed := w.bj.MakeGrant(ctx, far, child); errors.Join(err, failed) != nil {
			t.Fatal(err, failed)
		}
		var id string
		w.post(federation.DirectoryKey(2), w.next(w.Directory, func(d *federation.DirectoryData) {
			d.Members = slices.Clone(d.Members)
			m := &d.Members[slices.IndexFunc(d.Members, func(m federation.Member) bool { return m.Code == shanghai })]
			m.Keys = slices.Clone(m.Keys)
			k := &m.Keys[slices.IndexFunc(m.Keys, func(k federation.Key) bool { return k.Use == federation.UseSign })]
			id, k.NotAfter = k.ID, time.Now().Add(time.Minute)
		}))
		passTime(2 * time.Minute)
		_, err = w.payVisit(mother, "10.00")
		e, ok := errors.AsType[*api.Error](err)
		if !ok || e.Code != code.RegionUnreachable || !strings.Contains(e.Detail, id) {
			t.Errorf("a patient of another region: %v", err)
		}
		p, err := w.sh.MakePayment(ctx, child, "far", "3.00")
		if err != nil || p.DeclineReason == nil || !strings.Contains(p.DeclineReason.Message, "key of the region") {
			t.Errorf("a payer of another region: %+v, %v", p, err)
		}
		if _, err = w.sh.MakeGrant(ctx, near, child); err != nil {
			t.Fatal(err)
		}
		if p, err = w.sh.MakePayment(ctx, child, "near", "3.00"); err != nil || p.Status != "held" {
			t.Errorf("a payer of this region: %+v, %v", p, err)
		}
	})
}

// wantExpired checks that something was refused because the directory has expired.
func (w *fixture) wantExpired(what string, err error) {
	w.t.Helper()
	var e *api.Error
	if !errors.As(err, &e) || e.Code != code.RegionUnreachable ||
		!strings.Contains(e.Detail, "directory has expired") || !strings.Contains(e.DetailZH, "目录已过期") {
		w.t.Errorf("%s: %v", what, err)
	}
}

// TestCutOffRegion: a region that cannot be told of a revocation learns it at its next contact; until
// then it takes no new hold once its own directory has expired.
func TestCutOffRegion(t *testing.T) {
	t.Parallel()
	short := func(d *federation.DirectoryData) { d.Issued, d.Expires = time.Now(), time.Now().Add(5*time.Minute) }
	withWatches(t, short, func(t *testing.T, w *fixture) {
		mother := w.addFamily()
		w.boards[beijing].cut.Store(true)
		w.post(federation.DirectoryKey(2), w.next(w.Directory, nil))
		passTime(2 * time.Second)
		w.wantVersion(2, w.sh, w.fz)
		w.wantVersion(1, w.bj)
		passTime(6 * time.Minute)
		if p, err := w.payVisit(mother, "10.00"); err != nil || p.Status != "declined" || p.Held != "0.00" {
			t.Errorf("a region whose directory has expired takes a hold: %+v, %v", p, err)
		}
		w.boards[beijing].cut.Store(false)
		passTime(5 * time.Second)
		w.wantVersion(2, w.bj)
		w.confirmPayment(w.payAndHold(mother, "20.00"))
	})
}

// TestRevocation: from the moment at which a region applies the directory, a revoked key moves no money
// there: what the visit region has signed with it is refused, and what it signs with its new key counts.
func TestRevocation(t *testing.T) {
	t.Parallel()
	withWatches(t, nil, func(t *testing.T, w *fixture) {
		mother := w.addFamily()
		held := w.payAndHold(mother, "10.00")
		w.boards[shanghai].cut.Store(true) // Shanghai goes on signing with the key that it does not know to be revoked
		w.post(federation.DirectoryKey(2), w.next(w.Directory, func(d *federation.DirectoryData) {
			revokeKeys(d, shanghai, federation.UseSign)
		}))
		passTime(time.Second)
		w.wantVersion(2, w.bj, w.fz)
		w.wantVersion(1, w.sh)
		p, _, err := w.sh.Service.Confirm(t.Context(), regiontest.RequestKey("c"), held.PaymentID, nil, 5*time.Second)
		if err != nil || p.Status != "capturing" {
			t.Errorf("%+v, %v", p, err)
		}
		w.wantMoney("1000.00", "10.00")
		if n := sumMetric(t, w.bj, "gongji_parcels_refused_total", "310000", "key_revoked"); n == 0 {
			t.Error("nothing was refused")
		}
		signed := w.next(inForce(w.bj), func(d *federation.DirectoryData) { w.addSigningKey(d, w.sh) })
		w.boards[shanghai].cut.Store(false)
		w.post(federation.DirectoryKey(3), signed)
		passTime(10 * time.Second)
		w.wantVersion(3, w.bj, w.sh, w.fz)
		if p, err = w.sh.Service.Payment(t.Context(), held.PaymentID); err != nil || p.Status != "captured" {
			t.Errorf("under the new key: %+v, %v", p, err)
		}
		w.wantMoney("990.00", "0.00")
	})
}
