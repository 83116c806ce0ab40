//go:build integration && linux

package alerts_test

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// tinyStore is an S3 store that stops responding to everybody when the hang begins.
type tinyStore struct {
	n       *hungNode
	mu      sync.Mutex
	objects map[string][]byte
}

func (s *tinyStore) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	if s.n.block(r.Context()) != nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	key, q := strings.TrimPrefix(r.URL.Path, "/bucket/"), r.URL.Query()
	switch stored, found := s.objects[key]; {
	case q.Has("location"):
		_, _ = fmt.Fprint(w, "<LocationConstraint/>")
	case q.Has("versioning"):
		_, _ = fmt.Fprint(w, "<VersioningConfiguration/>")
	case key == "":
		_, _ = fmt.Fprint(w, "<ListBucketResult>")
		for _, k := range slices.Sorted(maps.Keys(s.objects)) {
			if strings.HasPrefix(k, q.Get("prefix")) && k > q.Get("start-after") {
				_, _ = fmt.Fprintf(w, "<Contents><Key>%s</Key><Size>%d</Size></Contents>", k, len(s.objects[k]))
			}
		}
		_, _ = fmt.Fprint(w, "</ListBucketResult>")
	case r.Method == http.MethodPut:
		s.objects[key] = body
	case r.Method == http.MethodDelete:
		delete(s.objects, key)
		w.WriteHeader(http.StatusNoContent)
	case !found:
		w.WriteHeader(http.StatusNotFound)
		_, _ = fmt.Fprint(w, "<Error><Code>NoSuchKey</Code></Error>")
	default:
		http.ServeContent(w, r, "", time.Now(), bytes.NewReader(stored))
	}
}

// The backup store hangs for all three nodes. The leader's check is the first to meet the hang.
func TestSharedBackupHangMovesNoLeader(t *testing.T) {
	t.Parallel()
	n := startHungNode(t, func(n *hungNode) {
		server := httptest.NewServer(&tinyStore{n: n, objects: map[string][]byte{}})
		t.Cleanup(server.Close)
		file := filepath.Join(t.TempDir(), "s3.yaml")
		check(os.WriteFile(file, []byte("access_key: test\nsecret_key: synthetic\nendpoint: "+server.URL), 0o600))
		for _, m := range n.w.machines[:3] {
			m.useRealDisk()
			m.cfg.Backup.Target, m.cfg.Backup.S3File = "s3://bucket/r", file
		}
	})
	time.Sleep(8 * time.Second)
	t.Log(n.printStatus()) // All nodes check now, and next in a minute.
	time.Sleep(4 * time.Second)
	first := n.w.findNode(true)
	n.begin()
	began := time.Now()
	first.askAdmin(http.MethodGet, "/admin/v1/status?core=ask", "") // stands for the leader's periodic check
	for ; time.Since(began) < 40*time.Second; time.Sleep(time.Second) {
		if lead, _ := n.node.Log().Leadership(); lead.LeaderID != "" && lead.LeaderID != first.cfg.NodeID {
			t.Fatalf("%s leads after %s, although the same store hangs for it", lead.LeaderID, time.Since(began))
		}
	}
}
