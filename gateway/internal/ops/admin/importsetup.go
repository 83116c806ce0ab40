package admin

// This file carries out what two people have approved before the nodes started: the plan of a new region, or the
// beginning of the recovery of a restored one.

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/cluster/setup"
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

// awaitsSetup reports whether the plan is not imported yet. Its last step creates the record of the upkeep.
func (s *Server) awaitsSetup() bool {
	return s.Config.SetupFile != "" && s.Ledger.InForce().Upkeep == nil
}

// putApproversFirst returns the officers, beginning with those who have approved the plan. Only two of them are
// imported before the plan, and it needs the approvals of those two.
func putApproversFirst(officers []admin.Enrollment, setupFile string) ([]admin.Enrollment, error) {
	var file setup.File
	if err := readJSONFile(setupFile, &file); err != nil {
		return nil, fmt.Errorf("admin: setup_file: %w", err)
	}
	var approvers, others []admin.Enrollment
	for _, o := range officers {
		if slices.ContainsFunc(file.Approvals, func(a setup.Approval) bool { return a.Name == o.Registration.Name }) {
			approvers = append(approvers, o)
		} else {
			others = append(others, o)
		}
	}
	return append(approvers, others...), nil
}

func (s *Server) importSetup(ctx context.Context) error {
	if !s.awaitsSetup() {
		return nil
	}
	var file setup.File
	if err := readJSONFile(s.Config.SetupFile, &file); err != nil {
		return fmt.Errorf("admin: setup_file: %w", err)
	}
	known, officers := map[string]bool{}, map[string][]byte{}
	err := s.readState(ctx, func(v ledger.View) error {
		return v.Operators(func(o *access.OperatorRecord) bool {
			if known[o.Registration.Name] = true; o.Role == operator.RoleSecurity && o.State == access.OperatorActive {
				officers[o.Registration.Name] = o.Registration.Public
			}
			return true
		})
	})
	if err != nil {
		return err
	}
	content, by, err := file.Verify(s.Suite, s.Config.Region, officers)
	if err != nil {
		return err
	}
	ctx = context.WithValue(ctx, callerKey{}, caller{name: by[0]})
	for _, e := range content.Staff {
		if !known[e.Registration.Name] && err == nil {
			err = s.applyCommand(ctx, &access.PutOperator{Registration: e.Registration, Role: e.Role, By: by[0], Second: by[1]})
		}
	}
	if err = errors.Join(err, s.importFirstInstitutions(ctx, content.Institutions)); err != nil {
		return err
	}
	for _, e := range file.Events {
		s.auditSetup(ctx, e)
	}
	return s.applyCommand(ctx, &access.SetUpkeep{
		Recovery: content.Recovery, Issuer: content.Issuer, First: true, SafeEncrypted: content.SafeEncrypted,
	})
}

func (s *Server) importFirstInstitutions(ctx context.Context, list []admin.Institution) error {
	if len(list) == 0 {
		return nil
	}
	wanted, err := parseInstitutions(&admin.InstitutionImport{Put: list})
	if err != nil {
		return err
	}
	var plan institutionPlan
	plan.finish(wanted, nil)
	return s.putInstitutions(ctx, plan.put, ledger.InstitutionBatchMax)
}

// beginApprovedRecovery begins the recovery of a region that gateway region restore has restored. That fences the old
// nodes. It waits for the newest directory, because the recovery asks the peers that the directory lists.
func (s *Server) beginApprovedRecovery(ctx context.Context) error {
	in := s.Ledger.InForce()
	if in.History.Stage != ledger.StageRestored || in.History.Practice || in.Directory == nil {
		return nil
	}
	var approved setup.Restored
	err := readJSONFile(filepath.Join(s.Config.DataDir, setup.RestoredFile), &approved)
	if errors.Is(err, fs.ErrNotExist) || err == nil && in.Directory.Version() < approved.Directory {
		return nil
	}
	obstacle := s.findObstacle(ctx, &approved, err)
	if before := s.obstacle.Swap(obstacle); obstacle != nil {
		if before == nil || before.What != obstacle.What {
			s.Logger.WarnContext(ctx, "the recovery does not begin automatically", slog.String("reason", obstacle.What.EN))
		}
		return nil
	}
	c, err := s.newBeginning(ctx, in.History)
	if err != nil {
		return err
	}
	ctx = context.WithValue(ctx, callerKey{}, caller{name: approved.Approvers[0]})
	err = checkOutcome(s.proposeAudited(ctx, eventRecoveryBegun, c.object, c.command,
		access.Attr("second", strings.Join(approved.Approvers[1:], " "))))
	for i := 0; i < len(approved.Events) && err == nil; i++ {
		s.auditSetup(ctx, approved.Events[i])
	}
	return err
}

// findObstacle returns why a restore's approval is not enough to begin the recovery, or nil. The old nodes may have
// returned since the approval, or the restore may have read a copy of the target of a region that still runs.
func (s *Server) findObstacle(ctx context.Context, approved *setup.Restored, unread error) *admin.Finding {
	f := &admin.Finding{Step: "recovery", Failed: true, Fix: admin.Words{
		EN: "If the region runs elsewhere, stop these nodes and delete their folders. Otherwise check that you have " +
			"restored the newest backup, and run gateway recovery begin.",
		ZH: "如果统筹区仍在别处运行，请停止这些节点并删除其目录；否则请确认还原的是最新的备份，再执行 gateway recovery begin。",
	}}
	mark, err := s.Shipper.Target.ReadMark(ctx)
	if cause := errors.Join(unread, err); cause != nil {
		f.Seen = cause.Error()
	}
	switch {
	case err != nil || mark.History == "":
		f.What = admin.Words{
			EN: "backup.target is empty or unavailable, so it cannot show that the old nodes have stopped",
			ZH: "backup.target 为空或不可用，无法据此确认旧节点已停止",
		}
	case mark.Index == 0:
		f.What = admin.Words{
			EN: "backup.target has no backup of its newest generation, so the region may be running with another target",
			ZH: "backup.target 中没有其最新一代的备份，本统筹区可能正使用其他备份位置运行",
		}
	case unread == nil && mark != approved.Quiet:
		f.What = admin.Words{
			EN: "backup.target differs from what the restore has read, so the old nodes may be running",
			ZH: "backup.target 与还原时读到的内容不同，旧节点可能仍在运行",
		}
	case unread != nil || !approved.IsValid(s.Now()):
		f.What = admin.Words{EN: "the restore's approval is invalid or has expired", ZH: "还原的批准无效或已过期"}
	default:
		return nil
	}
	return f
}

// listObstacle returns the leader's last result of findObstacle, until the recovery begins.
func (s *Server) listObstacle(in ledger.InForce) []admin.Finding {
	if f := s.obstacle.Load(); f != nil && leader.Leads(s.Log) && in.History.Stage == ledger.StageRestored {
		return []admin.Finding{*f}
	}
	return nil
}
