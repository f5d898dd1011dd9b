package train

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/ext/confine"
	"datapunk/feature/ml/pgml/model"
	"datapunk/feature/ml/pgml/train/dataset"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/safesql"
	"datapunk/types/vector"
)

// snapshot is the data of a run, and its future row of pgml.snapshots.
type snapshot struct {
	dataset.Split
	id       int64
	columns  []map[string]any
	analysis map[string]any
}

func (r *run) takeSnapshot() (*snapshot, error) {
	relation, catalog, err := ext.Relation(r.s, cmp.Or(r.copied, r.relation))
	if err != nil {
		return nil, err
	}
	source := ext.QualifiedName(catalog, relation)
	var fields []types.Field // this query also checks privileges, and locks the relation
	if _, err := r.s.Run(ext.Query{SQL: "SELECT * FROM " + source + " LIMIT 0", Columns: func(f []types.Field) error { fields = slices.Clone(f); return nil }}); err != nil {
		return nil, err
	}
	rows, err := r.s.System("SELECT nextval('pgml.snapshots_id_seq'), clock_timestamp(), pg_current_wal_lsn()")
	if err != nil {
		return nil, err
	}
	data := &snapshot{id: rows[0].Int(0), analysis: map[string]any{"time": rows[0][1], "lsn": rows[0][2], "role": r.s.User().Name}}
	if r.copied == "" {
		r.relation = source
	}
	if r.copied == "" && r.materialize {
		r.copied = fmt.Sprint("pgml.snapshot_", data.id)
		if err := copyRelation(r.s, source, r.copied); err != nil {
			return nil, err
		}
		source = r.copied
	}
	for i, f := range fields {
		data.columns = append(data.columns, map[string]any{"name": f.Name, "pg_type": f.Type.Name, "position": i + 1, "label": f.Name == r.label})
	}
	if data.Split, err = r.read(source, fields); err != nil {
		return nil, err
	}
	data.analysis["baseline"], err = data.Train.Baseline(r.env)
	return data, cmp.Or(err, data.Train.RejectMissing(), data.Test.RejectMissing())
}

// copyRelation gives the current role a table with the rows that it can see. The superuser evaluates nothing of the source.
func copyRelation(s ext.Session, source, table string) error {
	owner := ext.QuoteName(s.User().Name)
	if err := s.As(desc.Superuser, func() error {
		rows, err := s.System(`SELECT string_agg(format('%I %s', attname, format_type(atttypid, atttypmod)), ', ' ORDER BY attnum)
		FROM pg_attribute WHERE attrelid = $1::regclass AND attnum > 0 AND NOT attisdropped`, source)
		if err != nil {
			return err
		}
		_, err = s.Run(ext.Query{SQL: "CREATE TABLE " + table + " (" + safesql.Unchecked(rows[0].Text(0)).String() + ")"})
		if err == nil {
			err = confineCopy(s, source, table)
		}
		if err == nil {
			_, err = s.Run(ext.Query{SQL: "ALTER TABLE " + table + " OWNER TO " + owner})
		}
		return err
	}); err != nil {
		return err
	}
	_, err := s.Run(ext.Query{SQL: "INSERT INTO " + table + " SELECT * FROM " + source})
	return err
}

// confineCopy leaves a new table to its owner, since it has none of its source's policies and masks.
func confineCopy(s ext.Session, source, table string) error {
	from, _, err := ext.Relation(s, source)
	if err != nil {
		return err
	}
	made, c, err := ext.Relation(s, table)
	if err == nil {
		err = confine.Table(s, made.OID, confine.Source{})
	}
	if err != nil {
		return err
	}
	return confine.Table(s, made.OID, confine.Source{Catalog: c, Table: from})
}

func (r *run) read(source string, fields []types.Field) (split dataset.Split, err error) {
	columns, expressions, err := r.planColumns(fields)
	if err != nil {
		return split, err
	}
	reader := dataset.NewReader(r.env, columns, r.supervised())
	if _, err := r.s.Run(ext.Query{SQL: "SELECT " + strings.Join(expressions, ", ") + " FROM " + source, Batches: func(b *vector.Batch) error {
		r.rowsRead.Add(int64(b.Rows()))
		return reader.Add(b)
	}}); err != nil {
		return split, err
	}
	if r.rowsRead.Load() == 0 {
		return split, invalid("relation %s has no rows", r.relation)
	}
	r.phase.Store("splitting")
	return reader.Split(r.sampling)
}

