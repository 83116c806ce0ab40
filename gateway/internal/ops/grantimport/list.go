package grantimport

// This file keeps the rows of a file as compressed parts. The file is read only once, so what is sent is exactly what
// was summed and approved, and a million rows need little memory.

import (
	"encoding/json"
	"slices"

	"github.com/klauspost/compress/s2"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/ledger"
)

// List has the valid rows of a file.
type List struct {
	Totals ledger.ImportTotals
	Parts  []*Part

	open []admin.GrantRow // of the last part, until it is full
	paid map[paidKey]int  // the last year that any row gives as paid
}

type paidKey struct {
	beneficiary digest
	purpose     policy.Purpose
}

// Part is the rows of one call.
type Part struct {
	Numbers []int // of the rows in the file
	Totals  ledger.ImportTotals

	packed        []byte
	beneficiaries []digest
}

// JSON returns the rows as they are sent. Their digest is taken of these bytes.
func (p *Part) JSON() ([]byte, error) { return s2.Decode(nil, p.packed) }

// Rows returns the rows.
func (p *Part) Rows() ([]admin.GrantRow, error) {
	data, err := p.JSON()
	if err != nil {
		return nil, err
	}
	var rows []admin.GrantRow
	err = json.Unmarshal(data, &rows)
	return rows, err
}

func (p *Part) pack(rows []admin.GrantRow) error {
	data, err := json.Marshal(rows)
	p.packed = slices.Clone(s2.Encode(nil, data)) //nolint:staticcheck // Nothing is stored in this format.
	return err
}

func (l *List) add(number int, row *admin.GrantRow, b *binding, beneficiary digest) error {
	if len(l.open) == 0 {
		l.Parts = append(l.Parts, new(Part))
	}
	p := l.Parts[len(l.Parts)-1]
	l.open = append(l.open, *row)
	p.Numbers, p.beneficiaries = append(p.Numbers, number), append(p.beneficiaries, beneficiary)
	p.Totals.Add(b.totals())
	l.Totals.Add(b.totals())
	for _, paid := range b.Origin.Paid {
		key := paidKey{beneficiary, paid.Purpose}
		l.paid[key] = max(l.paid[key], paid.Year)
	}
	if len(l.open) < ledger.ImportRowsMax {
		return nil
	}
	return l.closePart()
}

func (l *List) closePart() error {
	rows := l.open
	if l.open = l.open[:0]; len(rows) == 0 {
		return nil
	}
	return l.Parts[len(l.Parts)-1].pack(rows)
}

// finish gives all rows of a beneficiary the last year that any of them has paid. Otherwise another payer's mandate
// would pay that year again as soon as it is imported.
func (l *List) finish() error {
	if err := l.closePart(); err != nil || len(l.paid) == 0 {
		return err
	}
	for _, p := range l.Parts {
		rows, err := p.Rows()
		if err != nil {
			return err
		}
		for i := range rows {
			l.sharePaidYears(&rows[i], p.beneficiaries[i])
		}
		if err = p.pack(rows); err != nil {
			return err
		}
	}
	return nil
}

func (l *List) sharePaidYears(row *admin.GrantRow, beneficiary digest) {
	stated := row.Premiums
	row.Premiums = nil
	for _, purpose := range policy.PremiumPurposes() {
		p := admin.GrantPremium{Purpose: string(purpose)}
		if at := slices.IndexFunc(stated, func(s admin.GrantPremium) bool { return s.Purpose == p.Purpose }); at >= 0 {
			p = stated[at]
		}
		if p.PaidYear = l.paid[paidKey{beneficiary, purpose}]; p.Mandate || p.PaidYear != 0 {
			row.Premiums = append(row.Premiums, p)
		}
	}
}
