package root

// This file names the clearing center and successors, and sets the members' bank accounts. All are stored as aliases,
// which only the functions here may write.

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"gongji/federation"
)

// BankTextMax is the longest name of a bank or an account holder, in bytes. With its prefix, it fits into an alias.
const BankTextMax = 114

// FurtherAccountsMax limits a member's accounts besides the one in which it collects.
const FurtherAccountsMax = 8

var (
	accountNumber = regexp.MustCompile(`^[0-9A-Z]{6,32}$`)
	// damagedNumber is what remains of 6.22202E+18 without its signs, or has no digit.
	damagedNumber = regexp.MustCompile(`^[0-9]+E[0-9]{1,2}$|^[A-Z]*$`)
	// clearingLike is an alias that is meant as a center, a successor or a bank account.
	clearingLike = regexp.MustCompile(`(?i)^\s*(clearing\s*[:：]\s*center|(successor|bank)\s*[:：])`)
)

func isCenterAlias(alias string) bool { return federation.ParseCenterAlias(alias) > 0 }

func withoutCenters(aliases []string) []string {
	return slices.DeleteFunc(slices.Clone(aliases), isCenterAlias)
}

// parseSuccessorAlias returns the region that has left, or nothing for any other alias.
func parseSuccessorAlias(alias string) federation.Region {
	if code, found := strings.CutPrefix(alias, federation.SuccessorAlias("")); found && federation.Region(code).Valid() {
		return federation.Region(code)
	}
	return ""
}

func isBankAlias(owner federation.Region, alias string) bool {
	prefixes := federation.BankAliasPrefixes(owner)
	return slices.ContainsFunc(prefixes[:], func(prefix string) bool { return strings.HasPrefix(alias, prefix) })
}

func isClearingAlias(owner federation.Region, alias string) bool {
	return isCenterAlias(alias) || parseSuccessorAlias(alias) != "" || isBankAlias(owner, alias) ||
		strings.HasPrefix(alias, federation.FurtherAccountPrefix(owner))
}

func checkNotClearingAlias(alias string) error {
	if !clearingLike.MatchString(alias) {
		return nil
	}
	return refuse("%q cannot be written by hand; use alias --center, alias --bank-account or close-region --successor",
		"%q 不能手工填写；请使用 alias --center、alias --bank-account 或 close-region --successor", alias)
}

// roles is what one version of a directory says about centers and successors.
type roles struct {
	centers    map[int]federation.Region               // by epoch
	epoch      int                                     // the highest one, or 0
	successors map[federation.Region]federation.Region // by the region that has left
}

func readRoles(d *federation.DirectoryData) roles {
	r := roles{centers: map[int]federation.Region{}, successors: map[federation.Region]federation.Region{}}
	for _, m := range d.Members {
		for _, alias := range m.Aliases {
			if epoch := federation.ParseCenterAlias(alias); epoch > 0 {
				r.centers[epoch], r.epoch = m.Code, max(r.epoch, epoch)
			} else if left := parseSuccessorAlias(alias); left != "" {
				r.successors[left] = m.Code
			}
		}
	}
	return r
}

func (r roles) center() federation.Region { return r.centers[r.epoch] }

func checkCenter(d *federation.DirectoryData, code federation.Region) error {
	m, err := findMember(d, code)
	if err == nil && (!m.HasInbox() || m.State == federation.MemberClosed) {
		return refuse("%s is closed or has no inbox, so it cannot be the clearing center; name a member that has "+
			"protocol 5 and is not closed", "%s 已关闭或没有收件箱，不能担任清算中心；请指定协议版本为 5 且未关闭的成员", code)
	}
	return err
}

