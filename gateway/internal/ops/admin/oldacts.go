package admin

// This file makes acts of two persons with the commands of release 0.1.0, while a member may still run it.

import (
	"context"
	"net/http"

	"gongji/gateway/internal/cluster/upgrade"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/ledger"
)

// proposeAct stores an act with its command if all members can, and else with its request alone.
func (s *Server) proposeAct(ctx context.Context, p *access.ProposeChange) error {
	whole, err := upgrade.HasVersion(ctx, s.Log, s.Ledger, ledger.FormatNotices)
	if err != nil {
		return err
	}
	if whole {
		return checkOutcome(s.proposeCommand(ctx, p))
	}
	if needed, err := ledger.FindFormat(p.Change.Command); err != nil || needed > ledger.FormatFirst {
		return checkOutcome(upgrade.Refusal(), err)
	}
	return checkOutcome(s.proposeCommand(ctx, &p.Act))
}

// approveInSteps makes three entries of approval, command and result. The log takes one approval only, so the command
// is never applied twice; if the node stops in between, the act stays approved.
func (s *Server) approveInSteps(q *http.Request, c *access.ApproveAct) (any, error) {
	command, err := ledger.DecodeCommand(c.Change.Command)
	if err != nil {
		return nil, err
	}
	decision := &access.DecideAct{ID: c.ID, Digest: c.Digest, By: c.By, Approve: true}
	ctx := context.WithoutCancel(q.Context()) // a caller who hangs up leaves no act half done
	if err = checkOutcome(s.proposeCommand(ctx, decision)); err != nil {
		return nil, err
	}
	audited := command
	if line := access.NameSecond(command, c.Change.Line, c.By); line.Event != "" {
		audited = &access.OperatorCommand{Line: line, Command: ledger.EncodeCommand(command)}
	}
	if c.Change.Outcome, err = s.proposeCommand(ctx, audited); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, operatorTimeout)
	defer cancel()
	err = s.readState(ctx, func(v ledger.View) error {
		decision.Status, decision.Result, err = s.resultOf(v, &access.ActRecord{State: access.ActDone, Change: c.Change})
		return err
	})
	if err != nil {
		return nil, err
	}
	return s.decideAct(q.WithContext(ctx), decision)
}
