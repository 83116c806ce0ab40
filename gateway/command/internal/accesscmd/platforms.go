package accesscmd

// This file has the commands by which security officers register, change and revoke the keys of platforms.

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"strings"

	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/cli"
)

// PlatformCommands are the commands about the keys of platforms.
type PlatformCommands struct {
	List     platformList     `cmd:"" help:"List the platform keys of a running region, including revoked ones."`
	Register platformRegister `cmd:"" help:"Register a key, or change its permissions."`
	Revoke   platformRevoke   `cmd:"" help:"Revoke a key immediately and permanently."`

	Certificate platformCertificate `cmd:"" help:"Issue the first or a replacement certificate for a registered request."`

	Integrators PlatformTestCommands `embed:""`
}

type platformList struct {
	cli.RemoteFlags
	cli.OutputFlag
}

// Run prints a line for each key.
func (l *platformList) Run(ctx context.Context, p *cli.Program) error {
	data, err := l.Remote.DoJSON(ctx, p, http.MethodGet, "/admin/v1/platforms", nil)
	if err != nil {
		return err
	}
	if l.WantsJSON() {
		return p.Print("%s\n", bytes.TrimSpace(data))
	}
	var all client.PlatformList
	if err = json.Unmarshal(data, &all); err != nil {
		return cli.Errorf("failed to read the node's response: %w", err)
	}
	for _, k := range all.Platforms {
		state := p.Out.Text("in force")
		if k.Revoked != "" {
			state = p.Out.Text("revoked ") + k.Revoked + ": " + k.Reason
		}
		worksFor := strings.Join(k.For, ",")
		if k.ForByRoles {
			worksFor += p.Out.Text(" (derived from its roles)")
		}
		line := p.Out.Sprintf("%q %q %q %q %d/s %q for %q\n", k.KeyID, k.Platform, k.Region,
			strings.Join(k.Roles, ","), k.RatePerSecond, state, worksFor)
		if len(k.Institutions) > 0 {
			line = strings.TrimSpace(line) + p.Out.Sprintf(" institutions %q\n", strings.Join(k.Institutions, ","))
		}
		err = errors.Join(err, p.Print("%s", line))
	}
	return err
}

type platformRegister struct {
	cli.RemoteFlags

	Key      string   `arg:"" optional:"" help:"Key ID, which the platform sends as Gongji-Key or as appId."`
	Request  string   `placeholder:"FILE" help:"The platform's request, which provides the key ID and both keys."`
	Platform string   `required:"" help:"Platform that owns the key. For a replacement key, name the old key's platform."`
	New      bool     `help:"The platform has never had a key in this region."`
	Public   string   `help:"Public key: base64 of 04, x and y (65 bytes)."`
	Role     []string `required:"" help:"Roles: all, read, payments, grants, refunds, statements, supervision."`
	For      []string `help:"Other platforms whose payments and grants it can access, or all, or own."`
	Region   string   `help:"Region that the platform acts for. Default: the region that it calls."`
	Rate     int      `help:"Limit in requests per second. 0: no limit for this key."`
	From     string   `help:"Time at which the key becomes valid (RFC 3339)."`
	Until    string   `help:"Time at which the key expires (RFC 3339)."`

	Institution []string `placeholder:"CODE" help:"Institutions that it may pay for, or all. Default: its current list."`

	CertDigest  string `help:"Require a client certificate with this SubjectPublicKeyInfo SHA-256 (hex)."`
	CertSubject string `help:"Require a client certificate with this subject (RFC 2253)."`
	Scalars     string `enum:",keep,strings,first_level" default:"" help:"National convention: how numbers are signed."`

	Timestamp string `enum:",yyyyMMddHHmmss,yyyy-MM-dd HH:mm:ss,unix,unix_ms" default:"" help:"Timestamp of an envelope."`

	Switch []string `help:"National convention: switches for a vendor's code, or all. See docs/national.md."`
}

// Run registers the key.
func (r *platformRegister) Run(ctx context.Context, p *cli.Program) error {
	if err := r.readRequest(p); err != nil {
		return err
	}
	k := client.PlatformKey{
		KeyID: r.Key, Platform: r.Platform, Region: r.Region, Public: r.Public, Roles: r.Role, For: r.For,
		RatePerSecond: r.Rate, NotBefore: r.From, NotAfter: r.Until, CertDigest: r.CertDigest, CertSubject: r.CertSubject,
		Institutions: r.Institution,
	}
	if (r.Scalars == "") != (r.Timestamp == "") {
		return cli.UsageErrorf("--scalars and --timestamp must be used together")
	}
	if len(r.Switch) > 0 && r.Scalars == "" {
		return cli.UsageErrorf("--switch requires --scalars and --timestamp")
	}
	if r.Scalars != "" {
		k.NationalSwitches = r.Switch
		k.National = &client.PlatformDialect{Scalars: r.Scalars, Timestamp: r.Timestamp}
	}
	if r.Request != "" {
		if err := confirmFingerprint(ctx, p); err != nil {
			return err
		}
	}
	path := "/admin/v1/platforms"
	if r.New {
		path += "?new=true" // A node of release 0.6.0 ignores the query, but would reject a field.
	}
	err := postChange(ctx, p, r.Remote, path, k, "registered")
	if r.Request != "" && (err == nil || errors.Is(err, cli.ErrWaits)) {
		r.warnIfNoIssuer(ctx, p)
	}
	return err
}

type platformRevoke struct {
	cli.RemoteFlags

	Key    string `arg:"" help:"Key ID."`
	Reason string `required:"" help:"Reason, for the key list and the audit log."`
}

// Run revokes the key.
func (r *platformRevoke) Run(ctx context.Context, p *cli.Program) error {
	return postChange(ctx, p, r.Remote, "/admin/v1/platforms/"+url.PathEscape(r.Key)+"/revoke",
		admin.Reason{Reason: r.Reason}, "revoked")
}

// postChange posts a document and prints the result.
func postChange(ctx context.Context, p *cli.Program, r cli.Remote, path string, v any, done string) error {
	c, err := cli.FetchAnswer[client.PlatformChange](ctx, p, r, http.MethodPost, path, v)
	if err != nil {
		return err
	}
	if done = p.Out.Text(done); c.Unchanged {
		done = p.Out.Sprintf("already %s", done)
	}
	return p.Print("%q: %s\n", c.KeyID, done)
}
