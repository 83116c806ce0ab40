package ledger

import (
	"reflect"
	"time"

	"gongji/gateway/internal/domain/hold"
)

func sampleTopUp() TopUp {
	return TopUp{"t-1", "g-1", "request", 9, TopUpFailed, "annual_quota", 2027, sampleTime(1), sampleTime(2), 3, 4}
}

// sampleWalletRecords has the records with the fields that FormatWallet has added for top-ups.
func sampleWalletRecords() []sample {
	verdict, terms := sampleVerdict(), sampleTerms()
	verdict.LimitFacts.GrantMonthlyLimit, verdict.LimitFacts.UsedMonth, verdict.LimitFacts.CountedPart = 30, 31, 32
	verdict.Limits[monthlyLimit], terms.MonthlyLimit = LimitAllowance{true, 33}, 34
	wallet := GrantRecord{Reserve: Reserve{70, 3, 2026, sampleTime(3), 2, []YearAmount{{2027, 5}}, 6}}
	wallet.Terms = terms
	return []sample{
		of("top-up", sampleTopUp()),
		of("top-ups of a day", topUpDay{20_000, 2}),
		of("grant with top-ups", wallet),
		of("hold from a wallet", HoldRecord{Verdict: verdict, Month: 202701, DrawnYears: []YearAmount{{2027, 5}}}),
		of("cover with top-ups", Cover{Call: hold.CallHold, TopUps: []TopUp{sampleTopUp()}, ForTopUp: true, Floor: 4}),
	}
}

// fillBlanks gives a value to every field that a sample leaves empty. A sample must not use the fields of a later data
// format, because its encoding shows that the bytes of the earlier format stay the same.
func fillBlanks(v reflect.Value) {
	switch {
	case v.Type() == reflect.TypeFor[time.Time]():
		if v.IsZero() {
			v.Set(reflect.ValueOf(sampleTime(1)))
		}
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			if v.Field(i).CanSet() && v.Type().Field(i).Tag.Get("record") != "-" {
				fillBlanks(v.Field(i))
			}
		}
	case v.Kind() == reflect.Pointer:
		if v.IsNil() {
			v.Set(reflect.New(v.Type().Elem()))
		}
		fillBlanks(v.Elem())
	case v.Kind() == reflect.Slice || v.Kind() == reflect.Array:
		if v.Len() == 0 {
			v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		}
		fillBlanks(v.Index(0))
	case !v.IsZero():
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	case v.Kind() == reflect.String:
		v.SetString("filled")
	case v.CanInt():
		v.SetInt(7)
	case v.CanUint():
		v.SetUint(7)
	}
}
