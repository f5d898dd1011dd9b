package ddl

import (
	"cmp"
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog/access"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	"datapunk/sql/logical"
	"datapunk/types"
)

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
		family, err := b.LookupOperatorFamily(pg.ObjectType_OBJECT_OPFAMILY, n.Amname, bind.Names(n.Opfamilyname))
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
	if usual := b.exactDefaultClass(n.Amname, t.OID); n.IsDefault && usual != "" {
		return nil, pgerr.Newf(pgerr.DuplicateObject, "could not make operator class \"%s\" be default for type %s", f.Name, strings.Join(bind.Names(n.Datatype.Names), ".")).
			WithDetail("Operator class \"%s\" already is the default.", usual)
	}
	return c, nil
}

// newFamily parses the parts that operator classes and families share.
func (b *Binder) newFamily(f *desc.OperatorFamily, name []*pg.Node, method, what string) error {
	parts := bind.Names(name)
	var err error
	if f.Schema, err = b.creationSchema(rangeVar(parts), false); err != nil {
		return err
	}
	f.Name, f.Method = parts[len(parts)-1], method
	if !b.HasClasses(method) {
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
	if !b.HasClasses(n.Amname) {
		return nil, pgerr.Newf(pgerr.UndefinedObject, "access method \"%s\" does not exist", n.Amname)
	}
	family, err := b.LookupOperatorFamily(pg.ObjectType_OBJECT_OPFAMILY, n.Amname, bind.Names(n.Opfamilyname))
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
		err = b.droppedMembers(&f, n.Items)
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

// members parses the items of a class for a type, or of a family (no type).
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
			op, err := b.LookupExactOperator(bind.Names(n.Name.Objname), left, right)
			if err != nil {
				return err
			}
			if len(n.OrderFamily) > 0 {
				order, err := b.LookupOperatorFamily(pg.ObjectType_OBJECT_OPFAMILY, "btree", bind.Names(n.OrderFamily))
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
			if f.Operators, err = addMember(f.Operators, m, "operator", b); err != nil {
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
			if err := checkSupportFunction(f.Method, n.Number, fn.Args, fn.Return); err != nil {
				return err
			}
			if len(n.ClassArgs) == 0 && f.Method == "btree" && n.Number == 1 {
				left, right = fn.Args[0], fn.Args[1]
			}
			if left == nil {
				return invalidObject("associated data types must be specified for index support function")
			}
			m.Object, m.Left, m.Right = fn.OID, left.OID, right.OID
			if f.Functions, err = addMember(f.Functions, m, "function", b); err != nil {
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

// droppedMembers parses the members in ALTER OPERATOR FAMILY … DROP, which are identified by number and types.
func (b *Binder) droppedMembers(f *desc.OperatorFamily, items []*pg.Node) error {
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
			f.Operators, err = addMember(f.Operators, m, "operator", b)
		} else {
			f.Functions, err = addMember(f.Functions, m, "function", b)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func numbered(method string, n *pg.CreateOpClassItem) error {
	const most = 32767
	what, limit := "operator", bind.MethodLimits[method][0]
	switch {
	case n.Itemtype == storageItem:
		return nil
	case n.Itemtype == functionItem:
		what, limit = "function", bind.MethodLimits[method][1]
	}
	if m := access.Custom(method); m != nil && n.Itemtype == functionItem {
		limit = int32(m.Functions)
	} else if m != nil {
		limit = int32(m.Strategies)
	}
	limit = cmp.Or(limit, most)
	if n.Number <= 0 || n.Number > limit {
		return invalidObject("invalid %s number %d, must be between 1 and %d", what, n.Number, limit)
	}
	return nil
}

// addMember adds a member, and rejects a duplicate.
func addMember(list []desc.FamilyMember, m desc.FamilyMember, what string, b *Binder) ([]desc.FamilyMember, error) {
	if slices.ContainsFunc(list, func(o desc.FamilyMember) bool { return o.Number == m.Number && o.Left == m.Left && o.Right == m.Right }) {
		return nil, invalidObject("%s number %d for (%s,%s) appears more than once", what, m.Number, b.FormatType(b.Catalog.Type(m.Left)), b.FormatType(b.Catalog.Type(m.Right)))
	}
	return append(list, m), nil
}

// pairOf resolves an operator's operand types. A single type is used for both.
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

// checkSupportFunction checks a support function of btree or hash.
func checkSupportFunction(method string, number int32, args []*types.Type, result *types.Type) error {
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

// classObject resolves an operator class or family. The first part of its name is the access method.
func (b *Binder) classObject(kind pg.ObjectType, list []*pg.Node) (desc.ID, error) {
	parts := bind.Names(list)
	f, err := b.LookupOperatorFamily(kind, parts[0], parts[1:])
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
	d.What = strings.ToUpper(bind.OpClassWords[n.RemoveType])
	for _, o := range n.Objects {
		parts := bind.Names(o.GetList().GetItems())
		id, err := b.classObject(n.RemoveType, o.GetList().GetItems())
		switch {
		case err != nil && n.MissingOk && b.HasClasses(parts[0]):
			d.Missing = append(d.Missing, pgerr.Of(err).Message)
		case err != nil:
			return nil, err
		case id.OID < desc.FirstUser:
			return nil, b.pinned(bind.OpClassWords[n.RemoveType], strings.Join(parts, "."), bind.OpClassWords[n.RemoveType]+" "+parts[len(parts)-1]+" for access method "+parts[0])
		default:
			d.Objects = append(d.Objects, id)
		}
	}
	return d, nil
}

// exactDefaultClass returns the name of the default operator class for exactly this type. A domain may have one, although
// indexes use that of its base type.
func (b *Binder) exactDefaultClass(method string, t types.OID) string {
	for o := range b.Catalog.All(desc.ClassOpClass) {
		if c := o.(*desc.OperatorClass); c.Default && c.Method == method && c.Input == t {
			return c.Name
		}
	}
	return system.DefaultClass(system.AccessMethod(method), t)
}

// defaultClass names the default operator class of a type.
func (b *Binder) defaultClass(method string, t *types.Type) string {
	if t.BaseType().Like == nil {
		if name := system.ClassName(system.OperatorClass(system.AccessMethod(method), t, "")); name != "" {
			return name
		}
	}
	if c := system.OwnDefault(b.Catalog, method, t); c != nil {
		return c.Name
	}
	return ""
}
