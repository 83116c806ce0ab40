package archive_test

import (
	"bytes"
	"encoding/binary"
	"slices"
	"testing"
	"time"

	"gongji/consensus"
	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/record"
)

// laterArchives is a state in which 5,000 further archives have been written and dropped.
type laterArchives struct{ consensus.Reader }

func (l laterArchives) Scan(lo, hi []byte, visit func(key, value []byte) bool) {
	l.Reader.Scan(lo, hi, visit)
	prefix := []byte{state.KeyArchive, 'a'}
	for no := uint64(1000); no < 6000 && bytes.HasPrefix(lo, prefix); no++ {
		visit(binary.BigEndian.AppendUint64(prefix, no), record.Encode(&ledger.ArchiveRecord{
			No: no, Cut: time.Now(), Gone: true,
		}))
	}
}

// TestEvidenceIsFoundBehindManyArchives: the oldest archives are searched, and the list of missing ones stays
// short enough for a bundle.
func TestEvidenceIsFoundBehindManyArchives(t *testing.T) {
	withArchives(t, func(r *archivingRegion) {
		for range 3 {
			r.passDay()
		}
		err := r.sh.ReadState(func(v ledger.View) error {
			var first string
			err := v.Payments(func(p *ledger.PaymentRecord) bool {
				first = p.ID
				return false
			})
			if inState, failed := v.SignedRequests(first); err != nil || failed != nil || len(inState) > 0 {
				t.Errorf("the state still has %d requests: %v, %v", len(inState), err, failed)
			}
			v.State = laterArchives{v.State}
			reader, err := archive.Folder{Dir: r.dirs[0], Hash: r.sh.Sealer.Hash}.Open(v, time.Time{})
			if err != nil {
				return err
			}
			requests, err := reader.SignedRequests(first)
			missing := reader.MissingArchives()
			if err != nil || len(requests) != 1 || len(missing) > 1001 || !slices.Contains(missing, "…") {
				t.Errorf("%d requests, %d missing archives, %v", len(requests), len(missing), err)
			}
			return reader.Close()
		})
		if err != nil {
			t.Error(err)
		}
	})
}
