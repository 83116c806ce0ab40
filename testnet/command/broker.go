package command

import (
	"context"
	"errors"
	"fmt"

	"gongji/testnet/broker"
	"gongji/testnet/topology"
)

// brokerCommand is the Kafka for the trial of docs/operations/setup.md.
type brokerCommand struct {
	Port int    `default:"19092" placeholder:"N" help:"Port on the loopback interface."`
	Data string `required:"" type:"path" placeholder:"DIR" help:"Folder for the topics."`

	Attached bool `hidden:"" help:"Print a line when ready, and exit when standard input closes."`
}

// Run serves until ctx ends.
func (b *brokerCommand) Run(ctx context.Context, s outputStreams) error {
	embedded := broker.New(broker.Config{Dir: b.Data, Addr: topology.KafkaAddress(b.Port)})
	if !b.Attached {
		return embedded.Run(ctx)
	}
	ctx, stop := attachToInput(ctx)
	defer stop()
	ended := make(chan error, 1)
	go func() { ended <- embedded.Run(ctx) }()
	select {
	case err := <-ended:
		return err
	case <-embedded.Ready():
		_, err := fmt.Fprintln(s.out, "ready")
		return errors.Join(err, <-ended)
	}
}
