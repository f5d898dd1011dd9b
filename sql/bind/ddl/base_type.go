package ddl

import (
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// The I/O functions of a user-defined base type must be in LANGUAGE internal, since no other language accepts cstring. So the
// type has the representation of the built-in type to which those functions belong. An extension may instead provide a
// types.Form.

// createBaseType binds CREATE TYPE with a list of attributes. Without one it creates a shell type, which functions can
// reference before the type is defined.
func (b *Binder) createBaseType(n *pg.DefineStmt) (logical.Utility, error) {
	c := &logical.CreateType{}
	parts := bind.Names(n.Defnames)
	var err error
	if c.Type.Schema, c.Temp, err = b.typeSchema(rangeVar(parts)); err != nil {
		return nil, err
	}
	c.Type.Name = parts[len(parts)-1]
	if !privilege.Superuser(b.Catalog, b.User) {
		return nil, pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to create a base type")
	}
	shell := b.Catalog.TypeNamed(c.Type.Schema, c.Type.Name)
	switch {
	case shell != nil && !shell.IsArray() && (!shell.Shell || len(n.Definition) == 0):
		return nil, pgerr.Newf(pgerr.DuplicateObject, "type \"%s\" already exists", c.Type.Name)
	case len(n.Definition) == 0:
		c.Type.Base = &desc.BaseDef{}
		return c, nil
	case shell == nil || !shell.Shell:
		return nil, pgerr.Newf(pgerr.DuplicateObject, "type \"%s\" does not exist", c.Type.Name).
			WithHint("Create the type as a shell type, then create its I/O functions, then do a full CREATE TYPE.")
	}
	form := ""
	if b.Extension != "" && types.FormNamed(b.Extension+"."+c.Type.Name) != nil {
		form = b.Extension + "." + c.Type.Name
	}
	c.Type.Base, err = b.baseType(shell, form, n.Definition)
	return c, err
}

// baseType parses the attributes of a base type.
func (b *Binder) baseType(shell *types.Type, form string, list []*pg.Node) (*desc.BaseDef, error) {
	given := map[string]*pg.Node{}
	for _, node := range list {
		d := node.GetDefElem()
		name := d.Defname
		switch name {
		case "like", "internallength", "input", "output", "receive", "send", "category", "preferred", "delimiter", "default", "passedbyvalue",
			"alignment", "storage", "collatable":
		case "typmod_in", "typmod_out", "analyze", "analyse", "subscript", "element":
			if form == "" || name != "subscript" && (!strings.HasPrefix(name, "typmod_") || types.FormNamed(form).Form.ReadMod == nil) {
				return nil, pgerr.Unsupported("type attribute \"%s\"", name)
			}
		default:
			b.warning(pgerr.SyntaxError, "type attribute \"%s\" not recognized", name)
			continue
		}
		if _, twice := given[name]; twice {
			return nil, pgerr.New(pgerr.SyntaxError, "conflicting or redundant options")
		}
		if given[name] = d.Arg; d.Arg == nil {
			given[name] = &pg.Node{Node: &pg.Node_Boolean{Boolean: &pg.Boolean{Boolval: true}}}
		}
	}
	t := &desc.BaseDef{Form: form, Length: -1, Align: 'i', Storage: 'p', Category: 'U', Delimiter: ','}
	if variant := b.DefaultCaseRules().Variant(); form != "" && types.FormNamed(form+variant) != nil {
		t.Variant = variant
	}
	if like := given["like"]; like != nil {
		other, _, err := b.TypeName(like.GetTypeName())
		if err != nil {
			return nil, err
		}
		t.Length, t.ByValue, t.Align, t.Storage = other.Len, other.ByVal, other.Align, other.Storage
	}
	for name, arg := range given {
		if err := baseTypeAttribute(t, name, arg); err != nil {
			return nil, err
		}
	}
	return t, b.typeFunctions(t, shell, given)
}

// baseTypeAttribute parses an attribute of a base type that does not name a function.
func baseTypeAttribute(t *desc.BaseDef, name string, arg *pg.Node) error {
	if arg.GetTypeName() == nil && name == "like" {
		return nil
	}
	text := optionText(arg)
	if arg.GetTypeName() != nil {
		text = strings.Join(bind.Names(arg.GetTypeName().Names), ".")
	}
	text = strings.TrimPrefix(text, "pg_catalog.")
	on := !strings.EqualFold(text, "false")
	word := func(of *byte, words map[string]byte) error {
		letter, ok := words[strings.ToLower(text)]
		if *of = letter; !ok {
			return pgerr.Newf(pgerr.InvalidParameterValue, "%s \"%s\" not recognized", name, text)
		}
		return nil
	}
	switch name {
	case "internallength":
		if t.Length = int16(arg.GetInteger().GetIval()); strings.EqualFold(text, "variable") {
			t.Length = -1
		}
	case "category":
		if len(text) == 0 || text[0] < ' ' || text[0] > '~' {
			return pgerr.Newf(pgerr.InvalidParameterValue, "invalid type category \"%s\": must be simple ASCII", text)
		}
		t.Category = text[0]
	case "delimiter":
		t.Delimiter = (text + ",")[0]
	case "preferred":
		t.Preferred = on
	case "passedbyvalue":
		t.ByValue = on
	case "collatable":
		t.Collatable = on
	case "default":
		t.Default = &text
	case "alignment":
		return word(&t.Align, map[string]byte{"double": 'd', "float8": 'd', "int4": 'i', "int2": 's', "char": 'c', "bpchar": 'c'})
	case "storage":
		return word(&t.Storage, map[string]byte{"plain": 'p', "external": 'e', "extended": 'x', "main": 'm'})
	}
	return nil
}

// typeFunctions resolves a base type's functions, and from them the built-in type whose representation it shares.
func (b *Binder) typeFunctions(t *desc.BaseDef, shell *types.Type, given map[string]*pg.Node) error {
	for _, what := range []string{"input", "output"} {
		if given[what] == nil {
			return invalidObject("type %s function must be specified", what)
		}
	}
	var in, out *types.Type
	for _, f := range []struct {
		what      string
		into      *types.OID
		of        **types.Type
		functions func(*types.Type) types.OID
	}{
		{"input", &t.Input, &in, func(t *types.Type) types.OID { return t.Input }},
		{"output", &t.Output, &out, func(t *types.Type) types.OID { return t.Output }},
		{"receive", &t.Receive, nil, nil},
		{"send", &t.Send, nil, nil},
		{"subscript", &t.Subscript, nil, nil},
		{"typmod_in", &t.ModIn, nil, nil},
		{"typmod_out", &t.ModOut, nil, nil},
	} {
		if given[f.what] == nil {
			continue
		}
		fn, err := b.typeFunction(shell, f.what, optionNames(given[f.what]))
		if err != nil {
			return err
		}
		if *f.into = fn.OID; f.of != nil {
			*f.of = b.typeOfFunction(fn, f.functions)
		}
	}
	if t.Form != "" {
		t.Like = types.OIDBytea // its values are printed as bytea if the extension is missing
		if types.FormNamed(t.Form).Form.Number() {
			t.Like = types.OIDInt8
		}
		return nil
	}
	if in == nil || in != out {
		return pgerr.Unsupported("a base type whose input and output functions are not those of one built-in type")
	}
	t.Like = in.OID
	return nil
}

// typeFunction finds the function that an attribute of a base type names.
func (b *Binder) typeFunction(t *types.Type, what string, parts []string) (*function.Func, error) {
	signature := map[string][2]*types.Type{"input": {types.Cstring, t}, "output": {t, types.Cstring}, "receive": {types.Internal, t},
		"send": {t, types.Bytea}, "subscript": {types.Internal, types.Internal},
		"typmod_in": {types.Builtin(types.Cstring.Array), types.Int4}, "typmod_out": {types.Int4, types.Cstring}}[what]
	takes, gives := signature[0], signature[1]
	fn, err := b.LookupExactFunction(parts, []*types.Type{takes})
	if err != nil && what != "output" && what != "send" {
		if long, e := b.LookupExactFunction(parts, []*types.Type{takes, types.Oid, types.Int4}); e == nil {
			fn, err = long, nil
		}
	}
	if err != nil {
		return nil, err
	}
	name := strings.Join(parts, ".")
	if fn.Return.OID != gives.OID {
		return nil, invalidObject("type %s function %s must return type %s", what, name, b.FormatType(gives))
	}
	if fn.Volatility == 'v' {
		b.warning(pgerr.InvalidObjectDefinition, "type %s function %s should not be volatile", what, name)
	}
	return fn, nil
}

// alterBaseType binds ALTER TYPE … SET (…).
func (b *Binder) alterBaseType(n *pg.AlterTypeStmt) (logical.Utility, error) {
	t, _, err := b.TypeName(&pg.TypeName{Names: n.TypeName, Typemod: -1, Location: -1})
	if err != nil {
		return nil, err
	}
	u, functions := &logical.AlterBaseType{Type: t.OID}, false
	for _, o := range n.Options {
		switch d := o.GetDefElem(); d.Defname {
		case "storage":
			u.Storage, err = newStorage(t, d.Arg)
		case "receive", "send", "typmod_in", "typmod_out", "analyze", "subscript":
			functions, err = true, b.newTypeFunction(u, t, o)
		case "input", "output", "internallength", "passedbyvalue", "alignment", "like", "category", "preferred", "default", "element", "delimiter", "collatable":
			err = pgerr.Newf(pgerr.SyntaxError, "type attribute \"%s\" cannot be changed", d.Defname)
		default:
			err = pgerr.Newf(pgerr.SyntaxError, "type attribute \"%s\" not recognized", d.Defname)
		}
		if err != nil {
			return nil, err
		}
	}
	switch {
	case functions && !privilege.Superuser(b.Catalog, b.User):
		return nil, pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to alter a type")
	case !privilege.Inherits(b.Catalog, b.User, t.Owner):
		return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "must be owner of type %s", b.FormatType(t))
	case t.Kind != types.Base || t.IsArray():
		return nil, pgerr.Newf(pgerr.WrongObjectType, "%s is not a base type", b.FormatType(t))
	}
	return u, nil
}

