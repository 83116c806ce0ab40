package journal

// This file keeps the addresses at which platforms take their notices, and how far each has come.

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

func (x *Tx) subscriptionOf(platform string) *ledger.Subscription {
	return cmp.Or(state.Load[ledger.Subscription](x.State, state.KeySubscription, platform), new(ledger.Subscription))
}

func (x *Tx) changeSubscription(platform string, s *ledger.Subscription) state.Outcome {
	x.Store(state.KeySubscription, platform, s)
	x.Effects.Subscribed = true
	return state.Accept(platform)
}

// AllowAddress allows or withdraws an address for a platform's notices.
func (x *Tx) AllowAddress(_ time.Time, c *ledger.AllowAddress) state.Outcome {
	s := x.subscriptionOf(c.Platform)
	switch at := slices.Index(s.Allowed, c.URL); {
	case c.Withdraw && at < 0:
		return refuseUnknownAddress()
	case c.Withdraw:
		s.Allowed = slices.Delete(s.Allowed, at, at+1)
		s.Receivers = slices.DeleteFunc(s.Receivers, func(r ledger.Receiver) bool { return !s.Allows(r.URL) })
	case at >= 0:
		return state.Outcome{ID: c.Platform, Replay: true}
	case len(s.Allowed) == ledger.AllowedMax:
		return state.Outcome{
			Code: code.WrongState, Detail: fmt.Sprintf("The platform has %d addresses: withdraw one.", ledger.AllowedMax),
			DetailZH: fmt.Sprintf("该平台已有 %d 个许可地址，请先撤销一个。", ledger.AllowedMax),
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

// SetAddresses replaces the addresses that receive a platform's notices. Each one must be allowed.
func (x *Tx) SetAddresses(now time.Time, c *ledger.SetAddresses) state.Outcome {
	if out, done := x.CheckRequest(c.Request); done {
		return out
	}
	platform := c.Request.Platform
	s := x.subscriptionOf(platform)
	var receivers []ledger.Receiver
	for i, url := range c.URLs {
		if !s.Allows(url) {
			return state.Outcome{
				Code: code.Forbidden, Field: "/addresses/" + strconv.Itoa(i),
				Detail: "This webhook address is not allowed for your platform. Ask the region's security officers to " +
					"allow it (gateway notices allow).",
				DetailZH: "该地址未获许可，请联系统筹区安全管理员办理（gateway notices allow）。",
			}
		}
		fresh := ledger.Receiver{URL: url, Begun: now, Taken: x.feedOf(platform).Last, Before: x.feedOf(platform).Last}
		receivers = append(receivers, *cmp.Or(s.FindReceiver(url), &fresh))
	}
	s.Receivers = receivers
	x.RememberRequest(now, c.Request, ledger.RequestResultAddresses, platform)
	return x.changeSubscription(platform, s)
}

// RecordDelivery records the result of one attempt to deliver notices to an address.
func (x *Tx) RecordDelivery(now time.Time, c *ledger.Delivery) state.Outcome {
	s := x.subscriptionOf(c.Platform)
	r := s.FindReceiver(c.URL)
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

// RetryNotices makes the leader deliver a platform's notices again at once.
func (x *Tx) RetryNotices(now time.Time, c *ledger.RetryNotices) state.Outcome {
	s := x.subscriptionOf(c.Platform)
	if len(s.Receivers) == 0 || c.URL != "" && s.FindReceiver(c.URL) == nil {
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
			r.Begun = now
			if c.From != 0 {
				r.Taken, r.Before = min(r.Taken, c.From-1), min(r.Before, c.From-1)
			}
		}
	}
	return x.changeSubscription(c.Platform, s)
}
