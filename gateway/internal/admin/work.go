package admin

// This file has the calls about open work: its list, the acts that move it on, and pauses.

import (
	"cmp"
	"fmt"
	"net/http"
	"path"
	"strings"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/leader"
	"gongji/gateway/internal/ledger"
	"gongji/gateway/internal/office"
	"gongji/gateway/internal/policy"
	"gongji/gateway/internal/search"
)

const (
	eventPaused        = "paused"
	eventReopened      = "reopened"
	eventAskedAgain    = "hold_asked_again"
	eventRefundRetried = "refund_retried"
)

func (s *Server) listWorkRoutes() []route {
	return []route{
		{
			pattern: "POST /admin/v1/payments/search", needs: dutyInquire, reason: true, reads: true, leaderless: true,
			handler: s.searchPayments,
		},
		{pattern: "GET /admin/v1/payments/{id}", needs: dutyInquire, reason: true, leaderless: true, handler: s.showPayment},
		{pattern: "GET /admin/v1/payments/{id}/persons", needs: dutyInquire, reason: true, handler: s.openPersons},
		{pattern: "POST /admin/v1/audit/search", needs: dutyAudit, reads: true, handler: s.searchAuditLog},
		{pattern: "GET /admin/v1/work", needs: dutyObserve, leaderless: true, handler: s.listWork},
		{pattern: "GET /admin/v1/pauses", needs: dutyObserve, leaderless: true, handler: s.listPauses},
		{pattern: "POST /admin/v1/pauses/{region}", needs: dutyOperate, reason: true, handler: s.pauseRegion},
		{pattern: "POST /admin/v1/pauses/{region}/reopen", needs: dutyOperate, reason: true, change: s.reopenRegion},
		{pattern: "POST /admin/v1/holds/{id}/ask-again", needs: dutyOperate, reason: true, handler: s.askAgain},
		{pattern: "POST /admin/v1/refunds/{id}/retry", needs: dutyOperate, reason: true, handler: s.retryRefund},
	}
}

func (s *Server) listWork(_ http.ResponseWriter, q *http.Request) (any, error) {
	var out admin.Work
	at, stale, err := s.Service.ReadAnyState(q.Context(), func(v ledger.View) error {
		var failed error
		out, failed = search.Judge{Self: s.Config.Region, Now: s.Now()}.ListWork(v, q.URL.Query().Get("overdue") == "true",
			func(a *office.ActRecord) admin.Words { return describeAct(v, a) })
		return failed
	})
	out.AsOf, out.Stale = at, stale
	return out, err
}

// actWords says what acts do, by the patterns of their paths.
var actWords = map[string]admin.Words{
	"holds/*/force-release": {ZH: "强制释放冻结", EN: "force the release of hold"},
	"pauses/*/reopen":       {ZH: "恢复支付：统筹区", EN: "reopen payments with region"},
	"operators":             {ZH: "新增或变更操作员", EN: "take in or change an operator"},
	"operators/*/unlock":    {ZH: "解锁操作员", EN: "unlock the operator"},
	"directory":             {ZH: "手工导入联网目录", EN: "bring in a directory by hand"},
	"platforms":             {ZH: "登记平台密钥", EN: "register a platform's key"},
	"notices/allow":         {ZH: "许可通知地址", EN: "allow an address for notices"},
	"keyring/*/destroy":     {ZH: "永久销毁密钥", EN: "destroy for ever the key"},
	"links/*/epoch":         {ZH: "重建链路：统筹区", EN: "begin anew the link with"},
	"links/*/resume":        {ZH: "接续链路：统筹区", EN: "resume the link with"},
	"links/*/accept":        {ZH: "确认差异已处理：统筹区", EN: "accept the differences with"},
	"book/*":                {ZH: "登记需复核的账务", EN: "make entries in the book"},
	"members":               {ZH: "新增节点", EN: "add a node"},
	"members/*/replace":     {ZH: "替换节点", EN: "replace the node"},
	"members/*/move":        {ZH: "迁移节点", EN: "move the node"},
	"members/*/remove":      {ZH: "移除节点", EN: "remove the node"},
}

