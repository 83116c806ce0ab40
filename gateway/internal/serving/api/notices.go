package api

// This file answers the calls about a platform's notices.

import (
	"context"
	"slices"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/notice"
	"gongji/gateway/internal/support/lists"
)

// noticeNumberMax is the largest number that parseInteger reads.
const noticeNumberMax = 999_999_999_999_999

func listNotices(ctx context.Context, c *call) (answer, error) {
	after, limit := 0, 0
	var included []string
	err := c.readQuery(func(o *object) {
		after, limit = o.integerOr("after", 0, 0, noticeNumberMax), o.integerOr("limit", limitStandard, 1, limitMax)
		included = o.includedKinds()
	})
	if err == nil {
		err = c.checkEnabled(ctx, c.caller.Platform, included)
	}
	if err != nil {
		return answer{}, err
	}
	a, err := answerPage(limit, func(limit int) (any, error) {
		list, failed := c.Service.Notices(ctx, c.caller.Platform, uint64(after), limit)
		list.Notices = slices.DeleteFunc(list.Notices, func(n client.Notice) bool {
			return !c.caller.mayRead(n) || ledger.IsOptionalNotice(n.Kind) && !slices.Contains(included, n.Kind)
		})
		return list, failed
	})
	if err == nil {
		a.signature, err = c.Service.SignNotices(a.body)
	}
	return a, err
}

// mayRead reports whether the caller's roles let it read what a notice is about.
func (c Caller) mayRead(n client.Notice) bool {
	read := Operation{ID: "getGrant"}
	if n.Kind == ledger.NoticePayment || n.Kind == ledger.NoticeRefund {
		read.ID = "getPayment"
	}
	return c.Unsigned || n.Kind == ledger.NoticeRecovery || mayAsk(c.key.Roles, read)
}

func getNoticeAddresses(ctx context.Context, c *call) (answer, error) {
	return answerInfo(ctx, c, func(ctx context.Context) (client.AddressList, error) {
		return c.Service.Addresses(ctx, c.caller.Platform)
	})
}

func setNoticeAddresses(ctx context.Context, c *call) (answer, error) {
	var addresses []string
	return c.answerWrite(ctx, writeSteps{
		answersReplay: true,
		read: func(o *object) {
			addresses = o.textList("addresses", required, notice.CheckForm)
			different := len(lists.Distinct(addresses))
			if different < len(addresses) || different > ledger.AddressesMax {
				o.form.refuseValue(code.Refuse(code.InvalidRequest, "/addresses"))
			}
		},
		run: func(key ledger.Request, _ string) (any, bool, error) {
			return c.Service.SetAddresses(ctx, key, addresses)
		},
	})
}
