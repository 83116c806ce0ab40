package command

// This file calls the operators' API of a running region, and has the commands of gateway rules that need one.

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/cenkalti/backoff/v4"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/formats/rulebook"
	"gongji/gateway/internal/support/textfile"
)

const (
	adminTimeout = time.Minute
	answerMax    = 64 << 20 // bytes of an answer; the longest are lists of a large region
)

// remote names a node by the address of its admin API, and says how to connect to it. Program.fillConnection fills in
// what the command line leaves out.
type remote struct { //nolint:recvcheck // calls take a copy, and only fillConnection changes it
	Admin   string `group:"connection" placeholder:"URL" help:"Admin API of a node (GONGJI_ADMIN)."`
	CA      string `group:"connection" placeholder:"FILE" help:"CA certificates for the admin API, PEM (GONGJI_CA)."`
	TLSCert string `group:"connection" placeholder:"FILE" help:"Client certificate, PEM (GONGJI_TLS_CERT)."`
	TLSKey  string `group:"connection" placeholder:"FILE" help:"Key of the client certificate, PEM (GONGJI_TLS_KEY)."`
	Session string `group:"connection" placeholder:"FILE" help:"Session file, if not the default one (GONGJI_SESSION)."`
	Profile string `group:"connection" placeholder:"NAME" help:"Profile that has these settings (GONGJI_PROFILE)."`

	reason       string           // goes with every call
	local        *http.Client     // set for the node of this machine
	profileLogin *automaticLogin  // set if the profile has the factors
	now          func() time.Time // judges the node's certificate; nil: the system's clock
}

// fetchAnswer makes a call and reads its JSON answer. body is sent as JSON; nil: none. A refusal is printed and is
// ErrRefused.
func fetchAnswer[T any](ctx context.Context, p *Program, r remote, method, path string, body any) (T, error) {
	var out T
	data, err := r.doJSON(ctx, p, method, path, body)
	if err != nil {
		return out, err
	}
	if err = json.Unmarshal(data, &out); err != nil {
		err = errorf("failed to read the node's response: %w", err)
	}
	return out, err
}

// retryFor is how long a long command waits for a region without a leader.
const retryFor = 2 * time.Minute

// retryPost posts JSON that may be repeated. It repeats it while the region has no leader or the answer was lost, and
// returns the body of the answer.
func (r remote) retryPost(ctx context.Context, p *Program, path string, document any) ([]byte, error) {
	data, err := json.Marshal(document)
	if err != nil {
		return nil, err
	}
	wait := backoff.NewExponentialBackOff(backoff.WithMaxElapsedTime(retryFor))
	return backoff.RetryWithData(func() ([]byte, error) {
		a, err := r.exchangeCall(ctx, call{http.MethodPost, path, "application/json", data})
		switch {
		case errors.Is(err, ErrUsage):
			return nil, backoff.Permanent(err)
		case err != nil:
			return nil, err
		case a.code == http.StatusOK, a.code == http.StatusNoContent:
			return a.body, nil
		case a.code == http.StatusServiceUnavailable, a.code == http.StatusGatewayTimeout:
			return nil, refusedErrorf("the region is unavailable (%s): check it with gateway status, and retry", a.status)
		}
		return nil, backoff.Permanent(p.printRefusal(a.status, a.body))
	}, backoff.WithContext(wait, ctx))
}

// call is one request to the operators' listener.
type call struct {
	method, path string
	kind         string // media type of the body
	body         []byte // nil: none
}

// sendCall makes a call and returns the body of the answer. If an act now waits for a second person, it prints that
// and returns ErrWaits.
func (r remote) sendCall(ctx context.Context, p *Program, c call) ([]byte, error) {
	a, err := r.exchangeCall(ctx, c)
	if err != nil {
		return nil, err
	}
	switch a.code {
	case http.StatusOK, http.StatusNoContent:
		return a.body, nil
	case http.StatusAccepted:
		return a.body, p.printPendingAct(a.body)
	}
	return nil, p.printRefusal(a.status, a.body)
}

// answer is any answer of the listener, also a refusal.
type answer struct {
	code   int
	status string
	body   []byte
}

