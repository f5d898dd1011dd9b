package scaling

import (
	"math"
	"time"

	"datapunk/types"
)

// policy is the row of datapunk_scaling.policy.
type policy struct {
	id                                 int64
	owner                              types.OID
	minNodes, maxNodes                 int64
	target                             float64
	leadTime, scaleDownAfter, schedule time.Duration
	webhook                            string

	desired, notified int64 // 0 for none
	neededAt          time.Time
}

// unlimited returns the leader plus the followers for a read load.
func (p *policy) unlimited(read float64) int64 { return 1 + int64(math.Ceil(read/p.target)) }

func (p *policy) clamp(nodes int64) int64 { return min(max(nodes, p.minNodes), p.maxNodes) }

// decide raises the desired number at once, and lowers it by one for each scaleDownAfter in which it was not needed.
func (p *policy) decide(now time.Time, read float64) {
	p.desired = p.clamp(p.desired)
	switch needed := p.clamp(p.unlimited(read)); {
	case needed >= p.desired:
		p.desired, p.neededAt = needed, now
	case now.Sub(p.neededAt) >= p.scaleDownAfter:
		p.desired, p.neededAt = p.desired-1, now
	}
}

func (p *policy) advice(read, leader float64) string {
	switch {
	case leader > p.target:
		return "The leader is above the target, and more nodes do not relieve it. Move readers to followers, or use larger machines."
	case p.unlimited(read) > p.maxNodes:
		return "The read load needs more nodes than max_nodes allows."
	}
	return ""
}
