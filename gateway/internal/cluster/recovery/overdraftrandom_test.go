//go:build integration

package recovery_test

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"testing"
	"time"

	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// walletStory makes random payments and refunds from one wallet, and knows what should be left.
type walletStory struct {
	w      *restoretest.LostRegion
	random *rand.Rand
	grant  string
	left   money.Amount
	paid   []string
	open   []money.Amount // what each payment can still refund
	keys   int
}

func (s *walletStory) nextKey() string {
	s.keys++
	return fmt.Sprint("k", s.keys)
}

func (s *walletStory) topUp(amount money.Amount) {
	key := regiontest.RequestKey(s.nextKey())
	_, _, err := s.w.Regions[beijing].Service.CreateTopUp(s.w.T.Context(), key, s.grant, amount)
	s.w.Must(err)
	passTime(5 * time.Second)
}

func (s *walletStory) pay() {
	if amount := min(s.left, money.Amount(1+s.random.IntN(20))*10_00); amount > 0 {
		s.paid = append(s.paid, s.w.Pay(shanghai, s.w.Niece, s.nextKey(), amount.String()))
		s.open, s.left = append(s.open, amount), s.left-amount
		passTime(5 * time.Second)
	}
}

func (s *walletStory) refund(i int, amount money.Amount) {
	if amount = min(amount, s.open[i]); amount > 0 {
		s.w.WantRefunded(shanghai, s.paid[i], s.nextKey(), amount)
		s.open[i], s.left = s.open[i]-amount, s.left+amount
	}
}

func (s *walletStory) refundSome() {
	for range s.random.IntN(3) {
		s.refund(s.random.IntN(len(s.paid)), money.Amount(1+s.random.IntN(12))*10_00)
	}
}

// TestLostTopUpAmongRandomPayments: once the lost top-up is repeated, this year's quota has exactly
// this year's top-ups.
func TestLostTopUpAmongRandomPayments(t *testing.T) {
	t.Parallel()
	for seed := range 40 {
		t.Run(strconv.Itoa(seed), func(t *testing.T) {
			withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
				id, wantUsed := makeOldWallet(w)
				s := &walletStory{w: w, random: rand.New(rand.NewPCG(uint64(seed), 0)), grant: id, left: 200_00}
				used := money.Amount(150_00)
				s.pay()
				if seed%2 == 0 {
					s.topUp(60_00)
					s.left, used = s.left+60_00, used+60_00
					s.pay()
				}
				w.TakeBackup()
				s.topUp(150_00)
				s.left += 150_00
				s.pay()
				s.pay()
				s.refundSome()
				s.pay()
				w.RecoverFully()
				s.refundSome()
				s.topUp(150_00)
				wantLeft(w, id, s.left.String())
				wantUsed("after the repeated top-up", used)
				for i := range s.paid {
					s.refund(i, s.open[i])
				}
				wantLeft(w, id, s.left.String())
				wantUsed("after all refunds", used)
			}, restoretest.InBook, restoretest.InCoreWithNotes)
		})
	}
}
