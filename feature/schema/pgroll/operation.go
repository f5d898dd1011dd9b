package pgroll

import (
	"bytes"
	"encoding/json"
	"strings"

	"datapunk/internal/pgerr"
)

// The JSON form of a migration. Types, expressions and storage parameters are SQL; all other strings are names or keywords.

type document struct {
	Schema        string                       `json:"$schema"`
	Name          string                       `json:"name"`
	VersionSchema string                       `json:"version_schema"`
	Operations    []map[string]json.RawMessage `json:"operations"`
}

// operation adds its work to a plan, and makes its additive changes at once.
type operation interface{ start(*planner) }

var operations = map[string]func() operation{
	"create_table": of[createTable], "rename_table": of[renameTable], "drop_table": of[dropTable],
	"add_column": of[addColumn], "alter_column": of[alterColumn], "rename_column": of[renameColumn], "drop_column": of[dropColumn],
	"create_index": of[createIndex], "drop_index": of[dropIndex],
	"create_constraint": of[createConstraint], "rename_constraint": of[renameConstraint], "drop_constraint": of[dropConstraint],
	"drop_multicolumn_constraint": of[dropMultiColumnConstraint], "set_replica_identity": of[setReplicaIdentity], "sql": of[rawSQL],
}

func of[T any, P interface {
	*T
	operation
}]() operation {
	return P(new(T))
}

const maxOperations = 1000

func decodeStrictly(text []byte, into any) error {
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	return d.Decode(into)
}

func parseMigration(text string) (d document, list []operation, err error) {
	explain := func(err error) string { return strings.TrimPrefix(err.Error(), "json: ") }
	if strings.Contains(strings.ReplaceAll(text, `\\`, ""), `\u0000`) {
		return d, nil, invalid("invalid migration: a string contains a null character")
	}
	if err := decodeStrictly([]byte(text), &d); err != nil {
		return d, nil, invalid("invalid migration: %s", explain(err))
	}
	if len(d.Operations) > maxOperations || d.Operations == nil {
		return d, nil, invalid("a migration needs a list of at most %d operations", maxOperations)
	}
	for i, entry := range d.Operations {
		if len(entry) != 1 {
			return d, nil, invalid("operation %d must be an object with one key", i+1)
		}
		for kind, body := range entry {
			if operations[kind] == nil {
				return d, nil, pgerr.Unsupported("operation \"%s\"", kind)
			}
			op := operations[kind]()
			if err := decodeStrictly(body, op); err != nil {
				return d, nil, invalid("invalid operation %d (%s): %s", i+1, kind, explain(err))
			}
			if raw, ok := op.(*rawSQL); ok && !raw.OnComplete && len(d.Operations) > 1 {
				return d, nil, invalid("an sql operation without onComplete must be alone in its migration")
			}
			list = append(list, op)
		}
	}
	return d, list, nil
}

// optional is a string that may be absent, null or given.
type optional struct {
	present bool
	value   *string
}

func (o *optional) UnmarshalJSON(text []byte) error {
	o.present = true
	return json.Unmarshal(text, &o.value)
}

type columnDefinition struct {
	Name, Type           string
	Nullable, PK, Unique bool
	Default, Comment     *string
	Check                *checkDefinition
	References           *columnReference
	Generated            *struct {
		Expression string
		Identity   *struct {
			SequenceOptions     string `json:"sequence_options"`
			UserSpecifiedValues string `json:"user_specified_values"`
		}
	}
}

type checkDefinition struct {
	Name, Constraint string
	NoInherit        bool `json:"no_inherit"`
}

type referenceActions struct {
	Table     string
	MatchType string `json:"match_type"`
	OnDelete  string `json:"on_delete"`
	OnUpdate  string `json:"on_update"`
}

type deferral struct {
	Deferrable        bool
	InitiallyDeferred bool `json:"initially_deferred"`
}

type columnReference struct {
	referenceActions
	deferral
	Name, Column string
}

type tableReference struct {
	referenceActions
	Columns            []string
	OnDeleteSetColumns []string `json:"on_delete_set_columns"`
}

type constraintDefinition struct {
	deferral
	Name, Type, Check string
	Columns           []string
	NoInherit         bool `json:"no_inherit"`
	NullsNotDistinct  bool `json:"nulls_not_distinct"`
	References        *tableReference
	Exclude           *struct {
		IndexMethod         string `json:"index_method"`
		Elements, Predicate string
	}
	IndexParameters struct {
		Tablespace        string
		StorageParameters string   `json:"storage_parameters"`
		IncludeColumns    []string `json:"include_columns"`
	} `json:"index_parameters"`
}

// columnConstraints returns the constraints that are written with a column.
func columnConstraints(column string, check *checkDefinition, ref *columnReference) (list []constraintDefinition) {
	if check != nil {
		list = append(list, constraintDefinition{Type: "check", Name: check.Name, Check: check.Constraint, NoInherit: check.NoInherit})
	}
	if ref != nil {
		list = append(list, constraintDefinition{Type: "foreign_key", Name: ref.Name, Columns: []string{column}, deferral: ref.deferral,
			References: &tableReference{referenceActions: ref.referenceActions, Columns: []string{ref.Column}}})
	}
	return list
}
