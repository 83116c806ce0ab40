package story

// This file plays the medical-insurance wallet (医保钱包) as the national app runs it.

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"gongji/gateway/client"
	"gongji/testnet/topology"
)

// WalletAPI has the calls that the wallet scenario makes to one region. client.Client implements it.
type WalletAPI interface {
	API
	WalletCalls
}

// WalletCalls has the calls for the screens of a citizen's app.
type WalletCalls interface {
	CreateTopUp(ctx context.Context, grantID string, r client.TopUpRequest) (client.TopUp, error)
	Summary(ctx context.Context, r client.SummaryRequest) (client.Summary, error)
	Statement(ctx context.Context, r client.StatementRequest) (client.Statement, error)
	Quota(ctx context.Context, r client.QuotaRequest) (client.Quota, error)
	SetNoticeKinds(ctx context.Context, r client.NoticeKindsRequest) (client.AddressList, error)
	NoticesIncluding(ctx context.Context, after uint64, limit int, kinds ...string) (client.NoticeList, error)
}

var _ WalletAPI = (*client.Client)(nil)

// The figures of the wallet scenario. The rest is the sum of the two top-ups minus the bill.
const (
	walletVisit  = "350100"
	firstTopUp   = "300.00"
	secondTopUp  = "200.00"
	walletBill   = "186.00"
	walletRest   = "314.00"
	captureKind  = "capture"
	walletReturn = "wallet_return"
)

// WalletOutcome is what the wallet scenario has created.
type WalletOutcome struct {
	GrantID  string         `json:"grant_id"`
	TopUps   []client.TopUp `json:"top_ups"`
	Payment  client.Payment `json:"payment"`
	Returned string         `json:"returned"`
}

// walletPlayer plays the wallet scenario once.
type walletPlayer struct {
	*player

	son, mother topology.Person
	// The regions of the son, of the mother, and of the pharmacy.
	payerHome, patientHome, visited WalletAPI

	made WalletOutcome
}

// PlayWallet plays the wallet scenario on a running federation and prints it to w. A son binds his mother and tops up
// twice, she pays in a third province, and the rest returns when he unbinds. The result is nil for a federation that
// an older release has created, because it has neither the two people nor the rules.
func PlayWallet(ctx context.Context, regions map[string]WalletAPI, w io.Writer, now time.Time) (*WalletOutcome, error) {
	t := &walletPlayer{
		player:  &player{out: &printer{w: w}, regions: Regions{}, run: randomToken(), now: now, today: beijingDay(now)},
		visited: regions[walletVisit],
	}
	for code, api := range regions {
		t.regions[code] = api
	}
	t.son, t.mother = topology.WalletPeople()
	t.payerHome, t.patientHome = regions[t.son.Region], regions[t.mother.Region]
	t.out.printTitle("The medical-insurance wallet 医保钱包")
	rules, err := t.visited.Rules(ctx)
	if err != nil {
		return nil, fmt.Errorf("demo scenario: fetch the rules: %w", err)
	}
	if rules.KinAccountCode != "accept" {
		t.out.printLine("This part is skipped, because the rules of %s do not accept kin accounts. To see it, start "+
			"the testnet in a new directory.", regionName(walletVisit))
		return nil, t.out.err
	}
	for _, act := range []func(context.Context) error{
		t.subscribe, t.bind, t.topUp, t.pay, t.showSpending, t.showSummary, t.unbind,
	} {
		if err = act(ctx); codeOf(err) == "annual_quota" {
			t.out.printLine("Earlier runs have used up his quota for this year, so the top-up is rejected.")
			break
		} else if err != nil {
			return &t.made, fmt.Errorf("demo scenario: wallet: %w", err)
		}
	}
	return &t.made, t.out.err
}

// subscribe enables the notices of the son's app. A new region supports them a moment after all its nodes have started.
func (t *walletPlayer) subscribe(ctx context.Context) error {
	request := client.NoticeKindsRequest{RequestID: "story-notices-" + t.run, Kinds: []string{captureKind}}
	return pollUntil(ctx, func(ctx context.Context) (bool, error) {
		_, err := t.payerHome.SetNoticeKinds(ctx, request)
		if codeOf(err) == "not_supported" {
			return false, nil
		}
		return true, err
	})
}

