package rounds

// This file says what is signed, and checks what other regions hand in.

import (
	"fmt"
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
)

// A round with its signatures, its marks, or a list of heads each fit into one message (federation.BodyMax).
const (
	partiesMax  = 64
	linesMax    = 1000
	headsMax    = 800
	netHeadsMax = 300 // for a peer with an inbox, whose heads are larger
	stoppedMax  = 400
	waitingMax  = 100
)

// FormatRound is the text on which all parties agree. Amounts are in fen.
func FormatRound(r *ledger.Round) string {
	head := fmt.Sprintf("month %s organizer %s at %s fewest %t\n", ledger.FormatMonth(r.Month), r.Organizer,
		r.At.UTC().Format(time.RFC3339Nano), r.Fewest)
	var text []byte
	if r.Net == nil {
		text = ledger.AppendLines([]byte("gongji clearing 1\n"+head), r.Lines)
	} else {
		text = appendNet([]byte("gongji clearing 2\n"+head), r.Net)
	}
	for _, t := range r.Transfers {
		text = fmt.Appendf(text, "%s pays %s %d\n", t.From, t.To, t.Amount.Fen())
	}
	return string(text)
}

// FormatMark returns who signs a mark, and what.
func FormatMark(r *ledger.Round, m *ledger.TransferMark) (federation.Region, string) {
	t := r.Transfers[m.Transfer]
	by, word := t.From, "paid"
	if m.Received {
		by, word = t.To, "received"
	}
	return by, fmt.Sprintf("gongji transfer 1\nround %s\n%s pays %s %d\n%s at %s reference %s\n", r.ID, t.From, t.To,
		t.Amount.Fen(), word, m.By.At.UTC().Format(time.RFC3339), m.Reference)
}

func (c *Clearer) nameRound(r *ledger.Round) string {
	sum := c.Sealer.Hash([]byte(FormatRound(r)))
	return fmt.Sprintf("%s-%x", ledger.FormatMonth(r.Month), sum[:12])
}

// isLineUpTo checks the region codes too: a line feed in one would give two different rounds the same text.
func isLineUpTo(l ledger.ClearingLine, last date.Date) bool {
	return l.A.Valid() && l.B.Valid() && l.A < l.B && ledger.IsMonthUpTo(l.Month, last) &&
		l.Days>>(ledger.FindMonthEnd(l.Month)-l.Month+1) == 0 &&
		min(l.AToB, l.BToA) >= -money.Max && max(l.AToB, l.BToA) <= money.Max
}

// isSound reports whether a line round has each line once, and transfers that settle exactly its lines. How they were
// found is the organizer's affair, so versions may differ in that.
func (c *Clearer) isSound(r *ledger.Round) bool {
	if r.Net != nil {
		return false
	}
	parties := r.ListParties()
	ok := r.Organizer.Valid() && ledger.IsMonthUpTo(r.Month, c.FindLastMonth()) && len(r.Lines) <= linesMax &&
		len(parties) <= partiesMax && len(r.Transfers) < len(parties) && slices.Contains(parties, c.Self)
	for i, l := range r.Lines {
		ok = ok && isLineUpTo(l, r.Month) && (i == 0 || ledger.CompareLines(r.Lines[i-1], l) < 0)
	}
	return ok && areSettled(sumPositions(r.Lines), r.Transfers) && r.ID == c.nameRound(r)
}

// areSettled reports whether transfers bring all net positions to zero, and none beyond zero. It changes nets.
func areSettled(nets map[federation.Region]money.Amount, transfers []ledger.Transfer) bool {
	seen := map[federation.Region]bool{}
	for _, t := range transfers {
		if t.Amount <= 0 || t.Amount > min(-nets[t.From], nets[t.To]) || seen[t.From+t.To] {
			return false
		}
		nets[t.From], nets[t.To], seen[t.From+t.To] = nets[t.From]+t.Amount, nets[t.To]-t.Amount, true
	}
	for _, net := range nets {
		if net != 0 {
			return false
		}
	}
	return true
}
