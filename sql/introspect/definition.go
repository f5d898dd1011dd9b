package introspect

import (
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/internal/sliceutil"
	"datapunk/internal/textutil"
	"datapunk/sql/bind"
	"datapunk/sql/deparse"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/sql/stmtenv"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// Definition implements function.Names.
func (n Inspector) Definition(class string, object types.OID, column int, pretty bool) (string, bool, error) {
	text, found, err := n.definition(class, object, column, pretty)
	return n.respell(text), found, err
}

// Expression implements function.Names.
func (n Inspector) Expression(stored string, relation types.OID, layout function.Layout) (string, bool, error) {
	text, found, err := n.expression(stored, relation, layout)
	return n.respell(text), found, err
}

// respell adapts the string literals of a definition to standard_conforming_strings.
func (n Inspector) respell(sql string) string {
	if setting.StandardConformingStrings.In(n.env) {
		return sql
	}
	return parser.Nonconforming(sql)
}

// Names prints object names, qualified unless search_path finds them. It implements deparse.Names.
type Names struct {
	env      *stmtenv.Env
	snapshot catalog.Snapshot
}

func (n Names) Relation(r *desc.Relation) string {
	for _, schema := range n.env.SearchPath(n.snapshot, true) {
		if found := n.snapshot.RelationNamed(schema, r.Name); found != nil {
			if found.OID == r.OID {
				return n.ident(r.Name)
			}
			break
		}
	}
	return n.qualified(r)
}

func (n Names) Collation(oid types.OID) string {
	name, _ := Inspector{n.env}.RegOut("regcollation", oid)
	return name
}

// Class returns an operator class of that name.
func (n Names) Class(oid types.OID, name string) string {
	if c, own := n.snapshot.Get(desc.ClassOpClass, oid).(*desc.OperatorClass); own {
		return Inspector{n.env}.displayName("opclass", oid, c.Schema, c.Name)
	}
	return n.ident(name)
}

func (n Names) Function(f *function.Func) string {
	if f.Since != 0 && f.HiddenBy(Inspector{n.env}.functions(n.snapshot, 0, f.Name)) {
		return n.ident("pg_catalog") + "." + n.ident(f.Name)
	}
	if f.Since != 0 && n.ident(f.Name) == f.Name {
		return format.QuoteIdent(f.Name) // system_user() does not parse at later levels
	}
	if f.Schema == types.PgCatalog || (Inspector{n.env}).visible(n.snapshot, f) {
		return n.ident(f.Name)
	}
	return n.ident(n.snapshot.Schema(f.Schema).Name) + "." + n.ident(f.Name)
}

func (n Names) qualified(r *desc.Relation) string {
	if schema := n.snapshot.Schema(r.Schema); schema != nil {
		return n.ident(schema.Name) + "." + n.ident(r.Name)
	}
	return n.ident(r.Name)
}

// Schema returns the name of a relation's schema, as EXPLAIN VERBOSE has it.
func (n Names) Schema(r *desc.Relation) string {
	if r.Persistence == desc.Temp {
		return "pg_temp"
	}
	if schema := n.snapshot.Schema(r.Schema); schema != nil {
		return schema.Name
	}
	return ""
}

// Type prints a type whose modifier is known, so character without one is printed as bpchar.
func (n Names) Type(t *types.Type, mod int32) string {
	if elem := t.Elem; t.OID >= catalog.BuiltinSchema || t.Schema == system.InformationSchema || elem != nil && elem.Schema != types.PgCatalog {
		if t.ModIn == 0 || mod < 0 {
			return Inspector{n.env}.TypeName(t)
		} else if t.IsArray() {
			return n.Type(elem, mod) + "[]"
		}
		return string(format.AppendMod([]byte(Inspector{n.env}.TypeName(t)), t, mod))
	}
	return n.env.Format().Quoting().ColumnTypeName(t, mod)
}
func (n Names) Format() *format.Context { return n.env.Format() }

func (n Names) Operator(oid types.OID) string {
	if op := n.env.Functions(n.snapshot).Operator(oid); op != nil && (Inspector{n.env}).operatorVisible(n.snapshot, op) {
		return op.Name
	} else if op != nil {
		return "OPERATOR(" + n.ident(n.snapshot.Schema(op.Schema).Name) + "." + op.Name + ")"
	}
	return "?"
}

// definition prints an object as pg_get_*def do.
func (n Inspector) definition(class string, object types.OID, column int, pretty bool) (string, bool, error) {
	snapshot, err := n.env.Catalog()
	if err != nil {
		return "", false, err
	}
	d := printer{Names{n.env, snapshot}, pretty, false}
	switch class {
	case "view":
		if r := snapshot.Relation(object); r != nil && r.View != nil {
			text, err := d.view(r)
			return text + ";", true, err
		}
	case "rule":
		for o := range snapshot.All(desc.ClassRelation) {
			r := o.(*desc.Relation)
			name := d.qualified(r)
			if pretty {
				name = d.Relation(r)
			}
			if r.View != nil && r.View.RuleOID == object {
				text, err := d.view(r)
				return "CREATE RULE \"_RETURN\" AS\n    ON SELECT TO " + name + " DO INSTEAD " + text + ";", true, err
			}
			for _, x := range r.Rules {
				if x.OID == object {
					text, err := d.rule(r, &x, name)
					return text, true, err
				}
			}
		}
	case "index":
		if r := snapshot.Relation(object); r != nil && r.Index != nil {
			text, err := d.index(r, column)
			return text, true, err
		}
	case "constraint":
		if r, k := system.FindNotNull(snapshot, object); r != nil {
			return d.notNull(r, k), true, nil
		}
		if r := snapshot.OwningRelation(object); r != nil {
			return d.constraint(r, object)
		}
		if system.DomainNotNull(snapshot, object) != nil {
			return "NOT NULL", true, nil
		}
		if t, c := system.DomainCheck(snapshot, object); c != nil {
			text, err := d.domainCheck(t, c.Expr)
			text = "CHECK (" + text + ")"
			if c.NotValid {
				text += " NOT VALID"
			}
			return text, true, err
		}
		for o := range snapshot.All(desc.ClassTrigger) {
			if t := o.(*desc.TriggerDef); t.Constraint == object && object != 0 {
				return "TRIGGER" + deferral(t.Deferrable, t.Deferred), true, nil
			}
		}
	case "statistics", "statistics columns":
		if o, ok := snapshot.Get(desc.ClassStatisticsObject, object).(*desc.StatisticsObject); ok {
			text, err := d.statistics(o, class == "statistics")
			return text, true, err
		}
	case "statistics expression":
		if o, ok := snapshot.Get(desc.ClassStatisticsObject, object).(*desc.StatisticsObject); ok && column <= len(o.Exprs) {
			e, err := d.expression(snapshot.Relation(o.Relation), o.Exprs[column-1].Expr)
			return e.text, true, err
		}
	case "partition key":
		if r := snapshot.Relation(object); r != nil && r.Partition != nil {
			text, err := d.partitionKey(r)
			return text, true, err
		}
	case "partition constraint":
		if r := snapshot.Relation(object); r != nil && r.Bound != nil {
			text, err := d.partitionConstraint(r)
			return text, text != "", err
		}
	case "function body":
		text, err := d.body(n.env.Functions(snapshot).Func(object))
		return text, true, err
	case "trigger":
		if t, ok := snapshot.Get(desc.ClassTrigger, object).(*desc.TriggerDef); ok {
			text, err := d.userTrigger(t)
			return text, true, err
		}
		if row := n.CatalogRow(snapshot, desc.ClassTrigger, object); row != nil {
			return d.trigger(row), true, nil
		}
	}
	return "", false, nil
}

// body prints a function's body in SQL's own syntax.
func (d printer) body(f *function.Func) (string, error) {
	of := &deparse.Parameters{Function: f.Name}
	for i := range f.Args {
		name := ""
		if place := f.Input(i); place < len(f.ArgNames) {
			name = f.ArgNames[place]
		}
		of.Names = append(of.Names, name)
	}
	list, err := bind.Body(f, false)
	if err != nil {
		return "", err
	}
	var out strings.Builder
	for i := range list {
		b := forPrinting(d.env.ParamBinder(f.Body[i], d.snapshot, f.Args))
		b.Routine = &bind.Routine{Func: f, Args: f.Args, Return: f.Return}
		q, err := b.QueryAsWritten(list[i].Node)
		if err != nil {
			return "", err
		}
		if f.Expression {
			text, err := deparse.ShowReturn(q.Targets[0].Expr, of, d.Names)
			return "RETURN " + text, err
		}
		if f.Returns && i == len(list)-1 {
			text, err := deparse.ShowReturn(q.Targets[0].Expr, of, d.Names)
			return "BEGIN ATOMIC\n" + out.String() + " RETURN " + text + ";\nEND", err
		}
		text, err := deparse.ShowBody(q, of, d.Names)
		if err != nil {
			return "", err
		}
		out.WriteString(text + ";\n")
	}
	return "BEGIN ATOMIC\n" + out.String() + "END", nil
}

// statistics prints a statistics object, whole or its columns.
func (d printer) statistics(o *desc.StatisticsObject, whole bool) (string, error) {
	r := d.snapshot.Relation(o.Relation)
	var columns, kinds []string
	columns = sliceutil.Map(o.Columns, func(c int16) string { return d.ident(r.Columns[c-1].Name) })
	d.pretty, d.flat = true, true // a single pair of parentheses
	for i := range o.Exprs {
		e, err := d.expression(r, o.Exprs[i].Expr)
		if err != nil {
			return "", err
		}
		if !e.call {
			e.text = "(" + e.text + ")"
		}
		columns = append(columns, e.text)
	}
	text := strings.Join(columns, ", ")
	if !whole {
		return text, nil
	}
	for _, k := range strings.Trim(o.Kinds, "e") {
		kinds = append(kinds, map[rune]string{'d': "ndistinct", 'f': "dependencies", 'm': "mcv"}[k])
	}
	name := d.ident(d.snapshot.Schema(o.Schema).Name) + "." + d.ident(o.Name)
	if len(kinds) == 1 || len(kinds) == 2 {
		name += " (" + strings.Join(kinds, ", ") + ")"
	}
	return "CREATE STATISTICS " + name + " ON " + text + " FROM " + d.Relation(r), nil
}

// trigger prints the internal trigger of a constraint from its pg_trigger row.
func (d printer) trigger(row []*vector.Vector) string {
	const relid, name, function, kind, from, deferrable, deferred = 1, 3, 4, 5, 8, 11, 12
	relation := func(column int) *desc.Relation {
		return d.snapshot.Relation(types.OID(vector.Of[int64](row[column])[row[column].Index(0)]))
	}
	flag := func(column int) bool { return vector.Of[bool](row[column])[row[column].Index(0)] }
	var events []string
	bits := vector.Of[int16](row[kind])[row[kind].Index(0)]
	for i, event := range []string{"INSERT", "DELETE", "UPDATE"} {
		if bits&(4<<i) != 0 {
			events = append(events, event)
		}
	}
	on := relation(relid)
	text := "CREATE CONSTRAINT TRIGGER " + d.ident(row[name].String(0)) + " AFTER " + strings.Join(events, " OR ") + " ON "
	if d.pretty {
		text += d.Relation(on)
	} else {
		text += d.qualified(on)
	}
	if other := relation(from); other != nil {
		text += " FROM " + d.Relation(other)
	}
	if !flag(deferrable) {
		text += " NOT"
	}
	text += " DEFERRABLE INITIALLY "
	if flag(deferred) {
		text += "DEFERRED"
	} else {
		text += "IMMEDIATE"
	}
	called := d.env.Functions(d.snapshot).Func(types.OID(vector.Of[int64](row[function])[row[function].Index(0)]))
	return text + " FOR EACH ROW EXECUTE FUNCTION " + d.ident(called.Name) + "()"
}

// printer prints definitions over one snapshot.
type printer struct {
	Names
	pretty bool
	flat   bool // expressions are in one line
}

func (d printer) layout() (l function.Layout) {
	if d.pretty {
		l |= function.Pretty
	}
	if !d.flat {
		l |= function.Lines
	}
	return l
}

func (d printer) view(r *desc.Relation) (string, error) {
	q, err := forPrinting(d.env.Binder(r.View.Query, d.snapshot)).View(r)
	if err != nil {
		return "", err
	}
	var columns []string
	for i := range r.Columns {
		columns = append(columns, r.Columns[i].Name)
	}
	return deparse.ShowQuery(q, columns, d.Names, d.pretty)
}

// printedExpr is a stored expression as it is shown.
type printedExpr struct {
	text      string
	call      bool // a bare function call
	collation types.OID
}

// expression prints a stored expression over a relation's columns.
func (d printer) expression(r *desc.Relation, text string) (out printedExpr, err error) {
	var cols []logical.Col
	if r != nil {
		cols, text = bind.ShownColumns(r, d.snapshot.Type), withWholeRows(r, text)
	}
	return d.expressionOver(cols, text)
}

// expressionOver prints a stored expression over columns.
func (d printer) expressionOver(cols []logical.Col, text string) (out printedExpr, err error) {
	e, err := forPrinting(d.env.Binder("", d.snapshot)).Stored(text, cols)
	if err != nil {
		return out, err
	}
	out.collation = e.Collation()
	switch n := e.(type) {
	case *expr.Call:
		out.call = n.Operator == 0 && n.Form != expr.AsCast && n.Form != expr.Implied
	case *expr.Coalesce, *expr.MinMax, *expr.NullIf:
		out.call = true
	case *expr.JSON:
		out.call = n.Op <= expr.JSONValue
	}
	out.text, err = d.show([]expr.Expr{e}, cols)
	return out, err
}

func (d printer) show(list []expr.Expr, cols []logical.Col) (string, error) {
	return deparse.Show(list, func(id expr.ColumnID) string {
		if len(cols) == 0 {
			return ""
		}
		return cols[id-cols[0].ID].Name
	}, d.Names, d.layout())
}

func (d printer) index(r *desc.Relation, column int) (string, error) {
	t, x := d.snapshot.Relation(r.Index.Table), r.Index
	if t == nil {
		return "", nil
	}
	if column > 0 {
		switch {
		case column <= len(x.Keys):
			text, _, err := d.indexKey(t, x.Keys[column-1])
			return text, err
		case column <= len(x.Keys)+len(x.Include):
			return d.ident(t.Columns[x.Include[column-len(x.Keys)-1]-1].Name), nil
		}
		return "", nil
	}
	unique := ""
	if x.Unique || t.TemporalKey(r.OID) != nil {
		unique = "UNIQUE "
	}
	on := d.qualified(t)
	if d.pretty {
		on = d.Relation(t)
	}
	if t.Partition != nil {
		on = "ONLY " + on // the partitions' indexes are dumped separately
	}
	rest, err := d.indexRest(t, r, nil)
	return "CREATE " + unique + "INDEX " + d.ident(r.Name) + " ON " + on + rest, err
}

// IndexClauses prints an index from USING on. It need not be in the catalog.
func (n Names) IndexClauses(index *desc.Relation) (string, error) {
	return printer{Names: n}.indexRest(n.snapshot.Relation(index.Index.Table), index, nil)
}

// indexKey prints a key column and returns its default collation.
func (d printer) indexKey(t *desc.Relation, k desc.IndexKey) (string, types.OID, error) {
	if k.Column > 0 {
		c := &t.Columns[k.Column-1]
		return d.ident(c.Name), c.Collation, nil
	}
	e, err := d.expression(t, k.Expr)
	if !e.call {
		e.text = "(" + e.text + ")"
	}
	return e.text, e.collation, err
}

// indexRest prints an index from USING on, with the operators of an exclusion constraint.
func (d printer) indexRest(t, r *desc.Relation, operators []types.OID) (string, error) {
	x := r.Index
	var b strings.Builder
	b.WriteString(" USING " + d.ident(x.Method) + " (")
	for i, k := range x.Keys {
		if i > 0 {
			b.WriteString(", ")
		}
		text, usual, err := d.indexKey(t, k)
		if err != nil {
			return "", err
		}
		b.WriteString(text)
		if k.Collation != 0 && k.Collation != usual && d.snapshot.Type(k.Type).Collatable() {
			b.WriteString(" COLLATE " + d.Collation(k.Collation))
		}
		if k.OpClass != 0 && k.OpClassName != "" {
			b.WriteString(" " + d.Class(k.OpClass, k.OpClassName) + d.classOptions(k.ClassOptions))
		}
		switch {
		case k.Desc && !k.NullsFirst:
			b.WriteString(" DESC NULLS LAST")
		case k.Desc:
			b.WriteString(" DESC")
		case k.NullsFirst:
			b.WriteString(" NULLS FIRST")
		}
		if operators != nil {
			b.WriteString(" WITH " + d.Operator(operators[i]))
		}
	}
	b.WriteString(")")
	if len(x.Include) > 0 {
		b.WriteString(" INCLUDE (" + d.columnNames(t, x.Include) + ")")
	}
	if x.NullsEqual {
		b.WriteString(" NULLS NOT DISTINCT")
	}
	if len(r.Options) > 0 {
		b.WriteString(" WITH (" + d.options(r.Options) + ")")
	}
	if x.Predicate != "" {
		e, err := d.expression(t, x.Predicate)
		if err != nil {
			return "", err
		}
		if operators != nil {
			e.text = "(" + e.text + ")"
		}
		b.WriteString(" WHERE " + e.text)
	}
	return b.String(), nil
}

// options prints reloptions within WITH (…).
func (d printer) options(list []string) string {
	var parts []string
	for _, o := range list {
		name, value, _ := strings.Cut(o, "=")
		if d.ident(value) != value {
			value = "'" + strings.ReplaceAll(value, "'", "''") + "'"
		}
		parts = append(parts, d.ident(name)+"="+value)
	}
	return strings.Join(parts, ", ")
}

func (d printer) columnNames(t *desc.Relation, numbers []int16) string {
	return textutil.Commas(numbers, func(n int16) string { return d.ident(t.Columns[n-1].Name) })
}

// domainCheck prints the expression of a domain's constraint.
func (d printer) domainCheck(t *types.Type, text string) (string, error) {
	e, err := d.expressionOver(bind.DomainValue(d.snapshot, &desc.DomainDef{Base: t.Base.OID, Mod: t.BaseMod, Collation: t.Collation}), text)
	return e.text, err
}

func (d printer) notNull(r *desc.Relation, k desc.NotNull) string {
	out := "NOT NULL " + d.ident(r.Columns[k.Column-1].Name)
	if k.NoInherit {
		out += " NO INHERIT"
	}
	if k.NotValid {
		out += " NOT VALID"
	}
	return out
}

func (d printer) constraint(r *desc.Relation, oid types.OID) (string, bool, error) {
	for _, c := range r.Checks {
		if c.OID != oid {
			continue
		}
		e, err := d.expression(r, c.Expr)
		out := "CHECK (" + e.text + ")"
		if c.NoInherit {
			out += " NO INHERIT"
		}
		return out + validity(c.NotValid, c.NotEnforced), true, err
	}
	for _, u := range r.Uniques {
		if u.OID != oid {
			continue
		}
		out := "UNIQUE "
		if u.Primary {
			out = "PRIMARY KEY "
		}
		x := d.snapshot.Relation(u.Index)
		if x == nil {
			return "", false, pgerr.Internal("constraint %s has no index", u.Name)
		}
		if u.Operators != nil && !u.Period {
			text, err := d.indexRest(r, x, u.Operators)
			return "EXCLUDE" + text + deferral(u.Deferrable, u.Deferred), true, err
		}
		if x.Index.NullsEqual {
			out += "NULLS NOT DISTINCT "
		}
		if out += "(" + d.columnNames(r, u.Columns); u.Period {
			out += " WITHOUT OVERLAPS"
		}
		out += ")"
		if len(x.Index.Include) > 0 {
			out += " INCLUDE (" + d.columnNames(r, x.Index.Include) + ")"
		}
		return out + deferral(u.Deferrable, u.Deferred), true, nil
	}
	for i := range r.ForeignKeys {
		if f := &r.ForeignKeys[i]; f.OID == oid {
			return d.foreignKey(r, f), true, nil
		}
	}
	return "", false, nil
}

func validity(notValid, notEnforced bool) string {
	switch {
	case notEnforced:
		return " NOT ENFORCED"
	case notValid:
		return " NOT VALID"
	}
	return ""
}

func deferral(deferrable, deferred bool) string {
	out := ""
	if deferrable {
		out = " DEFERRABLE"
	}
	if deferred {
		out += " INITIALLY DEFERRED"
	}
	return out
}

func (d printer) foreignKey(r *desc.Relation, f *desc.ForeignKey) string {
	target := d.snapshot.Relation(f.Target)
	if target == nil {
		return ""
	}
	var b strings.Builder
	columns := func(t *desc.Relation, numbers []int16) string {
		if last := len(numbers) - 1; f.Period {
			return d.columnNames(t, numbers[:last]) + ", PERIOD " + d.columnNames(t, numbers[last:])
		}
		return d.columnNames(t, numbers)
	}
	b.WriteString("FOREIGN KEY (" + columns(r, f.Columns) + ") REFERENCES " + d.Relation(target) + "(" + columns(target, f.Keys) + ")")
	if f.Match == 'f' {
		b.WriteString(" MATCH FULL")
	}
	action := func(when string, a byte) {
		if word := map[byte]string{'r': "RESTRICT", 'c': "CASCADE", 'n': "SET NULL", 'd': "SET DEFAULT"}[a]; word != "" {
			b.WriteString(when + word)
		}
	}
	action(" ON UPDATE ", f.OnUpdate)
	action(" ON DELETE ", f.OnDelete)
	if len(f.SetColumns) > 0 {
		b.WriteString(" (" + d.columnNames(r, f.SetColumns) + ")")
	}
	b.WriteString(deferral(f.Deferrable, f.Deferred) + validity(f.NotValid, f.NotEnforced))
	return b.String()
}

// classOptions prints the options of an operator class: (name='value').
func (d printer) classOptions(list []string) string {
	if len(list) == 0 {
		return ""
	}
	return " (" + d.options(list) + ")"
}
