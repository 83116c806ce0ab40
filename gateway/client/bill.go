package client

// This file fetches daily bills. HTTP cannot show that a file is whole when a proxy speaks HTTP/1.0 to the node, so
// each bill is checked against its last row.

import (
	"bytes"
	"context"
	"encoding/csv"
	"errors"
	"io"
	"net/url"
	"strconv"
	"strings"

	"gongji/internal/bilingual"
)

const (
	billsPath = "/v1/daily-bills/"
	billMax   = 1 << 30 // bytes; about four million rows
)

// Words of a daily bill's headings.
const (
	HeadingsEnglish = "en" // the default
	HeadingsChinese = "zh"
)

// BillQuery asks for the bill of one business day. Only Day is needed.
type BillQuery struct {
	Day         string // YYYY-MM-DD
	Headings    string
	Institution string // its code
	Platform    string // another one, which the key works for
}

// DailyBill is the complete bill of one business day, as it was when it was fetched.
type DailyBill struct {
	CSV []byte // UTF-8 with a byte-order mark
	// DayOver is true if the bill can no longer change, and false if it can. It is nil if the gateway is too old to say.
	DayOver *bool
}

// DailyBill fetches the bill of a day, of at most 1 GiB. One try has Options.Attempt for that. An incomplete bill is
// fetched again; if time runs out, the error includes ErrCutOff. A day that has not begun is refused.
func (c *Client) DailyBill(ctx context.Context, q BillQuery) (DailyBill, error) {
	a, err := c.Do(ctx, withQuery(billsPath+url.PathEscape(q.Day), 0, map[string]string{
		"headings": q.Headings, "institution": q.Institution, "platform": q.Platform,
	}))
	bill := DailyBill{CSV: a.Body}
	if over, unknown := strconv.ParseBool(a.Header.Get("Gongji-Day-Over")); unknown == nil {
		bill.DayOver = &over
	}
	return bill, err
}

// WriteDailyBill writes the CSV of DailyBill to w. It writes nothing until it has the whole bill, so w gets a part only
// if w itself fails (ErrCutOff).
func (c *Client) WriteDailyBill(ctx context.Context, w io.Writer, q BillQuery) error {
	bill, err := c.DailyBill(ctx, q)
	if err != nil {
		return err
	}
	if _, err = w.Write(bill.CSV); err != nil {
		return errors.Join(ErrCutOff, err)
	}
	return nil
}

// checkBill checks that all rows are of the day, and that the last row is complete and has the totals of the others.
func checkBill(day string, file []byte) error {
	incomplete := bilingual.Parenthesized.Errorf("%w: the bill does not end with its totals",
		"对账单不完整，末行不是其合计", ErrCutOff)
	rows := csv.NewReader(bytes.NewReader(file))
	rows.ReuseRecord = true
	if headings, err := rows.Read(); err != nil || len(headings) < 4 || !bytes.HasSuffix(file, []byte("\n")) {
		return incomplete
	}
	var sums [2]int64
	for {
		row, err := rows.Read()
		if err != nil {
			return incomplete
		}
		paid, errPaid := strconv.ParseInt(strings.Replace(row[2], ".", "", 1), 10, 64)
		refunded, errRefunded := strconv.ParseInt(strings.Replace(row[3], ".", "", 1), 10, 64)
		isTotal := row[0] == "total" || row[0] == "合计"
		switch {
		case errPaid != nil || errRefunded != nil:
			return incomplete
		case isTotal && sums == [2]int64{paid, refunded} && rows.InputOffset() == int64(len(file)):
			return nil
		case isTotal:
			return incomplete
		case !strings.HasPrefix(row[1], day):
			return errForeign
		}
		sums[0], sums[1] = sums[0]+paid, sums[1]+refunded
	}
}
