package node

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"datapunk/catalog/desc"
	"datapunk/executor/tally"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/internal/platform"
	"datapunk/internal/workload"
	"datapunk/kv/txn"
	"datapunk/server/cluster/raftgroup"
	"datapunk/server/resource/governor"
	"datapunk/types"
)

// monitor implements ext.Monitor.
type monitor struct{ s *service }

var (
	_ engine.Monitor     = monitor{}
	_ ext.UpgradeMonitor = monitor{}
	_ governor.Monitor   = monitor{}
)

// flushed returns the node's workload, up to the last finished statement.
func (m monitor) flushed() *workload.Totals {
	for _, b := range m.s.engine.Backends() {
		b.FlushStatements()
	}
	return &m.s.engine.Stats().Workload
}

func (m monitor) TakeStatements() map[workload.Key]workload.Usage { return m.flushed().Take() }

func (m monitor) Activity() ext.Activity {
	stats := m.s.engine.Stats()
	all := stats.Tally.All()
	a := ext.Activity{Commits: all.Commits, Rollbacks: all.Rollbacks, RowsRead: all.Read, RowsWritten: all.Inserted + all.Updated + all.Deleted,
		Latency: m.flushed().Latency(), Logins: m.s.logins.Counts()}
	a.Sessions, a.Active, a.Waiting = stats.CountClients(m.s.engine.Backends())
	a.CPU, a.ResidentBytes = processCPU(), platform.Resident()
	return a
}

func (m monitor) Storage() ext.Storage {
	s := ext.Storage{MergedIndexEntries: m.s.engine.Maintenance.Merged.Load()}
	add := func(db *txn.DB) {
		u := db.Usage()
		s.UsedBytes += u.DiskBytes
		s.MemtableBytes += u.MemtableBytes
		s.ReadAmplification = max(s.ReadAmplification, u.ReadAmplification)
		s.CompactionDebtBytes += u.CompactionDebtBytes
		s.CacheBytes += u.CacheBytes
		if db == m.s.db { // a sum of counters would fall whenever a replica closes
			s.Compactions, s.CacheHits, s.CacheMisses = u.Compactions, u.CacheHits, u.CacheMisses
		}
	}
	add(m.s.db)
	_ = m.s.raftGroups.EachStore(m.s.living, func(_ context.Context, store *raftgroup.Store) error { add(store.DB); return nil })
	s.FreeBytes, s.CapacityBytes, _ = platform.Space(m.s.options.Data) // zero if unknown
	return s
}

func (m monitor) Raft() ext.Raft {
	member := m.s.Member()
	if member == nil {
		return ext.Raft{}
	}
	s := member.RaftStatus()
	slowest := min(s.Applied, s.Committed)
	if s.Leader == s.Self {
		slowest = s.Committed
	}
	for _, peer := range s.Peers {
		slowest = min(slowest, peer.Applied)
	}
	return ext.Raft{Member: true, Leads: s.Leader == s.Self, HasLeader: s.Leader != 0, Term: int64(s.Term),
		Committed: int64(s.Committed), Applied: int64(s.Applied), LogBytes: s.LogBytes, Lag: int64(s.Committed - slowest)}
}

func (m monitor) Databases() (names []string) {
	shared, err := m.s.engine.Catalog.Latest(0)
	if err != nil {
		return nil
	}
	var templates []string
	for o := range shared.All(desc.ClassDatabase) {
		switch d := o.(*desc.Database); {
		case d.NoConnect:
		case d.Template:
			templates = append(templates, d.Name)
		default:
			names = append(names, d.Name)
		}
	}
	if names == nil {
		return templates
	}
	slices.Sort(names)
	return names
}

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
