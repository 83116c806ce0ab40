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
	// flowLimit bounds the time until messages flow again. The gateway should need 3 s; kafka.Reader of kafka-go, which
	// it does not use, would need more than 15 s.
	flowLimit = 14 * time.Second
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

// TestStoryOnRealKafka: the testnet's story with a real broker, which has messages on every lane afterwards.
func TestStoryOnRealKafka(t *testing.T) {
	broker := startKafka(t)
	dir := filepath.Join(t.TempDir(), "net")
	out, err := runTestnet(t, "--once", "--kafka", broker.Addr(), "--base-port", strconv.Itoa(freeport.Base(t)), "--data",
		dir)
	if err != nil || !strings.Contains(out, allOK) {
		t.Fatalf("%v\n%s", err, out)
	}
	client := newLaneClient(t, broker.Addr())
	for _, topic := range topology.Topics() {
		codes := strings.Split(topic, ".")
		lane := federation.Lane{From: federation.Region(codes[1]), To: federation.Region(codes[2])}
		if n := len(client.readRecords(t, lane)); n == 0 {
			t.Errorf("nothing was ever said on %s of the real broker", topic)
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

// restartBroker starts the broker again, and waits until messages arrive on every lane and new payments are captured.
func restartBroker(t *testing.T, r *testnetProcess, d *paymentDrive, broker *realkafka.Broker) {
	t.Helper()
	before := r.countArrivals(t.Context())
	if err := broker.Restart(t.Context()); err != nil {
		t.Fatal(err)
	}
	listens := time.Now()
	if took := r.awaitArrivals(t, listens, before); took > flowLimit {
		t.Errorf("messages flow on every lane %s after the broker is back, want within %s", took, flowLimit)
	}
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

// countUnread is how many parcels with numbered messages are on a lane after the first ones.
func countUnread(
	ctx context.Context, t *testing.T, client laneClient, to *hostile.Member, lane federation.Lane, first int,
) int {
	t.Helper()
	records, err := client.ReadAll(ctx, lane)
	if err != nil {
		t.Fatal(err)
	}
	n := 0
	for _, r := range records[first:] {
		o, err := federation.Unpack(to.Directory, to, lane, time.Now(), r.Value)
		if err != nil {
			t.Fatal(err)
		}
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
		first := len(client.readRecords(t, lane))
		// A stopped node may still read the answer to one fetch; of three parcels at least two are lost.
		awaitCondition(t, "three parcels that nobody has read on "+lane.Topic(), func(ctx context.Context) bool {
			return countUnread(ctx, t, client, to, lane, first) >= 3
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
	rewound := r.sumByLane(t.Context(), `gongji_lanes_rewound_total{peer="%s"}`)
	for lane, n := range rewound {
		if n == 0 {
			t.Errorf("nobody noticed that %s was lost", lane.Topic())
		}
	}
	resent := 0.0
	for _, n := range r.sumByLane(t.Context(), `gongji_messages_resent_total{peer="%s"}`) {
		resent += n
	}
	t.Logf("%d lanes rewound, %v messages resent", len(rewound), resent)
	d.checkNothingLost(t)
	r.mustCheck(t)
	r.endTestnet(t)
}
