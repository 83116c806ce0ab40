package service

// This file reads the supervision feed. A cursor names the feed by the time when it began, and the number of the last
// movement that was read. A cursor that cannot continue without a gap or a repeat is rejected.

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"strings"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/fsm/ledger"
)

var errFeedRecord = errors.New("service: a movement refers to a record that is missing from the state")

// Movements returns one page of the supervision feed. Each page that has movements is audited.
func (s *Service) Movements(ctx context.Context, platform, cursor string, limit int) (client.MovementList, error) {
	list, err := read(ctx, s, func(v ledger.View) (client.MovementList, error) { return s.readFeed(v, cursor, limit) })
	if n := len(list.Movements); err == nil && n > 0 {
		s.Audit("supervision_read", slog.String("platform", platform), slog.Uint64("first", list.Movements[0].Number),
			slog.Uint64("last", list.Movements[n-1].Number))
	}
	return list, err
}

func (s *Service) readFeed(v ledger.View, cursor string, limit int) (client.MovementList, error) {
	head, err := v.FeedHead()
	history, failed := v.History()
	if err = errors.Join(err, failed); err != nil {
		return client.MovementList{}, err
	}
	if history.Stage == ledger.StageRestored {
		return client.MovementList{}, s.newRefusal(code.RegionRecovering)
	}
	after, err := findFeedPlace(&head, cursor)
	if err != nil {
		return client.MovementList{}, err
	}
	page, err := v.Feed(after, limit+1)
	list := client.MovementList{
		Region: string(s.Self), Since: client.FormatTime(head.Since), Movements: []client.Movement{}, More: len(page) > limit,
	}
	for _, e := range page[:min(len(page), limit)] {
		m, failed := s.describeMovement(v, e)
		list.Movements, after, err = append(list.Movements, m), e.Number, errors.Join(err, failed)
	}
	list.NextCursor = feedCursor(&head, after)
	for _, skipped := range head.Numbers.Skipped {
		list.Restores = append(list.Restores,
			client.FeedRestore{LastNumber: skipped.After, Cursor: feedCursor(&head, skipped.After)})
	}
	return list, err
}

func feedCursor(head *ledger.FeedHead, after uint64) string {
	return fmt.Sprintf("%x.%d", max(head.Since.UnixMicro(), 0), after)
}

// findFeedPlace returns the number after which a cursor continues.
func findFeedPlace(head *ledger.FeedHead, cursor string) (uint64, error) {
	f := &head.Numbers
	if cursor == "" {
		return f.Forgotten, nil
	}
	_, number, _ := strings.Cut(cursor, ".")
	after, err := strconv.ParseUint(number, 10, 64)
	if err != nil {
		return 0, code.RefuseWith(code.InvalidRequest, "/cursor",
			"The cursor is not valid. Send next_cursor exactly as you received it.", "游标无效，请原样发送 next_cursor。")
	}
	if cursor != feedCursor(head, after) || after > f.Last {
		return 0, code.RefuseWith(code.WrongState, "/cursor",
			"The cursor belongs to another region, or the region's feed has restarted. Check the region, and read "+
				"again without a cursor.", "游标属于其他统筹区，或本统筹区的监管数据已重新开始。请核对统筹区，并不带游标重新读取。")
	}
	for _, lost := range f.Skipped {
		if next := feedCursor(head, lost.After); after > lost.After && after <= lost.Last {
			return 0, code.RefuseWith(code.WrongState, "/cursor",
				fmt.Sprintf("The region was restored, and the movements after number %d were replaced. Set your copies "+
					"of them aside, and continue with the cursor %s.", lost.After, next),
				fmt.Sprintf("本统筹区已从备份恢复，序号 %d 之后的变动已被替换。请另行留存已读取的这些变动，并用游标 %s 继续。",
					lost.After, next))
		}
	}
	if missed := f.Count(after, f.Forgotten); missed > 0 {
		return 0, code.RefuseWith(code.Expired, "/cursor",
			fmt.Sprintf("The next %d movements were deleted after 90 days. Read without a cursor to continue with the "+
				"oldest one that is left.", missed),
			fmt.Sprintf("其后 %d 条变动已满 90 天并被删除。请不带游标读取，从现存最早的一条继续。", missed))
	}
	return after, nil
}

