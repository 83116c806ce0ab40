package certkeeper

// This file renews the certificate files of the node.

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	"gongji/consensus"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/formats/tlsca"
	"gongji/gateway/internal/support/lists"
	"gongji/gateway/internal/support/textfile"
)

var errForeign = errors.New("the certificate is not from the root of the online CA")

// mayRenew reports whether the node is a member, and has no reason to doubt its clock.
func (k *Keeper) mayRenew() bool {
	s := k.Log.Status()
	return slices.Contains(s.Peers, s.ID) && s.Refused != "clock_jump" && s.ClockOffset.Abs() <= consensus.ClockJumpMax &&
		!k.DoubtsClock()
}

// renewFiles renews each file that is due. The caller holds working.
func (k *Keeper) renewFiles() ([]admin.Finding, error) {
	issuer, err := k.openIssuer(k.findNewest().SealedSecret)
	if err != nil {
		return []admin.Finding{newFinding("this node cannot decrypt the online CAs", "本节点无法解密在线 CA", err.Error(),
			"Restore that data key on this node.", "请在本节点恢复该数据密钥。")}, err
	}
	if issuer == nil || !k.mayRenew() {
		return nil, nil
	}
	var found []admin.Finding
	for _, file := range lists.Distinct(append([]string{k.PeerFile}, k.OtherFiles...)) {
		if file == "" {
			continue
		}
		switch failed := k.renewFile(issuer.Nodes, file); {
		case errors.Is(failed, errForeign) && file == k.PeerFile:
			found = append(found, newFinding(
				"the node's certificate is not from the region's root CA, so it is not renewed automatically",
				"节点证书不是本区根 CA 签发的，因此不会自动换发", file,
				"Issue a certificate with gateway region cert.", "请用 gateway region cert 签发证书。"))
		case failed != nil && !errors.Is(failed, errForeign):
			err = errors.Join(err, fmt.Errorf("renew %s: %w", file, failed))
			found = append(found, newFinding("this node cannot renew its certificate", "本节点无法换发自己的证书",
				file+": "+failed.Error(),
				"Let the gateway's user write to the folder of that file, or renew it manually: see docs/operations/keys.md.",
				"请允许网关的用户写入该文件所在的目录，或按 docs/operations/keys.zh-CN.md 手动换发。"))
		}
	}
	return found, err
}

// findReason returns why a certificate is due, or "".
func findReason(ca tlsca.CA, chain []*x509.Certificate, now time.Time) string {
	switch leaf := chain[0]; {
	case now.Before(leaf.NotBefore):
		return "not_yet_valid"
	case now.After(leaf.NotAfter):
		return "expired"
	case tlsca.IsHalfSpent(leaf, now) && ca.Outlasts(leaf):
		return "half_spent"
	case !ca.HasSigned(leaf) && !isOlder(ca, chain[1:]):
		return "new_ca"
	}
	return ""
}

// isOlder reports whether the CA precedes the issuer of a chain. A node sees such a CA while it replays its log.
func isOlder(ca tlsca.CA, above []*x509.Certificate) bool {
	own, err := tlsca.ParseChain(ca.Certificate)
	return err == nil && len(above) > 0 && own[0].NotBefore.Before(above[0].NotBefore)
}

func (k *Keeper) renewFile(ca tlsca.CA, file string) error {
	old, err := textfile.Read(file, textfile.SmallMax)
	if err != nil {
		return err
	}
	defer clear(old)
	chain, err := tlsca.ParseChain(old)
	if err != nil {
		return err
	}
	if !ca.HasIssued(chain) {
		return errForeign
	}
	now := k.Now()
	reason := findReason(ca, chain, now)
	if reason == "" {
		return nil
	}
	text, err := ca.Extend(chain[0], now)
	if err != nil {
		return err
	}
	if chain, err = tlsca.ParseChain(text); err != nil {
		return err
	}
	if err = replaceCertificates(file, old, text); err != nil {
		return err
	}
	k.Audit("node_certificate_renewed", slog.String("object", file), slog.String("reason", reason),
		slog.Time("not_after", chain[0].NotAfter))
	return nil
}

// replaceCertificates keeps a symbolic link, the file's mode, and a key that is stored in the same file.
func replaceCertificates(file string, old, text []byte) error {
	for block, rest := pem.Decode(old); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" {
			text = append(text, pem.EncodeToMemory(block)...)
		}
	}
	target, err := filepath.EvalSymlinks(file)
	if err != nil {
		return err
	}
	info, err := os.Stat(target)
	if err != nil {
		return err
	}
	return replaceFile(target, text, info.Mode().Perm())
}
