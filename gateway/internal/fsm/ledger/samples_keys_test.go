package ledger_test

import (
	"time"

	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// keysCommands are one of each kind about keys at rest, and the one whose person they made optional.
func keysCommands() []state.Command {
	person, persons := samplePerson(), sampleBundle()
	return []state.Command{
		&ledger.Complete{
			sampleRequest(), "p-1", true, time.Minute,
			[]ledger.Offer{{"g-1", "110000", "not_found"}},
			[]byte("ticket"), &person, &persons,
			[]string{"g-1"},
			[]ledger.BillShare{{"p-0", 5}},
		},
		&ledger.NameKeys{"token-1", "data-1", "evidence-1"},
		&ledger.StartRotation{ledger.KeyToken, "token-2", []byte("probe"), "li"},
		&ledger.ConfirmKey{3, "node-1"},
		&ledger.StageRotation{3, []string{"node-1", "node-2"}, true},
		&ledger.RotatePage{
			3, ledger.StepTokens, []byte("a"), []byte("b"), true, 9,
			[]ledger.TokenReplacement{{sampleHash(1), sampleHash(2), sampleHash(3)}},
			[]ledger.SealReplacement{{[]byte("key"), 1, sampleHash(4), []byte("sealed")}},
		},
		&ledger.DestroyKey{"data-1", "data", "li", "wang", "over"},
		&ledger.DestructionReport{"data-1", "node-1", ledger.DestructionKeyAbsent},
	}
}

func sampleKeys() sample {
	return of("keys", ledger.KeysRecord{
		"token-2", "data-2", "evidence-1", 4, true, ledger.RotationRecord{
			3, ledger.KeyData, "data-1", "data-2", []byte("probe"), ledger.RotationMoving,
			[]string{"node-1"},
			ledger.StepPersons, []byte("a"), 9, 8,
			"li", sampleTime(1), sampleTime(2), sampleTime(3), sampleTime(4),
		},
	})
}

func sampleDestroyed() sample {
	return of("destroyed key", ledger.KeyDestruction{
		"data-1", "data", "li", "wang", "over", sampleTime(1),
		[]ledger.NodeDestruction{{"node-1", ledger.DestructionDone, sampleTime(2)}},
	})
}
