package api

// This file audits the calls that reveal something about people. It finds the payments and grants in the
// response itself, so a new read is audited without any code of its own.

import (
	"bytes"
	"context"
	"net/http"
	"slices"
	"strings"

	"gongji/gateway/internal/audit/auditwriter"
	"gongji/gateway/internal/fsm/ledger"
)

// isImpersonal reports whether a read has the same kind of response whoever is insured here.
func isImpersonal(id string) bool {
	return slices.Contains([]string{
		"getCommitment", "getRules", "listRegions", "getInfo", certificateID, "getNoticeKeys", "getNoticeAddresses",
	}, id)
}

// auditRead records what a call has revealed. The retry of a write is a read too, because it returns the current state.
// A daily bill is recorded by the node that sends it.
func (c *call) auditRead(ctx context.Context, op *operation, a answer, err error) {
	if c.AuditRead == nil || op.Write && !a.replay || isImpersonal(op.ID) || op.ID == dailyBillID {
		return
	}
	r := auditwriter.Read{Person: c.subject.person, Refused: err != nil}
	switch {
	case err != nil:
		if status := c.completeProblem(apiError(err, false)).Status; !isBusinessResult(status) {
			return
		}
	case c.subject.list != "":
		r.List = c.subject.list
	default:
		r.IDs = findIDs(a.body)
		if strings.Contains(op.Path, "_id}") {
			id, _ := c.pathID() // The operation has checked it.
			r.IDs = append(r.IDs, id)
		}
		// A quote repeats the unknown grants that its request named.
		r.IDs = slices.DeleteFunc(r.IDs, func(id string) bool { return op.ID == "quote" && namesNumber(strings.ToUpper(id)) })
	}
	if r.Person == nil && r.List == "" && len(r.IDs) == 0 {
		return // an empty poll, or an ID that was not found
	}
	r.Platform, r.Call = c.caller.Platform, op.ID
	if c.caller.key != nil {
		r.Key = c.caller.key.KeyID
	}
	c.AuditRead(ctx, r)
}

// auditBill records a daily bill. The leader has verified the request's key.
func (s *Server) auditBill(r *http.Request, q ledger.DayQuery) {
	if s.AuditRead == nil {
		return
	}
	reader := auditwriter.Reader{Platform: UnsignedPlatform, Key: r.Header.Get(headerKey), Call: dailyBillID}
	if reader.Key != "" {
		reader.Platform = "?" // This node may not have applied the key's registration yet.
		if key := s.Keys(reader.Key); key != nil {
			reader.Platform = key.Platform
		}
	}
	s.AuditRead(r.Context(), auditwriter.Read{Reader: reader, List: nameList(q)})
}

// nameList names the list that a query reads. A key that works for all platforms can ask for any text as the owner.
func nameList(q ledger.DayQuery) string {
	if namesNumber(strings.ToUpper(q.Platform)) {
		q.Platform = "(withheld)"
	}
	return auditwriter.NameList(q.Platform, q.Day)
}

// findIDs returns the values of payment_id and grant_id in a JSON document. A platform's own texts cannot imitate
// these members, because their quotation marks are escaped.
func findIDs(body []byte) []string {
	var ids []string
	for _, member := range []string{`"payment_id":"`, `"grant_id":"`} {
		for _, rest, ok := bytes.Cut(body, []byte(member)); ok; _, rest, ok = bytes.Cut(rest, []byte(member)) {
			id, _, _ := bytes.Cut(rest, []byte(`"`))
			ids = append(ids, string(id))
		}
	}
	return ids
}
