package authority

// This file has the command gateway office admit: from a region's request to its certified entry in the draft.

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"gongji/crypto/cert"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/federation/root"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/command/internal/keycmd"
	"gongji/gateway/command/internal/mail"
	"gongji/gateway/internal/formats/papers"
	"gongji/internal/bilingual"
)

type officeAdmit struct {
	OfficeFolder
	keycmd.OfficeRing

	Requests    []string `arg:"" name:"request" help:"The regions' request files."`
	Fingerprint []string `placeholder:"FP" help:"Fingerprints that the regions read to you, in the same order. Or prompt."`
	Region      []string `placeholder:"CODE" help:"Without invitations: the regions that you verified, in the same order."`
	With        []string `placeholder:"CODE" help:"Open pairs with these members from today. all: every open member."`
	Pilot       bool     `help:"Add the regions as pilots, not as open."`

	sharedAccountFlag
	loginFlags
}

// applicant is a request that has passed all checks.
type applicant struct {
	member      federation.Member
	csr         *cert.Request
	fingerprint string
	text        []byte

	// Only an invited region has the rest.
	request    papers.JoinRequest
	invitation papers.Invitation
	record     string           // the file of its admission
	earlier    papers.Admission // what that file has from an earlier run
	version    uint64           // likewise

	published *federation.Directory // the current one, if it lists the keys and this request was admitted before
}

func (c *officeAdmit) checkFlags() error {
	for _, list := range [][]string{c.Region, c.Fingerprint} {
		if len(list) > 0 && len(list) != len(c.Requests) {
			return cli.UsageErrorf("--region and --fingerprint must list one value for each request " +
				"/ 每份申请须在 --region 或 --fingerprint 中对应一个值")
		}
	}
	return cmp.Or(c.check(len(c.Requests)), c.requireOffice())
}

// Run admits all regions or none. It changes Kafka only after every check has passed.
func (c *officeAdmit) Run(ctx context.Context, p *cli.Program, line *kong.Context) error {
	if err := c.recallKafka(line); err != nil {
		return err
	}
	if err := c.checkFlags(); err != nil {
		return err
	}
	all := make([]*applicant, len(c.Requests))
	for i, file := range c.Requests {
		a, err := c.readRequest(p, i)
		if err != nil {
			return c.auditRejection(p, file, err)
		}
		if all[i] = a; a.earlier.Request == a.fingerprint {
			if d, failed := cli.ReadDirectory(c.Path(mail.DirectoryName)); failed == nil && isListed(d.Members(), a.member) {
				a.published = d
			}
		}
	}
	if err := c.confirm(ctx, p, all); err != nil {
		return err
	}
	if c.AdminUser != "" {
		c.User, c.PasswordFile = c.AdminUser, c.AdminPasswordFile
	}
	return withAuthority(ctx, p, c.OfficeRing, c.OfficeFolder, func(ca authority) error {
		return c.admit(ctx, p, ca, all)
	})
}

func (c *officeAdmit) confirm(ctx context.Context, p *cli.Program, all []*applicant) error {
	for i, a := range all {
		if err := c.checkNeverRan(ctx, p, c.Flags, &a.invitation, a.member); err != nil {
			return c.auditRejection(p, c.Requests[i], err)
		}
		p.Warn("request of %s, bank account %s / %[1]s 的申请，银行账户 %s\n",
			cli.DropControls(a.csr.Region+" "+a.member.Name), mail.DescribeBank(p.Err, a.request.Bank))
		warnOfReplacement(p, &a.invitation)
	}
	return p.Confirm(ctx, "Issue the certificates, and add this to the draft?", "是否签发证书并列入草稿？")
}

func (c *officeAdmit) admit(ctx context.Context, p *cli.Program, ca authority, all []*applicant) error {
	planned, err := c.plan(p, ca, all)
	for i := 0; i < len(all) && err == nil; i++ {
		err = c.storeAdmission(ctx, p, ca, all[i], planned)
	}
	if err == nil && slices.ContainsFunc(all, func(a *applicant) bool { return a.published == nil }) {
		err = c.draft().changeDraft(p, func(d *federation.DirectoryData) error { return c.addMembers(p, d, all) })
	}
	for i := 0; i < len(all) && err == nil; i++ {
		err = c.finish(p, all[i], planned)
	}
	return err
}

