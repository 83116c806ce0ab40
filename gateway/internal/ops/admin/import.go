package admin

// This file imports what the configuration names into the region's state: keys of platforms, rules, accounts and the
// first security officers. The leader does it. Newer directories are imported by package directorywatch.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/config"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/rulebook"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

const (
	importRetry = 500 * time.Millisecond // after an error
	importEvery = 2 * time.Second
	importBatch = 256      // accounts in one entry of the log
	importName  = "people" // under which the state knows that the import is complete
)

// RunImport imports whenever this node leads, until ctx ends.
func (s *Server) RunImport(ctx context.Context) error {
	if s.Config.Adapter.PeopleFile == "" && s.Ledger.Book() != nil {
		s.Logger.InfoContext(ctx,
			"no people file is configured, so the embedded account store starts without accounts")
	}
	return leader.Run(ctx, s.Log, func(ctx context.Context) error {
		for ctx.Err() == nil {
			wait := importEvery
			err := errors.Join(s.importPlatforms(ctx), s.importRules(ctx), s.importPeopleFile(ctx), s.importOfficers(ctx),
				s.importSetup(ctx), s.beginApprovedRecovery(ctx))
			if err != nil && ctx.Err() == nil {
				s.Logger.LogAttrs(ctx, leader.JudgeError(err),
					"failed to import the initial data that the configuration specifies; retrying",
					slog.String("error", err.Error()))
				wait = importRetry
			}
			leader.Pause(ctx, wait)
		}
		return nil
	})
}

func (s *Server) applyCommand(ctx context.Context, c state.Command) error {
	return refusalOf(s.Vault.Propose(ctx, s.Log, c))
}

func refusalOf(o state.Outcome, err error) error {
	if err == nil && o.Code != "" {
		return fmt.Errorf("admin: the command was rejected: %s %s", o.Code, o.Detail)
	}
	return err
}

func (s *Server) importRules(ctx context.Context) error {
	if len(s.Ledger.InForce().Rules.Versions()) > 0 {
		return nil
	}
	read, from := rulebook.LoadBuiltIn, s.Config.Region
	if s.Config.RulesFile != "" {
		read, from = rulebook.ReadEarlierFile, s.Config.RulesFile
	}
	rules, err := read(from)
	if err != nil {
		return fmt.Errorf("admin: rules: %w", err)
	}
	data, err := policy.EncodeRules(rules)
	if err != nil {
		return fmt.Errorf("admin: rules: %w", err)
	}
	return s.applyCommand(ctx, &ledger.SetRules{Rules: data})
}

// MissingImports says what the state still lacks of the configuration, for /readyz.
func (s *Server) MissingImports(ctx context.Context) []string {
	var missing []string
	known := s.Ledger.InForce().Platforms
	isAwaited := func(p config.Platform) bool { return known[p.KeyID] == nil && s.checkConfiguredKey(p) == nil }
	if slices.ContainsFunc(s.Config.Platforms, isAwaited) {
		missing = append(missing, "cannot confirm that the platform keys have been imported")
	}
	if s.awaitsSetup() {
		missing = append(missing, "cannot confirm that the setup's plan has been imported")
	}
	if s.checkImported(ctx) != nil {
		missing = append(missing, "cannot confirm that the accounts have been imported")
	}
	return missing
}

// importPlatforms registers the keys of the configuration that the state does not know, and revokes those that the
// configuration revokes. It changes nothing else about a known key, because the file may be older than the state.
func (s *Server) importPlatforms(ctx context.Context) error {
	known := s.Ledger.InForce().Platforms
	var failed error
	for _, p := range s.Config.Platforms {
		old := known[p.KeyID]
		if old == nil && s.checkConfiguredKey(p) == nil {
			record, err := s.platformOf(p)
			if err == nil {
				err = s.applyCommand(ctx, &access.RegisterPlatform{Platform: record})
			}
			if err != nil {
				failed = errors.Join(failed, err)
				continue
			}
		}
		if p.Revoked && (old == nil || old.Revoked.IsZero()) {
			failed = errors.Join(failed, s.applyCommand(ctx, &access.RevokePlatform{KeyID: p.KeyID, Reason: "configuration"}))
		}
	}
	return failed
}

