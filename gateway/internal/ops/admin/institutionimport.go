package admin

// This file imports changes to the table of designated institutions. It checks the whole request and compares it with
// the table first. Only the differences enter the log, in batches, so an interrupted import can be repeated.

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/institutionfile"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/lists"
)

const (
	institutionsBodyMax = 96 << 20 // bytes: a full table with the longest names and all purposes
	institutionProblems = 100      // problems in one response
	// auditedBatch is the number of changes whose codes fit into one line of the audit log. An import of at most
	// auditedMax changes uses such batches, so that the audit log names every institution of a daily change.
	auditedBatch = 50
	// For a larger import, the audit log has each batch's size and its first and last code.
	auditedMax = 2000
	// The changes in an approval request, with their old and new values, must fit in one log entry.
	institutionsShown = 500
)

// institutionPlan is the difference between an import and the table.
type institutionPlan struct {
	admin.InstitutionChanges

	put    []ledger.InstitutionRecord
	remove []string
	part   ledger.ImportPart // for the approval request
	// The approval request lists them in this order.
	removals, changes, additions []ledger.ImportChange
}

func describeInstitution(d *policy.Designation) string {
	x := institutionfile.Document(d)
	return fmt.Sprintf("%q, %s, %s, %s…%s", x.Name, x.Kind, strings.Join(x.Purposes, " "), x.ValidFrom, x.ValidUntil)
}

func (s *Server) checkInstitutions(w http.ResponseWriter, q *http.Request) (any, error) {
	plan, err := s.planInstitutions(w, q)
	return plan.InstitutionChanges, err
}

func (s *Server) importInstitutions(w http.ResponseWriter, q *http.Request) (any, error) {
	plan, err := s.planInstitutions(w, q)
	if err != nil {
		return nil, err
	}
	if len(plan.StillInRules) > 0 {
		return nil, refuseInvalidf(
			"The rules also list %s, so payments would continue. First remove the code from the rules, or end it with "+
				"valid_until instead. Nothing was changed.",
			"规则中也列有 %s，删除后仍可支付。请先从规则中删除，或改用 valid_until 终止。本次未做任何更改。", plan.StillInRules[0])
	}
	ctx, size := q.Context(), ledger.InstitutionBatchMax
	if act, failed := s.requestInstitutions(ctx, &plan); act != nil || failed != nil {
		return act, failed
	}
	if len(plan.put)+len(plan.remove) <= auditedMax {
		size = auditedBatch
	}
	for codes := range slices.Chunk(plan.remove, size) { // first, so that the table never passes its limit
		err = s.proposeInstitutions(ctx, "institutions_removed", codes, &ledger.SetInstitutions{Remove: codes})
		if err != nil {
			return nil, err
		}
	}
	return plan.InstitutionChanges, s.putInstitutions(ctx, plan.put, size)
}

// requestInstitutions returns the approval request that a plan waits for, or nil.
func (s *Server) requestInstitutions(ctx context.Context, p *institutionPlan) (*admin.PendingAct, error) {
	if s.Config.Operators.None || len(p.put)+len(p.remove) == 0 {
		return nil, nil //nolint:nilnil // No approval is needed.
	}
	c := &ledger.ApproveImport{ID: ledger.ListInstitutions, Parts: []ledger.ImportPart{p.part}, List: &ledger.ImportedList{
		Kind: ledger.ListInstitutions, Digest: p.Digest, Added: p.Added, Changed: p.Changed, Removed: p.Removed,
	}}
	c.Changes = slices.Concat(p.removals, p.changes, p.additions)
	c.Changes = c.Changes[:min(len(c.Changes), institutionsShown)]
	return s.requestList(ctx, "/admin/v1/institutions", c)
}

// putInstitutions proposes entries, which are sorted by code, in batches of that size.
func (s *Server) putInstitutions(ctx context.Context, put []ledger.InstitutionRecord, size int) error {
	for batch := range slices.Chunk(put, size) {
		codes := make([]string, len(batch))
		for i := range batch {
			codes[i] = batch[i].Code
		}
		err := s.proposeInstitutions(ctx, "institutions_imported", codes, &ledger.SetInstitutions{Put: batch})
		if err != nil {
			return err
		}
	}
	return nil
}

// proposeInstitutions proposes a batch with its line of the audit log. The codes are sorted.
func (s *Server) proposeInstitutions(
	ctx context.Context, event string, codes []string, c *ledger.SetInstitutions,
) error {
	const codesPerAttr = 7 // of up to 33 bytes each, within auditlog.TextMax
	var attrs []auditlog.Attr
	if len(codes) <= auditedBatch {
		for part := range slices.Chunk(codes, codesPerAttr) {
			attrs = append(attrs, access.Attr(fmt.Sprintf("codes_%d", len(attrs)+1), strings.Join(part, " ")))
		}
	}
	object := fmt.Sprintf("%d from %s to %s", len(codes), codes[0], codes[len(codes)-1])
	return checkOutcome(s.proposeAudited(ctx, event, object, c, attrs...))
}

