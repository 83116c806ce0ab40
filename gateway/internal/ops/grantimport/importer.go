package grantimport

// This file imports one part on the leader.

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"sync"
	"time"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/serving/service"
)

const (
	checksMax = 16 // rows whose people are checked at a time, which leaves the core systems room for payments
	// checkTime and settleTime add up to less than the time for which a follower waits for the leader.
	checkTime  = 8 * time.Second
	settleTime = 5 * time.Second
	asOfAgeMax = 366 // days
	keyLetters = 26
)

// Order is one part that an operator has sent. The node that received it has compared it with the approved import.
type Order struct {
	ImportID    string           `json:"import_id"` // empty for a dry run
	Part        int              `json:"part"`
	Platform    string           `json:"platform"`
	By          string           `json:"by"`
	Rows        []admin.GrantRow `json:"rows"`
	Unavailable []string         `json:"unavailable"`
	Correct     bool             `json:"correct,omitempty"`
	// Changes are those that a ledger.ReviewedCorrection covers.
	Changes []admin.GrantChange `json:"changes,omitempty"`
}

// importer imports one Order. Each row has its own item, so rows can be checked concurrently.
type importer struct {
	*service.Service

	job   *leader.Job
	order *Order
	rules *policy.Rules
	today date.Date
	items []item

	mu     sync.Mutex
	silent []string // regions that have failed to respond
}

// item is a row with its result, whose state is empty while the row is in progress.
type item struct {
	binding

	result     admin.GrantResult
	isCounted  bool                  // an earlier pass of this import has counted what the row has paid
	wasCounted bool                  // any import has done so
	correction *ledger.RowCorrection // binding then has the new values
	planned    *admin.GrantChange    // of a corrected row, and of a new row in a correction
}

// Import imports one part on the leader. After an error, the part must be sent again.
func Import(ctx context.Context, s *service.Service, o *Order) (admin.GrantResults, error) {
	im := &importer{Service: s, order: o, today: date.Of(s.Now()), items: make([]item, len(o.Rows))}
	im.job = leader.BeginJob(s.Log, "import of grants", "导入授权")
	defer im.job.End()
	im.job.SetProgress(int64(o.Part)*ledger.ImportRowsMax, 0)
	var err error
	if im.rules, err = s.Ledger.InForce().Rules.At(im.today); err != nil {
		return admin.GrantResults{}, err
	}
	for i := range o.Rows {
		im.parseItem(&o.Rows[i], &im.items[i])
	}
	for _, step := range []func(context.Context) error{im.describeEarlier, im.checkPeople, im.propose, im.settle} {
		if err = step(ctx); err != nil {
			return admin.GrantResults{}, err
		}
	}
	out := admin.GrantResults{Unavailable: im.silent}
	for i := range im.items {
		it := &im.items[i]
		if o.Correct && o.ImportID == "" {
			it.result.Key, it.result.Planned = it.Grant.Request.ID, it.planned
		}
		out.Results = append(out.Results, it.result)
	}
	return out, nil
}

// parseItem checks a row against this region's directory, rules and clock, and gives it its key.
func (im *importer) parseItem(in *admin.GrantRow, it *item) {
	b, problems := parseRow(in)
	if len(problems) > 0 {
		it.result = rejectForm(problems[0])
		return
	}
	b.Grant.Request = ledger.Request{Platform: ledger.ImportPlatform, ID: "import-" + im.hash(b.keyParts())}
	b.AsOf = cmp.Or(b.AsOf, im.today)
	b.Values, b.Consent = im.hashValues(&b.ImportRow), im.hash(b.keyParts()[:1])
	it.binding = b
}

func (im *importer) hash(parts []string) string {
	return ledger.TagPart(im.Vault.Hash, keyLetters, parts...)
}

func (im *importer) hashValues(row *ledger.ImportRow) string {
	values := (&binding{ImportRow: *row}).valueParts()
	if row.QuotaUsed > 0 {
		values = append(values, strconv.Itoa(im.rules.BenefitYear(row.AsOf)))
	}
	return im.hash(values)
}

