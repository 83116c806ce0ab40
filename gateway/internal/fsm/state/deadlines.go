package state

// This file keeps the deadlines of records: in the state and, as a heap, in memory. They pass before the first command
// whose stamp has reached them.

import (
	"bytes"
	"cmp"
	"container/heap"
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"gongji/consensus"
	"gongji/gateway/internal/domain/date"
)

// Deadlines says what a machine does when a deadline has passed, by the kind of record that has it. Each function
// reports whether the deadline was still the record's own.
type Deadlines[M any] map[byte]func(m M, now time.Time, d Deadline) bool

// Deadline is the deadline of a record.
type Deadline struct {
	At   time.Time
	Kind byte
	ID   string
}

// Layout says which keys a state has. A machine sets Tx.Layout from its data format.
type Layout int

// The layouts, in the order in which a state has them.
const (
	LayoutOld   Layout = iota
	LayoutMixed        // new keys are written, and old ones are being converted
	LayoutNew
)

// OpenDeadlines is the prefix of the deadlines of payments and holds in LayoutNew. These move at every step, so each
// record has one key whose value is the time. The other kinds can be many and last for months. Their keys begin with
// the time, so that the nearest ones are found without reading all.
const OpenDeadlines = string(KeyDeadline) + "\xff"

// DeadlinesMax is how many deadlines pass before one command, so that no log entry does too much. The rest pass before
// the next command, which the leader proposes at once; until then each record still refuses what comes too late, since
// it checks the stamp itself. One that was not its record's own any more does not count.
const DeadlinesMax = 256

// Fire handles the deadlines that have passed, before the command of the same stamp, so that no decision comes after
// its deadline.
func (k Deadlines[M]) Fire(x *Tx, m M) {
	for n := 0; n < DeadlinesMax && x.Err == nil; {
		if len(x.deadlines) == 0 || x.deadlines[0].At.After(x.Now) {
			return
		}
		d := x.deadlines[0].Deadline
		x.removeDeadline(d)
		pass := k[d.Kind]
		if pass == nil {
			x.Fail(fmt.Errorf("state: unknown deadline kind %q", d.Kind))
			return
		}
		if pass(m, x.Now, d) {
			n++
		}
	}
}

// SetDeadline moves the deadline of a record, which due is a part of; the zero time is none.
func (x *Tx) SetDeadline(kind byte, id string, due *time.Time, at time.Time) {
	if due.Equal(at) {
		return
	}
	old, next := Deadline{*due, kind, id}, Deadline{at, kind, id}
	open := x.Layout != LayoutOld && next.hasOpenKey()
	if !due.IsZero() {
		if !open || x.Layout == LayoutMixed {
			x.buf = old.appendKey(x.buf[:0])
			x.Delete(x.buf)
		}
		x.removeDeadline(old)
	}
	if open {
		x.writeOpenKey(next)
	} else if !at.IsZero() {
		x.buf = next.appendKey(x.buf[:0])
		x.Set(x.buf, nil)
	}
	if !at.IsZero() && (!x.PacesEnds || !next.isWalletEnd()) {
		x.addDeadline(next)
	}
	*due = at
}

// isWalletEnd reports whether a deadline is a grant's and at midnight. A region can have millions of these.
func (d Deadline) isWalletEnd() bool { return d.Kind == DueGrant && d.At.Equal(date.Of(d.At).Start()) }

func (d Deadline) hasOpenKey() bool { return d.Kind == DuePayment || d.Kind == DueHold }

func (d Deadline) appendOpenKey(b []byte) []byte {
	return append(append(append(b, OpenDeadlines...), d.Kind), d.ID...)
}

func (x *Tx) writeOpenKey(d Deadline) {
	if x.buf = d.appendOpenKey(x.buf[:0]); d.At.IsZero() {
		x.Delete(x.buf)
		return
	}
	n := len(x.buf)
	x.buf = binary.BigEndian.AppendUint64(x.buf, uint64(d.At.UnixMicro())) //nolint:gosec // after 1970
	x.Set(x.buf[:n], x.buf[n:])
}

// ConvertDeadline moves a deadline to its key in LayoutNew, given its old key without the letter. It never overwrites
// another deadline.
func (x *Tx) ConvertDeadline(key string) {
	old := Key(KeyDeadline, key)
	d, err := parseDeadline(old, nil)
	if x.Fail(err); !d.hasOpenKey() {
		return
	}
	if _, taken := x.Get(d.appendOpenKey(nil)); !taken {
		x.Delete(old)
		x.writeOpenKey(d)
	}
}

// NextDue is when the next deadline passes; the zero time is never.
func (x *Tx) NextDue() time.Time {
	if len(x.deadlines) == 0 {
		return time.Time{}
	}
	return x.deadlines[0].At
}

// EachDeadline visits the deadlines of the state, the nearest first, until visit returns false. It reads the ends
// of wallets only if ends is true.
func EachDeadline(r consensus.Reader, ends bool, visit func(d Deadline) bool) error {
	var open []Deadline // the payments and holds under way, which every node also has in memory
	err := scanDeadlines(r, []byte(OpenDeadlines), []byte{KeyDeadline + 1}, ends, func(d Deadline) bool {
		open = append(open, d)
		return true
	})
	if err != nil {
		return err
	}
	slices.SortFunc(open, Deadline.compare)
	more := true
	err = scanDeadlines(r, []byte{KeyDeadline}, []byte(OpenDeadlines), ends, func(d Deadline) bool {
		for ; more && len(open) > 0 && open[0].compare(d) < 0; open = open[1:] {
			more = visit(open[0])
		}
		more = more && visit(d)
		return more
	})
	for ; more && err == nil && len(open) > 0; open = open[1:] {
		more = visit(open[0])
	}
	return err
}

