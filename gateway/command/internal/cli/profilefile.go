package cli

// This file reads and changes the file that has a user's profiles.

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"regexp"

	"go.yaml.in/yaml/v3"

	"gongji/gateway/internal/support/lists"
	"gongji/gateway/internal/support/textfile"
	"gongji/internal/bilingual"
	"gongji/internal/yamltext"
)

// ProfileFileMax limits the profile file, in bytes.
const ProfileFileMax = 64 << 10

// PlainName is what may be a node's id, the name of its folder, and a host.
var PlainName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,252}$`)

type profileFile struct {
	Default  string                `yaml:"default"`
	Profiles map[string]Connection `yaml:"profiles"`
}

// ProfilePath returns an empty path if the environment names no folder for the user's configuration.
func (p *Program) ProfilePath() string {
	dir := p.Getenv("XDG_CONFIG_HOME")
	switch {
	case p.Getenv(EnvProfileFile) != "":
		return p.Getenv(EnvProfileFile)
	case filepath.IsAbs(dir):
	case p.Getenv("HOME") != "":
		dir = filepath.Join(p.Getenv("HOME"), ".config")
	default:
		return ""
	}
	return filepath.Join(dir, "gongji", "profiles.yaml")
}

// unknownKey matches the YAML decoder's message, which names a Go type.
var unknownKey = regexp.MustCompile(`^(.*?)field (.*) not found in type \S+$`)

// ExplainYAML returns the problems in an error of the YAML decoder, one on each line, and translates an unknown key.
func ExplainYAML(err error) error {
	invalid, ok := errors.AsType[*yaml.TypeError](err)
	if !ok {
		return err
	}
	var problems []error
	for _, line := range invalid.Errors {
		problem := errors.New(line)
		if m := unknownKey.FindStringSubmatch(line); m != nil {
			problem = fmt.Errorf("%s%w", m[1], bilingual.Errorf("unknown key", "未知配置项: %s", m[2]))
		}
		problems = append(problems, problem)
	}
	return bilingual.List(problems, "\n  ")
}

func readProfiles(path string) (profileFile, error) {
	var file profileFile
	text, err := readProfileText(path)
	if err != nil {
		return file, err
	}
	if err = yamltext.Check(text); err != nil {
		return file, UsageErrorf("%s: %w", path, err)
	}
	d := yaml.NewDecoder(bytes.NewReader(text))
	d.KnownFields(true)
	if err = d.Decode(&file); err == nil && !errors.Is(d.Decode(new(yaml.Node)), io.EOF) {
		err = Errorf("the file has more than one YAML document")
	}
	if err != nil && !errors.Is(err, io.EOF) {
		return file, UsageErrorf("invalid profile file / 连接配置文件有误: %s: %s\nThe allowed keys are / 可用的键: "+
			"default, profiles (admin, ca, tls_cert, tls_key, session, name, key, key_passphrase_file, passphrase_file, "+
			"certificate, signer)", path, ExplainYAML(err))
	}
	for _, name := range lists.Keys(file.Profiles) {
		if err = CheckProfile(path, name, file.Profiles[name]); err != nil {
			return file, err
		}
	}
	return file, nil
}

// CheckProfile checks a profile's name and address. The path of its file appears in the error.
func CheckProfile(path, name string, c Connection) error {
	u, err := url.Parse(c.Admin)
	if !PlainName.MatchString(name) || err != nil || u.Host == "" || u.Scheme != "https" && u.Scheme != "http" {
		return UsageErrorf("%s: profile %q needs a name of ASCII letters, digits, dots and dashes, and an admin "+
			"URL such as https://HOST:18001 / 名称只能含英文字母、数字、点和连字符，admin 须为 https://主机:18001 形式的地址", path, name)
	}
	return nil
}

// readProfileText rejects a file that other users can modify, because they could redirect the operator's session.
func readProfileText(path string) ([]byte, error) {
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, UsageErrorf("the profile file %q does not exist: create it (docs/reference/commands.md), or set %s / "+
			"连接配置文件不存在：请创建该文件，或设置 %[2]s", path, EnvProfileFile)
	case err == nil && info.Mode().Perm()&0o022 != 0:
		return nil, UsageErrorf("other users can modify the profile file: run chmod 600 %s / "+
			"其他用户可修改连接配置文件：请执行 chmod 600 %[1]s", path)
	}
	text, err := textfile.Read(path, ProfileFileMax)
	switch {
	case errors.Is(err, textfile.ErrTooLarge):
		return nil, UsageErrorf("the profile file %s is larger than %d KiB: remove unused profiles / "+
			"连接配置文件超过 %[2]d KiB：请删除不用的配置", path, ProfileFileMax>>10)
	case err != nil:
		return nil, UsageErrorf("failed to read the profile file / 无法读取连接配置文件: %w", err)
	}
	return text, nil
}

// ChangeProfile changes or adds one profile. It keeps the others, and the comments between them.
func (p *Program) ChangeProfile(name string, change func(*Connection)) error {
	path, file := p.ProfilePath(), profileFile{}
	if path == "" {
		return UsageErrorf("there is no folder for the profile: set %s / 没有存放连接配置的目录：请设置 %[1]s", EnvProfileFile)
	}
	var document yaml.Node
	if !IsMissing(path) {
		text, err := readProfileText(path)
		if err == nil {
			file, err = readProfiles(path)
		}
		if err = cmp.Or(err, yaml.Unmarshal(text, &document)); err != nil {
			return err
		}
	}
	top := &yaml.Node{Kind: yaml.MappingNode}
	if len(document.Content) > 0 && document.Content[0].Kind == yaml.MappingNode {
		top = document.Content[0]
	}
	c := file.Profiles[name]
	change(&c)
	err := findEntry(findEntry(top, "profiles"), name).Encode(c)
	if len(file.Profiles) == 0 {
		findEntry(top, "default").SetString(name)
	}
	yamltext.Quote(top)
	text, failed := yaml.Marshal(top)
	if err = errors.Join(err, failed, os.MkdirAll(filepath.Dir(path), 0o700)); err != nil {
		return err
	}
	return ReplaceFile(path, text, 0o600)
}

// findEntry returns the value of a key in a mapping, and adds the key if it is missing.
func findEntry(mapping *yaml.Node, key string) *yaml.Node {
	if mapping.Kind != yaml.MappingNode {
		*mapping = yaml.Node{Kind: yaml.MappingNode}
	}
	for i := 0; i+1 < len(mapping.Content); i += 2 {
		if mapping.Content[i].Value == key {
			return mapping.Content[i+1]
		}
	}
	name, value := &yaml.Node{}, &yaml.Node{Kind: yaml.ScalarNode}
	name.SetString(key)
	mapping.Content = append(mapping.Content, name, value)
	return value
}