// describeEarlier gives a result to the rows that were imported before, so that nobody is asked about them.
func (im *importer) describeEarlier(ctx context.Context) error {
	return im.readState(ctx, func(v ledger.View) error {
		for i := range im.items {
			it := &im.items[i]
			if it.result.State != "" {
				continue
			}
			last, err := v.CountedRow(it.Grant.Request.ID)
			it.wasCounted, it.isCounted = last != nil, last != nil && last.ImportID == im.order.ImportID
			if in := &im.order.Rows[i]; im.order.Correct {
				err = cmp.Or(err, im.keepRefusal(it, im.planCorrection(v, in, it)))
			} else {
				err = cmp.Or(err, describeImported(v, it, in.GrantID, im.today))
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}

func (im *importer) readState(ctx context.Context, read func(ledger.View) error) error {
	_, err := leader.ReadState(ctx, im.Log, im.Ledger, func(v ledger.View) (bool, error) { return true, read(v) })
	return err
}

// propose writes the rows that are still in progress as one log entry.
func (im *importer) propose(ctx context.Context) error {
	c := &ledger.ImportGrants{ImportID: im.order.ImportID, Part: im.order.Part, By: im.order.By}
	var sent, corrected []*item
	for i := range im.items {
		it := &im.items[i]
		if it.planned != nil && slices.Contains(im.order.Changes, *it.planned) {
			c.Approved = append(c.Approved, it.Grant.Request.ID)
		}
		switch {
		case it.result.State == "" && it.correction != nil:
			it.correction.New = it.ImportRow
			c.Corrections, corrected = append(c.Corrections, *it.correction), append(corrected, it)
		case it.result.State == "" || it.IsPartial:
			c.Rows, sent = append(c.Rows, it.ImportRow), append(sent, it)
		}
	}
	if sent = append(sent, corrected...); len(sent) == 0 {
		return nil
	}
	out, err := im.Vault.Propose(ctx, im.Log, c)
	if err != nil {
		return err
	}
	return im.readState(ctx, func(v ledger.View) error {
		for i, it := range sent {
			part := state.Part{Refused: string(out.Code)}
			if i < len(out.Parts) {
				part = out.Parts[i]
			}
			if err = im.describePart(v, it, part); err != nil {
				return err
			}
			addExcess(it, part)
		}
		return nil
	})
}

func (im *importer) describePart(v ledger.View, it *item, p state.Part) error {
	switch {
	case it.IsPartial && p.Refused == "":
		return nil
	case p.Refused != "":
		why := cmp.Or(p.Why, new(state.Explanation))
		it.result = resultOf(
			code.Refusal{Code: code.Code(p.Refused), Field: why.Field, Detail: why.Detail, DetailZH: why.DetailZH},
			it.beneficiary.Region)
		return nil
	case it.correction != nil:
		im.describeCorrected(it)
		return nil
	case im.order.ImportID == "" && !p.Replay:
		it.result = describeValid(it.Status.Final())
		return nil
	}
	err := describeImported(v, it, "", im.today)
	if !p.Replay && it.result.State == admin.GrantUnchanged {
		it.result.State = admin.GrantImported
	}
	return err
}

// settle waits until the core system holds the new wallets and the beneficiaries' homes have the new grants. Payments
// therefore never queue behind more than one part. A row whose wallet is not held yet waits.
func (im *importer) settle(ctx context.Context) error {
	wait, cancel := context.WithTimeout(ctx, settleTime)
	defer cancel()
	var homes []string
	for i := range im.items {
		it := &im.items[i]
		isSent := it.result.State == admin.GrantImported || it.result.State == admin.GrantCorrected && it.result.GrantID != ""
		if isSent && !slices.Contains(homes, it.beneficiary.Region) {
			homes = append(homes, it.beneficiary.Region)
		}
		if it.Grant.Terms.Limit == 0 || it.result.State != admin.GrantImported && it.result.State != admin.GrantUnchanged {
			continue
		}
		held, err := im.AwaitImportedWallet(wait, it.result.GrantID)
		if err != nil {
			return err
		}
		if !held {
			it.result = describeUnheld(it.result.GrantID)
		}
	}
	for _, home := range homes {
		if home != string(im.Self) {
			_ = im.Exchange.WaitForAcks(wait, federation.Region(home)) // the notices are sent until they arrive
		}
	}
	_ = im.job.Yield(wait, len(im.items)) // The part is imported, even if its time is over.
	return nil
}
