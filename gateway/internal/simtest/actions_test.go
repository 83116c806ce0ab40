package simtest_test

// This file lists everything that can happen in a run.

import (
	"encoding/json"
	"path/filepath"
	"slices"
	"testing"
)

// action is one thing that can happen. To add one, add an entry to listUnpinnedActions. The other steps of each seed
// stay.
type action struct {
	name string // a platform's call has the name of its operation in openapi.json
	// A plan has the action at least `least` times. Half of the seeds add 1 to `more` times.
	least, more int
	// play returns errNoEffect if there was nothing to do or the product rejected it. Any other error fails the run.
	play func(*swarm) error
}

func listActions() []action {
	return slices.Concat([]action{
		// Citizens and platforms.
		{"createGrant", 2, 4, (*swarm).createGrant},
		{"patchGrant", 0, 3, (*swarm).patchGrant},
		{"expireWallet", 0, 2, (*swarm).expireWallet},
		{"revokeGrant", 0, 2, (*swarm).revokeGrant},
		{"renounceGrant", 0, 1, (*swarm).renounceGrant},
		{"suspendGrant", 0, 2, (*swarm).suspendGrant},
		{"resumeGrant", 0, 2, (*swarm).resumeGrant},
		{"acceptGrant", 0, 3, (*swarm).acceptGrant},
		{"setOrder", 0, 2, (*swarm).setOrder},
		{"createTopUp", 2, 8, (*swarm).createTopUp},
		{"createMandate", 0, 3, (*swarm).createMandate},
		{"deleteMandates", 0, 1, (*swarm).deleteMandates},
		{"createPayment", 6, 12, (*swarm).createPayment},
		{"confirmPayment", 0, 6, (*swarm).confirmPayment},
		{"cancelPayment", 0, 4, (*swarm).cancelPayment},
		{"completePayment", 0, 1, (*swarm).completePayment},
		{"createRefund", 1, 10, (*swarm).createRefund},
		{"settlePayment", 0, 6, (*swarm).settlePayment},
		{"reversePayment", 0, 6, (*swarm).reversePayment},
		{"setNoticeKinds", 0, 1, (*swarm).setNoticeKinds},
		{"setNoticeAddresses", 0, 1, (*swarm).setNoticeAddresses},
		{"national", 0, 1, (*swarm).useNationalApp},
		{"payPremium", 0, 2, (*swarm).payPremium},
		{"enterBillAgain", 0, 4, (*swarm).enterBillAgain},
		{"requestRest", 0, 2, (*swarm).requestRest},
		{"payEarlierVisit", 0, 2, (*swarm).payEarlierVisit},
		{"retryRequest", 0, 4, (*swarm).retryRequest},
		{"busyHour", 0, 1, (*swarm).playBusyHour},

		// The agency.
		{"creditAccount", 0, 3, (*swarm).creditAccount},
		{"importGrant", 0, 3, (*swarm).importGrant},
		{"correctImport", 0, 3, (*swarm).correctImport},
		{"suspendPerson", 0, 4, (*swarm).suspendPerson},
		{"wrongOpening", 0, 2, (*swarm).enterWrongOpening},
		{"renamePerson", 0, 2, (*swarm).renamePerson},
		{"renumberPerson", 0, 2, (*swarm).renumberPerson},
		{"closeAccount", 0, 1, (*swarm).closeAccount},
		{"losePerson", 0, 2, (*swarm).losePerson},
		{"reloadTable", 0, 2, (*swarm).reloadTable},
		{"terminateMany", 0, 1, (*swarm).terminateMany},

		// The calendar.
		{"midnight", 0, 3, (*swarm).passMidnight},
		{"monthEnd", 0, 1, (*swarm).passMonthEnd},
		{"newYear", 0, 1, (*swarm).passNewYear},
		{"benefitYear", 0, 1, (*swarm).passBenefitYear},
		{"premiumSeason", 0, 1, (*swarm).passSeasonStart},

		// Operators.
		{"rotateKey", 0, 2, (*swarm).rotateKey},
		{"rotateSigningKey", 0, 1, (*swarm).rotateSigningKey},
		{"replaceRootKey", 0, 1, (*swarm).replaceRootKey},
		{"renewKeys", 0, 1, (*swarm).renewKeys},
		{"changeRules", 0, 2, (*swarm).changeRules},
		{"misstatePremium", 0, 1, (*swarm).misstatePremium},
		{"pauseRegion", 0, 1, (*swarm).pauseRegion},
		{"restoreRegion", 0, 2, (*swarm).backUpAndLose},

		// Faults that last for some steps, and so maybe for days. The short faults follow.
		{"coreOutage", 0, 1, (*swarm).disconnectCore},
		{"failingAccount", 0, 1, (*swarm).breakAccount},
		{keyOutageAction, 0, 2, (*swarm).loseKeys},
	}, listFaultActions(), listUnpinnedActions(), listLossActions())
}

