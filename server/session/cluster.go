package session

import (
	"context"
	"strconv"
	"strings"
	"time"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/ingest/format"
	"datapunk/internal/knob"
	"datapunk/internal/pgerr"
	"datapunk/server/backup"
	"datapunk/server/client"
	"datapunk/server/member"
	"datapunk/server/setting"
	"datapunk/sql/function"
	"datapunk/types"
)

// What SQL can ask of the cluster, and see of it.

// Cluster is the node's part in one.
type Cluster interface {
	// Member is nil while the node is by itself.
	Member() *member.Member
	// Found makes the node the first of a cluster, unless it is in one.
	Found(ctx context.Context) (*member.Member, error)
	// ArchiveStatus returns the state of the primary's archive.
	ArchiveStatus(ctx context.Context) backup.Status
	// HealthChecks examines all that the cluster's own report does not cover.
	HealthChecks(ctx context.Context) []HealthCheck
}

// member is the node as a member, or an error that says how it becomes one.
func (s *Session) member() (*member.Member, error) {
	if c := s.engine.Cluster; c != nil && c.Member() != nil {
		return c.Member(), nil
	}
	return nil, pgerr.New(pgerr.ObjectNotInPrerequisiteState, "this node is in no cluster").WithHint("datapunk token makes it the first of one.")
}

// tokenLife is how long a token lets nodes in, unless something else is asked for.
const tokenLife = 24 * time.Hour

// token is CALL datapunk.token.
func (s *Session) token(ctx context.Context, args given) error {
	if err := s.alone("datapunk.token"); err != nil { // founding waits for all who write
		return err
	}
	life := tokenLife
	if !args[0].Null(0) {
		life = time.Duration(args.micros(0)) * time.Microsecond
	}
	if life <= 0 {
		return pgerr.New(pgerr.InvalidParameterValue, "a token must be valid for some time")
	}
	m, err := s.engine.Cluster.Found(ctx)
	if err != nil {
		return err
	}
	s.results.Notice(&pgerr.Error{Severity: "INFO", Code: pgerr.SuccessfulCompletion, Message: m.Token(life)}) // not by notice, which tells the log too
	return nil
}

// onNode makes a procedure of what is done to the node that its first argument names.
func onNode(do func(*member.Member, context.Context, string) error) func(*Session, context.Context, given) error {
	return func(s *Session, ctx context.Context, args given) error {
		m, err := s.member()
		if err != nil {
			return err
		}
		return do(m, ctx, args.text(0))
	}
}

// promote is pg_promote.
func (s *Session) promote(ctx context.Context, wait bool, seconds int64) (bool, error) {
	if !s.superuser() {
		return false, pgerr.New(pgerr.InsufficientPrivilege, "permission denied for function pg_promote")
	}
	if !s.engine.Follows() {
		refusal := pgerr.New(pgerr.ObjectNotInPrerequisiteState, "recovery is not in progress")
		if _, err := s.member(); err == nil {
			return false, refusal.WithDetail("This session runs on the leader.").WithHint("Connect to the node that is to lead, and make SELECT pg_promote() the first statement.")
		}
		return false, refusal.WithHint("Recovery control functions can only be executed during recovery.")
	}
	if seconds <= 0 {
		return false, pgerr.New(pgerr.NumericValueOutOfRange, "\"wait_seconds\" must not be negative or zero")
	}
	patient, cancel := context.WithTimeout(function.Pinned(ctx), time.Duration(seconds)*time.Second)
	defer cancel()
	err := s.engine.Cluster.Member().Promote(patient, wait)
	if patient.Err() != nil && ctx.Err() == nil {
		s.notice(&pgerr.Error{Severity: "WARNING", Message: "server did not promote within " + strconv.FormatInt(seconds, 10) + " seconds"})
		return false, nil
	}
	return err == nil, err
}