// endEarlierGrant revokes a grant that an interrupted run has left.
func (t *walletPlayer) endEarlierGrant(ctx context.Context) error {
	summary, err := t.patientHome.Summary(ctx, client.SummaryRequest{Beneficiary: t.mother.ForAPI()})
	for _, g := range summary.Grants {
		if _, err = t.payerHome.RevokeGrant(ctx, g.GrantID, client.NewRequestID()); codeOf(err) == "wrong_state" {
			err = nil
		}
	}
	return err
}

func (t *walletPlayer) bind(ctx context.Context) error {
	if err := t.endEarlierGrant(ctx); err != nil {
		return err
	}
	text, err := t.payerHome.Commitment(ctx)
	if err != nil {
		return err
	}
	g, err := t.payerHome.CreateGrant(ctx, client.GrantRequest{
		RequestID: "story-bind-" + t.run, Payer: t.son.ForAPI(), Beneficiary: t.mother.ForAPI(), Relation: "parent",
		Channel: "national_app", ValidFrom: t.today, Funding: client.FundingVirtualLimit,
		Consent: client.Consent{Version: text.Version, Digest: text.Digest, Signature: consentSignature(t.son)},
	})
	if err != nil {
		return err
	}
	t.made.GrantID = g.GrantID
	t.out.printLine("%s works in %s. His mother %s is insured in %s and has no phone.", t.son.Name,
		regionName(t.son.Region), t.mother.Name, regionName(t.mother.Region))
	t.out.printLine("He binds her in the app (绑定). The grant is %s, and its wallet has %s.", g.Status, g.LimitLeft)
	return expect("the new wallet", g.Status+" "+g.LimitLeft, client.GrantActive+" 0.00")
}

// topUp repeats a request while an external core system has not held the amount yet.
func (t *walletPlayer) topUp(ctx context.Context) error {
	for _, amount := range []string{firstTopUp, secondTopUp} {
		request := client.TopUpRequest{RequestID: client.NewRequestID(), Amount: amount}
		var made client.TopUp
		err := pollUntil(ctx, func(ctx context.Context) (bool, error) {
			var failed error
			made, failed = t.payerHome.CreateTopUp(ctx, t.made.GrantID, request)
			return made.Status != client.TopUpRequested, failed
		})
		if err != nil {
			return err
		}
		t.made.TopUps = append(t.made.TopUps, made)
		t.out.printLine("He adds %s (共济申请). Top-up %s is %s.", made.Amount, made.TopUpID, made.Status)
		if err = expect("the top-up", made.Status, client.TopUpDone); err != nil {
			return err
		}
	}
	return nil
}

// awaitWallet reads the mother's summary until it has the current amounts of the new wallet.
func (t *walletPlayer) awaitWallet(ctx context.Context) (client.GrantSummary, error) {
	var found client.GrantSummary
	err := pollUntil(ctx, func(ctx context.Context) (bool, error) {
		summary, failed := t.patientHome.Summary(ctx, client.SummaryRequest{Beneficiary: t.mother.ForAPI()})
		for _, g := range summary.Grants {
			if g.GrantID == t.made.GrantID {
				found = g
			}
		}
		return found.Confirmed, failed
	})
	return found, err
}