// plan issues the certificates, and returns the directory that the draft will become.
func (c *officeAdmit) plan(p *cli.Program, ca authority, all []*applicant) (*federation.Directory, error) {
	d, err := c.draft().readDraft(p)
	for i := 0; i < len(all) && err == nil; i++ {
		err = ca.certify(p, all[i].csr, all[i].member.Keys)
	}
	if err != nil {
		return nil, err
	}
	err = root.KeepRootChain(&d, func(next *federation.DirectoryData) error { return c.addMembers(p, next, all) })
	if err != nil {
		return nil, c.auditRejection(p, strings.Join(c.Requests, ","), err)
	}
	unsigned, err := federation.SignDirectory(d) // a draft that nobody could sign is not written
	if err != nil {
		return nil, err
	}
	return federation.LoadDirectory(emm.New().Sum, unsigned)
}

func (c *officeAdmit) finish(p *cli.Program, a *applicant, planned *federation.Directory) error {
	if a.published != nil {
		return c.writeReply(p, a.record, a.published, nil)
	}
	listed, _ := findMember(planned.Members(), a.member.Code)
	if listed.BankAccount().Number == "" {
		t := bilingual.Format(
			"no clearing transfer can reach this region until you set its bank account with gateway directory alias",
			"用 gateway directory alias 设置银行账户之前，该统筹区无法收到清算划款")
		p.Warn("%s: %s\n", listed.Code, p.Err.SayPair(t.EN, t.ZH))
	}
	listed.Keys = slices.DeleteFunc(slices.Clone(listed.Keys), func(k federation.Key) bool { return k.Revoked })
	return errors.Join(writeOfficeJSON(c.requestPath(listed.Code), json.RawMessage(a.text)), // for the signers
		c.writeCertificates(listed.Code, listed.Keys), c.audit(p, officeEvent{
			Event: eventAdmitted, Region: string(listed.Code), Fingerprint: a.fingerprint, Version: planned.Version(),
		}))
}

func (c *officeAdmit) readRequest(p *cli.Program, i int) (*applicant, error) {
	file := c.Requests[i]
	text, err := mail.ReadMailed(file, DraftMax)
	if err != nil {
		return nil, err
	}
	read := c.readJoinRequest
	if papers.KindOf(text) == "" {
		read = c.readPlainRequest
	}
	a, err := read(p, file, text)
	if err != nil {
		return nil, err
	}
	if a.text = text; len(c.Region) > 0 && a.csr.Region != c.Region[i] {
		return nil, cli.RefuseWith("%s is the request of region %q, not %s: check --region",
			"%s 是 %q 的申请，而非 %s：请核对 --region", file, a.csr.Region, c.Region[i])
	}
	if a.record != "" || len(c.Fingerprint) > 0 {
		return a, confirmFingerprint(p, file, a.fingerprint, c.Fingerprint[min(i, len(c.Fingerprint)):])
	}
	return a, p.ShowFingerprint(file, a.fingerprint)
}

// readPlainRequest reads the request of a region that release 0.6.0 has set up by hand.
func (c *officeAdmit) readPlainRequest(_ *cli.Program, file string, text []byte) (*applicant, error) {
	if len(c.Region) == 0 || c.Make || c.RegionPasswordFile != "" {
		return nil, cli.UsageErrorf("%s has no invitation: specify --region, and neither --make nor --region-password-file "+
			"/ %[1]s 不含邀请函：请指定 --region，且不要使用 --make 和 --region-password-file", file)
	}
	request, err := cli.ParseJSON[mail.AdmissionRequest](text)
	if err != nil {
		return nil, cli.Errorf("%s: %w", file, err)
	}
	a := &applicant{member: request.Offer}
	a.member.Protocol = max(a.member.Protocol, request.Protocol)
	if a.csr, err = cert.ParseRequest(emm.New(), request.CSR); err != nil || !isOfferOf(a.member, a.csr) {
		return nil, cli.RefuseWith("%s is not an intact request: ask the region to send it again",
			"%s 不是完好的申请：请该统筹区重新提交", file)
	}
	identity, err := json.Marshal(request.Identity())
	a.fingerprint = papers.Fingerprint(emm.New(), identity)
	return a, err
}

