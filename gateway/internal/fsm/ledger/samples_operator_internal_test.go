package ledger

import (
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/office"
	"gongji/gateway/internal/fsm/state"
)

// operatorCommands are samples of the commands of the audit log and of operators.
func operatorCommands() []state.Command {
	return []state.Command{
		&office.WriteAudit{Node: "node-1", Batch: [16]byte(bytesOf(11, 16)), Lines: []auditlog.Line{sampleLine()}},
		&office.KeepCheckpoint{Checkpoint: sampleCheckpoint()},
		&office.ForgetAudit{Through: 7, Digest: sampleHash(12)}, &office.ConfirmAudit{Node: "node-1", Through: 7},
		&office.DropAudit{Through: 7, Need: 2},
		&office.PutOperator{
			Registration: sampleRegistration(), Role: operator.RoleAuditor, By: "li", Second: "wang",
			First: true,
		},
		&office.SetOperatorState{Name: "chen", State: office.OperatorLocked, By: "li", Second: "wang"},
		&office.Login{Name: "li", Good: true, Changed: sampleTime(1), Session: sampleHash(14), Node: "node-1"},
		&office.UseSession{Session: sampleHash(15), End: true},
		&office.ProposeAct{ID: "a-1", Act: sampleAct(), Digest: sampleHash(16), Needs: operator.Secure, By: "li"},
		&office.DecideAct{ID: "a-1", Digest: sampleHash(17), Approve: true, By: "wang", Status: 200, Result: "result"},
		&office.OperatorCommand{Line: sampleLine(), Command: []byte("command")},
		&office.ProposeChange{
			Act:    office.ProposeAct{ID: "a-1", Act: sampleAct(), Digest: sampleHash(16), Needs: operator.Secure, By: "li"},
			Change: sampleChange(),
		},
		&office.ApproveAct{ID: "a-1", Digest: sampleHash(17), By: "wang", Change: new(sampleChange())},
	}
}

// operatorRecords are samples of what they leave in the state.
func operatorRecords() []sample {
	return []sample{
		of("audit entry", auditlog.Entry{Number: 7, Digest: sampleHash(1), Line: sampleLine()}),
		of("operator", office.OperatorRecord{
			Registration: sampleRegistration(), Role: operator.RoleOperator,
			State: office.OperatorActive, Failures: 3, LockedUntil: sampleTime(1), Sessions: []string{"digest"},
			Changed: sampleTime(2), By: "li",
		}),
		of("session", office.SessionRecord{Name: "li", Begun: sampleTime(1), Seen: sampleTime(2), Ends: sampleTime(3)}),
		of("act", office.ActRecord{
			ID: "a-1", Act: sampleAct(), Digest: sampleHash(1), Needs: operator.Operate,
			State: office.ActApproved, By: "li", Second: "wang", Proposed: sampleTime(1), Due: sampleTime(2),
			Decided: sampleTime(3), Status: 204, Result: "result", Change: new(sampleChange()),
		}),
		of("audit head", office.AuditHead{
			Number: 9, Digest: sampleHash(1), Forgotten: 3, Before: sampleHash(2),
			Checkpointed: 8, Batches: []office.AuditBatch{{Node: "node-1", Batch: [16]byte(bytesOf(3, 16))}},
		}),
	}
}

func sampleRegistration() operator.Registration {
	return operator.Registration{
		Name: "chen", Public: []byte("public"), Salt: []byte("salt"), Iterations: 9, Hash: []byte("hash"),
		Signature: []byte("signature"),
	}
}

func sampleChange() office.ActChange {
	return office.ActChange{Line: sampleLine(), Command: []byte("command"), Outcome: state.Outcome{
		Code: "code", Replay: true, ID: "h-1", Field: "/field", Detail: "detail", DetailZH: "详情",
		Parts: []state.Part{{Refused: "reason", Replay: true, Moved: 5}},
	}}
}

func sampleAct() operator.Act {
	return operator.Act{Method: "POST", Target: "/a", ContentType: "application/json", Body: []byte("{}")}
}

func sampleLine() auditlog.Line {
	return auditlog.Line{
		At: sampleTime(1), SeenAt: sampleTime(2), Node: "node-1", Event: "parcel_refused", Operator: "li", Object: "h-1",
		Result: auditlog.ResultRefused, Count: 3, Attrs: []auditlog.Attr{{Name: "peer", Value: "310000"}},
	}
}

func sampleCheckpoint() auditlog.Checkpoint {
	return auditlog.Checkpoint{
		Region: "110000", Number: 7, Digest: sampleHash(13), At: sampleTime(3), KeyID: "sign-1",
		Signature: []byte("signature"),
	}
}
