package scaling

import (
	"context"
	"errors"
	"time"

	"datapunk/ext"
)

// Load is the recent work of one node, as shares of its processors.
type Load struct {
	Leader bool
	// Total is all work. Clients is the part for statements, without the replay of commits, which more nodes would not lessen.
	Total, Clients float64
}

// Monitor is what the server's ext.Monitor also implements.
type Monitor interface {
	// Loads calls Measure on each node that is neither dead nor drained. With an error it returns the answers that it has.
	Loads(ctx context.Context, window time.Duration) ([]Load, error)
}

// Measure reads a node's load from its history of metrics.
func Measure(ctx context.Context, h ext.Host, cores int, window time.Duration) (Load, error) {
	raft, databases := h.Monitor().Raft(), h.Monitor().Databases()
	load := Load{Leader: raft.Leads || !raft.Member}
	if len(databases) == 0 {
		return load, errors.New("no database accepts connections")
	}
	conn, err := h.Connect(ext.Login{Database: databases[0], Application: extension, Local: true})
	if err != nil {
		return load, err
	}
	defer conn.Close()
	err = conn.Query(ctx, `SELECT max(value) FILTER (WHERE name = 'cpu_cores'), max(value) FILTER (WHERE name = 'active_sessions'),
		(SELECT sum(total_ms) / 1000 FROM pg_datapunk.top_statements($1)) FROM pg_datapunk.metric_history($1, 1)`, func(r ext.Row) error {
		used, active := valueOr(r[0], 0.0), max(valueOr(r[1], 0.0), valueOr(r[2], 0.0)/window.Seconds())
		load.Total, load.Clients = used/float64(cores), min(used, active)/float64(cores)
		return nil
	}, window)
	return load, err
}

// combine returns the load that further nodes can share, and the load that they cannot.
func combine(loads []Load) (read, leader float64) {
	for _, l := range loads {
		if l.Leader {
			leader = max(leader, l.Total)
		} else {
			read += l.Clients
		}
	}
	return read, leader
}