// NameCenter makes a member the clearing center in the next epoch, even if it is the center already. In version 1, it
// replaces the center of epoch 1, which has never acted. It returns ErrDraft and leaves the draft unchanged if the
// member is closed, has no inbox or has no room for another alias.
func NameCenter(d *federation.DirectoryData, code federation.Region) error {
	if err := checkCenter(d, code); err != nil {
		return err
	}
	next := cloneData(*d)
	if next.Version == 1 {
		dropCenters(&next)
	}
	m, _ := findMember(&next, code)
	if err := setAliases(m, append(m.Aliases, federation.CenterAlias(readRoles(&next).epoch+1))); err != nil {
		return err
	}
	for i := range d.Members {
		d.Members[i].Aliases = next.Members[i].Aliases
	}
	return nil
}

func dropCenters(d *federation.DirectoryData) {
	for i := range d.Members {
		d.Members[i].Aliases = withoutCenters(d.Members[i].Aliases)
	}
}

// NameFirstCenter gives a draft of version 1 without a center its first member that can be one. It returns a line that
// says so, or nothing if the draft is unchanged.
func NameFirstCenter(d *federation.DirectoryData) ([]Line, error) {
	if d.Version != 1 || readRoles(d).epoch > 0 {
		return nil, nil
	}
	for _, m := range d.Members {
		if checkCenter(d, m.Code) == nil && len(m.Aliases) < federation.AliasesMax {
			return []Line{
				line("%s was chosen as the clearing center because it is the first member with an inbox; to "+
					"choose another one, run gateway directory alias CODE --center",
					"%s 是第一个有收件箱的成员，已自动设为清算中心；如需更换，请执行 gateway directory alias CODE --center", m.Code),
			}, NameCenter(d, m.Code)
		}
	}
	return nil, nil
}

// releaseCenter must succeed before a member is closed. Only version 1 can lose its center.
func releaseCenter(d *federation.DirectoryData, code federation.Region) error {
	switch {
	case readRoles(d).center() != code:
	case d.Version == 1:
		dropCenters(d)
	default:
		return refuse("%s is the clearing center; name another one first with gateway directory alias CODE --center",
			"%s 是清算中心；请先用 gateway directory alias CODE --center 指定另一个清算中心", code)
	}
	return nil
}

func checkNotLeft(d *federation.DirectoryData, code federation.Region) error {
	successor := readRoles(d).successors[code]
	if successor == "" {
		return nil
	}
	return refuse("%s has left permanently, and its successor %s has taken over its debts and claims; check the code",
		"%s 已永久退出，其债权债务已由承继方 %s 承继；请核对代码", code, successor)
}

// NameSuccessor closes a member, unless it is closed already, and names the member that takes over its debts and
// claims. It returns ErrDraft and leaves the draft unchanged if the member has a successor or a role in clearing, or if
// the successor is not an open or pilot member with an inbox. Such a member has no successor, so there is no cycle.
func NameSuccessor(d *federation.DirectoryData, code, successor federation.Region) error {
	m, err := findMember(d, code)
	err = cmp.Or(err, checkNotLeft(d, code), checkNotLeft(d, successor), checkSuccessor(d, code, successor))
	if err != nil {
		return err
	}
	next, _ := findMember(d, successor)
	named := *next
	if err = setAliases(&named, append(slices.Clone(named.Aliases), federation.SuccessorAlias(code))); err != nil {
		return err
	}
	if err = releaseCenter(d, code); err != nil {
		return err
	}
	m.State, next.Aliases = federation.MemberClosed, named.Aliases
	return nil
}

func checkSuccessor(d *federation.DirectoryData, code, successor federation.Region) error {
	next, err := findMember(d, successor)
	switch m, unlisted := findMember(d, code); {
	case err != nil:
		return err
	case code == successor, !next.HasInbox(), next.State != federation.MemberOpen && next.State != federation.MemberPilot:
		return refuse("%s cannot be the successor of %s; name another member that is open or a pilot and has an inbox",
			"%s 不能作为 %s 的承继方；请指定另一个处于开通或试点状态且有收件箱的成员", successor, code)
	case unlisted == nil && isAgent(*m):
		return refuse("%s is a clearing agent; end that first with gateway directory alias %[1]s --remove %s",
			"%s 是省级清算方；请先执行 gateway directory alias %[1]s --remove %s", code, agentAliasOf(*m))
	}
	return nil
}

