package raftgroup

import (
	"fmt"

	"datapunk/internal/sliceutil"
)

// farBehind is the number of unapplied entries from which a replica cannot take over soon.
const farBehind = 10_000

// fault returns what is wrong with a replica, or "".
func (r ReplicaStatus) fault() string {
	switch {
	case r.Trouble != "":
		return "cannot follow: " + r.Trouble
	case r.State == down:
		return "is down"
	case r.Behind >= farBehind:
		return "is behind"
	}
	return ""
}

// Weakness returns why a group survives fewer failures than it would with the wanted number of healthy voters, or "".
func (s Status) Weakness(wanted int) string {
	voters := 0
	for _, r := range s.Replicas {
		if !r.Voter {
			continue
		}
		if voters++; r.fault() != "" {
			return fmt.Sprintf("the replica of group %d on node %d %s", s.ID, r.Node, r.fault())
		}
	}
	if voters < wanted {
		return fmt.Sprintf("group %d has %d of %d replicas", s.ID, voters, wanted)
	}
	return ""
}

// CriticalRegion returns a region without which the group's voters are no majority, or "".
func (s Status) CriticalRegion() string {
	voters, in := 0, map[string]int{}
	for _, r := range s.Replicas {
		if r.Voter {
			voters++
			in[r.Region]++
		}
	}
	return sliceutil.First(s.Replicas, func(r ReplicaStatus) bool { return r.Region != "" && voters-in[r.Region] <= voters/2 }).Region
}
