package admin

// This file has the approval of a correction of imported grants (R-38, ADR 29). Up to 1,000 changes are approved as a
// list. Beyond that, the approval has a digest of each part's changes, which also covers the sums and examples that the
// second operator has seen. A part's changes are applied only if they give that digest.

import (
	"cmp"
	"encoding/hex"
	"net/http"
	"slices"
	"strings"
	"unicode"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/ops/bookentry"
	"gongji/gateway/internal/ops/grantimport"
)

const (
	grantChangeMax    = 672  // bytes of the correction of one row
	changeExamplesMax = 500  // in an approval, which must fit in one log entry with the digests of all parts
	absentExamplesMax = 20   // in an approval
	importedPageMax   = 2000 // rows that one call reads
	changeKindsMax    = 32   // in one part
)

func refuseChanges() error {
	return refuseInvalid(
		"Send correct with the changes as a dry run has returned them: at most 1,000 in a list, or else with each part.",
		"请填写 correct，并按试运行返回的内容提交更正：至多 1000 项可用列表提交，更多时须随各批提交。")
}

// isUnfitChange reports whether a change must not be shown to the second operator.
func isUnfitChange(c admin.GrantChange) bool {
	text := c.Key + " " + c.Reference + " " + c.Values
	return len(text) > grantChangeMax || bookentry.HoldsIdentity(c.Reference) ||
		strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) })
}

// isUnfitSum also keeps the sum of all parts from overflowing.
func isUnfitSum(s admin.GrantChangeSum) bool {
	return grantimport.FindKind(s.Kind) < 0 || s.Count < 1 || s.Count > changeKindsMax*ledger.ImportRowsMax ||
		s.Amount < 0 || s.Amount > partSumMax.Fen()/changeKindsMax
}

func storeChanges(changes []admin.GrantChange) []ledger.ImportChange {
	var stored []ledger.ImportChange
	for _, change := range changes {
		stored = append(stored, ledger.ImportChange(change))
	}
	return stored
}

// addCorrection adds what the second operator sees of a correction. A row that would change otherwise is rejected.
func (s *Server) addCorrection(q *http.Request, in *admin.GrantImport, c *ledger.ApproveImport) error {
	if !in.Correct && (len(in.Changes) > 0 || in.Review != nil) || len(in.Changes) > ledger.ImportChangesMax ||
		slices.ContainsFunc(in.Changes, isUnfitChange) {
		return refuseChanges()
	}
	c.Changes = storeChanges(in.Changes)
	_, err := readReason(q, in.Correct && !callerOf(q.Context()).anonymous)
	if err != nil || in.Review == nil {
		return err
	}
	c.Correction, err = s.readReview(in)
	return err
}

// readReview adds up the changes of the parts.
func (s *Server) readReview(in *admin.GrantImport) (*ledger.ReviewedCorrection, error) {
	r := in.Review
	isUnfit := func(reference string) bool { return isUnfitChange(admin.GrantChange{Reference: reference}) }
	if min(r.Absent, r.Rejected, r.Exceeding) < 0 || len(r.AbsentExamples) > absentExamplesMax ||
		slices.ContainsFunc(r.AbsentExamples, isUnfit) {
		return nil, refuseChanges()
	}
	out := &ledger.ReviewedCorrection{
		Rejected: r.Rejected, Exceeding: r.Exceeding, Absent: r.Absent, AbsentExamples: r.AbsentExamples,
	}
	var sums []admin.GrantChangeSum
	var examples []admin.GrantChange
	for _, p := range in.Parts {
		digest, err := s.fingerprintChanges(p.Changes)
		if err != nil {
			return nil, err
		}
		out.Digests = append(out.Digests, digest)
		part := cmp.Or(p.Changes, new(admin.GrantChanges))
		examples = append(examples, part.Examples...)
		if len(part.Sums) > changeKindsMax || slices.ContainsFunc(part.Sums, isUnfitSum) ||
			len(examples) > grantimport.ExamplesMax || slices.ContainsFunc(part.Examples, isUnfitChange) {
			return nil, refuseChanges()
		}
		sums = grantimport.AddSums(sums, part.Sums...)
	}
	for _, sum := range sums {
		out.Sums = append(out.Sums, ledger.ChangeSum(sum))
		if sum.Kind == grantimport.KindCorrected || sum.Kind == grantimport.KindAdded {
			out.Rows += sum.Count
		}
	}
	_, examples = grantimport.SumChanges(examples)
	out.Examples = storeChanges(examples[:min(len(examples), changeExamplesMax)])
	return out, nil
}

// fingerprintChanges returns an element of ledger.ReviewedCorrection.Digests.
func (s *Server) fingerprintChanges(changes *admin.GrantChanges) (string, error) {
	if changes == nil {
		return "", nil
	}
	fingerprint, err := s.fingerprintList(changes)
	return hex.EncodeToString(fingerprint[:16]), err
}

// coversImport reports whether an approval covers all that a request for the same file would change. That is less than
// was approved if an earlier run has been interrupted.
func coversImport(approved, c *ledger.ApproveImport, parts []admin.GrantImportPart) bool {
	if (approved.Correction == nil) != (c.Correction == nil) {
		return false
	}
	if c.Correction == nil || len(c.Changes) > 0 && len(approved.Changes) > 0 {
		isNew := func(change ledger.ImportChange) bool { return !slices.Contains(approved.Changes, change) }
		return !slices.ContainsFunc(c.Changes, isNew)
	}
	for part, digest := range c.Correction.Digests {
		if digest != "" && !parts[part].Stuck && !hasDigest(approved, part, digest) {
			return false
		}
	}
	return true
}

func hasDigest(approved *ledger.ApproveImport, part int, digest string) bool {
	digests := approved.Correction.Digests
	return part < len(digests) && digests[part] == digest
}

// keepListAlone removes the digests from a request that lists its changes, so that it covers only what it shows.
func keepListAlone(c *ledger.ApproveImport) {
	if r := c.Correction; r != nil && len(c.Changes) > 0 {
		r.Digests, r.Sums, r.Examples = nil, nil, nil
		r.Rows = len(c.Changes)
	}
}

// selectApproved returns those changes of a part that an approval covers.
func (s *Server) selectApproved(approved *ledger.ApproveImport, in *admin.GrantRows) ([]admin.GrantChange, error) {
	if approved.Correction == nil || len(in.Changes) == 0 {
		return nil, nil
	}
	described, err := grantimport.DescribePart(in.Changes, len(approved.Parts), s.Suite.Sum)
	if err != nil {
		return nil, err
	}
	digest, err := s.fingerprintChanges(described)
	if err != nil || hasDigest(approved, in.Part, digest) {
		return in.Changes, err
	}
	return slices.DeleteFunc(in.Changes, func(c admin.GrantChange) bool {
		return !slices.Contains(approved.Changes, ledger.ImportChange(c))
	}), nil
}

// listImported returns a page of the imported grants that are in force, so that a correction can name those it lacks.
func (s *Server) listImported(_ http.ResponseWriter, q *http.Request) (any, error) {
	return readView(q.Context(), s, func(v ledger.View) (admin.ImportedGrants, error) {
		return grantimport.ListImported(v, q.URL.Query().Get("after"), importedPageMax, s.Now())
	})
}
