package clearing

// This file connects the clearing center and the bank, and describes what a region holds against the center.

import (
	"context"
	"errors"
	"maps"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/settlement/bank"
	"gongji/gateway/internal/settlement/center"
)

// Center returns this region as a member of the clearing center. Its queries travel inside those of rounds.
func (c *Clearer) Center() *center.Member {
	return &center.Member{
		Self: c.Self, Log: c.Log, Ledger: c.Ledger, Sealer: c.Sealer, Now: c.Now, Audit: c.Audit, Logger: c.Logger,
		Memory: c.Memory,
		Ask: func(ctx context.Context, peer federation.Region, ask *ledger.CenterAsk) (*ledger.CenterTell, error) {
			tell, err := c.askRegion(ctx, peer, &ledger.ClearingAsk{Center: ask})
			switch {
			case errors.Is(err, ErrVersion):
				return nil, center.ErrVersion
			case err != nil:
				return nil, err
			}
			return tell.Center, nil
		},
	}
}

// Bank returns what makes this region's payment lists and matches its bank statements.
func (c *Clearer) Bank() *bank.Office {
	return &bank.Office{
		Log: c.Log, Ledger: c.Ledger, Sealer: c.Sealer, Now: c.Now,
		MarkRound: func(t *ledger.OwnTransfer, serial string) (*ledger.MarkTransfers, error) {
			mark := ledger.TransferMark{Transfer: t.Index, Received: t.Incoming, Reference: serial}
			return c.rounds().SignMark(t.Of.Round, mark)
		},
	}
}

// ClearNow does the work with the center, and clears what is due in rounds, whoever's turn it is. With a center, a
// silent peer is only reported if a round needs it.
func (c *Clearer) ClearNow(ctx context.Context) (Absent, error) {
	failed := c.Center().Work(ctx, true)
	absent, err := c.rounds().ClearNow(ctx)
	hub, epoch := c.Ledger.InForce().Center()
	if err != nil || epoch == 0 {
		return absent, errors.Join(err, failed)
	}
	_, err = readState(ctx, c, func(v ledger.View) (bool, error) {
		held, unread := c.listHeld(v)
		maps.DeleteFunc(absent, func(peer federation.Region, why error) bool {
			due, undue := v.ListDue(c.Self, peer, 1, c.FindLastMonth())
			return errors.Is(why, ErrSilent) && undue == nil && len(due)+len(held[peer]) == 0
		})
		return true, unread
	})
	if failed != nil {
		absent[hub] = failed
	}
	return absent, errors.Join(err, c.RaiseAlarms(ctx))
}

var faultWords = map[string]admin.Words{
	ledger.FaultLines: {
		EN: "This region cannot find the lines behind its position.", ZH: "找不到与本统筹区头寸相符的明细行。",
	},
	ledger.FaultDays: {
		EN: "A line is not the sum of days that both regions have signed.", ZH: "某明细行与双方签署的业务日合计不符。",
	},
	ledger.FaultRepeated: {EN: "A day has already been cleared.", ZH: "某业务日此前已经清算。"},
	ledger.FaultOmitted: {
		EN: "A day is missing although the center has signed a receipt for it.", ZH: "缺少清算中心已出具回执的业务日。",
	},
	ledger.FaultRoute: {
		EN: "The transfer does not go through the agent or successor that the directory names.",
		ZH: "划款未经目录指定的省级清算方或承继方。",
	},
	ledger.FaultSuccessor: {
		EN: "The position that this region takes over as a successor cannot be verified.", ZH: "本统筹区承继的头寸无法核实。",
	},
	ledger.FaultTakenOver: {
		EN: "The transfer that this region takes over as a successor cannot be verified. Only that transfer waits.",
		ZH: "本统筹区承继的划款无法核实，仅该笔划款暂停。",
	},
	ledger.FaultForked: {EN: "The center has signed two histories.", ZH: "清算中心签署了两套不同的记录。"},
}

// DescribeSigned converts a signed text for the operators' API.
func DescribeSigned(s ledger.SignedText) admin.ClearingProof {
	return describeProof(s.Text, []federation.Region{s.Region}, s.By)
}

func (s *statement) addDisputes() error {
	disputes, err := s.v.ListDisputes()
	for _, d := range disputes {
		what := ledger.AlarmExtractWrong
		if d.Fault == ledger.FaultForked {
			what = ledger.AlarmCenterForked
		}
		alarm, unread := s.v.Alarm(what, d.ID)
		out := admin.ClearingDispute{
			ID: d.ID, Fault: d.Fault, Cause: faultWords[d.Fault], Center: string(d.Center), Peer: string(d.Peer),
			Open: alarm != nil && alarm.IsOpen(),
		}
		if err = errors.Join(err, unread); d.Day != 0 {
			out.Day = d.Day.String()
		}
		for i := 0; s.detail && i < len(d.Proofs); i++ {
			out.Proofs = append(out.Proofs, DescribeSigned(d.Proofs[i]))
		}
		if out.Open || d.Month == s.month {
			s.out.Disputes = append(s.out.Disputes, out)
		}
	}
	return err
}
