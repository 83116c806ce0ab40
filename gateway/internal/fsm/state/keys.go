package state

import (
	"encoding/binary"
	"strings"
)

// The letters of the state's keys, in one list so that none is used twice. A key is a letter, then the id. Ids of
// variable length stand behind their length wherever something follows them, so that no id can reach into another's
// range.
const (
	KeyMeta       = 'm' // name → bytes: rules, directory, imports, cursors
	KeyLink       = 'l' // region → link
	KeyOut        = 'o' // region, epoch, number → OutMessage; it stays as evidence when the receiver has it
	KeyDoubt      = 'L' // region → DoubtRecord
	KeyDifference = 'N' // region, kind, id → Difference
	KeyReceipt    = 'V' // region, epoch, number acked → Receipt
	KeySubject    = 'I' // id of a payment, grant or mandate, place of a message about it → first number of its Evidence
	// KeyArchive: l, time → who led from then on; a, number → ArchiveRecord; p → cutRecord; n, node → FileConfirmation.
	KeyArchive       = 'E'
	KeyEvidence      = 'e' // region, epoch, number of the first message → evidence
	KeyPayment       = 'p' // payment id → PaymentRecord
	KeyBill          = 'b' // 0xff, bill id, institution → BillRecord; see ledger/bills.go
	KeyByBill        = 'i' // bill id, time and payment id → nothing, unless the BillRecord names the payment
	KeyByVisit       = 'v' // visit id, time and payment id → nothing
	KeyRequest       = 'r' // platform, request id → RequestRecord
	KeyClosedByBill  = '?' // bill id, platform, request id → nothing: the request was closed without a payment
	KeyHold          = 'h' // hold id → HoldRecord
	KeyLimitUse      = 'u' // what is used of a limit → UseRecord
	KeyCall          = 'c' // hold or grant id, or key of a return → nothing: a call to the core is under way
	KeyDeadline      = 'd' // time, kind, id → nothing; see also OpenDeadlines
	KeyToken         = 't' // token of a person → person number, before the first rotation (KeyTokens)
	KeyPerson        = 'n' // person number → PersonRecord
	KeyGrant         = 'g' // grant id → GrantRecord (at the payer's home)
	KeyTopUp         = '^' // t, id → TopUp; g, grant id, number → id; d, payer → TopUpDay
	KeyCover         = '#' // grant id → Cover
	KeyByPayer       = 'y' // payer, grant id → nothing
	KeyByBeneficiary = 'w' // beneficiary, grant id → nothing (at the payer's home)
	KeyGrantPair     = 'q' // payer, beneficiary → grant id in force
	KeyIndex         = 'x' // beneficiary, grant id → IndexRecord (at the beneficiary's home) of a grant that is not over
	KeyByHome        = 'G' // the beneficiary's home, grant id → nothing (at the payer's home)
	KeySweep         = 'a' // → SweepRecord; m, person number → MissingPerson
	KeyEndedIndex    = 'A' // beneficiary, grant id → IndexRecord of a grant that is over
	KeyIndexID       = 'j' // grant id → beneficiary (at the beneficiary's home)
	KeyOrder         = 'k' // beneficiary → OrderRecord
	KeyRejected      = 'z' // region, epoch, number → a message that could not be understood
	KeyMandate       = 'M' // g, grant id → MandatesRecord; i, mandate id → grant id (at the payer's home)
	KeyMandateNotice = 'P' // purpose, beneficiary, grant id → MandateNoticeRecord (at the beneficiary's home)
	KeyPremium       = 'R' // r, purpose, year, person number → PremiumRecord; see also ledger/premiumregister.go
	KeyRefund        = 'f' // refund id → RefundRecord (at the origin)
	KeyReturn        = 'F' // hold id, refund id → ReturnRecord (at the payer's home)
	KeyPlatform      = 'K' // key id → PlatformKey
	KeyNonce         = 'C' // time from which it is forgotten, nonce → office.NonceRecord
	KeyOperator      = 'O' // name → OperatorRecord
	KeySession       = 'J' // digest of the token → SessionRecord
	KeyAct           = 'Y' // act id → ActRecord
	// KeySignedRequest: h → requestCounter; region itself, 1, number → SignedRequestRecord.
	KeySignedRequest = 'W'
	// KeyAudit: h → AuditHead; l, number → auditlog.Entry; c, number → auditlog.Checkpoint; n, node → FileConfirmation.
	KeyAudit = 'Q'
	// KeyStatement: account, time, hold, kind and number of a movement → grant id (at the payer's home). It cannot be
	// derived, because no other key leads from an account to its holds when a core system keeps the money.
	KeyStatement   = 's'
	KeyKeysRecord  = 'U' // → KeysRecord
	KeyTokens      = 'T' // generation (from 1), token of a person → person number
	KeyDestruction = 'D' // id of a key → KeyDestruction
	KeyEntry       = 'S' // the office's number → EntryRecord
	// KeyDayList: p, r or b for payments, refunds or the bill; platform; time and id → DayEntry. Most payments need
	// no entry under p; see ledger/view_daylist.go. The bill stays, because its entries must never change.
	KeyDayList = 'H'
	// KeyPairDay: the days with each peer, their sums and movements; see ledger/pairday.go.
	KeyPairDay      = '='
	KeyPairMovement = '+' // id of a movement, peer → PairMovement, unless it counts on the day in its id
	KeyClearing     = '$' // rounds, and what they have cleared; see ledger/clearing.go
	KeySettlement   = '}' // this region's deposits and the center's settlements; see ledger/settlement.go
	KeyCenter       = '{' // the book of the clearing center; see ledger/deposit.go
	KeyBank         = '|' // bank entries, payment lists and marks; see ledger/bank.go
	KeyAlarm        = '!' // money alarms, and the list of the open ones; see ledger/alarm.go
	KeyDirectory    = '%' // old versions of the directory, and keys that have ended; see ledger/keyhistory.go
	KeyRecovery     = '&' // sources of a recovery, and what it has rebuilt; see ledger/recovery.go
	// KeyNotice: f, platform → NoticeFeed; n, platform, number → PlatformNotice.
	KeyNotice       = 'X'
	KeySubscription = 'Z' // platform → Subscription
	// KeyInstitution: the table of designated institutions; see ledger/view_institution.go.
	KeyInstitution = '@'
	KeyFeed        = '*' // the supervision feed, and the statement rows of wallets; see ledger/view_feed.go
	KeyLife        = '~' // departures and life events; see ledger/view_life.go
	KeyImport      = '>' // approved imports of grants, and their rows; see ledger/view_import.go
	// KeyPaymentArchive: payment archives, and what waits for one; see ledger/bundle.go.
	KeyPaymentArchive = '<'
	// KeyBook is the prefix of the region's Book.
	KeyBook = 'B'
)