// exchangeCall makes a call and reads the whole answer. After an error it is unknown whether the call had an effect.
func (r remote) exchangeCall(ctx context.Context, c call) (answer, error) {
	limit := adminTimeout
	if c.path == clearingPath+"/run" {
		limit = clearingTimeout
	}
	if r.logsInAutomatically() {
		limit += adminTimeout + signerTimeout // for typing the passphrases and the PIN
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	response, err := r.startCall(ctx, c)
	if err != nil {
		return answer{}, err
	}
	data, err := io.ReadAll(io.LimitReader(response.Body, answerMax))
	if err = errors.Join(err, response.Body.Close()); err != nil {
		return answer{}, errorf("failed to read the node's response: %w", err)
	}
	return answer{response.StatusCode, response.Status, data}, nil
}

// startCall makes a call and returns the response, whose body the caller reads and closes. If the node asks for a
// session, it logs in with the profile's factors and repeats the call, which has had no effect.
func (r remote) startCall(ctx context.Context, c call) (*http.Response, error) {
	response, err := r.sendRequest(ctx, c)
	if err != nil || response.StatusCode != http.StatusUnauthorized || !r.logsInAutomatically() {
		return response, err
	}
	if err = errors.Join(response.Body.Close(), r.profileLogin.run(ctx, r)); err != nil {
		return nil, err
	}
	return r.sendRequest(ctx, c)
}

func (r remote) sendRequest(ctx context.Context, c call) (*http.Response, error) {
	q, err := http.NewRequestWithContext(ctx, c.method, strings.TrimSuffix(r.Admin, "/")+c.path, bytes.NewReader(c.body))
	if err != nil {
		return nil, usageErrorf("%w", r.adviseScheme(err))
	}
	if c.body != nil {
		q.Header.Set("Content-Type", c.kind)
	}
	if r.reason != "" {
		q.Header.Set(admin.ReasonHeader, url.PathEscape(r.reason))
	}
	if token := r.readToken(); token != "" {
		q.Header.Set("Authorization", "Bearer "+token)
	}
	if r.local != nil {
		return r.local.Do(q)
	}
	listener, err := r.httpClient()
	if err != nil {
		return nil, err
	}
	response, err := listener.Do(q)
	if err != nil {
		return nil,
			r.adviseScheme(errorf("cannot reach the node: %w\nCheck that the node is running, and check --admin and --ca. "+
				"/ 请确认节点正在运行，并核对 --admin 和 --ca。", err))
	}
	return response, nil
}

// errRejected follows the reasons that a node gave.
var errRejected = refuseWith("the node did not accept the request: see the reason above", "节点未接受请求：原因见上")

// printRefusal prints why the node refused, and returns ErrRefused.
func (p *Program) printRefusal(status string, data []byte) error {
	if c := p.printProblem(data); c != "" {
		if hint := chooseHint(p.command, c); hint != "" {
			_, _ = fmt.Fprintln(p.Stderr, p.err.Text(hint))
		}
		return errRejected
	}
	if bytes.HasPrefix(data, []byte("404 page not found")) {
		return refusedErrorf("%s: the node does not have this endpoint: set --admin to the listen.admin address of a "+
			"node of this version / 没有此接口，请指定同版本节点的 listen.admin", status)
	}
	var refused admin.Problems
	if json.Unmarshal(data, &refused) != nil || len(refused.Problems) == 0 {
		return refusedErrorf("the node rejected the request: %s: %q", status, strings.TrimSpace(string(data)))
	}
	for _, x := range refused.Problems {
		p.warn("%d: %q: %s\n", x.Line, x.Field, p.err.sayPair(x.Reason, x.ReasonZH))
	}
	return errRejected
}

type rulesList struct{ remoteList }

// Run prints a line for each version.
func (l *rulesList) Run(ctx context.Context, p *Program) error {
	if l.wantsJSON() {
		return l.copyAnswer(ctx, p, "/admin/v1/rules")
	}
	all, err := fetchAnswer[admin.RulesVersions](ctx, p, l.remote, http.MethodGet, "/admin/v1/rules", nil)
	if err != nil {
		return err
	}
	for _, v := range all.Versions {
		err = errors.Join(err, p.print("%q %q %q\n", all.Region, v.EffectiveFrom, v.State))
	}
	return err
}

type rulesApply struct {
	remote

	File string `arg:"" help:"Rules file."`
}

// Run checks the document here, and then sends it to the region.
func (a *rulesApply) Run(ctx context.Context, p *Program) error {
	r, err := rulebook.ReadFile(a.File)
	if err != nil {
		p.printProblems(a.File, err)
		return errInvalidRules
	}
	doc, err := textfile.Read(a.File, rulebook.DocumentMax)
	if err != nil {
		return err
	}
	if _, err = a.sendCall(ctx, p, call{http.MethodPost, "/admin/v1/rules", "application/yaml", doc}); err != nil {
		return err
	}
	return p.print("region %s: in force from %s\n", r.Region, r.EffectiveFrom)
}

type rulesWithdraw struct {
	remote

	From string `arg:"" help:"Effective date of the version, YYYY-MM-DD."`
}

// Run withdraws the version.
func (w *rulesWithdraw) Run(ctx context.Context, p *Program) error {
	from, err := date.Parse(w.From)
	if err != nil {
		return usageErrorf("%w", err)
	}
	if _, err = w.doJSON(ctx, p, http.MethodDelete, "/admin/v1/rules/"+from.String(), nil); err != nil {
		return err
	}
	return p.print("withdrawn: %s\n", from)
}
