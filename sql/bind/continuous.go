package bind

import (
	"fmt"
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"datapunk/catalog/desc"
	"datapunk/catalog/token"
	"datapunk/internal/pgerr"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/types"
	"datapunk/types/format"
)

// TimeWindow is a half-open range of time, given by the literals of its bounds. An empty string is an unbounded end.
type TimeWindow struct{ From, To string }

// readsRealTime reports whether a reference to a continuous aggregate also computes the buckets above its watermark. A masked role
// reads the stored rows, since its masks would apply both before and after the aggregation.
func (b *Binder) readsRealTime(rel *desc.Relation) bool {
	if !rel.RealTime() || rel.View.Empty || !b.Inline || b.outline || b.StoredBuckets || slices.Contains(b.views, rel.OID) {
		return false
	}
	return b.Masking == nil || !b.Masking.MaskPolicy(b.Catalog).Masks(b.caller) && !b.Masking.MaskPolicy(b.Catalog).Masks(b.User)
}

// openAggregate binds the query of a continuous aggregate within the binder's Window, or else as a real-time query.
func (b *Binder) openAggregate(rel *desc.Relation) (*logical.Query, error) {
	expands := rel.OID == b.Expands && b.viewDepth == 0
	if expands && b.Window == nil || !expands && !rel.RealTime() {
		return b.openView(rel)
	}
	statement, err := parseStored(rel.View.Query)
	if err != nil {
		return nil, err
	}
	statement = proto.CloneOf(statement)
	query := statement.GetSelectStmt()
	call, selected := b.bucketCall(query, rel.BucketColumn())
	time, timeType := b.bucketedTime(call)
	if time == nil {
		return nil, pgerr.Newf(pgerr.InvalidObjectDefinition, "column %d of \"%s\" is not a time bucket", rel.BucketColumn(), rel.Name)
	}
	require := func(test *pg.Node) {
		if query.WhereClause != nil {
			test = pg.MakeBoolExprNode(pg.BoolExprType_AND_EXPR, []*pg.Node{query.WhereClause, test}, -1)
		}
		query.WhereClause = test
	}
	restrict := func(operator string, bound *pg.Node) {
		require(pg.MakeAExprNode(pg.A_Expr_Kind_AEXPR_OP, []*pg.Node{pg.MakeStrNode("pg_catalog"), pg.MakeStrNode(operator)}, time, bound, -1))
	}
	if !selected {
		query.TargetList = append(query.TargetList, pg.MakeResTargetNodeWithNameAndVal(desc.HiddenBucketColumn, call, -1))
	}
	if expands {
		if *b.Window == (TimeWindow{}) { // an outer join can make the time null
			require(&pg.Node{Node: &pg.Node_NullTest{NullTest: &pg.NullTest{Arg: time, Nulltesttype: pg.NullTestType_IS_NOT_NULL, Location: -1}}})
		}
		if b.Window.From != "" {
			restrict(">=", pg.MakeAConstStrNode(b.Window.From, -1))
		}
		if b.Window.To != "" {
			restrict("<", pg.MakeAConstStrNode(b.Window.To, -1))
		}
		return b.openViewAs(rel, statement)
	}
	watermark := b.timescaleFunction("watermark")
	if watermark == 0 {
		return nil, pgerr.Newf(pgerr.UndefinedFunction, "real-time aggregate \"%s\" needs the current extension timescaledb", rel.Name)
	}
	// Both parts read the watermark from the stored rows in the statement's snapshot, so they agree.
	table, bucket := storedItem(rel), format.QuoteIdent(token.Unnamed(rel.Name))+"."+format.QuoteIdent(rel.Columns[rel.BucketColumn()-1].Name)
	watermarkAs := func(t types.OID) string {
		return fmt.Sprintf("(SELECT %s(%d, pg_catalog.max(%s), CAST(NULL AS %s)) FROM %s)", token.Call.Text(watermark), rel.OID, bucket, token.Type.Text(t), table)
	}
	columns := "*"
	if !selected {
		columns += ", " + bucket
	}
	stored, err := parseStored(fmt.Sprintf("SELECT %s FROM %s WHERE %s OPERATOR(pg_catalog.<) %s", columns, table, bucket, watermarkAs(rel.Columns[rel.BucketColumn()-1].Type)))
	if err != nil {
		return nil, err
	}
	bound, err := parser.StoredExpr(watermarkAs(timeType))
	if err != nil {
		return nil, err
	}
	restrict(">=", bound)
	union := &pg.SelectStmt{Op: pg.SetOperation_SETOP_UNION, All: true, Larg: stored.GetSelectStmt(), Rarg: query}
	return b.openViewAs(rel, &pg.Node{Node: &pg.Node_SelectStmt{SelectStmt: union}})
}

// storedItem returns a materialized view as an item of FROM in stored form, whose alias names the columns.
func storedItem(rel *desc.Relation) string {
	columns := make([]string, len(rel.Columns))
	for i, c := range rel.Columns {
		columns[i] = format.QuoteIdent(token.ColumnAlias(int16(i+1), c.Name, false))
	}
	return fmt.Sprintf("%s AS %s(%s)", token.Relation.Text(rel.OID), format.QuoteIdent(token.Unnamed(rel.Name)), strings.Join(columns, ", "))
}

// hidesRows reports whether a real-time aggregate needs a security barrier: its query may leave out source rows, which the
// conditions of a reader other than its owner must not see.
func (b *Binder) hidesRows(rel *desc.Relation) bool {
	if !rel.RealTime() || rel.OID == b.Expands || b.caller == rel.Owner {
		return false
	}
	statement, err := parseStored(rel.View.Query)
	query := statement.GetSelectStmt()
	return err != nil || query.GetWhereClause() != nil || query.GetHavingClause() != nil || len(query.GetFromClause()) != 1 || query.FromClause[0].GetRangeVar() == nil
}

// timescaleFunction returns the OID of an internal function of the extension timescaledb, or 0.
func (b *Binder) timescaleFunction(name string) types.OID {
	for _, f := range b.Functions.NamedIn(b.FindSchema("_timescaledb_functions"), name) {
		if f.Source == "ts_"+name {
			return f.OID
		}
	}
	return 0
}

// bucketCall returns the expression of a stored query for an aggregate's bucket column, or nil. That of a hidden column is the only
// call of time_bucket in GROUP BY.
func (b *Binder) bucketCall(query *pg.SelectStmt, column int16) (_ *pg.Node, selected bool) {
	if int(column) <= len(query.GetTargetList()) {
		return query.TargetList[column-1].GetResTarget().GetVal(), true
	}
	for _, key := range query.GetGroupClause() {
		if call := key.GetFuncCall(); call != nil {
			oid, _, _ := callToken(Names(call.Funcname)[0])
			if f := b.Functions.Func(oid); f != nil && f.Source == "ts_bucket" {
				return key, false
			}
		}
	}
	return nil, false
}

// bucketedTime returns the time argument of a stored call of time_bucket, with its type; or nil.
func (b *Binder) bucketedTime(node *pg.Node) (*pg.Node, types.OID) {
	call := node.GetFuncCall()
	if len(call.GetArgs()) < 2 {
		return nil, 0
	}
	oid, _, _ := callToken(Names(call.Funcname)[0])
	f, time := b.Functions.Func(oid), call.Args[1]
	for _, arg := range call.Args {
		if named := arg.GetNamedArgExpr(); named.GetName() == "ts" {
			time = named.Arg
		}
	}
	if f == nil || len(f.Args) < 2 {
		return nil, 0
	}
	return time, f.Args[1].OID
}
