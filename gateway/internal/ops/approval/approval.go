// Package approval summarizes an approval request for the second approver. A summary begins with what cannot be undone.
// Its first facts count and sum the changes by kind, the most serious kind first. It is derived from the region's state
// and from the command that the approval applies, and never from the proposer's HTTP request. The only exception is
// what a file has skipped or lacks, which changes nothing.
//
// A new kind of approval request needs a case in Reader.Summarize. A test in package admin fails for an endpoint that
// has none.
package approval

import (
	"cmp"
	"fmt"
	"slices"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/internal/bilingual"
)

// How many items a short summary lists, and a full one.
const (
	itemsShown = 5
	itemsMax   = ledger.EntriesMax
)

// Reader summarizes commands against one state.
type Reader struct {
	View    ledger.View
	InForce ledger.InForce
	Hash    federation.Hash
	// WithPersons adds masked persons and the office's remarks to entries, for those who may decide on them.
	WithPersons bool
}

// SummarizeAct always returns a summary, so that an act can be listed and rejected even if its command cannot be read.
func (r Reader) SummarizeAct(a *access.ActRecord) *admin.ActSummary {
	out := newSummary(say("call %s", "调用 %s", a.Act.Target), say(
		"No summary is available here. Run gateway acts show. If it shows no summary either, do not approve the request.",
		"此处无法显示摘要。请先执行 gateway acts show；如仍无摘要，请勿批准。"))
	if a.Change == nil {
		return out
	}
	c, err := ledger.DecodeCommand(a.Change.Command)
	if err != nil {
		return out
	}
	summary, err := r.Summarize(c)
	if err != nil {
		out.Facts = []admin.Words{say("Error: %v", "错误：%v", err)}
		return out
	}
	if entries, ok := c.(*ledger.PostEntries); ok && len(a.Change.Outcome.Parts) > 0 {
		summary.Result = describeResults(entries, a.Change.Outcome.Parts)
	}
	if events, ok := c.(*ledger.EnterLifeEvents); ok && len(a.Change.Outcome.Parts) > 0 {
		summary.Result = describeLifeResults(events, a.Change.Outcome.Parts)
	}
	for i := 0; r.WithPersons && i < len(a.Change.Skipped); i++ {
		summary.Facts = append(summary.Facts,
			say("Unused text in the requester's file: %s", "申请人文件中未使用的文字：%s", a.Change.Skipped[i]))
	}
	return summary
}

// Summarize says what a command does. It returns an error for a command that no act has, or if the state is corrupted.
func (r Reader) Summarize(command state.Command) (*admin.ActSummary, error) {
	switch c := command.(type) {
	case *ledger.PostEntries:
		return r.summarizeEntries(c)
	case *ledger.EnterLifeEvents:
		return r.summarizeLifeEvents(c), nil
	case *ledger.ApproveImport:
		return summarizeImport(c), nil
	case *ledger.ForceRelease:
		return r.summarizeRelease(c)
	case *ledger.AmendDays:
		return r.summarizeAmendments(c), nil
	case *ledger.SettleIrregular:
		if c.Item.Kind == ledger.IrregularSuspense {
			return r.summarizePayout(c)
		}
		return summarizeSettlement(c), nil
	case *ledger.AcceptDifferences:
		return r.summarizeDifferences(c)
	case *ledger.BeginEpoch:
		return summarizeLink(say("restart the link with region %s", "重建与统筹区 %s 的链路", c.Peer)), nil
	case *ledger.ResumeLink:
		return summarizeLink(say("resume the link that region %s has restarted", "接续与统筹区 %s 的链路", c.Peer)), nil
	case *ledger.BeginRecovery:
		return r.summarizeBeginning(c), nil
	case *ledger.FinishRecovery:
		return r.summarizeFinish()
	case *ledger.IgnorePeer:
		return summarizeIgnoring(c), nil
	case *ledger.AttributeHold:
		return r.summarizeAttribution(c)
	case *ledger.AttributeHolds:
		return r.summarizeAttributions(c)
	case *ledger.RepairCore:
		return r.summarizeRepair(c), nil
	case *ledger.Reopen:
		return r.summarizeReopening(c), nil
	}
	return r.summarizeClearing(command)
}

