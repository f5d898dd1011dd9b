package pgmeta

import (
	"encoding/json"

	"datapunk/internal/pgerr"
)

// model is what the generators know of a database: the chosen schemas, and every type that these may use.
type model struct {
	schemas []*schemaModel
	types   map[int64]*typeModel
}

type schemaModel struct {
	Name                      string
	tables, views, composites []*relationModel
	enums                     []*typeModel
	functions                 []*functionModel
}

type typeModel struct {
	ID, Element, Base   int64
	Schema, Name        string
	Labels              []string
	IsEnum, IsComposite bool
	relation            *relationModel // of a composite type in a chosen schema
	chosen              bool
}

type relationModel struct {
	Type               int64
	Schema, Name, Kind string
	Updatable          bool
	Columns            []struct {
		Name                            string
		Type                            int64
		Nullable, HasDefault, Generated bool
	}
	Keys []struct {
		Name, Target           string
		Columns, TargetColumns []string
		OneToOne               bool
	}
}

type functionModel struct {
	Schema, Name string
	Returns      int64 `json:"return_type_id"`
	ReturnsSet   bool  `json:"is_set_returning_function"`
	Args         []struct {
		Mode, Name string
		Type       int64 `json:"type_id"`
		HasDefault bool  `json:"has_default"`
	}
}

const typeModelQuery = `SELECT t.oid::bigint AS id, nspname AS schema, typname AS name, CASE WHEN typcategory = 'A' THEN typelem::bigint END AS element,
	typbasetype::bigint AS base, typtype = 'e' AS isenum, typtype = 'c' AS iscomposite, labels FROM pg_type t JOIN pg_namespace n ON n.oid = typnamespace LEFT JOIN ` + enumLabels + ` ON enumtypid = t.oid`

const relationModelQuery = `SELECT c.reltype::bigint AS type, n.nspname AS schema, c.relname AS name, c.relkind AS kind, a.list AS columns, k.list AS keys,
		c.relkind = 'v' AND pg_relation_is_updatable(c.oid, true) & 12 = 12 AS updatable
	FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
	LEFT JOIN (SELECT attrelid, json_agg(json_build_object('name', attname, 'type', atttypid::bigint, 'nullable', NOT (attnotnull OR typnotnull),
			'hasdefault', atthasdef OR attidentity <> '' OR typdefault IS NOT NULL, 'generated', attidentity = 'a' OR attgenerated <> '') ORDER BY attname) list
		FROM pg_attribute JOIN pg_type t ON t.oid = atttypid WHERE attnum > 0 AND NOT attisdropped GROUP BY 1) a ON attrelid = c.oid
	LEFT JOIN (SELECT conrelid, json_agg(json_build_object('name', conname, 'target', target, 'columns', sources, 'targetcolumns', targets, 'onetoone', one) ORDER BY conname) list
		FROM (SELECT conrelid, conname, t.relname target, array_agg(sa.attname ORDER BY place) sources, array_agg(ta.attname ORDER BY place) targets,
				bool_or(EXISTS (SELECT FROM pg_constraint u WHERE u.conrelid = f.conrelid AND u.contype IN ('p', 'u') AND u.conkey <@ f.conkey)) one
			FROM pg_constraint f CROSS JOIN unnest(conkey, confkey) WITH ORDINALITY pair(s, d, place) JOIN pg_class t ON t.oid = confrelid
			JOIN pg_attribute sa ON sa.attrelid = conrelid AND sa.attnum = s JOIN pg_attribute ta ON ta.attrelid = confrelid AND ta.attnum = d
			WHERE contype = 'f' AND t.relnamespace = connamespace GROUP BY 1, 2, 3) f GROUP BY 1) k ON conrelid = c.oid
	WHERE c.relkind = 'c' OR c.oid IN (SELECT c.oid FROM` + relations + `AND c.relkind IN ('r', 'p', 'f', 'v', 'm'))`

// each decodes the rows of a query.
func each[T any](q *request, query, condition string, use func(*T)) error {
	rows, err := q.rows(query, condition)
	for _, text := range rows {
		value := new(T)
		if err := json.Unmarshal(text, value); err != nil {
			return err
		}
		use(value)
	}
	return err
}

func loadModel(q *request) (*model, error) {
	m, schemas := &model{types: map[int64]*typeModel{}}, map[string]*schemaModel{}
	if err := each(q, schemasQuery, q.schemaFilter("name")+" ORDER BY name", func(s *schemaModel) { m.schemas, schemas[s.Name] = append(m.schemas, s), s }); err != nil {
		return nil, err
	}
	if err := each(q, typeModelQuery, "true ORDER BY name", func(t *typeModel) {
		if m.types[t.ID], t.chosen = t, schemas[t.Schema] != nil; t.chosen && t.IsEnum {
			schemas[t.Schema].enums = append(schemas[t.Schema].enums, t)
		}
	}); err != nil {
		return nil, err
	}
	if err := each(q, relationModelQuery, q.schemaFilter("schema")+" ORDER BY name", func(r *relationModel) {
		s, t := schemas[r.Schema], m.types[r.Type]
		if s == nil || t == nil {
			return
		}
		switch t.relation = r; r.Kind {
		case "c":
			s.composites = append(s.composites, r)
		case "v", "m":
			s.views = append(s.views, r)
		default:
			s.tables = append(s.tables, r)
		}
	}); err != nil {
		return nil, err
	}
	return m, each(q, "SELECT id, schema, name, args, return_type_id, is_set_returning_function FROM ("+functionsQuery+") f",
		q.schemaFilter("schema")+" AND return_type_id NOT IN ('trigger'::regtype::bigint, 'event_trigger'::regtype::bigint) ORDER BY name, id", func(f *functionModel) {
			if s := schemas[f.Schema]; s != nil {
				s.functions = append(s.functions, f)
			}
		})
}

// resolve returns the type under any domains.
func (m *model) resolve(oid int64) *typeModel {
	t := m.types[oid]
	if t == nil {
		return &typeModel{}
	} else if t.Base != 0 {
		return m.resolve(t.Base)
	}
	return t
}

// scalar is how TypeScript and Go hold the JSON form of a type.
type scalar struct{ typescript, golang string }

var scalars = map[string]scalar{"bool": {"boolean", "bool"}, "int2": {"number", "int16"}, "int4": {"number", "int32"}, "int8": {"number", "int64"},
	"float4": {"number", "float32"}, "float8": {"number", "float64"}, "numeric": {"number", "float64"}, "json": {"Json", "any"}, "jsonb": {"Json", "any"},
	"void": {"undefined", "any"}, "record": {"Record<string, unknown>", "map[string]any"}, "anyelement": {"unknown", "any"}, "anyarray": {"unknown[]", "[]any"}}

// scalarOf is for types that are not generated, and are no arrays or domains. JSON has all but a few as strings.
func scalarOf(t *typeModel) scalar {
	if s, ok := scalars[t.Name]; ok && t.Schema == "pg_catalog" {
		return s
	} else if t.IsComposite {
		return scalars["record"]
	}
	return scalar{"string", "string"}
}

func generate(q *request) (any, error) {
	language := q.PathValue("language")
	if language != "typescript" && language != "go" {
		return nil, pgerr.Unsupported("generating types for %q", language)
	}
	m, err := loadModel(q)
	if err != nil {
		return nil, err
	}
	if language == "go" {
		return generateGo(m), nil
	}
	return generateTypeScript(m, q.URL.Query().Get("detect_one_to_one_relationships") == "true", q.URL.Query().Get("postgrest_version")), nil
}
