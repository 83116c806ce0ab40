package cli

// This file fills in the connection flags from the environment or from a profile. See docs/reference/commands.md.

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"gongji/gateway/internal/support/lists"
)

// Environment variables.
const (
	EnvAdmin       = "GONGJI_ADMIN"
	EnvCA          = "GONGJI_CA"
	EnvTLSCert     = "GONGJI_TLS_CERT"
	EnvTLSKey      = "GONGJI_TLS_KEY"
	EnvSession     = "GONGJI_SESSION"
	EnvProfile     = "GONGJI_PROFILE"
	EnvProfileFile = "GONGJI_PROFILE_FILE"
)

// NodesCA is the file name, without its extension, of the CA that issues the nodes' TLS certificates.
const NodesCA = "ca"

// Connection says how to reach a region. All fields but Admin, Name and Signer are paths.
type Connection struct {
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

// ListPaths returns the fields that are paths.
func (c *Connection) ListPaths() []*string {
	return []*string{
		&c.CA, &c.TLSCert, &c.TLSKey, &c.Session, &c.Key, &c.KeyPassphraseFile, &c.PassphraseFile, &c.Certificate,
	}
}

// Factors returns what the profile's operator logs in with.
func (c *Connection) Factors() LoginFactors {
	return LoginFactors{c.Name, c.Key, c.KeyPassphraseFile, c.PassphraseFile, c.Certificate, c.Signer}
}

// RemoteCommand is a command that embeds RemoteFlags. Its methods are exported, because a command of another package
// could not override them otherwise.
type RemoteCommand interface {
	// ConnectionFlags returns the embedded flags.
	ConnectionFlags() *Remote
	// IsOffline reports whether this run of the command calls no node.
	IsOffline() bool
}

// OptionalRemote is a RemoteCommand that may also run without a node.
type OptionalRemote interface {
	RemoteCommand
	// IsNodeOptional reports whether this run continues if no node is specified.
	IsNodeOptional() bool
}

// NodeCommand is a RemoteCommand that changes the node that it calls, so no other member may respond instead.
type NodeCommand interface {
	RemoteCommand
	// ChangesNode only marks the command.
	ChangesNode()
}

// RemoteFlags gives a command the flags of a Remote. The field has a name, because the compiler would otherwise
// generate all methods of Remote again for each command.
type RemoteFlags struct {
	Remote Remote `embed:""`
}

// ConnectionFlags implements RemoteCommand.
func (f *RemoteFlags) ConnectionFlags() *Remote { return &f.Remote }

// IsOffline implements RemoteCommand. A command that can run without a node overrides it.
func (*RemoteFlags) IsOffline() bool { return false }

func isSameNode(a, b string) bool { return trimAddress(a) == trimAddress(b) }

// IsGiven reports whether the command line has the flag. An empty value counts, but a switch that is off does not.
func IsGiven(line *kong.Context, name string) bool {
	return slices.ContainsFunc(line.Path, func(p *kong.Path) bool {
		return p.Flag != nil && p.Flag.Name == name && (!p.Flag.IsBool() || p.Flag.Target.Bool())
	})
}

// fillConnection completes the connection flags of the selected command, if it has any.
func (p *Program) fillConnection(ctx context.Context, parsed *kong.Context) error {
	selected := parsed.Selected().Target.Addr().Interface()
	command, ok := selected.(RemoteCommand)
	if !ok || command.IsOffline() {
		return nil
	}
	given := map[string]bool{} // an empty value counts, so that a script's unset variable never selects a profile
	for _, step := range parsed.Path {
		if step.Flag != nil {
			given[step.Flag.Name] = true
		}
	}
	return p.completeFlags(ctx, command, given)
}

func (p *Program) completeFlags(ctx context.Context, command RemoteCommand, given map[string]bool) error {
	r := command.ConnectionFlags()
	r.now = p.Environment.Now
	profile, err := p.chooseProfile(ctx, command, given)
	if err != nil {
		return err
	}
	env := Connection{
		Admin: p.Getenv(EnvAdmin), CA: p.Getenv(EnvCA), TLSCert: p.Getenv(EnvTLSCert), TLSKey: p.Getenv(EnvTLSKey),
		Session: p.Getenv(EnvSession),
	}
	if !given["admin"] && !given["profile"] {
		r.Admin = env.Admin
	}
	_, pinned := command.(NodeCommand)
	pinned = pinned || given["admin"] || r.Admin != ""
	if !given["admin"] {
		if r.Admin = cmp.Or(r.Admin, profile.Admin); r.Admin == "" {
			if optional, is := command.(OptionalRemote); is && optional.IsNodeOptional() {
				return nil
			}
			return UsageErrorf("no node is specified: use --admin URL, %s or a profile (docs/reference/commands.md) / "+
				"未指定节点：请使用 --admin URL、%[1]s 或连接配置", EnvAdmin)
		}
	}
	if (env.Admin != "" || given["profile"]) && !isSameNode(env.Admin, r.Admin) {
		env = Connection{} // these variables may describe another node
	}
	r.fillPaths(given, env, profile)
	r.prepareRoute(p, profile, pinned)
	r.prepareLogin(p, profile)
	if given["session"] || given["admin"] && r.Session == "" {
		return nil // as in the releases that had only flags
	}
	return r.checkSessionFile()
}

// prepareRoute chooses the first node, and prints the profile.
func (r *Remote) prepareRoute(p *Program, profile Connection, pinned bool) {
	if r.Profile != "" && !isSameNode(r.Admin, profile.Admin) {
		r.CA = profile.CA // No other CA may certify a receiver of the profile's credentials.
	}
	r.route = p.newRoute(*r, profile)
	if r.route.pinned = pinned; r.MeansRegion() {
		r.Admin = r.route.known.listNodes()[0]
		r.route.first, r.route.current = r.Admin, r.Admin
	}
	if r.Profile != "" {
		p.Warn("profile / 连接配置 %s: %s\n", r.Profile, DropControls(r.Admin))
	}
}

// fillPaths sets the flags that were not given.
func (r *Remote) fillPaths(given map[string]bool, env, profile Connection) {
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
func (r Remote) checkSessionFile() error {
	path, err := r.TokenFile()
	if err != nil {
		return nil //nolint:nilerr // no session can be read, and login reports the error
	}
	if info, failed := os.Stat(path); failed == nil && info.Mode().Perm()&0o077 != 0 {
		return UsageErrorf("other users can access the session file: run chmod 600 %s / 其他用户可访问会话文件：请执行 chmod 600 %[1]s",
			path)
	}
	return nil
}

// chooseProfile returns the profile that the command uses, and sets r.Profile to its name. It returns the zero value if
// no profile applies.
func (p *Program) chooseProfile(ctx context.Context, command RemoteCommand, given map[string]bool) (Connection, error) {
	r, fromEnv := command.ConnectionFlags(), p.Getenv(EnvAdmin)
	switch {
	case given["profile"] && r.Profile == "":
		return Connection{}, UsageErrorf("--profile is empty: specify a profile / --profile 为空：请指定连接配置")
	case given["profile"]:
		return p.LoadProfileFor(r, r.Admin, "--admin")
	case given["admin"]:
		_, isLogin := command.(*Login)
		return p.matchProfile(ctx, r, isLogin && given["name"]), nil
	}
	for _, name := range []string{EnvAdmin, EnvProfile} { // a script's unset variable must not select the default region
		if value, set := p.lookupEnv(name); set && value == "" {
			return Connection{}, UsageErrorf("%s is set but empty: give it a value, or unset it / "+
				"%[1]s 已设置但为空：请赋值或取消该变量", name)
		}
	}
	if r.Profile = p.Getenv(EnvProfile); r.Profile == "" && fromEnv != "" {
		return Connection{}, nil
	}
	return p.LoadProfileFor(r, fromEnv, EnvAdmin)
}

// LoadProfileFor loads the profile r.Profile, or the default one. address, which comes from source, must be empty,
// the profile's own, or one that the profile's CA can certify.
func (p *Program) LoadProfileFor(r *Remote, address, source string) (Connection, error) {
	path := p.ProfilePath()
	if r.Profile == "" && p.Getenv(EnvProfileFile) == "" && IsMissing(path) {
		return Connection{}, nil
	}
	file, err := readProfiles(path)
	if err != nil {
		return Connection{}, err
	}
	if r.Profile = cmp.Or(r.Profile, file.Default); r.Profile == "" {
		return Connection{}, nil
	}
	c, ok := file.Profiles[r.Profile]
	if !ok {
		return c, UsageErrorf("%s has no profile %q: choose one of [%s] / %[1]s 中没有连接配置 %[2]q：请从 [%[3]s] 中选择",
			path, r.Profile, strings.Join(lists.Keys(file.Profiles), ", "))
	}
	p.resolvePaths(&c, path)
	if address != "" && !isSameNode(address, c.Admin) && (c.CA == "" || !isHTTPS(address)) {
		return c, UsageErrorf("profile %q is for %s, but %s is %s: use only one of them / "+
			"连接配置 %[1]q 指向 %[2]s，而 %[3]s 为 %[4]s：请只使用其一", r.Profile, c.Admin, source, address)
	}
	return c, nil
}

// resolvePaths completes the paths of a profile from the file at path.
func (p *Program) resolvePaths(c *Connection, path string) {
	for _, field := range c.ListPaths() {
		if rest, inHome := strings.CutPrefix(*field, "~/"); inHome {
			*field = filepath.Join(p.Getenv("HOME"), rest)
		} else if *field != "" && !filepath.IsAbs(*field) {
			*field = filepath.Join(filepath.Dir(path), *field)
		}
	}
	// Staff may enroll before the region has a CA.
	own := cmp.Or(c.Key, c.Certificate)
	if beside := filepath.Join(filepath.Dir(own), NodesCA+".crt"); c.CA == "" && own != "" && !IsMissing(beside) {
		c.CA = beside
	}
	c.Session, _ = Remote{Admin: c.Admin, Session: c.Session}.TokenFile() // the same file for all nodes
}

// NodeFlag returns the flags that make a suggested command call the same node or region.
func (r Remote) NodeFlag() string {
	switch {
	case r.Profile == "" || r.isMatched:
		return "--admin " + r.Admin
	case r.route != nil && r.route.pinned:
		return "--profile " + r.Profile + " --admin " + r.Admin
	}
	return "--profile " + r.Profile
}
