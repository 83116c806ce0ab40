package command

// This file compares a directory with revocation lists that do not fit into it.

import (
	"errors"
	"slices"
	"time"

	"gongji/crypto/cert"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/federation/root"
)

// splitLists separates the lists for the directory from the well-formed ones that members would reject there.
func splitLists(all [][]byte) ([][]byte, [][]byte) {
	var inside, outside [][]byte
	for _, der := range all {
		_, small := cert.ParseList(der)
		isUnfit := small != nil || root.CheckTrust(&federation.DirectoryData{RevocationLists: [][]byte{der}}) != nil
		if _, err := cert.ParseLargeList(der); err == nil && isUnfit {
			outside = append(outside, der)
		} else {
			inside = append(inside, der)
		}
	}
	return inside, outside
}

// applyOutsideList requires that the draft revokes what a list names. It then removes the CA's older list, which could
// never be replaced.
func (p *Program) applyOutsideList(d *federation.DirectoryData, der []byte) error {
	trust, err := cert.NewLargeTrust(emm.New(), d.Authorities, [][]byte{der}, p.now())
	if err != nil {
		return err
	}
	p.warnOfOverdueLists(trust, p.now())
	if err = requireRevocations(trust, d.Members); err != nil {
		return err
	}
	list := trust.Lists()[0]
	d.RevocationLists = slices.DeleteFunc(d.RevocationLists, func(kept []byte) bool {
		old, failed := cert.ParseList(kept)
		return failed == nil && old.Number.Cmp(list.Number) < 0 &&
			slices.ContainsFunc(trust.Authorities(), func(a *cert.Certificate) bool {
				return old.Verify(emm.New(), a) == nil && list.Verify(emm.New(), a) == nil
			})
	})
	return p.printPair("the revocation list of %q names no key in use. It stays out of the directory because of its size "+
		"or extensions, so check each new list with gateway cert check --directory",
		"%q 的吊销列表不涉及在用的密钥。该列表因大小或扩展项不写入目录，请用 gateway cert check --directory 检查每一份新列表", list.Issuer)
}

// requireRevocations names each key that the directory has not revoked, although its certificate or its CA is revoked.
func requireRevocations(trust *cert.Trust, members []federation.Member) error {
	var all []error
	for _, m := range members {
		for _, k := range m.Keys {
			c, err := cert.Parse(k.Certificate) // gateway directory sign rejects a missing or malformed one
			if err == nil && !k.Revoked && trust.RevokedOnPath(c) {
				all = append(all, refuseWith("the CA has revoked a certificate: run gateway directory revoke %s --key %s",
					"CA 已吊销证书：请执行 gateway directory revoke %s --key %s", m.Code, k.ID))
			}
		}
	}
	return errors.Join(all...)
}

func (p *Program) warnOfOverdueLists(trust *cert.Trust, now time.Time) {
	for _, l := range trust.Lists() {
		if l.Overdue(now) {
			p.warn("warning: the next revocation list of %q has been overdue since %s\n", l.Issuer,
				l.NextUpdate.Format(time.RFC3339))
		}
	}
}
