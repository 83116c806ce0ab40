package command

// This file finds the directory in force for commands that have only a node's configuration. The configured file is
// not enough: it is the version with which the node first started, and later versions arrive on the topic.

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/federation/root"
	"gongji/gateway/config"
	"gongji/gateway/internal/cluster/directorywatch"
	"gongji/gateway/internal/support/finding"
	"gongji/gateway/internal/support/textfile"
	trusted "gongji/gateway/trust"
)

// topicTimeout limits the time for reading the directory topic, which has at most 64 versions.
const topicTimeout = 10 * time.Second

// directorySearch is the result of findDirectory.
type directorySearch struct {
	inForce  *federation.Directory // what the node uses or would accept; nil if there is none
	newest   *federation.Directory // the highest version that the roots have signed; nil if there is none
	rejected error                 // why the node would reject the configured file or a version above inForce
	topicErr error                 // why the topic could not be read
}

// findDirectory reads the node's copy of the directory in force, the configured file and the topic. Only versions that
// the configured roots or their successors have signed count. It works whether or not the node is running.
func (p *Program) findDirectory(ctx context.Context, conf config.Config) directorySearch {
	roots, err := conf.Directory.TrustedRoots()
	if err != nil {
		return directorySearch{rejected: err}
	}
	var s directorySearch
	// The copy is missing before the first start, and every start rewrites it, so an error needs no report.
	inForce, _ := textfile.Read(directorywatch.CopyPath(conf.DataDir), federation.DirectoryMax)
	roots = federation.NewRootHistory(checker{emm.New()}, roots, inForce).Current()
	history := federation.NewRootHistory(checker{emm.New()}, roots, inForce)
	var file, topic *federation.Directory
	file, s.rejected = parseFile(conf.Directory.File, federation.DirectoryMax,
		func(signed []byte) (*federation.Directory, error) {
			history.Learn(signed)
			return history.Read(signed)
		})
	s.inForce, _ = history.Read(inForce)
	topic, s.topicErr = readTopic(ctx, conf, history.Current())
	found := slices.DeleteFunc([]*federation.Directory{s.inForce, file, topic},
		func(d *federation.Directory) bool { return d == nil })
	slices.SortStableFunc(found, func(a, b *federation.Directory) int { return cmp.Compare(b.Version(), a.Version()) })
	for _, d := range found {
		if s.newest = cmp.Or(s.newest, d); d == s.inForce {
			break
		}
		if err = p.acceptDirectory(d, s.inForce, conf.Directory.RequireCertificates); err == nil {
			s.inForce = d
			break
		}
		s.rejected = errors.Join(s.rejected, errorf("version %d: %w", d.Version(), err))
	}
	return s
}

func readTopic(ctx context.Context, conf config.Config, roots federation.Roots) (*federation.Directory, error) {
	bus, err := openKafka(conf)
	if err != nil {
		return nil, err
	}
	defer func() { _ = bus.Close() }() // it was only read
	ctx, cancel := context.WithTimeout(ctx, topicTimeout)
	defer cancel()
	return root.Newest(ctx, bus, checker{emm.New()}, roots)
}

// acceptDirectory checks a correctly signed directory as a node does: order, expiry and certificates. present is the
// version in force, or nil.
func (p *Program) acceptDirectory(d, present *federation.Directory, certified bool) error {
	if err := d.Follows(present); err != nil {
		return err
	}
	if d.Expired(p.now()) {
		return refuseWith("it expired on %s", "已于 %s 过期", d.Expires().UTC().Format(time.DateOnly))
	}
	var before *federation.DirectoryData
	if present != nil {
		before = new(present.Data())
	}
	problems := trusted.CheckDirectory(emm.New(), d.Data(), before, p.now())
	if certified {
		problems = append(problems, trusted.Require(d.Data())...)
	}
	return trusted.Refused(problems)
}

// judgeRoots reports the root keys that a node uses under a directory, which may be nil.
func (v voice) judgeRoots(conf config.Config, d *federation.Directory) finding.Finding {
	roots, err := conf.Directory.TrustedRoots()
	if err != nil || d == nil || len(d.RootChain()) == 0 {
		return v.judgeThreshold(conf.NodeID, conf.Directory.Threshold, len(conf.Directory.Roots))
	}
	chain := d.RootChain()
	if !chain.IsTrusted(checker{emm.New()}, roots) {
		return finding.Warn("根密钥已更换，但本节点无法跟随", "the root keys were replaced, and this node cannot follow").
			Show(conf.NodeID).Fix("请按联盟办公室的 roots.yaml 设置 directory.threshold 和 directory.roots，然后重启节点。",
			"Copy directory.threshold and directory.roots from the federation authority's roots.yaml, and restart the node.")
	}
	return v.judgeThreshold(conf.NodeID, chain[len(chain)-1].Threshold, len(chain[len(chain)-1].Keys))
}
