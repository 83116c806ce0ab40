package platformcheck

// This file has the steps that ask a gateway: readiness, clock, signature, region, rights, notices.

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/support/finding"
	"gongji/gateway/internal/support/threshold"
)

const (
	skewMax   = 300 * time.Second // what a gateway takes
	skewNamed = 5 * time.Second   // the shortest time that a payment gives for its confirm
	triesMax  = 4                 // a second apart, which is enough for the lowest rate of a key
)

func (c *checker) checkRegion(ctx context.Context) {
	address, first := c.checkAddress(ctx)
	if !c.report("address", address) {
		return
	}
	if c.leaf != nil {
		c.report("tls", c.checkCertificate())
	}
	c.report("ready", c.checkReady(ctx))
	c.report("clock", c.checkClock(first))
	if c.private == nil {
		return
	}
	read := c.ask(ctx, "/v1/rules", "") // every role may
	if !c.report("signature", c.checkSignature(read)) || !c.report("region", c.checkHome(ctx, read)) {
		return
	}
	c.report("rights", c.checkRights(ctx))
	for _, f := range c.checkNotices(ctx) {
		c.report("notices", f)
	}
}

// checkCertificate warns of a client certificate that expires soon.
func (c *checker) checkCertificate() Finding {
	until := client.FormatTime(c.leaf.NotAfter)
	if c.leaf.NotAfter.Sub(c.Clock()) > threshold.Expiry {
		return finding.Pass("the client certificate is valid until", "客户端证书有效期至").Show(until)
	}
	return finding.Warn("the client certificate expires soon", "客户端证书即将到期").Show(until).Fix(
		"Renew it with GET /v1/certificate, or ask the regional agency for a new one.",
		"请用 GET /v1/certificate 换发，或向经办机构申请新证书。")
}

func (a answer) is(code code.Code) bool { return a.problem.Code == string(code) }

// ask signs and sends, and again while the key's rate or a new leader is in the way.
func (c *checker) ask(ctx context.Context, path, body string) answer {
	for try := 1; ; try++ {
		a := c.send(ctx, path, body, true)
		if try == triesMax || !a.problem.Retryable && !a.is(code.StaleRequest) {
			return a
		}
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
			return a
		}
	}
}

func refuseAnswer(a answer) Finding {
	return finding.Fail("the response was not the expected one", "未得到预期的响应").Show(a.describe()).
		Fix("Try again later. If the problem persists, send this line to the regional agency.", "请稍后重试；如仍如此，请将此行发给统筹区。")
}

// readiness is the answer of /readyz. Reasons is nil if no gateway has answered.
type readiness struct {
	Ready    bool     `json:"ready"`
	Reasons  []string `json:"reasons"`
	Warnings []string `json:"warnings"`
}

func (c *checker) readiness(ctx context.Context) readiness {
	var r readiness
	if json.Unmarshal(c.send(ctx, "/readyz", "", false).body, &r) != nil {
		return readiness{}
	}
	return r
}

func (c *checker) checkReady(ctx context.Context) Finding {
	const zh, en = "问题不在贵方：请换一个节点，或告知统筹区。",
		"The problem is on the region's side. Try another node, or notify the regional agency."
	switch r := c.readiness(ctx); {
	case r.Reasons == nil:
		return finding.Warn("/readyz does not respond, possibly because a proxy blocks it", "/readyz 无响应，可能被代理屏蔽").Fix(en, zh)
	case !r.Ready:
		return finding.Fail("the node is not ready", "节点未就绪").Show(strings.Join(r.Reasons, "; ")).Fix(en, zh)
	case len(r.Warnings) > 0:
		return finding.Warn("the node is ready, but has warnings", "已就绪，但有告警").Show(strings.Join(r.Warnings, "; ")).
			Fix(en, zh)
	}
	return finding.Pass("the node is ready", "节点已就绪")
}

// checkClock counts only what neither a slow answer nor the whole seconds of Date explain. Later steps sign with the
// node's time, so that one run finds the other faults too.
func (c *checker) checkClock(a answer) Finding {
	const zh, en = "请校对时区并启用 NTP；偏差超过 300 秒的请求会被拒绝。",
		"Check the time zone, and use NTP. Requests are rejected if the clocks differ by more than 300 seconds."
	theirs, err := http.ParseTime(a.header.Get("Date"))
	if err != nil {
		return finding.Warn("the clocks cannot be compared because the response has no Date header",
			"响应缺少 Date，无法比对").Fix(en, zh)
	}
	c.skew = max(0, theirs.Sub(a.came)) + min(0, theirs.Add(time.Second).Sub(a.sent))
	if c.skew.Abs() < skewNamed {
		return finding.Pass("the clocks agree", "时钟一致")
	}
	f := finding.Warn("your clock is behind", "本机时钟偏慢")
	if c.skew < 0 {
		f = finding.Warn("your clock is ahead", "本机时钟偏快")
	}
	if c.skew.Abs() >= skewMax {
		f.Verdict = finding.Failed
	}
	return f.Show(c.skew.Abs().Round(time.Second)).Fix(en, zh)
}

