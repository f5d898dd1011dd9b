package pipeline

import (
	"cmp"
	"fmt"

	"datapunk/ext"
	"datapunk/types/format"
)

// Why a target is known to differ from its source. The reasons quote no data.
const (
	divergedByRejection    = "a change was rejected"
	divergedByVerification = "verification found differences"
	divergedByReplay       = "replay_pipeline has passed over a part of the log, or accepted a change without a copy"
)

// setDiverged stores a reason, or with an empty one that the target is equal again. An earlier reason stays. Unlike the rest of the
// state it is written by verifications too, so saveStates leaves it alone.
func (m *member) setDiverged(s ext.Session, reason string) error {
	_, err := s.System(`UPDATE datapunk_pipeline.table_states
		SET state = CASE WHEN $3 = '' THEN state - 'diverged' ELSE state || jsonb_build_object('diverged', $3) END
		WHERE pipeline = $1 AND source = $2::oid AND (state ? 'diverged') = ($3 = '')`, m.id, m.source, reason)
	return err
}

// recordVerification stores the results for some members, whose states are those of the verified position. It has a transaction of
// its own, since the worker would wait for the caller's.
func recordVerification(s ext.Session, members []*member, equal []bool) error {
	p := members[0]
	login := ext.Login{Database: s.Database().Name, Application: "verification of " + p.name}
	return ext.WithSession(s.Context(), s.Host(), login, func(s ext.Session) error {
		for i, m := range members {
			if equal[i] == (m.diverged == "") {
				continue
			}
			// The result is obsolete if the pipeline was changed since, or if it has rejected further rows.
			current, err := s.System(`SELECT FROM datapunk_pipeline.pipelines p JOIN datapunk_pipeline.table_states t ON pipeline = id
				WHERE id = $1 AND version = $2 AND t.source = $3::oid AND (NOT $4 OR (state->>'rejected')::bigint = $5) FOR UPDATE OF t`,
				p.id, p.version, m.source, equal[i], m.state.Rejected)
			if err == nil && current != nil {
				err = m.setDiverged(s, map[bool]string{false: divergedByVerification}[equal[i]])
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// withDiverged adds a warning for each table that differs from its source to the other problems.
func withDiverged(others func(ext.Session) ([]ext.Problem, error)) func(ext.Session) ([]ext.Problem, error) {
	return func(s ext.Session) ([]ext.Problem, error) {
		problems, err := others(s)
		if err != nil {
			return nil, err
		}
		all, err := list(s, nil)
		for _, p := range all {
			if !p.isStream() || p.restored {
				continue
			}
			found, err := p.divergedTables(s)
			if err != nil {
				return nil, err
			}
			problems = append(problems, found...)
		}
		return problems, err
	}
}

func (p *pipeline) divergedTables(s ext.Session) (problems []ext.Problem, _ error) {
	snapshot, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	members, err := p.members(s)
	for _, m := range members {
		target := snapshot.Relation(m.target)
		if target == nil {
			continue
		}
		name := ext.QualifiedName(snapshot, target)
		for _, column := range m.state.Dropped {
			if n, _ := target.Column(column); n > 0 {
				problems = append(problems, ext.Problem{Kind: "pipeline", Name: p.name, Owner: p.owner, Hint: "Drop the column, or rename it to keep its values.",
					State: fmt.Sprintf("keeps column %s of %s, which the source has dropped,", ext.QuoteName(column), name)})
			}
		}
		if m.diverged == "" && !suspended(m) {
			continue
		}
		arguments := format.QuoteLiteral(p.name) + ", " + format.QuoteLiteral(name)
		hint := fmt.Sprintf("Call datapunk.resync_pipeline(%s).", arguments)
		if suspended(m) {
			hint = fmt.Sprintf("It is copied as soon as the source allows it. If you do not need that, call datapunk.remove_pipeline_table(%s).", arguments)
		}
		problems = append(problems, ext.Problem{Kind: "pipeline", Name: p.name, Owner: p.owner, Hint: hint,
			State: fmt.Sprintf("has a diverged copy in %s (%s)", name, cmp.Or(m.state.Suspended, m.diverged))})
	}
	return problems, err
}
