package machine_test

import (
	"fmt"
	"testing"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/simtest/ledgertest"
)

func auditBatch(id byte, lines int) *access.WriteAudit {
	c := &access.WriteAudit{Node: "n1", Batch: [16]byte{id}}
	for i := range lines {
		c.Lines = append(c.Lines, auditlog.Line{Event: "parcel_refused", Object: fmt.Sprint(id, "-", i)})
	}
	return c
}

func auditHead(f *ledgertest.Federation) access.AuditHead {
	f.T.Helper()
	head, err := f.View(beijing).AuditHead()
	if err != nil {
		f.T.Fatal(err)
	}
	return head
}

// TestAuditChain: lines are numbered without a gap, dated by the log and chained; a batch that comes again is not
// taken again, and one of another node with the same id is.
func TestAuditChain(t *testing.T) {
	t.Parallel()
	f := ledgertest.New(t, beijing)
	for _, c := range []*access.WriteAudit{auditBatch(1, 3), auditBatch(1, 3), auditBatch(2, 2)} {
		f.Must(beijing, c)
		f.Now = f.Now.Add(time.Second)
	}
	other := auditBatch(2, 1)
	other.Node = "n2"
	f.Must(beijing, other)
	var before auditlog.Digest
	n := uint64(0)
	err := f.View(beijing).AuditLines(1, func(e *auditlog.Entry) bool {
		n++
		before = auditlog.ChainDigest(ledgertest.Hash, before, n, &e.Line)
		if e.Number != n || e.Digest != before || e.Line.At.IsZero() || e.Line.Count != 1 {
			t.Errorf("line %d: %+v", n, e)
		}
		return true
	})
	if head := auditHead(f); err != nil || n != 6 || head.Number != 6 || head.Digest != before {
		t.Errorf("%d lines, %v, %+v", n, err, head)
	}
}

// TestCheckpoints: what does not say what the chain says is not kept, and lines leave the state only under a
// checkpoint, with the digest that a file has.
func TestCheckpoints(t *testing.T) {
	t.Parallel()
	f := ledgertest.New(t, beijing)
	f.Must(beijing, auditBatch(1, 9))
	var at [10]auditlog.Digest
	if err := f.View(beijing).AuditLines(1, func(e *auditlog.Entry) bool {
		at[e.Number] = e.Digest
		return true
	}); err != nil {
		t.Fatal(err)
	}
	point := func(number uint64, digest auditlog.Digest, region string) *access.KeepCheckpoint {
		return &access.KeepCheckpoint{Checkpoint: auditlog.Checkpoint{Region: region, Number: number, Digest: digest}}
	}
	refused := func(what string, c state.Command) {
		t.Helper()
		t.Log(what)
		f.Refuses(beijing, c, code.WrongState)
	}
	refused("another digest", point(5, at[4], "110000"))
	refused("another region", point(5, at[5], "310000"))
	refused("a line to come", point(10, at[9], "110000"))
	refused("forgotten without a checkpoint", &access.ForgetAudit{Through: 3, Digest: at[3]})
	f.Must(beijing, point(5, at[5], "110000"))
	refused("an older one", point(4, at[4], "110000"))
	f.Must(beijing, point(8, at[8], "110000"))
	refused("forgotten with another digest", &access.ForgetAudit{Through: 5, Digest: at[6]})
	refused("the newest checkpoint forgotten", &access.ForgetAudit{Through: 8, Digest: at[8]})
	f.Must(beijing, &access.ForgetAudit{Through: 5, Digest: at[5]})
	f.Must(beijing, &access.ForgetAudit{Through: 5, Digest: at[5]})
	// One node's file is not enough, whatever the leader asks for.
	f.Must(beijing, &access.ConfirmAudit{Node: "n1", Through: 7})
	f.Must(beijing, &access.ConfirmAudit{Node: "n2", Through: 5})
	refused("dropped with one file", &access.DropAudit{Through: 6, Need: 2})
	f.Must(beijing, &access.ConfirmAudit{Node: "n2", Through: 6})
	refused("the newest checkpoint dropped", &access.DropAudit{Through: 8})
	f.Must(beijing, &access.DropAudit{Through: 6, Need: 2})
	refused("dropped twice", &access.DropAudit{Through: 6, Need: 2})
	first, points := uint64(0), 0
	if err := f.View(beijing).AuditLines(0, func(e *auditlog.Entry) bool {
		first = e.Number
		return false
	}); err != nil {
		t.Fatal(err)
	}
	if err := f.View(beijing).AuditCheckpoints(0, func(p *auditlog.Checkpoint) bool {
		points++
		return p.Number == 8
	}); err != nil {
		t.Fatal(err)
	}
	if head := auditHead(f); first != 7 || points != 1 || head.Forgotten != 6 || head.Before != at[6] {
		t.Errorf("first %d, %d checkpoints, %+v", first, points, head)
	}
}
