package approval

// This file summarizes the registration of a platform's key.

import (
	"slices"
	"strings"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/serving/api"
)

func describeRights(k *access.PlatformKey) admin.Words {
	others, set := k.WorksFor()
	scope := say("%s", "%s", strings.Join(others, ", "))
	if !set {
		scope = say("as its roles allow", "由角色决定")
	} else if len(others) == 0 {
		scope = say("none", "无")
	}
	rights := say("roles: %s, other platforms that it may act for: %s", "角色 %s；可代办的其他平台：%s",
		strings.Join(k.OwnRoles(), ", "), scope)
	if len(k.Institutions) == 0 {
		return rights
	}
	return say("%s, institutions: %s", "%s；机构：%s", rights, strings.Join(k.Institutions, ", "))
}

func (r Reader) summarizePlatform(c *access.RegisterPlatform) *admin.ActSummary {
	old := r.InForce.Platforms[c.Platform.ID]
	k, before := c.Inherit(old), say("This is a new key.", "这是新密钥。")
	if old != nil {
		before = say("Current permissions: %s", "当前权限：%s", describeRights(old))
	}
	s := newSummary(say("register the key %s for platform %s", "为平台 %[2]s 登记密钥 %[1]s", k.ID, k.Platform), say(
		"The key can be revoked later, but the payments and queries made with it until then cannot be undone.",
		"之后可以吊销该密钥，但此前用它发起的支付和查询无法撤销。"),
		before, say("Permissions after approval: %s", "批准后的权限：%s", describeRights(&k)), describeKey(k.Public),
		say("Region %s, valid from %s until %s", "统筹区 %s，有效期自 %s 至 %s", k.Region, formatTime(k.From),
			formatTime(k.Until)))
	s.Facts = slices.Concat(r.warnOfPlatform(&k), s.Facts, r.listUndesignated(&k))
	if old != nil && old.Rate > 0 && k.Rate == 0 {
		addFact(s, "The limit of %d requests per second is removed.", "每秒 %d 次的速率限制将被取消。", old.Rate)
	}
	if k.Rate > 0 {
		addFact(s, "At most %d requests per second", "每秒最多 %d 次请求", k.Rate)
	}
	if cert := strings.TrimSpace(k.CertSubject + " " + k.CertDigest); cert != "" {
		addFact(s, "Required client certificate: %s", "绑定的客户端证书：%s", cert)
	}
	if k.National != nil {
		addFact(s, "It uses the national mobile-payment convention.", "使用国家移动支付接口规范。")
		if on := strings.Join(k.National.Switches, ", "); on != "" {
			addFact(s, "Compatibility switches: %s", "兼容开关：%s", on)
		}
	}
	return s
}

// warnOfPlatform asks the second officer to confirm what only people know: that a paying platform is new.
func (r Reader) warnOfPlatform(k *access.PlatformKey) []admin.Words {
	isKnown := false
	for _, other := range r.InForce.Platforms {
		isKnown = isKnown || other.Platform == k.Platform
	}
	if isKnown || !api.MayPay(k.Roles) {
		return nil
	}
	return []admin.Words{say("WARNING: %s is a new platform. If this key replaces another one, reject the request and "+
		"name the old platform with --platform. Otherwise a retry can pay twice.",
		"警告：%s 是新平台。如果该密钥用于更换另一把密钥，请驳回，并加 --platform 指明原平台，否则重试可能重复支付。", k.Platform)}
}

// listUndesignated names the codes that may be mistyped. It omits those that cannot be read.
func (r Reader) listUndesignated(k *access.PlatformKey) []admin.Words {
	var unknown []string
	versions := r.InForce.Rules.Versions()
	for _, id := range k.Institutions {
		isListed := id == access.AllInstitutions
		for i := range versions {
			found, err := r.View.Institution(&versions[i], id)
			isListed = isListed || found != nil || err != nil
		}
		if !isListed {
			unknown = append(unknown, id)
		}
	}
	if len(unknown) == 0 {
		return nil
	}
	return []admin.Words{say("These codes are not designated, so check them: %s", "以下代码不是定点机构，请核对：%s",
		strings.Join(unknown, ", "))}
}
