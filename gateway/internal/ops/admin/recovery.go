package admin

// This file has the calls of the recovery after a restore.

import (
	"context"
	"net/http"
	"slices"
	"strconv"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

const (
	eventRecoveryBegun    = "recovery_begun"
	eventRecoveryFinished = "recovery_finished"
	eventPeerIgnored      = "peer_ignored"
	eventHoldAttributed   = "hold_attributed"
)

func (s *Server) showRecovery(_ http.ResponseWriter, q *http.Request) (any, error) {
	var out admin.Recovery
	at, stale, err := s.Service.ReadAnyState(q.Context(), func(v ledger.View) error {
		var failed error
		out, failed = s.newJudge().DescribeRecovery(v, s.Ledger.InForce().Directory)
		return failed
	})
	out.AsOf, out.Stale = at, stale
	return out, err
}

func (s *Server) readHistory(ctx context.Context) (ledger.History, error) {
	return readView(ctx, s, ledger.View.History)
}

// refuseStep refuses a step that does not fit the stage of the recovery.
func refuseStep(detail, detailZH string) error {
	p := problemOf(code.WrongState, detail, detailZH)
	p.Title, p.TitleZH = "This step is not allowed at the current stage of the recovery.", "恢复处理的当前阶段不允许此操作。"
	return refusalError{p}
}

// checkRecovering returns nil if the region is in a recovery that can go ahead.
func checkRecovering(h ledger.History) error {
	switch {
	case !h.InRecovery():
		return refuseStep("This region is not in recovery. Either it was not restored, or its recovery has finished. See "+
			"gateway recovery show.",
			"本统筹区不在恢复处理中：未从备份恢复，或恢复处理已结束。请查看 gateway recovery show。")
	case h.Practice:
		return refuseStep("This is a practice restore, which contacts no other system and cannot be reopened. "+
			"To recover the region, run gateway restore without --practice.",
			"这是恢复演练，不连接其他系统，也无法恢复支付。如需正式恢复，请执行不带 --practice 的 gateway restore。")
	}
	return nil
}

func (s *Server) beginRecovery(_ http.ResponseWriter, q *http.Request) (*change, error) {
	h, err := s.readHistory(q.Context())
	if err != nil {
		return nil, err
	}
	if h.Stage == ledger.StageComparing {
		return nil, refuseStep("The recovery has already begun. See gateway recovery show.",
			"恢复处理已经开始，请查看 gateway recovery show。")
	}
	return s.newBeginning(q.Context(), h)
}

// newBeginning chooses the next generation. The time makes it higher than a generation that only an unreachable core
// system or backup target remembers, so an error from those is no reason to wait.
func (s *Server) newBeginning(ctx context.Context, h ledger.History) (*change, error) {
	if err := checkRecovering(h); err != nil {
		return nil, err
	}
	c := &ledger.BeginRecovery{Generation: h.Generation, Epoch: h.Epoch}
	if h.Stage == ledger.StageRestored {
		highest, _ := s.HighestGeneration(ctx)
		now := uint64(max(s.Now().Unix(), 0)) //nolint:gosec // not negative
		c.Generation, c.Epoch = max(highest+1, h.Generation+1, now), s.Exchange.NewEpoch()
	}
	return &change{event: eventRecoveryBegun, object: strconv.FormatUint(c.Generation, 10), command: c}, nil
}

// beginLink restarts a link. A recovery chooses the epoch of every link itself.
func (s *Server) beginLink(w http.ResponseWriter, q *http.Request) (*change, error) {
	c, err := s.linkChange("link_epoch_begun", s.beginEpoch)(w, q)
	if err != nil {
		return nil, err
	}
	h, err := s.readHistory(q.Context())
	if err != nil || !h.InRecovery() {
		return c, err
	}
	return nil, refuseStep("This region is in recovery, which restarts every link. Run gateway recovery begin, or see "+
		"gateway recovery show.", "本统筹区正在恢复处理中，所有链路将随之重启。请执行 gateway recovery begin，或查看 gateway recovery show。")
}

func (s *Server) finishRecovery(_ http.ResponseWriter, q *http.Request) (*change, error) {
	h, err := s.readHistory(q.Context())
	if err == nil {
		err = checkRecovering(h)
	}
	switch {
	case err != nil:
		return nil, err
	case h.Stage == ledger.StageRestored:
		return nil, refuseStep("The recovery has not begun. Run gateway recovery begin first.",
			"恢复处理尚未开始，请先执行 gateway recovery begin。")
	case slices.Contains(h.Pending, federation.Region(s.Config.Region)):
		return nil, refuseStep("The core system has not been read yet. Wait for it with gateway recovery show --wait 2m.",
			"尚未读取完核心系统，请用 gateway recovery show --wait 2m 等待。")
	}
	c := &ledger.FinishRecovery{Generation: h.Generation}
	return &change{event: eventRecoveryFinished, object: strconv.FormatUint(c.Generation, 10), command: c}, nil
}

func (s *Server) ignorePeer(peer federation.Region, _ *ledger.LinkRecord) state.Command {
	return &ledger.IgnorePeer{Generation: s.Ledger.InForce().History.Generation, Peer: peer}
}
