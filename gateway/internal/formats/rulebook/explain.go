package rulebook

// This file explains the decision about a hold in sentences, in English and Chinese.

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/internal/bilingual"
)

// ErrDecision: a decision whose amounts, share or limits cannot be read.
var ErrDecision = errors.New("rulebook: invalid decision record")

// Decisions is what an operator is given of a payment at a payer's home region.
type Decisions struct {
	PaymentID string     `json:"payment_id"`
	Region    string     `json:"region"`
	Decisions []Decision `json:"decisions"`
}

// Decision is what the rules said to one hold, with the facts that they said it by, as they stand in the region's log.
// Amounts are yuan with two places.
type Decision struct {
	HoldID      string    `json:"hold_id"`
	PaymentID   string    `json:"payment_id"`
	GrantID     string    `json:"grant_id"`
	Region      string    `json:"region"`       // the payer's home
	VisitRegion string    `json:"visit_region"` // where the bill arose
	Payer       string    `json:"payer"`        // masked number
	PayerName   string    `json:"payer_name"`   // masked
	Purpose     string    `json:"purpose"`
	Institution string    `json:"institution"`
	VisitID     string    `json:"visit_id"`
	CheckedAt   time.Time `json:"checked_at"`
	Year        int       `json:"year"`
	Status      string    `json:"status"` // of the hold, now
	Asked       string    `json:"asked"`
	Held        string    `json:"held"`
	Captured    string    `json:"captured"`
	Code        string    `json:"code,omitempty"`       // of a declined one
	LimitedBy   string    `json:"limited_by,omitempty"` // the limit that decided
	Facts       *Facts    `json:"facts,omitempty"`      // absent where no rules were asked
}

// Facts are what the rules decided by, at that moment.
type Facts struct {
	RulesFrom          string  `json:"rules_from"` // the day from which that version of the rules holds
	Scheme             int     `json:"scheme"`
	InsuredStatus      int     `json:"insured_status"`
	GrantUsable        bool    `json:"grant_usable"`
	PairOpen           bool    `json:"pair_open"`
	Balance            string  `json:"balance"`
	OpenHolds          string  `json:"open_holds"`
	YearOpening        string  `json:"year_opening"`
	OpeningProvisional bool    `json:"opening_provisional"`
	Credited           string  `json:"credited"`
	UsedYear           string  `json:"used_year"`
	UsedVisit          string  `json:"used_visit"`
	UsedGrant          string  `json:"used_grant"`
	PaymentLimit       string  `json:"payment_limit"`      // 0.00: none
	GrantAnnualLimit   string  `json:"grant_annual_limit"` // 0.00: none
	AnnualShare        string  `json:"annual_share"`
	RetainedFloor      string  `json:"retained_floor"`
	VisitLimit         string  `json:"visit_limit"` // 0.00: none
	CarriedOverOnly    bool    `json:"carried_over_only"`
	FromVirtualLimit   bool    `json:"from_virtual_limit"` // balance is what was left of it
	Given              string  `json:"given"`
	LimitedBy          string  `json:"limited_by,omitempty"`
	Limits             []Limit `json:"limits"` // in the order in which they are named among equals

	// The next two are set only if the grant has a monthly limit.
	GrantMonthlyLimit string `json:"grant_monthly_limit,omitempty"`
	UsedMonth         string `json:"used_month,omitempty"`
	// CountedInYear is the part of a wallet that was added in this benefit year, if the wallet also has older money.
	CountedInYear string `json:"counted_in_year,omitempty"`
}

// Limit is what one limit allowed.
type Limit struct {
	Code    string `json:"code"`
	InForce bool   `json:"in_force"`
	Allows  string `json:"allows"` // 0.00 where it was not in force
}

// Explanation is what an employee reads to a citizen, a sentence a line.
type Explanation struct {
	EN []string
	ZH []string
}

// addSentence fills in a format for each language.
func (e *Explanation) addSentence(en, zh string, args ...any) {
	sentence := bilingual.Format(en, zh, args...)
	e.EN = append(e.EN, sentence.EN)
	e.ZH = append(e.ZH, sentence.ZH)
}

func describePurpose(purpose string) bilingual.Text {
	return bilingual.Text{EN: safeText(purpose), ZH: purposeZH(safeText(purpose))}
}

