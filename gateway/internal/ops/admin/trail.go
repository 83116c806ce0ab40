package admin

// This file adds the clearing to a payment's view, and splits a month's claim by institution.

import (
	"context"
	"io"
	"log/slog"
	"net/http"

	"gongji/consensus"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
)

// addTrail reports a failure as a gap, so that an unavailable archive does not hide the payment.
func (s *Server) addTrail(ctx context.Context, c *admin.Case) {
	err := s.Log.ReadStale(func(r consensus.Reader) error {
		return s.Ledger.ReadWithArchives(r, func(v ledger.View) error {
			var failed error
			c.Trail, failed = s.Exchange.Clearer().DescribeTrail(v, c.PaymentID)
			return failed
		})
	})
	if err == nil {
		return
	}
	why := admin.Words{
		EN: "The payment's clearing cannot be read. Check gateway status for an unavailable archive, and the node's log.",
		ZH: "无法读取该支付的清算情况。请用 gateway status 检查是否有归档不可用，并查看节点日志。",
	}
	if code.Of(err) == code.PaymentDeleted {
		why = admin.Words{
			EN: "This region has deleted its clearing records of that time, because their retention period has ended.",
			ZH: "本统筹区该时段的清算记录已超过保存期限并已删除。",
		}
	} else {
		s.Logger.WarnContext(ctx, "a payment's clearing cannot be read", slog.String("error", err.Error()))
	}
	c.Trail, c.Missing = nil, append(c.Missing, admin.Gap{Region: s.Config.Region, Code: "clearing", Why: why})
}

func (s *Server) splitClaim(w http.ResponseWriter, q *http.Request) (any, error) {
	month, err := s.parseClearingMonth(q)
	if err != nil {
		return nil, err
	}
	var out *admin.Claim
	err = s.exportWithArchives(w, q, func(ctx context.Context, v ledger.View, _ io.Writer) error {
		split, failed := s.Exchange.Clearer().SplitClaim(ctx, v, month)
		for i := 0; failed == nil && i < len(split.Rows); i++ {
			if row := &split.Rows[i]; row.Institution != "" {
				row.Name, failed = s.findInstitutionName(v.Live(), row.Institution, "")
			}
		}
		if failed == nil {
			out = split
		}
		return failed
	})
	if out != nil && code.Of(err) == code.PaymentDeleted { // deleted payments have their own row
		return out, nil
	}
	return out, err
}

func (s *Server) parseClearingMonth(q *http.Request) (date.Date, error) {
	text := q.URL.Query().Get("month")
	if text == "" {
		return s.Exchange.Clearer().FindLastMonth(), nil
	}
	month, err := date.Parse(text + "-01")
	if err != nil {
		return 0, refuseInvalid("The month must have the format YYYY-MM.", "月份应为 YYYY-MM。")
	}
	return month, nil
}
