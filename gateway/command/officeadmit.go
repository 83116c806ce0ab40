package command

// This file has the command gateway office admit: from a region's request to its certified entry in the draft.

import (
	"bytes"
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
}

// Run admits all regions or none.
func (c *officeAdmit) Run(p *Program) error {
	if len(c.Region) != len(c.Requests) {
		return usageErrorf("--region must list one code for each request / 每份申请须在 --region 中对应一个代码")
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
	if err = errors.Join(err, p.printFingerprint(file, request)); err != nil {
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
		err := root.AddRegion(d, m)
		for i := 0; i < len(m.Keys) && err == nil; i++ {
			err = limitKeyValidity(d, m.Code, m.Keys[i].ID, m.Keys[i].Certificate)
		}
		if err != nil {
			return err
		}
	}
	for pair := range c.listPairs(d, today) {
		if err := root.OpenPair(d, pair); err != nil {
			return err
		}
	}
	_, err := federation.SignDirectory(*d) // a draft that nobody could sign is not written
	return err
}

// listPairs returns the pairs that --with asks for, each once.
func (c *officeAdmit) listPairs(d *federation.DirectoryData, from string) map[federation.Pair]bool {
	partners := slices.Clone(c.With)
	for _, m := range d.Members {
		if m.State == federation.MemberOpen && slices.Contains(c.With, "all") {
			partners = append(partners, string(m.Code))
		}
	}
	pairs := map[federation.Pair]bool{}
	for _, a := range c.Region {
		for _, b := range partners {
			if b != a && b != "all" {
				pairs[federation.Pair{A: federation.Region(min(a, b)), B: federation.Region(max(a, b)), From: from}] = true
			}
		}
	}
	return pairs
}
