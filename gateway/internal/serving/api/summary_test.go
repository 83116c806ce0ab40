package api_test

import (
	"context"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/person"
)

func (*fakeService) Summary(_ context.Context, who person.Person) (client.Summary, error) {
	return client.Summary{Grants: []client.GrantSummary{}, Missing: []string{"350100"}}, checkHome(who, "/beneficiary")
}

func (*fakeService) Regions(context.Context) (client.RegionList, error) {
	return client.RegionList{Regions: []client.MemberRegion{{Code: region, Name: "北京市", Open: true}}}, nil
}
