package backup_test

// This file tests the behavior in which S3 stores differ. It runs in real time, because it uses a socket.

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/cluster/backup"
)

// pageKeys is the number of keys in one list response. Real stores have 1,000.
const pageKeys = 2

// vendorStore is an S3 store in memory.
type vendorStore struct {
	mu      sync.Mutex
	objects map[string][]byte
	hidden  map[string][]byte // earlier versions

	listing      string // "ignores 2", "rejects 2" or "ignores the token"; empty for a correct ListObjectsV2
	rejects      string // the error code of every response
	unlisted     string // a list with this prefix is denied
	versioned    bool   // a DELETE only hides the object
	basicRights  bool   // the key may only list, get, put and delete objects
	cold         string // keys with this prefix are in an archive storage class
	cuts         int    // this many downloads of tables break off
	ignoresRange bool
	locked       bool // a DELETE is denied
	pages        int  // of all lists so far
}

func (v *vendorStore) change(do func()) {
	v.mu.Lock()
	defer v.mu.Unlock()
	do()
}

func respondError(w http.ResponseWriter, status int, code string) {
	w.WriteHeader(status)
	_, _ = fmt.Fprintf(w, "<Error><Code>%[1]s</Code><Message>%[1]s</Message></Error>", code)
}

func (v *vendorStore) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	v.mu.Lock()
	defer v.mu.Unlock()
	key, q := strings.TrimPrefix(r.URL.Path, "/bucket/"), r.URL.Query()
	switch {
	case v.rejects != "":
		respondError(w, http.StatusForbidden, v.rejects)
	case v.basicRights && (q.Has("versioning") || q.Has("versions")),
		v.locked && r.Method == http.MethodDelete,
		v.unlisted != "" && strings.HasPrefix(q.Get("prefix"), v.unlisted):
		respondError(w, http.StatusForbidden, "AccessDenied")
	case q.Has("versioning") && v.versioned:
		_, _ = fmt.Fprint(w, "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
	case q.Has("versioning"):
		_, _ = fmt.Fprint(w, "<VersioningConfiguration/>")
	case q.Has("versions"):
		v.listVersions(w, q.Get("prefix"))
	case q.Has("list-type") && v.listing == "rejects 2":
		respondError(w, http.StatusNotImplemented, "NotImplemented")
	case key == "":
		v.list(w, r)
	case r.Method == http.MethodPut:
		v.objects[key], _ = io.ReadAll(r.Body)
	case r.Method == http.MethodDelete:
		if v.versioned {
			v.hidden[key] = v.objects[key]
		}
		delete(v.objects, key)
		w.WriteHeader(http.StatusNoContent)
	default:
		v.get(w, r, key)
	}
}

func (v *vendorStore) get(w http.ResponseWriter, r *http.Request, key string) {
	if v.versioned {
		w.Header().Set("X-Amz-Version-Id", "1")
	}
	if v.ignoresRange {
		r.Header.Del("Range")
	}
	switch body, found := v.objects[key]; {
	case !found:
		respondError(w, http.StatusNotFound, "NoSuchKey")
	case v.cold != "" && strings.HasPrefix(key, v.cold):
		respondError(w, http.StatusForbidden, "InvalidObjectState")
	case v.cuts > 0 && strings.HasPrefix(key, "r/tables/"):
		v.cuts--
		w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
		w.Header().Set("Content-Length", strconv.Itoa(len(body)))
		_, _ = w.Write(body[:len(body)/2])
	default:
		http.ServeContent(w, r, "", time.Now(), strings.NewReader(string(body)))
	}
}

func (v *vendorStore) list(w io.Writer, r *http.Request) {
	v.pages++
	q := r.URL.Query()
	after, next := q.Get("marker"), "NextMarker"
	if q.Has("list-type") && v.listing != "ignores 2" {
		if after, next = q.Get("start-after"), "NextContinuationToken"; v.listing != "ignores the token" {
			after = max(after, q.Get("continuation-token"))
		}
	}
	keys := slices.DeleteFunc(slices.Sorted(maps.Keys(v.objects)), func(key string) bool {
		return key <= after || !strings.HasPrefix(key, q.Get("prefix"))
	})
	_, _ = fmt.Fprintf(w, "<ListBucketResult><IsTruncated>%t</IsTruncated>", len(keys) > pageKeys)
	if len(keys) > pageKeys {
		keys = keys[:pageKeys]
		_, _ = fmt.Fprintf(w, "<%s>%s</%[1]s>", next, keys[pageKeys-1])
	}
	for _, key := range keys {
		_, _ = fmt.Fprintf(w, "<Contents><Key>%s</Key><Size>%d</Size></Contents>", key, len(v.objects[key]))
	}
	_, _ = fmt.Fprint(w, "</ListBucketResult>")
}

