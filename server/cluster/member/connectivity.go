package member

import (
	"fmt"
	"slices"
)

// connectivity is the nodes that answer, with the direct paths between them that are broken.
type connectivity []Node

func (c connectivity) direct(a, b Node) bool {
	return !slices.Contains(a.Relayed[:], b.ID) && !slices.Contains(b.Relayed[:], a.ID)
}

// brokenLink describes one, or returns "".
func (c connectivity) brokenLink() string {
	for _, a := range c {
		for _, b := range c {
			if slices.Contains(a.Relayed[:], b.ID) {
				return fmt.Sprintf("Node %d reaches node %d only through another node. Look at the network between the two.", a.ID, b.ID)
			}
		}
	}
	return ""
}

// survives reports whether some voter still reaches a majority, with at most one relay, after any so many voters have failed.
func (c connectivity) survives(failures, majority int) bool {
	if failures > 0 {
		for i, n := range c {
			if n.Role != "spare" && !slices.Delete(slices.Clone(c), i, i+1).survives(failures-1, majority) {
				return false
			}
		}
		return true
	}
	return slices.ContainsFunc(c, func(leader Node) bool {
		votes := 0
		for _, n := range c {
			if n.Role != "spare" && slices.ContainsFunc(c, func(via Node) bool { return c.direct(leader, via) && c.direct(via, n) }) {
				votes++
			}
		}
		return leader.Role != "spare" && votes >= majority
	})
}
