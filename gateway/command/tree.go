package command

// This file lists the top-level commands. The type of each one lists its subcommands.

import (
	"github.com/alecthomas/kong"

	"gongji/gateway/command/internal/accesscmd"
	"gongji/gateway/command/internal/accounts"
	"gongji/gateway/command/internal/auditcmd"
	"gongji/gateway/command/internal/authority"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/command/internal/kafkacmd"
	"gongji/gateway/command/internal/keycmd"
	"gongji/gateway/command/internal/nodecmd"
	"gongji/gateway/command/internal/operate"
	"gongji/gateway/command/internal/setupcmd"
	"gongji/gateway/usage"
)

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
//
//nolint:lll // a struct tag cannot be wrapped
type commandLine struct {
	Serve      setupcmd.Serve             `cmd:"" default:"withargs" group:"run" help:"Run one node."`
	Host       setupcmd.Host              `cmd:"" advanced:"" group:"run" help:"Run the nodes of many regions in one process."`
	Idle       nodecmd.Idle               `cmd:"" advanced:"" group:"run" help:"Keep a container running without a node."`
	Check      nodecmd.Check              `cmd:"" advanced:"" group:"run" help:"Check that a node can start, and suggest fixes."`
	Members    operate.MemberCommands     `cmd:"" group:"run" help:"List, add, replace, move and remove the region's nodes."`
	Leadership operate.LeadershipCommands `cmd:"" advanced:"" group:"run" help:"Make another node the leader."`
	Drain      operate.Drain              `cmd:"" advanced:"" group:"run" help:"Take a node out of service, or put it back."`
	Backup     nodecmd.BackupCommands     `cmd:"" group:"run" help:"Create, list and verify backups."`
	Restore    nodecmd.Restore            `cmd:"" advanced:"" group:"run" help:"Restore one node of a lost region by hand."`
	Recovery   operate.RecoveryCommands   `cmd:"" group:"run" help:"Rebuild missing data after a restore, and reopen the region."`

	Region    setupcmd.RegionCommands     `cmd:"" group:"setup" help:"Set up a new region, or restore a lost one."`
	Office    authority.OfficeCommands    `cmd:"" group:"setup" help:"Admit regions, as the federation authority."`
	Directory authority.DirectoryCommands `cmd:"" advanced:"" group:"setup" help:"Edit, sign and publish the federation's member list."`
	Cert      keycmd.CertCommands         `cmd:"" advanced:"" group:"setup" help:"Request, issue, check and revoke SM2 certificates."`
	Keys      keycmd.KeyCommands          `cmd:"" group:"setup" help:"Renew, veto, rotate and destroy secret keys."`
	Kafka     kafkacmd.Commands           `cmd:"" advanced:"" group:"setup" help:"Create and check the region's Kafka topics and ACLs."`
	Core      nodecmd.CoreCommands        `cmd:"" advanced:"" group:"setup" help:"Test the core system, and create its tables."`
	Rules     operate.RuleCommands        `cmd:"" group:"setup" help:"Manage payment rules: rules check, rules diff, rules apply."`
	Platforms accesscmd.PlatformCommands  `cmd:"" group:"setup" help:"Register platform keys, and test calls to the platform API."`
	Notices   operate.NoticeCommands      `cmd:"" advanced:"" group:"setup" help:"Manage the platforms' notices (webhooks)."`

	Institutions accounts.InstitutionCommands `cmd:"" group:"setup" help:"Import and list the designated hospitals and pharmacies."`

	Login     cli.Login                  `cmd:"" group:"access" help:"Log in to the admin API."`
	Logout    cli.Logout                 `cmd:"" advanced:"" group:"access" help:"End your session."`
	Whoami    cli.Whoami                 `cmd:"" advanced:"" group:"access" help:"Show who is logged in."`
	Operators accesscmd.OperatorCommands `cmd:"" group:"access" help:"Enroll, list, add, lock and remove operators."`
	Acts      operate.ActCommands        `cmd:"" group:"access" help:"List, approve and reject approval requests (dual control)."`

	Status  nodecmd.Status          `cmd:"" group:"operate" help:"Show the health of a running region."`
	Watch   operate.Watch           `cmd:"" advanced:"" group:"operate" help:"Show live whether payments work."`
	Console operate.Console         `cmd:"" group:"operate" help:"Show the web console in your session, until you press Ctrl+C."`
	Payment operate.PaymentCommands `cmd:"" group:"operate" help:"Find payments, and list unfinished work."`
	Holds   operate.HoldCommands    `cmd:"" group:"operate" help:"List and resolve holds that are in doubt."`
	Refunds operate.RefundCommands  `cmd:"" advanced:"" group:"operate" help:"Retry unfinished refunds."`
	Alarms  operate.AlarmCommands   `cmd:"" group:"operate" help:"List, show and resolve money alarms."`
	Pause   operate.PauseCommands   `cmd:"" group:"operate" help:"Pause and reopen new payments."`
	Links   operate.LinkCommands    `cmd:"" advanced:"" group:"operate" help:"Show and repair the links to peer regions."`

	People    accounts.PeopleCommands    `cmd:"" group:"accounts" help:"Import insured persons, and enter their life events."`
	Grants    accounts.GrantCommands     `cmd:"" group:"accounts" help:"Import an old system's bindings, and export grants."`
	Book      accounts.BookCommands      `cmd:"" advanced:"" group:"accounts" help:"Post to and export the embedded account store."`
	Reconcile accounts.ReconcileCommands `cmd:"" group:"accounts" help:"Compare and close business days."`
	Clearing  accounts.ClearingCommands  `cmd:"" group:"accounts" help:"Show, export and confirm the monthly clearing."`
	Audit     auditcmd.AuditCommands     `cmd:"" group:"accounts" help:"Export, read and verify the audit log."`
	Evidence  auditcmd.EvidenceCommands  `cmd:"" advanced:"" group:"accounts" help:"Verify evidence bundles and archives offline."`
	Retention auditcmd.RetentionCommands `cmd:"" advanced:"" group:"accounts" help:"Delete expired archives and identities."`

	Help  usage.HelpCommands `embed:""`
	Usage usage.Commands     `embed:""`
}
