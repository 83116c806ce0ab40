package recovery

import (
	"strings"
	"testing"

	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
)

// TestLongEventIsNotNoted: a dishonest peer cannot make a page of notes too large for a command.
func TestLongEventIsNotNoted(t *testing.T) {
	t.Parallel()
	p := &peerReading{source: new(ledger.Source), found: new(facts)}
	for _, event := range []string{strings.Repeat("x", eventMax+1), "died"} {
		p.noteGrantEnd(&wirepb.Body{Kind: &wirepb.Body_InsuranceEnded{
			InsuranceEnded: &wirepb.InsuranceEnded{GrantId: "g-1", Event: event},
		}})
	}
	if notes := p.found.endNotes; len(notes) != 1 || notes[0].Event != "died" {
		t.Errorf("the notes are %+v; want only the one with the event died", notes)
	}
}
