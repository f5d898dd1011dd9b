package function

import (
	"cmp"
	_ "embed"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"datapunk/catalog"
	"datapunk/internal/compat"
	"datapunk/internal/sliceutil"
	"datapunk/internal/textutil"
	"datapunk/types"
)

//go:embed facts/proc.tsv
var procFacts string

//go:embed facts/information.tsv
var informationFacts string

// InformationSchema is the OID of information_schema, which has some built-in functions.
const InformationSchema types.OID = 13207

//go:embed facts/operator.tsv
var operatorFacts string

//go:embed facts/aggregate.tsv
var aggregateFacts string

// sqlLanguage is the OID of the language of functions with an SQL body; ours have
// kernels instead.
const sqlLanguage types.OID = 14

// Operator is one row of pg_operator.
type Operator struct {
	OID                 types.OID
	Name                string
	Schema, Owner       types.OID
	Left, Right         *types.Type // Left is nil for a prefix operator
	Result              *types.Type
	Commutator, Negator types.OID
	Func                *Func
	Restrict, Join      types.OID // selectivity estimators, pg_proc
	CanMerge, CanHash   bool
}

// AggFacts is one row of pg_aggregate.
type AggFacts struct {
	Kind       byte // n ordinary, o ordered set, h hypothetical set
	Direct     int  // number of direct arguments
	Row        []string
	SortOp     types.OID
	Transition types.OID
	TransType  types.OID
}

// Registry holds the built-in functions and operators, and optionally a database's user-defined functions, operators and casts.
// It is immutable once New or With has built it.
type Registry struct {
	funcs     map[types.OID]*Func
	elsewhere map[schemaName][]*Func // of schemas other than pg_catalog
	byName    map[string][]*Func
	newer     map[string][]*Func // see newer.go
	level     compat.Level
	levels    [compat.Count]func() *Registry // see At; built on first use
	operators map[types.OID]*Operator
	opsByName map[string][]*Operator
	list      []*Func
	opList    []*Operator
	bySource  map[string]*Impl
	libraries map[string]func(symbol string) *Impl // of functions in LANGUAGE C
	users     *Users                               // or nil
	recorder  catalog.RoutineRecorder              // or nil
}

