//go:build integration && unix

package scenario_test

// Scenarios with a real Apache Kafka, which is killed or loses its disk while families pay.

import (
	"context"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"gongji/federation"
	"gongji/federation/federationtest/realkafka"
	"gongji/internal/freeport"
	"gongji/testnet/hostile"
	"gongji/testnet/poll"
	"gongji/testnet/topology"
)

// Times of the scenarios with a real Kafka.
const (
	kafkaDown = 5 * time.Second
	loadPairs = 30
)

// outageRate is the payments a second while the broker fails. They pile up meanwhile, and a slow machine must be able
// to work them off beside the new ones.
const outageRate = 30

func startKafka(t *testing.T) *realkafka.Broker {
	t.Helper()
	b, err := realkafka.Start(t.Context(), filepath.Join(t.TempDir(), "kafka"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := b.Kill(); err != nil {
			t.Error(err)
		}
	})
	return b
}

// TestStoryOnRealKafka: the testnet's story with a real broker, whose inboxes then have parcels of every peer.
func TestStoryOnRealKafka(t *testing.T) {
	broker := startKafka(t)
	dir := filepath.Join(t.TempDir(), "net")
	out, err := runTestnet(t, "--once", "--kafka", broker.Addr(), "--base-port", strconv.Itoa(freeport.Base(t)), "--data",
		dir)
	if err != nil || !strings.Contains(out, allOK) {
		t.Fatalf("%v\n%s", err, out)
	}
	client := newLaneClient(t, broker.Addr())
	f := &testFederation{dir: dir}
	for _, r := range topology.Regions() {
		to := f.openMember(t, r.Code)
		for _, lane := range lanesTo(r.Code) {
			if len(client.readParcels(t, lane.From, to)) == 0 {
				t.Errorf("the inbox of %s on the real broker has no parcel of %s", r.Code, lane.From)
			}
		}
	}
}

// startUnderLoad starts a federation on a real broker, and pays until some payments are captured.
func startUnderLoad(t *testing.T, broker *realkafka.Broker, args ...string) (*testnetProcess, *paymentDrive, func()) {
	t.Helper()
	r := startTestnet(t, filepath.Join(t.TempDir(), "net"), append(args, "--kafka", broker.Addr(),
		"--base-port", strconv.Itoa(freeport.Base(t)), "--load-accounts", strconv.Itoa(loadPairs))...)
	d, stop := startDriveAt(t, r.testFederation, r.pairs, outageRate)
	d.awaitCaptured(t, 3*outageRate)
	return r, d, stop
}

// waitWhileDown waits while the broker is down.
func waitWhileDown(t *testing.T) {
	t.Helper()
	if !poll.Pause(t.Context(), kafkaDown) {
		t.Fatal(t.Context().Err())
	}
}

// restartBroker starts the broker again, and waits until every region hears from each peer and new payments are
// captured. The time includes the broker's own start, so kafkabus tests the gateway's part in virtual time.
func restartBroker(t *testing.T, r *testnetProcess, d *paymentDrive, broker *realkafka.Broker) {
	t.Helper()
	before := r.countArrivals(t.Context())
	if err := broker.Restart(t.Context()); err != nil {
		t.Fatal(err)
	}
	listens := time.Now()
	r.awaitArrivals(t, listens, before)
	d.awaitCaptured(t, 3*outageRate)
	t.Logf("%d payments captured %s after the broker is back", 3*outageRate, time.Since(listens).Round(time.Millisecond))
}

// TestKafkaKilledUnderLoad: the only broker is killed and started again; no payment is lost.
func TestKafkaKilledUnderLoad(t *testing.T) {
	broker := startKafka(t)
	r, d, stop := startUnderLoad(t, broker)
	if err := broker.Kill(); err != nil {
		t.Fatal(err)
	}
	waitWhileDown(t)
	restartBroker(t, r, d, broker)
	stop()
	d.checkNothingLost(t)
	r.mustCheck(t)
	r.endTestnet(t)
}

// countNumbered is how many parcels with numbered messages a region has sent to a member.
func countNumbered(t *testing.T, client laneClient, from federation.Region, to *hostile.Member) int {
	t.Helper()
	n := 0
	for _, o := range client.readParcels(t, from, to) {
		for i := range o.Messages {
			if o.Messages[i].Class == federation.Numbered {
				n++
				break
			}
		}
	}
	return n
}

// signalRegion sends a signal to all node processes of a region.
func (f *testFederation) signalRegion(t *testing.T, code string, s syscall.Signal) {
	t.Helper()
	for _, n := range f.nodesOf(code) {
		if err := syscall.Kill(n.PID, s); err != nil {
			t.Fatal(err)
		}
	}
}

// TestKafkaLosesItsDiskUnderLoad: the broker comes back with an empty disk. One region was stopped before, so the
// broker loses messages that it had acknowledged and that nobody had read. The links must send them again.
func TestKafkaLosesItsDiskUnderLoad(t *testing.T) {
	broker := startKafka(t)
	r, d, stop := startUnderLoad(t, broker, "--processes")
	const still = "110000"
	client, to := newLaneClient(t, broker.Addr()), r.openMember(t, still)
	r.signalRegion(t, still, syscall.SIGSTOP)
	for _, lane := range lanesTo(still) {
		first := countNumbered(t, client, lane.From, to)
		// A stopped node may still read the answer to one fetch; of three parcels at least two are lost.
		awaitCondition(t, "three unread parcels of "+string(lane.From), func(context.Context) bool {
			return countNumbered(t, client, lane.From, to) >= first+3 //nolint:contextcheck // it uses t.Context
		})
	}
	if err := broker.Kill(); err != nil {
		t.Fatal(err)
	}
	r.signalRegion(t, still, syscall.SIGCONT)
	if err := broker.Wipe(t.Context()); err != nil {
		t.Fatal(err)
	}
	waitWhileDown(t)
	restartBroker(t, r, d, broker)
	stop()
	for _, region := range r.session.Regions { // an inbox is counted under its own region
		if r.sumMetric(t.Context(), region.Code, `gongji_lanes_rewound_total{peer="`+region.Code+`"}`) == 0 {
			t.Errorf("%s did not notice that its inbox was lost", region.Code)
		}
	}
	resent := 0.0
	for _, n := range r.sumByLane(t.Context(), `gongji_messages_resent_total{peer="%s"}`) {
		resent += n
	}
	t.Logf("%v messages resent", resent)
	d.checkNothingLost(t)
	r.mustCheck(t)
	r.endTestnet(t)
}
