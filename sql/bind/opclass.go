package bind

import (
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/extent"
	"datapunk/types/term"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// Keys are kept in an order of bytes, which an operator class of a user cannot change. So an index or partition
// key takes such a class if its operators are those of a built-in one.

// strategies are the most operators and functions of the access methods' classes; 0 operators: any number.
var strategies = map[string][2]int32{"btree": {5, 5}, "hash": {1, 3}, "gist": {0, 11}, "gin": {0, 7}, "spgist": {0, 7}, "brin": {0, 15}}

var classWords = map[pg.ObjectType]string{pg.ObjectType_OBJECT_OPCLASS: "operator class", pg.ObjectType_OBJECT_OPFAMILY: "operator family"}

func (b *Binder) createOperatorClass(n *pg.CreateOpClassStmt) (logical.Utility, error) {
	c := &logical.CreateOperatorClass{}
	f := &c.Class.OperatorFamily
	if err := b.newFamily(f, n.Opclassname, n.Amname, "operator class"); err != nil {
		return nil, err
	}
	t, _, err := b.TypeName(n.Datatype)
	if err != nil {
		return nil, err
	}
	c.Class.Input, c.Class.Default = t.OID, n.IsDefault
	if len(n.Opfamilyname) > 0 {
		family, err := b.methodsOwn(pg.ObjectType_OBJECT_OPFAMILY, n.Amname, names(n.Opfamilyname))
		if err != nil {
			return nil, err
		}
		if c.Class.Family = family.OID; family.OID < desc.FirstUser {
			return nil, pgerr.Unsupported("an operator class in a family of the system")
		}
	}
	if err := b.members(f, t, n.Items, &c.Class.Key); err != nil {
		return nil, err
	}
	if usual := b.markedClass(n.Amname, t.OID); n.IsDefault && usual != "" {
		return nil, pgerr.Newf(pgerr.DuplicateObject, "could not make operator class \"%s\" be default for type %s", f.Name, strings.Join(names(n.Datatype.Names), ".")).
			WithDetail("Operator class \"%s\" already is the default.", usual)
	}
	return c, nil
}

// newFamily reads what classes and families have in common.
func (b *Binder) newFamily(f *desc.OperatorFamily, name []*pg.Node, method, what string) error {
	parts := names(name)
	var err error
	if f.Schema, err = b.creation(rangeOf(parts), false); err != nil {
		return err
	}
	f.Name, f.Method = parts[len(parts)-1], method
	if strategies[method] == [2]int32{} {
		return pgerr.Newf(pgerr.UndefinedObject, "access method \"%s\" does not exist", method)
	}
	if !privilege.Superuser(b.Catalog, b.User) {
		return pgerr.Newf(pgerr.InsufficientPrivilege, "must be superuser to create an %s", what)
	}
	return nil
}

func (b *Binder) createOperatorFamily(n *pg.CreateOpFamilyStmt) (logical.Utility, error) {
	c := &logical.CreateOperatorFamily{}
	return c, b.newFamily(&c.Family, n.Opfamilyname, n.Amname, "operator family")
}

func (b *Binder) alterOperatorFamily(n *pg.AlterOpFamilyStmt) (logical.Utility, error) {
	if strategies[n.Amname] == [2]int32{} {
		return nil, pgerr.Newf(pgerr.UndefinedObject, "access method \"%s\" does not exist", n.Amname)
	}
	family, err := b.methodsOwn(pg.ObjectType_OBJECT_OPFAMILY, n.Amname, names(n.Opfamilyname))
	if err != nil {
		return nil, err
	}
	if !privilege.Superuser(b.Catalog, b.User) {
		return nil, pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to alter an operator family")
	}
	if family.OID < desc.FirstUser {
		return nil, pgerr.Unsupported("changing an operator family of the system")
	}
	a := &logical.AlterOperatorFamily{Object: desc.ID{Class: desc.ClassOpFamily, OID: family.OID}, Drop: n.IsDrop}
	f := desc.OperatorFamily{Name: family.Name, Method: n.Amname}
	if n.IsDrop {
		err = b.formerMembers(&f, n.Items)
	} else {
		err = b.members(&f, nil, n.Items, nil)
	}
	a.Operators, a.Functions = f.Operators, f.Functions
	return a, err
}

const (
	operatorItem = 1 + iota
	functionItem
	storageItem
)

// members reads the items of a class for a type, or of a family (no type).
func (b *Binder) members(f *desc.OperatorFamily, t *types.Type, items []*pg.Node, key *types.OID) error {
	for _, node := range items {
		n := node.GetCreateOpClassItem()
		m := desc.FamilyMember{Number: int16(n.Number)}
		if err := numbered(f.Method, n); err != nil {
			return err
		}
		switch n.Itemtype {
		case operatorItem:
			left, right := t, t
			if args := n.Name.Objargs; len(args) > 0 {
				var err error
				if left, right, err = b.pairOf(args); err != nil {
					return err
				}
			} else if t == nil {
				return pgerr.New(pgerr.SyntaxError, "operator argument types must be specified in ALTER OPERATOR FAMILY")
			}
			op, err := b.operatorFor(names(n.Name.Objname), left, right)
			if err != nil {
				return err
			}
			if len(n.OrderFamily) > 0 {
				order, err := b.methodsOwn(pg.ObjectType_OBJECT_OPFAMILY, "btree", names(n.OrderFamily))
				if err != nil {
					return err
				}
				if m.Order = order.OID; f.Method == "btree" || f.Method == "hash" {
					return invalidObject("access method \"%s\" does not support ordering operators", f.Method)
				}
			} else if op.Result != types.BoolType {
				return invalidObject("index search operators must return boolean")
			}
			m.Object, m.Left, m.Right = op.OID, left.OID, right.OID
			if f.Operators, err = another(f.Operators, m, "operator", b); err != nil {
				return err
			}
		case functionItem:
			fn, err := b.functionNamed(n.Name, "function", nil)
			if err != nil {
				return err
			}
			left, right := t, t
			if len(n.ClassArgs) > 0 {
				if left, right, err = b.pairOf(n.ClassArgs); err != nil {
					return err
				}
			}
			if err := supports(f.Method, n.Number, fn.Args, fn.Return); err != nil {
				return err
			}
			if len(n.ClassArgs) == 0 && f.Method == "btree" && n.Number == 1 {
				left, right = fn.Args[0], fn.Args[1]
			}
			if left == nil {
				return invalidObject("associated data types must be specified for index support function")
			}
			m.Object, m.Left, m.Right = fn.OID, left.OID, right.OID
			if f.Functions, err = another(f.Functions, m, "function", b); err != nil {
				return err
			}
		case storageItem:
			if key == nil {
				return pgerr.New(pgerr.SyntaxError, "STORAGE cannot be specified in ALTER OPERATOR FAMILY")
			}
			stored, _, err := b.TypeName(n.Storedtype)
			if err != nil {
				return err
			}
			if *key = stored.OID; stored == t {
				*key = 0
			} else if f.Method == "btree" || f.Method == "hash" {
				return invalidObject("storage type cannot be different from data type for access method \"%s\"", f.Method)
			}
		}
	}
	return nil
}

// formerMembers reads what ALTER OPERATOR FAMILY … DROP names by number and types.
func (b *Binder) formerMembers(f *desc.OperatorFamily, items []*pg.Node) error {
	for _, node := range items {
		n := node.GetCreateOpClassItem()
		if err := numbered(f.Method, n); err != nil {
			return err
		}
		left, right, err := b.pairOf(n.ClassArgs)
		if err != nil {
			return err
		}
		m := desc.FamilyMember{Number: int16(n.Number), Left: left.OID, Right: right.OID}
		if n.Itemtype == operatorItem {
			f.Operators, err = another(f.Operators, m, "operator", b)
		} else {
			f.Functions, err = another(f.Functions, m, "function", b)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func numbered(method string, n *pg.CreateOpClassItem) error {
	const most = 32767
	what, limit := "operator", strategies[method][0]
	switch {
	case n.Itemtype == storageItem:
		return nil
	case n.Itemtype == functionItem:
		what, limit = "function", strategies[method][1]
	case limit == 0:
		limit = most
	}
	if n.Number <= 0 || n.Number > limit {
		return invalidObject("invalid %s number %d, must be between 1 and %d", what, n.Number, limit)
	}
	return nil
}

// another adds a member, which may be there once.
func another(list []desc.FamilyMember, m desc.FamilyMember, what string, b *Binder) ([]desc.FamilyMember, error) {
	if slices.ContainsFunc(list, func(o desc.FamilyMember) bool { return o.Number == m.Number && o.Left == m.Left && o.Right == m.Right }) {
		return nil, invalidObject("%s number %d for (%s,%s) appears more than once", what, m.Number, b.typeName(b.Catalog.Type(m.Left)), b.typeName(b.Catalog.Type(m.Right)))
	}
	return append(list, m), nil
}

// pairOf is the types of an operator's operands; one stands for both.
func (b *Binder) pairOf(args []*pg.Node) (left, right *types.Type, err error) {
	if left, _, err = b.TypeName(args[0].GetTypeName()); err != nil || len(args) == 1 {
		return left, left, err
	}
	if len(args) > 2 {
		return nil, nil, pgerr.New(pgerr.SyntaxError, "one or two argument types must be specified")
	}
	right, _, err = b.TypeName(args[1].GetTypeName())
	return left, right, err
}

// supports checks a support function of btree or hash.
func supports(method string, number int32, args []*types.Type, result *types.Type) error {
	words := []string{"", "one", "two", "", "", "five"}
	for _, rule := range []struct {
		method string
		number int32
		name   string
		args   int
		result *types.Type
		word   string
	}{
		{"btree", 1, "btree comparison functions", 2, types.Int4, "integer"},
		{"btree", 3, "btree in_range functions", 5, types.BoolType, "boolean"},
		{"btree", 4, "btree equal image functions", 1, types.BoolType, "boolean"},
		{"hash", 1, "hash function 1", 1, types.Int4, "integer"},
		{"hash", 2, "hash function 2", 2, types.Int8, "bigint"},
	} {
		switch {
		case rule.method != method || rule.number != number:
		case len(args) != rule.args && rule.args == 1:
			return invalidObject("%s must have one argument", rule.name)
		case len(args) != rule.args:
			return invalidObject("%s must have %s arguments", rule.name, words[rule.args])
		case result != rule.result:
			return invalidObject("%s must return %s", rule.name, rule.word)
		}
	}
	return nil
}

// methodsOwn finds an operator class or family by name; of those of the system only the OID is known.
func (b *Binder) methodsOwn(kind pg.ObjectType, method string, parts []string) (*desc.OperatorFamily, error) {
	if strategies[method] == [2]int32{} {
		return nil, pgerr.Newf(pgerr.UndefinedObject, "access method \"%s\" does not exist", method)
	}
	name, path := parts[len(parts)-1], b.SearchPath
	if len(parts) > 1 {
		schema, err := b.searchedIn(parts, -1)
		if err != nil {
			return nil, err
		}
		path = []types.OID{schema}
	}
	class := map[pg.ObjectType]types.OID{pg.ObjectType_OBJECT_OPCLASS: desc.ClassOpClass, pg.ObjectType_OBJECT_OPFAMILY: desc.ClassOpFamily}[kind]
	for _, schema := range path {
		if schema == types.PgCatalog {
			if oid := system.MethodsOwn(class, system.AccessMethod(method), name); oid != 0 && system.Provided(b.Catalog, oid) {
				return &desc.OperatorFamily{OID: oid, Name: name, Method: method}, nil
			}
		}
		switch o := b.Catalog.Find(desc.MethodsOwn(class, method, schema, name)).(type) {
		case *desc.OperatorClass:
			return &o.OperatorFamily, nil
		case *desc.OperatorFamily:
			return o, nil
		}
	}
	return nil, pgerr.Newf(pgerr.UndefinedObject, "%s \"%s\" does not exist for access method \"%s\"", classWords[kind], strings.Join(parts, "."), method)
}

// classObject finds the operator class or family that a statement is about: its method is named first.
func (b *Binder) classObject(kind pg.ObjectType, list []*pg.Node) (desc.ID, error) {
	parts := names(list)
	f, err := b.methodsOwn(kind, parts[0], parts[1:])
	if err != nil {
		return desc.ID{}, err
	}
	if kind == pg.ObjectType_OBJECT_OPCLASS {
		return desc.ID{Class: desc.ClassOpClass, OID: f.OID}, nil
	}
	return desc.ID{Class: desc.ClassOpFamily, OID: f.OID}, nil
}

// dropClasses binds DROP OPERATOR CLASS and FAMILY.
func (b *Binder) dropClasses(d *logical.Drop, n *pg.DropStmt) (logical.Utility, error) {
	d.What = strings.ToUpper(classWords[n.RemoveType])
	for _, o := range n.Objects {
		parts := names(o.GetList().GetItems())
		id, err := b.classObject(n.RemoveType, o.GetList().GetItems())
		switch {
		case err != nil && n.MissingOk && strategies[parts[0]] != [2]int32{}:
			d.Missing = append(d.Missing, pgerr.Of(err).Message)
		case err != nil:
			return nil, err
		case id.OID < desc.FirstUser:
			return nil, b.pinned(classWords[n.RemoveType], strings.Join(parts, "."), classWords[n.RemoveType]+" "+parts[len(parts)-1]+" for access method "+parts[0])
		default:
			d.Objects = append(d.Objects, id)
		}
	}
	return d, nil
}

// markedClass names the class that is marked as the default one for a type itself. A domain may have one, though its values are
// indexed by that of the type below.
func (b *Binder) markedClass(method string, t types.OID) string {
	for o := range b.Catalog.All(desc.ClassOpClass) {
		if c := o.(*desc.OperatorClass); c.Default && c.Method == method && c.Input == t {
			return c.Name
		}
	}
	return system.DefaultClass(system.AccessMethod(method), t)
}

// usualClass names the default operator class of a type.
func (b *Binder) usualClass(method string, t *types.Type) string {
	if t.Undomained().Like == nil {
		if name := system.ClassName(system.OperatorClass(system.AccessMethod(method), t, "")); name != "" {
			return name
		}
	}
	if c := system.OwnDefault(b.Catalog, method, t); c != nil {
		return c.Name
	}
	return ""
}

// ownClass puts a user's operator class into the key of an index.
func (b *Binder) ownClass(k *desc.IndexKey, c *desc.OperatorClass) error {
	t, input := b.Catalog.Type(k.Type), b.Catalog.Type(c.Input)
	if !b.sameLayout(t, input) || input == types.AnyEnum && t.Undomained().Kind != types.Enum {
		return pgerr.Newf(pgerr.DatatypeMismatch, "operator class \"%s\" does not accept data type %s", c.Name, b.typeName(t))
	}
	name := c.Name
	if system.OwnDefault(b.Catalog, c.Method, t) == c {
		name = ""
	}
	if b.formed(c) {
		k.OpClass, k.OpClassName = c.OID, name
		return nil
	}
	if fn := b.Functions.Func(c.Function(1)); c.Method == "gist" && fn != nil && extent.Registered(fn.Source) {
		k.OpClass, k.OpClassName, k.Space = c.OID, name, fn.Source
		return nil
	}
	for _, number := range map[string][]int16{"gin": {2, 3}, "gist": {1}}[c.Method] {
		if fn := b.Functions.Func(c.Function(number)); fn != nil && term.Registered(fn.Source) {
			k.OpClass, k.OpClassName, k.Support = c.OID, name, fn.Source
			return nil
		}
	}
	of := b.builtinOf(c)
	if of == 0 {
		return pgerr.Unsupported("a key by operator class \"%s\", whose operators are those of no built-in one,", c.Name)
	}
	k.OpClass, k.OpClassName, k.As = c.OID, name, system.OrderedAs(system.AccessMethod(c.Method), t, of)
	return nil
}

// formed tells a class of an extension's whose operators compare as the form of its type does. Those that do not say how they
// compare an index is not searched by; but = has to.
func (b *Binder) formed(c *desc.OperatorClass) bool {
	strategies := map[string][]string{"btree": {1: "<", 2: "<=", 3: "=", 4: ">=", 5: ">"}, "hash": {1: "="}}[c.Method]
	if c.Method == "btree" && strings.HasSuffix(c.Name, "_pattern_ops") { // see desc.IndexKey.Order
		strategies = []string{1: "~<~", 2: "~<=~", 3: "=", 4: "~>=~", 5: "~>~"}
	}
	t := b.Catalog.Type(c.Input)
	if t == nil || t.Root().Form == nil || strategies == nil || len(c.Operators) == 0 {
		return false
	}
	if t.Root().Form.Number() {
		return b.builtinOf(c) == types.OIDInt8
	}
	return !slices.ContainsFunc(c.Operators, func(m desc.FamilyMember) bool {
		o := b.Functions.Operator(m.Object)
		if o == nil || o.Func == nil || o.Func.Impl == nil {
			return true
		}
		means := o.Func.Impl.Compares
		return means != strategies[m.Number] && (means != "" || strategies[m.Number] == "=")
	})
}

// builtinOf is the type whose own operator class has the operators of a user's, 0 if there is none.
func (b *Binder) builtinOf(c *desc.OperatorClass) (of types.OID) {
	system.Classes(system.AccessMethod(c.Method), func(class, input types.OID, operators []system.Member) bool {
		some := false
		for _, m := range c.Operators {
			if m.Left != c.Input || m.Right != c.Input {
				continue
			}
			some = true
			if !slices.ContainsFunc(operators, func(o system.Member) bool { return o.Strategy == int(m.Number) && b.sameOperator(o.Operator, m.Object) }) {
				return true
			}
		}
		if some && !desc.Bytewise(class) {
			of = input
		}
		return of == 0
	})
	return of
}

// classOperator finds the operator by which values of a user's base type are sorted or grouped: that of its
// default operator class.
func (b *Binder) classOperator(name string, t *types.Type) (*function.Operator, error) {
	strategy := map[string]int16{"<": 1, "<=": 2, "=": 3, ">=": 4, ">": 5}[name]
	if c := system.OwnDefault(b.Catalog, "btree", t); c != nil && (b.formed(c) || system.OrderedAs(system.AccessMethod("btree"), t, b.builtinOf(c)) == 0) {
		for _, m := range c.Operators {
			if m.Number == strategy && m.Left == t.OID && m.Right == t.OID {
				return b.Functions.Operator(m.Object), nil
			}
		}
	}
	return nil, pgerr.Newf(pgerr.UndefinedFunction, "operator does not exist: %s", b.operatorText(name, t, t))
}

// sameOperator tells whether two operators do the same, by their functions.
func (b *Binder) sameOperator(x, y types.OID) bool {
	p, q := b.Functions.Operator(x), b.Functions.Operator(y)
	return x == y || p != nil && q != nil && p.Func != nil && q.Func != nil && p.Func.Source == q.Func.Source
}
