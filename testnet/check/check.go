// Package check verifies the money invariants I-1 to I-11 of docs/glossary.md from outside the gateway. It reads every
// region's audit, every node's state digests, the tables of external core systems and the platforms' journal. It
// recomputes everything without using the gateway's code.
//
//   - I-1: For each account, opening + credits − captured + refunded = balance, and the movements agree.
//   - I-2: An account's open holds equal the amount that its core system holds, and are at most max(0, balance −
//     minimum balance).
//   - I-3: Each leg in the visit region has exactly one hold in the payer's region, with the same amount and outcome.
//   - I-4: For each leg, payment and bill, captured ≤ held ≤ self-borne and refunded ≤ captured.
//   - I-5: No payment is open more than 30 s after its deadline.
//   - I-6: The nodes of a region have the same state at the same index.
//   - I-7: No limit was ever exceeded. The check replays the history of each account and grant.
//   - I-8: Every final response in the journal is still true, and no request took money twice. A request has one
//     final result of settle, and keeps no money after not_paid, already_paid or reversed.
//   - I-9: The core system's tables have the gateway's captures, refunds and open holds, on the payers' accounts.
//   - I-10: Money between regions is in one signed day and one payable settlement or round, or is listed as uncleared
//     with an alarm event. Each bank entry counts once, and a transfer that differs from its entries has an alarm
//     event.
//   - I-11: For each wallet, top-ups = left + held + spent + returned.
//
// A restored region reports the time interval that it may have lost. I-8 then exempts the responses from that interval,
// but only for facts that no peer region and no core system knew. I-9 accepts a hold without a payer if recovery has
// raised an alarm event. For an embedded account store, I-7 cannot replay that interval, because its local releases and
// refunds are lost.
//
// The audits are streamed. Related records of different regions are partitioned by key into files, and one file is read
// at a time. A check therefore needs memory for only 1/spoolParts of the records.
package check

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"gongji/crypto"
	"gongji/crypto/sm/emm"
	"gongji/gateway/client"
	"gongji/testnet/narrate"
	"gongji/testnet/poll"
)

// Invariant is the number of an invariant, 1 to 11.
type Invariant int

// The invariants; see the package's text.
const (
	Balances Invariant = iota + 1
	OpenHolds
	LegsAndHolds
	Bounds
	Ends
	Replicas
	Limits
	Responses
	CoreTables
	Clearing
	Wallets

	last = Wallets
)

// String is I-1 to I-11.
func (i Invariant) String() string { return fmt.Sprintf("I-%d", int(i)) }

// meanings explains each invariant in a few words, in English and Chinese.
var meanings = [last + 1]string{
	Balances:     "every balance matches its movements 余额与流水相符",
	OpenHolds:    "holds stay within the available balance 冻结不超过可用余额",
	LegsAndHolds: "both regions agree on each hold 两地的冻结记录一致",
	Bounds:       "captures never exceed the bill, and refunds never exceed captures 扣款不超账单，退费不超扣款",
	Ends:         "every payment reaches a final state 每笔支付都有结果",
	Replicas:     "a region's nodes have the same data 各节点数据一致",
	Limits:       "no limit was ever exceeded 从未超出限额",
	Responses:    "responses to platforms are still true, and nothing was charged twice 响应仍然属实，无重复扣款",
	CoreTables:   "the core system's own tables agree with the gateway 核心系统账表与网关一致",
	Clearing:     "money between regions is cleared once, is not yet due, or has an alarm event 跨区资金只清算一次，逾期告警",
	Wallets:      "every top-up of a wallet is left, held, spent or returned 钱包额度等于剩余、冻结、已用与退回之和",
}

// PrintMeanings writes an indented line for each invariant that says what it means.
func PrintMeanings(w io.Writer) error {
	for i := Balances; i <= last; i++ {
		if err := narrate.Line(w, "  %-5s %s", i.String()+":", meanings[i]); err != nil {
			return err
		}
	}
	return nil
}

// Names lists the invariants in order, as the keys of Report.Texts.
func Names() []string {
	var names []string
	for i := Balances; i <= last; i++ {
		names = append(names, i.String())
	}
	return names
}

// Times of a check.
const (
	QuietWait = 10 * time.Second       // how long payments under way may take to end
	pause     = 300 * time.Millisecond // between two checks
	overtime  = 30 * time.Second       // how long after its deadline a payment may still be open (I-5)
	textsMax  = 3                      // failures that are described for each invariant; the rest is counted
)

