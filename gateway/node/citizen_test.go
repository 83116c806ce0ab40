//go:build !race

package node_test

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/gateway/client/admin"
)

// post repeats a call until it has a status, and decodes the response.
func (n *nightShift) post(who, path, reason string, in, out any, status int) {
	n.t.Helper()
	var body []byte
	defer func() { n.t.Logf("%s: %.300s", path, body) }()
	until(n.t, path+" has its status", func() bool {
		q := must(http.NewRequest(http.MethodPost, n.url+"/admin/v1/"+path, bytes.NewReader(must(json.Marshal(in)))))
		q.Header.Set("Authorization", "Bearer "+n.people[who].token)
		q.Header.Set(admin.ReasonHeader, reason)
		response, err := http.DefaultClient.Do(q)
		if err != nil {
			n.t.Fatal(err)
		}
		defer func() { _ = response.Body.Close() }()
		body = must(io.ReadAll(response.Body))
		return response.StatusCode == status
	})
	if err := json.Unmarshal(body, &out); err != nil || bytes.Contains(body, []byte("19700101")) {
		n.t.Errorf("an identity number is not masked, or: %v", err)
	}
}

// checkCitizenCall reads a patient by number and a payer by hold. Each read is in the audit log when its
// response arrives.
func checkCitizenCall(t *testing.T, n *nightShift, number, hold string) {
	t.Helper()
	const path = "citizens/search"
	n.post("olga", path, "x", admin.CitizenSearch{IDNumber: number}, nil, http.StatusForbidden)
	n.post("li", path, "", admin.CitizenSearch{IDNumber: number}, nil, http.StatusBadRequest)
	n.post("li", path, "x", admin.CitizenSearch{IDNumber: number + "1"}, nil, http.StatusBadRequest)
	n.post("li", path, "x", admin.CitizenSearch{Of: hold + "9"}, nil, http.StatusNotFound)
	for reason, in := range map[string]admin.CitizenSearch{"patient": {IDNumber: number}, "payer": {Of: hold}} {
		var c admin.Citizen
		var log admin.AuditLines
		n.post("li", path, reason, in, &c, http.StatusOK)
		n.post("audrey", "audit/search", "", admin.AuditSearch{Kind: "citizen_read", Newest: true}, &log, http.StatusOK)
		if len(c.AsPayer)+len(c.AsBeneficiary) != 1 || (c.Quota != nil) != (reason == "payer") ||
			len(c.Payments.Payments) == 0 || len(c.Unknown) != len(c.AsBeneficiary) {
			t.Errorf("%s: %+v", reason, c)
		}
		if len(log.Lines) == 0 || log.Lines[0].Reason != reason || log.Lines[0].Object != c.Person.IDNumber {
			t.Errorf("%s: the audit log has %+v", reason, log.Lines)
		}
	}
}

// checkNewestPayments: the list has the roles, the reason, the masks and the audit line of a search.
func checkNewestPayments(t *testing.T, n *nightShift, held string) {
	t.Helper()
	const path = "payments/search"
	n.post("olga", path, "x", admin.Search{List: "all"}, nil, http.StatusForbidden)
	n.post("officer.one", path, "x", admin.Search{List: "all"}, nil, http.StatusForbidden)
	n.post("li", path, "", admin.Search{List: "all"}, nil, http.StatusBadRequest)
	for _, in := range []admin.Search{
		{List: "paid"},
		{List: "all", Word: held},
		{List: "all", Before: "p-1"},
		{Word: held, Before: "p-1"},
		{Before: held},
	} {
		n.post("li", path, "x", in, nil, http.StatusBadRequest)
	}
	for who, list := range map[string]string{"li": "all", "audrey": "held"} {
		var found admin.Findings
		var log admin.AuditLines
		n.post(who, path, "browsing", admin.Search{List: list}, &found, http.StatusOK)
		n.post("audrey", "audit/search", "x", admin.AuditSearch{Subject: held, Kind: "payments_read", Newest: true}, &log,
			http.StatusOK)
		if len(found.Payments) == 0 || found.Payments[0].PaymentID != held || found.Payments[0].Patient.Name == "郑二" {
			t.Errorf("%s: %+v", list, found)
		}
		if l := log.Lines[0]; l.Operator != who || l.Reason != "browsing" || l.Object != "list="+list {
			t.Errorf("%s: the audit log has %+v", list, l)
		}
	}
}

// checkAuditPages compares the pages, newest first, with the whole log, and tries each filter.
func checkAuditPages(t *testing.T, n *nightShift, number string) {
	t.Helper()
	read := func(in admin.AuditSearch) admin.AuditLines {
		var page admin.AuditLines
		n.post("audrey", "audit/search", "x", in, &page, http.StatusOK)
		return page
	}
	for len(read(admin.AuditSearch{}).Lines) < 120 { // more than one page
		n.post("li", "payments/search", "x", admin.Search{Word: "p-310000-none"}, nil, http.StatusOK)
	}
	all := read(admin.AuditSearch{}).Lines
	want, pages := all[len(all)-1].Number, 0
	for in := (admin.AuditSearch{Newest: true, From: want}); in.From != 0; pages++ {
		page := read(in)
		for _, l := range page.Lines {
			if l.Number != want {
				t.Fatalf("got line %d, want %d", l.Number, want)
			}
			want--
		}
		in.From = page.Next
	}
	if want != 0 || pages < 2 {
		t.Errorf("%d pages end before line %d", pages, want)
	}
	paused := all[slices.IndexFunc(all, func(l admin.AuditLine) bool { return l.Event == "paused" })].At
	for want, in := range map[string]admin.AuditSearch{
		"li reopened payments with region 110000. wang approved it.": {Kind: "payments", Operator: "wang"},
		"li paused new payments": {
			Kind: "payments", Subject: "110000", Since: paused, Until: paused.Add(time.Microsecond),
		},
		"li viewed the citizen": {Kind: "citizen_read", Subject: number},
	} {
		in.Newest, in.Describe = true, true
		if got := read(in).Lines; len(got) == 0 || !strings.HasPrefix(got[0].Words.EN, want) {
			t.Errorf("%+v finds %+v, want %q", in, got, want)
		}
	}
	for _, in := range []admin.AuditSearch{
		{Kind: "nothing"}, {Operator: "nobody"}, {Subject: number + "1"}, {Since: paused, Until: paused},
	} {
		n.post("audrey", "audit/search", "x", in, nil, http.StatusBadRequest)
	}
}
