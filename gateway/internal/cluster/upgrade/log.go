package upgrade

// This file keeps commands out of the log that would stop a member with an older program.

import (
	"context"

	"gongji/consensus"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/record"
)

// Refusal is the outcome of what needs a newer effects version than the region has.
func Refusal() state.Outcome {
	return state.Outcome{
		Code: code.WrongState,
		Detail: "This feature is available only after all nodes of the region are upgraded. /readyz lists the nodes " +
			"that are not upgraded yet.",
		DetailZH: "本统筹区全部节点升级后方可使用此功能。/readyz 会列出尚未升级的节点。",
	}
}

// HasVersion reports whether the region has reached an effects version. It never falls, so only a no needs the newest
// state.
func HasVersion(ctx context.Context, log consensus.Log, l *ledger.Ledger, version int) (bool, error) {
	if l.InForce().Format >= version {
		return true, nil
	}
	format, err := leader.ReadState(ctx, log, l, ledger.View.Format)
	return format >= version, err
}

// Propose proposes a command if every member knows it, and responds with Refusal otherwise. While the gate is closed,
// the error is consensus.ErrNoLeader, so the caller retries.
func Propose(ctx context.Context, log consensus.Log, l *ledger.Ledger, command []byte) ([]byte, error) {
	if !passes(l, command) {
		return nil, consensus.ErrNoLeader
	}
	if l.InForce().Format == ledger.FormatNewest {
		return log.Propose(ctx, command)
	}
	needed, err := ledger.FindFormat(command)
	if err != nil {
		return nil, err
	}
	known, err := HasVersion(ctx, log, l, needed)
	if err != nil {
		return nil, err
	}
	if !known {
		return record.Encode(new(Refusal())), nil
	}
	return log.Propose(ctx, command)
}
