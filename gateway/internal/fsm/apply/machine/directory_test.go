package machine_test

import (
	"encoding/hex"
	"slices"
	"testing"
	"time"

	"gongji/federation"
	"gongji/federation/federationtest"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/formats/wire"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/ledgertest"
)

// setSignKeys gives every region the signing keys a and b, and revokes some of shanghai's.
func setSignKeys(f *ledgertest.Federation, revoked ...string) {
	f.T.Helper()
	f.Directory(func(d *federation.DirectoryData) {
		for i := range d.Members {
			m := &d.Members[i]
			for _, id := range []string{"a", "b"} {
				m.Keys = append(m.Keys, federation.Key{
					ID: id, Use: federation.UseSign, Public: []byte(string(m.Code) + id),
					NotBefore: d.Issued, NotAfter: d.Expires, Revoked: m.Code == shanghai && slices.Contains(revoked, id),
				})
			}
		}
	})
}

// TestRevokedKeyInTheLog: a parcel that was received and checked before a revocation, and comes to its
// entry after it, moves no money and takes no message out of the outbox; the same messages under a good key count.
func TestRevokedKeyInTheLog(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		key  string
		held string
		why  federation.Refusal
	}{
		"good":         {"b", "30.00", ""},
		"revoked":      {"a", "0.00", federation.RefusedKeyRevoked},
		"unknown":      {"c", "0.00", federation.RefusedKeyUnknown},
		"of old logs":  {"", "30.00", ""},
		"good, before": {"a", "30.00", ""},
	} {
		f, p := ledgertest.Outbox(t)
		f.Tells(beijing, shanghai, &wirepb.Body{Kind: &wirepb.Body_Enquiry{Enquiry: &wirepb.Enquiry{HoldId: "h"}}}, nil)
		before, err := f.View(beijing).Link(shanghai)
		if err != nil {
			t.Fatal(err)
		}
		p.AckEpoch, p.AckNumber, p.AckChain = before.Out.Epoch, before.Out.Last, before.Out.Chain[:]
		setSignKeys(f)
		if name != "good, before" {
			setSignKeys(f, "a")
		}
		p.SignKey = c.key
		if held := f.Deliver(p); held != c.held {
			t.Errorf("%s: %s is held, not %s", name, held, c.held)
		}
		lost := f.Regions[beijing].Last.Untrusted
		after, err := f.View(beijing).Link(shanghai)
		if err != nil || (after.In.Applied == 3) != (c.why == "") || (after.Out.Acked == before.Out.Last) != (c.why == "") {
			t.Errorf("%s: applied %d, acked %d, %v", name, after.In.Applied, after.Out.Acked, err)
		}
		if (c.why == "") != (len(lost) == 0) || len(lost) > 0 && lost[0] != (ledger.UntrustedParcel{
			Peer: shanghai,
			Why:  c.why,
		}) {
			t.Errorf("%s: told of %v", name, lost)
		}
		p.SignKey = "b"
		if held := f.Deliver(p); held != "30.00" {
			t.Errorf("%s: then under a good key: %s", name, held)
		}
	}
}

// TestTicketOfRevokedKey: a ticket whose key was revoked after the leader had checked it opens no hold, neither
// at the payer's home nor for the visit region's own payers.
func TestTicketOfRevokedKey(t *testing.T) {
	t.Parallel()
	f := ledgertest.Family(t)
	fz, err := federationtest.NewSealer("fz")
	if err != nil {
		t.Fatal(err)
	}
	id, public := fz.SignKey()
	listed := func(revoked bool) func(d *federation.DirectoryData) {
		return func(d *federation.DirectoryData) {
			i := slices.IndexFunc(d.Members, func(m federation.Member) bool { return m.Code == fuzhou })
			d.Members[i].Keys = []federation.Key{{
				ID: id, Use: federation.UseSign, Public: public, NotBefore: d.Issued, NotAfter: d.Expires, Revoked: revoked,
			}}
		}
	}
	f.Directory(listed(false))
	proof, err := federation.SignSingle(f.Regions[fuzhou].Nodes[0].Machine.InForce().Directory, fz, fuzhou,
		federation.Content{
			To: shanghai, Epoch: 1, Time: f.Now, ParcelID: [16]byte{1},
			Messages: []federation.Message{{Class: federation.Answer, ID: [16]byte{2}, Body: []byte("ticket")}},
		})
	if err != nil {
		t.Fatal(err)
	}
	ticket := federation.EncodeProof(proof)
	asked := func(hold string) string {
		m := ledgertest.Request(f, hold).GetHoldRequest()
		m.Ticket = ticket
		f.Put(shanghai, beijing, wire.Encode(&wirepb.Body{Kind: &wirepb.Body_HoldRequest{HoldRequest: m}}), &f.Mother)
		p := f.Parcel(shanghai, beijing)
		p.Messages[len(p.Messages)-1].Ticket = "" // the leader had found it good
		return f.Deliver(p)
	}
	pays := func() code.Code {
		c := f.Bill(shanghai, f.Mother, "10.00")
		c.Ticket = ticket
		return f.Apply(shanghai, c).Code
	}
	one := asked("first")
	if code := pays(); one == "0.00" || code != "" {
		t.Errorf("the control: %s held, %q", one, code)
	}
	f.Directory(listed(true))
	if again := asked("second"); again != one {
		t.Errorf("%s is held after %s", again, one)
	}
	if errCode := pays(); errCode != code.RegionUnreachable {
		t.Errorf("a payment begins: %q", errCode)
	}
}

// TestDirectoryInTheLog: what a directory may follow is judged where it is applied, by the log's stamp.
func TestDirectoryInTheLog(t *testing.T) {
	t.Parallel()
	f := ledgertest.Family(t)
	in := f.Regions[beijing].Nodes[0].Machine.InForce().Directory
	digest := in.Digest()
	next := in.Data()
	next.Version, next.Previous = next.Version+1, hex.EncodeToString(digest[:])
	sign := func(change func(d *federation.DirectoryData)) *ledger.SetDirectory {
		d := next
		change(&d)
		signed, err := federation.SignDirectory(d, ledgertest.RootSigns)
		if err != nil {
			t.Fatal(err)
		}
		return &ledger.SetDirectory{Signed: signed}
	}
	out := f.Refuses(beijing, sign(func(d *federation.DirectoryData) {
		d.Previous = hex.EncodeToString(make([]byte, 32))
	}), code.Conflict)
	if out.Detail != "directory_forked" {
		t.Errorf("%+v", out)
	}
	out = f.Refuses(beijing, sign(func(d *federation.DirectoryData) {
		d.Version, d.Previous, d.Expires = in.Version(), in.Data().Previous, d.Expires.Add(time.Hour)
	}), code.Conflict)
	if out.Detail != "directory_forked" {
		t.Errorf("%+v", out)
	}
	out = f.Refuses(beijing, sign(func(d *federation.DirectoryData) {
		d.Expires = f.Now.Add(-time.Second)
	}), code.Expired)
	if out.Detail != "directory_expired" {
		t.Errorf("%+v", out)
	}
	f.Must(beijing, &ledger.SetDirectory{Signed: in.Signed()}) // the same again
	if got := f.Regions[beijing].Nodes[0].Machine.InForce().Directory; got != in {
		t.Errorf("version %d is in force", got.Version())
	}
	f.Must(beijing, sign(func(*federation.DirectoryData) {}))
	if got := f.Regions[beijing].Nodes[0].Machine.InForce().Directory; got.Version() != next.Version {
		t.Errorf("version %d is in force", got.Version())
	}
}
