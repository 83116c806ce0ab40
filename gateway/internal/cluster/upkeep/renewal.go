package upkeep

// This file renews the region's signing and encryption keys.

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"log/slog"
	"slices"
	"time"

	"gongji/crypto"
	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/formats/papers"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/ledger"
)

const (
	// renewBefore leaves a month for the authority and the veto period, before the warning at 60 days.
	renewBefore = 150 * day
	keyAgeMin   = 90 * day // younger keys skip the region's yearly day
	answerDue   = 45 * day // The authority's status asks for a renewal after 30 days.
	yearDays    = 365

	droppedAfter = 60 * day // an expired signing key stays in the directory at least this long
)

// generated are the keys of a renewal that may not be in the state yet.
type generated struct {
	Number uint64 `json:"number"`
	Sign   string `json:"sign"`
	Seal   string `json:"seal"`
}

// StageOf returns the stage of the newest renewal, or "" if there has been none.
func StageOf(in *ledger.InForce) string {
	if in.Upkeep == nil || in.Upkeep.Renewal.Number == 0 {
		return ""
	}
	r := &in.Upkeep.Renewal
	switch _, listed := findListed(in, r.Sign); {
	case in.Upkeep.IsVetoed(r.Sign) || in.Upkeep.IsVetoed(r.Seal):
		return admin.RenewalVetoed
	case listed, len(r.Request) > 0 && isOutlived(in):
		return admin.RenewalListed
	case len(r.Request) > 0:
		return admin.RenewalRequested
	}
	return admin.RenewalPreparing
}

// isOutlived reports whether the directory has dropped every signing key from the time of the renewal. Other keys have
// then replaced the renewal's own, which must not be requested again.
func isOutlived(in *ledger.InForce) bool {
	ordered := in.Upkeep.Renewal.Ordered
	if in.Directory == nil || in.Directory.Issued().Sub(ordered) < droppedAfter {
		return false
	}
	hasLater := false
	if self, listed := in.Directory.Member(in.Self); listed {
		for _, key := range self.Keys {
			if key.Use != federation.UseSign || key.Revoked {
				continue
			}
			if hasLater = key.NotBefore.After(ordered); !hasLater {
				break
			}
		}
	}
	return hasLater
}

// lastYearlyDay returns the start of a region's newest yearly day. A digest of the code spreads these days evenly.
func lastYearlyDay(d crypto.Digester, region federation.Region, now time.Time) time.Time {
	sum := d.Sum([]byte("gongji renewal day "), []byte(region))
	number := 1 + int(binary.BigEndian.Uint32(sum[:])%yearDays)
	at := time.Date(date.YearOf(now), time.January, number, 0, 0, 0, 0, date.Beijing())
	if at.After(now) {
		return time.Date(date.YearOf(now)-1, time.January, number, 0, 0, 0, 0, date.Beijing())
	}
	return at
}

// isRenewalDue needs a state without a pending renewal. Vetoed and unrequested keys do not count as the region's.
func isRenewalDue(d crypto.Digester, in *ledger.InForce, unrequested []string, now time.Time) bool {
	if in.Directory == nil || now.Sub(in.Upkeep.Renewal.Ordered) < day ||
		slices.ContainsFunc(in.Upkeep.Vetoes, func(v access.Veto) bool { return now.Sub(v.At) < day }) {
		return false
	}
	if self, listed := in.Directory.Member(in.Self); !listed || self.State == federation.MemberClosed {
		return false
	}
	newest := make(map[federation.KeyUse]federation.Key)
	for _, key := range listLive(in, now) {
		if !in.Upkeep.IsVetoed(key.ID) && !slices.Contains(unrequested, key.ID) &&
			!key.NotAfter.Before(newest[key.Use].NotAfter) {
			newest[key.Use] = key
		}
	}
	yearly := lastYearlyDay(d, in.Self, now)
	return slices.ContainsFunc([]federation.Key{newest[federation.UseSign], newest[federation.UseSeal]},
		func(key federation.Key) bool {
			return !now.Before(key.NotBefore) && (key.NotAfter.Sub(now) < renewBefore || yearly.Sub(key.NotBefore) > keyAgeMin)
		})
}

// renewKeys takes the next step of a renewal.
func (k *Keeper) renewKeys(ctx context.Context, _ bool) error {
	in := k.Ledger.InForce()
	r := &in.Upkeep.Renewal
	switch stage := StageOf(&in); {
	case stage == admin.RenewalPreparing && r.Sign == "":
		return k.generateKeys(ctx, r.Number)
	case stage == admin.RenewalPreparing:
		return k.requestKeys(ctx, &in)
	case stage == admin.RenewalRequested || !isRenewalDue(k.Suite, &in, k.listUnrequested(), k.Now()):
		return nil
	}
	return k.propose(ctx, &access.OrderRenewal{After: r.Number})
}

