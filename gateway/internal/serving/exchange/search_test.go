package exchange_test

import (
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/formats/wire"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/serving/search"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestSearchWithEmptyResponse: a response without a result does not pass for "no such payment".
func TestSearchWithEmptyResponse(t *testing.T) {
	withFakePeer(t, regiontest.Config{}, func(t *testing.T, p *fakePeer) {
		result := make(chan map[string]string, 1)
		go func() {
			_, gaps := p.sh.Exchange.SearchRegions(t.Context(), map[string]*wirepb.Search{string(beijing): {Word: "b-1"}})
			result <- gaps
		}()
		passTime(200 * time.Millisecond)
		empty := wire.Encode(&wirepb.Body{Kind: &wirepb.Body_TraceAnswer{TraceAnswer: &wirepb.TraceAnswer{}}})
		for _, parcel := range p.sentParcels() {
			for _, m := range parcel.Messages {
				p.sendParcel(federation.Content{Messages: []federation.Message{{Class: federation.Answer, ID: m.ID, Body: empty}}})
			}
		}
		if gaps := <-result; gaps[string(beijing)] != search.GapNoAnswer {
			t.Errorf("%v", gaps)
		}
	})
}
