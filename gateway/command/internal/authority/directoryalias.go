package authority

// This file has the commands that change a member's aliases in a draft of the directory.

import (
	"cmp"

	"gongji/federation"
	"gongji/federation/root"
	"gongji/gateway/command/internal/cli"
)

type sharedAccountFlag struct {
	SharedAccount bool `help:"Confirm that the region uses the same bank account as another member."`
}

type dirAlias struct {
	dirRegion
	OfficeFolder
	sharedAccountFlag

	Add    []string `placeholder:"CODE" help:"District codes, patterns such as 5101** and 51****, or clearing:NN."`
	Remove []string `placeholder:"CODE" help:"Aliases to remove."`

	Center        bool     `help:"Make the region the clearing center in a new epoch, also after the center was restored."`
	BankAccount   string   `placeholder:"NUMBER" help:"Number of the region's bank account for clearing transfers."`
	BankHolder    string   `placeholder:"NAME" help:"Name of that account's holder."`
	Bank          string   `placeholder:"NAME" help:"Bank and branch of that account."`
	AddAccount    []string `placeholder:"NUMBER" help:"Further accounts from which the region pays."`
	RemoveAccount []string `placeholder:"NUMBER" help:"Further accounts to remove."`

	Subject  string   `placeholder:"NAME" help:"Common name that an external CA puts into the region's certificates."`
	Upgraded []string `placeholder:"CODE" help:"With --subject: members without a report whose upgrade you confirmed."`
}

// Help explains the alias that moves money.
func (*dirAlias) Help() string {
	return "The alias clearing:NN makes the region the clearing agent of province NN. It then receives and pays the " +
		"province's clearing transfers. The region must be in that province and have an inbox."
}

// Run changes the aliases.
func (c *dirAlias) Run(p *cli.Program) error {
	account := federation.BankAccount{Number: c.BankAccount, Holder: c.BankHolder, Bank: c.Bank}
	hasAccount := account != federation.BankAccount{}
	switch changes := len(c.Add) + len(c.Remove) + len(c.AddAccount) + len(c.RemoveAccount); {
	case hasAccount && (c.BankAccount == "" || c.BankHolder == "" || c.Bank == ""):
		return cli.UsageErrorf("specify --bank-account, --bank-holder and --bank together / " +
			"请同时指定 --bank-account、--bank-holder 和 --bank")
	case len(c.Upgraded) > 0 && c.Subject == "":
		return cli.UsageErrorf("--upgraded requires --subject")
	case changes == 0 && !c.Center && !hasAccount && c.Subject == "":
		return cli.UsageErrorf("specify the aliases with --add or --remove, or use --center, --subject or --bank-account / " +
			"请用 --add 或 --remove 指定别名，或使用 --center、--subject 或 --bank-account")
	}
	return c.changeDraft(p, func(d *federation.DirectoryData) error {
		code := federation.Region(c.Region)
		err := root.ChangeAliases(d, code, c.Add, c.Remove)
		if c.Center {
			err = cmp.Or(err, root.NameCenter(d, code))
		}
		if c.Subject != "" {
			err = cmp.Or(err, c.addSubject(p, d))
		}
		return root.KeepAccountsApart(d, c.SharedAccount, func() error {
			if hasAccount {
				err = cmp.Or(err, root.SetBankAccount(d, code, account))
			}
			return cmp.Or(err, root.ChangeFurtherAccounts(d, code, c.AddAccount, c.RemoveAccount))
		})
	})
}

type dirClose struct {
	dirRegion

	Successor string `placeholder:"CODE" help:"Member that takes over the region's debts and claims. This is final."`
}

// Run closes a region, or names the successor of one that is already closed.
func (c *dirClose) Run(p *cli.Program) error {
	if c.Successor == "" {
		return c.setState(p, federation.MemberClosed)
	}
	return c.changeDraft(p, func(d *federation.DirectoryData) error {
		return root.NameSuccessor(d, federation.Region(c.Region), federation.Region(c.Successor))
	})
}
