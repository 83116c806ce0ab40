//go:build integration && unix

package main_test

// This file uses the wallet features while only Beijing is upgraded. The other two regions run release 0.2.0.

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/testnet/topology"
)

const upgradedRegion = "110000"

func (f *mixedFederation) clientOf(region string) *client.Client {
	return newClient(f.t, apiAddresses(f.session, region, "")...)
}

// relative returns a member of a family that the load does not use.
func (f *mixedFederation) relative(region, scheme string) topology.Person {
	return f.session.People[slices.IndexFunc(f.session.People, func(p topology.Person) bool {
		return p.Family == 3 && p.Region == region && p.Scheme == scheme
	})]
}

// useWalletsAcrossVersions: older regions work with a topped-up wallet, and what they lack is
// rejected with a message that says so.
func (f *mixedFederation) useWalletsAcrossVersions() {
	useWallet(f.t, f.session, topology.Pair{
		Payer: f.relative(upgradedRegion, topology.Employee), Beneficiary: f.relative("350100", topology.Resident),
		Visit: "310000",
	})

	ctx, home, patient := f.t.Context(), f.clientOf(upgradedRegion), f.relative(upgradedRegion, topology.Resident)
	makeGrant(f.t, f.session, topology.Pair{Payer: f.relative("310000", topology.Employee), Beneficiary: patient})
	var id string
	f.await("the summary names the older region", func() bool {
		s, err := home.Summary(ctx, client.SummaryRequest{Beneficiary: patient.ForAPI()})
		if err != nil || len(s.Grants) != 1 {
			return false
		}
		id = s.Grants[0].GrantID
		return s.Grants[0].Usable && s.Grants[0].Reason != nil && s.Grants[0].Reason.Code == "not_supported"
	})
	day := time.Now().Format(time.DateOnly)
	f.await("rows are rejected", func() bool {
		_, err := home.Statement(ctx, client.StatementRequest{
			Person: patient.ForAPI(), Role: client.RoleBeneficiary, View: client.ViewRows, From: day, To: day,
		})
		return err != nil && strings.Contains(err.Error(), "not_supported")
	})

	event := admin.LifeEvent{
		Number: "1", Kind: "new_number", IDNumber: patient.IDNumber, Name: patient.Name,
		NewIDNumber: topology.IdentityNumber("110109", "19500101", 1),
	}
	f.await("a new number is rejected", func() bool { return strings.Contains(f.enterEvent(event), "older version") })
	event.Kind, event.NewIDNumber = "died", ""
	f.await("the older region ends the grant", func() bool {
		f.enterEvent(event)
		g, err := f.clientOf("310000").Grant(ctx, id)
		return err == nil && g.Status == client.GrantEnded
	})
}

func (f *mixedFederation) enterEvent(e admin.LifeEvent) string {
	body, err := json.Marshal(admin.LifeEvents{Events: []admin.LifeEvent{e}})
	f.must(err)
	response, err := http.Post(f.session.Regions[0].Nodes[0].Admin+admin.LifeEventsPath, "application/json",
		bytes.NewReader(body))
	f.must(err)
	defer func() { f.must(response.Body.Close()) }()
	body, err = io.ReadAll(response.Body)
	f.must(err)
	return string(body)
}