// listVersions lists the markers first, as some stores do. A hidden key without content has only its marker left.
func (v *vendorStore) listVersions(w io.Writer, prefix string) {
	all := maps.Clone(v.objects)
	maps.Copy(all, v.hidden)
	var markers, versions strings.Builder
	for _, key := range slices.Sorted(maps.Keys(all)) {
		if _, ok := v.hidden[key]; ok && strings.HasPrefix(key, prefix) {
			fmt.Fprintf(&markers, "<DeleteMarker><Key>%s</Key></DeleteMarker>", key)
		}
		if all[key] != nil && strings.HasPrefix(key, prefix) {
			fmt.Fprintf(&versions, "<Version><Key>%s</Key></Version>", key)
		}
	}
	_, _ = fmt.Fprintf(w, "<ListVersionsResult>%s%s</ListVersionsResult>", &markers, &versions)
}

func newVendorSite(t *testing.T, v *vendorStore) *site {
	t.Helper()
	t.Parallel()
	v.objects, v.hidden = map[string][]byte{}, map[string][]byte{}
	server, file := httptest.NewServer(v), filepath.Join(t.TempDir(), "s3.yaml")
	t.Cleanup(server.Close)
	must(t, os.WriteFile(file, []byte("access_key: test\nsecret_key: synthetic\nendpoint: "+server.URL), 0o600))
	return newSite(t, "s3://bucket/r", file)
}

