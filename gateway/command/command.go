// Package command is the command line of the gateway. It runs a node, and provides the commands for a region's
// operators and for the federation authority. docs/reference/commands.md is generated from the commands' help.
package command

//go:generate go test . -count=1 -run ^TestReferenceIsCurrent$ -rewrite

import (
	"context"
	_ "embed"
	"errors"
	"io"
	"io/fs"
	"time"

	"github.com/alecthomas/kong"

	"gongji/gateway/config"
	"gongji/gateway/usage"
)

// ErrUsage: the command line is invalid. The text of the error says why.
var ErrUsage = errorf("the command line is invalid")

// ErrRefused: a check failed, or the region rejected the request. The reasons are in the text or have been printed.
var ErrRefused = errorf("the command failed for the reasons shown above")

// Program is one run of the command line.
type Program struct {
	Stdout io.Writer
	Stderr io.Writer
	// Serve runs one node with the configuration of a file until ctx ends.
	Serve func(ctx context.Context, configFile string) error
	// Host runs nodes of many regions until ctx ends.
	Host func(ctx context.Context, c config.Host) error
	// Backup copies a node's state into a new folder, Restore fills the empty folder of a node with it; the text says
	// what was copied.
	Backup  func(c config.Config, to string) (string, error)
	Restore func(c config.Config, from string) (string, error)
	// MoveOffline tells a stopped node that the members are where its configuration says.
	MoveOffline func(c config.Config) error
	// Protect disables core dumps before a setup handles keys. It may be nil.
	Protect func() error
	// Ask prints a question and returns the line that the user types; Secret does not show what is typed. Nil: there is no
	// user to ask.
	Ask    func(question string) (string, error)
	Secret func(question string) ([]byte, error)
	// Terminal has the answers to questions about a file, which go to Stderr. If it is nil, no such question is asked.
	Terminal io.Reader
	// Now is the clock; nil: the system's.
	Now func() time.Time
	// LookupEnv reads an environment variable. If it is nil, the program uses no variable, locale or profile.
	LookupEnv func(name string) (string, bool)

	command string // the running command, such as "acts show"

	out, err voice // for Stdout and for Stderr
}

const description = "Gongji Gateway lets a medical-insurance account pay relatives' bills across regions."

//go:embed examples.txt
var examples string

// groups are the headings of commands and flags in the help.
var groups = []kong.Group{
	{Key: "run", Title: "Run and maintain nodes"},
	{Key: "setup", Title: "Set up a region or a federation"},
	{Key: "access", Title: "Log in and approve"},
	{Key: "operate", Title: "Monitor and repair payments"},
	{Key: "accounts", Title: "Manage accounts and audits"},
	{
		Key: "connection", Title: "Connection flags:",
		Description: "Set these once in the environment or in a profile (docs/reference/commands.md). " +
			"Examples without --admin assume that they are set.",
	},
}

