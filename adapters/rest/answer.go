package rest

// This file reads the answers of a core system.

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"gongji/adapters"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// contractError is an answer that breaks the contract: nothing of it is used, and the call may have been carried out.
func contractError(format string, args ...any) error {
	return &failure{sent: true, cause: fmt.Errorf("the response violates the contract: "+format, args...)}
}

// callContract asks a question and reads the answer's fields into out. The answer must repeat ref, so that the page of
// a proxy cannot pass for one.
func (c *Client) callContract(ctx context.Context, path string, q question, out any, check func() error) error {
	return c.callWithRetries(ctx, path, q, func(answer []byte) error {
		var h head
		if err := decodeAnswer(answer, &h); err != nil {
			return err
		}
		switch {
		case h.Ref != q.Ref:
			return contractError("ref differs from the ref of the request")
		case h.Result == resultRefused:
			return readRefusal(h)
		case h.Result != resultDone:
			return contractError("result must be done or refused")
		case out == nil:
			return nil
		}
		if err := decodeAnswer(answer, out); err != nil {
			return err
		}
		return check()
	})
}

// decodeAnswer reads one document. Its errors name fields and never quote the document, which may hold a person.
func decodeAnswer(answer []byte, out any) error {
	answer, _, _ = transform.Bytes(unicode.BOMOverride(transform.Nop), answer) // It replaces what it cannot decode.
	err := json.Unmarshal(answer, out)
	var field *json.UnmarshalTypeError
	var moment *time.ParseError
	switch {
	case err == nil:
		return nil
	case errors.As(err, &field):
		kind, _, _ := strings.Cut(field.Value, " ") // encoding/json puts a number's value behind its kind
		return contractError("%s must not be a JSON %s", field.Field, kind)
	case errors.As(err, &moment):
		return contractError("times must be RFC 3339 with an offset, such as 2026-01-02T15:04:05.000+08:00")
	case errors.Is(err, errYuan):
		return contractError("amounts must be strings with two decimal places, such as \"12.30\"")
	}
	return contractError("the body is not a JSON document")
}

// allReasons are all that a core system may refuse with.
func allReasons() []adapters.Reason {
	return []adapters.Reason{
		adapters.ReasonUnknownPerson, adapters.ReasonBalance, adapters.ReasonStatus, adapters.ReasonScheme,
		adapters.ReasonClosed, adapters.ReasonReleased, adapters.ReasonCaptured, adapters.ReasonNotHeld,
		adapters.ReasonAbove, adapters.ReasonLate, adapters.ReasonConflict, adapters.ReasonIdentity, adapters.ReasonPaid,
		adapters.ReasonInvalid,
	}
}

func readRefusal(h head) error {
	if !slices.Contains(allReasons(), h.Reason) {
		return contractError("reason is not one of the values that the contract defines")
	}
	refused := &adapters.RefusedError{Reason: h.Reason}
	if h.Reason == adapters.ReasonCaptured {
		if h.Captured == nil || *h.Captured == 0 {
			return contractError("a rejection with the reason captured must include the captured amount")
		}
		refused.Captured = int64(*h.Captured)
	}
	return refused
}
