package archive_test

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/simtest/regiontest"
)

// unzip returns the content of a compressed file, as zcat does.
func unzip(t *testing.T, data []byte) []byte {
	t.Helper()
	in, err := gzip.NewReader(bytes.NewReader(data))
	if err == nil {
		data, err = io.ReadAll(in)
	}
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func (r *archivingRegion) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// earlyArchivist makes an Archivist that drops evidence early, and keeps salts for an hour.
func (r *archivingRegion) earlyArchivist(
	region *regiontest.Region, node int, dir string, voters ...string,
) *archive.Archivist {
	d := r.depsOf(region.Nodes[node], dir)
	d.Region, d.Sealer, d.Keep, d.Early = region.Code, region.Sealer, time.Hour, true
	d.Members = func() []string { return voters }
	a, err := archive.NewEvidence(d, 1, nil)
	r.must(err)
	return a
}

func (r *archivingRegion) readEvidence(region *regiontest.Region, dir string, read func(*archive.Reader)) {
	r.t.Helper()
	r.must(region.ReadState(func(v ledger.View) error {
		reader, err := archive.Folder{Dir: dir, Hash: region.Sealer.Hash}.Open(v, time.Time{})
		r.must(err)
		read(reader)
		return reader.Close()
	}))
}

func (r *archivingRegion) listPayments() []string {
	var ids []string
	r.must(r.sh.ReadState(func(v ledger.View) error {
		return v.Payments(func(p *ledger.PaymentRecord) bool {
			ids = append(ids, p.ID)
			return true
		})
	}))
	return ids
}

// countEvidenceKeys counts the keys of evidence and of its index in Shanghai's state.
func (r *archivingRegion) countEvidenceKeys() int {
	n := 0
	r.must(r.sh.ReadState(func(v ledger.View) error {
		for _, letter := range []byte{
			state.KeyOut, state.KeyEvidence, state.KeyReceipt, state.KeySubject, state.KeySignedRequest,
		} {
			n += len(state.Keys(v.State, []byte{letter}, "", 1<<20))
		}
		return nil
	}))
	return n
}

// keptForEver is the last message that was sent, its index entry, and the counter of requests.
const keptForEver = 3

// TestEvidenceLeavesWhenAllHaveIt: evidence leaves the state as soon as every voter has its file, also when that
// takes several commands. The file is compressed, and it reads the same after it is decompressed.
func TestEvidenceLeavesWhenAllHaveIt(t *testing.T) {
	withArchives(t, func(r *archivingRegion) {
		for i := range r.all {
			r.all[i] = r.earlyArchivist(r.sh, i, r.dirs[i], "a", "b", "c")
		}
		for range 270 { // four records each, so more than one command deletes
			r.payBill()
		}
		<-time.After(keep)
		if r.updateNodes(r.all[:2]...); r.firstArchive().Dropping {
			r.t.Fatal("evidence left the state while a voter lacked its file")
		}
		ids := r.listPayments()
		describe := func() string {
			var out string
			r.readEvidence(r.sh, r.dirs[0], func(reader *archive.Reader) {
				messages, err := reader.Messages(ids[200], "")
				requests, failed := reader.SignedRequests(ids[200])
				r.must(errors.Join(err, failed))
				out = fmt.Sprint(len(messages), len(requests), reader.MissingArchives())
			})
			return out
		}
		inState := describe()
		r.updateAll()
		if left := r.countEvidenceKeys(); !r.firstArchive().Gone || left != keptForEver {
			r.t.Fatalf("%d keys are left: %+v", left, r.firstArchive())
		}
		compressed, data := describe(), r.readFile(0, archive.EvidenceName(1))
		content := unzip(r.t, data)
		r.t.Logf("%d bytes are compressed to %d", len(content), len(data))
		r.must(os.WriteFile(filepath.Join(r.dirs[0], archive.EvidenceName(1)), content, 0o600))
		if plain := describe(); inState != "2 1 []" || compressed != inState || plain != inState ||
			2*len(data) > len(content) {
			r.t.Errorf("state: %s, compressed: %s, plain: %s", inState, compressed, plain)
		}
		_, err := r.verifyFolder(r.dirs[0], nil)
		r.must(err)
		checkCopies(r.t, r.all[0], r.newEvidence(r.sh.Nodes[2], r.t.TempDir()))
	})
}

// TestSaltsOutlastTheirEvidence: an auditor gets the salts for as long as before, although no file has them.
func TestSaltsOutlastTheirEvidence(t *testing.T) {
	withArchives(t, func(r *archivingRegion) {
		bj := r.Regions[regiontest.Beijing]
		a := r.earlyArchivist(bj, 0, r.dirs[0], "a")
		r.payBill()
		<-time.After(keep)
		id := r.listPayments()[0]
		readSalt := func() [federation.SaltSize]byte {
			var salt [federation.SaltSize]byte
			r.readEvidence(bj, r.dirs[0], func(reader *archive.Reader) {
				messages, err := reader.Messages(id, "")
				r.must(err)
				salt = messages[0].Evidence.Parcel.Messages[messages[0].Index].PersonsSalt
			})
			return salt
		}
		salt, none := readSalt(), [federation.SaltSize]byte{}
		r.updateNodes(a)
		r.must(bj.ReadState(func(v ledger.View) error {
			last, err := v.LastDroppedArchive()
			if last != 1 {
				r.t.Errorf("archive %d has left the state", last)
			}
			return err
		}))
		if salt == none || readSalt() != salt {
			r.t.Errorf("the salt was %x, and is %x", salt, readSalt())
		}
		a.Keep = keep // Deps are copied, so a new Archivist is needed
		later, err := archive.NewEvidence(a.Deps, 1, nil)
		r.must(err)
		<-time.After(2 * keep)
		if r.updateNodes(later); readSalt() != none {
			r.t.Error("the salt was not deleted")
		}
	})
}

// listLink pages through the messages with Beijing after a number, as a recovery does.
func (r *archivingRegion) listLink(sent bool, after uint64) ([]uint64, error) {
	var numbers []uint64
	var err error
	for before := -1; before != len(numbers) && err == nil; {
		before = len(numbers)
		place := ledger.MessagePlace{Peer: regiontest.Beijing, Epoch: 1, Number: after}
		add := func(number uint64) bool {
			numbers, after = append(numbers, number), number
			return true
		}
		r.readEvidence(r.sh, r.dirs[0], func(reader *archive.Reader) {
			if sent {
				err = reader.SentAfter(place, func(_, n uint64, _ *ledger.OutMessage) bool { return add(n) })
			} else {
				err = reader.ReceivedAfter(place, func(e *ledger.Evidence, i int) bool {
					return add(e.Parcel.Messages[i].Number)
				})
			}
		})
	}
	return numbers, err
}
