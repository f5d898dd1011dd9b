// Package sqlgen turns a parsed request into one SQL statement.
//
// No text of a request becomes SQL text. Values, JSON paths and the keys of nested objects are parameters; tables, columns, functions
// and types are looked up and written as the catalog names them; SQL aliases are numbered. The keys of the top level never reach SQL.
package sqlgen

import (
	"net/http"
	"strconv"
	"strings"

	"datapunk/feature/app/api"
	"datapunk/feature/app/rest/payload"
	"datapunk/feature/app/rest/schema"
	"datapunk/feature/app/rest/syntax"
	"datapunk/internal/textutil"
)

// Action is what a request does.
type Action int

// The actions. Those from Insert on write to a table.
const (
	Read Action = iota
	Call
	Insert
	Put
	Update
	Delete
)

// Writes reports whether the action changes a table.
func (a Action) Writes() bool { return a >= Insert }

// Output is the form of a statement's columns.
type Output int

// The outputs.
const (
	JSON     Output = iota
	Text            // as the types' output functions write them
	GeoJSON         // JSON, with the geometry first
	Raw             // the value of a scalar function
	Handled         // one row, with the result of Request.Handler and the number of its input rows
	Location        // the primary key as Text
	Nothing         // only the total
)

// UpdatedSetting counts the rows that an upsert updates. The caller has to set it to 0.
const UpdatedSetting = "pgrst.updated"

// Request is a request with its resource resolved.
type Request struct {
	*syntax.Query
	Action  Action
	Schema  *schema.Schema
	Options *api.Options
	// Unfiltered allows an update or a delete of all rows.
	Unfiltered bool
	// Table is the function's Result in a Call.
	Table     *schema.Table
	Function  *schema.Function
	TakesBody bool
	Payload   *payload.Payload

	Output  Output
	Handler *schema.Function
	// StripNulls removes the null members of nested objects.
	StripNulls bool
	// Total asks for the number of rows before paging. Writes always have it.
	Total                             bool
	MergeDuplicates, IgnoreDuplicates bool
	// Defaults, unless nil, makes missing keys take their defaults. It has the catalog's expressions by column.
	Defaults map[string]string
}

// Statement is SQL with its parameters.
type Statement struct {
	SQL  string
	Args []any
	// Keys name the columns of the result.
	Keys []string
	// Total means that there is a further column. It is null except in one additional row, where it has the total.
	Total bool
	// FansOut means that its work can be many times the size of its tables.
	FansOut bool
	// ReturnsLists means that it assembles embedded lists, and that each becomes part of the result in full.
	ReturnsLists bool
}

// Limits of a statement.
const (
	maxAliases = 512
	maxColumns = 1600
	maxArgs    = 10000
	maxFactors = 4 // of an api.FanOut
	// A statement with more to-many subqueries counts as fanning out.
	maxPlainLists = 16
)

// builder keeps the first error. After one, its methods return quickly and their results are meaningless.
type builder struct {
	*Request
	args      []any
	constants map[[2]string]string
	aliases   int
	lists     int // to-many subqueries
	fansOut   bool
	dropsRows bool // after their embeddings may have been assembled
	err       error
}

func (b *builder) fail(err error) {
	if b.err == nil {
		b.err = err
	}
}

func (b *builder) refuse(code, format string, args ...any) {
	b.fail(api.Errorf(http.StatusBadRequest, code, format, args...))
}

func (b *builder) limit(n, most int, what string) {
	if n > most {
		b.refuse("54001", "the request is too complex: it needs more than %d %s", most, what)
	}
}

// param returns a parameter whose type is inferred.
func (b *builder) param(value any) string {
	b.args = append(b.args, value)
	b.limit(len(b.args), maxArgs, "parameters")
	return "$" + strconv.Itoa(len(b.args))
}

// constant returns the same typed parameter for equal values, so that an expression in ORDER BY matches that in GROUP BY.
func (b *builder) constant(value, typeName string) string {
	if b.constants == nil {
		b.constants = map[[2]string]string{}
	}
	key := [2]string{value, typeName}
	if b.constants[key] == "" {
		b.constants[key] = b.param(value) + "::" + typeName
	}
	return b.constants[key]
}

func (b *builder) alias() string {
	b.aliases++
	b.limit(b.aliases, maxAliases, "subqueries")
	return "t" + strconv.Itoa(b.aliases)
}

func columnAlias(i int) string { return "c" + strconv.Itoa(i+1) }

// call applies a function, unless its name is empty.
func call(function, argument string) string {
	if function == "" {
		return argument
	}
	return function + "(" + argument + ")"
}

func quotedName(c *schema.Column) string { return c.SQL }

// arrayValue returns the input text of an array, for a parameter.
func arrayValue(elements []string) string {
	return "{" + textutil.Commas(elements, func(e string) string {
		return `"` + strings.ReplaceAll(strings.ReplaceAll(e, `\`, `\\`), `"`, `\"`) + `"`
	}) + "}"
}
