package load

// This file makes the grants that the payments need.

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"

	"golang.org/x/sync/errgroup"

	"gongji/gateway/client"
	"gongji/testnet/poll"
	"gongji/testnet/topology"
)

const (
	prepareClients = 96
	validFrom      = "2020-01-01" // fixed: a second run sends the same requests, and no grant is made twice
)

// makeGrants makes the grants of all pairs at the payers' homes, and waits until the beneficiaries' homes have them.
// Another run on the same federation repeats the requests, which changes nothing.
func (d *driver) makeGrants(ctx context.Context) error {
	if err := d.printProgress("Creating %d grants.", len(d.o.Pairs)); err != nil {
		return err
	}
	texts := map[string]client.Commitment{}
	for code, api := range d.o.Regions {
		text, err := api.Commitment(ctx)
		if err != nil {
			return fmt.Errorf("load: fetch the commitment of %s: %w", code, err)
		}
		texts[code] = text
	}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(prepareClients)
	for _, pair := range d.o.Pairs {
		group.Go(func() error {
			id, err := d.makeGrant(ctx, pair, texts[pair.Payer.Region])
			if err != nil {
				return fmt.Errorf("load: create a grant: %w", err)
			}
			if id == "" {
				return nil
			}
			return d.awaitGrant(ctx, pair, id)
		})
	}
	return group.Wait()
}

func (d *driver) makeGrant(ctx context.Context, pair topology.Pair, text client.Commitment) (string, error) {
	sum := sha256.Sum256([]byte(pair.Payer.IDNumber + pair.Beneficiary.IDNumber))
	digest := hex.EncodeToString(sum[:])
	request := client.GrantRequest{
		RequestID: "load-grant-" + digest[:32], Payer: pair.Payer.ForAPI(), Beneficiary: pair.Beneficiary.ForAPI(),
		Relation: "parent", Channel: "national_app",
		Consent: client.Consent{
			Version: text.Version, Digest: text.Digest, Signature: base64.StdEncoding.EncodeToString(sum[:]),
		},
		Proofs:    []client.Proof{{Kind: "household_register", Digest: digest}},
		ValidFrom: validFrom,
	}
	if d.o.Wallet != "" {
		request.Funding, request.Limit = client.FundingVirtualLimit, d.o.Wallet
	}
	g, err := d.o.Regions[pair.Payer.Region].CreateGrant(ctx, request)
	if problem, ok := errors.AsType[*client.ProblemError](err); ok && problem.Problem.Code == "duplicate_grant" {
		return "", nil // the grant exists, and the region has forgotten its request after 400 days
	}
	return g.GrantID, err
}

// awaitGrant waits until the beneficiary's home has the grant.
func (d *driver) awaitGrant(ctx context.Context, pair topology.Pair, id string) error {
	ctx, cancel := context.WithTimeout(ctx, settleWait)
	defer cancel()
	who := pair.Beneficiary.ForAPI()
	for {
		list, err := d.o.Regions[who.Region].SearchGrants(ctx, client.GrantSearch{Beneficiary: &who})
		if err != nil {
			return fmt.Errorf("load: list the grants of a beneficiary: %w", err)
		}
		for _, g := range list.Grants {
			if g.GrantID == id {
				return nil
			}
		}
		if !poll.Pause(ctx, 10*askPause) {
			return fmt.Errorf("load: %s has not received a grant after %s", who.Region, settleWait)
		}
	}
}
