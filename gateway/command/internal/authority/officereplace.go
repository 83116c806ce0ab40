package authority

// This file lets a member begin its setup again, with new keys. The new region has none of the old one's holds and
// debts. So the invitation, the admission and the publication each check that the old one has never run.

import (
	"context"
	"slices"
	"time"

	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/federation/root"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/command/internal/kafkacmd"
	"gongji/gateway/internal/formats/papers"
	"gongji/gateway/internal/support/finding"
	"gongji/gateway/internal/support/textfile"
)

// readAdmitted returns the request with which a region was last admitted, and its invitation. Both are empty if the
// region had no invitation.
func (o OfficeFolder) readAdmitted(code federation.Region) (papers.Paper[papers.JoinRequest], papers.Invitation) {
	text, _ := textfile.Read(o.requestPath(code), DraftMax)
	request, _ := papers.Read[papers.JoinRequest](text)
	invitation, _ := papers.Read[papers.Invitation](request.Body.Invitation)
	return request, invitation.Body
}

// checkNeverRan accepts an invitation that replaces nothing, or that discards the history. Otherwise the inbox must
// have no report, which the first leader of every invited region sends. offer has the new keys, if they are known.
func (o OfficeFolder) checkNeverRan(
	ctx context.Context, p *cli.Program, f kafkacmd.Flags, i *papers.Invitation, offer federation.Member,
) error {
	if len(i.Replaces) == 0 || i.DiscardsHistory || o.PreviousFile() == "" {
		return nil
	}
	r, d, err := o.readState(p)
	if err != nil {
		return err
	}
	m, published := r.live.Member(federation.Region(i.Region))
	if !published || isListed(r.live.Members(), offer) {
		return nil // Either no reply exists, or the replacement is already published.
	}
	if err = r.collect(ctx, p, f, d.Members); err != nil {
		return err
	}
	_, admitted := o.readAdmitted(m.Code)
	isOld := slices.ContainsFunc(m.Keys, func(k federation.Key) bool { return r.now.Sub(k.NotBefore) > reportKept })
	if r.store.of(m.Code).hasRun() || admitted.Region == "" || admitted.DiscardsHistory || isOld {
		return cli.RefuseWith("%s has run, or the reports cannot rule that out, and an empty region would lack its "+
			"payments: let it restore its backup. To give up those payments, invite it with --replace --discard-history "+
			"(docs/operations/setup.md#start-again)", "%s 已运行过，或无法根据报告排除这种可能，而空的统筹区没有它的支付记录："+
			"请其从备份还原。如确要放弃这些记录，请加 --replace --discard-history 重新邀请（docs/operations/setup.md）", m.Code)
	}
	return nil
}

// checkReplacements repeats checkNeverRan, because the old nodes may have started since the admission.
func (c *officePublish) checkReplacements(ctx context.Context, p *cli.Program) error {
	d, err := c.readSignedDraft()
	if err != nil {
		return err
	}
	for _, m := range d.Members() {
		if request, invitation := c.readAdmitted(m.Code); err == nil && isListed(d.Members(), request.Body.Offer) {
			err = c.checkNeverRan(ctx, p, c.Flags, &invitation, request.Body.Offer)
		}
	}
	return err
}

// replaceKeys keeps the member's state, aliases and pairs. It revokes the published keys, and removes the others.
func (c *officeAdmit) replaceKeys(p *cli.Program, d *federation.DirectoryData, at int, a *applicant) error {
	m := &d.Members[at]
	if slices.ContainsFunc(m.Keys, func(k federation.Key) bool { return !slices.Contains(a.invitation.Replaces, k.ID) }) {
		return refuseMember(m.Code)
	}
	r, err := c.readRenewals(p)
	if err != nil {
		return err
	}
	for _, k := range m.Keys {
		published := false
		if r.live != nil {
			_, published = r.live.Key(m.Code, k.ID)
		}
		root.WithdrawKey(m, k, published || k.Revoked, nil)
	}
	m.Name = a.member.Name
	err = root.Rotate(d, m.Code, a.member.Keys, time.Time{})
	for i := 0; i < len(a.member.Keys) && err == nil; i++ {
		err = limitKeyValidity(d, m.Code, a.member.Keys[i].ID, a.member.Keys[i].Certificate)
	}
	return err
}

func warnOfReplacement(p *cli.Program, i *papers.Invitation) {
	if len(i.Replaces) > 0 {
		p.Warn("warning: an empty region will replace %s, whose old nodes lose their keys and their Kafka login / "+
			"警告：空的统筹区将取代 %[1]s，其旧节点的密钥和 Kafka 登录信息将失效\n", i.Region)
	}
}

func refuseMember(code federation.Region) error {
	return cli.RefuseWith("%s is already a member: check the code. If it must begin its setup again with new keys, run "+
		"gateway office invite --replace", "%s 已是成员：请核对代码。如果它须用新密钥重新设置，请执行 gateway office invite --replace", code)
}

// describeReplacement only adds to the line of root.Changes, which does not depend on the unsigned folder.
func (r *renewals) describeReplacement(before, after federation.Member) []finding.Finding {
	request, invitation := r.office.readAdmitted(after.Code)
	if offer := request.Body.Offer; len(invitation.Replaces) == 0 || isListed([]federation.Member{before}, offer) ||
		!isListed([]federation.Member{after}, offer) {
		return nil
	}
	f := finding.Warn("an EMPTY REGION replaces this member", "空的统筹区将取代该成员")
	if invitation.DiscardsHistory || r.store.of(after.Code).hasRun() {
		f = finding.Warn("an EMPTY REGION replaces this member, and ITS PAYMENTS ARE DISCARDED",
			"空的统筹区将取代该成员，其原有支付记录将被放弃")
	}
	return []finding.Finding{f.Show(string(after.Code)+" "+request.Fingerprint(emm.New())).Fix(
		"Compare the request's fingerprint with its officers, and confirm that it has no open holds or uncleared payments.",
		"请与其安全管理员核对申请的指纹，并确认没有未结的冻结或未清算的支付。")}
}
