package recovery

import (
	"testing"
	"time"

	"gongji/gateway/internal/formats/wire/wirepb"
)

// TestRejectedRequestNamesNoGrant: this region has rejected a hold request without a record, and has then carried out
// another one with the same ID. The peer returns only the first, which the rejection's header acknowledges.
func TestRejectedRequestNamesNoGrant(t *testing.T) {
	t.Parallel()
	const id = "h-310000-a-1"
	f := &facts{ambiguous: map[string]bool{}}
	for _, m := range []*wirepb.HoldAnswer{{HoldId: id, Code: "not_found"}, {HoldId: id, Amount: 70_00}} {
		f.addOwnMessage(&wirepb.Body{Kind: &wirepb.Body_HoldAnswer{HoldAnswer: m}}, time.Now())
	}
	f.addProvenRequest(newPeerRequest(&wirepb.Body{Kind: &wirepb.Body_HoldRequest{
		HoldRequest: &wirepb.HoldRequest{HoldId: id, PaymentId: "p-310000-a", GrantId: "g-of-a-stranger"},
	}}))
	if h := f.hold(id); h.Visit.GrantID != "" {
		t.Errorf("the hold of %s gets the grant %s of the rejected request", h.Placed, h.Visit.GrantID)
	}
}