// Report is the result of one check.
type Report struct {
	// Incomplete lists the regions that are still converting their data after an upgrade. I-10 leaves them out.
	Incomplete []string

	texts  [last + 1][]string
	counts [last + 1]int
}

func (r *Report) addFailure(i Invariant, format string, args ...any) {
	r.counts[i]++
	if len(r.texts[i]) < textsMax {
		r.texts[i] = append(r.texts[i], fmt.Sprintf(format, args...))
	}
}

// OK reports whether every invariant holds.
func (r *Report) OK() bool { return r.counts == [last + 1]int{} }

// TextOf is "ok", or describes what is wrong.
func (r *Report) TextOf(i Invariant) string {
	if r.counts[i] == 0 {
		return "ok"
	}
	text := strings.Join(r.texts[i], "; ")
	if more := r.counts[i] - len(r.texts[i]); more > 0 {
		text += fmt.Sprintf("; and %d more", more)
	}
	return text
}

// Texts has the result of each invariant by its name, for JSON reports.
func (r *Report) Texts() map[string]string {
	out := map[string]string{}
	for i := Balances; i <= last; i++ {
		out[i.String()] = r.TextOf(i)
	}
	return out
}

// Print writes a line for each invariant: "I-1 ok", or "I-1 " and what is wrong.
func (r *Report) Print(w io.Writer) error {
	for i := Balances; i <= last; i++ {
		text := r.TextOf(i)
		if r.counts[i] > 0 {
			text = narrate.Of(w).Choose(text, "未通过："+text, text)
		}
		if err := narrate.Line(w, "%s %s", i, text); err != nil {
			return err
		}
	}
	return nil
}

// Audits reads the regions' audits.
type Audits interface {
	// Audit visits the lines of one region's audit, in order.
	Audit(ctx context.Context, region string, visit func(line client.AuditLine) error) error
}

// Source reads the books.
type Source interface {
	Audits
	// Digests returns the digests of a node's state that it remembers, by log index.
	Digests(ctx context.Context, node string) (map[uint64]string, error)
}

// Federation says what is checked.
type Federation struct {
	Regions []Region
	Source  Source
	TempDir string           // for the sorted records; "" is the system's folder
	Now     func() time.Time // the present time, for deadlines

	// Cores reads the tables of each outside core system, by region. Other regions use the embedded account store.
	Cores map[string]func(ctx context.Context) (*CoreBook, error)
	// LostCores marks the regions whose core system was restored together with their gateway. As with the embedded
	// account store, nothing may then remain of a local payment from the lost interval.
	LostCores map[string]bool
	// RepairedCores has the regions whose core system has lost data, each with the start of its last repair.
	RepairedCores map[string]time.Time
	// Journal is the path of the platforms' journal. Without the file, I-8 only checks that no request took money twice.
	Journal string
	// Bank lists the payments that the bank has executed between the regions. Without it, I-10 believes the regions'
	// bank entries.
	Bank func() []BankPayment
	// Started is when the nodes were started. I-10 gives them CatchUpTime to clear what became due while they were down.
	Started time.Time
	// OldNodesUntil is set if a lost region's old nodes may have placed holds after its recovery began. It is when that
	// recovery finished.
	OldNodesUntil time.Time
}

// Region names a region and its nodes.
type Region struct {
	Code  string
	Nodes []string
	// Dishonest marks a region whose days and rounds prove nothing. I-10 then checks only its peers' side.
	Dishonest bool
}

// UntilQuiet repeats the check until everything holds, at most until its time is up: the two sides of a payment that is
// under way differ. It returns the last report. The error is the context's or the file system's.
func UntilQuiet(ctx context.Context, f Federation) (*Report, error) {
	deadline := time.NewTimer(QuietWait)
	defer deadline.Stop()
	for {
		r, err := Once(ctx, f)
		if err != nil || r.OK() {
			return r, err
		}
		select {
		case <-deadline.C:
			return r, nil
		default:
		}
		if !poll.Pause(ctx, pause) {
			return nil, ctx.Err()
		}
	}
}

// Once checks all books once. A region or node that does not answer fails the invariants that need it; the error is
// the context's or the file system's.
func Once(ctx context.Context, f Federation) (*Report, error) {
	p, err := newCheckRun(f)
	if err != nil {
		return nil, err
	}
	err = p.checkAll(ctx)
	if err = errors.Join(err, p.close()); err != nil {
		return nil, err
	}
	return &p.report, nil
}

