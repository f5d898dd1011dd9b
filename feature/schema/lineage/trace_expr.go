package lineage

import (
	"strings"

	"datapunk/catalog/desc"
	"datapunk/ingest/files"
	"datapunk/internal/stack"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/sql/routine"
	"datapunk/types"
)

// value returns the sources of an expression.
func (s scope) value(e expr.Expr) sources {
	found := sources{}
	s.expr(found, identity, e)
	return found
}

// expr adds the sources of expressions to a set, by a step of kind k. It skips those that are nil.
func (s scope) expr(to sources, k kind, list ...expr.Expr) {
	stack.Poll()
	for _, e := range list {
		if s.steps++; e != nil && s.steps <= maxSteps {
			s.node(to, k, e)
		}
	}
}

func (s scope) node(to sources, k kind, e expr.Expr) {
	computed := k.over(transformation)
	switch e := expr.StripImplicitCasts(e).(type) {
	case *expr.Column:
		b := s.columns[e.ID]
		if s.add(to, b.sources, k); b.stored {
			s.use(b.sources)
		}
	case *expr.Param:
		if e.N >= 1 && e.N <= len(s.parameters) {
			s.add(to, s.parameters[e.N-1], k)
			s.use(s.parameters[e.N-1])
		}
	case *expr.Case:
		s.expr(to, k.over(conditional), e.Arg)
		for _, when := range e.Whens {
			s.expr(to, k.over(conditional), when.Cond)
			s.expr(to, computed, when.Result)
		}
		s.expr(to, computed, e.Else)
	case *expr.Aggregate:
		s.call(to, k.over(aggregation), e.Func, e.Args, 0)
		s.expr(to, k.over(aggregation), e.Direct...)
		s.expr(to, k.over(conditional), e.Filter)
		s.order(to, k.over(sort), e.Order)
		if e.Star {
			s.countedRows(to, k)
		}
	case *expr.Window:
		if e.Func.Kind == function.Aggregate {
			computed = k.over(aggregation)
		}
		s.call(to, computed, e.Func, e.Args, 0)
		s.expr(to, k.over(conditional), e.Filter)
		s.expr(to, k.over(window), s.q.Windows[e.Spec].Partition...)
		s.order(to, k.over(window), s.q.Windows[e.Spec].Order)
	case *expr.Call:
		s.call(to, computed, e.Func, e.Args, 0)
	case *expr.Subquery:
		s.subquery(to, k, e, 0)
	case *expr.Row:
		useFields(s.uses, s.catalog, e.Type())
		s.expr(to, computed, e.Fields...)
	case *expr.Field:
		if t := e.Arg.Type(); e.Index < len(t.Root().Fields) {
			useField(s.uses, s.catalog, t, t.Root().Fields[e.Index].Name)
		}
		switch row := e.Arg.(type) {
		case *expr.Row:
			s.expr(to, k, row.Fields[e.Index])
		case *expr.Call:
			s.call(to, computed, row.Func, row.Args, e.Index+1)
		case *expr.Subquery:
			s.subquery(to, k, row, e.Index+1)
		default:
			s.expr(to, computed, row)
		}
	default:
		expr.Children(e, func(operand expr.Expr) { s.expr(to, computed, operand) })
	}
}

func (s scope) use(read sources) {
	for source := range read {
		s.uses[source.From] = true
	}
}

func (s scope) order(to sources, k kind, keys []expr.Order) {
	for _, key := range keys {
		s.expr(to, k, key.Expr)
	}
}

// countedRows adds what count(*) counts.
func (s scope) countedRows(to sources, k kind) {
	for source := range s.rows {
		if source.Kind == rowsOnly {
			s.add(to, only(source.From, aggregation), k)
		}
	}
}

