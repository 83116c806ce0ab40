package node

import (
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/crypto"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/gateway/config"
	"gongji/gateway/internal/serving/notice"
)

// watchingNode has only the watch of its files, on a clock that a test advances.
type watchingNode struct {
	*Node

	t   *testing.T
	now time.Time
}

func newWatchingNode(t *testing.T) *watchingNode {
	t.Helper()
	w := &watchingNode{t: t, Node: &Node{cfg: config.Default(), registry: prometheus.NewRegistry()}, now: time.Now()}
	w.deps = Deps{Clock: func() time.Time { return w.now }}.withDefaults(w.cfg)
	w.watchFiles()
	t.Cleanup(func() { _ = w.close() })
	return w
}

func (w *watchingNode) require(errs ...error) {
	w.t.Helper()
	if err := errors.Join(errs...); err != nil {
		w.t.Fatal(err)
	}
}

func (w *watchingNode) wantWarnings(want int) {
	w.t.Helper()
	w.now = w.now.Add(time.Minute)
	w.files.Check()
	if got := w.files.ListWarnings(); len(got) != want {
		w.t.Errorf("the warnings are %q, want %d", got, want)
	}
}

// TestChangedKEK: the previous key stays in use until the ring is rewrapped, and no restart is needed then.
func TestChangedKEK(t *testing.T) {
	t.Parallel()
	n, dir := newWatchingNode(t), t.TempDir()
	k := config.Keys{Dir: filepath.Join(dir, "keys"), KEKFile: filepath.Join(dir, "kek")}
	n.cfg.Keys, n.cfg.Crypto.VariableTime = k, true
	generate := func() error {
		_, err := n.keys.Generate(crypto.UseData)
		return err
	}
	old, err := keyfile.CreateKEK(k.KEKFile)
	n.require(err, n.openKeys(emm.New()))
	n.require(generate(), os.Remove(k.KEKFile))
	next, err := keyfile.CreateKEK(k.KEKFile)
	n.wantWarnings(1)
	n.require(err, generate(), keyfile.Rewrap(k.Dir, old, next, emm.New()))
	n.wantWarnings(0)
	n.require(generate(), n.keys.Reload())
}

// TestChangedAuthorityAndAccessKey: notices and the backup follow their files, and survive invalid ones.
func TestChangedAuthorityAndAccessKey(t *testing.T) {
	t.Parallel()
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.Contains(r.Header.Get("Authorization"), "Credential=new/") {
			w.WriteHeader(http.StatusForbidden)
		}
		_, _ = io.WriteString(w, "<ListBucketResult></ListBucketResult>")
	}))
	defer server.Close()
	n, dir := newWatchingNode(t), t.TempDir()
	ca, settings := filepath.Join(dir, "ca"), filepath.Join(dir, "s3")
	setKey := func(key string) error {
		return os.WriteFile(settings,
			fmt.Appendf(nil, "{endpoint: %q, access_key: %s, secret_key: s, ca_file: ca}", server.URL, key), 0o600)
	}
	writeCertificate(t, ca, filepath.Join(dir, "key"), 1)
	n.cfg.Backup.Target, n.cfg.Backup.S3File, n.sealer = "s3://backups/bj", settings, &sealer{}
	roots, err := n.watchAuthorities("notices.ca_file", ca)
	n.require(err, setKey("old"), n.openBackupTarget(), setKey("new"))
	notices := &noticeTransport{roots: roots, web: notice.NewTransport(roots.Get(), true)}
	for i, step := range []struct {
		text     []byte
		warnings int
	}{
		{nil, 2},
		{pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0},
		{[]byte("half a file"), 2},
	} {
		n.require(os.WriteFile(ca, step.text, 0o600))
		n.wantWarnings(step.warnings)
		response, failed := notices.RoundTrip(httptest.NewRequestWithContext(t.Context(), http.MethodGet, server.URL, nil))
		if failed == nil {
			n.require(response.Body.Close(), notices.Close())
		}
		if _, err = n.backupTarget.HasBackups(t.Context()); (err == nil) != (i > 0) || (failed == nil) != (i > 0) {
			t.Errorf("step %d: the backup has %v, and the notice %v", i, err, failed)
		}
	}
	if got := n.listServerExpiries(); len(got) != 1 || got[0].Name != "S3 "+server.Listener.Addr().String() ||
		!got[0].At.Equal(server.Certificate().NotAfter) {
		t.Errorf("the servers' certificates are %+v, want that of the store", got)
	}
}
