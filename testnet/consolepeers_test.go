//go:build integration && unix

package main_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"gongji/gateway/client/admin"
)

// makeLargeOverview has 399 peers in 19 provinces. The first two are unreachable, and most are idle.
func makeLargeOverview() admin.Overview {
	good := admin.Judgement{Level: admin.LevelGood, Why: admin.Words{ZH: "可以支付", EN: "Payments are available"}}
	o := admin.Overview{
		Region: "110000", Name: "北京", Node: "110000-1", Leader: "110000-1", At: time.Now(), Pay: good, Kafka: good,
		Core:     good,
		Troubles: []admin.Trouble{}, Nodes: []admin.NodeState{}, Ends: []admin.End{},
	}
	for i := range 399 {
		code := 31 + i/21
		n := admin.Neighbour{
			Region: fmt.Sprintf("%d%02d00", code, i%21+1), Name: fmt.Sprintf("示例%d市", i), Pay: good, Pair: "open",
			Province: admin.Words{ZH: fmt.Sprint("省份 ", code), EN: fmt.Sprint("Province ", code)},
			Route:    admin.RouteInbox, HeldHere: "0.00", HeldAway: "0.00",
		}
		if i < 2 {
			n.Pay = admin.Judgement{Level: admin.LevelDown, Why: admin.Words{ZH: "无响应", EN: "Not responding"}}
			n.Heard, n.HeldAway = o.At.Add(-time.Hour), "80.00"
		}
		o.Neighbours = append(o.Neighbours, n)
	}
	return o
}

// serveLargeConsole serves the console's files with the responses of a region that has 399 peers.
func serveLargeConsole(t *testing.T) string {
	t.Helper()
	o, mux := makeLargeOverview(), http.NewServeMux()
	var days admin.Days
	for i, n := range o.Neighbours {
		yesterday := o.At.UTC().Add((8 - 24) * time.Hour).Format(time.DateOnly)
		days.Days = append(days.Days, admin.Day{Peer: n.Region, Day: yesterday, State: "closed", Found: i / 398})
	}
	gap := admin.Gap{Code: "region_needed", Why: admin.Words{ZH: "请指定就医地。", EN: "Specify the visit region."}}
	for path, document := range map[string]any{
		"reconcile": days, "clearing": admin.Clearing{Region: o.Region, Month: "2026-11"},
		"work": admin.Work{Items: []admin.WorkItem{}},
		"payments/search": admin.Findings{
			Payments: []admin.Case{}, Missing: []admin.Gap{gap}, AsOf: o.At,
			Next: "p-110000-older", BackTo: o.At,
		},
	} {
		mux.HandleFunc("/admin/v1/"+path, func(w http.ResponseWriter, _ *http.Request) {
			if err := json.NewEncoder(w).Encode(document); err != nil {
				t.Log(err)
			}
		})
	}
	event, err := json.Marshal(o)
	must(t, err)
	mux.HandleFunc("/admin/v1/overview/events", func(w http.ResponseWriter, _ *http.Request) {
		_, _ = fmt.Fprintf(w, "event: overview\ndata: %s\n\n", event) // the console connects again after a second
	})
	mux.Handle("/", http.FileServer(http.Dir("../gateway/internal/ops/console/web")))
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	return server.URL
}

// TestManyPeersInBrowser: with 399 peers, the pages show problems first, and a peer can be found.
func TestManyPeersInBrowser(t *testing.T) {
	t.Parallel()
	address := serveLargeConsole(t)
	b := startBrowser(t)
	b.open(address)
	b.see(".tiles", "2 个有问题 · 397 个正常")
	b.await(`document.querySelectorAll(".tile").length < 10`)

	b.visit("neighbours")
	b.see("#peer-problems", "示例1市", "无响应")
	b.await(`document.querySelectorAll(".province:not([open])").length == 19`)
	b.takePictures("peers-399")
	b.click("#province-33 summary")
	b.see("#province-33 table", "330100")
	for text, found := range map[string]int{"3502": 1, "示例398": 1, "province 35": 21, "nowhere": 0} {
		b.await(`!$("[name=peer]").focus() && !$("[name=peer]").select()`)
		b.await(`document.execCommand("insertText", false, %q)`, text)
		b.await(`document.querySelectorAll(".province[open] tbody tr").length == %d`, found)
	}
	b.await(`!$("[name=peer]").select()`)
	b.do(chromedp.KeyEvent("3502"))
	b.see("#peer-list", "350200")
	b.click(`.province a[href$="350200"]`)
	b.await(`$("#region-350200.good [data-act=pause]")`)

	b.visit("money")
	b.see("table tbody tr", "示例398市", "1 笔差异")
	b.see("main", "另有 379 行")

	b.visit("find")
	b.see("#older", "本页已查到 20")
	b.click("#older a")
	b.await(`location.hash == "#/find?list=all&before=p-110000-older"`)
	b.click(`#statuses a[href$="held"]`)
	b.await(`$("#statuses [aria-current]")?.hash.endsWith("held") && $("#older")`)
	b.takePictures("find-older")
	b.fillForm("main", "B-17", "投诉 17")
	b.await(`$("details[open] [name=region]") && $(".note.warn").innerText == "请指定就医地。"`)
}
