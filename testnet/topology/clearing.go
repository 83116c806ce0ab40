package topology

// This file has the testnet's clearing center and its synthetic bank accounts.

import (
	"path/filepath"
	"time"

	"gongji/federation"
	"gongji/federation/root"
)

// CenterRegion is the clearing center of a new testnet.
const CenterRegion = "110000"

// BankAccount returns the synthetic account that a new testnet's directory lists for a member.
func BankAccount(code string) federation.BankAccount {
	return federation.BankAccount{Number: "9999000000" + code, Holder: "示例医保基金专户" + code, Bank: "示例银行"}
}

// RenewCenter publishes the version after d, which names the same center for the next epoch.
func RenewCenter(l Layout, d *federation.Directory, now time.Time) error {
	center, _ := d.Center()
	return publishAfter(l, d, now, func(data *federation.DirectoryData) error { return root.NameCenter(data, center) })
}

// BankBook is the file with the payments that the testnet's bank has made.
func (l Layout) BankBook() string { return filepath.Join(l.Dir, "bank.json") }

// BankStatement is the file with the statement of a region's bank account.
func (l Layout) BankStatement(code string) string {
	return filepath.Join(l.Region(code), "bank-statement.csv")
}
