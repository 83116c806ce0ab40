package backup_test

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"os"
	"slices"
	"testing"

	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/fsm/ledger"
)

// TestKeptArchiveCanBeFetchedInTheEarlierFormat: the region was restored into the earlier format, and the
// encrypted copy of an archive is corrupted. A node deletes its own file after KeepArchive.
func TestKeptArchiveCanBeFetchedInTheEarlierFormat(t *testing.T) {
	withSite(t, func(s *site) {
		k, ctx := s.useKeys().upgrade(), s.t.Context()
		name, source := archive.KindEvidence+"/"+archive.EvidenceName(1), s.t.TempDir()+"/archive"
		s.Hash = func(parts ...[]byte) [sha256.Size]byte { return sha256.Sum256(slices.Concat(parts...)) }
		var text []byte
		var sum [sha256.Size]byte
		for _, line := range []string{`{"kind":"head"}`, `{"kind":"end"}`} {
			sum = s.Hash(sum[:], []byte(line))
			text = fmt.Appendf(text, "%x %s\n", sum, line)
		}
		digest := hex.EncodeToString(sum[:])
		must(s.t, os.WriteFile(source, text, 0o600), s.KeepArchive(ctx, generation(0), name, digest, source))
		s.flipBit(s.glob("encrypted/archives/*/*")[0])
		k.inForce.Load().Format = ledger.FormatBills
		restored := s.reopen(s.dir, k.of(k.ring))
		if restored.KeepArchive(ctx, generation(1), name, digest, source) != nil {
			return // The node keeps its file.
		}
		discard := func(write func(io.Writer) error) error { return write(io.Discard) }
		if err := restored.FetchArchive(ctx, name, discard); err != nil {
			s.t.Errorf("the archive counts as kept, but cannot be fetched: %v", err)
		}
	})
}
