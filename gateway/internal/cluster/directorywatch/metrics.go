package directorywatch

import (
	"gongji/federation"
	"gongji/gateway/internal/support/telemetry"
)

// declareSeries makes the counters' series before their first event.
func (m *Metrics) declareSeries() {
	for _, source := range []string{sourceBoard, sourceFile} {
		m.taken.WithLabelValues(source)
		telemetry.Declare(m.refused, []federation.Refusal{
			federation.RefusedMalformed, federation.RefusedDirExpired, federation.RefusedDirOlder,
			federation.RefusedDirUnsigned, federation.RefusedDirForked, refusedContent, "fault",
		}, source)
	}
}
