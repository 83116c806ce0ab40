package overview

// This file lists what ends on a known day.

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/support/threshold"
	"gongji/gateway/trust"
)

const (
	endsMax     = 200
	peerEndsMax = 2 * admin.FewPeersMax // the keys of peers must not displace this region's own items
)

var expiryWords = map[trust.Kind]admin.End{
	trust.KindKey: {
		Kind: say("Region key and certificate", "统筹区密钥及证书"),
		Do: say("That region generates a new key, and the federation authority adds it to the directory.",
			"该统筹区生成新密钥，由联盟办公室列入目录"),
	},
	trust.KindAuthority: {
		Kind: say("Federation CA certificate", "联盟 CA 证书"), Do: say("The federation authority replaces it.", "由联盟办公室更换"),
	},
	trust.KindPlatform: {
		Kind: say("Platform certificate", "平台证书"),
		Do: say("Have the platform renew it, or issue one with gateway platforms certificate. Revoke an unused key.",
			"请平台换发，或用 gateway platforms certificate 签发；不再使用的密钥请吊销"),
	},
	trust.KindOnlineCA: {
		Kind: say("Online CA", "在线 CA"), Do: say("Replace it with gateway region upkeep.", "用 gateway region upkeep 更换"),
	},
	trust.KindRootCA: {
		Kind: say("Region's root CA", "统筹区根 CA"), Do: say("Replace it on all nodes and platforms.", "在所有节点和平台上更换"),
	},
	trust.KindList: {
		Kind: say("Certificate revocation list", "证书吊销列表"),
		Do:   say("The federation authority issues the next one.", "由联盟办公室签发下一份"),
	},
	trust.KindNode: {
		Kind: say("Node certificate", "节点证书"), Do: say(
			"If the node does not renew it automatically, use gateway region cert.",
			"未自动换发时，请用 gateway region cert 换发"),
	},
	trust.KindNodeAuthority: {
		Kind: say("Node CA certificate", "节点 CA 证书"), Do: say("Replace it on all nodes.", "在所有节点上更换"),
	},
	trust.KindTLS: {
		Kind: say("TLS certificate", "TLS 证书"),
		Do: say("Replace the file of that setting, or the certificate of that server. The nodes need no restart.",
			"更换该配置项的文件或该服务器的证书，节点无需重启"),
	},
	trust.KindTLSAuthority: {
		Kind: say("TLS CA certificate", "TLS CA 证书"),
		Do: say("Add the next CA to the file of that setting, and then renew the certificates that it has issued.",
			"将新的 CA 加入该配置项的文件，再换发其签发的证书"),
	},
	trust.KindPlatformKey: {
		Kind: say("Platform key", "平台密钥"),
		Do:   say("Register the next key with gateway platforms register.", "用 gateway platforms register 登记新密钥"),
	},
	trust.KindPair: {
		Kind: say("Pair", "互通期限"), Do: say("Request an extension from the federation authority.", "请联盟办公室延期"),
	},
	trust.KindRulesPair: {
		Kind: say("Pair", "互通期限"), Do: say("Extend it in this region's rules.", "在本区规则中延期"),
	},
}

// DescribeExpiry returns the name of a kind and the advice for it. The kind may be one of a later release.
func DescribeExpiry(kind trust.Kind) admin.End {
	if e, known := expiryWords[kind]; known {
		return e
	}
	return admin.End{Kind: say(string(kind), string(kind)), Do: say("Its owner must renew it.", "请其持有方更新")}
}

func (j *judge) addEnds() {
	for _, m := range j.Members {
		if m.Report != nil {
			j.addExpiries(m.Report)
		}
	}
	if n := j.countEnds(admin.LevelDown); n > 0 {
		j.report("ended", strconv.Itoa(n), "", time.Time{})
	}
	if d := j.InForce.Directory; d != nil {
		j.out.Ends = append(j.out.Ends, admin.End{
			Kind: say("Directory", "成员目录"), Name: "v" + strconv.FormatUint(d.Version(), 10), At: d.Expires(),
			Level: j.rateEnd(d.Expires()),
			Do:    say("Request the next version from the federation authority.", "请联盟办公室签发下一版"),
		})
	}
	j.addRuleEnds()
	for _, purpose := range policy.PremiumPurposes() {
		j.reportPremiumYear(purpose)
	}
	if n := j.countEnds(admin.LevelWarn); n > 0 {
		j.report("ends", strconv.Itoa(n), "", time.Time{})
	}
	slices.SortStableFunc(j.out.Ends, func(a, b admin.End) int { return a.At.Compare(b.At) })
	j.out.Ends = j.out.Ends[:min(len(j.out.Ends), endsMax)]
}

