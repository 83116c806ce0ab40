package ledger

// This file keeps the addresses at which platforms take their notices, and how far each has come.

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/state"
)

// Subscriptions reads those of all platforms, by platform.
func (v View) Subscriptions() (map[string]*Subscription, error) {
	return state.ReadAll[Subscription](v.State, state.KeySubscription)
}

// Subscription reads that of one platform; it is empty where the officers have allowed nothing.
func (v View) Subscription(platform string) (Subscription, error) {
	return state.Value[Subscription](v.State, state.KeySubscription, platform)
}

// allows compares whole segments: https://a.example does not allow https://a.example.org.
func (s *Subscription) allows(url string) bool {
	return slices.ContainsFunc(s.Allowed, func(a string) bool {
		return strings.HasPrefix(url+"/", strings.TrimSuffix(a, "/")+"/")
	})
}

func (s *Subscription) findReceiver(url string) *Receiver {
	if i := slices.IndexFunc(s.Receivers, func(r Receiver) bool { return r.URL == url }); i >= 0 {
		return &s.Receivers[i]
	}
	return nil
}

func (x *tx) subscriptionOf(platform string) *Subscription {
	return cmp.Or(state.Load[Subscription](x.Tx, state.KeySubscription, platform), new(Subscription))
}

func (x *tx) changeSubscription(platform string, s *Subscription) state.Outcome {
	x.Store(state.KeySubscription, platform, s)
	x.effects.Subscribed = true
	return state.Outcome{ID: platform}
}

func (x *tx) allowAddress(_ time.Time, c *AllowAddress) state.Outcome {
	s := x.subscriptionOf(c.Platform)
	switch at := slices.Index(s.Allowed, c.URL); {
	case c.Withdraw && at < 0:
		return refuseUnknownAddress()
	case c.Withdraw:
		s.Allowed = slices.Delete(s.Allowed, at, at+1)
		s.Receivers = slices.DeleteFunc(s.Receivers, func(r Receiver) bool { return !s.allows(r.URL) })
	case at >= 0:
		return state.Outcome{ID: c.Platform, Replay: true}
	case len(s.Allowed) == AllowedMax:
		return state.Outcome{
			Code: code.WrongState, Detail: fmt.Sprintf("The platform has %d addresses: withdraw one.", AllowedMax),
			DetailZH: fmt.Sprintf("该平台已有 %d 个许可地址，请先撤销一个。", AllowedMax),
		}
	default:
		s.Allowed = append(s.Allowed, c.URL)
	}
	return x.changeSubscription(c.Platform, s)
}

func refuseUnknownAddress() state.Outcome {
	return state.Outcome{
		Code: code.NotFound, Detail: "The platform has no such address: see gateway notices list.",
		DetailZH: "该平台没有此地址，请用 gateway notices list 查看。",
	}
}

func (x *tx) setAddresses(now time.Time, c *SetAddresses) state.Outcome {
	if out, done := x.checkRequest(c.Request); done {
		return out
	}
	platform := c.Request.Platform
	s := x.subscriptionOf(platform)
	var receivers []Receiver
	for i, url := range c.URLs {
		if !s.allows(url) {
			return state.Outcome{
				Code: code.Forbidden, Field: "/addresses/" + strconv.Itoa(i),
				Detail: "This webhook address is not allowed for your platform. Ask the region's security officers to " +
					"allow it (gateway notices allow).",
				DetailZH: "该地址未获许可，请联系统筹区安全管理员办理（gateway notices allow）。",
			}
		}
		fresh := Receiver{URL: url, Begun: now, Taken: x.feedOf(platform).Last, Before: x.feedOf(platform).Last}
		receivers = append(receivers, *cmp.Or(s.findReceiver(url), &fresh))
	}
	s.Receivers = receivers
	x.rememberRequest(now, c.Request, RequestResultAddresses, platform)
	return x.changeSubscription(platform, s)
}

func (x *tx) recordDelivery(now time.Time, c *Delivery) state.Outcome {
	s := x.subscriptionOf(c.Platform)
	r := s.findReceiver(c.URL)
	switch {
	case r == nil || !r.Begun.Equal(c.Begun) || c.Last <= r.Taken:
		return state.Refuse(code.WrongState)
	case c.Failure == "":
		r.Missed += x.feedOf(c.Platform).Count(r.Taken, c.First-1)
		r.Taken, r.FailsSince = c.Last, time.Time{}
	case r.Failure == "":
		r.FailsSince = now
	}
	r.Failure = c.Failure
	x.Store(state.KeySubscription, c.Platform, s)
	return state.Outcome{}
}

func (x *tx) retryNotices(now time.Time, c *RetryNotices) state.Outcome {
	s := x.subscriptionOf(c.Platform)
	if len(s.Receivers) == 0 || c.URL != "" && s.findReceiver(c.URL) == nil {
		return refuseUnknownAddress()
	}
	if f := x.feedOf(c.Platform); c.From != 0 && (c.From <= f.Forgotten || c.From > f.Last) {
		return state.Outcome{
			Code: code.NotFound, Detail: fmt.Sprintf("Only the notices after number %d and up to number %d are still stored.",
				f.Forgotten, f.Last),
			DetailZH: fmt.Sprintf("现存通知的序号大于 %d 且不大于 %d。", f.Forgotten, f.Last),
		}
	}
	for i := range s.Receivers {
		if r := &s.Receivers[i]; c.URL == "" || r.URL == c.URL {
			if r.Begun = now; c.From != 0 {
				r.Taken, r.Before = min(r.Taken, c.From-1), min(r.Before, c.From-1)
			}
		}
	}
	return x.changeSubscription(c.Platform, s)
}
