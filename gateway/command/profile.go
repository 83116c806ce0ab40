package command

// This file fills in the connection flags from the environment or from a profile. See docs/reference/commands.md.

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"io/fs"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/alecthomas/kong"
	"go.yaml.in/yaml/v3"

	"gongji/gateway/internal/support/textfile"
)

// Environment variables.
const (
	envAdmin       = "GONGJI_ADMIN"
	envCA          = "GONGJI_CA"
	envTLSCert     = "GONGJI_TLS_CERT"
	envTLSKey      = "GONGJI_TLS_KEY"
	envSession     = "GONGJI_SESSION"
	envProfile     = "GONGJI_PROFILE"
	envProfileFile = "GONGJI_PROFILE_FILE"
)

// profileFileMax limits the profile file, in bytes.
const profileFileMax = 64 << 10

// connection says how to reach one node. All fields but Admin, Name and Signer are paths.
type connection struct {
	Admin   string `yaml:"admin"`
	CA      string `yaml:"ca,omitempty"`
	TLSCert string `yaml:"tls_cert,omitempty"`
	TLSKey  string `yaml:"tls_key,omitempty"`
	Session string `yaml:"session,omitempty"`

	// With a name and a key, a command logs in when it has no session. It prompts for a passphrase that has no file.
	Name              string `yaml:"name,omitempty"`
	Key               string `yaml:"key,omitempty"`
	KeyPassphraseFile string `yaml:"key_passphrase_file,omitempty"`
	PassphraseFile    string `yaml:"passphrase_file,omitempty"`

	// A token signs instead of Key, which then has only a security officer's recovery key.
	Certificate string `yaml:"certificate,omitempty"`
	Signer      string `yaml:"signer,omitempty"`
}

func (c *connection) listPaths() []*string {
	return []*string{
		&c.CA, &c.TLSCert, &c.TLSKey, &c.Session, &c.Key, &c.KeyPassphraseFile, &c.PassphraseFile, &c.Certificate,
	}
}

func (c *connection) factors() loginFactors {
	return loginFactors{c.Name, c.Key, c.KeyPassphraseFile, c.PassphraseFile, c.Certificate, c.Signer}
}

type profileFile struct {
	Default  string                `yaml:"default"`
	Profiles map[string]connection `yaml:"profiles"`
}

// remoteCommand is a command that embeds remote.
type remoteCommand interface {
	connectionFlags() *remote
	// isOffline reports whether this run of the command calls no node.
	isOffline() bool
}

// optionalRemote is a remoteCommand that may also run without a node.
type optionalRemote interface{ isNodeOptional() bool }

func (r *remote) connectionFlags() *remote { return r }

func (*remote) isOffline() bool { return false }

func (p *Program) getenv(name string) string {
	value, _ := p.lookupEnv(name)
	return value
}

func (p *Program) lookupEnv(name string) (string, bool) {
	if p.LookupEnv == nil {
		return "", false
	}
	return p.LookupEnv(name)
}

func isSameNode(a, b string) bool { return strings.TrimSuffix(a, "/") == strings.TrimSuffix(b, "/") }

// fillConnection completes the connection flags of the selected command, if it has any.
func (p *Program) fillConnection(parsed *kong.Context) error {
	selected := parsed.Selected().Target.Addr().Interface()
	command, ok := selected.(remoteCommand)
	if !ok || command.isOffline() {
		return nil
	}
	given := map[string]bool{} // an empty value counts, so that a script's unset variable never selects a profile
	for _, step := range parsed.Path {
		if step.Flag != nil {
			given[step.Flag.Name] = true
		}
	}
	r := command.connectionFlags()
	r.now = p.Now
	profile, err := p.chooseProfile(r, given)
	if err != nil {
		return err
	}
	env := connection{
		Admin: p.getenv(envAdmin), CA: p.getenv(envCA), TLSCert: p.getenv(envTLSCert), TLSKey: p.getenv(envTLSKey),
		Session: p.getenv(envSession),
	}
	if !given["admin"] {
		if r.Admin = cmp.Or(profile.Admin, env.Admin); r.Admin == "" {
			if optional, is := selected.(optionalRemote); is && optional.isNodeOptional() {
				return nil
			}
			return usageErrorf("no node is specified: use --admin URL, %s or a profile (docs/reference/commands.md) / "+
				"未指定节点：请使用 --admin URL、%[1]s 或连接配置", envAdmin)
		}
	}
	if (env.Admin != "" || given["profile"]) && !isSameNode(env.Admin, r.Admin) {
		env = connection{} // these variables may describe another node
	}
	r.fillPaths(given, env, profile)
	r.prepareLogin(p, profile)
	if r.Profile != "" {
		p.warn("profile / 连接配置 %s: %s\n", r.Profile, dropControls(r.Admin))
	}
	if given["session"] || given["admin"] && r.Session == "" {
		return nil // as in the releases that had only flags
	}
	return r.checkSessionFile()
}

