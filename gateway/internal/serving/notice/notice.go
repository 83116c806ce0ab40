// Package notice delivers notices (webhooks) to platforms.
//
// The ledger writes each notice in the same log entry as the change that it reports. This package groups notices into
// signed lists. The leader posts each list to the platform's addresses and retries until the list is accepted. The
// log records the progress of each address, so a new leader resumes at that position and resends at most one list.
package notice

import (
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"time"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/lists"
)

// Read makes the list of a platform's notices behind a number.
func Read(v ledger.View, region, platform string, after uint64, limit int) (client.NoticeList, error) {
	list := client.NoticeList{Region: region, Platform: platform, Notices: []client.Notice{}}
	feed, err := v.NoticeFeed(platform)
	if err != nil {
		return list, err
	}
	if after > feed.Last {
		list.NextAfter = after
		return list, checkAhead(v, feed.Last)
	}
	list.NextAfter = max(after, feed.Forgotten)
	list.Missed = feed.Count(after, list.NextAfter)
	page, err := v.Notices(platform, list.NextAfter, limit)
	for _, n := range page {
		list.Notices, list.NextAfter = append(list.Notices, clientNotice(n)), n.Number
	}
	list.More = list.NextAfter < feed.Last
	return list, err
}

// checkAhead judges a platform that is ahead of the newest notice. After a restore it has had notices that are lost,
// and it keeps its place, because the recovery continues with higher numbers.
func checkAhead(v ledger.View, newest uint64) error {
	h, err := v.History()
	if err != nil || !h.LostFrom.IsZero() && (h.InRecovery() || newest == 0) {
		return err
	}
	return code.RefuseWith(code.WrongState, "/after",
		fmt.Sprintf("The newest notice is number %d. Check that this is the right region, or read again from 0.", newest),
		fmt.Sprintf("最新通知的序号为 %d。请核对统筹区是否正确，或从 0 重新读取。", newest))
}

func clientNotice(n *ledger.PlatformNotice) client.Notice {
	out := client.Notice{
		Number: n.Number, Time: client.FormatTime(n.At), Kind: n.Kind, Status: n.Status, Code: n.Code, Year: n.Year,
		PaymentID: n.PaymentID, GrantID: n.GrantID, RequestID: n.RequestID, BillID: n.BillID, Amount: n.Amount.String(),
	}
	switch n.Kind {
	case ledger.NoticePayment:
		out.PaymentID = n.ID
	case ledger.NoticeTopUp:
		out.TopUpID = n.ID
	case ledger.NoticeRefund, ledger.NoticeCaptureRefund:
		out.RefundID = n.ID
	case ledger.NoticePremium:
		out.MandateID = n.ID
	case ledger.NoticeGrant:
		out.GrantID, out.Amount = n.ID, ""
	case ledger.NoticeMandate:
		out.MandateID, out.Amount = n.ID, ""
	case ledger.NoticeRecovery:
		out.Amount = ""
	}
	if n.Lost != nil {
		out.LostFrom, out.LostUntil = client.FormatTime(n.Lost.From), client.FormatTime(n.Lost.Until)
	}
	return out
}

// Signature is the region's signature of one list, as it stands in headers.
type Signature struct{ Key, Time, Value string }

// Sign signs the JSON of a list with the region's key.
func Sign(sealer federation.Sealer, now time.Time, body []byte) (Signature, error) {
	at := client.FormatTime(now)
	key, signature, err := sealer.Sign(client.NoticeText(at, sealer.Hash(body)))
	return Signature{key, at, base64.StdEncoding.EncodeToString(signature)}, err
}

// SetHeaders writes the signature into a request or an answer.
func (s Signature) SetHeaders(h http.Header) {
	h.Set("Gongji-Key", s.Key)
	h.Set("Gongji-Time", s.Time)
	h.Set("Gongji-Signature", s.Value)
}

// ReadAddresses tells how far the addresses of a platform have come.
func ReadAddresses(v ledger.View, platform string) (client.AddressList, error) {
	s, err := v.Subscription(platform)
	feed, failed := v.NoticeFeed(platform)
	out := client.AddressList{
		Platform: platform, Allowed: append([]string{}, s.Allowed...), Addresses: []client.NoticeAddress{},
		Kinds: s.Kinds,
	}
	for _, r := range s.Receivers {
		after := max(r.Taken, feed.Forgotten)
		out.Addresses = append(out.Addresses, client.NoticeAddress{
			URL: r.URL, Taken: r.Taken, Waiting: feed.Count(after, feed.Last),
			Missed: r.Missed + feed.Count(r.Taken, after), Failure: r.Failure, FailsSince: client.FormatTime(r.FailsSince),
		})
	}
	return out, errors.Join(err, failed)
}

// ReadAllAddresses is ReadAddresses for every platform that may have some, in the order of their names.
func ReadAllAddresses(v ledger.View) ([]client.AddressList, error) {
	all, err := v.Subscriptions()
	out := []client.AddressList{}
	for _, platform := range lists.Keys(all) {
		list, failed := ReadAddresses(v, platform)
		if err = errors.Join(err, failed); len(list.Allowed) > 0 {
			out = append(out, list)
		}
	}
	return out, err
}
