package bind

import (
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/internal/pgerr"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/sortlabel"
	"datapunk/types"
	"datapunk/types/keycodec"
)

// Values are compared by package kernel, with one exception that needs the session: a type whose default B-tree class has its
// own comparison function. Every construct that compares checks here whether that applies. Sorts and groups then use labels
// (sort_class.go), and functions get function.Classes.

// classCache caches the functions built for a statement's operator classes, since equal expressions must have identical
// functions.
type classCache struct {
	defaultClasses function.Classes
	classOrders    map[[2]types.OID]*sortlabel.Order // by type and comparison function, or 0 for the defaults
	classFunctions map[*function.Func]*function.Func
}

// comparisonFunction returns the function of a B-tree class for a type, or 0 if the class has a built-in order.
func (b *Binder) comparisonFunction(c *desc.OperatorClass, t types.OID) types.OID {
	k := desc.IndexKey{Type: t}
	if c == nil || c.Method != "btree" || b.SetOperatorClass(&k, c) != nil {
		return 0
	}
	return k.Function
}

// ownComparison returns the comparison function of a type's default class, or 0 if that has a built-in order.
func (b *Binder) ownComparison(t *types.Type) types.OID {
	t = t.BaseType()
	borrowsClass := t.IsArray() || t.Subtype != nil || t == types.Varchar || t == types.Cidr
	if t == types.Record || t.OID < desc.FirstUser && !borrowsClass && keycodec.Supported(t) == nil {
		return 0
	}
	return b.comparisonFunction(system.OwnDefault(b.Catalog, "btree", t), t.OID)
}

// inexactKey returns the comparison function of an extension's type that no key can follow, since it is not transitive, or else 0.
// No operator of such a type claims to compare keys. Indexes store the keys all the same, but sorts and groups call the function.
func (b *Binder) inexactKey(t *types.Type) types.OID {
	if t = t.BaseType(); t.Root().Form == nil || t.Root().Form.Key == nil {
		return 0
	}
	c := system.OwnDefault(b.Catalog, "btree", t)
	if c == nil || !b.formed(c) ||
		slices.ContainsFunc(c.Operators, func(m desc.FamilyMember) bool { return b.Functions.Operator(m.Object).Func.Impl.Compares != "" }) {
		return 0
	}
	return c.FunctionFor(1, c.Input)
}

// classes returns the database's default classes that have a comparison function of their own.
func (b *Binder) classes() function.Classes {
	if b.defaultClasses == nil {
		b.defaultClasses = function.Classes{}
		for o := range b.Catalog.All(desc.ClassOpClass) {
			if c := o.(*desc.OperatorClass); c.Default {
				if f := b.comparisonFunction(c, c.Input); f != 0 {
					b.defaultClasses[c.Input] = f
				}
			}
		}
	}
	return b.defaultClasses
}

// ComparesByClass reports whether a type's default B-tree class has its own comparison function.
func (b *Binder) ComparesByClass(t *types.Type) bool {
	return b.ownComparison(t) != 0 || b.PartsCompareByClass(t)
}

// PartsCompareByClass is like ComparesByClass for the elements or fields of a type.
func (b *Binder) PartsCompareByClass(t *types.Type) bool {
	switch t = t.BaseType(); {
	case t == types.Record:
		return len(b.classes()) > 0
	case t.IsArray():
		return b.ComparesByClass(t.Elem)
	}
	return slices.ContainsFunc(t.Fields, func(f types.Field) bool { return b.ComparesByClass(f.Type) })
}

// partsByClass is like PartsCompareByClass for an expression, from which the fields of a record may be known.
func (b *Binder) partsByClass(e expr.Expr) bool {
	row, ok := e.(*expr.Row)
	if !ok {
		return b.PartsCompareByClass(e.Type())
	}
	return slices.ContainsFunc(row.Fields, func(f expr.Expr) bool {
		if f.Type() == types.Record {
			return b.partsByClass(f)
		}
		return b.ComparesByClass(f.Type())
	})
}