// fillPaths sets the flags that were not given.
func (r *remote) fillPaths(given map[string]bool, env, profile connection) {
	if !given["ca"] {
		r.CA = cmp.Or(env.CA, profile.CA)
	}
	if !given["session"] {
		r.Session = cmp.Or(env.Session, profile.Session)
	}
	if !given["tls-cert"] && !given["tls-key"] { // a certificate and its key come from one source
		if env.TLSCert+env.TLSKey != "" {
			profile = env
		}
		r.TLSCert, r.TLSKey = profile.TLSCert, profile.TLSKey
	}
}

// checkSessionFile rejects a session file that other users can access.
func (r remote) checkSessionFile() error {
	path, err := r.tokenFile()
	if err != nil {
		return nil //nolint:nilerr // no session can be read, and login reports the error
	}
	if info, failed := os.Stat(path); failed == nil && info.Mode().Perm()&0o077 != 0 {
		return usageErrorf("other users can access the session file: run chmod 600 %s / 其他用户可访问会话文件：请执行 chmod 600 %[1]s",
			path)
	}
	return nil
}

// chooseProfile returns the profile that the command uses, and sets r.Profile to its name. It returns the zero value if
// no profile applies. A profile is used only together with its own address.
func (p *Program) chooseProfile(r *remote, given map[string]bool) (connection, error) {
	fromEnv := p.getenv(envAdmin)
	switch {
	case given["profile"] && r.Profile == "":
		return connection{}, usageErrorf("--profile is empty: specify a profile / --profile 为空：请指定连接配置")
	case given["profile"]:
		return p.loadProfileFor(r, r.Admin, "--admin")
	case given["admin"]:
		return connection{}, nil
	}
	for _, name := range []string{envAdmin, envProfile} { // a script's unset variable must not select the default region
		if value, set := p.lookupEnv(name); set && value == "" {
			return connection{}, usageErrorf("%s is set but empty: give it a value, or unset it / "+
				"%[1]s 已设置但为空：请赋值或取消该变量", name)
		}
	}
	if r.Profile = p.getenv(envProfile); r.Profile == "" && fromEnv != "" {
		return connection{}, nil
	}
	return p.loadProfileFor(r, fromEnv, envAdmin)
}

// loadProfileFor loads the profile r.Profile, or the default one. address, which comes from source, must be empty or
// the profile's own.
func (p *Program) loadProfileFor(r *remote, address, source string) (connection, error) {
	path := p.profilePath()
	if r.Profile == "" && p.getenv(envProfileFile) == "" && isMissing(path) {
		return connection{}, nil
	}
	file, err := readProfiles(path)
	if err != nil {
		return connection{}, err
	}
	if r.Profile = cmp.Or(r.Profile, file.Default); r.Profile == "" {
		return connection{}, nil
	}
	c, ok := file.Profiles[r.Profile]
	if !ok {
		return c, usageErrorf("%s has no profile %q: choose one of [%s] / %[1]s 中没有连接配置 %[2]q：请从 [%[3]s] 中选择",
			path, r.Profile, strings.Join(slices.Sorted(maps.Keys(file.Profiles)), ", "))
	}
	if address != "" && !isSameNode(address, c.Admin) {
		return c, usageErrorf("profile %q is for %s, but %s is %s: use only one of them / "+
			"连接配置 %[1]q 指向 %[2]s，而 %[3]s 为 %[4]s：请只使用其一", r.Profile, c.Admin, source, address)
	}
	for _, field := range c.listPaths() {
		if rest, inHome := strings.CutPrefix(*field, "~/"); inHome {
			*field = filepath.Join(p.getenv("HOME"), rest)
		} else if *field != "" && !filepath.IsAbs(*field) {
			*field = filepath.Join(filepath.Dir(path), *field)
		}
	}
	// Staff may enroll before the region has a CA.
	own := cmp.Or(c.Key, c.Certificate)
	if beside := filepath.Join(filepath.Dir(own), nodesCA+".crt"); c.CA == "" && own != "" && !isMissing(beside) {
		c.CA = beside
	}
	return c, nil
}

