package bench

// This file counts a payment's round trips to Kafka. It compares the latency with and without a known delay between
// the nodes and the broker.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/segmentio/kafka-go"
	"golang.org/x/sync/errgroup"

	"gongji/internal/bilingual"
	"gongji/testnet/broker"
	"gongji/testnet/load"
	"gongji/testnet/poll"
	"gongji/testnet/runner"
	"gongji/testnet/topology"
)

// Distance is the result of the scenario with a delay.
type Distance struct {
	Delay       float64 `json:"delay_ms"` // of a round trip
	RealKafka   bool    `json:"real_kafka"`
	Silence     float64 `json:"silence_seconds"`
	Busy        Trips   `json:"among_other_payments"`
	ThreePayers Trips   `json:"with_three_payers"`
	Silent      Trips   `json:"after_silence"`
	Failed      int     `json:"failed"` // payments, which the latencies do not include
}

// Trips has the median latency of a hold and its confirmation. A latency is 0 if no payment succeeded.
type Trips struct {
	Near       float64 `json:"without_delay_ms"`
	Far        float64 `json:"with_delay_ms"`
	RoundTrips float64 `json:"round_trips"` // 0 if a latency is missing
}

const (
	distanceAccounts = 120
	// busyRate is in payments a second. More would occupy two slow cores, and the wait for them would count as distance.
	busyRate     = 20
	sharedRate   = 3 // payments a second with three payers
	lonePayments = 9
	// settlingLoads are not measured after the delay has begun. A node needs 10 s to notice that its broker is distant.
	settlingLoads = 2

	// Shanghai limits a payer to 500.00 for an outpatient visit, so this amount needs three payers.
	sharedRegion = "310000"
	sharedAmount = "1500.00"
	sharedPayers = 3

	brokerWait  = 15 * time.Second
	topicPrefix = "gongji."
)

// measureDistance runs a side behind the relay.
func (b *benchmark) measureDistance(ctx context.Context, s side, result *Side) error {
	b.say("Running %s with Kafka %s away.", s.name, b.Delay)
	s.kafka = b.Kafka
	address, err := netip.ParseAddrPort(cmp.Or(b.Kafka, topology.KafkaAddress(b.BasePort)))
	if err != nil {
		return fmt.Errorf("bench: %w", err)
	}
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", netip.AddrPortFrom(address.Addr(), 0).String())
	if err != nil {
		return fmt.Errorf("bench: %w", err)
	}
	relay := &runner.KafkaRelay{Broker: address}
	serving, stop := context.WithCancel(ctx)
	var group errgroup.Group
	group.Go(func() error { return relay.Serve(serving, l) })
	err = b.withFreshTopics(ctx, l.Addr().String(), func() error {
		settings := topology.Settings{"kafka": topology.Settings{"brokers": []string{l.Addr().String()}}}
		if failed := b.makeFolder(ctx, s, settings); failed != nil {
			return failed
		}
		return b.use(ctx, s, 0, func(f *federation) error {
			result.Distance = &Distance{
				Delay: toMilliseconds(b.Delay), RealKafka: b.Kafka != "", Silence: b.Silence.Seconds(),
			}
			return b.countTrips(ctx, f.load, relay, result.Distance)
		})
	})
	stop()
	return errors.Join(err, group.Wait())
}

func toMilliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

func (b *benchmark) countTrips(ctx context.Context, o load.Options, relay *runner.KafkaRelay, d *Distance) error {
	o.Pairs, o.Probe = o.Pairs[:min(len(o.Pairs), distanceAccounts)], nil
	if _, err := load.RunSeries(ctx, o, nil); err != nil {
		return err
	}
	shared, err := addPayers(ctx, o)
	if err != nil {
		return err
	}
	if d.Busy.Near, d.ThreePayers.Near, err = b.timeBusy(ctx, o, shared, d); err != nil {
		return err
	}
	d.Silent.Near = timeAlone(ctx, o, lonePayments, d)
	relay.SetDelay(b.Delay)
	for range settlingLoads {
		if _, _, err = b.timeBusy(ctx, o, shared, d); err != nil {
			return err
		}
	}
	if d.Busy.Far, d.ThreePayers.Far, err = b.timeBusy(ctx, o, shared, d); err != nil {
		return err
	}
	b.say("No payments for %s.", b.Silence)
	poll.Pause(ctx, b.Silence)
	d.Silent.Far = timeAlone(ctx, o, 1, d)
	for _, t := range []*Trips{&d.Busy, &d.ThreePayers, &d.Silent} {
		if t.Near > 0 && t.Far > 0 {
			t.RoundTrips = (t.Far - t.Near) / d.Delay
		}
	}
	o.GrantsExist = true
	_, err = load.RunSeries(ctx, o, nil) // checks the invariants
	return err
}

