package ledger_test

import (
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/state"
)

// operatorCommands are samples of the commands of the audit log and of operators.
func operatorCommands() []state.Command {
	return []state.Command{
		&access.WriteAudit{Node: "node-1", Batch: [16]byte(bytesOf(11, 16)), Lines: []auditlog.Line{sampleLine()}},
		&access.KeepCheckpoint{Checkpoint: sampleCheckpoint()},
		&access.ForgetAudit{Through: 7, Digest: sampleHash(12)}, &access.ConfirmAudit{Node: "node-1", Through: 7},
		&access.DropAudit{Through: 7, Need: 2},
		&access.PutOperator{
			Registration: sampleRegistration(), Role: operator.RoleAuditor, By: "li", Second: "wang",
			First: true, Recovery: []byte("recovery"),
		},
		&access.SetUpkeep{Recovery: sampleUpkeep().Recovery, Issuer: sampleUpkeep().Issuer, First: true, SafeEncrypted: true},
		&access.ResealIssuer{Old: []byte("old"), Issuer: sampleUpkeep().Issuer},
		&access.OrderRenewal{After: 2, By: "li", Second: "wang"},
		&access.NoteRenewal{Number: 3, Sign: "sign-1", Seal: "decrypt-1", Request: []byte("request")},
		&access.VetoKeys{Keys: []string{"sign-1"}, By: "li"},
		&access.NoteVerification{Backup: "backup", Problem: "problem"},
		&access.InviteNode{ID: "n4", Peer: "d:1", Token: sampleHash(1)},
		&access.ClaimInvitation{Token: sampleHash(1), Keys: []byte("keys"), Fingerprint: "fingerprint"},
		&access.AdmitNode{
			Order: access.OrderMembers{ID: "n4", Peer: "d:1", From: "c:1", Leaves: "n3"}, Fingerprint: "fingerprint",
		},
		&access.SetOperatorState{Name: "chen", State: access.OperatorLocked, By: "li", Second: "wang"},
		&access.Login{Name: "li", Good: true, Changed: sampleTime(1), Session: sampleHash(14), Node: "node-1"},
		&access.UseSession{Session: sampleHash(15), End: true},
		&access.ProposeAct{ID: "a-1", Act: sampleAct(), Digest: sampleHash(16), Needs: operator.Secure, By: "li"},
		&access.DecideAct{ID: "a-1", Digest: sampleHash(17), Approve: true, By: "wang", Status: 200, Result: "result"},
		&access.OperatorCommand{Line: sampleLine(), Command: []byte("command")},
		&access.ProposeChange{
			Act:    access.ProposeAct{ID: "a-1", Act: sampleAct(), Digest: sampleHash(16), Needs: operator.Secure, By: "li"},
			Change: sampleChange(),
		},
		&access.ApproveAct{ID: "a-1", Digest: sampleHash(17), By: "wang", Change: new(sampleChange())},
	}
}

// operatorRecords are samples of what they leave in the state.
func operatorRecords() []sample {
	return []sample{
		of("audit entry", auditlog.Entry{Number: 7, Digest: sampleHash(1), Line: sampleLine()}),
		of("operator", access.OperatorRecord{
			Registration: sampleRegistration(), Role: operator.RoleOperator,
			State: access.OperatorActive, Failures: 3, LockedUntil: sampleTime(1), Sessions: []string{"digest"},
			Changed: sampleTime(2), By: "li",
		}),
		of("session", access.SessionRecord{Name: "li", Begun: sampleTime(1), Seen: sampleTime(2), Ends: sampleTime(3)}),
		of("act", access.ActRecord{
			ID: "a-1", Act: sampleAct(), Digest: sampleHash(1), Needs: operator.Operate,
			State: access.ActApproved, By: "li", Second: "wang", Proposed: sampleTime(1), Due: sampleTime(2),
			Decided: sampleTime(3), Status: 204, Result: "result", Change: new(sampleChange()),
		}),
		of("upkeep", sampleUpkeep()),
		of("audit head", access.AuditHead{
			Number: 9, Digest: sampleHash(1), Forgotten: 3, Before: sampleHash(2),
			Checkpointed: 8, Batches: []access.AuditBatch{{Node: "node-1", Batch: [16]byte(bytesOf(3, 16))}},
		}),
	}
}

func sampleUpkeep() access.UpkeepRecord {
	return access.UpkeepRecord{
		Since: sampleTime(1), Recovery: []access.RecoveryKey{{Holder: "li", Public: []byte("public")}},
		Issuer: access.SealedSecret{Key: "data-1", Sealed: []byte("sealed")},
		Renewal: access.RenewalRecord{
			Number: 3, Ordered: sampleTime(2), By: "li", Second: "wang", Sign: "sign-1", Seal: "decrypt-1",
			Request: []byte("request"),
		},
		Renewed: []string{"sign-0"}, SafeEncrypted: true,
		Vetoes:       []access.Veto{{Key: "sign-1", By: "li", At: sampleTime(3)}},
		Verification: access.Verification{At: sampleTime(4), Passed: sampleTime(3), Backup: "backup", Problem: "problem"},
		Invitations: []access.NodeInvitation{{
			ID: "n4", Peer: "d:1", Token: sampleHash(1), Expires: sampleTime(5), Keys: []byte("keys"),
			Fingerprint: "fingerprint", Change: 2,
		}},
	}
}

func sampleRegistration() operator.Registration {
	return operator.Registration{
		Name: "chen", Public: []byte("public"), Salt: []byte("salt"), Iterations: 9, Hash: []byte("hash"),
		Signature: []byte("signature"),
	}
}

func sampleChange() access.ActChange {
	return access.ActChange{Line: sampleLine(), Command: []byte("command"), Outcome: state.Outcome{
		Code: "code", Replay: true, ID: "h-1", Field: "/field", Detail: "detail", DetailZH: "详情",
		Parts: []state.Part{{Refused: "reason", Replay: true, Moved: 5, Why: sampleExplanation()}},
	}, Skipped: []string{"title"}}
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
