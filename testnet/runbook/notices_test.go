//go:build integration && linux

package runbook_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"

	"gongji/gateway/client"
)

// skipRejectedNotice gets a webhook past a notice that it always rejects. Beijing must have notices.allow_local.
func (f *federation) skipRejectedNotice() {
	bj := f.beijing
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if body, _ := io.ReadAll(q.Body); strings.Contains(string(body), `"6.66"`) {
			w.WriteHeader(http.StatusBadRequest)
		}
	}))
	f.t.Cleanup(server.Close)
	register := func(addresses ...string) {
		body := fmt.Sprintf(`{"request_id":%q,"addresses":%q}`, f.newRequestID(), addresses)
		await(f.t, "the address", func() error { return f.call(bj, http.MethodPut, "/v1/notices/addresses", body, new(any)) })
	}
	allow := f.page("operators.md", "Allow an address").command("notices allow")
	f.byOfficers(fill(f.t, allow, "https://his.example", server.URL))
	register(server.URL + "/gongji")
	rejected := f.pay(bj, f.bill(bj, bj.child, "6.66", "auto"), "captured")
	page := f.page("operators.md", "Troubleshoot failed deliveries")
	f.awaitOutput(operator, page.command("notices list"), `\b400\b`)
	f.do(operator, page.command("notices retry"))

	register()
	register(server.URL + "/gongji")
	f.pay(bj, f.bill(bj, bj.child, "1.00", "auto"), "captured")
	await(f.t, "the next notices", func() error {
		var list client.AddressList
		err := f.call(bj, http.MethodGet, "/v1/notices/addresses", "", &list)
		if err == nil && (len(list.Addresses) != 1 || list.Addresses[0].Waiting > 0) {
			err = fmt.Errorf("%+v", list)
		}
		return err
	})
	fetch := f.page("operators.md", "A platform rejects one notice").command("GET")
	f.run("", "gateway platforms call --key 110000/hospital --url "+bj.nodes[0].api+" "+fetch+"?limit=1000",
		rejected.PaymentID)
}
