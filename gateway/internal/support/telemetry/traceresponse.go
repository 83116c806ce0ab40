package telemetry

// This file reads a collector's response, as OTLP/HTTP specifies it.

import (
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
)

const (
	protobufType  = "application/x-protobuf"
	responseMax   = 4 << 20   // bytes after decompression, the limit that the specification recommends
	messageMax    = 300       // bytes of a collector's message in the log
	retryAfterMax = time.Hour // a collector's mistake does not end tracing until the next restart
)

// Field numbers of ExportTraceServiceResponse, ExportTracePartialSuccess and google.rpc.Status. Their packages would
// bring gRPC.
const (
	fieldPartialSuccess = 1
	fieldRejectedSpans  = 1
	fieldMessage        = 2
)

// result is the outcome of one request.
type result struct {
	err        error // the collector has taken nothing, as far as is known
	retryable  bool
	retryAfter time.Duration
	rejected   int64 // spans, of a partial success
	warning    string
}

func readResult(response *http.Response) result {
	body, err := io.ReadAll(io.LimitReader(response.Body, responseMax+1))
	if len(body) > responseMax {
		return result{err: fmt.Errorf("tracing: the collector's response has more than %d bytes", responseMax)}
	}
	if !strings.HasPrefix(response.Header.Get("Content-Type"), protobufType) {
		body = nil // a proxy's page, for instance
	}
	status := response.StatusCode
	if status < http.StatusMultipleChoices {
		partial, _ := protowire.ConsumeBytes(findField(body, fieldPartialSuccess, protowire.BytesType))
		rejected, _ := protowire.ConsumeVarint(findField(partial, fieldRejectedSpans, protowire.VarintType))
		return result{err: err, rejected: int64(min(rejected, batchMax)), warning: readMessage(partial)}
	}
	r := result{err: fmt.Errorf("tracing: the collector responded with %d: %q", status, readMessage(body))}
	switch status {
	case http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		r.retryable, r.retryAfter = true, parseRetryAfter(response.Header.Get("Retry-After"))
	}
	return r
}

// findField returns a message from the value of one of its fields on; nil if it has no such field.
func findField(message []byte, number protowire.Number, kind protowire.Type) []byte {
	for len(message) > 0 {
		n, k, size := protowire.ConsumeField(message)
		if size < 0 {
			return nil
		}
		if n == number && k == kind {
			_, _, tag := protowire.ConsumeTag(message)
			return message[tag:]
		}
		message = message[size:]
	}
	return nil
}

func readMessage(message []byte) string {
	text, _ := protowire.ConsumeBytes(findField(message, fieldMessage, protowire.BytesType))
	return string(text[:min(len(text), messageMax)])
}

// parseRetryAfter reads seconds or a date, and returns 0 for anything else.
func parseRetryAfter(value string) time.Duration {
	var wait time.Duration
	if seconds, err := strconv.ParseUint(value, 10, 32); err == nil {
		wait = time.Duration(seconds) * time.Second
	} else if at, failed := http.ParseTime(value); failed == nil {
		wait = time.Until(at)
	}
	return min(max(wait, 0), retryAfterMax)
}
