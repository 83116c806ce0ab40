package authority

// This file has gateway office renew, which the federation authority runs when gateway office status asks for it.

import (
	"cmp"
	"context"
	"encoding/pem"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/alecthomas/kong"

	"gongji/crypto/cert"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/federation/root"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/command/internal/kafkacmd"
	"gongji/gateway/command/internal/keycmd"
	"gongji/gateway/command/internal/mail"
	"gongji/gateway/internal/formats/papers"
)

// listName is the CA's newest revocation list in the authority's folder.
const listName = "authority.crl"

type officeRenew struct {
	OfficeFolder
	keycmd.OfficeRing

	File string `arg:"" optional:"" help:"Renewal request that a region has sent as a file."`

	Fingerprint string `placeholder:"FP" help:"Fingerprint that the region reads. Alone, it resolves an exception."`
	NotBefore   string `placeholder:"WHEN" help:"When confirmed keys become valid, such as 0s. Default: in 21 days."`

	kafkacmd.Flags
	offlineFlag
}

func (c *officeRenew) isManual() bool { return c.File+c.Fingerprint != "" }

// Run extends the directory even if the inbox cannot be read, because an expired directory stops payments.
func (c *officeRenew) Run(ctx context.Context, p *cli.Program, line *kong.Context) error {
	if c.NotBefore != "" && !c.isManual() {
		return cli.UsageErrorf("--not-before requires a file or --fingerprint / --not-before 须与文件或 --fingerprint 同用")
	}
	r, d, err := c.readState(p)
	if err == nil && !c.isManual() { // An urgent renewal must not depend on Kafka.
		err = c.recallKafka(line)
	}
	if err != nil {
		return err
	}
	if r.live == nil || r.live.Version() >= d.Version {
		return cli.RefuseWith("version %d is not completely published: run gateway office publish first",
			"第 %d 版尚未发布完毕：请先执行 gateway office publish", d.Version)
	}
	var unread error
	if len(c.Brokers) > 0 || !c.Offline && !c.isManual() {
		unread = r.collect(ctx, p, c.Flags, d.Members)
	}
	r.paused = unread != nil
	if r.room, err = root.RoomForRotations(d); err == nil && p.IsAttended() { // A script sees only the result.
		err = c.showAndAsk(ctx, p, unread)
	}
	if err != nil {
		return err
	}
	err = withAuthority(ctx, p, c.OfficeRing, c.OfficeFolder, func(ca authority) error { return c.renewDraft(p, r, ca) })
	if err == nil {
		err = c.finish(p, r)
	}
	if err = cmp.Or(err, unread); err == nil && len(r.exceptions) > 0 {
		return cli.DoubtErrorf("the draft is ready, but the exceptions above were not applied / 草稿已就绪，但上述异常申请未予处理")
	}
	return err
}

// showAndAsk rehearses the renewal on its own copy of the state, without the CA's key.
func (c *officeRenew) showAndAsk(ctx context.Context, p *cli.Program, unread error) error {
	r, d, err := c.readState(p)
	if err = cmp.Or(err, c.draft().renewIfNew(&d)); err != nil {
		return err
	}
	if r.paused = unread != nil; r.paused {
		p.Warn("%v\n", p.Err.Translate(unread))
	}
	if err = c.change(p, r, &d); err != nil {
		return err
	}
	if err = errors.Join(printLines(p, root.Head(d, r.now)), r.printSummary(p, r.live.Data(), d)); err != nil {
		return err
	}
	return p.Confirm(ctx, "Sign any new certificates and the revocation list, and update the draft?",
		"是否签发所需的证书和吊销列表，并更新草稿？")
}

// readState returns the stored reports, and the draft or else the version that would become it.
func (o OfficeFolder) readState(p *cli.Program) (*renewals, federation.DirectoryData, error) {
	if err := o.requireOffice(); err != nil {
		return nil, federation.DirectoryData{}, err
	}
	r, err := o.readRenewals(p)
	d, failed := o.draft().readDraft(p)
	return r, d, cmp.Or(err, failed)
}

func (c *officeRenew) renewDraft(p *cli.Program, r *renewals, ca authority) error {
	r.certify = func(csr *cert.Request, keys []federation.Key) error { return ca.certify(p, csr, keys) }
	return c.draft().changeDraft(p.RedirectOutput(io.Discard), func(d *federation.DirectoryData) error {
		if err := c.change(p, r, d); err != nil {
			return err
		}
		return c.extendList(ca, d, r.now)
	})
}