// checkConfiguredKey rejects a key of the configuration that the state lacks, and that is too wide. Such a key is not
// imported and fails the status, but the node stays ready for all other keys.
func (s *Server) checkConfiguredKey(p config.Platform) error {
	if p.Revoked || s.Ledger.InForce().Platforms[p.KeyID] != nil {
		return nil
	}
	k, err := s.platformOf(p)
	if err != nil {
		return err
	}
	return s.checkKeyReach(&access.RegisterPlatform{Platform: k})
}

// platformOf converts a key of the configuration into a record of the state.
func (s *Server) platformOf(p config.Platform) (access.PlatformKey, error) {
	k, err := s.parsePlatformKey(client.PlatformKey{
		KeyID: p.KeyID, Platform: p.Platform, Region: p.Region, Public: p.Public, Roles: p.Granted(), For: p.For,
		RatePerSecond: p.RatePerSecond, CertDigest: p.CertDigest, CertSubject: p.CertSubject,
		Institutions: p.Institutions,
	})
	if err != nil {
		return k, fmt.Errorf("admin: platform key %s: %w", p.KeyID, err)
	}
	return k, nil
}

// checkImported returns nil once the accounts are in the state.
func (s *Server) checkImported(ctx context.Context) error {
	if s.Config.Adapter.PeopleFile == "" || s.Ledger.Book() == nil {
		return nil
	}
	return s.readState(ctx, func(v ledger.View) error {
		if !v.IsImported(importName) {
			return errors.New("admin: accounts are being imported")
		}
		return nil
	})
}

func (s *Server) importPeopleFile(ctx context.Context) error {
	if s.checkImported(ctx) == nil {
		return nil
	}
	people, err := config.LoadPeople(s.Config.Adapter.PeopleFile)
	if err == nil {
		err = s.checkOtherForms(people)
	}
	if err != nil {
		return err
	}
	return s.importPeople(ctx, people, importName, func(ctx context.Context, c *ledger.OpenAccounts) error {
		return s.applyCommand(ctx, c)
	})
}

// importPeople proposes people in batches. The last batch marks the import of that name as complete.
func (s *Server) importPeople(
	ctx context.Context, people config.People, name string, put func(context.Context, *ledger.OpenAccounts) error,
) error {
	year := s.Ledger.InForce().BenefitYear(s.Now())
	for i := 0; ; i += importBatch {
		end := min(i+importBatch, len(people.People))
		c := &ledger.OpenAccounts{}
		for _, p := range people.People[i:end] {
			who, facts, err := s.parseInsured(p, year)
			if err != nil {
				return err
			}
			a := ledger.NewAccount{Facts: facts}
			if a.Person, err = s.Vault.Person(who, s.Vault.NewPersonNumber()); err != nil {
				return err
			}
			c.Accounts = append(c.Accounts, a)
		}
		if end == len(people.People) {
			c.EndsImport = name
		}
		if err := put(ctx, c); err != nil || end == len(people.People) {
			return err
		}
	}
}

// parseInsured checks a person of a people file.
func (s *Server) parseInsured(p config.Person, year int) (person.Person, ledger.Facts, error) {
	f := ledger.Facts{Known: true, Year: year}
	who, err := person.Parse(cmp.Or(p.IDType, person.IDTypeResident), p.IDNumber, p.Name, s.Config.Region)
	if err == nil {
		who, err = s.Ledger.InForce().Rules.AdmitDocument(who, date.Of(s.Now()))
	}
	if err != nil {
		return who, f, fmt.Errorf("admin: invalid person in the people file: %w", err)
	}
	if _, err = fmt.Sscanf(p.Scheme+" "+p.Status, "%d %d", &f.Scheme, &f.Status); err != nil {
		return who, f, fmt.Errorf("admin: invalid scheme or status in the people file: %w", err)
	}
	if f.Balance, err = money.Parse(p.Balance); err != nil {
		return who, f, fmt.Errorf("admin: invalid balance in the people file: %w", err)
	}
	if p.YearOpening == "" {
		f.Opening, f.Provisional = f.Balance, true
		return who, f, nil
	}
	if f.Opening, err = money.Parse(p.YearOpening); err != nil {
		return who, f, fmt.Errorf("admin: invalid year_opening in the people file: %w", err)
	}
	return who, f, nil
}