// Kinds of records that have a deadline. The letters stand in the state.
const (
	DuePayment      byte = 'p'
	DueHold         byte = 'h'
	DuePremium      byte = 'm'
	DueRefund       byte = 'r'
	DueReturn       byte = 'f'
	DueGrant        byte = 'g'
	DueCover        byte = '#'
	DueSuspense     byte = 's' // the return of a suspense item
	DueDoubt        byte = 'L'
	DueUnattributed byte = '&' // a recovered hold without an account
	DueNotices      byte = 'X' // the oldest notices of a platform
	DueFeed         byte = '*' // the oldest movements of the supervision feed
	DueOperator     byte = 'O' // a session, or an act of two persons
)

// Key is the key of a record under a letter.
func Key(prefix byte, key string) []byte {
	b := make([]byte, 0, 1+len(key))
	return append(append(b, prefix), key...)
}

// KeyOf is Key for a key of several parts, or for its beginning.
func KeyOf(prefix byte, parts ...string) []byte { return Key(prefix, JoinKey(parts...)) }

// ClosedByBillKey is the key under which a request that was closed without a payment is found by its bill, from
// format 17 on. request is the key of its record, without the letter.
func ClosedByBillKey(bill, request string) []byte {
	return Key(KeyClosedByBill, JoinKey(strings.TrimSpace(bill))+request)
}

// JoinKey is a key of parts, each behind its length in two bytes.
func JoinKey(parts ...string) string {
	b := make([]byte, 0, 128) // enough for most keys, and a constant size stays on the stack
	for _, p := range parts {
		b = AppendPart(b, p)
	}
	return string(b)
}

// AppendPart appends one part of such a key.
func AppendPart(b []byte, part string) []byte {
	b = binary.BigEndian.AppendUint16(b, uint16(len(part))) //nolint:gosec // ids have at most 1 KiB, checked at the border
	return append(b, part...)
}

// SplitKey returns the parts of a key that JoinKey made.
func SplitKey(key []byte) []string {
	var parts []string
	for len(key) >= 2 {
		n := int(binary.BigEndian.Uint16(key))
		if len(key) < 2+n {
			return parts
		}
		parts = append(parts, string(key[2:2+n]))
		key = key[2+n:]
	}
	return parts
}

// PrefixEnd is the first key behind all that start with prefix.
func PrefixEnd(prefix []byte) []byte {
	end := append([]byte(nil), prefix...)
	for i := len(end) - 1; i >= 0; i-- {
		end[i]++
		if end[i] != 0 {
			return end[:i+1]
		}
	}
	return nil
}
