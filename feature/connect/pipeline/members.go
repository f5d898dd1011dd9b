package pipeline

import (
	"cmp"
	"encoding/json"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/feature/connect/load"
	"datapunk/ingest/format/spelling"
	"datapunk/internal/pgerr"
	"datapunk/internal/textutil"
	"datapunk/sql/fdw"
	"datapunk/types"
)

// maxTables limits the tables of a pipeline.
const maxTables = 2000

// member is one table of a stream's pipeline. Its pipeline is a copy with the table's source, target, transform and scope.
type member struct {
	*pipeline
	state  tableState
	stored string // state as it was last saved
	// diverged is why the target differed from the source when the member was read, or empty.
	diverged string
}

// tableState commits with the position.
type tableState struct {
	Source string   `json:"source,omitempty"` // fdw.ChangeTable.State
	Copy   copyKind `json:"copy,omitempty"`
	// Filled are the declared columns that the target has had, and Omitted those of which it has missed a value.
	Filled  []string `json:"filled,omitempty"`
	Omitted []string `json:"omitted,omitempty"`
	// Dropped are the target's columns that the source has dropped.
	Dropped []string `json:"dropped,omitempty"`
	// OwnRows means that the first copy has left rows that the source lacks, or that a replay may have.
	OwnRows bool `json:"own_rows,omitempty"`
	// Created means that the pipeline has created the foreign table and the target for a new table of the source.
	Created bool `json:"created,omitempty"`
	// Suspended is why the table is not followed, or empty.
	Suspended string `json:"suspended,omitempty"`
	// Automatic means that no user has asked for the copy.
	Automatic bool `json:"automatic,omitempty"`
	// Settled has the conventions of a broker's numbers and dates.
	Settled spelling.Settled `json:"settled,omitempty"`
	// Log belongs to the whole pipeline. The first member stores it.
	Log fdw.LogState `json:"log,omitzero"`

	Read     int64 `json:"read"`
	Loaded   int64 `json:"loaded"`
	Rejected int64 `json:"rejected"`
	Filtered int64 `json:"filtered"`
}

// copyKind says why a table has to be copied. It is empty if the table is followed.
type copyKind string

const (
	firstCopy  copyKind = "copying"
	resyncCopy copyKind = "resyncing" // which also deletes rows
)

func (p *pipeline) isStream() bool { return p.source != 0 && p.Cursor == "" }

func (p *pipeline) member(source, target types.OID, transform, scope string) *member {
	m := &member{pipeline: new(*p), state: tableState{Copy: firstCopy}}
	m.source, m.target, m.Transform, m.Scope = source, target, transform, scope
	return m
}

// members returns the tables of a pipeline.
func (p *pipeline) members(s ext.Session) ([]*member, error) {
	all := []*member{{pipeline: new(*p)}}
	rows, err := ext.SystemIfInstalled(s, extension, `SELECT t.source::oid, target::oid, transform, scope, state, state->>'diverged'
		FROM (SELECT source, target, transform, scope FROM datapunk_pipeline.tables WHERE pipeline = $1 UNION ALL SELECT $2::oid::regclass, NULL, NULL, NULL) t
		LEFT JOIN datapunk_pipeline.table_states s ON s.pipeline = $1 AND s.source = t.source ORDER BY 1`, p.id, p.source)
	for _, r := range rows {
		var source, target types.OID
		var transform, scope, state, diverged string
		if err := r.Scan(&source, &target, &transform, &scope, &state, &diverged); err != nil {
			return nil, err
		}
		m := all[0]
		if target != 0 {
			m = p.member(source, target, transform, scope)
			all = append(all, m)
		}
		if state == "" {
			continue
		}
		if m.state = (tableState{}); json.Unmarshal([]byte(state), &m.state) != nil {
			return nil, pgerr.Newf(pgerr.DataCorrupted, "pipeline \"%s\" has an invalid state of a table", p.name)
		}
		m.stored, m.diverged = m.state.encode(), diverged
	}
	return all, err
}

func (t *tableState) encode() string {
	return textutil.JSON(t)
}

