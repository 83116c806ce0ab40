// Package command is the command line of the gateway: it runs a node, and has the commands for the staff of a region
// and of the federation's office.
//
//	gateway --config FILE                          run one node (also: gateway serve --config FILE)
//	gateway host --dir DIR                         run nodes of many regions in one process
//	gateway region init, join, cert                a new region: the folders of its nodes
//	gateway office key, init, needs, admit, sign, publish   the federation's office
//	gateway check --config FILE, gateway status    whether a node can start; how a running region is
//	gateway backup, gateway restore                the state of a region that has lost all its nodes
//	gateway recovery begin|show|finish --admin URL   after a restore: rebuild what is missing, and reopen
//	gateway members list|add|replace|move|remove|cancel --admin URL   the nodes of a region
//	gateway rules check FILE...                    say everything that is wrong with documents of rules
//	gateway rules diff A B                         what B changes
//	gateway rules explain --payment FILE           explain a recorded decision in plain words
//	gateway rules show REGION, gateway rules schema   the built-in documents, and the schema
//	gateway cert root, csr, issue, check, show, revoke, crl, import-key   the federation's certificates
//	gateway keys init|list|generate|backup|restore|destroy|rewrap|verify   the region's secret keys
//	gateway keys pin, gateway keys serve           the keys in a process of their own
//	gateway directory …                            the federation's directory: drafts, the root's signatures, publication
//	gateway rules list, apply, withdraw --admin URL   the versions of a running region
//	gateway rotation start USE --admin URL         replace a key at rest of a running region; also show, cancel
//	gateway keyring list, nodes, offer, destroy --admin URL   the keys on the nodes of a running region
//	gateway platforms list, register, revoke --admin URL   the keys of platforms
//	gateway platform check --url URL --key FILE    for integrators: what is wrong with key, address or signature
//	gateway notices list, retry, allow, withdraw --admin URL   where platforms are told of changes
//	gateway login, logout, whoami --admin URL      a session of an operator
//	gateway operators, acts, holds --admin URL     operators, acts of two persons, holds in doubt
//	gateway payment, refunds, pause --admin URL    find a payment, open work; retry a refund; pause new payments
//	gateway alarms --admin URL                     money alarms: list, show, resolve
//	gateway book post FILE, book export …          the book of a region without a core system
//	gateway audit export, show, verify             the audit log; verify needs no node
//	gateway people import FILE                     the insured persons, as an office lists them
//	gateway core check --config FILE               whether the core system keeps the contract, as a report
//	gateway kafka needs, check --config FILE       topics and rights that a region needs at Kafka; what is wrong there
//	gateway core migrate --config FILE             the adapter's own tables beside the region's accounts
package command

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/alecthomas/kong"

	"gongji/gateway/config"
	"gongji/gateway/usage"
)

// ErrUsage: the command line cannot be understood. The text says why.
var ErrUsage = errors.New("command: usage")

// ErrRefused: something that was checked is wrong, or the region refused it; the reasons have been printed.
var ErrRefused = errors.New("command: refused")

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
	// Ask prints a question and returns the line that the user types; Secret does not show what is typed. Nil: there is no
	// user to ask.
	Ask    func(question string) (string, error)
	Secret func(question string) ([]byte, error)
	// Now is the clock; nil: the system's.
	Now func() time.Time
}

const description = "One node of one region's gateway, and its rules. docs/operations says how to run a cluster."