func (t *walletPlayer) pay(ctx context.Context) error {
	if _, err := t.awaitWallet(ctx); err != nil {
		return err
	}
	request := t.paymentRequest("wallet", client.Institution{Code: "P" + walletVisit + "00001", Kind: "pharmacy"}, "drug",
		client.Bill{Total: walletBill, FundPaid: "0.00", SelfBorne: walletBill})
	request.Beneficiary, request.Confirm = t.mother.ForAPI(), client.ConfirmAuto
	request.Credential = client.Credential{Type: client.CredentialKinAccount, HolderIDNumber: t.mother.IDNumber}
	p, err := t.visited.CreatePayment(ctx, request)
	if err == nil {
		p, err = t.awaitEnd(ctx, p, client.PaymentCapturing)
	}
	if err != nil {
		return err
	}
	t.made.Payment = p
	t.out.printLine("They travel to %s. At a pharmacy he shows her code on his phone (亲情账户).", regionName(walletVisit))
	t.out.printLine("  → payment %s is %s: the wallet pays %s, and %s is due in cash.", p.PaymentID, p.Status, p.Captured,
		p.CashDue)
	return expect("the payment", p.Status+" "+p.Captured, client.PaymentCaptured+" "+walletBill)
}

// showSpending prints the notice that the son's app receives.
func (t *walletPlayer) showSpending(ctx context.Context) error {
	var after uint64
	var notice client.Notice
	err := pollUntil(ctx, func(ctx context.Context) (bool, error) {
		list, failed := t.payerHome.NoticesIncluding(ctx, after, noticesPerPage, captureKind)
		after = max(after, list.NextAfter)
		i := slices.IndexFunc(list.Notices, func(n client.Notice) bool {
			return n.Kind == captureKind && n.GrantID == t.made.GrantID
		})
		if i >= 0 {
			notice = list.Notices[i]
		}
		return i >= 0, failed
	})
	if err != nil {
		return err
	}
	t.out.printLine("His app is notified that %s was spent. The notice does not say what she bought.", notice.Amount)
	return expect("the notice", notice.Amount, walletBill)
}

func (t *walletPlayer) showSummary(ctx context.Context) error {
	g, err := t.awaitWallet(ctx)
	if err != nil {
		return err
	}
	t.out.printLine("She sees that %s is left in the wallet from %s. She never sees his balance.", g.Available,
		g.Payer.Name)
	return expect("the available amount", g.Available, walletRest)
}

func (t *walletPlayer) unbind(ctx context.Context) error {
	g, err := t.payerHome.RevokeGrant(ctx, t.made.GrantID, "story-unbind-"+t.run)
	if err != nil {
		return err
	}
	t.out.printLine("He unbinds her (解绑), so the grant is %s. His statement shows, newest first:", g.Status)
	if err = t.showStatement(ctx); err != nil {
		return err
	}
	var account client.Quota
	err = pollUntil(ctx, func(ctx context.Context) (bool, error) {
		var failed error
		account, failed = t.payerHome.Quota(ctx, client.QuotaRequest{Person: t.son.ForAPI()})
		return account.Held == "0.00", failed
	})
	if err == nil {
		t.out.printLine("The rest is back in his account. It has %s, and nothing is held.", account.Balance)
	}
	return err
}

// showStatement prints the four rows of this run: the return, the payment and the two top-ups.
func (t *walletPlayer) showStatement(ctx context.Context) error {
	want := []string{
		walletReturn + " " + walletRest, "payment " + walletBill, "top_up " + secondTopUp, "top_up " + firstTopUp,
	}
	statement, err := t.payerHome.Statement(ctx, client.StatementRequest{
		Person: t.son.ForAPI(), Role: client.RolePayer, View: client.ViewRows, Limit: len(want),
		From: t.today, To: beijingDay(t.now.AddDate(0, 0, 1)),
	})
	if err != nil {
		return err
	}
	var got []string
	for _, r := range statement.Rows {
		place := ""
		if r.Institution != nil {
			place = "  " + r.Institution.Name + ", " + r.Institution.Place
		}
		t.out.printLine("  %-14s %7s%s", r.Kind, r.Amount, place)
		got = append(got, r.Kind+" "+r.Amount)
		if r.Kind == walletReturn {
			t.made.Returned = r.Amount
		}
	}
	return expect("the statement", fmt.Sprint(got), fmt.Sprint(want))
}

const noticesPerPage = 1000

// expect returns ErrOther unless a response has the expected value.
func expect(what, got, want string) error {
	if got != want {
		return fmt.Errorf("%w: %s is %s, but %s was expected", ErrOther, what, got, want)
	}
	return nil
}