// planColumns returns the features and then the label, with the expressions that read them.
func (r *request) planColumns(fields []types.Field) (columns []dataset.Column, expressions []string, err error) {
	rules, err := dataset.ParseRules(r.preprocess)
	if err != nil {
		return nil, nil, err
	}
	var label types.Field
	for _, f := range fields {
		if f.Name == r.label {
			label = f
			continue
		}
		kind, ok := kindOf(f.Type, rules[f.Name].Encode.Name)
		if !ok {
			return nil, nil, pgerr.Newf(pgerr.DatatypeMismatch, "column %q of type %s cannot be a feature", f.Name, f.Type.Name).
				WithHint("Convert it to a number or text, or omit it, in a view.")
		}
		columns, expressions = append(columns, dataset.Column{Name: f.Name, Kind: kind, Rule: rules[f.Name]}), append(expressions, expression(f, kind))
		delete(rules, f.Name)
	}
	switch {
	case label.Name != r.label:
		return nil, nil, pgerr.Newf(pgerr.UndefinedColumn, "column %q of relation %s does not exist", r.label, r.relation)
	case len(rules) > 0:
		return nil, nil, pgerr.Newf(pgerr.UndefinedColumn, "preprocess names %q, which is not a feature of %s", slices.Sorted(maps.Keys(rules))[0], r.relation)
	case columns == nil:
		return nil, nil, invalid("relation %s has no feature columns", r.relation)
	case !r.supervised():
		return columns, expressions, nil
	}
	kind := model.Category
	if r.project.Task == model.Regression {
		if kind = model.Number; !isNumber(label.Type) {
			return nil, nil, pgerr.Newf(pgerr.DatatypeMismatch, "label column %q of a regression must be numeric", r.label)
		}
	}
	return append(columns, dataset.Column{Name: r.label, Kind: kind}), append(expressions, expression(label, kind)), nil
}

func isNumber(t *types.Type) bool {
	return slices.Contains([]types.OID{types.OIDBool, types.OIDInt2, types.OIDInt4, types.OIDInt8, types.OIDFloat4, types.OIDFloat8, types.OIDNumeric}, t.BaseType().OID)
}

// kindOf refuses categories such as dates, whose text could differ when the model predicts.
func kindOf(t *types.Type, encoding string) (kind model.Kind, ok bool) {
	switch t = t.BaseType(); {
	case encoding == "tfidf":
		return model.Text, true
	case t.Category == 'S' || t.Category == 'E':
		return model.Category, true
	case encoding == "target" || encoding == "one_hot" || encoding == "ordinal":
		return model.Category, isNumber(t) || t.OID == types.OIDUUID
	case t.Category == 'A' && t.Elem != nil && isNumber(t.Elem) || t.Name == "vector" || t.Name == "halfvec":
		return model.Array, true
	}
	return model.Number, isNumber(t)
}

// expression casts a column to the type that dataset.Reader takes.
func expression(f types.Field, kind model.Kind) string {
	casts := []string{"text"}
	switch t := f.Type.BaseType(); {
	case kind == model.Category && t.OID == types.OIDNumeric: // 1.0 equals 1
		return "pg_catalog.trim_scale(" + ext.QuoteName(f.Name) + ")::pg_catalog.text"
	case kind == model.Number && t.OID == types.OIDBool:
		casts = []string{"int4", "float8"}
	case kind == model.Number:
		casts = []string{"float8"}
	case kind == model.Array && t.Elem == nil:
		casts = []string{"float4[]", "float8[]"}
	case kind == model.Array && t.Elem.BaseType().OID == types.OIDBool:
		casts = []string{"int4[]", "float8[]"}
	case kind == model.Array:
		casts = []string{"float8[]"}
	}
	return ext.QuoteName(f.Name) + "::pg_catalog." + strings.Join(casts, "::pg_catalog.")
}

func (r *run) saveSnapshot(data *snapshot) error {
	maps.Copy(data.analysis, map[string]any{"samples": data.Train.Rows + data.Test.Rows, "train_rows": data.Train.Rows, "test_rows": data.Test.Rows,
		"hash": fmt.Sprintf("%016x", data.Hash), "seed": r.sampling.Seed, "preprocess": json.RawMessage(r.preprocess), "table": ext.NullIf(r.copied, "")})
	columns, err := json.Marshal(data.columns)
	if err != nil {
		return err
	}
	analysis, err := json.Marshal(data.analysis)
	if err != nil {
		return err
	}
	_, err = r.s.System(`INSERT INTO pgml.snapshots (id, project_id, relation_name, y_column_name, test_size, test_sampling, materialized, columns, analysis)
		VALUES ($1, $2, $3, CASE WHEN $4 <> '' THEN ARRAY[$4] END, $5, $6, $7, $8::jsonb, $9::jsonb)`,
		data.id, r.project.ID, r.relation, r.label, r.sampling.Size, r.sampling.Method, r.copied != "", string(columns), string(analysis))
	return err
}
