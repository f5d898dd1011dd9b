package schema

import (
	_ "embed" // for catalog.sql
	"encoding/json"
	"slices"
	"strings"
	"sync"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/feature/app/api"
	"datapunk/internal/pgerr"
	"datapunk/internal/textutil"
	"datapunk/types"
	"datapunk/types/safesql"
)

//go:embed catalog.sql
var catalogQuery string

// oid is an OID as JSON has it.
type oid = string

// model is the result of catalog.sql.
type model struct {
	Spaces  map[string]struct{ Directive directive }
	Tables  []*Table
	Columns []*Column
	Uniques []struct {
		Relation oid
		Primary  bool
		Columns  []int
	}
	Keys []struct {
		Source, Target               oid
		SourceColumns, TargetColumns []int
		Directive                    directive
	}
	Functions []*Function
	Types     map[oid]*sqlType
}

// Table is a table or view.
type Table struct {
	OID, RowType       oid
	Schema, Name       string
	Secured, Deletable bool
	Directive          directive

	Columns, Key []*Column
	MaxRows      int64
	// Node is the type of its rows.
	Node *Type

	uniques                   [][]*Column
	connection, filter, order *Type
}

// SQL returns its qualified and quoted name.
func (t *Table) SQL() string { return ext.QuoteName(t.Schema) + "." + ext.QuoteName(t.Name) }

// Column is a column of a table, or with only Name and Cast a parameter of a function.
type Column struct {
	Relation, TypeOID                 oid
	Number, Modifier                  int
	Name                              string
	Required, Generated               bool
	Selectable, Insertable, Updatable bool
	Directive                         directive

	// Cast is the SQL type of its input values; see model.cast.
	Cast string

	field string
	typ   *Type // nil if it has no field
}

// Of returns the SQL for the column of a FROM item.
func (c *Column) Of(alias string) string { return alias + "." + ext.QuoteName(c.Name) }

// Function is a function that the role may execute.
type Function struct {
	Schema, Name                         string
	Result                               oid
	Many, Volatile, Variadic, Overloaded bool
	ArgTypes                             []oid    // of the inputs
	ArgNames, ArgModes, Defaults         []string // of inputs and outputs
	Directive                            directive
}

// SQL returns its qualified and quoted name.
func (f *Function) SQL() string { return ext.QuoteName(f.Schema) + "." + ext.QuoteName(f.Name) }

type sqlType struct {
	Schema, Name, SQL, Kind string
	Element, Base           oid
	Usable                  bool
	Labels                  []string
	Directive               directive

	enum *Type
}

// cast names a type without modifiers and domains. A cast to those would truncate a value that an assignment refuses.
func (m *model) cast(id oid) string {
	t := m.baseType(id)
	if element := m.baseType(t.Element); element != nil && element.Element == "" {
		return safesql.Unchecked(element.SQL).String() + "[]"
	}
	return safesql.Unchecked(t.SQL).String()
}

func (m *model) baseType(id oid) *sqlType {
	t := m.Types[id]
	for t != nil && m.Types[t.Base] != nil {
		t = m.Types[t.Base]
	}
	return t
}

// cache has at most maxCached schemas of one catalog version.
type cache struct {
	mu      sync.Mutex
	schemas map[cacheKey]*Schema
}

const maxCached = 64

type cacheKey struct {
	role types.OID
	path string
}

// Load returns what the session's role may use of some SQL schemas. Where names collide, the earlier schema wins.
func Load(s ext.Session, schemas []string) (*Schema, error) {
	snapshot, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	path, _ := json.Marshal(append([]string{}, schemas...)) // cannot fail for strings
	key := cacheKey{s.User().OID, string(path)}
	c := &cache{schemas: map[cacheKey]*Schema{}}
	if !slices.ContainsFunc(schemas, func(name string) bool { return strings.HasPrefix(name, "pg_temp") }) {
		c = snapshot.MemoDefinitions(cacheKey{}, func() any { return c }).(*cache)
	}
	c.mu.Lock()
	cached := c.schemas[key]
	c.mu.Unlock()
	if cached != nil {
		return cached, nil
	}
	visible := []types.OID{}
	for o := range snapshot.All(desc.ClassRelation) {
		if r := o.(*desc.Relation); api.ReadableColumns(snapshot, schemas, key.role, r) != nil {
			visible = append(visible, r.OID)
		}
	}
	rows, err := s.System(catalogQuery, key.role, key.path, textutil.JSON(visible))
	if err != nil {
		return nil, err
	}
	var m model
	if err := json.Unmarshal([]byte(rows[0].Text(0)), &m); err != nil {
		return nil, pgerr.Newf(pgerr.InvalidParameterValue, "Error while loading schema, check comment directives. %v", err)
	}
	built := build(&m)
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.schemas) == maxCached {
		clear(c.schemas)
	}
	c.schemas[key] = built
	return built, nil
}
