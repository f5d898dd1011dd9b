package age

import (
	"fmt"
	"slices"
	"strings"

	"datapunk/ext"
	"datapunk/feature/analytics/age/agtype"
	"datapunk/feature/analytics/age/compile"
	"datapunk/feature/analytics/age/raise"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

// row is a list of stored agtype values.
type row []string

// connection runs the SQL statements of one call on a graph, as the current role.
type connection struct {
	ext.Session
	graph      *compile.Graph
	agtype     *types.Type
	statements map[statementKey]*statement
	memory     budget.Growth
}

type statementKey struct {
	sql              string
	args             int
	newest, unforced bool
}

// statement is prepared once, and takes and returns agtype.
type statement struct {
	args []any
	run  func() (int64, error)
	rows []row
}

// maxStatements bounds the prepared statements of a connection.
const maxStatements = 256

func connect(c *function.Call) *connection {
	s := raise.Must(ext.SessionOf(c.Env))
	return &connection{Session: s, agtype: raise.Must(s.Catalog()).TypeNamed(c.Func.Schema, "agtype"), statements: map[statementKey]*statement{}}
}

// open looks up a graph and its current labels.
func (c *connection) open(graph string) { c.graph = compile.OpenGraph(raise.Must(c.Catalog()), graph) }

func (c *connection) exec(sql string, args ...any) {
	raise.Must(c.Run(ext.Query{SQL: sql, Args: args}))
}

func (c *connection) notice(format string, args ...any) {
	c.Notice(&ext.Error{Severity: "NOTICE", Code: "00000", Message: fmt.Sprintf(format, args...)})
}

// grow accounts for memory, and checks for cancellation.
func (c *connection) grow(bytes int) {
	raise.If(c.Env().Interrupt())
	raise.If(c.memory.Add(bytes))
}

func (c *connection) parameter(stored string) *vector.Vector {
	v := vector.New(c.agtype, 1)
	setStored(v, 0, stored)
	v.Const = true
	return v
}

// collecting makes a query append its rows, which have to be of agtype, to a list.
func (c *connection) collecting(q ext.Query, rows *[]row) ext.Query {
	width := 0
	q.Columns = func(columns []types.Field) error {
		if width = len(columns); slices.ContainsFunc(columns, func(f types.Field) bool { return !isAgtype(f.Type) }) {
			return pgerr.New(pgerr.DatatypeMismatch, "the properties of a label must be of type agtype")
		}
		return nil
	}
	q.Batches = func(b *vector.Batch) error {
		size := 0
		for k := range b.Rows() {
			r := make(row, width)
			for i := range r {
				r[i] = strings.Clone(getStored(b.Cols[i], b.Row(k)))
				size += len(r[i])
			}
			*rows = append(*rows, r)
		}
		return c.memory.Add(size + b.Rows()*(width+1)*agtype.ElementSize)
	}
	return q
}

// query runs a statement whose arguments and results are agtype.
func (c *connection) query(sql string, args ...string) []row {
	return c.queryWith(ext.Query{SQL: sql}, args...)
}

// queryAsOwner runs an integrity check as the graph's owner, from whom no policy hides rows.
func (c *connection) queryAsOwner(q ext.Query, args ...string) (rows []row) {
	q.Unforced = true
	raise.If(c.As(c.graph.Vertices[0].Owner, func() error { return raise.Try(func() { rows = c.queryWith(q, args...) }) }))
	return rows
}

func (c *connection) queryWith(q ext.Query, args ...string) []row {
	c.grow(0)
	key := statementKey{q.SQL, len(args), q.Newest, q.Unforced}
	s := c.statements[key]
	if s == nil {
		if len(c.statements) >= maxStatements {
			clear(c.statements)
		}
		s = &statement{args: mapList(args, func(string) any { return c.parameter(agtype.Null) })}
		q.Args = s.args
		s.run = raise.Must(c.Prepare(c.collecting(q, &s.rows)))
		c.statements[key] = s
	}
	for i, arg := range args {
		*s.args[i].(*vector.Vector) = *c.parameter(arg)
	}
	s.rows = nil
	raise.Must(s.run())
	return s.rows
}

// Conditions on an id column, for one id or a list of ids in $1.
const (
	isID  = " OPERATOR(ag_catalog.=) ag_catalog.agtype_to_graphid($1)"
	inIDs = " OPERATOR(ag_catalog.=) ANY (ag_catalog._comparable_ids($1))"
)

// idBatch is the number of ids that one statement looks up.
const idBatch = 1000

func idList(ids []int64) string { return agtype.Encode(mapList(ids, func(id int64) any { return id })) }
