// The cashier is a platform's program from the time of release 0.5.0. TestTwoVersions builds it with that release's
// client and with today's, so it may use nothing newer. Its arguments are a region's nodes. It reads a list of stored
// requests as JSON, and prints what the cashier does with each.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"

	"gongji/gateway/client"
)

func main() {
	var bills []client.PaymentRequest
	c, err := client.New(client.Options{Nodes: os.Args[1:]})
	if err = errors.Join(err, json.NewDecoder(os.Stdin).Decode(&bills)); err != nil {
		log.Fatal(err)
	}
	for _, bill := range bills {
		switch s := c.Settle(context.Background(), bill); s.State {
		case client.Pending:
			fmt.Println("pending")
		case client.Paid:
			fmt.Println("paid", s.Payment.Amount, "cash", s.CashDue)
		default: // Such a program takes every other state for an unpaid bill.
			fmt.Println("not paid, cash", s.CashDue)
		}
	}
}
