package command

// This file has the command gateway office admit: from a region's request to its certified entry in the draft.

import (
	"bytes"
	"cmp"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"

	"gongji/crypto/cert"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/federation/root"
)

type officeAdmit struct {
	officeFolder
	officeRing

	Requests []string `arg:"" name:"request" help:"The request.json files from gateway region init."`
	Region   []string `required:"" placeholder:"CODE" help:"Regions whose identity you have verified, in the same order."`
	With     []string `placeholder:"CODE" help:"Open pairs with these members from today. all: every open member."`
	Pilot    bool     `help:"Add the regions as pilots, not as open."`
	Protocol uint16   `help:"5: inbox. 1: pair topics, for older nodes. Default: 5 if region and federation allow it."`
}

// Run admits all regions or none.
func (c *officeAdmit) Run(p *Program) error {
	if len(c.Region) != len(c.Requests) {
		return usageErrorf("--region must list one code for each request / 每份申请须在 --region 中对应一个代码")
	}
	if c.Protocol > federation.ProtocolInbox {
		return usageErrorf("--protocol must be between 1 and %d / --protocol 应在 1 至 %[1]d 之间", federation.ProtocolInbox)
	}
	if err := c.requireOffice(); err != nil {
		return err
	}
	flags, err := c.unlockRing(p)
	if err != nil {
		return err
	}
	members := make([]federation.Member, len(c.Requests))
	err = flags.withRing(func(ring *keyfile.Ring) error {
		issuer, failed := issuerFlags{CA: c.path(authorityName)}.findIssuer(ring)
		for i := 0; i < len(members) && failed == nil; i++ {
			members[i], failed = p.certifyRequest(issuer, c.Requests[i], c.Region[i])
		}
		return failed
	})
	if err != nil {
		return err
	}
	draft := draftFile{Draft: c.path(draftName), Previous: c.previousFile()}
	err = draft.changeDraft(p, func(d *federation.DirectoryData) error { return c.addMembers(d, members, p.chinaDay(0)) })
	if err != nil {
		return err
	}
	for _, m := range members {
		for _, k := range m.Keys { // gateway cert revoke asks for them
			text := pem.EncodeToMemory(&pem.Block{Type: pemCertificate, Bytes: k.Certificate})
			err = errors.Join(err, replaceFile(c.path(fmt.Sprintf("%s-%s.pem", m.Code, k.Use)), text, publicMode))
		}
	}
	return err
}

// certifyRequest returns what a region offers, with a certificate for each of its two keys.
func (p *Program) certifyRequest(issuer *cert.Issuer, file, code string) (federation.Member, error) {
	request, err := parseFile(file, draftMax, parseJSON[admissionRequest])
	m := request.Offer
	m.Protocol = max(m.Protocol, request.Protocol)
	if err != nil {
		return m, err
	}
	csr, err := cert.ParseRequest(emm.New(), request.CSR)
	if err != nil || !isOfferOf(m, csr) {
		return m, refuseWith("%s differs from what gateway region init wrote: ask the region to send it again",
			"%s 与 gateway region init 生成的申请不符：请该统筹区重新提交", file)
	}
	if csr.Region != code {
		return m, refuseWith("%s is the request of region %q, not %s: check --region", "%s 是 %q 的申请，而非 %s：请核对 --region",
			file, csr.Region, code)
	}
	terms, err := p.validityOf(certificateDays)
	if err = errors.Join(err, p.printFingerprint(file, request.identity())); err != nil {
		return m, err
	}
	if m.Keys[0].Certificate, err = issuer.Sign(csr, terms); err != nil {
		return m, err
	}
	m.Keys[1].Certificate, err = issuer.Seal(csr, csr.Seal, terms)
	return m, err
}

// isOfferOf reports whether an offer has exactly the code and the keys that the region has signed for.
func isOfferOf(m federation.Member, csr *cert.Request) bool {
	signed := []federation.Key{{Use: federation.UseSign, Public: csr.Public}, {Use: federation.UseSeal, Public: csr.Seal}}
	return string(m.Code) == csr.Region && slices.EqualFunc(m.Keys, signed, func(a, b federation.Key) bool {
		return a.Use == b.Use && bytes.Equal(a.Public, b.Public)
	})
}

func (c *officeAdmit) addMembers(d *federation.DirectoryData, members []federation.Member, today string) error {
	for _, m := range members {
		if m.State = federation.MemberOpen; c.Pilot {
			m.State = federation.MemberPilot
		}
		m.Protocol = c.chooseProtocol(d, m.Protocol)
		err := root.AddRegion(d, m)
		for i := 0; i < len(m.Keys) && err == nil; i++ {
			err = limitKeyValidity(d, m.Code, m.Keys[i].ID, m.Keys[i].Certificate)
		}
		if err != nil {
			return err
		}
	}
	if err := c.openPairs(d, today); err != nil {
		return err
	}
	_, err := federation.SignDirectory(*d) // a draft that nobody could sign is not written
	return err
}

// chooseProtocol returns the protocol of a new member. offered is the highest one that its release supports.
func (c *officeAdmit) chooseProtocol(d *federation.DirectoryData, offered uint16) uint16 {
	switch {
	case c.Protocol != 0:
		return c.Protocol
	case offered < federation.ProtocolInbox:
		return offered
	case d.Version == 1 || slices.ContainsFunc(d.Members, federation.Member.HasInbox):
		return federation.ProtocolInbox
	}
	return 1
}

// openPairs opens the pairs that --with asks for, and no others.
func (c *officeAdmit) openPairs(d *federation.DirectoryData, today string) error {
	pairs := map[federation.Pair]bool{}
	for _, a := range c.Region {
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
	for _, code := range c.Region {
		if slices.Contains(c.With, allMembers) {
			err = cmp.Or(err, root.OpenAll(d, federation.Region(code), today))
		} else {
			err = cmp.Or(err, root.KeepClosed(d, federation.Region(code)))
		}
	}
	return err
}
