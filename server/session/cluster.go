package session

import (
	"context"
	"strconv"
	"strings"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/knob"
	"datapunk/internal/pgerr"
	"datapunk/server/client"
	"datapunk/server/setting"
	"datapunk/sql/function"
)

// promote is pg_promote.
func (s *Session) promote(ctx context.Context, wait bool, seconds int64) (bool, error) {
	if !s.superuser() {
		return false, pgerr.New(pgerr.InsufficientPrivilege, "permission denied for function pg_promote")
	}
	if !s.engine.Follows() {
		refusal := pgerr.New(pgerr.ObjectNotInPrerequisiteState, "recovery is not in progress")
		if c := s.engine.Cluster; c != nil && c.Member() != nil {
			return false, refusal.WithDetail("This session runs on the leader.").WithHint("Connect to the node that is to lead, and make SELECT pg_promote() the first statement.")
		}
		return false, refusal.WithHint("Recovery control functions can only be executed during recovery.")
	}
	if seconds <= 0 {
		return false, pgerr.New(pgerr.NumericValueOutOfRange, "\"wait_seconds\" must not be negative or zero")
	}
	patient, cancel := context.WithTimeout(function.Pinned(ctx), time.Duration(seconds)*time.Second)
	defer cancel()
	var err error
	if s.engine.Replication.OnStandby() {
		err = s.engine.Replication.Standby.Promote(patient, wait)
	} else {
		err = s.engine.Cluster.Member().Promote(patient, wait)
	}
	if patient.Err() != nil && ctx.Err() == nil {
		s.notice(&pgerr.Error{Severity: "WARNING", Message: "server did not promote within " + strconv.FormatInt(seconds, 10) + " seconds"})
		return false, nil
	}
	return err == nil, err
}

// OnlyReads tells whether the transactions of a session that is about to be opened are read-only by default, and how stale
// what it reads may be, below 0 for any.
func (e *Engine) OnlyReads(user, database string, options map[string]string) (reads bool, staleness time.Duration) {
	would, err := e.StartupSettings(user, database, options)
	if _, replicates := options[client.Replication]; err != nil || replicates {
		return false, 0
	}
	return knob.DefaultTransactionReadOnly.In(would), time.Duration(knob.MaxStaleness.In(would)) * time.Millisecond
}

// Unlimited reports whether a role and a database exist, and no CONNECTION LIMIT applies to the role's sessions there.
func (e *Engine) Unlimited(user, database string) bool {
	shared, err := e.Catalog.Latest(0)
	if err != nil {
		return false
	}
	role, _ := shared.Find(desc.Lookup{Class: desc.ClassRole, Name: user}).(*desc.Role)
	db := catalog.DatabaseNamed(shared, database)
	return role != nil && db != nil && unlimited(role, db)
}

// StartupSettings returns the settings that a session would begin with.
func (e *Engine) StartupSettings(user, database string, options map[string]string) (knob.Source, error) {
	shared, err := e.Catalog.Latest(0)
	if err != nil {
		return nil, err
	}
	var lists [][]string // later ones count more
	role, _ := shared.Find(desc.Lookup{Class: desc.ClassRole, Name: user}).(*desc.Role)
	if db := catalog.DatabaseNamed(shared, database); role != nil && db != nil {
		lists = configsOf(shared, role, db)
	}
	for name, value := range options {
		lists = append(lists, []string{name + "=" + value})
	}
	return layered{e.Configuration, lists}, nil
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