// describeAct says who wants what, and why. It reads no body, which may name persons.
func describeAct(v ledger.View, a *office.ActRecord) admin.Words {
	target, object := strings.TrimPrefix(a.Act.Target, "/admin/v1/"), ""
	what := admin.Words{ZH: "调用 " + a.Act.Target, EN: "call " + a.Act.Target}
	for pattern, words := range actWords {
		if ok, err := path.Match(pattern, target); ok && err == nil {
			what = words
		}
	}
	if parts := strings.Split(target, "/"); len(parts) > 2 {
		object = parts[1]
	} else if a.Change != nil {
		object = a.Change.Line.Object
	}
	if h, err := v.Hold(object); err == nil && h != nil {
		object += " (¥" + h.Amount.String() + ")"
	}
	reason := reasonOfAct(a)
	if a.Change == nil { // before the upgrade an act keeps only its request
		reason = "→ gateway acts show, gateway audit export"
	}
	return admin.Words{
		ZH: fmt.Sprintf("%s 申请%s。理由：%s", a.By, strings.TrimSpace(what.ZH+" "+object), cmp.Or(reason, "未填写")),
		EN: fmt.Sprintf("%s wants to %s. Reason: %s", a.By, strings.TrimSpace(what.EN+" "+object), cmp.Or(reason, "none")),
	}
}

func (s *Server) listPauses(_ http.ResponseWriter, q *http.Request) (any, error) {
	out := admin.Pauses{Pauses: []admin.Pause{}}
	_, _, err := s.Service.ReadAnyState(q.Context(), func(v ledger.View) error {
		all, failed := v.Pauses()
		for _, p := range all {
			out.Pauses = append(out.Pauses, admin.Pause{
				Region: string(p.Region), Whole: string(p.Region) == s.Config.Region, Since: p.Since, By: p.By, Reason: p.Reason,
			})
		}
		return failed
	})
	return out, err
}

func readPathID(q *http.Request, name string) string {
	return truncateID(maskNumbers(q.PathValue(name)))
}

// pauseRegion needs one operator, as locking a colleague does: a brake must not wait. To trust again takes two.
func (s *Server) pauseRegion(_ http.ResponseWriter, q *http.Request) (any, error) {
	who, region := callerOf(q.Context()), readPathID(q, "region")
	c := &ledger.Pause{Region: federation.Region(region), By: who.name, Reason: who.reason}
	return s.applyChange(q.Context(), &change{eventPaused, region, c, nil})
}

func (s *Server) reopenRegion(_ http.ResponseWriter, q *http.Request) (*change, error) {
	all, err := leader.ReadState(q.Context(), s.Log, s.Ledger, ledger.View.Pauses)
	if err != nil {
		return nil, err
	}
	for _, p := range all {
		if region := q.PathValue("region"); string(p.Region) == region {
			return &change{event: eventReopened, object: region, command: &ledger.Reopen{Region: p.Region, Since: p.Since}}, nil
		}
	}
	return nil, refuseWith(policy.CodeWrongState, "This region's operators have not paused that: see gateway pause list.",
		"本统筹区未暂停该地，请用 gateway pause list 查看。")
}

func (s *Server) askAgain(_ http.ResponseWriter, q *http.Request) (any, error) {
	id := readPathID(q, "id")
	return s.applyChange(q.Context(), &change{eventAskedAgain, id, &ledger.AskAgain{HoldID: id}, nil})
}

func (s *Server) retryRefund(_ http.ResponseWriter, q *http.Request) (any, error) {
	id := readPathID(q, "id")
	return s.applyChange(q.Context(), &change{eventRefundRetried, id, &ledger.RetryRefund{RefundID: id}, nil})
}
