package sandbox

// This file makes the grants of the bills, through the API as any platform would.

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"gongji/gateway/client"
	"gongji/testnet/poll"
	"gongji/testnet/topology"
)

const askPause = 50 * time.Millisecond

// Prepare makes the grants in a federation that is ready. When it returns nil every bill gives its outcome. ctx bounds
// its wait.
func (s *Sandbox) Prepare(ctx context.Context, nodes []topology.Node) error {
	regions := map[string]*client.Client{}
	for _, n := range nodes { // any node of a region will do
		c, err := client.New(client.Options{Nodes: []string{n.APIURL()}})
		if err != nil {
			return err
		}
		regions[n.Region] = c
	}
	group, ctx := errgroup.WithContext(ctx)
	for _, b := range bills() {
		group.Go(func() error {
			g, err := b.makeGrant(ctx, regions[b.payer.Region])
			if err == nil {
				err = b.awaitGrant(ctx, regions[b.patient.Region], g.Status)
			}
			if err != nil {
				return fmt.Errorf("sandbox: create the grant for %s: %w", b.id, err)
			}
			return nil
		})
	}
	defer s.prepared.Store(true)
	return group.Wait()
}

func (b bill) makeGrant(ctx context.Context, home *client.Client) (client.Grant, error) {
	text, err := home.Commitment(ctx)
	if err != nil {
		return client.Grant{}, err
	}
	g, err := home.CreateGrant(ctx, client.GrantRequest{
		RequestID: "sandbox-grant-" + b.id, Payer: b.payer.ForAPI(), Beneficiary: b.patient.ForAPI(),
		Relation: "parent", Channel: "portal", ValidFrom: "2020-01-01", PerPaymentLimit: b.perPayment, AnnualLimit: b.annual,
		Consent: client.Consent{Version: text.Version, Digest: text.Digest, Signature: "c2lnbmVk"},
	})
	if err != nil || !b.suspended {
		return g, err
	}
	return home.SuspendGrant(ctx, g.GrantID, "sandbox-suspend-"+b.id)
}

// awaitGrant waits until the patient's home knows the grant with that status.
func (b bill) awaitGrant(ctx context.Context, home *client.Client, status string) error {
	who := b.patient.ForAPI()
	for {
		list, err := home.SearchGrants(ctx, client.GrantSearch{Beneficiary: &who})
		if err != nil || len(list.Grants) > 0 && list.Grants[0].Status == status {
			return err
		}
		if !poll.Pause(ctx, askPause) {
			return ctx.Err()
		}
	}
}
