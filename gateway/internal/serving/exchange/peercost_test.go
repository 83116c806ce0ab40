//go:build integration

package exchange_test

import (
	"fmt"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/formats/wire"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/simtest/regiontest"
)

// sendMany sends numbered messages, as many in a parcel as go.
func (p *fakePeer) sendMany(n int, body func(i int) *wirepb.Body) {
	var messages []federation.Message
	for i := range n {
		messages = append(messages, p.messageOf(wire.Encode(body(i))))
		if len(messages) == federation.ParcelMessagesMax || i == n-1 {
			p.sendParcel(federation.Content{Messages: messages})
			messages = nil
		}
	}
}

// TestWastedWords: a member with good keys that speaks of holds of its own which nobody asked for, or asks for
// the same hold again and again under new numbers, costs an entry's part and an answer each time: its lane waits.
func TestWastedWords(t *testing.T) {
	t.Parallel()
	once := &wirepb.Body{Kind: &wirepb.Body_HoldRequest{HoldRequest: &wirepb.HoldRequest{
		HoldId: "h-110000-w-1", PaymentId: "p-110000-w", GrantId: "g-310000-1", Amount: 5,
	}}}
	for name, body := range map[string]func(i int) *wirepb.Body{
		"releases of what nobody asked for": func(i int) *wirepb.Body {
			return &wirepb.Body{Kind: &wirepb.Body_Release{Release: &wirepb.Release{
				HoldId: fmt.Sprintf("h-110000-%d-1", i), PaymentId: fmt.Sprintf("p-110000-%d", i), ActId: "a",
			}}}
		},
		"the same request under new numbers": func(int) *wirepb.Body { return once },
		"captures of what is not its own": func(int) *wirepb.Body {
			return &wirepb.Body{Kind: &wirepb.Body_Capture{Capture: &wirepb.Capture{
				HoldId: "h-350100-x-1", PaymentId: "p-350100-x", ActId: "a", Amount: 5,
			}}}
		},
	} {
		t.Run(name, func(t *testing.T) {
			withFakePeer(t, regiontest.Config{}, func(t *testing.T, p *fakePeer) {
				const flood = 5_000 // 1 s at the price of an entry; half a second is free
				p.sendMany(flood, body)
				passTime(time.Second)
				if got := p.linkRecord().In.Applied; got < flood/4 {
					t.Fatalf("applied %d", got)
				}
				p.sendParcel(federation.Content{}) // the next record is what waits
				passTime(time.Second)
				if p.metric("gongji_lane_delays_total") == 0 {
					t.Error("the lane never waited")
				}
			})
		})
	}
}

// TestBehind: to a peer that never acks not more than a window is sent again each second, whatever has gathered;
// acks widen the window, and at the end everything has arrived.
func TestBehind(t *testing.T) {
	withFakePeer(t, regiontest.Config{}, func(t *testing.T, p *fakePeer) {
		const answered, window = 3_500, 256
		for first := 0; first < answered; first += 500 {
			p.sendMany(500, func(i int) *wirepb.Body { // each is declined
				return &wirepb.Body{Kind: &wirepb.Body_HoldRequest{HoldRequest: &wirepb.HoldRequest{
					HoldId: fmt.Sprintf("h-110000-%d-1", first+i), PaymentId: fmt.Sprintf("p-110000-%d", first+i),
					GrantId: "g-310000-1", Amount: 5, DecideBy: time.Now().Add(time.Minute).UnixMicro(),
				}}}
			})
			passTime(10 * time.Second) // they are more than an honest peer's waste
		}
		p.sendParcel(federation.Content{}) // A silent peer would get its resends more slowly.
		if got := p.linkRecord().Out.Last; got != answered {
			t.Fatalf("%d answers", got)
		}
		p.sentParcels()
		passTime(3 * time.Second)
		if got := messageNumbers(p.sentParcels()); len(got) == 0 || len(got) > 4*window {
			t.Errorf("%d messages were sent again within 3 s", len(got))
		}
		seen := map[uint64]bool{}
		for acked := uint64(0); acked < answered; {
			passTime(time.Second)
			for _, n := range messageNumbers(p.sentParcels()) {
				seen[n] = true
				if n > acked+window+1 && acked == 0 {
					t.Fatalf("%d is sent beyond the window", n)
				}
			}
			for seen[acked+1] {
				acked++
			}
			p.sendParcel(federation.Content{Ack: p.ackFor(acked)})
		}
	})
}

// TestBacklogIsNotThrottled: messages that have an effect pay for their repeats, which an honest peer sends
// while it waits for the ack. Repeats beyond that credit still make the lane wait.
func TestBacklogIsNotThrottled(t *testing.T) {
	withFakePeer(t, regiontest.Config{}, func(t *testing.T, p *fakePeer) {
		var backlog []federation.Message
		for range federation.ParcelMessagesMax {
			backlog = append(backlog, p.message())
		}
		repeat := func(times int) float64 {
			for range times {
				p.sendParcel(federation.Content{Messages: backlog})
				passTime(time.Millisecond)
			}
			return p.metric("gongji_lane_delays_total")
		}
		if repeat(60) > 0 { // 630 ms at the price of a repeat, of which 500 ms are free for anybody
			t.Error("the lane waited for repeats that its messages had paid for")
		}
		if repeat(15) == 0 {
			t.Error("the lane never waited")
		}
	})
}
