package admin

import (
	"crypto/sha256"
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/adapters/adaptertest"
	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/ops/approval"
)

// sampleAct is the command that a call of two persons stores, and words that its English summary must have.
type sampleAct struct {
	command state.Command
	words   string
}

func sampleActs(t *testing.T) map[string]sampleAct {
	t.Helper()
	issued := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	directory, err := federation.SignDirectory(federation.DirectoryData{
		Version: 1, Issued: issued, Expires: issued.AddDate(0, 1, 0),
		Members: []federation.Member{{Code: "310000", Name: "上海", State: federation.MemberPaused, Protocol: 1}},
	}, func([]byte) (string, []byte, error) { return "root", []byte("signed"), nil })
	if err != nil {
		t.Fatal(err)
	}
	lost := ledger.Amendment{Old: ledger.PairMovement{ID: "h-110000-1-1", Amount: 500}}
	lost.New.ID = lost.Old.ID
	entries := []ledger.Entry{{Kind: ledger.EntryCredit, Amount: 100}, {Kind: ledger.EntryCorrectDown, Amount: 250}}
	key := access.PlatformKey{ID: "k1", Platform: "his", Roles: []string{"payment", "for:all"}}
	claim := ledger.Irregular{ID: "h-1", Kind: ledger.IrregularClaim, Amount: 100}
	judge := func(why string) *ledger.JudgeRound {
		round := ledger.Round{ID: "r1", Transfers: []ledger.Transfer{{From: "110000", To: "310000", Amount: 700}}}
		return &ledger.JudgeRound{Round: round, Verdict: ledger.RoundVerdict{Why: why}}
	}
	book := func(kind string) *ledger.BookBank {
		return &ledger.BookBank{Kind: kind, Entries: []ledger.BankEntry{{ID: "b-1", Amount: 900, Why: "wrong_account"}}}
	}
	return map[string]sampleAct{
		"operators":                {&access.PutOperator{Role: operator.RoleSecurity}, "the role security officer"},
		"operators/{name}/unlock":  {&access.SetOperatorState{Name: "li"}, "unlock the operator li"},
		"holds/{id}/force-release": {&ledger.ForceRelease{HoldID: "h-1"}, "This region has no such hold."},
		"core/repair":              {&ledger.RepairCore{Older: issued}, "a time before 2026-01-01 08:00:00"},
		"directory":                {&ledger.SetDirectory{Signed: directory}, "Added: member 310000 上海 (paused)"},
		"platforms":                {&access.RegisterPlatform{Platform: key}, "other platforms that it may act for: all"},
		"notices/allow":            {&ledger.AllowAddress{URL: "https://a.example"}, "notices at https://a.example"},
		"keyring/{id}/destroy":     {&ledger.DestroyKey{ID: "k2"}, "permanently destroy the key k2"},
		"upkeep":                   {&access.SetUpkeep{Recovery: make([]access.RecoveryKey, 1)}, "key (kept offline)"},
		"keys/renewal":             {&access.OrderRenewal{}, "renew the signing and encryption keys"},
		"links/{peer}/epoch":       {&ledger.BeginEpoch{Peer: "310000"}, "restart the link with region 310000"},
		"links/{peer}/resume":      {&ledger.ResumeLink{Peer: "310000"}, "resume the link that region 310000"},
		"links/{peer}/accept":      {&ledger.AcceptDifferences{Peer: "310000"}, "differences with region 310000"},
		"recovery/begin":           {&ledger.BeginRecovery{Generation: 7}, "New generation: 7"},
		"recovery/finish":          {&ledger.FinishRecovery{}, "revocations of platform keys"},
		"links/{peer}/ignore":      {&ledger.IgnorePeer{Peer: "310000"}, "may be paid twice"},
		"holds/{id}/attribute":     {&ledger.AttributeHold{HoldID: "h-1", GrantID: "g-2"}, "hold h-1 to grant g-2"},
		"recovery/attribute":       {&ledger.AttributeHolds{List: make([]ledger.AttributeHold, 2)}, "attribute 2 holds"},
		"book/reviewed-entries":    {&ledger.PostEntries{Entries: entries}, "count 2, sum ¥3.50"},
		"book/openings":            {&ledger.CorrectOpenings{List: []ledger.OpeningCorrection{{Old: 9}}}, "¥0.09 to ¥0.00"},
		"members":                  {&access.OrderMembers{ID: "n4", Peer: "d:1"}, "add the node n4 at d:1"},
		"members/{id}/replace":     {&access.OrderMembers{ID: "n4", Peer: "d:1", Leaves: "n3"}, "n3 with n4 at d:1"},
		"members/{id}/move":        {&access.OrderMembers{ID: "n3", Peer: "d:1", From: "c:1"}, "n3 from c:1 to d:1"},
		"members/{id}/remove":      {&access.OrderMembers{Leaves: "n3"}, "remove the node n3"},
		"pauses/{region}/reopen":   {&ledger.Reopen{Region: "110000"}, "reopen all payments of this region"},
		"retention/delete":         {&ledger.OrderDeletion{Through: ledger.ArchiveMarks{Payments: 7}}, "archives: 1 to 7"},
		"clearing/confirm":         {&ledger.MarkTransfers{ID: "r1"}, "transfer of clearing round r1"},
		"clearing/match":           {book(ledger.BookMatch), "WARNING: it stays open. Export"},
		"clearing/assign":          {book(ledger.BookAssign), "list as open ¥9.00 (count 1)"},
		"clearing/reverse":         {book(ledger.BookReverse), "reverse a match: list as open ¥9.00 (count 1)"},
		"clearing/accept":          {judge(ledger.RoundAccepted), "r1: outgoing transfers of ¥7.00 (count 1)"},
		"clearing/reject":          {judge(ledger.RoundRejected), "reject clearing round r1"},
		"clearing/close-out":       {judge(ledger.RoundAlone), "¥7.00 from 110000 to 310000"},
		"clearing/settle":          {&ledger.SettleIrregular{Item: claim, End: ledger.EndWrittenOff}, "h-1 as written off"},
		"reconcile/{peer}/accept":  {&ledger.AmendDays{Amendments: []ledger.Amendment{lost}}, "receives ¥5.00 less"},
	}
}

// TestEveryActHasASummary: each call of two persons has a summary in both languages, which says what cannot be
// undone. A new call fails here until it has a sample above and a case in approval.Reader.Summarize.
func TestEveryActHasASummary(t *testing.T) {
	t.Parallel()
	samples := sampleActs(t)
	reader := approval.Reader{
		View:    ledger.View{View: access.View{State: adaptertest.NewTxn()}},
		InForce: ledger.InForce{Self: "110000"},
		Hash:    func(parts ...[]byte) [32]byte { return sha256.Sum256(slices.Concat(parts...)) },
	}
	for _, r := range new(Server).routes() {
		if r.change == nil {
			continue
		}
		sample := samples[strings.TrimPrefix(r.pattern, "POST /admin/v1/")]
		s, err := reader.Summarize(sample.command)
		if err != nil {
			t.Errorf("%s: %v", r.pattern, err)
			continue
		}
		text, err := json.Marshal(s)
		if err != nil || !strings.Contains(string(text), sample.words) || strings.Contains(string(text), "%!") {
			t.Errorf("%s: want %q in %s, %v", r.pattern, sample.words, text, err)
		}
		for _, w := range []admin.Words{s.Title, s.Irreversible} {
			if w.ZH == "" || w.EN == "" || w.ZH == w.EN {
				t.Errorf("%s: a language is missing in %+v", r.pattern, w)
			}
		}
	}
}
