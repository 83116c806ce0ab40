package rest

// This file has the JSON documents of the contract, openapi.yaml.

import (
	"errors"
	"fmt"
	"strconv"
	"time"

	"gongji/adapters"
)

// yuan is an amount in fen that stands in a document as decimal yuan with two places, as "12.30".
type yuan int64

var errYuan = errors.New("not an amount of the form 0.00")

const fenOfYuan = 100

// MarshalText writes an amount of 0 to adapters.AmountMax.
func (y yuan) MarshalText() ([]byte, error) {
	if y < 0 || y > adapters.AmountMax {
		return nil, errYuan
	}
	return fmt.Appendf(nil, "%d.%02d", y/fenOfYuan, y%fenOfYuan), nil
}

// UnmarshalText reads exactly what MarshalText writes.
func (y *yuan) UnmarshalText(text []byte) error {
	const places = 3 // the point and two digits
	point := len(text) - places
	if point < 1 || text[point] != '.' {
		return errYuan
	}
	fen, err := strconv.ParseInt(string(text[:point])+string(text[point+1:]), 10, 64)
	if err != nil {
		return errYuan
	}
	*y = yuan(fen)
	again, err := y.MarshalText()
	if err != nil || string(again) != string(text) { // signs, leading zeros
		return errYuan
	}
	return nil
}

// Times stand in documents with milliseconds and Beijing's offset, days as Beijing has them.
const (
	timeForm = "2006-01-02T15:04:05.000-07:00"
	dayForm  = time.DateOnly
)

// The results that an answer can have.
const (
	resultDone    = "done"
	resultRefused = "refused"
	resultBusy    = "busy"
)

// personBody is a clear identity; it stands in bodies only.
type personBody struct {
	IDType   string `json:"id_type"`
	IDNumber string `json:"id_number"`
	Name     string `json:"name"`
}

func bodyOf(p adapters.Person) *personBody {
	return &personBody{IDType: p.IDType, IDNumber: p.Number, Name: p.Name}
}

// question is the document of every call; each call has the fields that it needs.
type question struct {
	Ref       string      `json:"ref,omitempty"`
	NotAfter  string      `json:"not_after,omitempty"`
	Person    *personBody `json:"person,omitempty"`
	Hold      string      `json:"hold,omitempty"`
	Account   string      `json:"account,omitempty"`
	Refund    string      `json:"refund,omitempty"`
	Amount    *yuan       `json:"amount,omitempty"`
	Floor     *yuan       `json:"floor,omitempty"`
	Purpose   string      `json:"purpose,omitempty"`
	Year      int         `json:"year,omitempty"`
	Day       string      `json:"day,omitempty"`
	Cursor    string      `json:"cursor,omitempty"`
	Direction string      `json:"direction,omitempty"`
	History   string      `json:"history,omitempty"`
	Number    *uint64     `json:"number,omitempty"`
}

// newQuestion begins the question of a call that changes something.
func newQuestion(c adapters.Call) question {
	q := question{Ref: c.Ref}
	if !c.NotAfter.IsZero() {
		q.NotAfter = c.NotAfter.In(adapters.Beijing()).Format(timeForm)
	}
	return q
}

// head is what every answer begins with.
type head struct {
	Result   string          `json:"result"`
	Ref      string          `json:"ref"`
	Reason   adapters.Reason `json:"reason"`
	Captured *yuan           `json:"captured"`
}

type capabilitiesBody struct {
	Contract          int   `json:"contract"`
	NativeHolds       *bool `json:"native_holds"`
	RemembersRefusals *bool `json:"remembers_refusals"`
	ReleaseIsFinal    *bool `json:"release_is_final"`
	Premiums          bool  `json:"premiums"`
}

type accountBody struct {
	Account     string `json:"account"`
	Scheme      string `json:"scheme"`
	Status      string `json:"status"`
	Balance     *yuan  `json:"balance"`
	Held        *yuan  `json:"held"`
	Year        int    `json:"year"`
	Opening     *yuan  `json:"opening"`
	Provisional bool   `json:"provisional"`
	Credited    *yuan  `json:"credited"`
}

type holdStatusBody struct {
	State    string          `json:"state"`
	Held     yuan            `json:"held"`
	Captured yuan            `json:"captured"`
	Refunded yuan            `json:"refunded"`
	Reason   adapters.Reason `json:"reason"`
}

type entriesBody struct {
	Entries []entryBody `json:"entries"`
	Next    string      `json:"next"`
}

type entryBody struct {
	Seq     uint64        `json:"seq"`
	Time    time.Time     `json:"time"`
	Kind    adapters.Kind `json:"kind"`
	Ref     string        `json:"ref"`
	Amount  *yuan         `json:"amount"`
	Balance *yuan         `json:"balance"`
	Held    *yuan         `json:"held"`
}