// await polls the leader's status in real time.
func (n *fakeNode) await(what string, done func(*admin.ContinuousBackup) bool) {
	n.site.t.Helper()
	for limit := time.After(2 * time.Minute); ; {
		status := n.shipper.Status()
		if status != nil && done(status) {
			return
		}
		select {
		case <-limit:
			n.site.t.Fatalf("waiting for %s: %+v", what, status)
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// ship stores one segment for each entry, in real time.
func (n *fakeNode) ship(entries uint64) *fakeNode {
	n.site.t.Helper()
	for i := range entries + 1 {
		n.change(func() { n.state.Index += min(i, 1) })
		n.await("the last entry", func(s *admin.ContinuousBackup) bool { return s.Index == n.readState().Index })
	}
	return n
}

// TestPagedLists: a restore needs every page of the log, whichever listing the store has.
func TestPagedLists(t *testing.T) {
	t.Parallel()
	for _, listing := range []string{"correct", "ignores 2", "rejects 2", "ignores the token"} {
		t.Run(listing, func(t *testing.T) {
			s := newVendorSite(t, &vendorStore{listing: listing})
			s.newNode("a", 10, generation(0)).launch().ship(pageKeys + 1).stop()
			s.wantRestore("a 13")
		})
	}
}

// TestKeptTestFilesAreNotListed: a store that forbids deletion keeps the file of each health check.
func TestKeptTestFilesAreNotListed(t *testing.T) {
	v := &vendorStore{locked: true}
	s := newVendorSite(t, v)
	var pages []int
	for range 4 * pageKeys {
		v.change(func() { v.pages = 0 })
		_, err := s.Probe(t.Context(), string(region), true)
		must(t, err)
		v.change(func() { pages = append(pages, v.pages) })
	}
	if len(v.objects) != len(pages) || slices.Max(pages) != pages[0] {
		t.Errorf("with up to %d kept files, the lists had %v pages", len(v.objects), pages)
	}
}

// TestErrorNamesVirtualHost: Alibaba's OSS and Tencent's COS reject a bucket in the path with these messages.
func TestErrorNamesVirtualHost(t *testing.T) {
	v := &vendorStore{}
	s := newVendorSite(t, v)
	for message, want := range map[string]bool{
		"Please use virtual hosted style to access.":         true,
		"must be addressed using COS virtual-styled domain.": true,
		"AccessDenied": false,
	} {
		v.change(func() { v.rejects = message })
		if _, err := s.List(t.Context()); err == nil || strings.Contains(err.Error(), "set virtual_host: true") != want {
			t.Errorf("%s: %v", message, err)
		}
	}
}

// TestDeletionInVersionedBucket: a store is reported as done only when the data is gone, also in later passes.
func TestDeletionInVersionedBucket(t *testing.T) {
	t.Parallel()
	expired := "archives/payments/" + archive.PaymentsName(1) + ".00"
	for name, x := range map[string]struct {
		versioned, basicRights bool
		problem                string
		files                  []string
		backups                int
	}{
		"plain":                   {backups: 1},
		"plain, basic rights":     {basicRights: true, backups: 1},
		"versioned":               {true, false, "delete those versions", []string{expired}, 2},
		"versioned, basic rights": {true, true, "s3:ListBucketVersions", nil, 1},
	} {
		t.Run(name, func(t *testing.T) {
			v := &vendorStore{versioned: x.versioned, basicRights: x.basicRights}
			s := newVendorSite(t, v)
			if keeps, err := s.Probe(t.Context(), string(region), false); keeps != x.versioned || err != nil {
				t.Errorf("the probe reports versions: %t, %v", keeps, err)
			}
			for index := range uint64(2) { // the second backup replaces the first
				_, err := s.newNode("a", 10+index, generation(0)).take(true)
				must(t, err)
			}
			v.change(func() { v.objects["r/"+expired] = []byte("payments") })
			o := s.signOrder()
			for range 2 {
				r := s.ApplyDeletion(t.Context(), generation(0), o, time.Now().Add(time.Hour))
				if r.IsDone() == x.versioned || !strings.Contains(r.Problem, x.problem) || r.Left != len(x.files) ||
					!slices.Equal(r.Files, x.files) || r.Backups != x.backups {
					t.Errorf("%+v", r)
				}
			}
			v.change(func() { v.hidden["r/"+expired], v.basicRights = nil, false })
			if r := s.ApplyDeletion(t.Context(), generation(0), o, time.Now()); !r.IsDone() {
				t.Errorf("after the versions have expired: %+v", r)
			}
		})
	}
}

// TestManifestInColdStorage: an old one stops neither a restore nor a new backup, but a restore does not skip
// the newest.
func TestManifestInColdStorage(t *testing.T) {
	v := &vendorStore{}
	s := newVendorSite(t, v)
	old, err := s.newNode("a", 10, generation(0)).take(true)
	must(t, err)
	v.change(func() { v.cold = "r/" + old.Name })
	s.newNode("a", 20, generation(0)).launch().ship(1).stop()
	s.wantRestore("a 21")

	v.change(func() { v.cold = "r/snapshots/" })
	if _, err = s.restore("", 0); !errors.Is(err, backup.ErrCold) {
		t.Errorf("the newest manifest is cold: %v", err)
	}
	m, err := s.newNode("a", 30, generation(0)).take(true)
	if must(t, err); !strings.Contains(strings.Join(m.Warnings, ""), "archive storage class") {
		t.Errorf("the warnings are %q", m.Warnings)
	}
	s.wantRestore("snapshot 30")
}

// TestBrokenDownloads: a file is requested four times at most.
func TestBrokenDownloads(t *testing.T) {
	v := &vendorStore{}
	s := newVendorSite(t, v)
	s.newNode("a", 10, generation(0)).launch().ship(0).stop()
	for _, ignoresRange := range []bool{false, true} {
		v.change(func() { v.cuts, v.ignoresRange = 3, ignoresRange })
		s.wantRestore("snapshot 10")
	}
	v.change(func() { v.cuts = 4 })
	if _, err := s.restore("", 0); !errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, backup.ErrDamaged) {
		t.Errorf("four broken downloads: %v", err)
	}
}

// TestUploadsAloneAreNotHealthy: the store accepts every upload, but a restore would fail.
func TestUploadsAloneAreNotHealthy(t *testing.T) {
	t.Parallel()
	for name, spoil := range map[string]func(*vendorStore){
		"cold tables":      func(v *vendorStore) { v.cold = "r/tables/" },
		"cold directories": func(v *vendorStore) { v.cold = "r/directories/" },
		"unlisted log":     func(v *vendorStore) { v.unlisted = "r/log/" },
	} {
		t.Run(name, func(t *testing.T) {
			v := &vendorStore{}
			s := newVendorSite(t, v)
			n := s.newNode("a", 10, generation(0))
			n.shipper.Config.Backup.SnapshotEvery = 24 * time.Hour // a new snapshot would upload the files again
			n.shipper.Config.Backup.KeepAll = true                 // its lists would fail too
			n.launch().ship(1)
			v.change(func() { spoil(v) })
			if _, err := s.restore("", 0); err == nil {
				t.Fatal("the restore works")
			}
			n.await("the problem", func(status *admin.ContinuousBackup) bool {
				s.ahead.Add(int64(10 * time.Second))
				return strings.Contains(status.Problem, "would fail") && status.LagMS > (5*time.Minute).Milliseconds()
			})
			v.change(func() { v.cold, v.unlisted = "", "" })
			n.await("the recovery", func(status *admin.ContinuousBackup) bool {
				s.ahead.Add(int64(time.Second))
				return status.Problem == "" && status.LagMS < (5*time.Minute).Milliseconds()
			})
		})
	}
}

// TestThinningWaitsForARestorableSnapshot: the new snapshot counts only when the leader's check has passed.
func TestThinningWaitsForARestorableSnapshot(t *testing.T) {
	v := &vendorStore{}
	s := newVendorSite(t, v)
	s.newNode("a", 10, generation(0)).launch().ship(1).stop()
	v.change(func() { v.cold = "r/directories/" })
	s.ahead.Store(int64(2 * time.Hour))
	n := s.newNode("a", 11, generation(0))
	var recorded atomic.Bool
	n.shipper.Config.Backup.KeepLast = 1
	n.shipper.Record = func(*backup.Manifest) error { recorded.Store(true); return nil }
	hasBackups := func(want int) bool {
		names, err := s.List(t.Context())
		return err == nil && len(names) == want
	}
	n.launch().await("the second snapshot", func(status *admin.ContinuousBackup) bool {
		return strings.Contains(status.Problem, "would fail") && hasBackups(2)
	})
	if recorded.Load() {
		t.Error("the snapshot was recorded")
	}
	v.change(func() { v.cold = "" })
	n.await("the removal of the first snapshot", func(*admin.ContinuousBackup) bool {
		s.ahead.Add(int64(5 * time.Second))
		return recorded.Load() && hasBackups(1)
	})
}
