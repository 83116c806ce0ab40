package evidence

// This file verifies the chain from a payment's days to their transfers, and says which links nobody else has signed.

import (
	"fmt"
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/internal/bilingual"
)

// clearingCheck is the check of one bundle's clearing.
type clearingCheck struct {
	*bundleCheck

	self federation.Region
	days []*ledger.ClosedDay // those of the bundle
}

func (x *clearingCheck) say(at time.Time, region federation.Region, en, zh string, args ...any) {
	t := bilingual.Format(en, zh, args...)
	x.out.Lines = append(x.out.Lines, newLine(at, string(region), t))
}

// sayOwnWord reports what only the bundle's signature covers.
func (x *clearingCheck) sayOwnWord(en, zh string, args ...any) {
	x.say(x.b.Prepared, x.self, "only the word of %s: %s", "仅为 %s 的单方陈述：%s", x.self, bilingual.Format(en, zh, args...))
}

func (x *clearingCheck) findPeer(d *ledger.ClosedDay) federation.Region {
	return (&ledger.ClearingLine{A: d.A, B: d.B}).FindPeer(x.self)
}

// checkClearing adds its lines in the order of the chain.
func (x *bundleCheck) checkClearing() error {
	c := x.b.Clearing
	if c == nil {
		return nil
	}
	if len(c.Movements) == 0 || max(len(c.Movements), len(c.Days), len(c.Settlements)) > clearingItemsMax {
		return invalidf("a list of the clearing is missing or too long")
	}
	check := &clearingCheck{bundleCheck: x, self: federation.Region(x.b.Region)}
	for i := range c.Days {
		day, ok := parseClosedDay(c.Days[i].Text)
		if !ok || check.findPeer(day) == "" {
			return invalidf("day %d is not a business day of %s", i+1, check.self)
		}
		check.days = append(check.days, day)
	}
	return check.run(c)
}

func (x *clearingCheck) run(c *Clearing) error {
	used := make([]bool, len(c.Days))
	for i := range c.Movements {
		if err := x.checkMovement(&c.Movements[i], used); err != nil {
			return fmt.Errorf("movement %d: %w", i+1, err)
		}
	}
	if slices.Contains(used, false) {
		return invalidf("it has a day without a movement of %s", x.b.Subject)
	}
	unproven := map[int][]*ledger.ClosedDay{} // by the number of their settlement
	for i := range c.Days {
		if err := x.checkDay(&c.Days[i], x.days[i]); err != nil {
			return fmt.Errorf("day %d: %w", i+1, err)
		}
		if number := c.Days[i].Settlement; number != 0 {
			unproven[number] = append(unproven[number], x.days[i])
		}
	}
	for i := range c.Settlements {
		if err := x.checkSettlement(&c.Settlements[i], unproven); err != nil {
			return fmt.Errorf("settlement %d: %w", i+1, err)
		}
	}
	if len(unproven) > 0 {
		return invalidf("a day names a settlement that the bundle does not have")
	}
	return nil
}

// checkMovement checks that the totals of the movement's day have room for it, and notes that the day is used.
func (x *clearingCheck) checkMovement(said *Movement, used []bool) error {
	m := ledger.PairMovement{
		ID: said.ID, Day: parseDay(said.Day), Of: parseDay(said.BelongsTo), Amount: money.Amount(said.Fen),
	}
	peer := federation.Region(said.Peer)
	if !peer.Valid() || m.Amount == 0 || !m.IsValid(x.self, peer) || m.PaymentID() != x.b.Subject {
		return invalidf("it is not a capture or refund of %s", x.b.Subject)
	}
	kind := bilingual.Format("the capture %q of %s", "扣款 %q（%s 元）", m.ID, m.Amount)
	if m.IsRefund() {
		kind = bilingual.Format("the refund %q of %s", "退费 %q（%s 元）", m.ID, m.Amount)
	}
	at := slices.IndexFunc(x.days, func(d *ledger.ClosedDay) bool { return d.Day == m.Day && x.findPeer(d) == peer })
	if at < 0 {
		x.sayOwnWord("%s counts in the business day %s with %s, which is not signed yet",
			"%s计入 %s 与 %s 的业务日，该日尚未签署", kind, m.Day, peer)
		return nil
	}
	totals := x.days[at].Sum.AToB
	if m.Origin() == x.days[at].A {
		totals = x.days[at].Sum.BToA
	}
	room := totals.Captured
	if m.IsRefund() {
		room = totals.Refunded
	}
	if totals.Count == 0 || m.Of == m.Day && m.Amount > room || totals.Count == 1 && m.Owed() != totals.Owed() {
		return invalidf("the signed totals of its day cannot include it")
	}
	used[at] = true
	x.sayOwnWord("%s is in the hash chain of the business day %s with %s. Checking that needs all movements of the day",
		"%s在 %s 与 %s 的业务日的哈希链中。核实这一点需要该日的全部资金变动", kind, m.Day, peer)
	return nil
}

