package approval

// This file summarizes the acts that decide whom the region trusts: operators, nodes, peers and keys.

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/formats/papers"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/ledger"
)

var roleNames = map[operator.Role]admin.Words{
	operator.RoleObserver: say("observer", "观察员"),
	operator.RoleOperator: say("operator", "操作员"),
	operator.RoleSecurity: say("security officer", "安全管理员"),
	operator.RoleAuditor:  say("auditor", "审计员"),
}

func nameRole(r operator.Role) admin.Words { return cmp.Or(roleNames[r], say("%q", "%q", r)) }

func describeKey(public []byte) admin.Words {
	return say("Public key: %s", "公钥：%s", base64.StdEncoding.EncodeToString(public))
}

func formatTime(t time.Time) string { return cmp.Or(client.FormatTime(t), "-") }

func warnOfOperator() admin.Words {
	return say("The operator can be locked later, but anything that they do or read before then cannot be undone.",
		"之后可以锁定该人员，但其在此之前的操作和查阅无法撤销。")
}

func (r Reader) summarizeOperator(c *access.PutOperator) (*admin.ActSummary, error) {
	name := c.Registration.Name
	old, err := r.View.Operator(name)
	s := newSummary(say("give %s the role %s", "授予 %s %s角色", name, nameRole(c.Role)), warnOfOperator(),
		describeOperatorChanges(old, c)...)
	upkeep, unread := r.View.Upkeep()
	if len(c.Recovery) > 0 && upkeep != nil {
		addFact(s, "The operator's recovery key, together with one other, opens all keys in the backup.",
			"该人员的恢复密钥与另一把恢复密钥合用，可以打开备份中的全部密钥。")
	}
	card := operator.Card{Registration: c.Registration, Recovery: &operator.RecoveryKey{Public: c.Recovery}}
	s.Facts = append(s.Facts, describeKey(c.Registration.Public),
		say("Fingerprint, to compare with the card's owner: %s", "登记文件的指纹，请与本人核对：%s",
			papers.FormatFingerprint(r.Hash(card.Identity(r.Hash)))))
	return s, cmp.Or(err, unread)
}

func describeOperatorChanges(old *access.OperatorRecord, c *access.PutOperator) []admin.Words {
	if old == nil {
		return []admin.Words{say("This is a new operator.", "这是新增人员。")}
	}
	var changes []admin.Words
	if !slices.Equal(old.Registration.Public, c.Registration.Public) {
		changes = append(changes, say("The operator's key is replaced.", "该人员的密钥将被替换。"))
	}
	if old.Registration.HasToken() && !c.Registration.HasToken() {
		changes = append(changes, say("The operator no longer uses a token.", "该人员将不再使用 UKey。"))
	}
	if !slices.Equal(old.Registration.Hash, c.Registration.Hash) {
		changes = append(changes, say("The operator's passphrase is reset.", "该人员的口令将被重新设置。"))
	}
	return append(changes, say("Current role: %s", "当前角色：%s", nameRole(old.Role)))
}

func (r Reader) summarizeUnlocking(c *access.SetOperatorState) (*admin.ActSummary, error) {
	fact := say("There is no such operator.", "没有该人员。")
	o, err := r.View.Operator(c.Name)
	if o != nil {
		fact = say("Role: %s, current state: %s", "角色：%s，当前状态：%s", nameRole(o.Role), o.State)
	}
	return newSummary(say("unlock the operator %s", "解锁操作员 %s", c.Name), warnOfOperator(), fact), err
}

func summarizeAddress(c *ledger.AllowAddress) *admin.ActSummary {
	return newSummary(say("allow platform %s to receive notices at %s", "许可平台 %s 使用通知地址 %s", c.Platform, c.URL), say(
		"The address will receive this platform's payment data. The permission can be withdrawn later, but notices that "+
			"were already sent cannot be recalled.", "该地址将收到该平台的支付信息。之后可以撤销许可，但已发送的通知无法收回。"))
}

