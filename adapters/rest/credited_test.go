package rest_test

import (
	"net/http"
	"testing"

	"gongji/adapters"
	"gongji/adapters/rest"
)

// TestAbsentCreditedIsNotZero: both responses are valid, but only one supports the rule carried_over_only.
func TestAbsentCreditedIsNotZero(t *testing.T) {
	t.Parallel()
	const body = `{"result":"done","scheme":"310","status":"1","balance":"9.00","held":"0.00",` +
		`"year":2026,"opening":"5.00"`
	for end, omits := range map[string]bool{`}`: true, `,"credited":"0.00"}`: false} {
		client := newClient(t, rest.Options{}, answerWith(http.StatusOK, body+end))
		a, err := client.Person(t.Context(), adapters.Person{IDType: "01", Number: "110101199003070011", Name: "测试甲"})
		if err != nil || a.OmitsCredited != omits {
			t.Errorf("%s: %+v, %v", end, a, err)
		}
	}
}
