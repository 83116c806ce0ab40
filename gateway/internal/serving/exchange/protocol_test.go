package exchange_test

import (
	"errors"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/formats/wire"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/serving/api"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestOlderProtocolIsRejected: a release before inboxes may ignore a field that decides about money.
func TestOlderProtocolIsRejected(t *testing.T) {
	withFakePeer(t, regiontest.Config{}, func(t *testing.T, p *fakePeer) {
		messages := []federation.Message{p.personQuery(lookUp(), beneficiary().Identity()), p.message()}
		for protocol := uint16(1); protocol <= federation.ProtocolInbox; protocol++ {
			p.sendParcel(federation.Content{Protocol: protocol, Messages: messages})
			passTime(200 * time.Millisecond)
			answers, applied, want := p.countAnswers(), p.linkRecord().In.Applied, protocol == federation.ProtocolInbox
			if (answers == 1) != want || (applied == 1) != want {
				t.Errorf("protocol %d: %d responses, and %d messages are applied", protocol, answers, applied)
			}
		}
	})
}

// respondToLookUps responds to each look-up with a ticket that reports the premium of a year as paid.
func (p *fakePeer) respondToLookUps(protocol uint16, year int32) {
	for _, parcel := range p.sentParcels() {
		if parcel.Header.Protocol != federation.ProtocolInbox {
			p.t.Errorf("a parcel announces protocol %d", parcel.Header.Protocol)
		}
		for _, m := range parcel.Messages {
			body, err := wire.Decode(m.Body)
			if q := body.GetLookUp(); err == nil && q != nil {
				ticket := wire.Encode(&wirepb.Body{Kind: &wirepb.Body_Ticket{Ticket: &wirepb.Ticket{
					PaymentId: q.GetPaymentId(), VisitRegion: string(shanghai), Code: string(code.PremiumPaid),
					InsuredYear: year,
				}}})
				answer := federation.Message{Class: federation.Answer, ID: m.ID, Body: ticket}
				p.sendParcel(federation.Content{Protocol: protocol, Messages: []federation.Message{answer}})
			}
		}
	}
}

// TestTicketMustNameTheRequestedYear: a ticket that may be about another year decides nothing.
func TestTicketMustNameTheRequestedYear(t *testing.T) {
	withFakePeer(t, regiontest.Config{}, func(t *testing.T, p *fakePeer) {
		who := regiontest.NewResident(string(beijing), "王秀英", 2)
		for _, c := range []struct {
			name     string
			protocol uint16
			year     int32
			want     code.Code
		}{
			{"valid", federation.ProtocolInbox, 2000, code.PremiumPaid},
			{"no-year", federation.ProtocolInbox, 0, code.CoreUnavailable},
			{"other-year", federation.ProtocolInbox, 2001, code.CoreUnavailable},
			{"older-protocol", federation.ProtocolWallet, 2000, code.RegionUnreachable},
		} {
			result := make(chan error, 1)
			go func() {
				_, err := p.sh.MakePayment(t.Context(), who, c.name, "400.00", func(r *client.PaymentRequest) {
					r.Institution = client.Institution{Code: "T31000000001", Kind: "tax"}
					r.Purpose, r.InsuredYear = "resident_premium", 2000
				})
				result <- err
			}()
			passTime(200 * time.Millisecond)
			p.respondToLookUps(c.protocol, c.year)
			err := <-result
			if e, ok := errors.AsType[*api.Error](err); !ok || e.Code != c.want {
				t.Errorf("%s: got %v, want %s", c.name, err, c.want)
			}
		}
	})
}
