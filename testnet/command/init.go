package command

// This file has the command that makes a federation whose nodes somebody else starts.

import (
	"fmt"
	"time"

	"gongji/gateway/usage"
	"gongji/testnet/topology"
)

type initCommand struct {
	Data         string `help:"Data folder." type:"path" default:".testnet" placeholder:"DIR"`
	Kafka        string `help:"Address of the Kafka broker." required:"" placeholder:"ADDR"`
	BasePort     int    `help:"First port." default:"18000" placeholder:"N"`
	LoadAccounts int    `help:"Number of payer accounts for testnet load." default:"3000" placeholder:"N"`
}

// Run makes the folder. One that is complete stays as it is, since its nodes may be running.
func (c *initCommand) Run(s outputStreams) error {
	plan := topology.Plan{BasePort: c.BasePort, Kafka: c.Kafka, LoadAccounts: c.LoadAccounts}
	if err := prepareFolder(c.Data, plan); err != nil {
		return err
	}
	layout := topology.Layout{Dir: c.Data}
	if _, err := topology.ReadSession(c.Data); err != nil {
		if err = topology.NewSession(plan, func(string) int { return 0 }).Write(layout.Session()); err != nil {
			return err
		}
	}
	for _, n := range plan.Nodes() {
		if _, err := fmt.Fprintln(s.out, "gateway --config", layout.Config(n.ID)); err != nil {
			return err
		}
	}
	return nil
}

func prepareFolder(dir string, plan topology.Plan) error {
	if !topology.IsComplete(dir) {
		if err := topology.Clear(dir); err != nil {
			return err
		}
		return topology.Make(dir, plan, time.Now())
	}
	made, _, err := topology.ReadPlan(dir)
	if err == nil && made != plan {
		return usage.Errorf("%w: %+v: 该目录的设置不同，请另选 --data / the directory has different settings; choose another --data",
			topology.ErrOther, made)
	}
	return err
}
