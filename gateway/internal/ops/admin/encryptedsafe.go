package admin

// This file records and reports whether the region's offline keys are encrypted. No node ever sees them, so the state
// has what gateway region create or gateway region upkeep has found.

import (
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

func (s *Server) adviseSafe(in ledger.InForce) []admin.Finding {
	if s.Config.Operators.None || !leader.Leads(s.Log) || in.Upkeep != nil && in.Upkeep.SafeEncrypted || s.awaitsSetup() {
		return nil
	}
	fix := admin.Words{
		ZH: "请执行 gateway region upkeep SAFE，见 docs/operations/setup.md。",
		EN: "Run gateway region upkeep SAFE. See docs/operations/setup.md.",
	}
	return []admin.Finding{{
		Step: "safe", Fix: fix, Failed: in.Upkeep != nil, // A region without the upkeep has no way to report it.
		What: admin.Words{ZH: "尚未确认离线目录中的密钥已加密", EN: "the keys in the safe are not known to be encrypted"},
	}}
}
