package service

// This file lets platforms name a grant by the ID that it had before a restore.

import (
	"context"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
)

// CurrentGrantID returns the ID under which a lost grant was created again, and any other ID unchanged. It returns
// not_found with advice for a grant that may be lost and has not been created again.
func (s *Service) CurrentGrantID(ctx context.Context, id string) (string, error) {
	in := s.Ledger.InForce()
	if in.History.Began.IsZero() || homeOf(id) != string(s.Self) {
		return id, nil
	}
	return read(ctx, s, func(v ledger.View) (string, error) {
		current, err := v.CurrentGrantID(id)
		if err != nil || in.History.InRecovery() || !in.MayHaveLostGrant(s.Now(), s.Self, id) {
			return current, err
		}
		if g, failed := v.Grant(current); g != nil || failed != nil {
			return current, failed
		}
		return "", s.newExplainedRefusal(code.NotFound,
			"This region has no such grant, but a restore may have lost it. This request was not stored. If you "+
				"send the grant's creation again, send this request again afterward.",
			"本统筹区没有该授权，它可能已在还原时丢失。本请求未被保存。如果重新发送该授权的建立请求，请随后再次发送本请求。")
	})
}
