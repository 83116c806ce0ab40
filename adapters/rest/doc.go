// Package rest is the adapter for a core system with an HTTP API. The core system implements the contract in
// openapi.yaml, which docs/connect.md explains for implementers.
//
// Client makes the calls, and Core implements adapters.Core on top of it. All HTTP outcomes are classified in
// attempt.go, so that money is never lost or moved twice. Once a call may have arrived, a failed retry cannot change
// its result from adapters.ErrUnknown to adapters.ErrUnavailable.
package rest
