package exchange

import (
	"context"
	"slices"
	"strings"

	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

// coreQueue orders the calls to a core: the accounts take turns, and each has one call at a time, in the order in
// which they came. So an account that is locked in the core, or a part of the core that hangs, holds up only itself.
// It belongs to one goroutine.
type coreQueue struct {
	accounts     map[string]*accountQueue // by account
	ready        []*accountQueue          // with a call waiting and none under way
	readySilent  []*accountQueue          // the same, but the core did not answer their last call
	readyWallets []*accountQueue          // the same, but only wallets wait, which yield to payments
	// callersMax limits the calls in progress. At most half of them are for accounts whose last call the core did not
	// answer, so that the others find a place.
	callersMax  int
	waiting     int
	busy        int
	busySilent  int // calls under way for accounts whose last call was not answered
	busyWallets int // calls under way from readyWallets
}

// accountQueue is one account's calls.
type accountQueue struct {
	account string
	ids     []string // holds and returns that wait for their call
	busy    bool
	silent  bool // the core did not answer the last call
	yields  bool // it is in readyWallets, or its call came from there
}

// addCall queues a call; it reports false when the queue is full. Wallets may fill half of it.
func (q *coreQueue) addCall(account, id string) bool {
	if q.waiting >= callsMax || isGrantID(id) && q.waiting >= callsMax/2 {
		return false
	}
	l := q.accounts[account]
	if l == nil {
		l = &accountQueue{account: account}
		q.accounts[account] = l
	}
	l.ids = append(l.ids, id)
	q.waiting++
	if !l.busy && len(l.ids) == 1 {
		q.enqueueAccount(l)
	} else if !l.busy && l.yields && !isGrantID(id) {
		q.readyWallets = slices.DeleteFunc(q.readyWallets, func(other *accountQueue) bool { return other == l })
		q.enqueueAccount(l)
	}
	return true
}

// enqueueAccount puts an account at the end of its queue.
func (q *coreQueue) enqueueAccount(l *accountQueue) {
	l.yields = !l.silent && !slices.ContainsFunc(l.ids, func(id string) bool { return !isGrantID(id) })
	switch {
	case l.silent:
		q.readySilent = append(q.readySilent, l)
	case l.yields:
		q.readyWallets = append(q.readyWallets, l)
	default:
		q.ready = append(q.ready, l)
	}
}

// nextCall is the account whose turn it is, and its call; nil while all callers are busy or nothing waits.
func (q *coreQueue) nextCall() (*accountQueue, string) {
	var l *accountQueue
	switch {
	case q.busy >= q.callersMax:
		return nil, ""
	case len(q.readySilent) > 0 && q.busySilent < q.callersMax/2:
		l, q.readySilent = q.readySilent[0], q.readySilent[1:]
		q.busySilent++
	case len(q.readyWallets) > 0 &&
		(q.busyWallets < q.callersMax/8 || len(q.ready) == 0 && q.busyWallets+q.busySilent < q.callersMax/2):
		l, q.readyWallets = q.readyWallets[0], q.readyWallets[1:]
		q.busyWallets++
	case len(q.ready) > 0:
		l, q.ready = q.ready[0], q.ready[1:]
	default:
		return nil, ""
	}
	id := l.ids[0]
	l.ids, l.busy = l.ids[1:], true
	q.waiting--
	q.busy++
	return l, id
}

// endCall takes note that the call of an account is over. An account whose call got no answer is remembered, unless
// there are too many.
func (q *coreQueue) endCall(l *accountQueue, silent bool) {
	if l.silent {
		q.busySilent--
	} else if l.yields {
		q.busyWallets--
	}
	q.busy--
	l.busy, l.silent = false, silent
	switch {
	case len(l.ids) > 0:
		q.enqueueAccount(l)
	case !silent || len(q.accounts) > callsMax:
		delete(q.accounts, l.account)
	}
}

// callEnd is the end of one call.
type callEnd struct {
	account *accountQueue
	silent  bool
}

// callCore makes the calls that holds and returns wait for, each in a goroutine of its own.
func (t *term) callCore(ctx context.Context) error {
	q := coreQueue{accounts: map[string]*accountQueue{}, callersMax: t.s.CoreCalls}
	ended := make(chan callEnd, q.callersMax)
	for {
		for l, id := q.nextCall(); l != nil; l, id = q.nextCall() {
			t.forgetCall(id) // from here on a change of the hold may queue it again
			t.spawn(func(context.Context) error {
				silent, err := t.makeCall(ctx, l.account, id)
				ended <- callEnd{l, silent}
				return err // leader.Run ignores it once the term has ended
			})
		}
		t.busyCalls.Store(int64(q.busy))
		select {
		case id := <-t.callQueue:
			account, err := t.accountOf(id)
			if err != nil {
				return err
			}
			if !q.addCall(account, id) {
				t.forgetCall(id)
			}
		case e := <-ended:
			q.endCall(e.account, e.silent)
		case <-ctx.Done():
			return nil
		}
	}
}

// forgetCall forgets that a hold or return waits for its call.
func (t *term) forgetCall(id string) {
	t.mu.Lock()
	delete(t.queuedCalls, id)
	t.mu.Unlock()
}

// accountOf is the account that a hold, the hold of a return, or a grant's cover is on; empty if there is none.
func (t *term) accountOf(id string) (string, error) {
	return leader.ReadOwnState(t.s.Log, t.s.Ledger, func(v ledger.View) (string, error) {
		if item, ok := strings.CutPrefix(id, ledger.SuspenseCallPrefix); ok {
			id = (&ledger.Irregular{ID: item}).HoldID()
		}
		if isGrantID(id) {
			g, err := v.Grant(id)
			if g == nil {
				return "", err
			}
			return string(g.Payer), err
		}
		back, err := v.Return(id)
		if err != nil {
			return "", err
		}
		if back != nil {
			id = back.HoldID
		}
		h, err := v.Hold(id)
		if h == nil {
			return "", err
		}
		return h.Account, err
	})
}
