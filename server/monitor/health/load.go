package health

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/server/cluster/member"
)

// LoadOrder, followed by a duration, asks a follower for its load over the link for query fragments. Unlike member.AskAll, that works
// while another node is down.
const LoadOrder = "load "

// Loads returns the load of this node and, on a member, of the other nodes that are up.
func Loads(ctx context.Context, h ext.Host, m *member.Member, cores int, window time.Duration) ([]engine.Load, error) {
	own, err := measureLoad(ctx, h, cores, window)
	if err != nil {
		return nil, err
	}
	loads := []engine.Load{own}
	if m == nil {
		return loads, nil
	}
	loads[0].Node = m.ID()
	for _, n := range m.Report(ctx).Nodes {
		if n.ID == m.ID() || n.State == "dead" || n.State == "unreachable" || n.State == "drained" {
			continue
		}
		if load, failure := askLoad(ctx, m, n.ID, window); failure != nil {
			err = fmt.Errorf("node %d: %w", n.ID, failure)
		} else {
			load.Node = n.ID
			loads = append(loads, load)
		}
	}
	return loads, err
}

func askLoad(ctx context.Context, m *member.Member, id uint64, window time.Duration) (load engine.Load, err error) {
	if !slices.Contains(m.Helpers(), id) {
		return load, errors.New("it is not ready, or runs another version")
	}
	ctx, closeLink := context.WithCancel(ctx)
	defer closeLink()
	answer, _, err := m.Share(ctx, id, []byte(LoadOrder+window.String()))
	if err != nil {
		return load, err
	}
	err = json.NewDecoder(answer).Decode(&load)
	if _, ok := errors.AsType[*json.SyntaxError](err); ok { // it has refused the order as a malformed fragment
		err = errors.New("it runs an older version")
	}
	return load, err
}

// AnswerLoad answers a LoadOrder.
func AnswerLoad(ctx context.Context, h ext.Host, cores int, duration string, w io.Writer) error {
	window, err := time.ParseDuration(duration)
	if err != nil {
		return err
	}
	load, err := measureLoad(ctx, h, cores, window)
	if err != nil {
		return err
	}
	return json.NewEncoder(w).Encode(load)
}

// measureLoad reads a node's load from its history of metrics.
func measureLoad(ctx context.Context, h ext.Host, cores int, window time.Duration) (engine.Load, error) {
	raft, databases := h.Monitor().Raft(), h.Monitor().Databases()
	disk := h.Monitor().Storage()
	load := engine.Load{Leader: raft.Leads || !raft.Member, Cores: cores, MemoryBytes: int64(h.Monitor().Activity().ResidentBytes),
		DiskUsed: disk.UsedBytes, DiskFree: disk.FreeBytes, DiskCapacity: disk.CapacityBytes}
	if len(databases) == 0 {
		return load, errors.New("no database accepts connections")
	}
	conn, err := h.Connect(ext.Login{Database: databases[0], Application: "datapunk_scaling", Local: true})
	if err != nil {
		return load, err
	}
	defer conn.Close()
	err = conn.Query(ctx, `SELECT max(value) FILTER (WHERE name = 'cpu_cores'), max(value) FILTER (WHERE name = 'active_sessions'),
		(SELECT sum(total_ms) / 1000 FROM pg_datapunk.top_statements($1)) FROM pg_datapunk.metric_history($1, 1)`, func(r ext.Row) error {
		used, _ := r[0].(float64)
		active, _ := r[1].(float64)
		busy, _ := r[2].(float64)
		active = max(active, busy/window.Seconds())
		load.Total, load.Clients = used/float64(cores), min(used, active)/float64(cores)
		return nil
	}, window)
	return load, err
}
