package ledger_test

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"gongji/adapters/adaptertest"
	"gongji/adapters/embedded"
	"gongji/consensus"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/apply/machine"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/simtest/ledgertest"
)

// writeList lists the writes of a command in their order, which is what replicas compare.
type writeList struct {
	consensus.Txn

	written []byte
}

// Get returns a copy, because a node's value is valid for the whole command and adaptertest's only until a write.
func (w *writeList) Get(key []byte) ([]byte, bool) {
	value, ok := w.Txn.Get(key)
	return bytes.Clone(value), ok
}

func (w *writeList) Set(key, value []byte) {
	w.written = fmt.Appendf(w.written, "%x=%x\n", key, value)
	w.Txn.Set(key, value)
}

func (w *writeList) Delete(key []byte) {
	w.written = fmt.Appendf(w.written, "%x\n", key)
	w.Txn.Delete(key)
}

// TestEffectsOfRelease: at the effects version of a release, each command writes exactly the bytes that
// the release wrote for it, and no other kind may be proposed. .ci/releases/record made the files with the releases'
// own ledgers. Each state is then upgraded to the keys of format 9, and must give the same answers.
func TestEffectsOfRelease(t *testing.T) {
	t.Parallel()
	for release, format := range map[string]int{
		"66d7219": ledger.FormatFirst, "a184ac6": ledger.FormatCovers, "3f32f0cd": ledger.FormatHistory,
		"3f32f0cd-recovery": ledger.FormatHistory, "3dad299d": ledger.FormatUpkeep,
		"3dad299d-recovery": ledger.FormatUpkeep, "3dad299d-clearing": ledger.FormatUpkeep,
		"3dad299d-operators": ledger.FormatUpkeep, "098f75e6": ledger.FormatCorrections,
		"098f75e6-exchange": ledger.FormatCorrections, "098f75e6-recovery": ledger.FormatCorrections,
		"098f75e6-clearing": ledger.FormatCorrections, "098f75e6-operators": ledger.FormatCorrections,
		"342a1137": ledger.FormatBills, "342a1137-bills": ledger.FormatBills, "342a1137-repair": ledger.FormatBills,
	} {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			released := repeatCommands(t, "testdata/effects-"+release+".txt.gz")
			released[ledger.EncodeCommand(&ledger.Upgrade{})[1]] = true // package upgrade asks the members before it
			for kind := range byte(255) {
				command := []byte{1, kind}
				for _, c := range [][]byte{command, ledger.EncodeCommand(&access.OperatorCommand{Command: command})} {
					if needs, err := ledger.FindFormat(c); err == nil && released[kind] != (needs <= format) {
						t.Errorf("kind %d: known to the release: %t, but it asks for format %d", kind, released[kind], needs)
					}
				}
			}
		})
	}
}

// repeatCommands applies the commands of a recording, compares their writes, and returns the release's kinds.
func repeatCommands(t *testing.T, path string) map[byte]bool {
	t.Helper()
	packed, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	text, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		t.Fatal(err)
	}
	var r ledgertest.Replica
	var sum federation.Hash
	var last time.Time
	released := map[byte]bool{}
	lines := bufio.NewScanner(text)
	lines.Buffer(nil, 4*consensus.CommandMax)
	for number := uint64(1); lines.Scan(); number++ {
		switch words := strings.Fields(lines.Text()); words[0] {
		case "kinds":
			for _, word := range words[1:] {
				kind, _ := strconv.ParseUint(word, 10, 8) // a wrong word shows as a kind that the release lacks
				released[byte(kind)] = true
			}
		case "region":
			if r.Machine != nil {
				convertReplica(t, r, sum, last)
			}
			if sum = ledgertest.Hash; fmt.Sprintf("%.4x", ledgertest.Hash()) != words[3] {
				sum = emm.New().Sum
			}
			r = newEmptyReplica(t, federation.Region(words[1]), words[2] == "true", sum)
		default:
			released[repeatCommand(t, r, number, words)] = true
			stamp, _ := strconv.ParseInt(words[0], 10, 64) // repeatCommand has checked it
			last = time.UnixMicro(stamp).UTC()
		}
	}
	if err = lines.Err(); err != nil {
		t.Fatal(err)
	}
	convertReplica(t, r, sum, last)
	return released
}