// SetBankAccount replaces a member's bank account. Blanks and hyphens in the number are dropped. It returns ErrDraft
// and leaves the draft unchanged if the account is invalid or unchanged, or if the member has no room for it.
func SetBankAccount(d *federation.DirectoryData, code federation.Region, a federation.BankAccount) error {
	a.Number, a.Holder, a.Bank = normalizeAccount(a.Number), strings.TrimSpace(a.Holder), strings.TrimSpace(a.Bank)
	m, err := findMember(d, code)
	if err = cmp.Or(err, checkBankAccount(code, a)); err != nil {
		return err
	}
	twin := federation.FurtherAccountPrefix(code) + a.Number
	list := slices.DeleteFunc(slices.Clone(m.Aliases), func(s string) bool { return isBankAlias(code, s) || s == twin })
	if m.BankAccount() == a && len(m.Aliases) == len(list)+len(bankAliases(code, a)) {
		return refuse("%s already has this bank account", "%s 的银行账户已是该账户", code)
	}
	return setAliases(m, append(list, bankAliases(code, a)...))
}

func normalizeAccount(number string) string {
	return strings.ToUpper(strings.Join(strings.Fields(strings.ReplaceAll(number, "-", "")), ""))
}

// ChangeFurtherAccounts removes further accounts from a member and then adds others. It returns ErrDraft and leaves the
// draft unchanged if a number is invalid, if there are too many, or if the member has no collecting account.
func ChangeFurtherAccounts(d *federation.DirectoryData, code federation.Region, add, remove []string) error {
	m, err := findMember(d, code)
	if err != nil || len(add)+len(remove) == 0 {
		return err
	}
	list, prefix := slices.Clone(m.Aliases), federation.FurtherAccountPrefix(code)
	for _, number := range remove {
		at := slices.Index(list, prefix+normalizeAccount(number))
		if at < 0 {
			return refuse("%q is not a further account of %s; choose one of %q",
				"%q 不是 %s 的其他账户；请从 %q 中选择", number, code, m.FurtherAccounts())
		}
		list = slices.Delete(list, at, at+1)
	}
	for _, number := range add {
		list = append(list, prefix+normalizeAccount(number))
	}
	further := federation.Member{Code: code, Aliases: list}.FurtherAccounts()
	if err = checkBankAccount(code, m.BankAccount(), further...); err != nil {
		return err
	}
	return setAliases(m, list)
}

func bankAliases(code federation.Region, a federation.BankAccount) []string {
	prefixes := federation.BankAliasPrefixes(code)
	return []string{prefixes[0] + a.Number, prefixes[1] + a.Holder, prefixes[2] + a.Bank}
}

func checkBankAccount(code federation.Region, a federation.BankAccount, further ...string) error {
	if len(further) > 0 && a.Number == "" || len(further) > FurtherAccountsMax || slices.Contains(further, a.Number) {
		return refuse("%s needs a collecting account, and may have %d others; use --bank-account, or add fewer accounts",
			"%s 须有一个收款账户，此外最多可有 %d 个不同的账户；请使用 --bank-account，或减少添加的账户", code, FurtherAccountsMax)
	}
	isInvalid := func(n string) bool { return !accountNumber.MatchString(n) || damagedNumber.MatchString(n) }
	if isInvalid(a.Number) || slices.ContainsFunc(further, isInvalid) {
		return refuse("the bank account of %s must be a number of 6 to 32 digits and letters; copy it from the bank's "+
			"documents", "%s 的银行账号须为 6 至 32 位数字或字母；请按银行的开户资料填写", code)
	}
	for _, text := range []string{a.Holder, a.Bank} {
		if text == "" || len(text) > BankTextMax || !utf8.ValidString(text) ||
			strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsGraphic(r) }) {
			return refuse("the account holder and the bank of %s must each be one line of 1 to %d bytes; correct them",
				"%s 的户名和开户行须各为一行文本，长度为 1 至 %d 字节（一个汉字占 3 字节）；请更正", code, BankTextMax)
		}
	}
	return nil
}
