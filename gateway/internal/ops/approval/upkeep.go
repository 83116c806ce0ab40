package approval

// This file summarizes the acts of the upkeep.

import (
	"encoding/base64"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/access"
)

func (r Reader) summarizeUpkeep(c *access.SetUpkeep) *admin.ActSummary {
	s := newSummary(say("switch the upkeep on", "启用自动维护"), say(
		"The upkeep cannot be switched off. Whoever has any two of these recovery keys can open all keys in the backup.",
		"自动维护无法关闭。持有其中任意两把恢复密钥的人，都能打开备份中的全部密钥。"))
	if r.InForce.Upkeep != nil {
		s.Title = say("replace the recovery keys and the online CAs", "更换恢复密钥和在线 CA")
	}
	for _, k := range c.Recovery {
		holder := say("%s", "%s", k.Holder)
		if k.Holder == "" {
			holder = say("kept offline", "离线保管")
		}
		addFact(s,
			"Recovery key (%s): %s", "恢复密钥（%s）：%s", holder, base64.StdEncoding.EncodeToString(k.Public))
	}
	issuer := say("The nodes get the keys of the CAs, and renew the certificates of nodes and platforms.",
		"节点将持有 CA 私钥，并为节点和平台换发证书。")
	if len(c.Issuer.Sealed) == 0 {
		issuer = say("There is no online CA, so TLS certificates must be renewed manually.", "不使用在线 CA，TLS 证书须手工换发。")
	}
	s.Facts = append(s.Facts, issuer)
	if c.SafeEncrypted {
		addFact(s, "The requester's safe is encrypted with a passphrase.", "申请人的离线目录已用口令加密。")
	}
	return s
}

func summarizeRenewal() *admin.ActSummary {
	return newSummary(say("renew the signing and encryption keys now", "立即换发签名密钥和加密密钥"), say(
		"This replaces any earlier renewal that the directory does not list yet.",
		"如有尚未列入成员目录的换发，它将被取代。"),
		say("The current keys stay valid until they expire or the federation authority revokes them.",
			"现有密钥在联盟办公室将其吊销或其到期之前仍然有效。"))
}
