package authority

// This file checks the certificates in directories and drafts.

import (
	"bytes"
	"slices"
	"time"

	"gongji/crypto/cert"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/gateway/command/internal/cli"
	trusted "gongji/gateway/trust"
)

// checkCertificates prints what is wrong with the certificates of a directory, by the same checks as every node. before
// is the previous version; its number is 0 if there is none. The error is ErrRefused, unless there are only warnings.
func checkCertificates(p *cli.Program, file string, d *federation.Directory, before federation.DirectoryData) error {
	previous := &before
	if before.Version == 0 {
		previous = nil
	}
	warnOfNewMembers(p, before, d.Data())
	problems := trusted.CheckDirectory(emm.New(), d.Data(), previous, p.Now())
	for _, x := range problems {
		kind := p.Err.Text("certificate / 证书")
		if x.Warning {
			kind = p.Err.Text("warning / 提示")
		}
		p.Warn("%s: %s: %s\n", file, kind, p.Err.SayJoined(x.String()))
	}
	if trusted.Refused(problems) != nil {
		return cli.RefuseWith("the directory has invalid certificates: fix the problems above",
			"目录中的证书无效：请更正上述问题")
	}
	return nil
}

// findKey returns the id that --key names, or else the id of the region's key that the certificate is for.
func (c *dirCertify) findKey(d *federation.DirectoryData, der []byte) (string, error) {
	if c.Key != "" {
		return c.Key, nil
	}
	parsed, err := cert.Parse(der)
	if err != nil {
		return "", err
	}
	for _, m := range d.Members {
		for _, k := range m.Keys {
			if string(m.Code) == c.Region && bytes.Equal(k.Public, parsed.Public) {
				return k.ID, nil
			}
		}
	}
	return "", cli.RefuseWith("the draft lists no key of %s for %s: run gateway directory rotate first",
		"草稿中 %s 没有与 %s 对应的密钥：请先执行 gateway directory rotate", c.Region, c.Certificate)
}

// limitKeyValidity limits the validity of a key in a draft to that of its certificate, which is issued after the region
// has named the key.
func limitKeyValidity(d *federation.DirectoryData, region federation.Region, id string, der []byte) error {
	c, err := cert.Parse(der)
	if err != nil {
		return err
	}
	for _, m := range d.Members {
		if m.Code != region {
			continue
		}
		for j := range m.Keys {
			k := &m.Keys[j]
			if k.ID != id {
				continue
			}
			if !bytes.Equal(k.Public, c.Public) {
				return cli.Errorf("the certificate is not for key %s", id)
			}
			k.NotBefore = slices.MaxFunc([]time.Time{k.NotBefore, c.NotBefore}, time.Time.Compare)
			k.NotAfter = slices.MinFunc([]time.Time{k.NotAfter, c.NotAfter}, time.Time.Compare)
		}
	}
	return nil
}

// checkListsKept rejects a revocation list whose entries would be lost, because the draft has one with a higher number.
func checkListsKept(d *federation.DirectoryData, added [][]byte) error {
	for _, der := range added {
		for _, keptDER := range d.RevocationLists {
			list, err := cert.ParseList(der)
			kept, keptErr := cert.ParseList(keptDER)
			if err == nil && keptErr == nil && kept.Issuer == list.Issuer && kept.Number.Cmp(list.Number) >= 0 &&
				!slices.ContainsFunc(d.RevocationLists, func(o []byte) bool { return bytes.Equal(o, der) }) &&
				slices.ContainsFunc(list.Entries, func(e cert.Entry) bool { return !kept.Names(e.Serial) }) {
				return cli.RefuseWith("the draft has a newer revocation list of %s: revoke the certificate in that list, which "+
					"gateway office renew stores as %s", "草稿中已有 %s 更新的吊销列表：请在该列表中吊销证书，gateway office renew 将其保存为 %s",
					list.Issuer, listName)
			}
		}
	}
	return nil
}
