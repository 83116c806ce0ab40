package config_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gongji/gateway/config"
)

// TestMisleadingValues: such a file is still read, and the value is listed with its line and its meaning.
func TestMisleadingValues(t *testing.T) {
	cases := map[string]string{
		"---\nretention: {years: 30}":                                        "line 2: ---: everything after",
		"...\n---\nretention: {years: 30}":                                   "line 2: ...: everything after",
		"---\n---\nretention: [":                                             "line 2: ---: everything after",
		"retention:\n  years: 030":                                           "line 3: retention.years: 030 is an octal",
		"retention: {<<: {years: 0_30}}":                                     "means 24",
		"platforms: [{rate_per_second: 0100}]":                               "platforms.rate_per_second: 0100",
		"adapter: {kind: mysql, mysql: {connections: 020}}":                  "means 16",
		"tuning: {memory_limit_bytes: 2048}":                                 "the unit is bytes",
		"timing: {drain: 30}":                                                "nanoseconds",
		"sweep: {from_hour: &n 5}\ntiming: {drain: *n}":                      "timing.drain: a number without",
		"tuning: {linger: 0s}":                                               "0 means the default 2ms",
		"tuning: {snapshot_every: 0}":                                        "0 means the default",
		"retention:\n  years:":                                               "has no value",
		"upgrade: {hold: ~}":                                                 "default false",
		"adapter:\n  kind:":                                                  "default embedded",
		"kafka: {brokers: ['${BROKER}:9092']}":                               "not expanded",
		"data_dir: !env DATA":                                                "tag",
		"data_dir: |\n  /data\n":                                             "invisible",
		"adapter: {postgres: {connection_file: c}}":                          "without adapter.kind = postgres",
		"adapter: {kind: mysql, postgres: {take_at: capture}}":               "without adapter.kind = postgres",
		"adapter: {mysql: {take: [x]}}":                                      "without adapter.kind = mysql",
		"adapter: {rest: {url: 'https://core'}}":                             "without adapter.kind = rest",
		"adapter: {kind: rest, rest: {premiums: true, native_holds: false}}": "native_holds = true",
		"backup: {keep_days: 30}":                                            "without backup.target",
		"traces: {percent: 5}":                                               "without traces.endpoint",

		"---\n# nothing\n": "", "sweep: {from_hour: 02}": "", "sweep: {from_hour: 09}": "", "timing: {drain: 0}": "",
		"backup:\nplatforms:\nrules_file:": "", "adapter: {kind: postgres, postgres: {take: \"$1 $TAG$\\n\"}}": "",
	}
	for want, targets := range map[string][]string{
		"not expanded": {"${DIR}/bj", "/mnt/$dir", "$(pwd)/b", "'%DIR%'", "~/b", "s3://${BUCKET}/bj", "/b/{{ .Region }}"},
		"this machine": {"s3:/b/bj", "s3:b", "s3//b", "s3：//b", "nas:/backup", `\\nas\b`, `D:\b`},
		"name of":      {"off", "None", "/a,/b", "/a# comment"},
		"invisible":    {`"/b "`, "“/b”", "/b\u200b"},
		"next line":    {"/b\n    keep_days 3"},
		"has no value": {"~", ""},
		"":             {"s3://b/bj", "/mnt/备份 一/bj", "../backup", `""`, "/mnt/a:b", "/mnt/share$/bj"},
	} {
		for _, target := range targets {
			cases["backup:\n  target: "+target] = want
		}
	}
	path := filepath.Join(t.TempDir(), "gateway.yaml")
	for text, want := range cases {
		if err := os.WriteFile(path, []byte("node_id: n\n"+text), 0o600); err != nil {
			t.Fatal(err)
		}
		c, err := config.Read(path)
		got := c.RejectMisleading()
		if err != nil || (got == nil) != (want == "") || !strings.Contains(fmt.Sprint(got), want) {
			t.Errorf("%q: got %v and %v, want %q", text, err, got, want)
		}
	}
	if c, err := config.Load(sample); err != nil || c.RejectMisleading() != nil {
		t.Errorf("the sample: %v, %v", err, c.RejectMisleading())
	}
}

// TestUnreadableValuesNameTheirLine covers the values that cannot be decoded, and those that are out of range.
func TestUnreadableValuesNameTheirLine(t *testing.T) {
	path := filepath.Join(t.TempDir(), "gateway.yaml")
	for _, text := range []string{
		"upgrade:\n  hold: yes", "timing:\n  drain: 1d", "retention:\n  years: 3.9", "peers:\n- id: 7",
		"platforms:\n- rate_per_second: 0.5", "other: 1\nregion: 110000", "sweep:\n  from_hour: 24",
	} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := config.Load(path); !strings.Contains(fmt.Sprint(err), "line 2: ") {
			t.Errorf("%q: %v", text, err)
		}
	}
}
