package archive

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/audit/archive/table"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/record"
)

// TestBackupDistinguishesSeals: a restored region can seal the same payments again under the same number. Its
// nodes reject the earlier file, so that file must not count as a copy in a backup or before offloading.
func TestBackupDistinguishesSeals(t *testing.T) {
	t.Parallel()
	hash := func(parts ...[]byte) hashSum { return sha256.Sum256(bytes.Join(parts, nil)) }
	page := &ledger.BundlePage{Bundles: []ledger.Bundle{{Rows: []ledger.Row{{Key: []byte("k"), Value: []byte("v")}}}}}
	root := page.Root(hash)
	identify := func(year int) Identity {
		a := &ledger.PaymentArchive{
			No: 1, Pages: 1, Bundles: 1, Root: federation.Root(hash, []hashSum{root}), KeyID: "k1",
			Time: time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC),
		}
		var file bytes.Buffer
		w := table.NewWriter(&file)
		w.AddRow(pageKey(rowPage, 0), record.Encode(page))
		w.AddRow(pageKey(rowRoot, 0), root[:])
		header, err := json.Marshal(newPaymentSeal("110000", a))
		err = errors.Join(err, w.Finish(header))
		found, wrong := Identify(KindPayments+"/"+PaymentsName(1), &file, hash)
		if err != nil || wrong != nil {
			t.Fatal(err, wrong)
		}
		if want := IdentifyPayments(a); found.Digest != want {
			t.Errorf("the file counts as %s, but the state asks for %s", found.Digest, want)
		}
		return found
	}
	if before, after := identify(2030), identify(2031); before == after {
		t.Errorf("both files count as %v", before)
	}
}
