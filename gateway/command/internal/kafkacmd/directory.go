package kafkacmd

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
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/config"
	"gongji/gateway/internal/cluster/directorywatch"
	"gongji/gateway/internal/cluster/fitness"
	"gongji/gateway/internal/support/finding"
	"gongji/gateway/internal/support/textfile"
	trusted "gongji/gateway/trust"
)

// topicTimeout limits the time for reading the directory topic, which has at most 64 versions. It leaves room for
// one request without a response.
const topicTimeout = requestTimeout + 10*time.Second

// DirectorySearch is the result of FindDirectory.
type DirectorySearch struct {
	InForce  *federation.Directory // what the node uses or would accept; nil if there is none
	Newest   *federation.Directory // the highest version that the roots have signed; nil if there is none
	Rejected error                 // why the node would reject the configured file or a version above InForce
	TopicErr error                 // why the topic could not be read
}

// FindDirectory reads the node's copy of the directory in force, the configured file and the topic. Only versions that
// the configured roots or their successors have signed count. It works whether or not the node is running.
func FindDirectory(ctx context.Context, p *cli.Program, conf config.Config) DirectorySearch {
	roots, err := conf.Directory.TrustedRoots()
	if err != nil {
		return DirectorySearch{Rejected: err}
	}
	var s DirectorySearch
	// The copy is missing before the first start, and every start rewrites it, so an error needs no report.
	inForce, _ := textfile.Read(directorywatch.CopyPath(conf.DataDir), federation.DirectoryMax)
	roots = federation.NewRootHistory(trusted.NewChecker(), roots, inForce).Current()
	history := federation.NewRootHistory(trusted.NewChecker(), roots, inForce)
	var file, topic *federation.Directory
	file, s.Rejected = cli.ParseFile(conf.Directory.File, federation.DirectoryMax,
		func(signed []byte) (*federation.Directory, error) {
			history.Learn(signed)
			return history.Read(signed)
		})
	s.InForce, _ = history.Read(inForce)
	topic, s.TopicErr = readTopic(ctx, conf, history.Current())
	found := slices.DeleteFunc([]*federation.Directory{s.InForce, file, topic},
		func(d *federation.Directory) bool { return d == nil })
	slices.SortStableFunc(found, func(a, b *federation.Directory) int { return cmp.Compare(b.Version(), a.Version()) })
	for _, d := range found {
		if s.Newest = cmp.Or(s.Newest, d); d == s.InForce {
			break
		}
		if err = AcceptDirectory(p, d, s.InForce, conf.Directory.RequireCertificates); err == nil {
			s.InForce = d
			break
		}
		s.Rejected = errors.Join(s.Rejected, cli.Errorf("version %d: %w", d.Version(), err))
	}
	return s
}

func readTopic(ctx context.Context, conf config.Config, roots federation.Roots) (*federation.Directory, error) {
	bus, err := OpenNodeBus(conf)
	if err != nil {
		return nil, err
	}
	defer func() { _ = bus.Close() }() // it was only read
	ctx, cancel := context.WithTimeout(ctx, topicTimeout)
	defer cancel()
	return root.Newest(ctx, bus, trusted.NewChecker(), roots)
}

// AcceptDirectory checks a correctly signed directory as a node does: order, expiry and certificates. present is the
// version in force, or nil.
func AcceptDirectory(p *cli.Program, d, present *federation.Directory, certified bool) error {
	if err := d.Follows(present); err != nil {
		return err
	}
	if d.Expired(p.Now()) {
		return cli.RefuseWith("it expired on %s", "已于 %s 过期", d.Expires().UTC().Format(time.DateOnly))
	}
	var before *federation.DirectoryData
	if present != nil {
		before = new(present.Data())
	}
	problems := trusted.CheckDirectory(emm.New(), d.Data(), before, p.Now())
	if certified {
		problems = append(problems, trusted.Require(d.Data())...)
	}
	return trusted.Refused(problems)
}

// JudgeRoots reports the root keys that a node uses under a directory, which may be nil.
func JudgeRoots(v cli.Voice, conf config.Config, d *federation.Directory) finding.Finding {
	roots, err := conf.Directory.TrustedRoots()
	if err != nil || d == nil || len(d.RootChain()) == 0 {
		return judgeThreshold(v, conf.NodeID, conf.Directory.Threshold, len(conf.Directory.Roots))
	}
	chain := d.RootChain()
	if !chain.IsTrusted(trusted.NewChecker(), roots) {
		return finding.Warn("the root keys were replaced, and this node cannot follow", "根密钥已更换，但本节点无法跟随").
			Show(conf.NodeID).Fix(
			"Copy directory.threshold and directory.roots from the federation authority's roots.yaml, and restart the node.",
			"请按联盟办公室的 roots.yaml 设置 directory.threshold 和 directory.roots，然后重启节点。")
	}
	return judgeThreshold(v, conf.NodeID, chain[len(chain)-1].Threshold, len(chain[len(chain)-1].Keys))
}

func judgeThreshold(v cli.Voice, nodeID string, threshold, roots int) finding.Finding {
	return fitness.JudgeThreshold(threshold).Show(v.Sprintf("%s, %d of %d", nodeID, threshold, roots))
}
