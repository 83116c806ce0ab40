package config

import "strings"

// Traces says where the spans of payments are sent, by OTLP over HTTP.
type Traces struct {
	Endpoint string `yaml:"endpoint"` // of the collector, without a path; empty: no traces
	CAFile   string `yaml:"ca_file"`  // checks an https endpoint; empty: the system's authorities
	Percent  int    `yaml:"percent"`  // of the payments
}

func (t Traces) validate(p *problems) {
	if t.Endpoint == "" {
		return
	}
	p.checkPair(isBaseURL(t.Endpoint) && !strings.ContainsAny(t.Endpoint, "@?#"), "traces.endpoint",
		"must be http(s)://host:port, without a user or path", "须为 http(s)://主机:端口，不含用户和路径")
	p.checkPair(t.CAFile == "" || strings.HasPrefix(t.Endpoint, "https:"), "traces.ca_file", "requires an https endpoint",
		"须配合 https 地址使用")
	checkRange(p, "traces.percent", t.Percent, 1, 100)
}
