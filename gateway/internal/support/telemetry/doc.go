// Package telemetry provides a node's metrics, logs and traces.
//
// A MetricSet creates Prometheus metrics and registers them. Peers limits their series in a region with many peers.
//
// A LogHandler applies the same rules to every log line: no key appears twice, a duration is written in seconds and its
// key says so, and a warning or error that recurs is counted instead of written again. See docs/operations/README.md.
//
// A Tracer sends the steps of payments to an OpenTelemetry collector. See docs/operations/README.md. The trace ID is a
// digest of the payment ID, and the ID of a sender's span is a digest of the message. The trace context therefore needs
// no place in the replicated state. It survives a change of leader, a confirmation that arrives hours later, and a
// region that does not trace. Because all IDs are derived, spans are written directly as OTLP, without the SDK.
package telemetry