// checkRun is one check of all books.
type checkRun struct {
	f        Federation
	report   Report
	now      time.Time
	suite    crypto.Suite
	dir      string // of all spools
	legs     *spool[legItem]
	bills    *spool[billItem]
	payments *spool[paymentItem]
	requests *spool[requestItem]
	debts    *spool[debtItem]
	wallets  toldWallets
	payers   map[string]string          // from the journal: a digest of the payer's identity number, by grant
	regions  map[string]*regionClearing // of the regions whose audit was read to its end
}

func newCheckRun(f Federation) (*checkRun, error) {
	dir, err := os.MkdirTemp(f.TempDir, "gongji-check-")
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errBooks, err)
	}
	return &checkRun{
		f: f, now: f.Now(), suite: emm.New(), dir: dir, wallets: newToldWallets(),
		legs: newSpool[legItem](dir, "legs"), bills: newSpool[billItem](dir, "bills"),
		payments: newSpool[paymentItem](dir, "payments"), requests: newSpool[requestItem](dir, "requests"),
		debts: newSpool[debtItem](dir, "debts"), payers: map[string]string{}, regions: map[string]*regionClearing{},
	}, nil
}

func (p *checkRun) close() error { return os.RemoveAll(p.dir) }

func (p *checkRun) checkAll(ctx context.Context) error {
	// The journal comes first, so that no response is newer than the books.
	if err := p.readJournal(); err != nil {
		return err
	}
	for _, region := range p.f.Regions {
		if err := p.readRegion(ctx, region); err != nil {
			return err
		}
		p.checkReplicas(ctx, region)
	}
	p.checkClearing()
	return errors.Join(p.legs.visitGroups(p.checkLegs), p.bills.visitGroups(p.checkBill),
		p.payments.visitGroups(p.checkResponses), p.requests.visitGroups(p.checkRequest),
		p.debts.visitGroups(p.checkDebt), ctx.Err())
}

// errBooks marks errors of the local file system, as opposed to a region that cannot be read.
var errBooks = errors.New("check: failed to use temporary files")

// readRegion reads one region's audit and checks what concerns it alone.
func (p *checkRun) readRegion(ctx context.Context, region Region) error {
	b := newRegionBooks(p, region)
	join := &auditJoin{region: region.Code, visit: b.addLine, report: &p.report, payers: p.payers}
	err := join.read(ctx, p.f)
	switch {
	case errors.Is(err, errBooks), ctx.Err() != nil:
		return errors.Join(err, ctx.Err())
	case err == nil && b.end == nil:
		err = errors.New("the audit is truncated")
	}
	if err != nil {
		for i := Balances; i <= last; i++ {
			if i != Replicas {
				p.report.addFailure(i, "region %s cannot be read: %v", region.Code, err)
			}
		}
		return nil
	}
	p.regions[region.Code], b.clearing.bank.month = b.clearing, b.end.BalanceMonth
	if b.clearing.complete = b.end.Complete; !b.end.Complete {
		p.report.Incomplete = append(p.report.Incomplete, region.Code)
	}
	return b.checkCollected()
}

// checkReplicas checks I-6: nodes have the same digest at the same index. A node that is down is left out, but a
// majority must answer. Reading the audit adds a log entry, which followers apply a moment after the leader.
func (p *checkRun) checkReplicas(ctx context.Context, region Region) {
	const attempts = 10
	for range attempts {
		if p.compareReplicas(ctx, region) || !poll.Pause(ctx, pause) {
			return
		}
	}
	p.report.addFailure(Replicas, "region %s: its nodes have no index in common", region.Code)
}

// compareReplicas returns false if the nodes have no index in common.
func (p *checkRun) compareReplicas(ctx context.Context, region Region) bool {
	answered := 0
	first := map[uint64]string{}
	seen := map[uint64]int{}
	for _, node := range region.Nodes {
		digests, err := p.f.Source.Digests(ctx, node)
		if err != nil {
			continue
		}
		answered++
		for index, digest := range digests {
			if known, ok := first[index]; ok && known != digest {
				p.report.addFailure(Replicas, "%s differs from the other nodes of its region at index %d", node, index)
			}
			first[index] = digest
			seen[index]++
		}
	}
	if answered <= len(region.Nodes)/2 {
		p.report.addFailure(Replicas, "region %s: only %d of %d nodes respond", region.Code, answered, len(region.Nodes))
		return true
	}
	for _, n := range seen {
		if n == answered {
			return true
		}
	}
	return false
}
