package runner

// This file starts the core systems of a testnet with --cores.

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"gongji/testnet/cores"
	"gongji/testnet/topology"
)

// startCores starts the core systems of a plan that has them.
func (f *Federation) startCores(ctx context.Context) error {
	if !f.plan.Cores {
		return nil
	}
	var err error
	if f.cores, err = cores.Start(ctx, topology.Layout{Dir: f.o.Dir}, f.plan, f.o.Gateway); err != nil {
		return err
	}
	if err = f.setCoreClock(ctx, f.Clock()); err != nil {
		return errors.Join(err, f.stopCores())
	}
	names := map[string]string{
		topology.DatabasePostgres: "PostgreSQL", topology.DatabaseMySQL: "MySQL", topology.DatabaseMariaDB: "MariaDB",
	}
	return f.printProgress("Core systems: Beijing's accounts are in %s, and Shanghai's are in the reference server on %s.",
		names[f.plan.CoreDatabase()], f.plan.CoreAddress())
}

func (f *Federation) setCoreClock(ctx context.Context, clock topology.Clock) error {
	if f.cores == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, settleWait)
	defer cancel()
	return f.cores.SetClock(ctx, clock)
}

func (f *Federation) stopCores() error {
	if f.cores == nil {
		return nil
	}
	return f.cores.Stop()
}

// importPeople imports Fuzhou's people into the embedded book, from a file as an office would save it. It does so
// once.
func (f *Federation) importPeople(ctx context.Context) error {
	if !f.plan.Cores {
		return nil
	}
	table := topology.Layout{Dir: f.o.Dir}.PeopleTable()
	done := table + ".imported"
	if _, err := os.Stat(done); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, n := range f.plan.Nodes() {
		if n.Region != topology.BookRegion {
			continue
		}
		if err := f.o.Gateway(ctx, "people", "import", table, "--admin", n.AdminURL()); err != nil {
			return err
		}
		break
	}
	if err := os.WriteFile(done, nil, 0o600); err != nil {
		return fmt.Errorf("runner: %w", err)
	}
	return f.printProgress("Imported Fuzhou's people from %s.", table)
}
