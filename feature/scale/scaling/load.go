package scaling

import "datapunk/ext/engine"

// combine returns the load that further nodes can share, and the load that they cannot.
func combine(loads []engine.Load) (read, leader float64) {
	for _, l := range loads {
		if l.Leader {
			leader = max(leader, l.Total)
		} else {
			read += l.Clients
		}
	}
	return read, leader
}