// repeatCommand applies the command of one line, and returns its kind.
func repeatCommand(t *testing.T, r ledgertest.Replica, number uint64, words []string) byte {
	t.Helper()
	stamp, stampErr := strconv.ParseInt(words[0], 10, 64)
	data, dataErr := hex.DecodeString(words[1])
	txn := &writeList{Txn: r.Txn}
	_, err := r.Machine.Apply(txn, consensus.Command{Index: number, Stamp: time.UnixMicro(stamp).UTC(), Data: data})
	r.Machine.Applied(number)
	if err = errors.Join(err, stampErr, dataErr); err != nil ||
		fmt.Sprintf("%.4x", sha256.Sum256(txn.written)) != words[2] {
		c, _ := ledger.DecodeCommand(data)
		t.Fatalf("line %d: %T writes other bytes than the release, or in another order (error: %v). Make the change only "+
			"if x.Format is at least a format that no release has. It wrote:\n%s", number, c, err, txn.written)
	}
	return data[1]
}

func newEmptyReplica(t *testing.T, self federation.Region, hasBook bool, sum federation.Hash) ledgertest.Replica {
	t.Helper()
	cfg := ledger.Config{Self: self, Hash: sum}
	if hasBook {
		cfg.Book = embedded.New(state.KeyBook)
	}
	l, err := machine.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	r := ledgertest.Replica{Machine: l, Txn: adaptertest.NewTxn()}
	if err := l.Reset(r.Txn); err != nil {
		t.Fatal(err)
	}
	return r
}

// TestNewFieldWaits: a region keeps a field that release 0.1.0 does not see only after its own Upgrade, though a peer
// or a newer leader sends it before.
func TestNewFieldWaits(t *testing.T) {
	t.Parallel()
	f := ledgertest.WithCore(ledgertest.AtFormat(t, ledger.FormatFirst))
	for upgraded := range 3 { // none, the payer's home, all
		p, l := f.Asks("10.00")
		f.Answers(l, hold.CallPerson, ledgertest.Facts(20000, 0))
		f.Answers(l, hold.CallHold, func(r *ledger.CoreResult) { r.Amount, r.Unsecured = 1000, true })
		home, origin := f.Hold(l).Unsecured, f.Payment(p.ID).Legs[0].Unsecured
		if home != (upgraded > 0) || origin != (upgraded > 1) {
			t.Errorf("step %d: home %t, origin %t", upgraded, home, origin)
		}
		for _, code := range f.Order {
			if code == beijing || upgraded > 0 {
				f.Must(code, &ledger.Upgrade{Format: ledger.FormatNewest})
			}
		}
	}
}

// convertReplica upgrades the state that a release has left at a time, and requires the same answers after each page.
func convertReplica(t *testing.T, r ledgertest.Replica, sum federation.Hash, at time.Time) {
	t.Helper()
	c := consensus.Command{Index: math.MaxUint32, Stamp: at}
	upgrade := func(format int, afterPage func()) {
		c.Data = ledger.EncodeCommand(&ledger.Upgrade{Format: format})
		for done := false; !done; afterPage() {
			result, err := r.Machine.Apply(r.Txn, c)
			out, unread := state.DecodeOutcome(result)
			if err = errors.Join(err, unread, r.Machine.Reset(r.Txn)); err != nil {
				t.Fatal(err)
			}
			if out.Code != "" {
				t.Fatalf("the upgrade to format %d is rejected with %s", format, out.Code)
			}
			done = out.Replay
		}
	}
	if r.Machine.InForce().History.Superseded != nil { // Nodes that were replaced accept no more commands.
		return
	}
	defer upgrade(ledger.FormatNewest, func() {})
	if r.Machine.InForce().Format >= ledger.FormatHistory {
		return
	}
	upgrade(ledger.FormatInbox, func() {})
	upgrade(ledger.FormatInbox, func() {}) // the deadlines that the first one has set may pass
	upgrade(ledger.FormatHistory, ledgertest.OldLayout{T: t, Old: r.Txn.Clone(), V: r.Machine.View(r.Txn), Sum: sum}.Check)
}
