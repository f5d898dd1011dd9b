package node

import (
	"context"
	"encoding/json"
	"time"

	"datapunk/catalog/desc"
	"datapunk/executor/tally"
	"datapunk/ext/engine"
	"datapunk/internal/platform"
	"datapunk/types"
)

const askIndexUsage = "count its index scans"

func (s *service) ownIndexUsage(database types.OID) (engine.IndexUsage, error) {
	stats := s.engine.Stats()
	since := max(stats.Start, stats.Tally.Database(database).Reset)
	usage := engine.IndexUsage{Nodes: 1, Period: time.Duration(stats.Now()-since) * time.Microsecond, Scans: map[types.OID]int64{}}
	snapshot, err := s.engine.Catalog.Latest(database)
	if err != nil {
		return usage, err
	}
	for o := range snapshot.LocalObjects() {
		if r, ok := o.(*desc.Relation); ok && r.Index != nil {
			if scans := stats.Tally.Relation(tally.ID{Database: database, Relation: r.OID}).Scans; scans > 0 {
				usage.Scans[r.OID] = scans
			}
		}
	}
	return usage, nil
}

// IndexUsage and Machine implement engine.Monitor.
func (m monitor) IndexUsage(ctx context.Context, database types.OID) (total engine.IndexUsage, err error) {
	member := m.s.Member()
	if member == nil {
		return m.s.ownIndexUsage(database)
	}
	answers, err := member.AskAll(ctx, askIndexUsage, database)
	for _, answer := range answers {
		var usage engine.IndexUsage
		if err := json.Unmarshal(answer, &usage); err != nil {
			return total, err
		}
		total.Add(usage)
	}
	return total, err
}

func (m monitor) Machine() (cores int, bytes int64) {
	return m.s.Cores(), platform.Memory(platform.Root())
}