// summarizeClearing handles the commands of the finance office.
func (r Reader) summarizeClearing(command state.Command) (*admin.ActSummary, error) {
	switch c := command.(type) {
	case *ledger.CorrectOpenings:
		return r.summarizeOpenings(c)
	case *ledger.SetRules:
		return r.summarizeRules(c)
	case *ledger.WithdrawRules:
		return summarizeWithdrawal(c), nil
	case *ledger.MarkTransfers:
		return r.summarizeTransfers(c)
	case *ledger.JudgeRound:
		return r.summarizeVerdict(c)
	case *ledger.BookBank:
		return r.summarizeBank(c)
	case *ledger.AcceptSettlement:
		return r.summarizeDisputed(c)
	case *ledger.KeepDeposits:
		return r.summarizeCorrection(c), nil
	}
	return r.summarizeSecurity(command)
}

// summarizeSecurity handles the commands of security officers.
func (r Reader) summarizeSecurity(command state.Command) (*admin.ActSummary, error) {
	switch c := command.(type) {
	case *ledger.SetDirectory:
		return r.summarizeDirectory(c)
	case *ledger.AllowAddress:
		return summarizeAddress(c), nil
	case *ledger.DestroyKey:
		return summarizeDestruction(c), nil
	case *ledger.OrderDeletion:
		return summarizeDeletion(c), nil
	case *access.SetUpkeep:
		return r.summarizeUpkeep(c), nil
	case *access.OrderRenewal:
		return summarizeRenewal(), nil
	case *access.RegisterPlatform:
		return r.summarizePlatform(c), nil
	case *access.PutOperator:
		return r.summarizeOperator(c)
	case *access.SetOperatorState:
		return r.summarizeUnlocking(c)
	case *access.AdmitNode:
		return summarizeAdmission(c), nil
	case *access.OrderMembers:
		return summarizeMembers(c), nil
	}
	return nil, fmt.Errorf("approval: %T has no summary", command)
}

// Shorten returns a copy of a summary with its first items only. It returns nil for nil.
func Shorten(s *admin.ActSummary) *admin.ActSummary {
	if s == nil || len(s.Items) <= itemsShown {
		return s
	}
	short := *s
	short.Items, short.More = s.Items[:itemsShown], s.More+len(s.Items)-itemsShown
	return &short
}

// say fills in both languages. An argument of type admin.Words is taken in the language of each.
func say(en, zh string, args ...any) admin.Words {
	args = slices.Clone(args)
	for i, arg := range args {
		if w, ok := arg.(admin.Words); ok {
			args[i] = bilingual.Text(w)
		}
	}
	t := bilingual.Format(en, zh, args...)
	return admin.Words(t)
}

// newSummary takes a title that continues the words "wants to".
func newSummary(title, irreversible admin.Words, facts ...admin.Words) *admin.ActSummary {
	return &admin.ActSummary{Title: title, Irreversible: irreversible, Facts: facts}
}

func addFact(s *admin.ActSummary, en, zh string, args ...any) {
	s.Facts = append(s.Facts, say(en, zh, args...))
}

// item is one line of an act that concerns money.
type item struct {
	amount money.Amount
	words  admin.Words
}

// addItems lists items, the largest first, and adds their count and sum to the title.
func addItems(s *admin.ActSummary, items []item) *admin.ActSummary {
	slices.SortStableFunc(items, func(a, b item) int { return cmp.Compare(b.amount, a.amount) })
	var sum money.Amount
	for _, i := range items {
		if sum += i.amount; len(s.Items) < itemsMax {
			s.Items = append(s.Items, i.words)
		}
	}
	s.Count, s.Sum, s.More = len(items), sum.String(), len(items)-len(s.Items)
	s.Title = say("%s (count %d, sum ¥%s)", "%s（%d 笔，合计 ¥%s）", s.Title, s.Count, s.Sum)
	return s
}