// addPayers gives some beneficiaries three payers, and returns the options for their payments. A federation with too
// few accounts has no such pairs.
func addPayers(ctx context.Context, o load.Options) (load.Options, error) {
	pairs := slices.DeleteFunc(slices.Clone(o.Pairs), func(p topology.Pair) bool { return p.Payer.Region != sharedRegion })
	o.Pairs, o.Amount, o.Progress = nil, sharedAmount, io.Discard
	for group := range slices.Chunk(pairs[:len(pairs)/sharedPayers*sharedPayers], sharedPayers) {
		for _, other := range group[1:] {
			other.Beneficiary = group[0].Beneficiary
			if _, err := load.MakeGrant(ctx, o.Regions, other); err != nil {
				return o, err
			}
		}
		o.Pairs = append(o.Pairs, group[0])
	}
	return o, nil
}

// timeBusy makes payments with one payer and with three at the same time, and returns both median latencies.
func (b *benchmark) timeBusy(ctx context.Context, o, shared load.Options, d *Distance) (float64, float64, error) {
	var reports [2]load.Report
	var group errgroup.Group
	rates := [2]int{min(busyRate, sharedRate*b.ClientsMax), sharedRate}
	for i, options := range []load.Options{o, shared} {
		if len(options.Pairs) == 0 {
			continue
		}
		group.Go(func() error {
			var err error
			reports[i], err = load.Measure(ctx, options,
				load.Load{Name: "paced", Rate: rates[i], WarmUp: b.Window / 8, Window: b.Window * 3 / 4})
			return err
		})
	}
	err := group.Wait()
	d.Failed += reports[0].Errors + reports[1].Errors
	return reports[0].Latency.P50, reports[1].Latency.P50, err
}

// timeAlone makes payments one after another, and returns the median latency of those that succeed.
func timeAlone(ctx context.Context, o load.Options, count int, d *Distance) float64 {
	var times []float64
	for range count {
		began := time.Now()
		if load.Pay(ctx, o, o.Pairs[0]) != nil {
			d.Failed++
			continue
		}
		times = append(times, toMilliseconds(time.Since(began)))
	}
	if len(times) == 0 {
		return 0
	}
	slices.Sort(times)
	return times[len(times)/2]
}

// withFreshTopics calls work. On a real broker, it first checks that the gateway's topics do not exist, and afterward
// deletes them. It therefore deletes only the topics of its own federation.
func (b *benchmark) withFreshTopics(ctx context.Context, relay string, work func() error) error {
	if b.Kafka == "" {
		return work()
	}
	topics, err := listTopics(ctx, relay)
	if err != nil {
		return err
	}
	if len(topics) > 0 {
		return bilingual.Parenthesized.Errorf(
			"bench: the broker of --kafka already has the topic %s; use a broker that no gateway uses",
			"--kafka 指定的 broker 已有网关的主题，请换用未被网关使用的 broker", topics[0])
	}
	err = work()
	// An interrupted run removes its topics too, and so cannot use the relay.
	ctx = context.WithoutCancel(ctx)
	return errors.Join(err, await(ctx, "the deletion of the topics", func() (bool, error) {
		left, failed := listTopics(ctx, b.Kafka)
		if failed != nil || len(left) == 0 {
			return true, failed
		}
		if failed = broker.DeleteTopics(ctx, b.Kafka, left); errors.Is(failed, kafka.UnknownTopicOrPartition) {
			return false, nil // The previous request has deleted it meanwhile.
		}
		return false, failed
	}))
}

// listTopics returns the gateway's topics. It fails unless the cluster is one broker at the given port, because the
// nodes would reach any other broker without the delay.
func listTopics(ctx context.Context, address string) ([]string, error) {
	conn, err := kafka.DialContext(ctx, "tcp", address)
	if err != nil {
		problem := bilingual.Parenthesized.Errorf("bench: failed to connect to the broker of --kafka", "无法连接 broker")
		return nil, fmt.Errorf("%w: %w", problem, err)
	}
	defer func() { _ = conn.Close() }() // Nothing was written.
	err = conn.SetDeadline(time.Now().Add(brokerWait))
	brokers, brokersErr := conn.Brokers()
	partitions, partitionsErr := conn.ReadPartitions()
	if err = cmp.Or(err, brokersErr, partitionsErr); err != nil {
		problem := bilingual.Parenthesized.Errorf("bench: the broker of --kafka does not respond", "broker 无响应")
		return nil, fmt.Errorf("%w: %w", problem, err)
	}
	if len(brokers) != 1 || !strings.HasSuffix(address, ":"+strconv.Itoa(brokers[0].Port)) {
		return nil, bilingual.Parenthesized.Errorf("bench: --kafka needs a single broker that advertises the given address",
			"--kafka 须为单个 broker，且其公布的地址与之相同")
	}
	var topics []string
	for _, p := range partitions {
		if strings.HasPrefix(p.Topic, topicPrefix) && p.ID == 0 {
			topics = append(topics, p.Topic)
		}
	}
	return topics, nil
}