func (s *Service) describeMovement(v ledger.View, e *ledger.FeedEntry) (client.Movement, error) {
	m := client.Movement{
		Number: e.Number, Time: client.FormatTime(e.At), Kind: e.Kind, Side: client.SideHome, Amount: e.Amount.String(),
		PayerRegion: string(s.Self),
	}
	describe := describeHoldMovement
	switch {
	case e.IsOfWallet():
		describe = describeWalletMovement
	case e.Visit:
		m.VisitRegion, describe = string(s.Self), describeLegMovement
	}
	err := describe(v, e, &m)
	return m, err
}

func namePersons(v ledger.View, m *client.Movement, payer, beneficiary string) error {
	var err, failed error
	m.Payer, err = readPerson(v, payer)
	m.Beneficiary, failed = readPerson(v, beneficiary)
	return errors.Join(err, failed)
}

func describeWalletMovement(v ledger.View, e *ledger.FeedEntry, m *client.Movement) error {
	g, err := v.Grant(e.ID)
	if g == nil {
		return errors.Join(errFeedRecord, err)
	}
	if m.GrantID = g.ID; e.Kind == ledger.MovedTopUp {
		m.TopUpID = e.Part
	}
	return namePersons(v, m, string(g.Payer), string(g.Beneficiary))
}

func describeHoldMovement(v ledger.View, e *ledger.FeedEntry, m *client.Movement) error {
	h, err := v.Hold(e.ID)
	if h == nil {
		return errors.Join(err, describeInheritedMovement(v, e, m))
	}
	if h.Origin == m.PayerRegion {
		m.Side = client.SideLocal
	}
	m.GrantID, m.PaymentID, m.HoldID, m.RefundID = h.GrantID, h.PaymentID, h.ID, e.Part
	m.VisitRegion, m.Institution, m.Purpose = h.Origin, h.Institution, string(h.Purpose)
	return namePersons(v, m, h.Account, h.Beneficiary)
}

// describeInheritedMovement describes a refund that this region has taken as a successor. It knows no persons.
func describeInheritedMovement(v ledger.View, e *ledger.FeedEntry, m *client.Movement) error {
	r, err := v.Return(ledger.ReturnKey(e.ID, e.Part))
	if r == nil || r.Home == "" {
		return errors.Join(errFeedRecord, err)
	}
	m.PaymentID, m.HoldID, m.RefundID = ledger.PaymentOfHold(e.ID), e.ID, e.Part
	m.PayerRegion, m.VisitRegion = r.Home, r.Origin
	return nil
}

func describeLegMovement(v ledger.View, e *ledger.FeedEntry, m *client.Movement) error {
	id, _ := payment.OfHold(e.ID)
	p, err := v.Payment(id)
	if p == nil || p.Leg(e.ID) == nil {
		return errors.Join(errFeedRecord, err)
	}
	l := p.Leg(e.ID)
	m.Side, m.PayerRegion = client.SideVisit, l.Region
	m.GrantID, m.PaymentID, m.HoldID, m.RefundID = l.GrantID, p.ID, l.HoldID, e.Part
	m.Institution, m.Purpose = p.Institution, string(p.Purpose)
	if l.Payer != "" {
		m.Payer = client.MaskedPerson{IDNumber: l.Payer, Name: l.PayerName, Region: l.Region}
	}
	if who := &p.Beneficiary; who.MaskedNumber != "" {
		m.Beneficiary = client.MaskedPerson{IDNumber: who.MaskedNumber, Name: who.MaskedName, Region: who.Region}
	}
	return nil
}