// subquery adds the sources of a subquery's value, or of one field of it, numbered from 1.
func (s scope) subquery(to sources, k kind, e *expr.Subquery, field int) {
	r := s.query(e.Query.(*logical.Query))
	s.add(to, r.rows, k)
	switch {
	case e.Kind == expr.Any || e.Kind == expr.All:
		s.expr(to, k.over(transformation), e.Tests...)
	case e.Kind == expr.MultiColumn && field > 0:
		s.add(to, r.columns[field-1], k)
	case e.Kind != expr.Exists:
		if e.Kind == expr.ArrayOf {
			k = k.over(aggregation)
		}
		for _, column := range r.columns {
			s.add(to, column, k)
		}
	}
}

// analyzable reports whether a routine has a body that lineage can read.
func analyzable(f *function.Func) bool {
	return f.OID >= desc.FirstUser && (f.Language == routine.SQL || f.Language == routine.PLpgSQL)
}

// runsText reports whether a function runs a query, or reads a relation, that an argument names.
func runsText(f *function.Func) bool {
	if f.OID < desc.FirstUser {
		return strings.Contains(f.Name, "_to_xml") || f.Name == "ts_stat"
	}
	return f.Library == "$libdir/tablefunc" && f.Name != "normal_rand" || f.Library == "$libdir/dblink" && (f.Name == "dblink" || f.Name == "dblink_exec")
}

// resultColumns returns the columns of a routine's result. A scalar has one without a name.
func resultColumns(f *function.Func) []types.Field {
	if t := f.Return.BaseType(); t.Kind == types.Composite {
		return t.Fields
	} else if fields := f.Results(); len(fields) > 0 {
		return fields
	}
	return make([]types.Field, 1)
}

// call adds the arguments of a call, and one column of the routine's result, or with 0 all. An immutable routine reads no tables.
func (s scope) call(to sources, k kind, f *function.Func, args []expr.Expr, column int) {
	s.expr(to, k, args...)
	if f.OID >= desc.FirstUser {
		s.uses[node{Class: routineClass, OID: f.OID}] = true
	}
	if runsText(f) {
		s.opaque = f.Name
	}
	if project, found := predictedProject(f, args); found {
		s.add(to, only(predictionOf(project), identity), k)
	}
	if !analyzable(f) || f.Volatility == function.Immutable {
		return
	}
	count := len(resultColumns(f))
	for i := 1; i <= count; i++ {
		if column == 0 || column == i || count == 1 {
			s.add(to, only(node{Class: routineClass, OID: f.OID, Column: int16(i)}, identity), k)
		}
	}
}

// tableFunction returns the sources of each column of a function in FROM.
func (s scope) tableFunction(f logical.FunctionCall) []sources {
	columns := make([]sources, f.Columns)
	for i := range columns {
		columns[i] = sources{}
		switch e := f.Expr.(type) {
		case *expr.FileRows:
			if len(e.Args) == 0 { // a built-in view
				continue
			}
			if path, ok := expr.StripImplicitCasts(e.Args[0]).(*expr.Const); ok && path.T == types.Text && !path.Value.Null(0) && i < len(e.Columns) {
				columns[i] = only(node{Class: fileClass, Name: files.Redacted(path.Value.String(0)), Field: e.Columns[i].Name}, identity)
			}
		case *expr.Call:
			if r := s.inputs[e.Func.Name]; r != nil && e.Func.OID == 0 {
				number, _ := r.Column(e.Type().Fields[i].Name)
				columns[i] = only(columnNode(s.catalog, r, number), identity)
				s.use(columns[i])
				continue
			}
			s.expr(columns[i], transformation, e.Args...)
			s.useResult(e.Type(), i)
			s.call(columns[i], identity, e.Func, nil, i+1)
		default:
			s.expr(columns[i], transformation, e)
			s.useResult(e.Type(), i)
		}
	}
	return columns
}

// useResult notes that a function in FROM, such as unnest or json_populate_record, returns a column of a relation's row type.
func (s scope) useResult(t *types.Type, column int) {
	if fields := t.Root().Fields; column < len(fields) {
		useField(s.uses, s.catalog, t, fields[column].Name)
	}
}