// checkSignature returns the directory that was in force at the time of a signature.
func (x *clearingCheck) checkSignature(text string, s *Signature) (*federation.Directory, error) {
	dir, err := x.Directories.At(s.At)
	if err != nil {
		return nil, err
	}
	region := federation.Region(s.Region)
	key, ok := dir.Key(region, s.KeyID)
	if !ok || key.Use != federation.UseSign || key.Revoked || !key.ValidAt(s.At) {
		return nil, invalidf("the directory does not list %q as a valid signing key of %q at that time", s.KeyID, region)
	}
	if x.Sealer.Verify(key.Public, []byte(text), s.Value) != nil {
		return nil, invalidf("the signature of %s is invalid", region)
	}
	x.noteRevokedKey(region, s.KeyID, s.At)
	return dir, nil
}

// checkCenter checks that a text has one signature, by the region that the directory names as the center of an epoch.
func (x *clearingCheck) checkCenter(s *Signed, center federation.Region, epoch int) (*federation.Directory, error) {
	if len(s.Signatures) != 1 || s.Signatures[0].Region != string(center) {
		return nil, invalidf("a text of the center is not signed by the center that it names")
	}
	dir, err := x.checkSignature(s.Text, &s.Signatures[0])
	if err == nil && dir.CenterOf(epoch) != center {
		return nil, invalidf("the directory does not name %s as the clearing center of epoch %d", center, epoch)
	}
	return dir, err
}

func (x *clearingCheck) checkDay(d *Day, closed *ledger.ClosedDay) error {
	for i, region := range []federation.Region{closed.A, closed.B} {
		if len(d.Signatures) != 2 || d.Signatures[i].Region != string(region) || date.Of(d.Signatures[i].At) <= closed.Day {
			return invalidf("both regions must have signed it after its end")
		}
		if _, err := x.checkSignature(d.Text, &d.Signatures[i]); err != nil {
			return err
		}
	}
	x.say(ledger.Latest(d.Signatures[0].At, d.Signatures[1].At), x.findPeer(closed),
		"for the business day %[1]s, %[2]s owes %[3]s %[4]s, and %[3]s owes %[2]s %[5]s (signed by both regions)",
		"业务日 %[1]s：%[2]s 应付 %[3]s %[4]s 元，%[3]s 应付 %[2]s %[5]s 元（双方签名）",
		closed.Day, closed.A, closed.B, closed.Sum.AToB.Owed(), closed.Sum.BToA.Owed())
	if !closed.ViaCenter && (d.Receipt != nil || d.Settlement != 0) {
		return invalidf("the regions have not signed it for the clearing center")
	}
	if d.Receipt != nil {
		r, ok := parseReceipt(d.Receipt.Text, closed)
		if !ok {
			return invalidf("the center's receipt is for another day")
		}
		if _, err := x.checkCenter(d.Receipt, r.Center, r.Epoch); err != nil {
			return err
		}
		x.say(d.Receipt.Signatures[0].At, r.Center,
			"the center %s accepted the day %s of %s and %s for the settlement of %s (signed by the center)",
			"清算中心 %s 已接收 %s 的业务日（%s 与 %s），纳入 %s 的结算（清算中心签名）",
			r.Center, closed.Day, closed.A, closed.B, ledger.FormatMonth(r.Settlement))
	}
	switch {
	case len(d.Rounds) > 0:
		x.sayOwnWord("the day %s with %s is cleared in %q. The rest of that chain is in the export of the clearing "+
			"report", "%s 与 %s 的业务日已在 %q 中清算，其余环节见清算单的导出文件", closed.Day, x.findPeer(closed), d.Rounds)
	case d.Settlement == 0:
		x.sayOwnWord("the day %s with %s is not cleared yet", "%s 与 %s 的业务日尚未清算", closed.Day, x.findPeer(closed))
	}
	return nil
}