// OnlyReads tells whether the transactions of a session that is about to be opened are read-only by default, and how stale
// what it reads may be, below 0 for any.
func (e *Engine) OnlyReads(user, database string, options map[string]string) (reads bool, staleness time.Duration) {
	shared, err := e.Catalog.Latest(0)
	if _, replicates := options[client.Replication]; err != nil || replicates {
		return false, 0
	}
	var lists [][]string // later ones count more
	role, _ := shared.Find(desc.Lookup{Class: desc.ClassRole, Name: user}).(*desc.Role)
	if db, _ := shared.Find(desc.Lookup{Class: desc.ClassDatabase, Name: database}).(*desc.Database); role != nil && db != nil {
		lists = configsOf(shared, role, db)
	}
	for name, value := range options {
		lists = append(lists, []string{name + "=" + value})
	}
	would := layered{e.Configuration, lists}
	return knob.DefaultTransactionReadOnly.In(would), time.Duration(knob.MaxStaleness.In(would)) * time.Millisecond
}

// layered are the node's settings below lists of name=value, of which later ones count more (knob.Source).
type layered struct {
	below knob.Source
	lists [][]string
}

func (l layered) Setting(wanted string) string {
	found := l.below.Setting(wanted)
	for _, list := range l.lists {
		for _, c := range list {
			if name, text, _ := strings.Cut(c, "="); strings.EqualFold(name, wanted) {
				found, _ = setting.Find(wanted).Normalize(text) // the session refuses a wrong one
			}
		}
	}
	return found
}

// mayWatch refuses the views of the cluster to who may not see statistics: they have the addresses of the nodes.
func (s *Session) mayWatch() error {
	snapshot, err := s.snapshot()
	if err == nil && !privilege.Inherits(snapshot, s.user.OID, system.ReadAllStats) {
		err = pgerr.New(pgerr.InsufficientPrivilege, "must be superuser or have privileges of pg_read_all_stats to look at the cluster")
	}
	return err
}

// clusterView makes a view of the cluster, which has no rows on a node by itself.
func clusterView(columns []format.Column, rows func(member.Report, func(row ...any))) *ownView {
	return &ownView{columns: columns, rows: func(s *Session, ctx context.Context, _ func(string) bool, add func(row ...any)) error {
		if err := s.mayWatch(); err != nil {
			return err
		}
		if m, err := s.member(); err == nil {
			rows(m.Report(ctx), add)
		}
		return nil
	}}
}

// nodesView is datapunk.nodes.
func nodesView() *ownView {
	return clusterView([]format.Column{{Name: "id", Type: types.Int8}, {Name: "address", Type: types.Text}, {Name: "role", Type: types.Text},
		{Name: "state", Type: types.Text}, {Name: "behind", Type: types.Int8}, {Name: "zone", Type: types.Text}, {Name: "version", Type: types.Text},
		{Name: "sessions", Type: types.Int4}, {Name: "advice", Type: types.Text}},
		func(r member.Report, add func(row ...any)) {
			for _, n := range r.Nodes {
				var behind any
				if n.Behind >= 0 {
					behind = n.Behind
				}
				add(int64(n.ID), n.Address, n.Role, n.State, behind, unlessEmpty(n.Zone), unlessEmpty(n.Version), int32(n.Sessions), unlessEmpty(n.Advice))
			}
		})
}

// quorumView is datapunk.quorum_status.
func quorumView() *ownView {
	return clusterView([]format.Column{{Name: "state", Type: types.Text}, {Name: "leader", Type: types.Int8}, {Name: "term", Type: types.Int8},
		{Name: "voters", Type: types.Int4}, {Name: "alive", Type: types.Int4}, {Name: "may_fail", Type: types.Int4}, {Name: "advice", Type: types.Text}},
		func(r member.Report, add func(row ...any)) {
			add(r.State, nullIf(int64(r.Leader), 0), int64(r.Term), int32(r.Voters), int32(r.Alive), int32(r.MayFail), unlessEmpty(r.Advice))
		})
}

func unlessEmpty(text string) any {
	if text == "" {
		return nil
	}
	return text
}
