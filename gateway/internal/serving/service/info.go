package service

// This file reads the commitment text and the state of a recovery.

import (
	"context"
	"encoding/hex"

	"gongji/gateway/client"
	"gongji/gateway/internal/fsm/ledger"
)

// Commitment is the text in force.
func (s *Service) Commitment(_ context.Context) (client.Commitment, error) {
	r, err := s.currentRules()
	if err != nil {
		return client.Commitment{}, err
	}
	digest := s.Vault.Hash([]byte(r.Commitment.TextZH))
	return client.Commitment{
		Version: r.Commitment.Version, Digest: hex.EncodeToString(digest[:]),
		Text: r.Commitment.Text, TextZH: r.Commitment.TextZH,
	}, nil
}

// Info says whether the region is recovering after a restore, and what it may have lost.
func (s *Service) Info(ctx context.Context) (client.Info, error) {
	h, err := read(ctx, s, ledger.View.History)
	awaitsRepair := s.Ledger.InForce().CoreLoss.IsRecovering // Resent top-ups and bills would fail until then.
	out := client.Info{
		Region: string(s.Self), Recovering: h.InRecovery() || awaitsRepair, Incomplete: isIncomplete(h) && !h.Practice,
		LostFrom: client.FormatTime(h.EarliestLoss(s.Ledger.InForce().Format)),
	}
	if h.Stage != ledger.StageRestored {
		out.LostUntil = client.FormatTime(h.Began)
	}
	return out, err
}

// isIncomplete reports whether records of the lost interval may still be recovered.
func isIncomplete(h ledger.History) bool {
	return h.InRecovery() || len(h.Pending)+len(h.Unsettled) > 0
}