func (c *checker) checkSignature(read answer) Finding {
	switch {
	case read.status == http.StatusOK, read.is(code.RegionMismatch):
		return finding.Pass("a signed request was accepted with the key ID", "签名通过，密钥编号").Show(c.KeyID)
	case read.is(code.Unauthenticated) && strings.Contains(read.problem.Detail, "Gongji-"):
		return finding.Fail("the signature headers did not arrive intact", "签名头未能完整到达").Show(read.describe()).
			Fix("Configure your proxy to forward all Gongji- headers unchanged.", "请让代理原样转发所有 Gongji- 请求头。")
	case read.is(code.Unauthenticated):
		return finding.Fail("the region does not accept this key with the key ID", "统筹区不接受此密钥，所用编号").Show(c.KeyID).Fix(
			"Specify the registered ID with --key-id. Ask the regional agency to check that the key is registered in this "+
				"region with the public key above, is currently valid, is not revoked, and is not bound to another client "+
				"certificate.",
			"请用 --key-id 指定登记的编号，并请统筹区核对：已在本区登记上述公钥、在有效期内、未吊销、未绑定其他客户端证书。")
	}
	return refuseAnswer(read)
}

func (c *checker) checkHome(ctx context.Context, read answer) Finding {
	if read.is(code.RegionMismatch) {
		return finding.Fail("the key belongs to another region, but this node is in region", "密钥属于其他统筹区，此处为").
			Show(read.problem.Origin).
			Fix("Connect to a node of your own region, or have the registration corrected.", "请连接本统筹区的节点，或请其更正登记。")
	}
	// Every problem names its region, that of an unknown path too.
	return finding.Pass("the key belongs to this region", "密钥属于本统筹区").Show(c.send(ctx, "/v1/-", "", false).problem.Origin)
}

// rights has one call of each kind that the roles tell apart.
var rights = []struct{ zh, en, path string }{
	{"支付", "pay", "/v1/payments"},
	{"退费", "refund", "/v1/payments/none/refunds"},
	{"查询支付", "read payments", "/v1/payments/search"},
	{"办理授权", "create grants", "/v1/grants"},
	{"查询授权", "read grants", "/v1/grants/search"},
	{"查询明细", "read statements", "/v1/statements"},
}

// checkRights posts empty documents. A gateway looks at the role first, and carries out nothing without a request id.
func (c *checker) checkRights(ctx context.Context) Finding {
	zh, en := map[bool][]string{}, map[bool][]string{}
	for _, r := range rights {
		a := c.ask(ctx, r.path, "{}")
		may := a.is(code.InvalidRequest)
		if !may && !a.is(code.Forbidden) {
			return refuseAnswer(a)
		}
		zh[may], en[may] = append(zh[may], r.zh), append(en[may], r.en)
	}
	f := finding.Pass("may "+strings.Join(en[true], ", "), "可以"+strings.Join(zh[true], "、"))
	if len(en[false]) > 0 {
		f.ZH += "；不可" + strings.Join(zh[false], "、")
		f.EN += "; may not " + strings.Join(en[false], ", ")
	}
	return f
}

func (c *checker) checkNotices(ctx context.Context) []Finding {
	var list client.AddressList
	switch a := c.ask(ctx, "/v1/notices/addresses", ""); {
	case a.is(code.Forbidden), a.is(code.NotFound):
		return []Finding{finding.Pass("notices are not available for this key's roles or in this gateway version",
			"此密钥的角色或此网关版本没有通知")}
	case a.status != http.StatusOK || json.Unmarshal(a.body, &list) != nil:
		return []Finding{refuseAnswer(a)}
	case len(list.Addresses) == 0:
		return []Finding{finding.Warn("no notice address is registered, and the allowed addresses are", "未登记通知地址，已获准的地址").
			Show(cmp.Or(strings.Join(list.Allowed, " "), "无 / none")).Fix(
			"Poll GET /v1/notices, or use PUT /v1/notices/addresses to register an address that the regional agency has "+
				"allowed.", "可轮询 GET /v1/notices；或经统筹区允许后，用 PUT /v1/notices/addresses 登记地址。")}
	}
	all := make([]Finding, len(list.Addresses))
	for i, a := range list.Addresses {
		state := fmt.Sprintf("%s taken=%d waiting=%d missed=%d", a.URL, a.Taken, a.Waiting, a.Missed)
		switch {
		case a.Failure != "":
			all[i] = finding.Fail("notice delivery is failing", "推送失败").Show(state+" fails_since="+a.FailsSince+" "+a.Failure).
				Fix(
					"The receiver must respond with a 2xx status within 10 seconds. The region retries automatically.",
					"接收方须在 10 秒内响应 2xx；修复后会自动重发。")
		case a.Missed > 0:
			all[i] = finding.Warn("some notices were deleted before they were delivered", "有通知未送达即被删除").Show(state).
				Fix("Reconcile those days with the daily bills.", "请用日对账单核对相应日期。")
		default:
			all[i] = finding.Pass("no deliveries are failing", "无推送失败").Show(state)
		}
	}
	return all
}
