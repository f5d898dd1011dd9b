package fdw

import (
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/sql/function"
	"datapunk/sql/readonly"
	"datapunk/types"
)

// Table describes a foreign table. It is immutable.
type Table struct {
	Name    string
	Schema  string
	Owner   types.OID
	Columns []Column // without dropped ones
	// Options are those of the table, and the others those of its server and wrapper.
	Options, ServerOptions, WrapperOptions Options
	Server                                 *Server
	// AnalyzedRows and AnalyzedBytes are the size at the last ANALYZE, or 0.
	AnalyzedRows  float64
	AnalyzedBytes int64
}

// Column is a column of a foreign table.
type Column struct {
	Name      string
	Number    int16 // attnum
	Type      *types.Type
	Mod       int32
	Generated bool
	Options   Options
}

// Index returns the index in Columns of the column with a number, or -1 for a system column.
func (t *Table) Index(number int16) int {
	return slices.IndexFunc(t.Columns, func(c Column) bool { return c.Number == number })
}

// Option is an item of an OPTIONS clause.
type Option struct{ Name, Value string }

// Options is an OPTIONS clause, in order.
type Options []Option

// Get returns the value of an option and whether it is set.
func (list Options) Get(name string) (string, bool) {
	for _, o := range list {
		if o.Name == name {
			return o.Value, true
		}
	}
	return "", false
}

// Or returns the value of an option, or otherwise if it is not set.
func (list Options) Or(name, otherwise string) string {
	if value, ok := list.Get(name); ok {
		return value
	}
	return otherwise
}

// ParseOptions converts the catalog's name=value form.
func ParseOptions(stored []string) (list Options) {
	for _, s := range stored {
		name, value, _ := strings.Cut(s, "=")
		list = append(list, Option{name, value})
	}
	return list
}

type symbol struct{ library, name string }

var handlers = map[symbol]Wrapper{}

// Register associates a wrapper with the symbol of its handler function. ext.Register calls it before any node starts.
func Register(library, handler string, w Wrapper) { handlers[symbol{library, handler}] = w }

// Handler returns the implementation of a wrapper.
func Handler(s catalog.Snapshot, def *desc.ForeignWrapper) (Wrapper, error) {
	if def.Handler == 0 {
		return nil, pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "foreign-data wrapper \"%s\" has no handler", def.Name)
	}
	if f, ok := s.Get(desc.ClassProc, def.Handler).(*desc.Function); ok {
		if w := handlers[symbol{strings.TrimSuffix(strings.TrimPrefix(f.Library, "$libdir/"), ".so"), f.Source}]; w != nil {
			return w, nil
		}
	}
	return nil, pgerr.Newf(pgerr.UndefinedFunction, "the handler of foreign-data wrapper \"%s\" is not built into this server", def.Name).
		WithHint("Run a server that includes the wrapper's extension, or choose another HANDLER.")
}

// Open returns the wrapper and the description of a foreign table.
func Open(s catalog.Snapshot, r *desc.Relation) (Wrapper, *Table, error) {
	server, def := catalog.WrapperOf(s, r.Source.Server)
	w, err := Handler(s, def)
	if err != nil {
		return nil, nil, err
	}
	t := &Table{Name: r.Name, Owner: r.Owner, Options: ParseOptions(r.Source.Options), ServerOptions: ParseOptions(server.Options),
		WrapperOptions: ParseOptions(def.Options), Server: DescribeServer(s, server)}
	if schema := s.Schema(r.Schema); schema != nil {
		t.Schema = schema.Name
	}
	for i := range r.Columns {
		if c := &r.Columns[i]; !c.Dropped {
			t.Columns = append(t.Columns, Column{Name: c.Name, Number: int16(i + 1), Type: s.Type(c.Type), Mod: c.Mod,
				Generated: c.Generated, Options: ParseOptions(c.ForWrapper)})
		}
	}
	if stats, _ := s.Get(desc.ClassStatistics, r.OID).(*desc.Statistics); stats.Counted() {
		t.AnalyzedRows, t.AnalyzedBytes = stats.Rows, stats.Bytes
	}
	return w, t, nil
}

// CheckUnrestricted fails if the session does not trust foreign tables, as in pg_dump (restrict_nonsystem_relation_kind), or is
// read-only: reading one may run a program, consume messages or call a remote function.
func CheckUnrestricted(env *function.Env) error {
	if readonly.On(env) {
		return readonly.Refusal("access a foreign table")
	}
	if env != nil && env.Session != nil && strings.Contains(setting.RestrictNonsystemRelationKind.In(env.Settings), "foreign-table") {
		return pgerr.New(pgerr.ObjectNotInPrerequisiteState, "access to non-system foreign table is restricted")
	}
	return nil
}