func summarizeDestruction(c *ledger.DestroyKey) *admin.ActSummary {
	return newSummary(say("permanently destroy the key %s", "永久销毁密钥 %s", c.ID), say(
		"Every node destroys the key, and that cannot be undone. Data that only this key decrypts becomes unreadable, also "+
			"in backups.", "所有节点都将销毁该密钥，无法撤销。仅由它加密的数据（包括备份中的）将无法解密。"),
		say("Key purpose: %s", "密钥用途：%s", c.Use), say("Recorded reason: %q", "销毁记录中的理由：%q", c.Reason))
}

func summarizeAdmission(c *access.AdmitNode) *admin.ActSummary {
	return newSummary(summarizeMembers(&c.Order).Title, say(
		"The node receives all of the region's keys and data, which cannot be taken back.",
		"该节点将获得本统筹区的全部密钥和数据，无法收回。"),
		say("Confirm the fingerprint with the node's engineer: %s", "请与该节点的工程师核对指纹：%s", c.Fingerprint))
}

func summarizeMembers(c *access.OrderMembers) *admin.ActSummary {
	copied := say("The machine at that address receives all of the region's data, which cannot be taken back.",
		"该地址的机器将获得本统筹区的全部数据，无法收回。")
	switch {
	case c.ID == "":
		return newSummary(say("remove the node %s", "移除节点 %s", c.Leaves), say(
			"The node no longer counts toward the quorum, and can only rejoin as a new node.",
			"该节点不再参与表决，只能作为新节点重新加入。"))
	case c.Leaves != "":
		return newSummary(say("replace the node %s with %s at %s", "用节点 %[2]s（%[3]s）替换节点 %[1]s", c.Leaves, c.ID, c.Peer),
			copied)
	case c.From != "":
		return newSummary(say("move the node %s from %s to %s", "将节点 %s 从 %s 迁移至 %s", c.ID, c.From, c.Peer), copied)
	}
	return newSummary(say("add the node %s at %s", "新增节点 %s（%s）", c.ID, c.Peer), copied)
}

func summarizeLink(title admin.Words) *admin.ActSummary {
	return newSummary(title, say("The link cannot return to its previous epoch.", "链路进入新纪元后无法回退。"),
		say("New payments are blocked until both regions have compared their records and resolved any differences.",
			"双方比对记录并处理差异之前，不办理新的支付。"))
}

func (r Reader) summarizeReopening(c *ledger.Reopen) *admin.ActSummary {
	s := newSummary(say("reopen payments with region %s", "恢复与统筹区 %s 的支付", c.Region), say(
		"Payments can be paused again, but those made in the meantime remain valid.",
		"之后可以再次暂停，但其间完成的支付不会撤销。"))
	if c.Region == r.InForce.Self {
		s.Title = say("reopen all payments of this region", "恢复本统筹区的全部支付")
	}
	for _, p := range r.InForce.Pauses {
		if p.Region == c.Region && p.Since.Equal(c.Since) {
			addFact(s, "%s paused them at %s. Reason: %s", "%s 于 %s 暂停，理由：%s", p.By, formatTime(p.Since),
				p.Reason)
		}
	}
	return s
}

func (r Reader) summarizeDirectory(c *ledger.SetDirectory) (*admin.ActSummary, error) {
	d, err := federation.LoadDirectory(r.Hash, c.Signed)
	if err != nil {
		return nil, err
	}
	next, old := d.Data(), federation.DirectoryData{}
	if r.InForce.Directory != nil {
		old = r.InForce.Directory.Data()
	}
	listed, unlisted := next.CountPairs()
	s := newSummary(say("manually import version %d of the directory", "手工导入第 %d 版成员目录", next.Version), say(
		"An older directory cannot be restored. Only the federation authority can issue a newer one.",
		"目录无法回退到旧版本，只能由联盟办公室签发新版本。"),
		slices.Concat(describeRootChange(&old, &next), describeClearingChanges(r.InForce.Directory, d))...)
	if !slices.EqualFunc(old.Authorities, next.Authorities, bytes.Equal) {
		addFact(s, "The certificate authorities change.", "证书颁发机构有变更。")
	}
	if !slices.EqualFunc(old.RevocationLists, next.RevocationLists, bytes.Equal) {
		addFact(s, "The certificate revocation lists change.", "证书吊销列表有变更。")
	}
	before, after := listDirectory(&old), listDirectory(&next)
	removed, added := findMissing(before, after), findMissing(after, before)
	s.Title = say("%s (entries removed: %d, added: %d)", "%s（删除 %d 项，新增 %d 项）", s.Title, len(removed), len(added))
	s.Facts = slices.Concat(s.Facts, describePairChanges(&old, &next),
		listLabeled(say("Removed", "删除"), removed), listLabeled(say("Added", "新增"), added))
	s.Facts = append(s.Facts, say("The current version is %d.", "当前生效的是第 %d 版。", old.Version),
		say("Members: %d, pairs: %d, valid until %s", "成员 %d 个，互通关系 %d 对，有效期至 %s", len(next.Members),
			listed+unlisted, formatTime(next.Expires)))
	return s, nil
}

