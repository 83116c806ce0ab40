package search_test

import (
	"strconv"
	"testing"
	"time"

	"gongji/adapters/adaptertest"
	"gongji/consensus"
	"gongji/gateway/internal/fsm/apply/machine"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/search"
)

// TestManyAlarmsOfOneKindHideNoOther: the list is cut for each kind, and all alarms are counted.
func TestManyAlarmsOfOneKindHideNoOther(t *testing.T) {
	t.Parallel()
	l, err := machine.New(ledger.Config{Self: "110000", Hash: func(...[]byte) [32]byte { return [32]byte{} }})
	if err != nil {
		t.Fatal(err)
	}
	txn, now := adaptertest.NewTxn(), time.Date(2026, 11, 20, 2, 0, 0, 0, time.UTC)
	if err = l.Reset(txn); err != nil {
		t.Fatal(err)
	}
	upgrade := ledger.EncodeCommand(&ledger.Upgrade{Format: ledger.FormatAlarms})
	if _, err = l.Apply(txn, consensus.Command{Stamp: now, Data: upgrade}); err != nil {
		t.Fatal(err)
	}
	for i := range 1002 {
		c := &ledger.RaiseAlarm{What: ledger.AlarmRefundWaits, ID: strconv.Itoa(i)}
		if now = now.Add(time.Second); i == 1001 {
			c.What = ledger.AlarmShortfall
		}
		if _, err = l.Apply(txn, consensus.Command{Stamp: now, Data: ledger.EncodeCommand(c)}); err != nil {
			t.Fatal(err)
		}
	}
	work, err := search.Judge{Self: "110000", Now: now}.ListWork(l.View(txn), true, nil)
	if err != nil || len(work.Items) != 1001 || work.Alarms != 1002 || work.Total != 1002 || !work.More {
		t.Fatalf("%d items of %d alarms, more %t, %v", len(work.Items), work.Alarms, work.More, err)
	}
	if first, last := work.Items[0], work.Items[1000]; first.ID != "0" || last.State != ledger.AlarmShortfall {
		t.Errorf("the list runs from %+v to %+v", first, last)
	}
}
