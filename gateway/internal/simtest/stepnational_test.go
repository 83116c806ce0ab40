package simtest_test

// This file plays an app that sends its requests in the envelope of the national mobile-payment convention.

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"gongji/crypto"
	"gongji/crypto/sm/emm"
	"gongji/gateway/client"
	"gongji/gateway/internal/formats/national"
	"gongji/gateway/internal/serving/api"
)

const appID, appSecret = "SIMULATED-APP-0001", "synthetic-secret-0001"

type nationalApp struct {
	*world

	dialect national.Dialect
	sm4     national.Block
	sign    func([]byte) ([]byte, error)
}

// useNationalApp registers the app in all regions. For some steps, it sends the requests about grants and payments.
func (s *swarm) useNationalApp() error {
	key, err := emm.New().Generate()
	if err != nil {
		return err
	}
	d := national.Dialect{
		Scalars:   pickOne(s.dice, []national.Scalars{national.ScalarsKept, national.ScalarsStrings, national.ScalarsFirstLevel}),
		Timestamp: pickOne(s.dice, []national.Timestamp{national.TimestampLocal, national.TimestampMillis}),
		Switches:  national.EmptyLists,
	}
	form := s.encode(client.PlatformKey{
		KeyID: appID, Platform: "app", Public: base64.StdEncoding.EncodeToString(key.Public()), Roles: []string{"all"},
		National:         &client.PlatformDialect{Scalars: string(d.Scalars), Timestamp: string(d.Timestamp)},
		NationalSwitches: d.Switches.Names(),
	})
	for _, r := range s.regions {
		if err = s.enter(r, func() error { return r.askAnyAdmin(http.MethodPost, "/platforms", form, nil) }); err != nil {
			return err
		}
	}
	blocks, _ := emm.New().(crypto.Blocks)
	s.app = &nationalApp{s.world, d, blocks.Block, key.Sign}
	s.later("leaveApp", func() error { s.app = nil; return nil })
	return s.createPayment()
}

// requestInEnvelope is requestOnce with an envelope around the request and the response.
func (a *nationalApp) requestInEnvelope(m *machine, method, path, body string) (int, string, error) {
	operation, sealed, err := a.sealRequest(method, path, body)
	if a.outside.expectNoError(err); err != nil {
		return 0, "", err
	}
	status, text, err := a.requestOnce(m, http.MethodPost, "/national/v1/"+operation, string(sealed))
	switch {
	case err != nil, status >= http.StatusInternalServerError && !strings.Contains(text, `"encData"`):
		return status, text, err
	case strings.Contains(text, `"stale_request"`): // the node's clock is wrong, so the app tries again
		return 0, "", rejectionError("stale_request")
	}
	envelope, unread := national.ReadEnvelope([]byte(text))
	opened, err := envelope.Open(a.sm4, appSecret, a.dialect)
	if err = cmp.Or(unread, err); err != nil {
		a.events.reportFailure("%s responds to the envelope of %s with %d %s: %v", m.id, operation, status, text, err)
	}
	return status, string(opened.Data.JSON()), err
}

// sealRequest returns the operation of an ordinary request, and its envelope. Path and query become part of the data.
func (a *nationalApp) sealRequest(method, path, body string) (string, []byte, error) {
	target, unparsed := url.Parse(path)
	data, err := national.ParseObject([]byte(cmp.Or(body, "{}")))
	if err = errors.Join(unparsed, err); err != nil {
		return "", nil, err
	}
	for name, values := range target.Query() {
		data[name] = values[0]
	}
	parts := strings.Split(target.Path, "/")
	if name := map[string]string{"grants": "grant_id", "payments": "payment_id"}[parts[2]]; name != "" && len(parts) > 3 {
		data[name], parts[3] = parts[3], "{"+name+"}"
	}
	for _, op := range api.Operations() {
		if op.Method == method && op.Path == strings.Join(parts, "/") {
			sealed, failed := national.SealEnvelope(national.Object{
				"appId": appID, "version": "2.0.1", "operation": op.ID, "timestamp": a.dialect.Timestamp.Format(time.Now()),
			}, data, appSecret, a.dialect, a.sm4, a.sign)
			return op.ID, sealed, failed
		}
	}
	return "", nil, fmt.Errorf("%s %s is not an operation", method, path)
}
