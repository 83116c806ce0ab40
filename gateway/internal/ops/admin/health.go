package admin

// This file collects the status and the support bundle from all nodes. It uses the protocol between the nodes, so it
// needs no leader and no session on the others.

import (
	"archive/zip"
	"bytes"
	"compress/gzip"
	"context"
	"crypto/subtle"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"gongji/consensus"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
)

const (
	statusPath = "/admin/v1/status"
	bundlePath = "/admin/v1/bundle"

	// Questions to another node. The name of a part follows askBundle, and the response is compressed.
	askStatus = `{"ask":"status"}`
	askBundle = "bundle "

	askWithin      = probeTimeout + 2*time.Second // the other node probes the core system
	bundleWithin   = 45 * time.Second             // less than a command waits
	partMax        = 4 << 20                      // bytes of a part
	packedPartMax  = consensus.AskMax / 2         // five parts of 15 nodes stay below 40 MiB
	truncationNote = "\n(truncated)\n"
)

// The parts of a node's support bundle.
const (
	partStatus   = "status.json"
	PartSettings = "settings.yaml"
	PartLog      = "log.jsonl"
	partMetrics  = "metrics.txt"
	PartStacks   = "stacks.txt"
)

// isLocalObserver reports whether a request reads the status or the bundle with this node's observer token.
func (s *Server) isLocalObserver(q *http.Request) bool {
	return s.ObserverToken != "" && q.Method == http.MethodGet && (q.URL.Path == statusPath || q.URL.Path == bundlePath) &&
		subtle.ConstantTimeCompare([]byte(q.Header.Get("Authorization")), []byte("Bearer "+s.ObserverToken)) == 1
}

// AnswerNode responds to another node. It returns false for questions that are not of this file.
func (s *Server) AnswerNode(ctx context.Context, question []byte) ([]byte, bool) {
	if name, ok := strings.CutPrefix(string(question), askBundle); ok {
		return s.packPart(ctx, name), true
	}
	if string(question) != askStatus {
		return nil, false
	}
	status, err := s.describeStatus(ctx, true)
	data, failed := json.Marshal(status)
	if err != nil || failed != nil {
		return nil, true
	}
	return data, true
}

func (s *Server) listOthers() []admin.Member {
	return slices.DeleteFunc(s.Members.ListMembers(), func(m admin.Member) bool { return m.ID == s.Config.NodeID })
}

func (s *Server) collectHealth(ctx context.Context) *admin.Health {
	ctx, cancel := context.WithTimeout(ctx, askWithin)
	defer cancel()
	others := s.listOthers()
	answers, failures := make([][]byte, len(others)), make([]error, len(others))
	var asking sync.WaitGroup
	for i, m := range others {
		asking.Go(func() { answers[i], failures[i] = s.AskNode(ctx, m.Peer, []byte(askStatus)) })
	}
	o := s.Overview.DescribeRegion(ctx)
	asking.Wait()
	out := &admin.Health{Kafka: o.Kafka, Troubles: o.Troubles, Ends: o.Ends}
	for i, m := range others {
		var status admin.Status
		if failures[i] == nil && json.Unmarshal(answers[i], &status) == nil && status.Log.ID == m.ID {
			out.Others = append(out.Others, status)
		}
	}
	return out
}

// secretInURL matches the login and the query of an address.
var secretInURL = regexp.MustCompile(`(://)(?:[^\s/"]*@)?([^\s?"]*)(?:\?[^\s"]*)?`)

// packPart returns a part of this node's bundle, compressed.
func (s *Server) packPart(ctx context.Context, name string) []byte {
	var text []byte
	var err error
	switch name {
	case partStatus:
		text, err = s.encodeBundleStatus(ctx)
	case partMetrics:
		text, err = s.readMetrics(ctx)
	default:
		text, err = s.BundlePart(name)
	}
	if err != nil {
		text = []byte(err.Error() + "\n")
	}
	text = secretInURL.ReplaceAll(text, []byte("$1$2"))
	for size := partMax; ; size /= 2 {
		if len(text) > size {
			text = append(text[:size], truncationNote...)
		}
		var packed bytes.Buffer
		w := gzip.NewWriter(&packed)
		_, _ = w.Write(text) // a buffer does not fail
		if _ = w.Close(); packed.Len() <= packedPartMax {
			return packed.Bytes()
		}
	}
}