// newStorage parses the STORAGE option of ALTER TYPE.
func newStorage(t *types.Type, arg *pg.Node) (*byte, error) {
	if arg == nil {
		return nil, pgerr.New(pgerr.SyntaxError, "storage requires a parameter")
	}
	var def desc.BaseDef
	switch err := baseTypeAttribute(&def, "storage", arg); {
	case err != nil:
		return nil, err
	case def.Storage != 'p' && t.Len != -1:
		return nil, invalidObject("fixed-size types must have storage PLAIN")
	case def.Storage == 'p' && t.Storage != 'p':
		return nil, invalidObject("cannot change type's storage to PLAIN")
	}
	return &def.Storage, nil
}

// newTypeFunction parses a function option of ALTER TYPE, or NONE. It accepts the same functions as CREATE TYPE.
func (b *Binder) newTypeFunction(u *logical.AlterBaseType, t *types.Type, option *pg.Node) error {
	d := option.GetDefElem()
	into := map[string]**types.OID{"receive": &u.Receive, "send": &u.Send, "subscript": &u.Subscript}[d.Defname]
	var oid types.OID
	if d.Arg != nil {
		if err := checkNames([]*pg.Node{option}); err != nil {
			return err
		}
		if into == nil || d.Defname == "subscript" && t.Root().Form == nil {
			return pgerr.Unsupported("type attribute \"%s\"", d.Defname)
		}
		fn, err := b.typeFunction(t, d.Defname, optionNames(d.Arg))
		if err != nil {
			return err
		}
		oid = fn.OID
	}
	if into != nil {
		*into = &oid
	}
	return nil
}

// typeOfFunction returns the built-in type whose I/O function, selected by own, has the same implementation as fn.
func (b *Binder) typeOfFunction(fn *function.Func, own func(*types.Type) types.OID) *types.Type {
	for _, t := range types.Builtins() {
		if t.Kind == types.Base && t.Elem == nil {
			if f := b.Functions.Func(own(t)); f != nil && f.Source == fn.Source {
				return t
			}
		}
	}
	return nil
}
