package bank_test

import (
	"testing"

	"gongji/federation"
	"gongji/gateway/internal/simtest/countrytest"
)

const (
	beijing = countrytest.Beijing
	fujian  = countrytest.Fujian
	fuzhou  = countrytest.Fuzhou
	xiamen  = countrytest.Xiamen
	chengdu = countrytest.Chengdu

	stranger federation.Region = "999999"
)

var (
	five  = countrytest.Five
	entry = countrytest.NewEntry
)

// withDebt lets Fuzhou owe Chengdu 400.00 for December, through the center Beijing. reference is Fuzhou's.
func withDebt(t *testing.T, test func(w *countrytest.Country, reference string)) {
	t.Helper()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, fuzhou, chengdu, 400_00)
		w.Settle(five...)
		test(w, w.FindTransfer(fuzhou, beijing).Reference)
	})
}