// commandLine is the whole command line; kong reads flags and commands from its fields.
type commandLine struct {
	Serve serve     `cmd:"" default:"withargs" help:"Run one node."`
	Host  hostServe `cmd:"" help:"Run nodes of many regions in one process."`
	Idle  idle      `cmd:"" help:"Run no node, and wait for a stop signal: keeps a container up for maintenance."`

	Region regionCommands `cmd:"" help:"Bring up a region: keys, certificates and configurations of its nodes."`
	Office officeCommands `cmd:"" help:"The federation's office: admit regions, sign and publish the directory."`
	Check  nodeCheck      `cmd:"" help:"Try all that a node needs, before its start; say how to mend what is wrong."`
	Status regionStatus   `cmd:"" help:"How a running region is: nodes, links, core system, backup, what ends soon."`

	Console consoleLink `cmd:"" help:"Print an address that opens the console in a browser, in your session."`
	Watch   regionWatch `cmd:"" help:"Whether citizens can pay and what comes first, live in the terminal."`

	Backup  backup  `cmd:"" help:"Back up state and archives to a folder or an S3 store; list, verify."`
	Restore restore `cmd:"" help:"Fill the empty folder of a node with a backup, after the loss of a whole region."`

	Recovery recoveryCommands `cmd:"" help:"After a restore: rebuild what the backup lacks, and reopen the region."`

	Keys  keys  `cmd:"" help:"The region's secret keys: make, list, back up, restore, destroy, verify, serve."`
	Rules rules `cmd:"" help:"Regional rules as documents: check, compare, explain, bring into force."`

	Members memberCommands `cmd:"" help:"The nodes of a region: list, add, replace, move, remove."`

	Leadership leadershipCommands `cmd:"" help:"Hand leadership to another node; no request is refused."`
	Drain      drain              `cmd:"" help:"Take a node out of the balancer and of leadership; --undo puts it back."`

	Rotation rotation `cmd:"" help:"Replace a key at rest of a running region, under load."`

	Cert certificates `cmd:"" help:"SM2 certificates: ask, issue, check, revoke."`

	Keyring keyring `cmd:"" help:"The keys of a running region: list, offer new ones, destroy on every node."`

	Platforms platforms `cmd:"" help:"Keys of platforms that may ask a running region: list, register, revoke."`
	Notices   notices   `cmd:"" help:"Notices to platforms: list, retry, allow and withdraw addresses."`

	Platform platformCommands `cmd:"" help:"For integrators: check a key and the way to a region."`

	Login     login       `cmd:"" help:"Begin a session at the operators' listener."`
	Logout    logout      `cmd:"" help:"End it."`
	Whoami    sessionShow `cmd:"" help:"Whose session it is."`
	Operators operators   `cmd:"" help:"Operators: enroll, list, add, lock, unlock, remove."`
	Acts      acts        `cmd:"" help:"Acts of two persons: list, show, approve, reject."`
	Holds     holds       `cmd:"" help:"Holds in doubt, and their release by two operators."`
	Audit     audit       `cmd:"" help:"The audit log: export, show, verify."`
	Links     links       `cmd:"" help:"Links with other regions: how they stand, and a new beginning after a restore."`

	Payment paymentCommands `cmd:"" help:"Find a payment in all regions; list what is not finished."`
	Alarms  alarmCommands   `cmd:"" help:"Money alarms: list, show, resolve with a reason."`
	Refunds refundCommands  `cmd:"" help:"Refunds that wait: retry."`
	Pause   pauseCommands   `cmd:"" help:"Pause new payments of this region or of a pair; reopen."`

	Reconcile reconcileCommands `cmd:"" help:"Business days with other regions and the core system: compare, close."`
	Clearing  clearingCommands  `cmd:"" help:"The monthly clearing between regions: statements and transfers."`

	People people        `cmd:"" help:"The insured persons of a region with the embedded book: import an office's list."`
	Kafka  kafkaCommands `cmd:"" help:"What a region needs at Kafka, and whether it is there."`

	Core coreSystem `cmd:"" help:"The region's core system: check it, the adapter's tables."`

	Book book `cmd:"" help:"The embedded book: enter the office's daily file, export balances and movements."`

	Directory directory        `cmd:"" help:"The federation's directory: prepare, sign, publish, verify."`
	Evidence  evidenceCommands `cmd:"" help:"Check bundles and archives of evidence, offline."`

	Usage usage.Commands `embed:""`
}

type serve struct {
	Config string `default:"gateway.yaml" placeholder:"FILE" help:"Configuration file."`
}

// Run runs the node.
func (s *serve) Run(ctx context.Context, p *Program) error { return p.Serve(ctx, s.Config) }

// Run carries out the command in args. Errors: ErrUsage, ErrRefused, those of Serve and of files.
func (p *Program) Run(ctx context.Context, args []string) error {
	var l commandLine
	helped := false
	parser, err := kong.New(&l, kong.Name("gateway"), kong.Writers(p.Stdout, p.Stderr), kong.Description(description),
		kong.Exit(func(int) { helped = true }), // --help was printed, and nothing else is done
		kong.Vars{"reasons": reasonNames()}, kong.BindTo(ctx, (*context.Context)(nil)), kong.Bind(p))
	if err != nil {
		return fmt.Errorf("%w: %w", ErrUsage, err)
	}
	parsed, err := parser.Parse(args)
	if helped {
		return nil
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrUsage, err)
	}
	return parsed.Run()
}