func (j *judge) countEnds(level admin.Level) int {
	return len(slices.DeleteFunc(slices.Clone(j.out.Ends), func(e admin.End) bool { return e.Level != level }))
}

func (j *judge) rateEnd(at time.Time) admin.Level {
	switch left := at.Sub(j.Now); {
	case left <= 0:
		return admin.LevelDown
	case left < threshold.Expiry:
		return admin.LevelWarn
	}
	return admin.LevelGood
}

// addExpiries takes from other nodes only what is not replicated, and that only once.
func (j *judge) addExpiries(r *Report) {
	ofPeers := 0
	for _, x := range r.Expiries {
		if x.Kind == trust.KindKey && x.Region != j.InForce.Self {
			if ofPeers++; ofPeers > peerEndsMax {
				continue
			}
		}
		e := DescribeExpiry(x.Kind)
		e.Name, e.At, e.Level = strings.TrimSpace(string(x.Region)+" "+x.Name), x.At, j.rateEnd(x.At)
		if x.Kind == trust.KindPlatform && e.Level == admin.LevelDown { // it stops only that platform
			e.Level = admin.LevelWarn
		}
		if x.Kind == trust.KindList && e.Level == admin.LevelDown { // an overdue list stops nothing
			e.Level = admin.LevelWarn
		}
		isSame := func(o admin.End) bool { return o.Kind == e.Kind && o.Name == e.Name && o.At.Equal(e.At) }
		if x.Kind.IsReplicated() && r == j.best || !x.Kind.IsReplicated() && !slices.ContainsFunc(j.out.Ends, isSame) {
			j.out.Ends = append(j.out.Ends, e)
		}
	}
}

func (j *judge) addRuleEnds() {
	today := date.Of(j.Now)
	rules, err := j.InForce.Rules.At(today)
	if err != nil {
		return
	}
	versions := j.InForce.Rules.Versions()
	if i := slices.IndexFunc(versions, func(r policy.Rules) bool { return r.EffectiveFrom > today }); i >= 0 {
		j.out.Ends = append(j.out.Ends, admin.End{
			Kind: say("Current rules", "现行规则"), Name: rules.EffectiveFrom.String(), At: versions[i].EffectiveFrom.Start(),
			Level: admin.LevelGood, Do: say("The next version takes effect automatically.", "下一版自动生效"),
		})
	}
	for _, p := range rules.Premiums {
		if p.InSeason(today) {
			end := today.AddDays(p.DaysLeft(today))
			j.out.Ends = append(j.out.Ends, admin.End{
				Kind: say("Premium season", "集中缴费期"), Name: string(p.Purpose), At: end.Start(), Level: admin.LevelGood,
				Do: say("Resolve the premiums on the Open work page before this date.", "此前处理完未结事项中的代缴"),
			})
		}
	}
}

// reportPremiumYear warns if the rules of a coming day of a season state the amount for another insured year.
func (j *judge) reportPremiumYear(purpose policy.Purpose) {
	for ahead := range threshold.PremiumDays + 1 {
		day := date.Of(j.Now).AddDays(ahead)
		p, ok := j.InForce.Rules.PremiumAt(day, purpose)
		if !ok || p.MandatesOff || !p.InSeason(day) || p.InsuredYear == 0 || p.InsuredYear == p.CollectsFor(day) {
			continue
		}
		j.report("premium_other_year", string(purpose)+" "+strconv.Itoa(p.CollectsFor(day)), p.Amount.String(), time.Time{})
		return
	}
}

// JudgePremiumYears fails for each premium whose next season has stored rules that name no insured year.
func JudgePremiumYears(rules policy.RuleBook, now time.Time) []admin.Finding {
	const daysInYear = 366
	var out []admin.Finding
	for _, purpose := range policy.PremiumPurposes() {
		for ahead := range daysInYear {
			day := date.Of(now).AddDays(ahead)
			if p, ok := rules.PremiumAt(day, purpose); ok && !p.MandatesOff && p.InSeason(day) && p.InsuredYear == 0 {
				out = append(out, admin.Finding{
					Step: "rules", Failed: true, Seen: string(purpose) + " " + strconv.Itoa(p.CollectsFor(day)),
					What: say("the rules state a premium without its year", "规则中的保费未注明年度"),
					Fix: say("Check amount, add insured_year, and run gateway rules apply. Until then, mandates wait, unless "+
						"the core system states the amount.",
						"请核对 amount，加上 insured_year，再执行 gateway rules apply。在此之前，除非核心系统返回应缴金额，否则代缴委托将等待。"),
				})
				break
			}
		}
	}
	return out
}
