//go:build integration

package scenario_test

import (
	"testing"

	"gongji/federation"
	"gongji/testnet/hostile"
)

// laneClient is a Kafka client without any key.
type laneClient struct{ *hostile.Lanes }

func (f *testFederation) openLanes(t *testing.T) laneClient {
	t.Helper()
	return newLaneClient(t, f.session.Kafka...)
}

func newLaneClient(t *testing.T, brokers ...string) laneClient {
	t.Helper()
	lanes := hostile.NewLanes(brokers...)
	t.Cleanup(lanes.Close)
	return laneClient{lanes}
}

// putRecords writes records to a lane, all in one request.
func (p laneClient) putRecords(t *testing.T, lane federation.Lane, values ...[]byte) {
	t.Helper()
	if _, err := p.Put(t.Context(), lane, values...); err != nil {
		t.Fatal(err)
	}
}

// readRecords returns all records on a lane.
func (p laneClient) readRecords(t *testing.T, lane federation.Lane) []federation.Record {
	t.Helper()
	records, err := p.ReadAll(t.Context(), lane)
	if err != nil {
		t.Fatal(err)
	}
	return records
}

// readParcels returns all parcels that a region has sent to a member, except those with a key that is no longer valid.
func (p laneClient) readParcels(t *testing.T, from federation.Region, to *hostile.Member) []*federation.Opened {
	t.Helper()
	parcels, err := to.OpenRecords(from, p.readRecords(t, federation.Inbox(to.Self)))
	if err != nil {
		t.Fatal(err)
	}
	return parcels
}

// openInsider opens a region's real keys, and reads the secrets for its peers' inboxes.
func (f *testFederation) openInsider(t *testing.T, code string) *hostile.Insider {
	t.Helper()
	x := hostile.NewInsider(f.openMember(t, code), f.openLanes(t).Lanes)
	for _, r := range f.session.Regions {
		if r.Code == code {
			continue
		}
		if err := x.ReadSecret(t.Context(), federation.Region(r.Code)); err != nil {
			t.Fatal(err)
		}
	}
	return x
}

// openMember opens a region's real keys.
func (f *testFederation) openMember(t *testing.T, code string) *hostile.Member {
	t.Helper()
	m, err := hostile.Open(f.dir, code)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = m.Close() })
	return m
}
