package check

// This file reads audits and digests from the operators' API of the nodes.

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

	"gongji/gateway/client"
	"gongji/testnet/poll"
)

// Limits for the answers of nodes.
const (
	lineMax     = 1 << 20          // bytes of one line of an audit
	digestMax   = 4 << 20          // bytes of an answer with digests
	digestWait  = 5 * time.Second  // for one node's digests
	auditWait   = 10 * time.Minute // for the next line of an audit
	firstByteIn = 30 * time.Second // for the first byte; then the next node is asked
)

// HTTP is the Source that reads from the operators' API of the nodes.
type HTTP struct {
	client *http.Client
	admin  map[string]string   // base address by node
	nodes  map[string][]string // by region
}

var _ Source = (*HTTP)(nil)

// NewHTTP makes a Source. admin has the base address of each node's operators' API.
func NewHTTP(regions []Region, admin map[string]string) *HTTP {
	h := &HTTP{
		client: &http.Client{Transport: &http.Transport{ResponseHeaderTimeout: firstByteIn}},
		admin:  admin, nodes: map[string][]string{},
	}
	for _, r := range regions {
		h.nodes[r.Code] = r.Nodes
	}
	return h
}

// Close closes idle connections.
func (h *HTTP) Close() { h.client.CloseIdleConnections() }

// Audit reads the audit from the first node that answers. Any node will do: each answers with the newest state.
func (h *HTTP) Audit(ctx context.Context, region string, visit func(line client.AuditLine) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stalled := time.AfterFunc(auditWait, cancel)
	defer stalled.Stop()
	next := func(line client.AuditLine) error {
		stalled.Reset(auditWait)
		return visit(line)
	}
	var failed error
	for _, node := range h.nodes[region] {
		body, err := poll.Get(ctx, h.client, h.admin[node]+"/admin/v1/audit")
		if err != nil {
			failed = errors.Join(failed, err)
			continue
		}
		// Lines have been visited from here on, so another node cannot begin again.
		return errors.Join(readLines(body, next), body.Close())
	}
	return failed
}

// readLines reads one JSON document from each line, of at most lineMax bytes.
func readLines(r io.Reader, visit func(line client.AuditLine) error) error {
	s := bufio.NewScanner(r)
	s.Buffer(make([]byte, 64<<10), lineMax)
	for s.Scan() {
		var line client.AuditLine
		if err := json.Unmarshal(s.Bytes(), &line); err != nil {
			return fmt.Errorf("check: parse a line of the audit: %w", err)
		}
		if err := visit(line); err != nil {
			return err
		}
	}
	if err := s.Err(); err != nil {
		return fmt.Errorf("check: reading the audit: %w", err)
	}
	return nil
}

// Digests reads the digests that a node remembers.
func (h *HTTP) Digests(ctx context.Context, node string) (map[uint64]string, error) {
	ctx, cancel := context.WithTimeout(ctx, digestWait)
	defer cancel()
	body, err := poll.Get(ctx, h.client, h.admin[node]+"/admin/v1/digest")
	if err != nil {
		return nil, err
	}
	digests, err := readDigests(body)
	return digests, errors.Join(err, body.Close())
}

func readDigests(r io.Reader) (map[uint64]string, error) {
	var answer struct {
		Digests map[string]string `json:"digests"`
	}
	if err := json.NewDecoder(io.LimitReader(r, digestMax)).Decode(&answer); err != nil {
		return nil, fmt.Errorf("check: digests: %w", err)
	}
	out := make(map[uint64]string, len(answer.Digests))
	for text, digest := range answer.Digests {
		index, err := strconv.ParseUint(text, 10, 64)
		if err != nil {
			return nil, fmt.Errorf("check: digests: %w", err)
		}
		out[index] = digest
	}
	return out, nil
}
