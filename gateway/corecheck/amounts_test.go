package corecheck_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"gongji/adapters"
	"gongji/gateway/corecheck"
)

// TestEveryAmountIsCompared: of 60.00 yuan, 10.00 are from last year, and 5.00 are reserved.
func TestEveryAmountIsCompared(t *testing.T) {
	t.Parallel()
	right := adapters.Account{Balance: 60_00, Year: 2001, Opening: 10_00, Credited: 50_00, Held: 5_00}
	all := corecheck.Amounts{Balance: "60.00", Opening: "10.00", Credited: "50.00", Held: "5.00"}
	least := corecheck.Amounts{Balance: "60.00", Held: "5.00"}
	for i, c := range []struct {
		change         func(a *adapters.Account)
		typed          corecheck.Amounts
		required, want string
	}{
		{func(*adapters.Account) {}, all, "credited", "<nil>"},
		{func(*adapters.Account) {}, least, "", "<nil>"},
		{func(*adapters.Account) {}, corecheck.Amounts{Balance: "60.00"}, "", "set held"},
		{func(a *adapters.Account) { a.Held /= 100 }, all, "", "another amount than held"},
		{func(a *adapters.Account) { a.Opening *= 100 }, all, "", "another amount than opening"},
		{func(a *adapters.Account) { a.Opening /= 100 }, least, "", "set opening"},
		{func(a *adapters.Account) { a.Credited /= 100 }, all, "", "another amount than credited"},
		{func(a *adapters.Account) { a.Credited = 0 }, all, "", "another amount than credited"},
		{func(a *adapters.Account) { a.Opening, a.Credited = 60_00, 0 }, least, "credited", "set credited"},
		{func(a *adapters.Account) { a.Opening, a.Credited = 0, 50 }, least, "", "set credited"},
		{func(a *adapters.Account) { a.Opening, a.Provisional = 1, true }, all, "", "<nil>"},
	} {
		a := right
		c.change(&a)
		if got := fmt.Sprint(c.typed.Compare(a, c.required)); !strings.Contains(got, c.want) {
			t.Errorf("case %d: got %s, want %s", i, got, c.want)
		}
	}
}

// TestCheckComparesTheOpening: the balance is in fen, and the opening balance in yuan.
func TestCheckComparesTheOpening(t *testing.T) {
	t.Parallel()
	who := readTestPeople(t)
	core := newSimCore(who, 0)
	core.AddPerson(personOf(who.Account),
		adapters.Account{Scheme: 310, Status: 1, Balance: 50_00, Year: 2001, Opening: 50})
	_, err := corecheck.Run(t.Context(), core, newOptions(who))
	if !errors.Is(err, corecheck.ErrTestAccount) || !strings.Contains(err.Error(), "set opening") {
		t.Error(err)
	}
}
