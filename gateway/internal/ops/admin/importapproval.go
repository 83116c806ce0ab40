package admin

// This file has the dual control of imports, which only a node without operators lacks. A version of the rules is small
// enough to be part of its approval request. A list of people or institutions is not, so two operators approve its
// digest and totals, as they do for grants. The list is then sent again.

import (
	"context"
	"encoding/hex"
	"slices"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/record"
)

// fingerprintList returns a keyed digest of what a call's body was decoded into.
func (s *Server) fingerprintList(list any) ([32]byte, error) {
	text, err := encodeRequest(list)
	if err != nil {
		return [32]byte{}, err
	}
	digest := s.Suite.Sum(text)
	return s.Vault.Fingerprint(digest[:])
}

// nameList returns the digest by which operators and the audit log know a list.
func (s *Server) nameList(parts ...ledger.ImportPart) string {
	var all [][]byte
	for i := range parts {
		all = append(all, parts[i].Fingerprint[:])
	}
	sum := s.Suite.Sum(all...)
	return "i-" + hex.EncodeToString(sum[:importIDBytes])
}

// requestList returns nil if the list is approved. Otherwise it returns the approval request, which it creates if there
// is none.
func (s *Server) requestList(ctx context.Context, path string, c *ledger.ApproveImport) (*admin.PendingAct, error) {
	approved, err := s.findImport(ctx, c.ID)
	if err != nil || approved.IsValid(s.Now()) && coversList(&approved.Order, c) {
		return nil, err
	}
	sum := s.Suite.Sum(record.Encode(c))
	c.By = callerOf(ctx).name
	return s.requestApproval(ctx, path, map[string]string{"list": c.List.Digest, "summary": hex.EncodeToString(sum[:])}, c)
}

// coversList reports whether an approval is for the same list, and has shown at least its changes.
func coversList(approved, c *ledger.ApproveImport) bool {
	most, asked := approved.List.People, c.List.People
	return slices.Equal(approved.Parts, c.Parts) &&
		(len(most) == 0 || slices.EqualFunc(most, asked, ledger.CoversChanges))
}

// requestApproval returns the pending approval request of an import, which it creates if there is none.
func (s *Server) requestApproval(
	ctx context.Context, path string, request map[string]string, c *ledger.ApproveImport,
) (*admin.PendingAct, error) {
	act, err := s.proposeOnce(ctx, path, request, func() (*change, error) { return &change{command: c}, nil })
	if err != nil {
		return nil, err
	}
	return &admin.PendingAct{ID: act.ID, Digest: act.Digest, ExpiresInSeconds: int(access.ActTimeout.Seconds())}, nil
}
