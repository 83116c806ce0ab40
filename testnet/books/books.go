// Package books reads the accounts of all regions from the embedded account stores, for `testnet books`. Package cores
// reads the accounts of external core systems.
package books

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"gongji/testnet/poll"
	"gongji/testnet/topology"
)

// Limits for one node's answer: its size and the time that it may take.
const (
	answerMax  = 256 << 20
	answerWait = 60 * time.Second
)

// Account is one personal account, in yuan. Opening is the balance when the federation was made; Balance is not
// lowered by holds.
type Account struct {
	Region   string `json:"region"`
	IDNumber string `json:"id_number"`
	Opening  string `json:"opening"`
	Balance  string `json:"balance"`
	Held     string `json:"held"`
}

// Books are the accounts of all regions, oldest first within a region.
type Books struct {
	Accounts []Account `json:"accounts"`
}

// Read reads the accounts of each region from the first node that answers.
func Read(ctx context.Context, session topology.Session) (Books, error) {
	all := Books{Accounts: []Account{}}
	for _, r := range session.Regions {
		if slices.ContainsFunc(session.Cores, func(c topology.SessionCore) bool { return c.Region == r.Code }) {
			continue // its accounts are in a core system: testnet/cores reads them
		}
		b, err := region(ctx, r)
		if err != nil {
			return Books{}, fmt.Errorf("books: region %s: %w", r.Code, err)
		}
		all.Accounts = append(all.Accounts, b.Accounts...)
	}
	return all, nil
}

// Write writes them as one JSON document.
func (b Books) Write(w io.Writer) error { return json.NewEncoder(w).Encode(b) }

// region reads the accounts of one region.
func region(ctx context.Context, r topology.SessionRegion) (Books, error) {
	var failed error
	for _, n := range r.Nodes {
		b, err := readNode(ctx, n.Admin+"/admin/v1/books")
		if err == nil {
			return b, nil
		}
		failed = errors.Join(failed, err)
	}
	return Books{}, failed
}

func readNode(ctx context.Context, url string) (Books, error) {
	ctx, cancel := context.WithTimeout(ctx, answerWait)
	defer cancel()
	answer, err := poll.Get(ctx, http.DefaultClient, url)
	if err != nil {
		return Books{}, err
	}
	var b Books
	err = json.NewDecoder(io.LimitReader(answer, answerMax)).Decode(&b)
	return b, errors.Join(err, answer.Close())
}
