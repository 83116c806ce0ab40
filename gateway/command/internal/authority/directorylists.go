package authority

// This file compares a directory with revocation lists that do not fit into it.

import (
	"slices"

	"gongji/crypto/cert"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/federation/root"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/command/internal/keycmd"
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
func applyOutsideList(p *cli.Program, d *federation.DirectoryData, der []byte) error {
	trust, err := cert.NewLargeTrust(emm.New(), d.Authorities, [][]byte{der}, p.Now())
	if err != nil {
		return err
	}
	keycmd.WarnOfOverdueLists(p, trust, p.Now())
	if err = keycmd.RequireRevocations(trust, d.Members); err != nil {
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
	return p.PrintPair("the revocation list of %q names no key in use. It stays out of the directory because of its size "+
		"or extensions, so check each new list with gateway cert check --directory",
		"%q 的吊销列表不涉及在用的密钥。该列表因大小或扩展项不写入目录，请用 gateway cert check --directory 检查每一份新列表", list.Issuer)
}
