package accesscmd

// This file has the commands by which security officers answer a platform's request.

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"path/filepath"

	"gongji/gateway/client"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/serving/api"
)

// readRequest fills in what --request provides.
func (r *platformRegister) readRequest(p *cli.Program) error {
	switch {
	case r.Request == "" && (r.Key == "" || r.Public == ""):
		return cli.UsageErrorf("specify --request, or a key ID with --public")
	case r.Request == "":
		return nil
	case r.Public != "" || r.CertDigest != "" || r.CertSubject != "":
		return cli.UsageErrorf("--request replaces --public, --cert-digest and --cert-subject")
	}
	request, err := ReadPlatformRequest(r.Request)
	if err != nil {
		return err
	}
	r.Key = cmp.Or(r.Key, request.Name)
	r.Public, r.CertDigest = base64.StdEncoding.EncodeToString(request.Public), api.KeyDigest(request.TLSPublic)
	return p.Print("%s: fingerprint %s\n", r.Request, request.Fingerprint)
}

// warnIfNoIssuer warns if gateway platforms certificate cannot give the registered key the certificate that it needs.
// It asks for the certificate of no TLS key. Every region rejects that, and one without an online CA says so first.
func (r *platformRegister) warnIfNoIssuer(ctx context.Context, p *cli.Program) {
	a, err := r.Remote.ExchangeCall(ctx, cli.Call{
		Method: http.MethodPost, Path: certificatePath(r.Key), Kind: "application/json", Body: []byte("{}"),
	})
	var problem client.Problem
	if err != nil || json.Unmarshal(a.Body, &problem) != nil || problem.Code != string(code.NotSupported) {
		return
	}
	p.Warn("warning: this region issues no certificates, but the key works only with a client certificate for its " +
		"request. Get one from the CA that the region uses, or register another key with --public.\n")
}

func certificatePath(keyID string) string {
	return "/admin/v1/platforms/" + url.PathEscape(keyID) + "/certificate"
}

type platformCertificate struct {
	cli.RemoteFlags

	Request string `arg:"" help:"The platform's request file, which must be registered."`
	KeyID   string `placeholder:"ID" help:"Registered key ID. Default: the name in the request."`
	Out     string `placeholder:"DIR" help:"Existing folder for the two certificates. Default: that of the request."`
}

// Run writes NAME.crt, and ca.crt unless the folder has one. The officer's own commands may depend on that file.
func (c *platformCertificate) Run(ctx context.Context, p *cli.Program) error {
	request, err := ReadPlatformRequest(c.Request)
	if err != nil {
		return err
	}
	issued, err := cli.FetchAnswer[client.PlatformCertificate](ctx, p, c.Remote, http.MethodPost,
		certificatePath(cmp.Or(c.KeyID, request.Name)), client.PlatformTLSKey{TLSPublic: request.TLSPublic})
	if err != nil {
		return err
	}
	dir := cmp.Or(c.Out, filepath.Dir(c.Request))
	own, ca := filepath.Join(dir, request.Name+".crt"), filepath.Join(dir, cli.NodesCA+".crt")
	if err = cli.ReplaceFile(own, []byte(issued.Certificate), 0o600); err == nil && cli.IsMissing(ca) {
		err = cli.ReplaceFile(ca, []byte(issued.CA), 0o600)
	}
	if err != nil {
		return err
	}
	return errors.Join(p.Print("%s: valid until %q\n", own, issued.NotAfter),
		p.Print("Send it to the platform, together with %s.\n", ca))
}
