package ledger_test

import (
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// sampleArchives are the records and commands of the archives of evidence.
func sampleArchives() []sample {
	span := ledger.Span{"310000", true, 1, 5, 2, 7, true}
	return append(sampleRetention(), []sample{
		of("moment", ledger.StateChange{sampleTime(1), 3}),
		of("archive", ledger.ArchiveRecord{
			3, sampleTime(1), sampleTime(2),
			[]ledger.Span{span},
			9, sampleHash(4), sampleTime(3), "k1", []byte("signature"), true,
			true, 1, []byte("o"),
		}),
		of("asked", sampleSignedRequest()), of("asked head", ledger.RequestCounter{7}),
		of("held", access.FileConfirmation{Through: 7}),
		of("cut", ledger.CutRecord{3, sampleTime(2), []ledger.Span{span}, 1_764_000_000_000_000}),
	}...)
}

func sampleSignedRequest() ledger.SignedRequestRecord {
	return ledger.SignedRequestRecord{
		sampleTime(4), "p-310000-1", "hospital", "k-1", []byte("public"), sampleTime(1),
		access.SignedRequest{
			Method: "POST", Target: "/v1/payments", Time: "2026-11-20T08:00:00+08:00", Nonce: "nonce",
			Body: sampleHash(6), Signature: []byte("signature"),
		},
	}
}

func sampleArchiveCommands() []state.Command {
	return append(sampleRetentionCommands(),
		&ledger.LeaderNote{"110000-1"}, &ledger.CutArchive{3}, &ledger.DropArchive{
			3, 2, true, true,
		}, &ledger.ConfirmArchives{"110000-1", 3},
		&ledger.SealArchive{3, 9, sampleHash(4), sampleTime(3), "k1", []byte("signature")},
	)
}
