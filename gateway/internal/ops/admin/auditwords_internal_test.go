package admin

import (
	"testing"

	"gongji/gateway/client/admin"
)

func TestAuditSentenceStatesTheResult(t *testing.T) {
	t.Parallel()
	second := map[string]string{"second": "wang"}
	for want, l := range map[string]admin.AuditLine{
		"li forced the release of {node}. wang approved it.": {
			Event: "force_release", Operator: "li", Object: "{node}", Node: "n", Result: "done", Attrs: second,
		},
		"Without effect: li forced the release of h.": {
			Event: "force_release", Operator: "li", Object: "h", Result: "refused", Attrs: second,
		},
		"A login was rejected.":               {Event: "login_refused", Result: "refused"},
		"li began to call POST /x.":           {Event: "operator_act", Operator: "li", Object: "POST /x", Result: "intended"},
		"The event from_the_future occurred.": {Event: "from_the_future"},
	} {
		if got := describeLine(&l); got.EN != want {
			t.Errorf("got %q, want %q", got.EN, want)
		}
	}
}
