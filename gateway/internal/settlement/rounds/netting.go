package rounds

// This file finds the transfers. A group of n regions whose positions sum to zero needs n-1, so the fewest transfers
// come from the most such groups. Finding those is NP-hard, hence the bounds.

import (
	"cmp"
	"math/bits"
	"slices"

	"gongji/federation"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/lists"
)

const (
	exactMax  = 20 // positions of which all subsets are tried: 9 MB
	searchMax = 36 // positions among which one group is looked for, from two halves: enough for all provinces
)

type position struct {
	region federation.Region
	net    money.Amount
}

// sumPositions returns what each region gets; negative if it pays.
func sumPositions(lines []ledger.ClearingLine) map[federation.Region]money.Amount {
	nets := map[federation.Region]money.Amount{}
	for _, l := range lines {
		nets[l.A] += l.BToA - l.AToB
		nets[l.B] += l.AToB - l.BToA
	}
	return nets
}

// PlanTransfers returns transfers that settle the lines, whatever their order, and whether they are provably the
// fewest. No region both pays and receives.
// Their number is proven minimal for up to exactMax regions, and for up to searchMax if no subset nets to zero. No
// minimum is sought with agents.
func PlanTransfers(lines []ledger.ClearingLine) ([]ledger.Transfer, bool) {
	return planNets(sumPositions(lines))
}

func planNets(nets map[federation.Region]money.Amount) ([]ledger.Transfer, bool) {
	var rest []position
	var groups [][]position
	fewest := true
	for _, region := range lists.Keys(nets) {
		p := position{region, nets[region]}
		// Two opposite positions are a group in some best solution.
		if i := slices.IndexFunc(rest, func(o position) bool { return o.net == -p.net }); i >= 0 {
			groups = append(groups, []position{rest[i], p})
			rest = slices.Delete(rest, i, i+1)
		} else if p.net != 0 {
			rest = append(rest, p)
		}
	}
	if len(rest) > partiesMax { // the search would take seconds to save a few of hundreds of transfers
		groups, rest, fewest = append(groups, rest), nil, false
	}
	for len(rest) > exactMax {
		// Of a group and the others, which are a group too, one lacks the last position.
		group := findGroup(rest[:min(len(rest), searchMax)-1])
		fewest = fewest && group == nil && len(rest) <= searchMax
		if group == nil {
			group = slices.Clone(rest)
		}
		groups = append(groups, group)
		rest = slices.DeleteFunc(rest, func(p position) bool { return slices.Contains(group, p) })
	}
	var transfers []ledger.Transfer
	for _, group := range append(groups, splitExactly(rest)...) {
		transfers = append(transfers, settleGroup(group)...)
	}
	return transfers, fewest
}

func sumSubsets(all []position) []money.Amount {
	sums := make([]money.Amount, 1<<len(all))
	for set := 1; set < len(sums); set++ {
		sums[set] = sums[set&(set-1)] + all[bits.TrailingZeros(uint(set))].net
	}
	return sums
}

// findGroup returns a smallest group that sums to zero, or nil.
func findGroup(all []position) []position {
	smaller := func(a, b uint64) uint64 {
		if a == 0 || b != 0 && bits.OnesCount64(b) < bits.OnesCount64(a) {
			return b
		}
		return a
	}
	half, left := len(all)/2, make(map[money.Amount]uint64)
	for set, sum := range sumSubsets(all[:half]) {
		left[sum] = smaller(left[sum], uint64(set))
	}
	best := left[0]
	left[0] = 0
	for set, sum := range sumSubsets(all[half:]) {
		if other, ok := left[-sum]; ok {
			best = smaller(best, uint64(set)<<half|other)
		}
	}
	var group []position
	for ; best != 0; best &= best - 1 {
		group = append(group, all[bits.TrailingZeros64(best)])
	}
	return group
}

// splitExactly orders the positions so that their running sum is zero as often as can be, and cuts there.
func splitExactly(all []position) [][]position {
	sums, most := sumSubsets(all), make([]uint8, 1<<len(all))
	chooseLast := func(set int) int {
		best := set & -set
		for rest := set; rest != 0; rest &= rest - 1 {
			if bit := rest & -rest; most[set^bit] > most[set^best] {
				best = bit
			}
		}
		return best
	}
	for set := 1; set < len(sums); set++ {
		if most[set] = most[set^chooseLast(set)]; sums[set] == 0 {
			most[set]++
		}
	}
	var groups [][]position
	var group []position
	for set := len(sums) - 1; set != 0; {
		bit := chooseLast(set)
		group = append(group, all[bits.TrailingZeros(uint(bit))])
		if set ^= bit; sums[set] == 0 {
			groups, group = append(groups, group), nil
		}
	}
	return groups
}

func settleGroup(group []position) []ledger.Transfer {
	slices.SortStableFunc(group, func(a, b position) int { return cmp.Compare(a.net, b.net) })
	var transfers []ledger.Transfer
	for i, j := 0, len(group)-1; i < j; {
		amount := min(-group[i].net, group[j].net)
		transfers = append(transfers, ledger.Transfer{From: group[i].region, To: group[j].region, Amount: amount})
		if group[i].net += amount; group[i].net == 0 {
			i++
		}
		if group[j].net -= amount; group[j].net == 0 {
			j--
		}
	}
	return transfers
}
