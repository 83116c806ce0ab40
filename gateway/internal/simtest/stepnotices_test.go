package simtest_test

// This file plays a platform's webhooks, and compares what they receive with the regions' feeds.

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/serving/api"
)

const webhookBase = "https://platform.invalid/"

// webhooks is the platform's server. Nodes call it directly, without a socket.
type webhooks struct {
	events    *eventLog
	isDown    atomic.Bool
	calls     atomic.Int64
	received  sync.Map          // client.Notice by noticeKey
	owedAfter map[string]uint64 // by address: the last notice before its registration
}

type noticeKey struct {
	address string
	number  uint64
}

// RoundTrip accepts a list of notices. Every fifth response is lost.
func (h *webhooks) RoundTrip(q *http.Request) (*http.Response, error) {
	var list client.NoticeList
	if err := json.NewDecoder(q.Body).Decode(&list); err != nil {
		return nil, err
	}
	if h.isDown.Load() {
		return &http.Response{StatusCode: http.StatusServiceUnavailable, Body: http.NoBody}, nil
	}
	for _, n := range list.Notices {
		if first, _ := h.received.LoadOrStore(noticeKey{q.URL.String(), n.Number}, n); first != n {
			h.events.reportFailure("R-31 %s has used one number for the notices %+v and %+v", list.Region, first, n)
		}
	}
	if h.calls.Add(1)%5 == 0 {
		return nil, errReset
	}
	return &http.Response{StatusCode: http.StatusNoContent, Body: http.NoBody}, nil
}

func (s *swarm) setNoticeKinds() error {
	kinds := []string{"top_up", "capture", "capture_refund", "wallet_return"}
	return s.write(pickOne(s.dice, s.regions), http.MethodPut, "/v1/notices/kinds",
		client.NoticeKindsRequest{RequestID: s.newID("kinds"), Kinds: kinds[s.dice.IntN(len(kinds)):]})
}

// setNoticeAddresses registers a webhook and pays a bill. The server may then fail for some steps, or be given up.
func (s *swarm) setNoticeAddresses() error {
	b, before := s.drawBill(), s.webhooks.calls.Load()
	allowed := s.encode(admin.NoticeAddress{Platform: api.UnsignedPlatform, URL: webhookBase})
	err := s.enter(b.at, func() error { return b.at.askAnyAdmin(http.MethodPost, "/notices/allow", allowed, nil) })
	if err = cmp.Or(err, s.sendAddresses(b.at, []string{webhookBase + s.newID("hook")})); err != nil {
		return err
	}
	if err = s.sendForBill(b, "", b.form); err != nil {
		return err
	}
	if time.Sleep(time.Second); s.oneIn(2) {
		s.webhooks.isDown.Store(true)
		s.later("repairWebhook", func() error { s.webhooks.isDown.Store(false); return nil })
	} else if s.oneIn(3) {
		s.later("removeWebhook", func() error { return s.sendAddresses(b.at, []string{}) })
	}
	if s.webhooks.calls.Load() == before {
		return errNoEffect
	}
	return nil
}

func (s *swarm) sendAddresses(at *region, addresses []string) error {
	form := client.AddressRequest{RequestID: s.newID("addresses"), Addresses: addresses}
	return s.send(newRequest(at, http.MethodPut, "/v1/notices/addresses", form, func(list *client.AddressList) {
		for _, a := range list.Addresses {
			s.webhooks.owedAfter[a.URL] = a.Taken
		}
	}))
}

// checkWebhooks checks that each address has received all stored notices since its registration.
func (s *swarm) checkWebhooks(r *region) error {
	var list client.AddressList
	if err := s.read(r, "/v1/notices/addresses", nil, &list); err != nil {
		return err
	}
	for _, a := range list.Addresses {
		var feed client.NoticeList
		if err := s.read(r, fmt.Sprint("/v1/notices?limit=1000&after=", s.webhooks.owedAfter[a.URL]), nil, &feed); err != nil {
			return err
		}
		for _, n := range feed.Notices {
			if got, _ := s.webhooks.received.Load(noticeKey{a.URL, n.Number}); got != n {
				return fmt.Errorf("R-31 %s has the notice %+v, but the webhook %+v has received %+v", r.code, n, a, got)
			}
		}
	}
	return nil
}
