package money_test

import (
	"errors"
	"testing"

	"pgregory.net/rapid"

	"gongji/gateway/internal/domain/money"
)

func TestParseOffice(t *testing.T) {
	t.Parallel()
	for s, want := range map[string]int64{
		"0": 0, "0.00": 0, "4084": 408400, "4084.1": 408410, "4,084.10": 408410, "1,234,567": 123456700, "¥4084.10": 408410,
		"￥ 4084.10": 408410, "4084.10元": 408410, "人民币4084元": 408400, "RMB 12": 1200, "-12.00": -1200, "(12.00)": -1200,
		"¥-12.00": -1200, "-¥12.00": -1200, "−12": -1200, "04084.10": 408410, "12.3400": 1234,
		// As workbooks keep them.
		"512.34000000000003": 51234, "1.0000000000000001E-2": 1, "1E-2": 1, "0.30000000000000004": 30, "1.2E3": 120000,
		"999999999999.99": int64(money.Max), "4084.0999999999999": 408410, "84.09999999999991": 8410,
		"-4.5474735088646412E-13": 0,
	} {
		if got, err := money.ParseOffice(s); err != nil || got.Fen() != want {
			t.Errorf("%q: %d, %v", s, got.Fen(), err)
		}
	}
	for s, want := range map[string]error{
		"": money.ErrForm, "-": money.ErrForm, "元": money.ErrForm, "4084.105": money.ErrForm, "0.001": money.ErrForm,
		"4.084,10": money.ErrForm, "40,84.10": money.ErrForm, "4084,10": money.ErrForm, "1,2345": money.ErrForm,
		"$12": money.ErrForm, "12 USD": money.ErrForm, "--12": money.ErrForm, "(-12)": money.ErrForm, "1万": money.ErrForm,
		"NaN": money.ErrForm, "0x10": money.ErrForm, "1E": money.ErrForm, "1E999": money.ErrForm, ".5": money.ErrForm,
		"5.": money.ErrForm, "1_000": money.ErrForm, "1E+-2": money.ErrForm, "1E-7": money.ErrForm,
		"1000000000000.00": money.ErrRange, "1E99": money.ErrRange,
	} {
		if got, err := money.ParseOffice(s); !errors.Is(err, want) || got != 0 {
			t.Errorf("%q: %d, %v", s, got.Fen(), err)
		}
	}
}

// What the API writes, offices may send back.
func TestParseOfficeReadsParse(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		a := money.Amount(rapid.Int64Range(-int64(money.Max), int64(money.Max)).Draw(t, "fen"))
		if got, err := money.ParseOffice(a.String()); err != nil || got != a {
			t.Fatalf("%s: %s, %v", a, got, err)
		}
	})
}
