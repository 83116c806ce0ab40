package command

// This file has the commands by which security officers answer a platform's request.

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"net/http"
	"net/url"
	"path/filepath"

	"gongji/gateway/client"
	"gongji/gateway/internal/serving/api"
)

// readRequest fills in what --request provides.
func (r *platformRegister) readRequest(p *Program) error {
	switch {
	case r.Request == "" && (r.Key == "" || r.Platform == "" || r.Public == ""):
		return usageErrorf("specify --request, or a key ID with --platform and --public")
	case r.Request == "":
		return nil
	case r.Public != "" || r.CertDigest != "" || r.CertSubject != "":
		return usageErrorf("--request replaces --public, --cert-digest and --cert-subject")
	}
	request, err := readPlatformRequest(r.Request)
	if err != nil {
		return err
	}
	r.Key, r.Platform = cmp.Or(r.Key, request.Name), cmp.Or(r.Platform, request.Name)
	r.Public, r.CertDigest = base64.StdEncoding.EncodeToString(request.Public), api.KeyDigest(request.TLSPublic)
	return p.print("%s: fingerprint %s\n", r.Request, request.Fingerprint)
}

type platformCertificate struct {
	remote

	Request string `arg:"" help:"The platform's request file, which must be registered."`
	KeyID   string `placeholder:"ID" help:"Registered key ID. Default: the name in the request."`
	Out     string `placeholder:"DIR" help:"Existing folder for the two certificates. Default: that of the request."`
}

// Run writes NAME.crt, and ca.crt unless the folder has one. The officer's own commands may depend on that file.
func (c *platformCertificate) Run(ctx context.Context, p *Program) error {
	request, err := readPlatformRequest(c.Request)
	if err != nil {
		return err
	}
	issued, err := fetchAnswer[client.PlatformCertificate](ctx, p, c.remote, http.MethodPost,
		"/admin/v1/platforms/"+url.PathEscape(cmp.Or(c.KeyID, request.Name))+"/certificate",
		client.PlatformTLSKey{TLSPublic: request.TLSPublic})
	if err != nil {
		return err
	}
	dir := cmp.Or(c.Out, filepath.Dir(c.Request))
	own, ca := filepath.Join(dir, request.Name+".crt"), filepath.Join(dir, nodesCA+".crt")
	if err = replaceFile(own, []byte(issued.Certificate), 0o600); err == nil && isMissing(ca) {
		err = replaceFile(ca, []byte(issued.CA), 0o600)
	}
	if err != nil {
		return err
	}
	return errors.Join(p.print("%s: valid until %q\n", own, issued.NotAfter),
		p.print("Send it to the platform, together with %s.\n", ca))
}