// New builds the registry of built-in functions from the embedded catalog data and the kernels. A kernel whose key matches no
// function is an error.
func New(tables ...Table) (*Registry, error) {
	impls := Table{}
	for _, table := range tables {
		for key, impl := range table {
			if _, twice := impls[key]; twice {
				return nil, fmt.Errorf("function: two kernels for %q", key)
			}
			impls[key] = impl
		}
	}
	r := &Registry{funcs: map[types.OID]*Func{}, byName: map[string][]*Func{}, bySource: map[string]*Impl{},
		operators: map[types.OID]*Operator{}, opsByName: map[string][]*Operator{}}
	used := map[string]bool{}
	r.elsewhere = map[schemaName][]*Func{}
	rows := types.Facts(procFacts)
	builtins := len(rows)
	for i, f := range append(rows, types.Facts(informationFacts)...) {
		fn := readFunc(f)
		if i >= builtins {
			fn.Schema = InformationSchema
		}
		key := fn.Source
		if fn.Kind == Aggregate || fn.Kind == Window || fn.Language == sqlLanguage {
			key = fn.Signature()
		}
		if impl, ok := impls[key]; ok {
			fn.Impl, used[key] = &impl, true
		}
		if (fn.Kind == Scalar || fn.Kind == Window) && fn.Language != sqlLanguage {
			r.bySource[fn.Source] = fn.Impl
		}
		r.funcs[fn.OID] = fn
		if fn.Schema == types.PgCatalog {
			r.byName[fn.Name] = append(r.byName[fn.Name], fn)
		} else {
			key := schemaName{fn.Schema, fn.Name}
			r.elsewhere[key] = append(r.elsewhere[key], fn)
		}
		r.list = append(r.list, fn)
	}
	for _, f := range types.Facts(extensionFacts) {
		source := f[len(f)-1]
		r.bySource[source] = nil
		if impl, ok := impls[source]; ok {
			r.bySource[source], used[source] = &impl, true
		}
	}
	for _, f := range types.Facts(aggregateFacts) {
		r.funcs[types.FactOID(f[0])].Agg = readAggregate(f)
	}
	for _, f := range types.Facts(operatorFacts) {
		op := &Operator{OID: types.FactOID(f[0]), Name: f[1], Schema: types.PgCatalog, Owner: 10, CanMerge: f[3] == "t", CanHash: f[4] == "t",
			Left: types.Builtin(types.FactOID(f[5])), Right: types.Builtin(types.FactOID(f[6])),
			Result: types.Builtin(types.FactOID(f[7])), Commutator: types.FactOID(f[8]), Negator: types.FactOID(f[9]),
			Func: r.funcs[types.FactOID(f[10])], Restrict: types.FactOID(f[11]), Join: types.FactOID(f[12])}
		r.operators[op.OID] = op
		r.opsByName[op.Name] = append(r.opsByName[op.Name], op)
		r.opList = append(r.opList, op)
	}
	for _, op := range r.opList {
		if op.Func != nil && strings.Contains(op.Func.Source, "_pattern_") {
			op.Func.Bytewise = true
		}
		if op.CanHash && op.Func != nil {
			op.Func.Equality = true
			if not := r.operators[op.Negator]; not != nil && not.Func != nil {
				not.Func.Inequality = true
			}
		}
	}
	r.addNewer(impls, used)
	for _, f := range r.funcs {
		f.AddVariants()
	}
	for level := compat.PG15 + 1; level < compat.Count; level++ {
		r.levels[level] = sync.OnceValue(func() *Registry { return r.buildLevel(level) })
	}
	for _, key := range slices.Sorted(maps.Keys(impls)) {
		if !used[key] {
			return nil, fmt.Errorf("function: kernel %q belongs to no function of facts/proc.tsv", key)
		}
	}
	return r, nil
}

// With returns a copy of the registry that has the given user-defined objects.
func (r *Registry) With(u *Users) *Registry {
	out := *r
	out.users = u
	return &out
}

// Recording returns a registry that reports its lookups of users' routines to a recorder, or r if that is nil.
func (r *Registry) Recording(recorder catalog.RoutineRecorder) *Registry {
	if recorder == nil {
		return r
	}
	out := *r
	out.recorder = recorder
	return &out
}

// Internal returns the implementation of a LANGUAGE internal function by its source. impl is nil if the function is known but
// not implemented.
func (r *Registry) Internal(source string) (impl *Impl, known bool) {
	impl, known = r.bySource[source]
	return impl, known
}

// Extend adds the kernels of extensions, by library name. It must be called before the registry is used.
func (r *Registry) Extend(libraries map[string]Table) {
	r.libraries = map[string]func(string) *Impl{}
	for name, table := range libraries {
		symbols := map[string]*Impl{}
		for symbol, impl := range table {
			symbols[symbol] = &impl
		}
		r.SetLibrary(name, func(symbol string) *Impl { return symbols[symbol] })
	}
}

// SetLibrary adds or replaces a library after Extend. find returns nil for an unknown symbol.
func (r *Registry) SetLibrary(name string, find func(symbol string) *Impl) { r.libraries[name] = find }

// Add adds built-in functions outside pg_catalog, whose OIDs follow PostgreSQL's. It must be called before the registry is used.
func (r *Registry) Add(list []*Func) {
	for _, f := range slices.SortedFunc(slices.Values(list), func(a, b *Func) int { return cmp.Compare(a.OID, b.OID) }) {
		key := schemaName{f.Schema, f.Name}
		r.funcs[f.OID], r.elsewhere[key], r.list = f, append(r.elsewhere[key], f), append(r.list, f)
	}
}

