package admin

// This file carries out what two people have approved before the nodes started: the plan of a new region, or the
// beginning of the recovery of a restored one.

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/cluster/setup"
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/ledger"
)

// awaitsSetup reports whether the plan is not imported yet. Its last step creates the record of the upkeep.
func (s *Server) awaitsSetup() bool {
	return s.Config.SetupFile != "" && s.Ledger.InForce().Upkeep == nil
}

func (s *Server) importSetup(ctx context.Context) error {
	if !s.awaitsSetup() || s.Ledger.InForce().Format < ledger.FormatUpkeep {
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
	return s.applyCommand(ctx, &access.SetUpkeep{Recovery: content.Recovery, Issuer: content.Issuer, First: true})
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
	plan.finish(wanted, s.rulesToday())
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
	if err != nil || !approved.IsValid(s.Now()) {
		return errors.Join(err, errors.New("admin: the restore's approval is invalid or has expired: if no other copy of "+
			"the region runs, use gateway recovery begin"))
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
