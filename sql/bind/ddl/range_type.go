package ddl

import (
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	"datapunk/sql/logical"
	"datapunk/types"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// createRange binds CREATE TYPE … AS RANGE.
func (b *Binder) createRange(n *pg.CreateRangeStmt) (logical.Utility, error) {
	c, def := &logical.CreateRange{}, &desc.RangeDef{}
	parts := bind.Names(n.TypeName)
	var err error
	if c.Type.Schema, c.Temp, err = b.typeSchema(rangeVar(parts)); err != nil {
		return nil, err
	}
	c.Type.Name, c.Type.Range = parts[len(parts)-1], def
	options := map[string]*pg.Node{}
	var subtype *types.Type
	for _, p := range n.Params {
		d := p.GetDefElem()
		if options[d.Defname] != nil {
			return nil, b.Errorf(d.Location, pgerr.SyntaxError, "conflicting or redundant options")
		}
		options[d.Defname] = d.Arg
		if err := checkNames([]*pg.Node{p}); err != nil {
			return nil, err
		}
		switch d.Defname {
		case "subtype":
			t := d.Arg.GetTypeName()
			if t == nil {
				t = &pg.TypeName{Names: []*pg.Node{d.Arg}}
			}
			subtype, _, err = b.TypeName(t)
		case "multirange_type_name":
			name := optionNames(d.Arg)
			c.Multirange = name[len(name)-1]
			c.MultirangeSchema, c.MultirangeTemp, err = b.typeSchema(rangeVar(name))
		case "subtype_opclass", "collation", "canonical", "subtype_diff":
		default:
			err = pgerr.Newf(pgerr.SyntaxError, "type attribute \"%s\" not recognized", d.Defname)
		}
		if err != nil {
			return withoutPosition(nil, err)
		}
	}
	if subtype == nil {
		return nil, pgerr.New(pgerr.SyntaxError, "type attribute \"subtype\" is required")
	}
	if subtype.Kind == types.Pseudo {
		return nil, pgerr.Newf(pgerr.DatatypeMismatch, "range subtype cannot be %s", b.FormatType(subtype))
	}
	def.Subtype = subtype.OID
	if def.OpClass, err = b.rangeClass(subtype, options["subtype_opclass"]); err != nil {
		return nil, err
	}
	if def.Collation = b.OwnCollation(subtype.Collation); options["collation"] != nil {
		if !subtype.Collatable() {
			return nil, pgerr.New(pgerr.WrongObjectType, "range collation specified but subtype does not support collation")
		}
		if def.Collation, err = b.Collation(optionNames(options["collation"]), -1); err != nil {
			return nil, err
		}
	}
	if options["canonical"] != nil {
		return nil, pgerr.New(pgerr.InvalidObjectDefinition, "cannot specify a canonical function without a pre-created shell type").
			WithHint("Create the type as a shell type, then create its canonicalization function, then do a full CREATE TYPE.")
	}
	if o := options["subtype_diff"]; o != nil {
		def.Diff, err = b.subtypeDiff(optionNames(o), subtype)
	}
	return c, err
}

// rangeClass resolves the B-tree operator class by which a range type compares its bounds.
func (b *Binder) rangeClass(t *types.Type, option *pg.Node) (types.OID, error) {
	const method = "btree"
	if option == nil && b.ComparesByClass(t) {
		return 0, b.ErrByClass("a range type", t)
	} else if option == nil {
		if own := system.OwnDefault(b.Catalog, method, t); own != nil && b.OrdersAsType(own, t) {
			return own.OID, nil
		}
		class := system.OperatorClass(system.AccessMethod(method), t, "")
		if class == 0 {
			return 0, pgerr.Newf(pgerr.UndefinedObject, "data type %s has no default operator class for access method \"%s\"", b.FormatType(t), method).
				WithHint("You must specify an operator class for the range type or define a default operator class for the subtype.")
		}
		return class, nil
	}
	k := desc.IndexKey{Type: t.OID}
	parts := optionNames(option)
	if err := b.operatorClass(&k, method, parts); err != nil {
		return 0, err
	}
	if k.OpClass == 0 { // the default class
		return b.rangeClass(t, nil)
	}
	if own, ok := b.Catalog.Get(desc.ClassOpClass, k.OpClass).(*desc.OperatorClass); ok && b.OrdersAsType(own, t) {
		return own.OID, nil
	}
	if name := parts[len(parts)-1]; !desc.Bytewise(k.OpClass) && name != "varchar_ops" && name != "cidr_ops" {
		return 0, pgerr.Unsupported("a range type with operator class %s", name)
	}
	return k.OpClass, nil
}

// subtypeDiff finds the subtype_diff function of a range type.
func (b *Binder) subtypeDiff(parts []string, t *types.Type) (types.OID, error) {
	args := []*types.Type{t, t}
	name := parts[len(parts)-1]
	path := b.SearchPath
	if len(parts) > 1 {
		schema, err := b.QualifierSchema(parts, -1)
		if err != nil {
			return 0, err
		}
		path = []types.OID{schema}
	}
	for _, schema := range path {
		for _, f := range b.Functions.NamedIn(schema, name) {
			if !slices.Equal(f.Args, args) {
				continue
			}
			text := name + "(" + b.FormatTypes(args) + ")"
			if f.Return != types.Float8 {
				return 0, pgerr.Newf(pgerr.InvalidObjectDefinition, "range subtype diff function %s must return type double precision", text)
			}
			if f.Volatility != 'i' {
				return 0, pgerr.Newf(pgerr.InvalidObjectDefinition, "range subtype diff function %s must be immutable", text)
			}
			return f.OID, b.CheckExecute(f)
		}
	}
	return 0, pgerr.Newf(pgerr.UndefinedFunction, "function %s(%s) does not exist", strings.Join(parts, "."), b.FormatTypes(args))
}
