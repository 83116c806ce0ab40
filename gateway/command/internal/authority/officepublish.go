package authority

// This file has gateway office publish.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/alecthomas/kong"

	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/federation/root"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/command/internal/kafkacmd"
	"gongji/gateway/command/internal/mail"
	trusted "gongji/gateway/trust"
)

type officePublish struct {
	OfficeFolder
	kafkacmd.Flags
	offlineFlag

	WithoutOldRoots bool `help:"Publish although members that cannot follow the new root keys will reject this version."`
}

// Run publishes the draft and removes it. Without a draft, it publishes the current directory again.
func (c *officePublish) Run(ctx context.Context, p *cli.Program, line *kong.Context) error {
	if err := cmp.Or(c.requireOffice(), c.recallKafka(line)); err != nil {
		return err
	}
	if len(c.Brokers) == 0 && !c.Offline {
		return cli.RefuseWith("no region would receive this version, because the folder has no Kafka settings: run gateway "+
			"office needs with them. To deliver the file yourself, add --offline",
			"文件夹中没有 Kafka 设置，各统筹区不会收到此版本：请带上这些设置执行 gateway office needs。如自行分发文件，请加 --offline")
	}
	roots, err := c.readRoots()
	if err != nil {
		return err
	}
	live := c.Path(mail.DirectoryName)
	publish := dirPublish{File: live, Flags: c.Flags, Roots: c.Path(mail.RootsName), To: live}
	if cli.IsMissing(c.Path(draftName)) {
		if err = publish.Run(ctx, p); err != nil {
			return err
		}
		return c.finish(p, roots, false)
	}
	if err = c.checkDraft(p, roots); err != nil {
		return err
	}
	if err = c.checkReplacements(ctx, p); err != nil {
		return err
	}
	publish.File = c.Path(signedName)
	if err = c.keepVersion(); err != nil { // an earlier release may have published it
		return err
	}
	if err = errors.Join(publish.Run(ctx, p), c.keepVersion()); err != nil {
		return err
	}
	if err = c.finish(p, roots, true); err != nil {
		return err
	}
	return errors.Join(os.Remove(c.Path(draftName)), os.Remove(c.Path(signedName)))
}

// finish writes the files that follow from the published version.
func (c *officePublish) finish(p *cli.Program, roots federation.Roots, isNew bool) error {
	d, err := cli.ReadDirectory(c.Path(mail.DirectoryName))
	if err != nil {
		return err
	}
	roots = d.RootChain().Current(trusted.NewChecker(), roots)
	if err = c.writePublishedRoots(roots); err == nil && len(d.RootChain()) > 0 {
		err = cli.ReplaceFile(c.Path(mail.RootsName), encodeRoots(roots), cli.PublicMode)
	}
	if err == nil && isNew {
		event := officeEvent{Event: "published", Version: d.Version(), Digest: fmt.Sprintf("%x", d.Digest())}
		if c.WithoutOldRoots {
			event.Detail = "--without-old-roots"
		}
		err = c.audit(p, event)
	}
	if err != nil {
		return err
	}
	if codes := listWithoutKeys(d, p.Now()); len(codes) > 0 {
		p.Warn("warning: these members have no valid key and cannot pay: %s / 警告：以下成员没有有效密钥，无法支付：%[1]s\n",
			joinSome(codes))
	}
	return c.writeReplies(p)
}

// keepVersion copies the current directory, if there is one, to the folder of all versions. Evidence is verified with
// the version of its time, which lists keys that later versions have dropped.
func (c *officePublish) keepVersion() error {
	if c.PreviousFile() == "" {
		return nil
	}
	d, err := cli.ReadDirectory(c.PreviousFile())
	if err == nil {
		err = os.MkdirAll(c.Path(versionsName), 0o750)
	}
	if err != nil {
		return err
	}
	return cli.ReplaceFile(c.versionPath(d.Version()), d.Signed(), cli.PublicMode)
}

// readSignedDraft returns the draft with the signatures that it has, which may be none.
func (o OfficeFolder) readSignedDraft() (*federation.Directory, error) {
	begun, err := o.hasSignedDraft()
	if err != nil {
		return nil, err
	}
	if begun {
		return cli.ReadDirectory(o.Path(signedName))
	}
	return o.readUnsignedDraft()
}

func (o OfficeFolder) readUnsignedDraft() (*federation.Directory, error) {
	envelope, err := (&dirSign{File: o.Path(draftName)}).readEnvelope()
	if err != nil {
		return nil, err
	}
	return federation.LoadDirectory(emm.New().Sum, envelope)
}

// checkDraft rejects a draft that members would reject, or that would shorten a veto period.
func (c *officePublish) checkDraft(p *cli.Program, roots federation.Roots) error {
	d, err := c.readSignedDraft()
	if err != nil {
		return err
	}
	sets := listRootSets(roots, d)
	current := sets[len(sets)-1]
	if missing, _ := findMissing(current, d.Signed()); missing > 0 {
		return cli.RefuseWith("the current draft has %d of %d signatures: run gateway office sign",
			"当前草稿有 %d 个签名，需要 %d 个：请执行 gateway office sign", current.Threshold-missing, current.Threshold)
	}
	r, err := c.readRenewals(p)
	if err != nil || r.live == nil {
		return err
	}
	if r.live.Digest() == d.Digest() { // An interrupted run has passed the other checks.
		return nil
	}
	before, after := r.live.Data(), d.Data()
	if err = root.CheckRoots(trusted.NewChecker(), roots, &before, &after); err != nil {
		return err
	}
	if err = r.rehearse(after); err != nil {
		return err
	}
	if at := slices.IndexFunc(r.events, func(e officeEvent) bool { return e.Event == eventWithdrawn }); at >= 0 {
		return cli.RefuseWith("the renewal of %s has waited too long for its veto period, or is vetoed or disputed: run "+
			"gateway office renew, and sign again",
			"%s 的换发等待过久以致否决期不足，或已被否决或存在争议：请执行 gateway office renew 后重新签名", r.events[at].Region)
	}
	behind := r.listNotFollowing()
	for _, set := range sets[:len(sets)-1] {
		if count, ids := findMissing(set, d.Signed()); count > 0 && len(behind) > 0 && !c.WithoutOldRoots {
			return cli.RefuseWith("these members are not known to follow new root keys: %s. Have %d more of %s sign, read new "+
				"reports with gateway office status, or use --without-old-roots",
				"尚不能确认以下成员能跟随新的根密钥：%s。请再由 %[3]s 中的 %[2]d 个签名，或用 gateway office status 读取新的报告，"+
					"或使用 --without-old-roots", joinSome(behind), count, ids)
		}
	}
	return nil
}
