package federation_test

import (
	"bytes"
	"fmt"
	"testing"

	"gongji/federation"
	"gongji/federation/federationtest"
)

// FuzzUnpack: no record makes Unpack panic; what passes is genuine, since nobody can forge here: so its messages
// packed again say the same.
func FuzzUnpack(f *testing.F) {
	w := newSetup(f)
	for _, n := range []int{0, 1, 4} {
		record := w.pack(f, w.testContent(shanghai, n))
		f.Add(record)
		f.Add(record[:len(record)/2])
	}
	f.Fuzz(func(t *testing.T, record []byte) {
		o, err := w.unpack(beijing, shanghai, record)
		if err != nil {
			if !isRefused(err) {
				t.Fatal(err)
			}
			return
		}
		if len(o.Messages) != int(o.Header.Count) || len(o.Leaves) != len(o.Messages) {
			t.Fatalf("%d messages, %d counted", len(o.Messages), o.Header.Count)
		}
	})
}

// FuzzContent: any header and content, signed and sealed by a member, open or are refused; what
// opens is the one form of what it says.
func FuzzContent(f *testing.F) {
	w := newSetup(f)
	for _, n := range []int{1, 4} {
		header, content := w.openRecord(f, w.pack(f, w.testContent(shanghai, n)))
		f.Add(header, content)
	}
	f.Fuzz(func(t *testing.T, header, content []byte) {
		if len(header) > 1<<16-1 || len(content) > federation.RecordMax {
			return
		}
		o, err := w.unpack(beijing, shanghai, w.forgeRecord(t, beijing, shanghai, header, content))
		if err != nil {
			if !isRefused(err) {
				t.Fatal(err)
			}
			return
		}
		c := federation.Content{
			To: o.Header.To, Epoch: o.Header.Epoch, Ack: o.Header.Ack, Time: o.Header.Time,
			ParcelID: o.Header.ParcelID, Protocol: o.Header.Protocol, Messages: o.Messages,
		}
		record, err := federation.Pack(w.dir, w.Sealers[beijing], beijing, c)
		if err != nil {
			return // a zero parcel id, or a time at which no key is valid
		}
		againHeader, againContent := w.openRecord(t, record)
		if !bytes.Equal(againHeader, header) || !bytes.Equal(againContent, content) {
			t.Fatalf("two forms:\n%x\n%x\n%x\n%x", header, againHeader, content, againContent)
		}
	})
}

// FuzzProof: what decodes encodes to the same bytes.
func FuzzProof(f *testing.F) {
	w := newSetup(f)
	o := w.openParcel(f, 7)
	for i := range o.Messages {
		f.Add(federation.EncodeProof(o.Proof(federationtest.Hash, i)))
	}
	f.Fuzz(func(t *testing.T, raw []byte) {
		p, err := federation.DecodeProof(raw)
		if err != nil {
			if !isRefused(err) {
				t.Fatal(err)
			}
			return
		}
		if !bytes.Equal(federation.EncodeProof(p), raw) {
			t.Fatalf("two forms of %+v", p)
		}
		if _, err := federation.VerifyProof(w.dir, w.Root, p); err != nil && !isRefused(err) {
			t.Fatal(err)
		}
	})
}

// FuzzDirectory: whatever body the root signs is refused, or has one form and look-ups that hold.
func FuzzDirectory(f *testing.F) {
	w := newSetup(f)
	f.Add(w.dir.Signed())
	f.Add([]byte(`{"directory":"e30=","signatures":[]}`))
	f.Fuzz(func(t *testing.T, signed []byte) {
		d, err := federation.LoadDirectory(federationtest.Hash, signed)
		if err != nil {
			if !isRefused(err) {
				t.Fatal(err)
			}
			return
		}
		again, err := federation.SignDirectory(d.Data())
		if err != nil {
			t.Fatal(err)
		}
		loaded, err := federation.LoadDirectory(federationtest.Hash, again)
		// Not the digests: they cover the signed bytes, and one text can be compressed in many ways.
		if err != nil || fmt.Sprint(loaded.Data()) != fmt.Sprint(d.Data()) {
			t.Fatalf("two forms: %v", err)
		}
		for _, m := range d.Members() {
			for _, k := range m.Keys {
				if got, ok := d.Key(m.Code, k.ID); !ok || got.ID != k.ID {
					t.Fatalf("key %s of %s is not found", k.ID, m.Code)
				}
			}
			d.ListWithoutInbox(m.Code)
		}
	})
}

// FuzzInboxRecord: no record makes the reader panic, and only an unchanged record has its sender's tag.
func FuzzInboxRecord(f *testing.F) {
	w := newSetup(f)
	mac := func(key []byte, parts ...[]byte) [federation.HashSize]byte {
		return w.Root.Hash(append([][]byte{key}, parts...)...)
	}
	secret := bytes.Repeat([]byte{7}, federation.SecretSize)
	parcel := w.pack(f, w.testContent(shanghai, 1))
	tagged := federation.TagRecord(mac, secret, parcel)
	for _, record := range [][]byte{
		tagged, tagged[:len(tagged)/2], parcel, federation.TagRecord(mac, nil, parcel),
		federation.TagRecord(mac, []byte("another secret"), parcel),
		append(bytes.Clone(tagged[:len(tagged)-1]), ^parcel[len(parcel)-1]),
	} {
		f.Add(record)
	}
	f.Fuzz(func(t *testing.T, record []byte) {
		r, err := federation.ReadInboxRecord(record)
		if err != nil && !isRefused(err) {
			t.Fatal(err)
		}
		if err != nil {
			return
		}
		// Each fuzzing process packs another parcel, so the expected tag is computed from the input.
		sum := mac(secret, record[federation.TagSize:])
		if has := r.HasTag(mac, secret); has != bytes.HasPrefix(record, sum[:federation.TagSize]) || r.HasTag(mac, nil) {
			t.Fatalf("HasTag is %v", has)
		}
	})
}