// Symbol returns the implementation of a LANGUAGE C function. The library's name may have the prefix $libdir/ and the suffix
// .so. known reports whether the library exists.
func (r *Registry) Symbol(library, symbol string) (impl *Impl, known bool) {
	find, known := r.libraries[strings.TrimSuffix(strings.TrimPrefix(library, "$libdir/"), ".so")]
	if !known {
		return nil, false
	}
	return find(symbol), true
}

// Func returns the function of an OID, or nil.
func (r *Registry) Func(oid types.OID) *Func {
	if f := r.funcs[oid]; f != nil {
		return f
	}
	f := r.users.Func(oid)
	switch {
	case r.recorder == nil:
	case f != nil:
		r.recorder.NoteRoutines(f.Schema, f.Name)
	case oid >= types.FirstUser:
		r.recorder.NoteAllRoutines()
	}
	return f
}

// Named lists the functions of a name in pg_catalog. It must not be changed.
func (r *Registry) Named(name string) []*Func { return r.byName[name] }

// schemaName is a name within a schema.
type schemaName struct {
	schema types.OID
	name   string
}

// NamedIn lists the functions of a name in a schema. It must not be changed.
func (r *Registry) NamedIn(schema types.OID, name string) []*Func {
	users := r.usersIn(schema, name)
	switch {
	case schema == types.PgCatalog && len(users) == 0:
		return r.byName[name]
	case schema == types.PgCatalog:
		return slices.Concat(r.byName[name], users)
	case len(users) > 0:
		return users
	}
	return r.elsewhere[schemaName{schema, name}]
}

// usersIn returns the user-defined functions with a name in a schema.
func (r *Registry) usersIn(schema types.OID, name string) []*Func {
	if r.recorder != nil {
		r.recorder.NoteRoutines(schema, name)
	}
	if r.users == nil {
		return nil
	}
	return r.users.funcsByName.At(schemaName{schema, name})
}

// Funcs lists all functions by OID.
func (r *Registry) Funcs() []*Func {
	return append(r.list[:len(r.list):len(r.list)], r.Users()...)
}

// Users lists the users' functions by OID. It must not be changed.
func (r *Registry) Users() []*Func {
	if r.recorder != nil {
		r.recorder.NoteAllRoutines()
	}
	if r.users == nil {
		return nil
	}
	return r.users.funcList()
}

// Cast returns the cast between two types, or nil. A built-in cast that a superuser has changed counts as user-defined.
func (r *Registry) Cast(source, target types.OID) *types.Cast {
	if r.users != nil {
		if c := r.users.casts.At([2]types.OID{source, target}); c != nil {
			return c
		}
	}
	return types.FindCast(source, target)
}

// Operator returns the operator of an OID, or nil.
func (r *Registry) Operator(oid types.OID) *Operator {
	if o := r.operators[oid]; o != nil {
		return o
	}
	return r.users.Operator(oid)
}

// OperatorsNamed lists the operators of a name in pg_catalog. It must not be changed.
func (r *Registry) OperatorsNamed(name string) []*Operator { return r.opsByName[name] }

// UsersOperators lists the users' operators of a name. It must not be changed.
func (r *Registry) UsersOperators(name string) []*Operator {
	if r.users == nil {
		return nil
	}
	return r.users.operatorsByName.At(name)
}

// Operators lists all operators by OID. It must not be changed.
func (r *Registry) Operators() []*Operator {
	if r.users == nil {
		return r.opList
	}
	return append(slices.Clip(r.opList), r.users.operatorList()...)
}

// FindOperator returns the operator of pg_catalog of exactly these types, or nil.
func (r *Registry) FindOperator(name string, left, right *types.Type) *Operator {
	return sliceutil.First(r.opsByName[name], func(op *Operator) bool { return op.Left == left && op.Right == right })
}