func (k *Keeper) readGenerated() generated {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.generated
}

// generateKeys continues the work of an earlier leader with a device, which may have taken the last spare key pair.
func (k *Keeper) generateKeys(ctx context.Context, number uint64) error {
	g := k.readGenerated()
	if g.Number != number {
		g = generated{Number: number}
	}
	all, _, failed := k.compareVoters(ctx)
	for _, h := range all {
		if h.Generated.Number == number && h.Match == deviceSame {
			g.Sign, g.Seal = cmp.Or(g.Sign, h.Generated.Sign), cmp.Or(g.Seal, h.Generated.Seal)
		}
	}
	err := cmp.Or(failed...)
	if g.Sign == "" && err == nil {
		g.Sign, err = k.Ring.Generate(crypto.UseSign)
	}
	if g.Seal == "" && err == nil {
		g.Seal, err = k.Ring.Generate(crypto.UseDecrypt)
	}
	k.mu.Lock()
	k.generated = g
	k.mu.Unlock()
	if err != nil {
		return err
	}
	return k.propose(ctx, &access.NoteRenewal{Number: number, Sign: g.Sign, Seal: g.Seal})
}

// requestKeys records the request when every voter and the kit have the keys.
func (k *Keeper) requestKeys(ctx context.Context, in *ledger.InForce) error {
	r, all := &in.Upkeep.Renewal, k.survey(ctx)
	mayHave := func(h holder) bool { return h.Keys == nil || h.Keys[r.Sign] != nil && h.Keys[r.Seal] != nil }
	if len(all) > 0 && !slices.ContainsFunc(all, mayHave) { // they were lost with the node that generated them
		return k.propose(ctx, &access.OrderRenewal{After: r.Number, By: r.By, Second: r.Second})
	}
	if err := errors.Join(k.awaitVoters(all, r.Sign, r.Seal), k.AwaitKit(r.Sign, r.Seal)); err != nil {
		return err
	}
	body := papers.Renewal{Region: k.Config.Region, Made: k.Now().UTC().Truncate(time.Second), Sign: r.Sign, Seal: r.Seal}
	if r.By != "" {
		body.Officers = []string{r.By, r.Second}
	}
	var name string
	if in.Directory != nil {
		if self, listed := in.Directory.Member(k.self); listed {
			name = self.Name
		}
	}
	var err error
	if body.CSR, err = k.NewRequest(name, r.Sign, r.Seal); err != nil {
		return err
	}
	request, err := k.signRenewal(in, body)
	if err == nil {
		err = k.propose(ctx, &access.NoteRenewal{Number: r.Number, Sign: r.Sign, Seal: r.Seal, Request: request})
	}
	if err == nil {
		k.Audit("renewal_requested", slog.String("keys", r.Sign+" "+r.Seal))
	}
	return err
}

// signRenewal signs with the current key, or with the new one if no key is valid.
func (k *Keeper) signRenewal(in *ledger.InForce, body papers.Renewal) ([]byte, error) {
	return papers.Sign(body, func(message []byte) (string, []byte, error) {
		id, signature, err := k.Sign(message)
		if errors.Is(err, crypto.ErrNoKey) || err == nil && !k.maySign(in, id) {
			id = body.Sign
			signature, err = k.Ring.Sign(id, message)
		}
		return id, signature, err
	})
}

func (k *Keeper) maySign(in *ledger.InForce, id string) bool {
	return slices.ContainsFunc(ListSignKeys(in, k.Now(), 0), func(key federation.Key) bool { return key.ID == id })
}

// readRequest returns the request of a renewal. If its key has expired or was revoked since, the same body is signed
// again, which keeps the fingerprint.
func (k *Keeper) readRequest(in *ledger.InForce) ([]byte, error) {
	request := in.Upkeep.Renewal.Request
	paper, err := papers.Read[papers.Renewal](request)
	if err != nil || paper.KeyID == paper.Body.Sign || k.maySign(in, paper.KeyID) {
		return request, err
	}
	return k.signRenewal(in, paper.Body)
}

// DescribeRenewal returns the newest renewal. Its stage is empty if there has been none.
func (k *Keeper) DescribeRenewal(ctx context.Context) (admin.Renewal, error) {
	in, err := k.readNewest(ctx)
	out := admin.Renewal{Stage: StageOf(&in)}
	if err != nil || out.Stage == "" {
		return out, err
	}
	r := &in.Upkeep.Renewal
	out.Ordered, out.By, out.Second, out.Sign, out.Seal = r.Ordered, r.By, r.Second, r.Sign, r.Seal
	if out.Stage == admin.RenewalRequested {
		out.Request, err = k.readRequest(&in)
	}
	return out, err
}