func (c *officeRenew) change(p *cli.Program, r *renewals, d *federation.DirectoryData) error {
	if r.now.Sub(d.Issued) > signingTime { // a recent draft keeps its dates, and so its signatures
		d.Issued = r.now
		d.Expires = slices.MaxFunc([]time.Time{d.Expires, r.now.Add(r.live.Validity())}, time.Time.Compare)
	}
	if c.isManual() {
		if err := c.confirm(p, r, d); err != nil {
			return c.auditRejection(p, c.File, err)
		}
	}
	return r.apply(d)
}

// finish stores and prints what has changed.
func (c *officeRenew) finish(p *cli.Program, r *renewals) error {
	d, err := c.draft().readDraft(p)
	if err != nil {
		return err
	}
	for i, e := range r.events {
		m, _ := findMember(d.Members, federation.Region(e.Region))
		if sign, listed := findKey(m, e.Detail); listed && e.Event == eventRenewed {
			err = errors.Join(err, c.writeCertificates(m.Code, slices.DeleteFunc(slices.Clone(m.Keys),
				func(k federation.Key) bool { return k.Revoked || !k.NotBefore.Equal(sign.NotBefore) })))
			if slices.ContainsFunc(m.Aliases, federation.IsSubjectAlias) {
				p.Warn("warning: %s uses an external CA, but its new certificates are from the federation's CA: see "+
					"docs/operations/directory.md#get-or-renew-certificates\n", m.Code)
			}
		}
		r.events[i].Version = d.Version
	}
	for _, f := range r.exceptions {
		r.events = append(r.events, officeEvent{Event: "exception", Version: d.Version, Detail: f.EN + ": " + f.Seen})
	}
	return errors.Join(err, r.save(), c.audit(p, r.events...), printLines(p, root.Head(d, r.now)),
		r.printSummary(p, r.live.Data(), d), p.PrintPair("next: gateway office sign", "下一步：gateway office sign"))
}

// findRequest returns the request that the file or the fingerprint names, once its fingerprint is confirmed.
func (c *officeRenew) findRequest(p *cli.Program, r *renewals) ([]byte, error) {
	if c.File == "" {
		for _, own := range r.store.Members {
			for _, s := range own.Requests {
				if s.read().Fingerprint(emm.New()) == papers.TidyFingerprint(c.Fingerprint) {
					return s.Paper, nil
				}
			}
		}
		return nil, cli.RefuseWith("no stored request has this fingerprint: compare it again, or ask the region for the file",
			"已保存的申请中没有该指纹：请重新核对，或请该统筹区提交申请文件")
	}
	text, err := mail.ReadMailed(c.File, reportMax)
	if err != nil {
		return nil, err
	}
	paper, err := papers.Read[papers.Renewal](text)
	if err != nil {
		return nil, cli.Errorf("%s: %w", c.File, err)
	}
	var typed []string
	if c.Fingerprint != "" {
		typed = []string{c.Fingerprint}
	}
	if err = confirmFingerprint(p, c.File, paper.Fingerprint(emm.New()), typed); err == nil {
		c.Fingerprint = paper.Fingerprint(emm.New()) // It is typed once, and the file must not change after the question.
	}
	return text, err
}

