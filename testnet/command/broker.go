package command

import (
	"context"

	"gongji/testnet/broker"
	"gongji/testnet/topology"
)

// brokerCommand is the Kafka for the trial of docs/operations/bring-up.md.
type brokerCommand struct {
	Port int    `default:"19092" placeholder:"N" help:"Its port, on loopback (default 19092)."`
	Data string `required:"" type:"path" placeholder:"DIR" help:"Folder of its topics."`
}

// Run serves until ctx ends.
func (b *brokerCommand) Run(ctx context.Context) error {
	return broker.New(broker.Config{Dir: b.Data, Addr: topology.KafkaAddress(b.Port)}).Run(ctx)
}
