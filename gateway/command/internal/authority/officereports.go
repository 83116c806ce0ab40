package authority

// This file collects the members' daily reports from the federation authority's inbox. Every member can write there,
// and a thief can sign with a stolen key. So every report counts, not only the newest, and everything that is
// kept has a limit.

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"slices"
	"time"

	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/command/internal/kafkacmd"
	"gongji/gateway/internal/formats/papers"
	"gongji/gateway/internal/support/textfile"
)

const (
	reportsName = "reports.json"

	reportMax   = 16 << 10        // bytes of a report
	renewalMax  = 4 << 10         // bytes of a renewal request
	wordMax     = 64              // bytes of a release or a key's ID
	requestsMax = 8               // renewal requests of one member
	vetoesMax   = 32              // vetoes of one member that name no known key
	digestsMax  = 128             // reports of one member that are recognized if they are read again
	inboxTime   = 2 * time.Minute // for reading; the next run continues
	// reportKept is how long a request or a veto counts after the last report that had it.
	reportKept = 45 * oneDay
	oneDay     = 24 * time.Hour
)

// reportStore is the content of reports.json.
type reportStore struct {
	Offset  int64                                `json:"offset"` // of the next record in the inbox
	Read    time.Time                            `json:"read"`   // when the inbox was last read to its end
	Members map[federation.Region]*memberReports `json:"members"`
}

type memberReports struct {
	Newest   papers.Report         `json:"newest"` // without its renewal and vetoes
	Requests []*storedRequest      `json:"requests,omitempty"`
	Vetoes   map[string]storedVeto `json:"vetoes,omitempty"`  // by the ID of the vetoed key
	Overflow time.Time             `json:"overflow,omitzero"` // when a request was last dropped for lack of room
	Digests  []string              `json:"digests,omitempty"` // of the last reports that had a request

	Ran bool `json:"ran,omitempty"` // a published key has signed a report that does not count otherwise
}

func (m *memberReports) hasRun() bool { return m.Ran || !m.Newest.Made.IsZero() }

type storedRequest struct {
	Paper     json.RawMessage `json:"paper"`
	Seen      time.Time       `json:"seen"`
	Confirmed bool            `json:"confirmed,omitempty"` // by a typed fingerprint
	Early     bool            `json:"early,omitempty"`     // with --not-before
	Dismissed bool            `json:"dismissed,omitempty"` // because another one was confirmed
}

type storedVeto struct {
	By    string    `json:"by"` // the key that signed the report
	First time.Time `json:"first"`
	Seen  time.Time `json:"seen"`
}

func (s *storedRequest) read() papers.Paper[papers.Renewal] {
	paper, _ := papers.Read[papers.Renewal](s.Paper) // an unreadable one fails its verification
	return paper
}

func (o OfficeFolder) readReports() (*reportStore, error) {
	const storeMax = 64 << 20
	store, err := cli.ParseFile(o.Path(reportsName), storeMax, cli.ParseJSON[reportStore])
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	if store.Members == nil {
		store.Members = map[federation.Region]*memberReports{}
	}
	maps.DeleteFunc(store.Members, func(_ federation.Region, m *memberReports) bool {
		return m == nil || slices.Contains(m.Requests, nil)
	})
	return &store, err
}

func (s *reportStore) of(code federation.Region) *memberReports {
	if s.Members[code] == nil {
		s.Members[code] = &memberReports{}
	}
	return s.Members[code]
}

func findKey(m federation.Member, id string) (federation.Key, bool) {
	if i := slices.IndexFunc(m.Keys, func(k federation.Key) bool { return k.ID == id }); i >= 0 {
		return m.Keys[i], true
	}
	return federation.Key{}, false
}

// isSignedBy reports whether a paper is signed with a valid signing key of the member.
func isSignedBy[T papers.Body](paper papers.Paper[T], m federation.Member, now time.Time) bool {
	k, listed := findKey(m, paper.KeyID)
	return listed && k.Use == federation.UseSign && !k.Revoked && k.ValidAt(now) &&
		paper.Verify(emm.New(), k.Public) == nil
}

// take stores what a record of the inbox says, and reports whether it is a genuine, recent report.
func (s *reportStore) take(record []byte, members []federation.Member, now time.Time) bool {
	if len(record) > reportMax {
		return false
	}
	paper, err := papers.Read[papers.Report](record)
	report := paper.Body
	m, listed := findMember(members, federation.Region(report.Region))
	if err != nil || !listed || report.Made.After(now.Add(oneDay)) || now.Sub(report.Made) > reportKept ||
		len(report.Release) > wordMax || len(report.Renewal) > renewalMax || !isSignedBy(paper, m, now) {
		return false
	}
	own := s.of(m.Code)
	if len(report.Renewal) > 0 && string(report.Renewal) != "null" {
		if own.noteNew(record) {
			own.predateVetoes(report.Renewal, report.Made)
		}
		own.addRequest(report.Renewal, report.Made, requestsMax)
	}
	for _, id := range report.Vetoes {
		own.addVeto(m, id, storedVeto{By: paper.KeyID, First: report.Made, Seen: report.Made})
	}
	if report.Renewal, report.Vetoes = nil, nil; !report.Made.Before(own.Newest.Made) {
		own.Newest = report
	}
	return true
}

// addRequest returns the stored request, or nil if the member has too many. A resent request counts once, and its
// newest signature is kept.
func (m *memberReports) addRequest(text []byte, seen time.Time, limit int) *storedRequest {
	added := &storedRequest{Paper: text, Seen: seen}
	fingerprint := added.read().Fingerprint(emm.New())
	for _, s := range m.Requests {
		if s.read().Fingerprint(emm.New()) == fingerprint {
			if !seen.Before(s.Seen) {
				s.Paper, s.Seen = text, seen
			}
			return s
		}
	}
	if len(m.Requests) >= limit {
		m.Overflow = seen
		return nil
	}
	m.Requests = append(m.Requests, added)
	return added
}