// confirm lists the keys of the request whose fingerprint was typed.
func (c *officeRenew) confirm(p *cli.Program, r *renewals, d *federation.DirectoryData) error {
	text, err := c.findRequest(p, r)
	if err != nil {
		return err
	}
	code := federation.Region((&storedRequest{Paper: text}).read().Body.Region)
	at := slices.IndexFunc(d.Members, func(m federation.Member) bool { return m.Code == code })
	if _, published := r.live.Member(code); !published || at < 0 || d.Members[at].State == federation.MemberClosed {
		return cli.RefuseWith("%q is closed or is not a member, so its keys cannot be renewed",
			"%q 已关闭或不是成员，不能换发密钥", code)
	}
	own := r.store.of(code)
	q := parseRenewal(own.addRequest(text, r.now, len(own.Requests)+1), &d.Members[at])
	if q.csr == nil || !isSignedBy(q.paper, *q.member, r.now) && q.paper.Verify(emm.New(), q.csr.Public) != nil {
		return cli.RefuseWith("the request is malformed, or is signed neither by a valid key of %s nor by its new key: ask "+
			"the region for a new one", "申请格式有误，或既非 %s 的有效密钥也非其新密钥所签：请该统筹区重新申请", code)
	}
	listed, _ := q.findIn(q.member)
	if _, vetoed := r.findVeto(q.member, q.paper.Body.Sign, q.paper.Body.Seal); vetoed || listed.Revoked {
		return cli.RefuseWith("these keys of %s are vetoed or revoked: ask the region for a new request",
			"%s 的这些密钥已被否决或吊销：请该统筹区重新申请", code)
	}
	start := r.now.Add(papers.VetoPeriod + signingTime)
	if c.NotBefore != "" {
		if start, err = (&dirRotate{NotBefore: c.NotBefore}).applyStart(r.now, nil); err != nil {
			return err
		}
	}
	for _, s := range own.Requests {
		s.Dismissed = s != q.storedRequest
	}
	q.Confirmed, q.Early, own.Overflow = true, c.NotBefore != "", time.Time{}
	return r.addConfirmed(d, q, start.UTC().Truncate(time.Second))
}

// addConfirmed also withdraws the member's other keys that are unpublished or not valid yet.
func (r *renewals) addConfirmed(d *federation.DirectoryData, q renewal, start time.Time) error {
	listed, _ := q.findIn(q.member)
	if r.isPublished(q) {
		for i, k := range q.member.Keys { // the old key may have been revoked during the veto period
			if q.Early && start.Before(k.NotBefore) && k.NotBefore.Equal(listed.NotBefore) {
				q.member.Keys[i].NotBefore = start
				r.events = append(r.events, officeEvent{Event: "advanced", Region: string(q.member.Code), Detail: k.ID})
			}
		}
		return nil
	}
	for _, k := range slices.Clone(q.member.Keys) {
		if _, published := r.live.Key(q.member.Code, k.ID); !published || r.now.Before(k.NotBefore) {
			if err := r.withdraw(q.member, k.NotBefore); err != nil {
				return err
			}
		}
	}
	const waitMax = (certificateDays - OfferDays - 1) * oneDay // the certificates must cover the keys
	if start.After(r.now) && (findKeysEnd(*q.member).Before(start) || start.Sub(r.now) > waitMax) {
		return cli.RefuseWith("%s cannot wait until %s for its new keys: use --not-before 0s",
			"%s 无法等到 %s 再启用新密钥：请使用 --not-before 0s", q.member.Code, start.Format(time.DateOnly))
	}
	return r.add(d, q, start)
}

// extendList signs the CA's revocation list again, if it has one, so that it lasts as long as the draft.
func (c *officeRenew) extendList(ca authority, d *federation.DirectoryData, now time.Time) error {
	var newest *cert.List
	isOwn := func(der []byte) bool {
		list, err := cert.ParseList(der)
		if err != nil || list.Verify(emm.New(), ca.Certificate()) != nil {
			return false
		}
		if newest == nil || list.Number.Cmp(newest.Number) > 0 {
			newest = list
		}
		return true
	}
	d.RevocationLists = slices.DeleteFunc(d.RevocationLists, isOwn)
	if !cli.IsMissing(c.Path(listName)) {
		if der, err := readDER(c.Path(listName)); err != nil || !isOwn(der) {
			return errors.Join(err, cli.RefuseWith("%s is not a revocation list of this CA: remove it",
				"%s 不是本 CA 的吊销列表：请将其删除", c.Path(listName)))
		}
	}
	if newest == nil {
		return nil
	}
	der := newest.Raw
	if newest.NextUpdate.Before(d.Expires) {
		var err error
		der, err = ca.List(newest.Entries, keycmd.NextListNumber(newest), now.Add(-time.Minute), d.Expires)
		if err != nil {
			return err
		}
	}
	root.Trust(d, nil, [][]byte{der})
	return cmp.Or(root.CheckTrust(d),
		cli.ReplaceFile(c.Path(listName), pem.EncodeToMemory(&pem.Block{Type: keycmd.PEMList, Bytes: der}), cli.PublicMode))
}