// checkHead checks that the center has signed the digest of the settlement's text.
func (x *clearingCheck) checkHead(s *Settlement) (*ledger.SettlementHead, error) {
	h, ok := parseHead(s.Text)
	if !ok {
		return nil, invalidf("its text is malformed, or its transfers and references do not follow from its positions")
	}
	signed := ledger.SignedHead{Number: h.Number, Month: h.Month, Digest: x.Sealer.Hash([]byte(s.Text))}
	if !scan(s.Head.Text, "gongji settlement head 1\ncenter %s epoch %d\n", &signed.Center, &signed.Epoch) ||
		signed.Text() != s.Head.Text {
		return nil, invalidf("the center has signed another settlement")
	}
	dir, err := x.checkCenter(&s.Head, signed.Center, signed.Epoch)
	if err != nil {
		return nil, err
	}
	// A later center signs the last settlement again. The directory may no longer list the one that closed it.
	if closer := dir.CenterOf(h.Epoch); h.Epoch > signed.Epoch || closer != "" && closer != h.Center {
		return nil, invalidf("the directory does not name %s as the clearing center of epoch %d", h.Center, h.Epoch)
	}
	return h, nil
}

// checkSettlement takes its days out of unproven.
func (x *clearingCheck) checkSettlement(s *Settlement, unproven map[int][]*ledger.ClosedDay) error {
	h, err := x.checkHead(s)
	if err != nil {
		return err
	}
	lines, ok := parseLines(s.Lines)
	switch {
	case !ok || !h.MatchesLines(x.Sealer.Hash, x.self, lines):
		return invalidf("the lines do not have the digest and the sums of the position of %s", x.self)
	case len(unproven[h.Number]) == 0:
		return invalidf("no day of the payment names it")
	case len(s.Later) > laterMax || max(len(s.Marks), len(s.Entries)) > clearingItemsMax:
		return invalidf("a list is too long")
	}
	var peers []federation.Region
	signer := &s.Head.Signatures[0]
	for _, d := range unproven[h.Number] {
		one := (&ledger.Deposit{Day: *d}).Line()
		at := slices.IndexFunc(lines, func(l ledger.ClearingLine) bool {
			return l.A == one.A && l.B == one.B && l.Month == one.Month && l.Days&one.Days != 0
		})
		if at < 0 || lines[at].Days == one.Days && lines[at] != one && s.Fault == "" {
			return invalidf("the lines do not have the day %s as it was signed", d.Day)
		}
		peers = append(peers, x.findPeer(d))
		x.say(signer.At, federation.Region(signer.Region),
			"the day %s of %s and %s is in the lines of settlement %d for %s (signed by the center %s)",
			"%s 的业务日（%s 与 %s）在第 %d 号结算（%s）的明细行中（清算中心 %s 签名）",
			d.Day, d.A, d.B, h.Number, ledger.FormatMonth(h.Month), signer.Region)
	}
	if delete(unproven, h.Number); s.Fault != "" {
		t := bilingual.Format("%s has found the fault %q in settlement %d", "%s 发现第 %[3]d 号结算有误（%[2]q）", x.self, s.Fault,
			h.Number)
		x.out.Doubts = append(x.out.Doubts, newLine(x.b.Prepared, x.b.Region, t))
	}
	if err = x.checkVotes(s, h); err != nil {
		return err
	}
	return x.checkTransfers(s, h, h.ListTransfersWith(x.self, peers))
}

// checkVotes follows the later settlements to the one that the members have voted for.
func (x *clearingCheck) checkVotes(s *Settlement, h *ledger.SettlementHead) error {
	c := ledger.Certificate{Number: h.Number, Digest: x.Sealer.Hash([]byte(s.Text))}
	for _, text := range s.Later {
		next, ok := parseHead(text)
		if !ok || next.Number != c.Number+1 || next.Previous != c.Digest {
			return invalidf("a later settlement does not follow it")
		}
		c.Number, c.Digest = next.Number, x.Sealer.Hash([]byte(text))
	}
	if s.Votes != nil && (!scan(s.Votes.Text, "gongji settlement stored 1\nepoch %d\n", &c.Epoch) ||
		c.Text() != s.Votes.Text) {
		return invalidf("the votes are for another settlement")
	}
	if s.Votes == nil || len(s.Votes.Signatures) == 0 {
		x.say(x.b.Prepared, x.self, "the bundle has no votes, so it does not prove that settlement %d is final",
			"证据包不含成员的签名确认，不能证明第 %d 号结算已最终确定", h.Number)
		return nil
	}
	var last time.Time
	var dir *federation.Directory
	for i, vote := range s.Votes.Signatures {
		if i > 0 && s.Votes.Signatures[i-1].Region >= vote.Region {
			return invalidf("the votes are repeated or out of order")
		}
		then, err := x.checkSignature(s.Votes.Text, &vote)
		if err != nil {
			return err
		}
		if dir == nil || vote.At.After(last) {
			last, dir = vote.At, then
		}
	}
	x.sayVotes(s.Votes.Signatures, dir, last, h.Number)
	return nil
}