// commandLine is the whole command line. kong reads commands and flags from its fields.
type commandLine struct {
	Serve      serve              `cmd:"" default:"withargs" group:"run" help:"Run one node."`
	Host       hostServe          `cmd:"" advanced:"" group:"run" help:"Run the nodes of many regions in one process."`
	Idle       idle               `cmd:"" advanced:"" group:"run" help:"Keep a container running without a node."`
	Check      nodeCheck          `cmd:"" advanced:"" group:"run" help:"Check that a node can start, and suggest fixes."`
	Members    memberCommands     `cmd:"" group:"run" help:"List, add, replace, move and remove the region's nodes."`
	Leadership leadershipCommands `cmd:"" advanced:"" group:"run" help:"Make another node the leader."`
	Drain      drain              `cmd:"" advanced:"" group:"run" help:"Take a node out of service, or put it back."`
	Backup     backup             `cmd:"" group:"run" help:"Create, list and verify backups."`
	Restore    restore            `cmd:"" advanced:"" group:"run" help:"Restore one node of a lost region by hand."`
	Recovery   recoveryCommands   `cmd:"" group:"run" help:"Rebuild missing data after a restore, and reopen the region."`

	Region    regionCommands `cmd:"" group:"setup" help:"Set up a new region, or restore a lost one."`
	Office    officeCommands `cmd:"" group:"setup" help:"Admit regions, as the federation authority."`
	Directory directory      `cmd:"" advanced:"" group:"setup" help:"Edit, sign and publish the federation's member list."`
	Cert      certificates   `cmd:"" advanced:"" group:"setup" help:"Request, issue, check and revoke SM2 certificates."`
	Keys      keys           `cmd:"" group:"setup" help:"Renew, veto, rotate and destroy secret keys."`
	Kafka     kafkaCommands  `cmd:"" advanced:"" group:"setup" help:"Create and check the region's Kafka topics and ACLs."`
	Core      coreSystem     `cmd:"" advanced:"" group:"setup" help:"Test the core system, and create its tables."`
	Rules     rules          `cmd:"" group:"setup" help:"Manage payment rules: rules check, rules diff, rules apply."`
	Platforms platforms      `cmd:"" group:"setup" help:"Register platform keys, and test calls to the platform API."`
	Notices   notices        `cmd:"" advanced:"" group:"setup" help:"Manage the platforms' notices (webhooks)."`

	Institutions institutions `cmd:"" group:"setup" help:"Import and list the designated hospitals and pharmacies."`

	Login     login       `cmd:"" group:"access" help:"Log in to the admin API."`
	Logout    logout      `cmd:"" advanced:"" group:"access" help:"End your session."`
	Whoami    sessionShow `cmd:"" advanced:"" group:"access" help:"Show who is logged in."`
	Operators operators   `cmd:"" group:"access" help:"Enroll, list, add, lock and remove operators."`
	Acts      acts        `cmd:"" group:"access" help:"List, approve and reject approval requests (dual control)."`

	Status  regionStatus    `cmd:"" group:"operate" help:"Show the health of a running region."`
	Watch   regionWatch     `cmd:"" advanced:"" group:"operate" help:"Show live whether payments work."`
	Console consoleLink     `cmd:"" group:"operate" help:"Print a link that opens the web console in your session."`
	Payment paymentCommands `cmd:"" group:"operate" help:"Find payments, and list unfinished work."`
	Holds   holds           `cmd:"" group:"operate" help:"List and resolve holds that are in doubt."`
	Refunds refundCommands  `cmd:"" advanced:"" group:"operate" help:"Retry unfinished refunds."`
	Alarms  alarmCommands   `cmd:"" group:"operate" help:"List, show and resolve money alarms."`
	Pause   pauseCommands   `cmd:"" group:"operate" help:"Pause and reopen new payments."`
	Links   links           `cmd:"" advanced:"" group:"operate" help:"Show and repair the links to peer regions."`

	People    people            `cmd:"" group:"accounts" help:"Import insured persons, and enter their life events."`
	Grants    grantCommands     `cmd:"" group:"accounts" help:"Import an old system's bindings, and export grants."`
	Book      book              `cmd:"" advanced:"" group:"accounts" help:"Post to and export the embedded account store."`
	Reconcile reconcileCommands `cmd:"" group:"accounts" help:"Compare and close business days."`
	Clearing  clearingCommands  `cmd:"" group:"accounts" help:"Show, export and confirm the monthly clearing."`
	Audit     audit             `cmd:"" group:"accounts" help:"Export, read and verify the audit log."`
	Evidence  evidenceCommands  `cmd:"" advanced:"" group:"accounts" help:"Verify evidence bundles and archives offline."`
	Retention retentionCommands `cmd:"" advanced:"" group:"accounts" help:"Delete expired archives and identities."`

	Help  usage.HelpCommands `embed:""`
	Usage usage.Commands     `embed:""`

	// Old forms, which scripts may still use.
	Platform platformCommands `cmd:"" hidden:"" replacedby:"platforms" help:"Test calls to the platform API."`
	Keyring  keyring          `cmd:"" hidden:"" replacedby:"keys cluster" help:"Manage the keys on a running region."`
	Rotation rotation         `cmd:"" hidden:"" replacedby:"keys rotation" help:"Rotate a key that encrypts stored data."`
}

type serve struct {
	Config string `default:"gateway.yaml" placeholder:"FILE" help:"Configuration file."`

	AwaitSetup bool   `help:"If the configuration is missing, wait for gateway region create, join or restore."`
	DataDir    string `type:"path" placeholder:"DIR" help:"The data_dir of a node that is being set up."`
}

// Run completes the node's setup if one has begun, and then runs the node.
func (s *serve) Run(ctx context.Context, p *Program) error {
	err := s.awaitSetup(ctx, p)
	if errors.Is(err, context.Canceled) && ctx.Err() != nil {
		return nil //nolint:nilerr // a node that is stopped during its setup has not failed
	}
	if err != nil {
		return err
	}
	err = p.Serve(ctx, s.Config)
	if errors.Is(err, fs.ErrNotExist) && isMissing(s.Config) {
		return errorf("%w\nTo run a node, specify its configuration with --config FILE. For the other commands, run "+
			"gateway help. / 运行节点请用 --config 指定配置文件，其他命令见 gateway help。", err)
	}
	return err
}

func (p *Program) describe(ctx context.Context) usage.Program {
	return usage.Program{
		Name: "gateway", Description: description, Examples: examples, Stdout: p.Stdout, Stderr: p.Stderr,
		Translations: helpTranslations + messageTranslations, LookupEnv: p.LookupEnv,
		Options: []kong.Option{
			kong.ExplicitGroups(groups),
			kong.Vars{"reasons": reasonNames()},
			kong.BindTo(ctx, (*context.Context)(nil)), kong.Bind(p),
		},
	}
}

// Run carries out the command in args. Errors: ErrUsage, ErrRefused, those of Serve and of files.
func (p *Program) Run(ctx context.Context, args []string) error {
	own := *p // the caller may run several commands with p at once
	program := own.describe(ctx)
	own.out, own.err = voice{program.NewTranslator(args, p.Stdout)}, voice{program.NewTranslator(args, p.Stderr)}
	parsed, run, err := parse(program, args)
	if err != nil {
		return usageErrorf("%w", err)
	}
	if !run {
		return nil
	}
	own.command = parsed.Selected().Path()
	if err = own.fillConnection(parsed); err == nil {
		err = parsed.Run()
	}
	if errors.Is(err, ErrWaits) && own.getenv(envPending) != "" {
		err = statusError{errPending, err}
	}
	return own.translateError(err)
}