// noteNew remembers a record, and reports whether it is read for the first time. The report's own time cannot show
// that, because a thief may choose it. A forgotten record at worst causes an exception.
func (m *memberReports) noteNew(record []byte) bool {
	sum := emm.New().Sum(record)
	digest := hex.EncodeToString(sum[:16])
	if slices.Contains(m.Digests, digest) {
		return false
	}
	m.Digests = append(m.Digests[max(len(m.Digests)+1-digestsMax, 0):], digest)
	return true
}

// predateVetoes makes the stored vetoes of a request older than a report that has followed them in the inbox. A thief
// could otherwise postdate a veto, and the request would seem withdrawn.
func (m *memberReports) predateVetoes(request []byte, seen time.Time) {
	body := (&storedRequest{Paper: request}).read().Body
	for _, id := range []string{body.Sign, body.Seal} {
		if veto, found := m.Vetoes[id]; found && !seen.After(veto.First) {
			veto.First = seen.Add(-time.Second)
			m.Vetoes[id] = veto
		}
	}
}

func (m *memberReports) requestsKey(id string) bool {
	return slices.ContainsFunc(m.Requests, func(s *storedRequest) bool {
		body := s.read().Body
		return body.Sign == id || body.Seal == id
	})
}

// addVeto always has room for the veto of a known key, so that invented vetoes cannot displace it.
func (m *memberReports) addVeto(member federation.Member, id string, veto storedVeto) {
	old, known := m.Vetoes[id]
	if _, listed := findKey(member, id); len(id) > wordMax ||
		!known && !listed && len(m.Vetoes) >= vetoesMax && !m.requestsKey(id) {
		return
	}
	if known {
		veto.First = old.First
	}
	if m.Vetoes == nil {
		m.Vetoes = map[string]storedVeto{}
	}
	m.Vetoes[id] = veto
}

// forgetOld keeps a request whose key is still to become valid, and a veto as long as its request.
func (m *memberReports) forgetOld(member federation.Member, now time.Time) {
	m.Requests = slices.DeleteFunc(m.Requests, func(s *storedRequest) bool {
		k, listed := findKey(member, s.read().Body.Sign)
		return now.Sub(s.Seen) > reportKept && (!listed || !now.Before(k.NotBefore))
	})
	maps.DeleteFunc(m.Vetoes, func(id string, v storedVeto) bool {
		return now.Sub(v.Seen) > reportKept && !m.requestsKey(id)
	})
}

// collect reads the inbox up to the end that it has now, and saves what it has read even after an error.
func (r *renewals) collect(ctx context.Context, p *cli.Program, f kafkacmd.Flags, members []federation.Member) error {
	bus, err := f.OpenBus()
	if err != nil {
		return err
	}
	defer func() { _ = bus.Close() }()
	ctx, cancel := context.WithTimeout(ctx, inboxTime)
	defer cancel()
	s, taken, skipped := r.store, 0, 0
	end, err := bus.End(ctx, federation.OfficeInbox())
	if err == nil && s.Offset > end { // Kafka has lost the topic
		s.Offset = 0
	}
	for err == nil && s.Offset < end {
		var records []federation.Record
		var next int64
		if records, next, err = bus.Fetch(ctx, federation.OfficeInbox(), s.Offset); err == nil {
			s.Offset = next
		}
		for _, record := range records {
			if s.take(record.Value, members, r.now) {
				taken++
			} else {
				skipped++
				r.noteRunning(record.Value)
			}
		}
	}
	if err != nil {
		err = cli.Errorf("%w (%w)", cli.RefuseWith("the inbox was not read to its end: repeat the command, which continues "+
			"there", "收件箱未读完：请重新执行命令，它会从中断处继续"), kafkacmd.Explain(err, f.Brokers))
	} else {
		s.Read = r.now
	}
	return errors.Join(err, r.save(), p.PrintPair("reports read: %d, invalid or outdated records skipped: %d",
		"已读取报告 %d 份，跳过无效或过时的记录 %d 条", taken, skipped))
}

// noteRunning recognizes a report that is outdated, or whose key the draft revokes.
func (r *renewals) noteRunning(record []byte) {
	if r.live == nil || len(record) > reportMax {
		return
	}
	paper, _ := papers.Read[papers.Report](record) // an unreadable one names no member
	m, listed := findMember(r.live.Members(), federation.Region(paper.Body.Region))
	if k, _ := findKey(m, paper.KeyID); listed && !r.store.of(m.Code).hasRun() {
		r.store.of(m.Code).Ran = paper.Verify(emm.New(), k.Public) == nil
	}
}

func (r *renewals) save() error { return writeOfficeJSON(r.office.Path(reportsName), r.store) }

func (r *renewals) allFollowRoots() bool { return r.live == nil || len(r.listNotFollowing()) == 0 }

// listNotFollowing returns the members that are not closed, and not known to follow a succession of root keys.
func (r *renewals) listNotFollowing() []string {
	var codes []string
	for _, m := range r.live.Members() {
		own := r.store.Members[m.Code]
		if m.State == federation.MemberClosed || own != nil && !isBeforeSupported(own.Newest) {
			continue
		}
		// Earlier releases cannot use an invitation. Other members have another kind of request, or none.
		text, _ := textfile.Read(r.office.requestPath(m.Code), DraftMax)
		if papers.KindOf(text) != (papers.JoinRequest{}).Kind() {
			codes = append(codes, string(m.Code))
		}
	}
	return codes
}
