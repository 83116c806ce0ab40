package accesscmd

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"net/http/httptrace"
	"sync/atomic"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/support/textfile"
	"gongji/gateway/internal/support/webproxy"
	"gongji/internal/bilingual"
)

// platformCall is one call of the platforms' API by hand, as for a region's first payment.
type platformCall struct {
	platformConnection

	Method string `arg:"" enum:"GET,POST,PUT,PATCH,DELETE" help:"HTTP method: ${enum}."`
	Path   string `arg:"" help:"Path, such as /v1/payments."`
	// A body has persons in it, and the list of processes shows arguments to every user.
	Body string `arg:"" optional:"" help:"File with the JSON body, or - for standard input."`
}

// platformConnection has the flags with which a platform reaches a region.
type platformConnection struct {
	URL     []string `required:"" placeholder:"URL" help:"Platform API of one or more nodes, separated by commas."`
	Key     string   `placeholder:"FILE" help:"The platform's folder or SM2 key. Only a testnet needs none."`
	KeyID   string   `placeholder:"ID" help:"Registered key ID. Default: the file name without its extension."`
	CA      string   `placeholder:"FILE" help:"CA of the node's certificate. Default: the system's CAs."`
	TLSCert string   `placeholder:"FILE" help:"The platform's client certificate."`
	TLSKey  string   `placeholder:"FILE" help:"Key of the client certificate."`

	AllowPlaintext bool `help:"Allow an http:// address of another machine."`
}

// callBodyMax is above the largest request that a gateway takes, in bytes.
const callBodyMax = 1 << 20

// Run sends the call, and again under its request id while the answer is lost or says to.
func (c *platformCall) Run(ctx context.Context, p *cli.Program) error {
	gateway, err := c.openClient(p, nil)
	if err != nil {
		return err
	}
	request := client.Request{Method: c.Method, Path: c.Path}
	if c.Body != "" {
		body, failed := textfile.ReadInput(c.Body, callBodyMax)
		if failed != nil {
			return failed
		}
		if request.Body = json.RawMessage(body); !json.Valid(body) {
			return cli.RefuseWith("the body is not valid JSON: check its quotes and commas", "请求体不是 JSON：请检查引号和逗号")
		}
	}
	var a client.Answer
	err = c.watchConnections(ctx, p, func(ctx context.Context) error {
		a, err = gateway.Do(ctx, request)
		return err
	})
	if at, soon := gateway.CertificateExpiry(); soon {
		p.Warn("the client certificate expires on %s: renew it\n", at.Format(time.DateOnly))
	}
	if errors.Is(err, client.ErrUnanswered) {
		return errors.Join(err, cli.Errorf("the outcome is unknown: send the same request again / 结果未知，请原样重发"))
	}
	if err != nil {
		return explainRejection(p, err)
	}
	return p.Print("%s\n", bytes.TrimSpace(a.Body))
}

// connectPatience is how long a command tries to connect before it says so.
const connectPatience = 5 * time.Second

// watchConnections runs calls, and replaces their error if they have reached no node. It ends them as soon as each node
// has failed to prove its identity, because a retry cannot fix that.
func (c *platformConnection) watchConnections(
	ctx context.Context, p *cli.Program, calls func(context.Context) error,
) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var connected atomic.Bool
	var unproven atomic.Int64
	slow := time.AfterFunc(connectPatience, func() {
		if !connected.Load() {
			p.Warn("no node has accepted a connection yet; retrying\n")
		}
	})
	defer slow.Stop()
	err := calls(httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn: func(httptrace.GotConnInfo) { connected.Store(true) },
		TLSHandshakeDone: func(_ tls.ConnectionState, failed error) {
			_, lacksTLS := errors.AsType[tls.RecordHeaderError](failed)
			if (lacksTLS || cli.IsUncertified(failed)) && unproven.Add(1) >= int64(len(c.URL)) && !connected.Load() {
				stop(failed)
			}
		},
	}))
	if errors.Is(err, client.ErrAnswer) {
		return errors.Join(err, bilingual.Errorf(
			"--url may be wrong: before you retry, check that it begins with https:// and has the port of listen.api",
			"--url 可能有误：重试之前，请确认它以 https:// 开头，且端口为 listen.api 的端口"))
	}
	if !errors.Is(err, client.ErrUnanswered) || connected.Load() {
		return err
	}
	return cli.RefuseWith("nothing was sent: %s\nCheck --url, and put the region's ca.crt into the key's folder or --ca.",
		"未发送任何内容：%s\n请核对 --url，并将统筹区的 ca.crt 放入密钥目录，或用 --ca 指定。",
		bilingual.Describe(cmp.Or(context.Cause(ctx), err)))
}

// explainRejection puts a gateway's rejection into the user's language, and returns any other error unchanged.
func explainRejection(p *cli.Program, err error) error {
	refused, ok := errors.AsType[*client.ProblemError](err)
	if !ok {
		return err
	}
	if p.Err.Language == "" {
		return errors.Join(err, cli.Errorf("%s", refused.Problem.DetailZH))
	}
	problem := &refused.Problem
	problem.Detail = p.Err.Choose(problem.Detail, problem.DetailZH, problem.Detail)
	return refused
}

// openClient uses a new connection for each request if kept is nil.
func (c *platformConnection) openClient(p *cli.Program, kept *keptConnections) (*client.Client, error) {
	if err := cli.RefusePlaintext(c.AllowPlaintext, c.URL...); err != nil {
		return nil, err
	}
	options := client.Options{Nodes: c.URL, Clock: p.Now, AllowPlaintext: c.AllowPlaintext}
	if c.Key != "" {
		if err := fillFromFolder(&c.Key, &c.CA, &c.TLSCert, &c.TLSKey); err != nil {
			return nil, err
		}
		key, err := readPrivateKey(c.Key)
		if err != nil {
			return nil, err
		}
		options.Sign = func(message []byte) (string, []byte, error) {
			signature, failed := key.Sign(message)
			return cmp.Or(c.KeyID, KeyIDOf(c.Key)), signature, failed
		}
	}
	web, err := cli.Remote{CA: c.CA, TLSCert: c.TLSCert, TLSKey: c.TLSKey}.WithClock(p.Environment.Now).HTTPClient()
	if err != nil {
		return nil, err
	}
	if single, ok := web.Transport.(webproxy.Transport); ok && kept != nil {
		kept.TLSClientConfig, web.Transport = single.TLS, kept
	}
	options.HTTP = web
	return client.New(options)
}
