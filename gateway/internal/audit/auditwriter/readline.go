package auditwriter

// This file defines the line of a read: how it is written, and how a search recognizes the people in it.
//
// A masked number fits many people, so a line also has an index. That is the region's random person number, which
// survives a rotation of the token key. A person whom the region does not store has the start of the keyed token
// instead. Once that key has been replaced, only the masked number identifies such a person.

import (
	"encoding/hex"
	"slices"
	"strconv"
	"strings"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

// The attributes of a read, besides attrPeer.
const (
	attrPlatform = "platform"
	attrKey      = "key"
	attrPersons  = "persons" // masked numbers, of which the first belongs to attrIndex
	attrIndex    = "index"
	attrList     = "list"
	attrIDs      = "ids" // continued in ids_2 and so on
	attrBatch    = "batch"
)

const (
	tokenBytes = 8 // of a token in an index
	// unknownToken is the index of a person whose token could not be computed. It names no key.
	unknownToken = "?:"
	// namedIDsMax is the number of IDs up to which their people are looked up. A longer list has only its IDs.
	namedIDsMax = 8
)

// NameList names the payments and refunds that a platform made on one day.
func NameList(platform string, day date.Date) string { return day.String() + "/" + platform }

// IndexToken returns the index of a person whom the region does not store.
func IndexToken(t ledger.PersonToken) string {
	return t.Key + ":" + hex.EncodeToString(t.Token[:tokenBytes])
}

// ReadSubject is what a line says about the people who were read.
type ReadSubject struct {
	Mask, Index string // of the person whom the request named, or of a payment's beneficiary
	List        string
	IDs         []string
	Lost        bool // the line only counts reads that exceeded the budget, so it may concern anybody
}

// ParseRead reports whether a line is about reads of a platform or a peer, and returns its subject.
func ParseRead(l *auditlog.Line) (ReadSubject, bool) {
	s := ReadSubject{Lost: l.Event == overflowEvent && l.Object != ""}
	if !s.Lost && l.Event != platformReadEvent && l.Event != peerReadEvent {
		return s, false
	}
	for _, a := range l.Attrs {
		switch name, _, _ := strings.Cut(a.Name, "_"); name {
		case attrPersons:
			s.Mask, _, _ = strings.Cut(a.Value, " ")
		case attrIndex:
			s.Index = a.Value
		case attrList:
			s.List = a.Value
		case attrIDs:
			s.IDs = append(s.IDs, strings.Fields(a.Value)...)
		}
	}
	return s, true
}

// markBatch writes the number of lines into the first line of a batch of reads.
func markBatch(lines []auditlog.Line) {
	if len(lines) > 1 {
		lines[0].Attrs = append(lines[0].Attrs, auditlog.Attr{Name: attrBatch, Value: strconv.Itoa(len(lines))})
	}
}

// CountBatch returns the number of consecutive lines of reads that begin with a line, or 0 if the line does not say.
// A search for other events can skip them.
func CountBatch(l *auditlog.Line) int {
	at := slices.IndexFunc(l.Attrs, func(a auditlog.Attr) bool { return a.Name == attrBatch })
	if _, isRead := ParseRead(l); at < 0 || !isRead {
		return 0
	}
	n, _ := strconv.Atoi(l.Attrs[at].Value) // markBatch has written it.
	return n
}

func (r *Read) maskPerson() []string {
	if r.Person == nil {
		return nil
	}
	return []string{r.Person.Number.Mask()}
}

// listAttrs leaves room for attrBatch, because a read has either a list or IDs, and either a key or a peer.
func (r *Read) listAttrs(masks []string, index string) []auditlog.Attr {
	attrs := slices.DeleteFunc([]auditlog.Attr{
		{Name: attrPlatform, Value: r.Platform},
		{Name: attrKey, Value: r.Key},
		{Name: attrPeer, Value: r.Peer},
		{Name: attrPersons, Value: strings.Join(masks, " ")},
		{Name: attrIndex, Value: index},
		{Name: attrList, Value: r.List},
	}, func(a auditlog.Attr) bool { return a.Value == "" })
	others := len(attrs)
	for _, id := range r.IDs {
		switch last := len(attrs) - 1; {
		case last < others:
			attrs = append(attrs, auditlog.Attr{Name: attrIDs, Value: id})
		case len(attrs[last].Value)+len(id) < auditlog.TextMax:
			attrs[last].Value += " " + id
		default:
			attrs = append(attrs, auditlog.Attr{Name: attrIDs + "_" + strconv.Itoa(last-others+2), Value: id})
		}
	}
	return attrs
}

func (a *Writer) describeRead(r *readRecord) auditlog.Line {
	event, result := platformReadEvent, auditlog.ResultDone
	if r.lost {
		event = overflowEvent
	} else if r.Peer != "" {
		event = peerReadEvent
	}
	if r.lost || r.Refused {
		result = auditlog.ResultRefused
	}
	return auditlog.Line{
		SeenAt: r.at, Node: a.Node, Event: event, Object: r.Call, Result: result, Count: r.count,
		Attrs: r.listAttrs(a.findPersons(&r.Read)),
	}
}

// findPersons returns the masked numbers and the index of a read. It ignores errors of the keys and the state, because
// the line must be written anyway. A search then finds it by the masked number or by the IDs.
func (a *Writer) findPersons(r *Read) ([]string, string) {
	masks, tokens := r.maskPerson(), ledger.Tokens(nil)
	if r.Person != nil {
		var err error
		if tokens, err = a.Vault.Tokens(*r.Person); err != nil {
			return masks, unknownToken
		}
	}
	index, _ := leader.ReadOwnState(a.Log, a.Ledger, func(v ledger.View) (string, error) {
		if r.Person == nil && len(r.IDs) <= namedIDsMax {
			masks, tokens = findParties(v, r.IDs)
		}
		if len(tokens) == 0 {
			return "", nil
		}
		if found, _ := v.FindPerson(tokens); found.No != "" {
			return found.No, nil
		}
		return IndexToken(tokens[0]), nil
	})
	return masks, index
}

// findParties returns the masked beneficiaries and payers of sorted IDs, and the tokens of the first beneficiary if
// that is a payment's.
func findParties(v ledger.View, ids []string) ([]string, ledger.Tokens) {
	var masks []string
	var tokens ledger.Tokens
	add := func(mask string) {
		if mask != "" && !slices.Contains(masks, mask) {
			masks = append(masks, mask)
		}
	}
	for _, id := range slices.Backward(ids) { // Payments come first.
		if p, _ := v.Payment(id); p != nil {
			if masks == nil {
				tokens = p.Beneficiary.Tokens()
			}
			add(p.Beneficiary.MaskedNumber)
			for _, leg := range p.Legs {
				add(leg.Payer)
			}
		} else if g, _ := v.Grant(id); g != nil {
			add(findMask(v, string(g.Beneficiary)))
			add(findMask(v, string(g.Payer)))
		}
	}
	return masks, tokens
}

func findMask(v ledger.View, no string) string {
	if p, _ := v.Person(no); p != nil {
		return p.MaskedNumber
	}
	return ""
}