// ListWalletEnds returns the next wallets whose end has passed, and advances the cursor, which is zero at first.
func ListWalletEnds(r consensus.Reader, cursor *Deadline, now time.Time, limit int) ([]string, error) {
	var page []string
	lo := []byte{KeyDeadline}
	if cursor.ID != "" && !cursor.At.After(now) {
		lo = append(cursor.appendKey(nil), 0)
	}
	err := scanDeadlines(r, lo, Deadline{At: now, Kind: DueGrant + 1}.appendKey(nil), true, func(d Deadline) bool {
		if d.isWalletEnd() {
			page, *cursor = append(page, d.ID), d
		}
		return len(page) < limit
	})
	return page, err
}

func scanDeadlines(r consensus.Reader, lo, hi []byte, ends bool, visit func(d Deadline) bool) error {
	var failed error
	for more := true; more; {
		more = false
		r.Scan(lo, hi, func(key, value []byte) bool {
			var d Deadline
			if d, failed = parseDeadline(key, value); !ends && d.isWalletEnd() { // The scan continues behind that day's ends.
				lo, more = Deadline{At: d.At, Kind: DueGrant + 1}.appendKey(nil), true
			}
			return failed == nil && !more && visit(d)
		})
	}
	return failed
}

func parseDeadline(key, value []byte) (Deadline, error) {
	stamp, rest := key[1:min(len(key), 9)], key[min(len(key), 9):]
	if name, open := bytes.CutPrefix(key, []byte(OpenDeadlines)); open {
		stamp, rest = value, name
	}
	if len(stamp) != 8 || len(rest) < 2 {
		return Deadline{}, fmt.Errorf("state: a deadline key is too short (%d bytes)", len(key))
	}
	at := time.UnixMicro(int64(binary.BigEndian.Uint64(stamp))).UTC() //nolint:gosec // written by SetDeadline
	return Deadline{at, rest[0], string(rest[1:])}, nil
}

// compare orders by time, then kind and id, so that every replica has the same order.
func (d Deadline) compare(other Deadline) int {
	if order := d.At.Compare(other.At); order != 0 { // nearly always, and then the ids need not be fetched from memory
		return order
	}
	return cmp.Or(cmp.Compare(d.Kind, other.Kind), cmp.Compare(d.ID, other.ID))
}

// ReloadDeadlines brings back the deadlines that have passed without effect and are still in the state.
func (x *Tx) ReloadDeadlines() { x.Fail(x.readDeadlines(x.Txn)) }

// readDeadlines replaces the deadlines in memory by those of a state.
func (x *Tx) readDeadlines(r consensus.Reader) error {
	x.deadlines, x.deadlineItems = nil, nil
	return EachDeadline(r, !x.PacesEnds, func(d Deadline) bool {
		x.addDeadline(d)
		return true
	})
}

func (x *Tx) addDeadline(d Deadline) {
	if x.deadlineItems == nil {
		x.deadlineItems = map[deadlineName]*deadlineItem{}
	}
	x.removeDeadline(d)
	item := &deadlineItem{Deadline: d}
	x.deadlineItems[d.name()] = item
	heap.Push(&x.deadlines, item)
}

// removeDeadline takes a deadline out of memory. Nearly all are moved before they pass; left in the heap, each would
// wake the log and have its record read for nothing.
func (x *Tx) removeDeadline(d Deadline) {
	if item := x.deadlineItems[d.name()]; item != nil {
		delete(x.deadlineItems, d.name())
		heap.Remove(&x.deadlines, item.place)
	}
}

// deadlineName is a Deadline as the key of a map: with the precision of the state, and without a time zone.
type deadlineName struct {
	micros int64
	kind   byte
	id     string
}

func (d Deadline) name() deadlineName { return deadlineName{d.At.UnixMicro(), d.Kind, d.ID} }

func (d Deadline) appendKey(b []byte) []byte {
	b = binary.BigEndian.AppendUint64(append(b, KeyDeadline), uint64(d.At.UnixMicro())) //nolint:gosec // after 1970
	return append(append(b, d.Kind), d.ID...)
}

// deadlineHeap is the deadlines in memory, the nearest first.
type deadlineHeap []*deadlineItem

type deadlineItem struct {
	Deadline

	place int // in the heap
}

// Len, Less, Swap, Push and Pop implement heap.Interface.
func (h *deadlineHeap) Len() int { return len(*h) }

// Less puts the nearest deadline first.
func (h *deadlineHeap) Less(i, j int) bool { return (*h)[i].compare((*h)[j].Deadline) < 0 }

// Swap exchanges two items.
func (h *deadlineHeap) Swap(i, j int) {
	(*h)[i], (*h)[j] = (*h)[j], (*h)[i]
	(*h)[i].place, (*h)[j].place = i, j
}

// Push appends an item.
func (h *deadlineHeap) Push(v any) {
	item := v.(*deadlineItem) //nolint:forcetypeassert // container/heap hands on what it was given
	item.place = len(*h)
	*h = append(*h, item)
}

// Pop removes the last item.
func (h *deadlineHeap) Pop() any {
	last := len(*h) - 1
	d := (*h)[last]
	(*h)[last] = nil
	*h = (*h)[:last]
	return d
}
