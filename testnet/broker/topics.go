package broker

// This file deletes topics and counts their records, for faults of the bus.

import (
	"context"
	"errors"

	"github.com/segmentio/kafka-go"
)

// DeleteTopics deletes topics with their records.
func DeleteTopics(ctx context.Context, addr string, topics []string) error {
	transport := &kafka.Transport{}
	defer transport.CloseIdleConnections()
	client := &kafka.Client{Addr: kafka.TCP(addr), Transport: transport, Timeout: createTimeout}
	answer, err := client.DeleteTopics(ctx, &kafka.DeleteTopicsRequest{Topics: topics})
	if err != nil {
		return err
	}
	for _, failed := range answer.Errors {
		err = errors.Join(err, failed)
	}
	return err
}

// CountRecords sums the end offsets of topics that have one partition.
func CountRecords(ctx context.Context, addr string, topics []string) (int64, error) {
	transport := &kafka.Transport{}
	defer transport.CloseIdleConnections()
	client := &kafka.Client{Addr: kafka.TCP(addr), Transport: transport, Timeout: createTimeout}
	request := &kafka.ListOffsetsRequest{Topics: map[string][]kafka.OffsetRequest{}}
	for _, topic := range topics {
		request.Topics[topic] = []kafka.OffsetRequest{kafka.LastOffsetOf(0)}
	}
	answer, err := client.ListOffsets(ctx, request)
	if err != nil {
		return 0, err
	}
	var sum int64
	for _, partitions := range answer.Topics {
		for _, p := range partitions {
			sum, err = sum+p.LastOffset, errors.Join(err, p.Error)
		}
	}
	return sum, err
}