// saveStates stores the states that have changed. It locks the pipeline first, as the functions that alter it do.
func (p *pipeline) saveStates(s ext.Session, members []*member) error {
	changed := slices.DeleteFunc(slices.Clone(members), func(m *member) bool { return m.state.encode() == m.stored })
	if len(changed) == 0 {
		return nil
	}
	rows, err := s.System("SELECT 1 FROM datapunk_pipeline.pipelines WHERE id = $1 AND version = $2 FOR UPDATE", p.id, p.version)
	if err == nil && rows == nil {
		return errChanged
	}
	for i := 0; err == nil && i < len(changed); i++ {
		m := changed[i]
		m.stored = m.state.encode()
		_, err = s.System(`INSERT INTO datapunk_pipeline.table_states AS t VALUES ($1, $2, $3::jsonb) ON CONFLICT (pipeline, source)
			DO UPDATE SET state = excluded.state || jsonb_strip_nulls(jsonb_build_object('diverged', t.state->'diverged'))`, p.id, m.source, m.stored)
	}
	return err
}

func (t *tableState) count(l *load.Loader) {
	t.Read, t.Loaded, t.Rejected, t.Filtered = t.Read+l.Read, t.Loaded+l.Loaded, t.Rejected+l.Rejected, t.Filtered+l.Filtered
}

// writers counts the sources of each table that pipelines load, and lists the targets of streams.
func writers(s ext.Session) (sources map[types.OID]int, streamed []types.OID, err error) {
	rows, err := s.System(`SELECT target::oid, source IS NOT NULL AND NOT definition ? 'cursor_column' FROM datapunk_pipeline.pipelines
		UNION ALL SELECT target::oid, true FROM datapunk_pipeline.tables`)
	sources = map[types.OID]int{}
	for _, r := range rows {
		if sources[types.OID(r.Int(0))]++; r.Bool(1) {
			streamed = append(streamed, types.OID(r.Int(0)))
		}
	}
	return sources, streamed, err
}

// named returns the indexes of the members whose source or target an argument names, or of all if it is null.
func named(s ext.Session, members []*member, argument any) (found []int, err error) {
	var r *desc.Relation
	if argument != nil {
		if r, _, err = ext.Relation(s, ext.Row{argument}.Text(0)); err != nil {
			return nil, err
		}
	}
	for i, m := range members {
		if r == nil || m.source == r.OID || m.target == r.OID {
			found = append(found, i)
		}
	}
	if found == nil {
		return nil, pgerr.Newf(pgerr.UndefinedObject, "pipeline \"%s\" does not carry \"%s\"", members[0].name, r.Name)
	}
	return found, nil
}

var tablesView = ext.View{OID: 15164, Name: "pipeline_tables", Grantee: ext.Public, Rows: tableRows,
	Comment: "The tables that the current role's pipelines load from brokers and databases.",
	Columns: []ext.Column{
		{Name: "pipeline", Type: types.Text, Comment: "The pipeline."},
		{Name: "source", Type: ext.Regclass, Comment: "The foreign table."},
		{Name: "target", Type: ext.Regclass, Comment: "The table that it loads."},
		{Name: "state", Type: types.Text, Comment: "copying, resyncing, following, or suspended while the source lacks the table or cannot log it."},
		{Name: "transform", Type: types.Text, Comment: "Its transform."},
		{Name: "scope", Type: types.Text, Comment: "The condition on the target's rows that come from it."},
		{Name: "records_read", Type: types.Int8, Comment: "The sum of the next three."},
		{Name: "records_loaded", Type: types.Int8, Comment: "Records that have taken effect."},
		{Name: "records_rejected", Type: types.Int8, Comment: "Records in the error table."},
		{Name: "records_filtered", Type: types.Int8, Comment: "Records that a transform or a trigger has dropped, or a later one has replaced."},
		{Name: "diverged", Type: types.Text, Comment: "Why the target is known to differ from its source, until a resync or a clean verification."},
	}}

func tableRows(s ext.Session, _ func(string) bool) (rows []ext.Row, err error) {
	all, err := list(s, nil)
	for _, p := range all {
		if own, _, _ := s.Env().Names.Has(s.User().OID, "role", p.owner, 0, "USAGE"); !own || !p.isStream() {
			continue
		}
		members, err := p.members(s)
		if err != nil {
			return nil, err
		}
		for _, m := range members {
			t := m.state
			if t.Copy == "" && p.position == "" {
				t.Copy = firstCopy
			}
			if suspended(m) {
				t.Copy = "suspended"
			}
			rows = append(rows, ext.Row{p.name, m.source, m.target, cmp.Or(string(t.Copy), "following"), ext.NullIf(m.Transform, ""), ext.NullIf(m.Scope, ""),
				t.Read, t.Loaded, t.Rejected, t.Filtered, ext.NullIf(cmp.Or(t.Suspended, m.diverged), "")})
		}
	}
	return rows, err
}
