package nodecmd

import (
	"context"

	"gongji/gateway/command/internal/cli"
	"gongji/gateway/config"
	"gongji/gateway/core"
)

// CoreCommands are the commands about the core system that a configuration names.
type CoreCommands struct {
	Check   coreCheck   `cmd:"" help:"Test a live core system with a test account, and write a report."`
	Migrate coreMigrate `cmd:"" help:"Create or update the adapter's own tables in the database."`
	Repair  coreRepair  `cmd:"" help:"Repeat the movements that a restored core system has lost (two operators)."`
}

// coreFlags names the configuration of the core system.
type coreFlags struct {
	Config string `default:"gateway.yaml" placeholder:"FILE" help:"Configuration with an adapter section."`
}

type coreMigrate struct {
	coreFlags

	Owner string `placeholder:"FILE" help:"Connection file of a database user who can create a schema."`
	Print bool   `help:"Print the SQL for an empty database, and change nothing."`
}

// Run makes the tables.
func (m *coreMigrate) Run(ctx context.Context, p *cli.Program) error {
	c, err := config.LoadAdapter(m.Config)
	if err != nil {
		return err
	}
	told, err := core.Migrate(ctx, c, core.Migration{OwnerFile: m.Owner, Print: m.Print})
	if err != nil {
		return err
	}
	return p.Print("%s\n", told)
}