func findMember(members []federation.Member, code federation.Region) (federation.Member, bool) {
	if i := slices.IndexFunc(members, func(m federation.Member) bool { return m.Code == code }); i >= 0 {
		return members[i], true
	}
	return federation.Member{}, false
}

// isListed reports whether one of the members has the code and all keys of an offer.
func isListed(members []federation.Member, offer federation.Member) bool {
	m, found := findMember(members, offer.Code)
	return found && !slices.ContainsFunc(offer.Keys, func(k federation.Key) bool { return !hasPublicKey(m, k) })
}

// isRevoked reports whether a member lists a key of an offer as revoked.
func isRevoked(m, offer federation.Member) bool {
	return slices.ContainsFunc(m.Keys, func(k federation.Key) bool { return k.Revoked && hasPublicKey(offer, k) })
}

func hasPublicKey(m federation.Member, k federation.Key) bool {
	return slices.ContainsFunc(m.Keys, func(o federation.Key) bool { return bytes.Equal(o.Public, k.Public) })
}

// isOfferOf reports whether an offer has exactly the code and the keys that the region has signed for.
func isOfferOf(m federation.Member, csr *cert.Request) bool {
	signed := []federation.Key{{Use: federation.UseSign, Public: csr.Public}, {Use: federation.UseSeal, Public: csr.Seal}}
	return string(m.Code) == csr.Region && slices.EqualFunc(m.Keys, signed, func(a, b federation.Key) bool {
		return a.Use == b.Use && bytes.Equal(a.Public, b.Public)
	})
}

// addMembers leaves the entry of an invited region as it is if the draft already has it.
func (c *officeAdmit) addMembers(p *cli.Program, d *federation.DirectoryData, all []*applicant) error {
	var added []string
	for _, a := range all {
		var err error
		isNew := a.record == "" || !isListed(d.Members, a.member)
		switch at := slices.IndexFunc(d.Members, func(m federation.Member) bool { return m.Code == a.member.Code }); {
		case at < 0 || a.record == "":
			added, err = append(added, string(a.member.Code)), c.addMember(d, a.member)
		case isNew:
			err = c.replaceKeys(p, d, at, a)
		case isRevoked(d.Members[at], a.member):
			err = cli.RefuseWith("the keys in this request of %s are revoked: admit its newest request",
				"%s 这份申请中的密钥已吊销：请受理其最新的申请", a.member.Code)
		}
		listed, _ := findMember(d.Members, a.member.Code)
		if bank := a.request.Bank; err == nil && bank != (federation.BankAccount{}) && bank != listed.BankAccount() &&
			(isNew || a.earlier.Request != a.fingerprint) {
			err = root.KeepAccountsApart(d, c.SharedAccount, func() error { return root.SetBankAccount(d, listed.Code, bank) })
		}
		if err != nil {
			return err
		}
	}
	return c.openPairs(d, added, p.ChinaDay(0))
}

func (c *officeAdmit) addMember(d *federation.DirectoryData, m federation.Member) error {
	if m.State = federation.MemberOpen; c.Pilot {
		m.State = federation.MemberPilot
	}
	m.Keys = slices.Clone(m.Keys)
	err := root.AddRegion(d, m)
	for i := 0; i < len(m.Keys) && err == nil; i++ {
		err = limitKeyValidity(d, m.Code, m.Keys[i].ID, m.Keys[i].Certificate)
	}
	return err
}

// openPairs opens the pairs that --with asks for, and no others.
func (c *officeAdmit) openPairs(d *federation.DirectoryData, codes []string, today string) error {
	pairs := map[federation.Pair]bool{}
	for _, a := range codes {
		for _, b := range c.With {
			if b != a && b != allMembers {
				pairs[federation.Pair{A: federation.Region(min(a, b)), B: federation.Region(max(a, b)), From: today}] = true
			}
		}
	}
	var err error
	for pair := range pairs {
		err = cmp.Or(err, root.OpenPair(d, pair))
	}
	for _, code := range codes {
		if slices.Contains(c.With, allMembers) {
			err = cmp.Or(err, root.OpenAll(d, federation.Region(code), today))
		} else {
			err = cmp.Or(err, root.KeepClosed(d, federation.Region(code)))
		}
	}
	return err
}