func (x *clearingCheck) sayVotes(all []Signature, dir *federation.Directory, at time.Time, number int) {
	var voters, votes int
	for _, m := range dir.Members() {
		if !m.HasInbox() || m.State == federation.MemberClosed {
			continue
		}
		if voters++; slices.ContainsFunc(all, func(s Signature) bool { return s.Region == string(m.Code) }) {
			votes++
		}
	}
	result := bilingual.Format("which makes it final", "该结算已最终确定")
	if votes <= voters/2 {
		result = bilingual.Format("which does not prove that it is final", "不足以证明该结算已最终确定")
	}
	x.say(at, x.self, "%d of %d members have stored settlement %d, %s (signed by each)",
		"%[2]d 个成员中有 %[1]d 个已保存第 %[3]d 号结算，%[4]s（各成员签名）", votes, voters, number, result)
}

func (x *clearingCheck) checkTransfers(s *Settlement, h *ledger.SettlementHead, transfers []ledger.Transfer) error {
	at, center := s.Head.Signatures[0].At, federation.Region(s.Head.Signatures[0].Region)
	if len(transfers) == 0 {
		x.say(at, center, "settlement %d needs no transfer of %s for these days (follows from the signed positions)",
			"第 %d 号结算中，%s 无需为这些业务日划款（由已签名的头寸推出）", h.Number, x.self)
	}
	byReference := map[string]ledger.Transfer{}
	for _, t := range transfers {
		byReference[h.NameTransfer(t)] = t
		x.say(at, center, "in settlement %d, %s pays %s %s with the reference %s (follows from the signed positions)",
			"第 %d 号结算中，%s 付给 %s %s 元，附言 %s（由已签名的头寸推出）", h.Number, t.From, t.To, t.Amount, h.NameTransfer(t))
	}
	for i := range s.Marks {
		if err := x.checkMark(&s.Marks[i], byReference); err != nil {
			return err
		}
	}
	for _, e := range s.Entries {
		if _, ok := byReference[e.Transfer]; !ok || !parseDay(e.Day).Valid() || e.Fen <= 0 {
			return invalidf("a bank entry is malformed, or belongs to another transfer")
		}
		way := bilingual.Format("paid", "付出")
		if e.Incoming {
			way = bilingual.Format("received", "收到")
		}
		x.sayOwnWord("the bank entry %q of %s has %s %s for the transfer %s. The bank has signed nothing",
			"银行流水 %q（%s）%s %s 元，对应划款 %s。银行未对此签名", e.Serial, e.Day, way, yuan(e.Fen), e.Transfer)
	}
	return nil
}

func (x *clearingCheck) checkMark(s *Signed, transfers map[string]ledger.Transfer) error {
	var reference string
	named := scan(s.Text, "gongji transfer 2\nreference %s\n", &reference)
	t, known := transfers[reference]
	m, ok := parseMark(s, reference, t)
	if !named || !known || !ok {
		return invalidf("a confirmation is malformed, or is about another transfer")
	}
	dir, err := x.checkSignature(s.Text, &s.Signatures[0])
	if err != nil {
		return err
	}
	side, act := t.From, bilingual.Format("paid", "已支付")
	if m.Received {
		side, act = t.To, bilingual.Format("received", "已收到")
	}
	if dir.Successor(m.Signer) != dir.Successor(side) {
		return invalidf("%s has signed the side of %s in the transfer %s", m.Signer, side, reference)
	}
	verb := bilingual.Format("confirms", "确认")
	if m.Reversed {
		verb = bilingual.Format("takes back", "撤回此前的确认：")
	}
	x.say(m.By.At, m.Signer, "%[1]s %[2]s that it has %[3]s the transfer %[4]s, bank entry %[5]q (signed by %[1]s)",
		"%[1]s %[2]s%[3]s划款 %[4]s，银行流水 %[5]q（%[1]s 签名）", m.Signer, verb, act, reference, m.Serial)
	return nil
}
