package fitness

// This file compares a node's settings with its configuration file, and with the settings of the other nodes.

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"gongji/gateway/config"
	"gongji/gateway/internal/support/finding"
	"gongji/gateway/internal/support/lists"
)

// Settings has the values of a configuration by their full keys, such as backup.keep_last.
type Settings map[string]string

// ListSettings returns all settings.
func ListSettings(c config.Config) Settings {
	var tree map[string]any
	text, _ := c.Encode() // Every configuration can be encoded and read back.
	_ = yaml.Unmarshal(text, &tree)
	all := Settings{}
	all.add("", tree)
	return all
}

func (s Settings) add(prefix string, tree map[string]any) {
	for key, value := range tree {
		if section, ok := value.(map[string]any); ok {
			s.add(prefix+key+".", section)
		} else {
			s[prefix+key] = fmt.Sprint(value)
		}
	}
}

var (
	// sharedKey matches the settings by which a leader decides for the whole region.
	sharedKey = regexp.MustCompile(`^(unsigned|directory\.require_certificates|` +
		`(adapter|audit|backup|evidence|national|notices|operators|payments|retention|sweep|timing)\..*)$`)
	// localKey matches paths and addresses. They may differ, and other checks test where they lead.
	localKey = regexp.MustCompile(`(file|dir|url|target|server_name|connections)$`)
)

// ListShared returns the settings that should be the same on all nodes.
func ListShared(c config.Config) Settings {
	all := ListSettings(c)
	maps.DeleteFunc(all, func(key, _ string) bool { return !sharedKey.MatchString(key) || localKey.MatchString(key) })
	all["backup.target"] = fmt.Sprint(c.Backup.Target != "")
	all["backup.second_target"] = fmt.Sprint(c.Backup.SecondTarget != "")
	return all
}

// Compare finds the settings in which a node does not belong to a majority. It ignores keys that another release
// does not have.
func (s Settings) Compare(others []Settings) finding.Finding {
	var keys []string
	for _, key := range lists.Keys(s) {
		lead := 1
		for _, other := range others {
			if value, known := other[key]; value == s[key] {
				lead++
			} else if known {
				lead--
			}
		}
		if lead <= 0 {
			keys = append(keys, key)
		}
	}
	if len(keys) == 0 {
		return finding.Pass("the nodes' settings agree", "各节点的设置一致")
	}
	if at := slices.IndexFunc(keys, func(key string) bool { return strings.HasSuffix(key, "ca_file") }); at >= 0 {
		return finding.Fail("the node accepts other clients than the other nodes do", "该节点与其他节点接受的客户端不同").
			Show(keys[at]).Fix("Put the same CAs into this file on all nodes.", "请让所有节点的该文件包含相同的 CA。")
	}
	return finding.Warn("settings differ from those of the other nodes", "设置与其他节点不同").Show(strings.Join(keys, " ")).
		Fix("Use the same values on all nodes, and restart the changed ones.", "请在所有节点上使用相同的值，并重启修改过的节点。")
}

// CheckFile reports whether a node would start from its configuration file with these settings again.
func (s Settings) CheckFile(path string) finding.Finding {
	c, err := config.Load(path)
	if err != nil {
		return finding.Fail("the configuration file is invalid, so the node would not start again", "配置文件不可用，节点将无法再次启动").
			Show(err).Fix("Correct it before the next restart, and run gateway check.", "请在下次重启前更正该文件，并执行 gateway check。")
	}
	now := ListSettings(c)
	keys := slices.AppendSeq(slices.Collect(maps.Keys(s)), maps.Keys(now))
	keys = slices.DeleteFunc(lists.Distinct(keys), func(key string) bool { // The upkeep rewrites the peers.
		return now[key] == s[key] || key == "peers"
	})
	if len(keys) == 0 {
		return finding.Pass("valid", "配置有效")
	}
	return finding.Warn("changed settings are not in force yet", "修改后的设置尚未生效").Show(strings.Join(keys, " ")).
		Fix("Run gateway check on that node, and then restart it.", "请在该节点上执行 gateway check，然后重启它。")
}