// classOrder returns the order that labels the values of e, or nil if they have a built-in order.
func (b *Binder) classOrder(e expr.Expr) *sortlabel.Order {
	if compare := b.inexactKey(e.Type()); compare != 0 {
		return b.orderOf(e.Type(), compare)
	} else if b.ownComparison(e.Type()) == 0 && !b.partsByClass(e) {
		return nil
	}
	return b.orderOf(e.Type(), 0)
}

// orderOf returns the order of a type under a comparison function, or under the default classes if that is 0.
func (b *Binder) orderOf(t *types.Type, compare types.OID) *sortlabel.Order {
	key := [2]types.OID{t.OID, compare}
	if b.classOrders == nil {
		b.classOrders = map[[2]types.OID]*sortlabel.Order{}
	}
	if b.classOrders[key] == nil && compare == 0 {
		b.classOrders[key] = sortlabel.New(t, b.classes())
	} else if b.classOrders[key] == nil {
		b.classOrders[key] = sortlabel.New(t, function.Classes{t.BaseType().OID: compare})
	}
	return b.classOrders[key]
}

// withClasses returns the variant of a function that compares by the default classes.
func (b *Binder) withClasses(f *function.Func) *function.Func {
	if b.classFunctions == nil {
		b.classFunctions = map[*function.Func]*function.Func{}
	}
	if b.classFunctions[f] == nil {
		b.classFunctions[f] = f.WithClasses(b.classes())
	}
	return b.classFunctions[f]
}

// partComparisons lists the built-in functions that compare elements or fields, by prosrc. The value is true if they need an order.
var partComparisons = func() map[string]bool {
	m := map[string]bool{}
	for name := range strings.FieldsSeq(`array_eq array_ne record_eq record_ne arraycontains arraycontained arrayoverlap array_position
		array_position_start array_positions array_remove array_replace hash_array hash_array_extended hash_record hash_record_extended`) {
		m[name] = false
	}
	for name := range strings.FieldsSeq(`array_lt array_le array_gt array_ge btarraycmp array_larger array_smaller width_bucket_array
		record_lt record_le record_gt record_ge btrecordcmp record_larger record_smaller
		array_sort array_sort_order array_sort_order_nulls_first`) {
		m[name] = true
	}
	return m
}()

// applyClasses makes a call that compares elements or fields follow their classes.
func (b *Binder) applyClasses(call *expr.Call) error {
	f := call.Func
	if len(call.Args) == 0 || f.HasBody() || f.Library != "" {
		return nil
	}
	orders, compares := partComparisons[f.Source]
	for _, a := range call.Args {
		if t := a.Type(); orders && call.C == 0 && t != types.Record && (call.T == types.BoolType || call.T == types.Int4) {
			call.C = b.OrderCollation(t, 0) // of jsonb, by which the planner matches indexes and partitions
		}
	}
	switch {
	case !compares || !slices.ContainsFunc(call.Args, func(a expr.Expr) bool { return b.partsByClass(a) }):
	case strings.HasPrefix(f.Source, "hash_"):
		return b.refuseExecution(b.ErrByClass(f.Name+"()", call.Args[0].Type()))
	default:
		call.Func = b.withClasses(f)
	}
	return nil
}

// checkExtreme refuses min and max of arrays and rows whose parts compare by an operator class.
func (b *Binder) checkExtreme(f *function.Func, args []expr.Expr) error {
	if f.Kind == function.Aggregate && f.IsBuiltin() && (f.Name == "min" || f.Name == "max") && b.partsByClass(args[0]) {
		return b.refuseExecution(b.ErrByClass(f.Name+"()", args[0].Type()).WithHint("Use ORDER BY and LIMIT."))
	}
	return nil
}

// ErrByClass returns the error for a construct that cannot use the comparison function of an operator class.
func (b *Binder) ErrByClass(what string, t *types.Type) *pgerr.Error {
	return pgerr.Unsupported("%s on type %s", what, b.FormatType(t)).
		WithDetail("Its values compare by a user-defined operator class.")
}

// refuseExecution returns err if the statement will run, and nil if it is only bound to be printed or stored.
func (b *Binder) refuseExecution(err error) error {
	if b.DefinitionOnly {
		return nil
	}
	return err
}