// describePairChanges counts the pairs that change although they have no entry in the new version.
func describePairChanges(before, after *federation.DirectoryData) []admin.Words {
	c := federation.ComparePairs(before, after)
	var facts []admin.Words
	add := func(pairs []federation.Pair, en, zh string) {
		if len(pairs) > 0 {
			facts = append(facts, say(en+": %d, such as %s–%s", zh+"：%d 对，如 %s–%s", len(pairs), pairs[0].A, pairs[0].B))
		}
	}
	add(c.Cut, "Pairs that are cut off, so payments in progress cannot be completed", "被切断且未了业务无法结束的互通关系")
	add(c.Opened, "Pairs that open because both members are open and read an inbox", "因双方均为开通状态且使用收件箱而开通的互通关系")
	add(c.Reopened, "Pairs that open without a time limit because their entry is removed", "因条目被删除而无限期开通的互通关系")
	add(c.Unlisted, "Pairs that stay open without their entry", "删除条目后仍保持开通的互通关系")
	add(c.Suspended, "Pairs that are closed until both members are open", "须双方均为开通状态才开通的互通关系")
	return facts
}

// listDirectory has one line for each member, inbox, key and pair entry.
func listDirectory(d *federation.DirectoryData) []admin.Words {
	var lines []admin.Words
	for _, m := range d.Members {
		lines = append(lines, say("member %s %s (%s)", "成员 %s %s（%s）", m.Code, m.Name, m.State))
		if m.HasInbox() {
			lines = append(lines, say("inbox of %s", "%s 的收件箱", m.Code))
		}
		for _, k := range m.Keys {
			until := say("valid until %s", "有效期至 %s", formatTime(k.NotAfter))
			if k.Revoked {
				until = say("revoked", "已吊销")
			}
			lines = append(lines, say("key %s of %s (%s)", "%[2]s 的密钥 %[1]s（%[3]s）", k.ID, m.Code, until))
		}
	}
	for _, p := range d.Pairs {
		if p.IsNeverOpen() {
			lines = append(lines, say("entry that keeps %s–%s closed", "使 %s–%s 保持关闭的条目", p.A, p.B))
			continue
		}
		lines = append(lines, say("pair entry %s–%s (from %s until %s)", "互通关系条目 %s–%s（%s 至 %s）", p.A, p.B,
			cmp.Or(p.From, "-"), cmp.Or(p.Until, "-")))
	}
	return lines
}

// changesShown limits the lines that a directory adds, and those that it removes.
const changesShown = 20

// findMissing returns the lines that others does not have.
func findMissing(lines, others []admin.Words) []admin.Words {
	known := make(map[admin.Words]bool, len(others))
	for _, w := range others {
		known[w] = true
	}
	return slices.DeleteFunc(slices.Clone(lines), func(w admin.Words) bool { return known[w] })
}

// listLabeled puts a label before the first lines, and counts the rest. It overwrites lines.
func listLabeled(label admin.Words, lines []admin.Words) []admin.Words {
	if more := len(lines) - changesShown; more > 0 {
		lines = append(lines[:changesShown], say("%d more", "另有 %d 项", more))
	}
	for i, w := range lines {
		lines[i] = say("%s: %s", "%s：%s", label, w)
	}
	return lines
}