func (s *Server) planInstitutions(w http.ResponseWriter, q *http.Request) (institutionPlan, error) {
	var plan institutionPlan
	if err := requireType(q, "application/json"); err != nil {
		return plan, err
	}
	var in admin.InstitutionImport
	if err := decodeBody(w, q, institutionsBodyMax, &in); err != nil {
		return plan, refuseInvalid(
			"The request body is not valid for this endpoint. See docs/rules.md.",
			"请求内容与此接口不符，见 docs/rules.zh-CN.md。")
	}
	wanted, err := parseInstitutions(&in)
	if err != nil {
		return plan, err
	}
	unlisted := 0
	err = s.readState(q.Context(), func(v ledger.View) error {
		return v.Institutions("", func(stored *policy.Designation) bool {
			plan.Total++
			if _, listed := wanted[stored.Code]; listed {
				plan.compare(stored, wanted[stored.Code])
				delete(wanted, stored.Code)
			} else if in.Replace {
				plan.compare(stored, nil)
				unlisted++
			}
			return true
		})
	})
	if err != nil {
		return plan, err
	}
	from := s.rulesToday().EffectiveFrom
	isPast := func(r policy.Rules) bool { return r.EffectiveFrom < from }
	plan.finish(wanted, slices.DeleteFunc(s.Ledger.InForce().Rules.Versions(), isPast))
	if !s.Config.Operators.None { // Operators approve the changes, which also depend on the table.
		plan.part.Totals.Rows = len(plan.put) + len(plan.remove)
		if plan.part.Fingerprint, err = s.fingerprintList([]any{plan.put, plan.remove}); err != nil {
			return plan, err
		}
		plan.Digest = s.nameList(plan.part)
	}
	return plan, plan.checkLimits(unlisted, in.MaxRemovals)
}

// parseInstitutions returns the requested entries by code. An entry to remove is nil.
func parseInstitutions(in *admin.InstitutionImport) (map[string]*policy.Designation, error) {
	if len(in.Put)+len(in.Remove) == 0 || max(len(in.Put), len(in.Remove)) > policy.DesignationsMax {
		return nil, refuseInvalid("List at least one institution, and at most 100,000 each in put and "+
			"in remove.", "请至少列出一家机构，put 和 remove 各不超过 100,000 家。")
	}
	wanted := make(map[string]*policy.Designation, len(in.Put)+len(in.Remove))
	var problems []admin.FieldProblem
	add := func(id string, d *policy.Designation, at, invalid string) {
		_, twice := wanted[id]
		switch wanted[id] = d; {
		case len(problems) == institutionProblems:
		case invalid != "":
			problems = append(problems, admin.FieldProblem{
				Field: at + "." + invalid, Reason: "the value is missing or invalid: see docs/rules.md",
				ReasonZH: "缺少该值或取值无效：见 docs/rules.zh-CN.md",
			})
		case twice:
			problems = append(problems, admin.FieldProblem{
				Field: at + ".code", Reason: "the code appears twice: keep one entry", ReasonZH: "代码重复：请只保留一条",
			})
		}
	}
	for i := range in.Put {
		d, invalid := institutionfile.ParseDocument(&in.Put[i])
		add(d.Code, &d, fmt.Sprintf("put[%d]", i), invalid)
	}
	for i, id := range in.Remove {
		invalid := ""
		if !policy.ValidInstitutionCode(id) {
			invalid = "code"
		}
		add(id, nil, fmt.Sprintf("remove[%d]", i), invalid)
	}
	if len(problems) > 0 {
		return nil, refuseFields(problems...)
	}
	return wanted, nil
}

// compare plans the change of a stored entry. wanted is nil for a removal.
func (p *institutionPlan) compare(stored, wanted *policy.Designation) {
	switch {
	case wanted == nil:
		p.remove = append(p.remove, stored.Code)
		p.removals = append(p.removals,
			ledger.ImportChange{Reference: stored.Code, Values: "- " + describeInstitution(stored)})
	case wanted.Equal(stored):
		p.Unchanged++
	default:
		p.Changed++
		p.changes = append(p.changes, ledger.ImportChange{
			Reference: stored.Code, Values: describeInstitution(stored) + " → " + describeInstitution(wanted),
		})
		p.put = append(p.put, ledger.NewInstitutionRecord(wanted))
	}
}

// finish plans the entries that the table does not have, and completes the counts.
func (p *institutionPlan) finish(unknown map[string]*policy.Designation, rules []policy.Rules) {
	p.Absent, p.StillInRules = []string{}, []string{}
	for _, id := range lists.Keys(unknown) {
		d := unknown[id]
		if d == nil {
			p.Absent = append(p.Absent, id)
			continue
		}
		p.Added++
		p.additions = append(p.additions, ledger.ImportChange{Reference: id, Values: "+ " + describeInstitution(d)})
		p.put = append(p.put, ledger.NewInstitutionRecord(d))
	}
	slices.SortFunc(p.put, func(a, b ledger.InstitutionRecord) int { return strings.Compare(a.Code, b.Code) })
	for _, id := range slices.Concat(p.remove, p.Absent) {
		hasCode := func(r policy.Rules) bool {
			_, listed := r.Institution(id)
			return listed
		}
		if slices.ContainsFunc(rules, hasCode) {
			p.StillInRules = append(p.StillInRules, id)
		}
	}
	p.Removed = len(p.remove)
	p.Total += p.Added - p.Removed
}

// checkLimits rejects a table that would be too large, and a complete list that looks like a partial one.
func (p *institutionPlan) checkLimits(unlisted, maxRemovals int) error {
	switch {
	case p.Total > policy.DesignationsMax:
		return refuseInvalidf(
			"The table would have %d institutions, and the limit is 100,000. Remove those that are no longer "+
				"designated. Nothing was changed.",
			"导入后将有 %d 家机构，超过 100,000 家的上限。请先删除已不再定点的机构。本次未做任何更改。", p.Total)
	case unlisted > max(maxRemovals, 0):
		return refuseInvalidf(
			"The list lacks %[1]d institutions of the table, which would be removed. If the list is complete, "+
				"add --max-removals %[1]d. If it has only changes, omit --replace. Nothing was changed.",
			"名单中缺少表内的 %[1]d 家机构，这些机构将被删除。如名单确为全量，请加 --max-removals %[1]d；"+
				"如仅为增量，请去掉 --replace。本次未做任何更改。", unlisted)
	}
	return nil
}
