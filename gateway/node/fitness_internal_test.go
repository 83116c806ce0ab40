package node

import (
	"context"
	"path/filepath"
	"testing"
	"time"

	"gongji/federation"
	"gongji/federation/kafkabus"
	"gongji/gateway/internal/cluster/fitness"
	"gongji/gateway/internal/support/finding"
)

// TestClientAuthoritiesAreCompared: another CA at any listener makes a node the last choice.
func TestClientAuthoritiesAreCompared(t *testing.T) {
	t.Parallel()
	n, dir := new(Node), t.TempDir()
	for key, path := range map[string]*string{
		"api_tls.client_ca_file": &n.cfg.APITLS.ClientCAFile, "admin_tls.client_ca_file": &n.cfg.AdminTLS.ClientCAFile,
		"front.client_ca_file": &n.cfg.Front.ClientCAFile,
	} {
		without := n.listShared()
		*path = filepath.Join(dir, key)
		writeCertificate(t, *path, *path+".key", 1)
		before := n.listShared()
		if f := before.Compare([]fitness.Settings{without, without}); f.Verdict != finding.Good {
			t.Errorf("the others do not report %s: %v", key, f)
		}
		writeCertificate(t, *path, *path+".key", 2)
		if f := n.listShared().Compare([]fitness.Settings{before, before}); f.Verdict != finding.Failed || f.Seen != key {
			t.Errorf("%s: %v", key, f)
		}
	}
	if got := rankFailure(stepClients); got != rankUnfit {
		t.Errorf("rank %d", got)
	}
}

type attemptedBus struct {
	federation.Bus

	attempts []kafkabus.Attempt
}

func (b attemptedBus) TryLogins(context.Context) []kafkabus.Attempt { return b.attempts }

func (attemptedBus) HasFailedWithin(time.Duration) bool { return false }

// TestRankOfBrokers: a handover prefers a node that reaches all running brokers, and then one that reaches some.
func TestRankOfBrokers(t *testing.T) {
	t.Parallel()
	silent := &kafkabus.Trouble{Kind: kafkabus.TroubleBroker}
	for want, attempts := range map[rank][]kafkabus.Attempt{
		rankFit:      {{Live: true}, {Trouble: silent}},
		rankImpaired: {{Live: true}, {Live: true, Trouble: silent}},
		rankUnfit:    {{Trouble: silent}, {Trouble: silent}},
	} {
		n, got := &Node{bus: attemptedBus{attempts: attempts}, busWatch: new(busWatch)}, rankFit
		n.busWatch.last.Store(new(kafkabus.Troubles))
		n.probeKafka(t.Context(), func(step string, f finding.Finding) {
			if f.Verdict == finding.Failed {
				got = max(got, rankFailure(step))
			}
		})
		if got != want {
			t.Errorf("rank %d, want %d", got, want)
		}
	}
	if r := rankFailure(stepBrokers); r <= rankFailure("files") || r >= rankFailure(stepClients) {
		t.Errorf("rank %d is not between those of the steps files and clients", r)
	}
}
