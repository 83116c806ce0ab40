package runner

// This file is the testnet's bank. It pays what `gateway clearing instruct` has listed, and writes the statements for
// `gateway clearing match`.

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strconv"
	"strings"

	"gongji/gateway/client/admin"
	"gongji/testnet/topology"
)

// bankOpened is the first day of every statement.
const bankOpened = "2020-01-01"

// serialPrefix begins the serial number of every entry.
const serialPrefix = "TN"

// bankPayment is a payment that the bank has made. A month adds a few, and topology.AheadMax limits the months.
type bankPayment struct {
	Day       string `json:"day"`
	From      string `json:"from"`
	To        string `json:"to"`
	Reference string `json:"reference"`
	Fen       int64  `json:"fen"`
}

func (f *Federation) readBankBook() ([]bankPayment, error) {
	var book []bankPayment
	path := topology.Layout{Dir: f.o.Dir}.BankBook()
	raw, err := os.ReadFile(path) //nolint:gosec // in the folder that its user named
	if err == nil {
		err = json.Unmarshal(raw, &book)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return book, nil
}

func parseFen(yuan string) (int64, error) {
	return strconv.ParseInt(strings.Replace(yuan, ".", "", 1), 10, 64)
}

// listLeftToBank returns what each listed order of a transfer lacks, beyond the bank's unmatched payments.
// The user's own statements may have paid an order too.
func listLeftToBank(t *admin.ClearingTransfer, book []bankPayment) ([]int64, error) {
	var unmatched int64
	for _, p := range book {
		if p.Reference == t.Reference {
			unmatched += p.Fen
		}
	}
	var err error
	parse := func(yuan string) int64 {
		fen, failed := parseFen(yuan)
		err = errors.Join(err, failed)
		return fen
	}
	for _, e := range t.Entries {
		if strings.HasPrefix(e.Serial, serialPrefix) && !e.Void {
			unmatched -= parse(e.Amount)
		}
	}
	var left []int64
	for _, o := range t.Orders {
		if o.State != admin.OrderUnpaid || o.List == "" {
			continue
		}
		lacking := parse(o.Amount) - parse(o.Paid)
		if unmatched = max(unmatched, 0) - lacking; unmatched < 0 {
			left = append(left, -unmatched)
		}
	}
	return left, err
}

// executeLists pays each unpaid order in a row of its own, unless the payer has confirmed its transfer.
func (f *Federation) executeLists(transfers []admin.ClearingTransfer) error {
	book, err := f.readBankBook()
	before := len(book)
	for _, t := range transfers {
		if err != nil || t.Paid.Reference != "" {
			continue
		}
		var left []int64
		left, err = listLeftToBank(&t, book)
		for _, fen := range left {
			book = append(book, bankPayment{
				Day: f.Clock().Today(), From: t.From, To: t.Peer, Reference: t.Reference, Fen: fen,
			})
		}
	}
	if err != nil || len(book) == before {
		return err
	}
	raw, err := json.Marshal(book)
	if err != nil {
		return err
	}
	return topology.WriteFile(topology.Layout{Dir: f.o.Dir}.BankBook(), raw)
}

// writeBankStatements writes each region's statement, with all its entries until today.
func (f *Federation) writeBankStatements() error {
	book, err := f.readBankBook()
	for _, r := range topology.Regions() {
		text := fmt.Appendf(nil, "\ufeff示例银行账户交易明细\n账号：%s\n起止日期：%s 至 %s\n记账日期,交易流水号,支出,收入,对方账号,附言\n",
			topology.BankAccount(r.Code).Number, bankOpened, f.Clock().Today())
		for i, p := range book {
			amount, other := topology.Yuan(p.Fen), p.To
			switch r.Code {
			case p.From:
				amount += ","
			case p.To:
				amount, other = ","+amount, p.From
			default:
				continue
			}
			text = fmt.Appendf(text, "%s,%s%06d,%s,%s,%s\n",
				p.Day, serialPrefix, i+1, amount, topology.BankAccount(other).Number, p.Reference)
		}
		if err == nil {
			err = topology.WriteFile(topology.Layout{Dir: f.o.Dir}.BankStatement(r.Code), text)
		}
	}
	return err
}