// Explain says in words why a hold got its amount. It uses only the recorded decision, not the present rules.
// ErrDecision for one whose figures cannot be read.
func (d Decision) Explain() (Explanation, error) {
	var e Explanation
	for _, amount := range []string{d.Asked, d.Held, d.Captured} {
		if _, err := money.Parse(amount); err != nil {
			return e, fmt.Errorf("%w: %s: amount %s", ErrDecision, safeText(d.HoldID), quoteText(amount))
		}
	}
	d.explainResult(&e)
	if d.Facts == nil {
		e.addSentence("No decision details are recorded, because the rules were not evaluated.", "没有记录裁定依据：未进入规则审核。")
		return e, nil
	}
	n, err := d.Facts.parseNumbers()
	if err != nil {
		return e, fmt.Errorf("%w: %s: %w", ErrDecision, safeText(d.HoldID), err)
	}
	from := safeText(d.Facts.RulesFrom)
	e.addSentence("Decided at %s (Beijing time) under the rules in effect since %s.", "裁定时间：%s（北京时间），依据%s起施行的规则。",
		beijingTime(d.CheckedAt), from)
	if d.Code != "" && len(d.Facts.Limits) == 0 {
		d.explainRefusal(&e)
		return e, nil
	}
	d.explainLimits(&e, n)
	return e, nil
}

// explainResult says how much was given, and which limit decided.
func (d Decision) explainResult(e *Explanation) {
	whose := fmt.Sprintf("%s (%s)", safeText(d.PayerName), safeText(d.Payer))
	account := bilingual.Format("the account of %s at %s", "%[2]s%[1]s的账户", whose, safeText(d.Region))
	if d.Payer == "" {
		account = bilingual.Format("an account at %s", "%s的账户", safeText(d.Region))
	}
	purpose := describePurpose(d.Purpose)
	if d.Held == "0.00" {
		e.addSentence("The request of %s for %s was declined for %s: %s", "本次申请（%[2]s）%[1]s元，未从%[3]s支付：%[4]s",
			d.Asked, purpose, account, describeCode(code.Code(d.Code)))
		return
	}
	e.addSentence("%s of the %s requested for %s was approved from %s.", "本次从%[4]s支付%[1]s元（%[3]s，申请%[2]s元）。",
		d.Held, d.Asked, purpose, account)
	if d.LimitedBy != "" {
		e.addSentence("Deciding limit: %s", "起决定作用的限制：%s", describeCode(code.Code(d.LimitedBy)))
	}
	if d.Status == "captured" {
		e.addSentence("Amount captured: %s.", "最终扣款%s元。", d.Captured)
	}
}

func describeCode(c code.Code) bilingual.Text {
	if !c.Valid() {
		return bilingual.Format("%s", "%s", safeText(string(c)))
	}
	message := bilingual.Text{EN: strings.TrimSuffix(c.Message(), "."), ZH: strings.TrimSuffix(c.MessageZH(), "。")}
	return bilingual.Format("%s (%s).", "%s（%s）。", message, c)
}

// explainRefusal says which fact excluded the payment.
func (d Decision) explainRefusal(e *Explanation) {
	switch d.Code {
	case string(code.PayerScheme), string(code.PayerNotInsured):
		e.addSentence("The payer's scheme was %d (310 is the employee scheme), and the insurance status was "+
			"%d (1 is active).",
			"共济人险种为%d（310为职工医保），参保状态为%d（1为正常参保）。", d.Facts.Scheme, d.Facts.InsuredStatus)
	case string(code.RegionPairClosed):
		e.addSentence("Account sharing was not enabled between %s and %s.", "当时%s与%s之间未开放。",
			safeText(d.Region), safeText(d.VisitRegion))
	case string(code.PurposeNotOpen):
		e.addSentence("%s had not enabled the purpose %s for payments in %s.", "当时%[1]s未对在%[3]s的“%[2]s”开放。",
			safeText(d.Region), describePurpose(d.Purpose), safeText(d.VisitRegion))
	case string(code.CoreUnavailable):
		e.addSentence("The core system had not published the year's opening balance.", "核心系统当时尚未提供本年度的年初余额。")
	case string(code.GrantNotActive):
		e.addSentence("The grant could not be used on that day. It was suspended, revoked, ended, or outside its "+
			"validity period.",
			"授权当日不可使用：已暂停、已撤销、已终止，或不在有效期内。")
	}
}

func beijingTime(t time.Time) string { return t.In(date.Beijing()).Format("2006-01-02 15:04:05") }