// Signature is the name with the argument types: sum(int4).
func (f *Func) Signature() string {
	return f.Name + "(" + textutil.Join(f.Args, ",", func(t *types.Type) string { return t.Name }) + ")"
}

// catalogRows has placeholders for the row types of system catalogs that built-in functions take. The catalog has types of the
// same OIDs with the actual fields.
var catalogRows = map[types.OID]*types.Type{
	71: {OID: 71, Name: "pg_type", Schema: types.PgCatalog, Owner: 10, Kind: types.Composite, Phys: types.Bytes, Len: -1, Category: 'C'},
	75: {OID: 75, Name: "pg_attribute", Schema: types.PgCatalog, Owner: 10, Kind: types.Composite, Phys: types.Bytes, Len: -1, Category: 'C'},
}

// readFunc turns a row of facts/proc.tsv into a Func.
func readFunc(f []string) *Func {
	cost, _ := strconv.ParseFloat(f[4], 32)
	rows, _ := strconv.ParseFloat(f[5], 32)
	fn := &Func{
		OID: types.FactOID(f[0]), Name: f[1], Schema: types.PgCatalog, Owner: 10, Kind: Kind(f[2][0]),
		Language: types.FactOID(f[3]), Cost: float32(cost), Rows: float32(rows),
		Variadic: types.Builtin(types.FactOID(f[6])), Support: types.FactOID(f[7]),
		Leakproof: f[8] == "t", Strict: f[9] == "t", ReturnsSet: f[10] == "t", Volatility: Volatility(f[11][0]),
		Parallel: f[12][0], Return: types.Builtin(types.FactOID(f[13])), Source: f[20], SQLBody: f[21] == "t",
	}
	for _, field := range strings.Fields(f[14]) {
		oid := types.FactOID(field)
		fn.Args = append(fn.Args, cmp.Or(types.Builtin(oid), catalogRows[oid]))
	}
	if f[15] != `\N` {
		for _, oid := range braced(f[15]) {
			fn.AllArgs = append(fn.AllArgs, types.Builtin(types.FactOID(oid)))
		}
	}
	if f[16] != `\N` {
		fn.Modes = strings.Join(braced(f[16]), "")
	}
	if f[17] != `\N` {
		fn.ArgNames = braced(f[17])
	}
	if f[19] != `\N` {
		fn.Defaults = SplitList(f[19], '\'')
	}
	return fn
}

// readAggregate converts a row of facts/aggregate.tsv.
func readAggregate(f []string) *AggFacts {
	direct, _ := strconv.Atoi(f[2])
	return &AggFacts{Kind: f[1][0], Direct: direct, Row: f, SortOp: types.FactOID(f[15]), Transition: types.FactOID(f[3]),
		TransType: types.FactOID(f[16])}
}

// braced splits {a,b,""} as array_out prints simple elements.
func braced(s string) []string {
	parts := strings.Split(strings.Trim(s, "{}"), ",")
	for i, p := range parts {
		parts[i] = strings.Trim(p, `"`)
	}
	return parts
}

// SplitList splits a list at the commas that are outside brackets and quotes.
func SplitList(s string, quote rune) []string {
	var parts []string
	depth, start, quoted := 0, 0, false
	for i, c := range s {
		switch {
		case c == quote:
			quoted = !quoted
		case quoted:
		case c == '(' || c == '[':
			depth++
		case c == ')' || c == ']':
			depth--
		case c == ',' && depth == 0:
			parts = append(parts, strings.TrimSpace(s[start:i]))
			start = i + 1
		}
	}
	return append(parts, strings.TrimSpace(s[start:]))
}

// IsBuiltinName reports whether pg_catalog has a routine of a name.
func IsBuiltinName(name string) bool { return builtinNames()[name] }

var builtinNames = sync.OnceValue(func() map[string]bool {
	names := map[string]bool{}
	for _, f := range types.Facts(procFacts) {
		names[readFunc(f).Name] = true
	}
	return names
})