// encodeBundleStatus omits the details of the findings, which may name operators.
func (s *Server) encodeBundleStatus(ctx context.Context) ([]byte, error) {
	status, err := s.describeStatus(ctx, true)
	if err != nil {
		return nil, err
	}
	for i := range status.Findings {
		status.Findings[i].Seen = ""
	}
	return json.MarshalIndent(status, "", "  ")
}

// pageBuffer keeps the body of a response.
type pageBuffer struct{ bytes.Buffer }

// Header returns headers that nobody reads.
func (*pageBuffer) Header() http.Header { return http.Header{} }

// WriteHeader ignores the status, because the body of an error explains it.
func (*pageBuffer) WriteHeader(int) {}

func (s *Server) readMetrics(ctx context.Context) ([]byte, error) {
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, "/metrics", http.NoBody)
	if err != nil {
		return nil, err
	}
	var page pageBuffer
	s.API.ServeHTTP(&page, q)
	return page.Bytes(), nil
}

// bundleFile is one compressed part.
type bundleFile struct {
	name   string
	packed []byte
}

// collectParts returns a node's parts. A node that stops responding is not asked again.
func (s *Server) collectParts(ctx context.Context, m admin.Member) ([]bundleFile, error) {
	var files []bundleFile
	for _, name := range []string{PartStacks, PartLog, PartSettings, partMetrics, partStatus} {
		var packed []byte
		var err error
		if m.ID == s.Config.NodeID {
			packed = s.packPart(ctx, name)
		} else if packed, err = s.AskNode(ctx, m.Peer, []byte(askBundle+name)); err != nil {
			return files, err
		}
		files = append(files, bundleFile{m.ID + "/" + name, packed})
	}
	return files, nil
}

func (s *Server) sendBundle(w http.ResponseWriter, q *http.Request) (any, error) {
	select {
	case s.bundles <- struct{}{}:
		defer func() { <-s.bundles }()
	default:
		return nil, refuseWith(code.RateLimited, "This node is collecting another bundle. Retry in a minute.",
			"本节点正在收集另一个诊断包，请一分钟后重试。")
	}
	ctx, cancel := context.WithTimeout(q.Context(), bundleWithin)
	defer cancel()
	nodes := append(s.listOthers(), admin.Member{ID: s.Config.NodeID})
	files, failures := make([][]bundleFile, len(nodes)), make([]error, len(nodes))
	var asking sync.WaitGroup
	for i, m := range nodes {
		asking.Go(func() { files[i], failures[i] = s.collectParts(ctx, m) })
	}
	asking.Wait()
	// A client that stops reading must not block the next bundle. Without a connection, nobody can do that.
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(bundleWithin))
	w.Header().Set("Content-Type", "application/zip")
	out := zip.NewWriter(w)
	for i, m := range nodes {
		if err := errors.Join(failures[i], s.addToBundle(out, files[i])); err != nil {
			_ = s.addFile(out, m.ID+"/"+admin.BundleMissing, fmt.Appendf(nil,
				"The node is unavailable. / 该节点不可用。\n%v\n", err))
		}
	}
	_ = out.Close() // after any error of the connection, the client cannot read the file
	return ownAnswer{}, nil
}

func (s *Server) addToBundle(out *zip.Writer, files []bundleFile) error {
	for _, f := range files {
		in, err := gzip.NewReader(bytes.NewReader(f.packed))
		if err != nil {
			return err
		}
		text, err := io.ReadAll(io.LimitReader(in, int64(partMax+len(truncationNote))))
		if err = errors.Join(err, s.addFile(out, f.name, text)); err != nil {
			return err
		}
	}
	return nil
}

func (s *Server) addFile(out *zip.Writer, name string, text []byte) error {
	w, err := out.CreateHeader(&zip.FileHeader{Name: name, Method: zip.Deflate, Modified: s.Now()})
	if err == nil {
		_, err = w.Write(text)
	}
	return err
}