// profilePath returns an empty path if the environment names no folder for the user's configuration.
func (p *Program) profilePath() string {
	dir := p.getenv("XDG_CONFIG_HOME")
	switch {
	case p.getenv(envProfileFile) != "":
		return p.getenv(envProfileFile)
	case filepath.IsAbs(dir):
	case p.getenv("HOME") != "":
		dir = filepath.Join(p.getenv("HOME"), ".config")
	default:
		return ""
	}
	return filepath.Join(dir, "gongji", "profiles.yaml")
}

// unknownProfileKey matches the YAML decoder's message, which names a Go type.
var unknownProfileKey = regexp.MustCompile(`field (.*) not found in type \S+`)

func readProfiles(path string) (profileFile, error) {
	var file profileFile
	text, err := readProfileText(path)
	if err != nil {
		return file, err
	}
	d := yaml.NewDecoder(bytes.NewReader(text))
	d.KnownFields(true)
	if err = d.Decode(&file); err == nil && !errors.Is(d.Decode(new(yaml.Node)), io.EOF) {
		err = errorf("the file has more than one YAML document")
	}
	if err != nil && !errors.Is(err, io.EOF) {
		problem := strings.TrimPrefix(err.Error(), "yaml: unmarshal errors:\n  ")
		problem = unknownProfileKey.ReplaceAllString(problem, "unknown key / 未知配置项: $1")
		return file, usageErrorf("invalid profile file / 连接配置文件有误: %s: %s\nThe allowed keys are / 可用的键: "+
			"default, profiles (admin, ca, tls_cert, tls_key, session, name, key, key_passphrase_file, passphrase_file, "+
			"certificate, signer)", path, problem)
	}
	for _, name := range slices.Sorted(maps.Keys(file.Profiles)) {
		if err = checkProfile(path, name, file.Profiles[name]); err != nil {
			return file, err
		}
	}
	return file, nil
}

func checkProfile(path, name string, c connection) error {
	u, err := url.Parse(c.Admin)
	if !plainName.MatchString(name) || err != nil || u.Host == "" || u.Scheme != "https" && u.Scheme != "http" {
		return usageErrorf("%s: profile %q needs a name of ASCII letters, digits, dots and dashes, and an admin "+
			"URL such as https://HOST:18001 / 名称只能含英文字母、数字、点和连字符，admin 须为 https://主机:18001 形式的地址", path, name)
	}
	return nil
}

// readProfileText rejects a file that other users can modify, because they could redirect the operator's session.
func readProfileText(path string) ([]byte, error) {
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, usageErrorf("the profile file %q does not exist: create it (docs/reference/commands.md), or set %s / "+
			"连接配置文件不存在：请创建该文件，或设置 %[2]s", path, envProfileFile)
	case err == nil && info.Mode().Perm()&0o022 != 0:
		return nil, usageErrorf("other users can modify the profile file: run chmod 600 %s / "+
			"其他用户可修改连接配置文件：请执行 chmod 600 %[1]s", path)
	}
	text, err := textfile.Read(path, profileFileMax)
	switch {
	case errors.Is(err, textfile.ErrTooLarge):
		return nil, usageErrorf("the profile file %s is larger than %d KiB: remove unused profiles / "+
			"连接配置文件超过 %[2]d KiB：请删除不用的配置", path, profileFileMax>>10)
	case err != nil:
		return nil, usageErrorf("failed to read the profile file / 无法读取连接配置文件: %w", err)
	}
	return text, nil
}

// nodeFlag returns the flag that makes a suggested command call the same node.
func (r remote) nodeFlag() string {
	if r.Profile != "" {
		return "--profile " + r.Profile
	}
	return "--admin " + r.Admin
}
