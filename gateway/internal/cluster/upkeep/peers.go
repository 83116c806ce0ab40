package upkeep

// This file writes the members of the Raft log into the node's configuration file.

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"gongji/gateway/config"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/textfile"
)

var errLayout = errors.New("the setting peers cannot be replaced without changing the rest of the file")

// listPeers returns the members as a configuration lists them.
func (k *Keeper) listPeers() ([]config.Peer, error) {
	var peers []config.Peer
	for _, m := range k.Members.ListMembers() {
		if m.API == "" {
			return nil, waitFor("node %s has not reported its addresses", "节点 %s 尚未报告其地址", m.ID)
		}
		peers = append(peers, config.Peer{ID: m.ID, Addr: m.Peer, API: m.API, Site: m.Site})
	}
	return peers, nil
}

// correctPeers leaves the file alone during a change, and if this node itself has moved or left. If the file cannot be
// written, the warning about the difference stays.
func (k *Keeper) correctPeers(ctx context.Context, _ bool) error {
	if k.ConfigFile == "" || len(k.Members.ListDisagreements()) == 0 {
		return nil
	}
	change, err := leader.ReadState(ctx, k.Log, k.Ledger, ledger.View.MembersChange)
	if err != nil || change.Number == 0 || change.IsOpen() {
		return err
	}
	self, _ := k.Config.Peer(k.Config.NodeID)
	peers, err := k.listPeers()
	if !slices.ContainsFunc(peers, func(p config.Peer) bool { return p.ID == self.ID && p.Addr == self.Addr }) {
		return err
	}
	if err = writePeers(k.ConfigFile, peers); err != nil {
		return &os.PathError{Op: "update peers in", Path: k.ConfigFile, Err: err}
	}
	k.Members.SetConfigured(peers)
	k.Logger.InfoContext(ctx, "updated peers in the configuration file")
	return nil
}

// writePeers replaces the file only if the new one reads the same, except for its peers.
func writePeers(path string, peers []config.Peer) error {
	path, err := filepath.EvalSymlinks(path)
	if err != nil {
		return err
	}
	want, err := config.Read(path)
	if err != nil || slices.Equal(want.Peers, peers) {
		return err
	}
	want.Peers = peers
	text, err := textfile.Read(path, config.FileMax)
	if err == nil {
		text, err = textfile.DecodeText(text)
	}
	if err == nil {
		text, err = replacePeers(text, peers)
	}
	info, failed := os.Stat(path)
	if err = errors.Join(err, failed); err != nil {
		return err
	}
	next := path + ".new"
	f, err := os.OpenFile(filepath.Clean(next), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(text)
	if err = errors.Join(err, f.Chmod(info.Mode().Perm()), f.Sync(), f.Close()); err == nil {
		err = checkWritten(next, want)
	}
	if err == nil {
		err = os.Rename(next, path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(next))
	}
	return nil
}

func checkWritten(path string, want config.Config) error {
	got, err := config.Read(path)
	a, failedA := got.Encode()
	b, failedB := want.Encode()
	if errors.Join(err, failedA, failedB) != nil || !bytes.Equal(a, b) {
		return errLayout
	}
	return nil
}

// replacePeers changes only the lines of the setting peers. Entries that stay the same keep their comments.
func replacePeers(text []byte, peers []config.Peer) ([]byte, error) {
	var file yaml.Node
	if yaml.Unmarshal(text, &file) != nil || len(file.Content) == 0 {
		return nil, errLayout
	}
	top, lines := file.Content[0].Content, strings.SplitAfter(string(text), "\n")
	for i := 0; i+1 < len(top); i += 2 {
		if top[i].Value != "peers" {
			continue
		}
		first, end := top[i].Line-1, len(lines)
		if i+2 < len(top) {
			end = min(end, top[i+2].Line-1)
		}
		for end > first && isBlankOrComment(lines[end-1]) {
			end--
		}
		block, err := encodePeers(top[i], top[i+1], peers)
		if err != nil || end <= first {
			return nil, errLayout
		}
		if strings.HasSuffix(lines[first], "\r\n") {
			block = strings.ReplaceAll(block, "\n", "\r\n")
		}
		return []byte(strings.Join(slices.Replace(lines, first, end, block), "")), nil
	}
	return nil, errLayout
}

func isBlankOrComment(line string) bool {
	line = strings.TrimSpace(line)
	return line == "" || line[0] == '#'
}

func encodePeers(key, old *yaml.Node, peers []config.Peer) (string, error) {
	list := &yaml.Node{Kind: yaml.SequenceNode}
	for _, p := range peers {
		entry := new(yaml.Node)
		if err := entry.Encode(p); err != nil {
			return "", err
		}
		entry.Style = yaml.FlowStyle
		for _, known := range old.Content {
			var same config.Peer
			if known.Decode(&same) == nil && same == p {
				entry = known
			}
		}
		list.Content = append(list.Content, entry)
	}
	dropFootComments(list)
	name := &yaml.Node{Kind: yaml.ScalarNode, Value: key.Value, LineComment: key.LineComment}
	var out strings.Builder
	e := yaml.NewEncoder(&out)
	e.SetIndent(2)
	err := errors.Join(e.Encode(&yaml.Node{Kind: yaml.MappingNode, Content: []*yaml.Node{name, list}}), e.Close())
	return out.String(), err
}

// dropFootComments avoids a second copy of the comments below the setting, which stay in the file.
func dropFootComments(n *yaml.Node) {
	n.FootComment = ""
	for _, child := range n.Content {
		dropFootComments(child)
	}
}