// listUnpinnedActions lists the actions that no pinned seed has.
func listUnpinnedActions() []action {
	return []action{
		{"reuseBillID", 0, 3, (*swarm).reuseBillID},
		{"reverseWrongly", 0, 3, (*swarm).reverseWrongly},
		{"bindUnderNewNumber", 0, 2, (*swarm).bindUnderNewNumber},
		{"settleShortfall", 0, 1, (*swarm).settleShortfall},
		{"settleFailedRefund", 0, 2, (*swarm).settleFailedRefund},
		{"withholdOpenings", 0, 2, (*swarm).withholdOpenings},
	}
}

// listLossActions lists the losses of a core system. The seeds of keepsCoreData lack them.
func listLossActions() []action {
	return []action{
		{"loseDatabase", 0, 2, (*swarm).backUpDatabase},
		{"loseShard", 0, 2, (*swarm).loseShard},
		{"loseSite", 0, 1, (*swarm).loseSite},
	}
}

// keepsCoreData reports whether planted bugs or fixedSeeds rely on a seed's plan without the losses of a core system.
func keepsCoreData(seed uint64) bool { return isPinnedSeed(seed) || seed <= 200 || seed == 26174162 }

// isPinnedSeed reports whether a seed's plan must not get another step. Planted bugs and fixedSeeds rely on what
// happens in these seeds, and an added step would move the second halves of the others.
func isPinnedSeed(seed uint64) bool {
	return seed <= 100 || slices.Contains([]uint64{100076, 322940976, 627541045, 627541329}, seed)
}

// drillKind is an action in which many things happen at once. It needs a world of its own shape, so it opens a run.
type drillKind struct {
	name          string
	perThousand   int    // of all seeds
	fixedSeeds    uint64 // CI runs it alone with the seeds from 1 to this one
	prepare, play func(*drill) error
}

func listDrills() []drillKind {
	return []drillKind{
		{"storm", 4, 2, func(*drill) error { return nil }, (*drill).playStorm},
		{"upgrade", 2, 1, (*drill).startWithoutMember, (*drill).playUpgrade},
		{"members", 2, memberFaults, (*drill).makeArchiveFolder, (*drill).playReplacement},
		{"backup", 2, 1, (*drill).makeArchiveFolder, (*drill).playRestore},
		{"reads", 2, 1, (*drill).makeArchiveFolder, (*drill).playHandovers},
		{"flood", 2, 1, (*drill).keepOneMachine, (*drill).playFlood},
		{"recovery", 16, uint64(len(lossPlans)), (*drill).planLoss, (*drill).playLoss},
		{"months", 4, 2, nil, nil}, // playMonths builds its world
		{"center", 4, 2, nil, nil}, // so does playCenter
		{"keys", 4, 2, (*drill).separateRings, (*drill).playKeyChanges},
		{"unfit", 2, 1, func(*drill) error { return nil }, (*drill).playUnfitLeader},
		{"repair", 8, 3, func(*drill) error { return nil }, (*drill).playCoreLoss},
	}
}

func isAction(name string) bool { return hasAction(listActions(), name) }

func hasAction(actions []action, name string) bool {
	return slices.ContainsFunc(actions, func(a action) bool { return a.name == name })
}

// TestEveryWriteIsAnAction fails if the platforms' API gets a call that the simulation does not make.
func TestEveryWriteIsAnAction(t *testing.T) {
	t.Parallel()
	exempt := []string{
		"searchGrants", "summarizeGrants", "quote", "searchPayments", "quotas", "statements", // these only read
	}
	var api struct {
		Paths map[string]map[string]any
	}
	text := readSource(t, filepath.Join("..", "serving", "api", "openapi.json"))
	if err := json.Unmarshal([]byte(text), &api); err != nil || len(api.Paths) == 0 {
		t.Fatalf("the API has %d paths: %v", len(api.Paths), err)
	}
	for path, methods := range api.Paths {
		for method, value := range methods {
			operation, isOperation := value.(map[string]any) // a path also has a list of parameters
			id, _ := operation["operationId"].(string)
			if isOperation && method != "get" && !slices.Contains(exempt, id) && !isAction(id) {
				t.Errorf("%s %s has no action. Add %q to listActions.", method, path, id)
			}
		}
	}
}
