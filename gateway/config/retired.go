package config

// This file has the keys that a release has accepted, and that no longer have an effect. Backups contain the
// configuration, so it is stored data, and a row must never be removed.

import (
	"fmt"
	"slices"
	"strings"

	"github.com/knadh/koanf/v2"

	"gongji/internal/bilingual"
)

// retiredKeys lists each key with the values for which today's behavior is the same or stricter, and with the upgrade
// step. A nil list accepts every value. A key without a value is always harmless. A key inside a list cannot be named
// here.
var retiredKeys = []struct {
	key      string
	harmless []string
	step     bilingual.Text
}{
	{"admin_tls.min_tls", []string{"", "1.2", "1.3"}, bilingual.Text{
		EN: "remove the key, because the admin listener always requires TLS 1.3",
		ZH: "管理端口始终要求 TLS 1.3，请删除此项",
	}},
	{"operators.approve_imports", nil, bilingual.Text{
		EN: "remove the key once all nodes are upgraded, because imports always need two operators",
		ZH: "导入始终须由两名操作员办理，所有节点升级后请删除此项",
	}},
	{"kafka.pair_topics", []string{"[]"}, bilingual.Text{
		EN: "remove the key, because regions connect only through their inboxes. The peers need not change anything",
		ZH: "统筹区之间只通过收件箱连接，请删除此项。对端无需任何改动",
	}},
	{"timing.heartbeat", nil, withoutHeartbeats},
	{"timing.unreachable_after", nil, withoutHeartbeats},
}

var withoutHeartbeats = bilingual.Text{ //nolint:gochecknoglobals // a constant text
	EN: "remove the key, because regions send no heartbeats. timing.query_timeout decides when a peer is unreachable",
	ZH: "统筹区之间不再发送心跳，请删除此项。对端是否无法连通由 timing.query_timeout 决定",
}

// Retired is a key that was dropped from the file.
type Retired struct {
	Key  string
	Step bilingual.Text // what the operator should do
	// IsHarmless means that today's behavior is the same as the value asks for, or stricter. Load rejects any other.
	IsHarmless bool
}

// ListRetired returns the retired keys of the file from which the configuration was read.
func (c Config) ListRetired() []Retired { return slices.Clone(c.retired) }

func dropRetired(k *koanf.Koanf) []Retired {
	var found []Retired
	for _, r := range retiredKeys {
		if path := strings.ReplaceAll(r.key, ".", keyDelimiter); k.Exists(path) {
			value := k.Get(path)
			isHarmless := value == nil || r.harmless == nil || slices.Contains(r.harmless, fmt.Sprint(value))
			found = append(found, Retired{r.key, r.step, isHarmless})
			k.Delete(path)
		}
	}
	return found
}

// rejectRetired returns ErrInvalid with the upgrade step of each retired key that is not harmless.
func (c Config) rejectRetired() error {
	var p problems
	for _, r := range c.retired {
		p.checkPair(r.IsHarmless, r.Key, "is retired, and its value cannot be honored: "+r.Step.EN,
			"此配置项已停用，其取值无法生效："+r.Step.ZH)
	}
	return p.err()
}
