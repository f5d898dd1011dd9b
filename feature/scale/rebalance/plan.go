package rebalance

import (
	"cmp"
	"math"
	"slices"

	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/kv/shard/placement"
)

// The actions of a Step, besides those of a shard.GroupStep.
const (
	SplitShard = "split shard"
	MoveShards = "move shards"
)

// Step is a change of a group, or of a colocation. For MoveShards, From and To are groups.
type Step struct {
	shard.GroupStep
	Colocation, Database uint32
	// Shards are those that move, or the upper part of one that is split.
	Shards []placement.Shard
}

// layout is a colocation with the bytes and the accesses per second of its buckets. Either may be nil.
type layout struct {
	*placement.Colocation
	bytes []int64
	rates []float64
}

const (
	// defaultThreshold is by what fraction a group may differ from the average.
	defaultThreshold = 0.1
	// minRate is the accesses per second below which load is noise.
	minRate = 500
	// bucketFloor is added to the bytes of each bucket, so that empty shards are spread too.
	bucketFloor = 1 << 10
	// A shard moves only if it weighs at most this fraction of the gap between the groups. The margin keeps it from moving back.
	maxOfGap = 2.0 / 3
	// A split has to separate at least this fraction of a shard's load.
	minSplitShare = 0.05
)

var allBuckets = placement.Shard{Last: placement.Buckets - 1}

func sum[T int64 | float64](byBucket []T, s placement.Shard) (total T) {
	if byBucket != nil {
		for _, x := range byBucket[s.First : s.Last+1] {
			total += x
		}
	}
	return total
}

// candidate is a shard and where the plan puts it.
type candidate struct {
	placement.Shard
	of     layout
	to     kv.GroupID
	weight float64
	fixed  bool
}

// planShards returns the splits and moves that spread shards over some groups. A colocation with enough shards is balanced by itself,
// so that its queries use all groups. The others, and databases, then fill the gaps.
func planShards(layouts []layout, groups []kv.GroupID, threshold float64) (steps []Step) {
	var all []*candidate
	for _, l := range layouts {
		l.Colocation = l.Clone()
		steps = append(steps, l.splitHot(len(groups))...)
		first := len(all)
		for _, s := range l.Shards {
			all = append(all, &candidate{Shard: s, of: l, to: s.Group})
		}
		if len(l.Shards) >= len(groups) {
			balance(all[first:], groups, threshold)
		}
	}
	balance(all, groups, threshold)
	return append(steps, batchMoves(all, groups)...)
}

// splitHot halves the load of shards that have more than half of a group's fair share. A single shard is meant to stay whole.
func (l layout) splitHot(groups int) (steps []Step) {
	total := sum(l.rates, allBuckets)
	if total < minRate || groups == 1 || len(l.Shards) == 1 {
		return nil
	}
	for i := 0; i < len(l.Shards); {
		s := l.Shards[i]
		rate := sum(l.rates, s)
		at, separated, below := s.First, 0.0, 0.0
		for b := s.First; b < s.Last; b++ {
			if below += l.rates[b]; min(below, rate-below) > separated {
				at, separated = b+1, min(below, rate-below)
			}
		}
		if rate <= total/float64(2*groups) || separated < minSplitShare*rate {
			i++
			continue
		}
		l.Split(at)
		steps = append(steps, Step{shard.GroupStep{Action: SplitShard, Group: s.Group, Reason: "the shard is hot"}, l.ID, l.Database, []placement.Shard{l.Shards[i+1]}})
	}
	return steps
}

// weigh gives each shard its share of the bytes plus its share of the load, and returns the sum.
func weigh(shards []*candidate) (total float64) {
	size := func(c *candidate) float64 {
		return float64(sum(c.of.bytes, c.Shard) + bucketFloor*int64(c.Last-c.First+1))
	}
	var bytes, rate float64
	for _, c := range shards {
		bytes, rate = bytes+size(c), rate+sum(c.of.rates, c.Shard)
	}
	for _, c := range shards {
		if c.weight = size(c) / bytes; rate >= minRate {
			c.weight += sum(c.of.rates, c.Shard) / rate
		}
		total += c.weight
	}
	return total
}

// balance greedily assigns the shards that are not fixed, and fixes them. Each move lowers the variance of the groups' weights.
func balance(shards []*candidate, groups []kv.GroupID, threshold float64) {
	average, weights := weigh(shards)/float64(len(groups)), map[kv.GroupID]float64{}
	for _, c := range shards {
		weights[c.to] += c.weight
	}
	lightest := func() kv.GroupID {
		return slices.MinFunc(groups, func(a, b kv.GroupID) int { return cmp.Compare(weights[a], weights[b]) })
	}
	move := func(c *candidate, to kv.GroupID) {
		weights[c.to] -= c.weight
		weights[to] += c.weight
		c.to = to
	}
	for _, c := range slices.SortedStableFunc(slices.Values(shards), func(a, b *candidate) int { return cmp.Compare(b.weight, a.weight) }) {
		if !slices.Contains(groups, c.to) {
			move(c, lightest())
		}
	}
	for slices.ContainsFunc(groups, func(g kv.GroupID) bool { return math.Abs(weights[g]-average) > threshold*average }) {
		var best *candidate
		to, most := lightest(), 0.0
		for _, c := range shards {
			gap := weights[c.to] - weights[to]
			if gain := c.weight * (gap - c.weight); !c.fixed && c.weight <= maxOfGap*gap && gain > most {
				best, most = c, gain
			}
		}
		if best == nil {
			break
		}
		move(best, to)
	}
	for _, c := range shards {
		c.fixed = true
	}
}

// batchMoves returns one step for each colocation, source and target, since a move reads all of its source.
func batchMoves(shards []*candidate, groups []kv.GroupID) (steps []Step) {
	for _, c := range shards {
		if c.to == c.Group {
			continue
		}
		move := shard.GroupStep{Action: MoveShards, Group: c.Group, From: uint64(c.Group), To: uint64(c.to), Reason: "the target has less data or load"}
		if !slices.Contains(groups, c.Group) {
			move.Reason = "the source should have no shards"
		}
		i := slices.IndexFunc(steps, func(s Step) bool { return s.Colocation == c.of.ID && s.From == move.From && s.To == move.To })
		if i < 0 {
			i, steps = len(steps), append(steps, Step{GroupStep: move, Colocation: c.of.ID, Database: c.of.Database})
		}
		steps[i].Shards = append(steps[i].Shards, c.Shard)
		steps[i].Bytes += sum(c.of.bytes, c.Shard)
	}
	return steps
}
