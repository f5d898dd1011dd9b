package ddl

import (
	"strings"

	"datapunk/catalog/access"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/charset"

	pg "github.com/pganalyze/pg_query_go/v6"
)

func (b *Binder) createLanguage(n *pg.CreatePLangStmt) (logical.Utility, error) {
	if !privilege.Superuser(b.Catalog, b.User) {
		return nil, pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to create custom procedural language")
	}
	for _, f := range []struct {
		name []*pg.Node
		args []*types.Type
	}{{n.Plhandler, nil}, {n.Plinline, []*types.Type{types.Internal}}, {n.Plvalidator, []*types.Type{types.Builtin(types.OIDOid)}}} {
		if f.name == nil {
			continue
		}
		if _, err := b.LookupExactFunction(bind.Names(f.name), f.args); err != nil {
			return nil, err
		}
	}
	return nil, pgerr.Unsupported("a language with a handler")
}

// createAccessMethod binds CREATE ACCESS METHOD. One for tables may have the handler of heap.
func (b *Binder) createAccessMethod(n *pg.CreateAmStmt) (logical.Utility, error) {
	if !privilege.Superuser(b.Catalog, b.User) {
		return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied to create access method \"%s\"", n.Amname).
			WithHint("Must be superuser to create an access method.")
	}
	if _, err := b.builtinNamed(desc.ClassAccessMethod, []string{n.Amname}); err == nil {
		return nil, pgerr.Newf(pgerr.DuplicateObject, "access method \"%s\" already exists", n.Amname)
	}
	fn, err := b.LookupExactFunction(bind.Names(n.HandlerName), []*types.Type{types.Internal})
	if err != nil {
		return nil, err
	}
	want := map[string]string{"i": "index_am_handler", "t": "table_am_handler"}[n.Amtype]
	if fn.Return == nil || fn.Return.Name != want {
		return nil, pgerr.Newf(pgerr.WrongObjectType, "function %s must return type %s", strings.Join(bind.Names(n.HandlerName), "."), want)
	}
	index := n.Amtype == "i" && b.Extension != "" && access.OfExtension(n.Amname)
	if fn.Source != "heap_tableam_handler" && !index {
		return nil, pgerr.Unsupported("an access method for indexes")
	}
	return &logical.CreatePlain{What: "ACCESS METHOD", Object: &desc.AccessMethod{Plain: desc.Plain{Name: n.Amname}, Handler: fn.OID, Index: index}}, nil
}

// createConversion binds CREATE CONVERSION, which must name the function of the built-in conversion between the encodings.
func (b *Binder) createConversion(n *pg.CreateConversionStmt) (logical.Utility, error) {
	place, err := b.qualifiedNewName(n.ConversionName)
	if err != nil {
		return nil, err
	}
	from, to := charset.Find(n.ForEncodingName), charset.Find(n.ToEncodingName)
	switch {
	case from == nil:
		return nil, pgerr.Newf(pgerr.UndefinedObject, "source encoding \"%s\" does not exist", n.ForEncodingName)
	case to == nil:
		return nil, pgerr.Newf(pgerr.UndefinedObject, "destination encoding \"%s\" does not exist", n.ToEncodingName)
	case from.Name == "SQL_ASCII" || to.Name == "SQL_ASCII":
		return nil, pgerr.New(pgerr.InvalidObjectDefinition, "encoding conversion to or from \"SQL_ASCII\" is not supported")
	}
	args := []*types.Type{types.Int4, types.Int4, types.Cstring, types.Internal, types.Int4, types.BoolType}
	fn, err := b.LookupExactFunction(bind.Names(n.FuncName), args)
	if err != nil {
		return nil, err
	}
	if fn.Return != types.Int4 {
		return nil, pgerr.Newf(pgerr.InvalidObjectDefinition, "encoding conversion function %s must return type %s", strings.Join(bind.Names(n.FuncName), "."), "integer")
	}
	if own := system.Converter(from.ID, to.ID); own != fn.OID {
		return nil, pgerr.Unsupported("a conversion from %s to %s by function %s", from.Name, to.Name, fn.Name)
	}
	c := &desc.Conversion{Placed: place, From: from.ID, To: to.ID, Function: fn.OID, Default: n.Def}
	for o := range b.Catalog.All(desc.ClassConversion) {
		if old := o.(*desc.Conversion); n.Def && old.Default && old.Schema == c.Schema && old.From == c.From && old.To == c.To && old.Name != c.Name {
			return nil, pgerr.Newf(pgerr.DuplicateObject, "default conversion for %s to %s already exists", from.Name, to.Name)
		}
	}
	return &logical.CreatePlaced{What: "CONVERSION", Object: c}, nil
}

func (b *Binder) createTransform(n *pg.CreateTransformStmt) (logical.Utility, error) {
	if _, _, err := b.TypeName(n.TypeName); err != nil {
		return nil, err
	}
	if _, err := b.builtinNamed(desc.ClassLanguage, []string{n.Lang}); err != nil {
		return nil, err
	}
	for _, f := range []*pg.ObjectWithArgs{n.Fromsql, n.Tosql} {
		if f == nil {
			continue
		}
		if _, err := b.routineNamed(f, pg.ObjectType_OBJECT_FUNCTION); err != nil {
			return nil, err
		}
	}
	return nil, pgerr.Unsupported("a transform")
}

// dropBuiltin binds DROP for a kind of object that has only built-in instances.
func (b *Binder) dropBuiltin(d *logical.Drop, n *pg.DropStmt) (logical.Utility, error) {
	class := builtinKinds[n.RemoveType]
	d.What = objectWord(n.RemoveType)
	for _, o := range n.Objects {
		parts := bind.Names(o.GetList().GetItems())
		if o.GetString_() != nil {
			parts = []string{o.GetString_().Sval}
		}
		_, err := b.builtinNamed(class, parts)
		switch word := system.Kinds[class].Word; {
		case err != nil && n.MissingOk:
			d.Missing = append(d.Missing, strings.TrimSuffix(pgerr.Of(err).Message, " does not exist"))
		case err != nil:
			return nil, err
		case class == desc.ClassLanguage && b.Catalog.Find(desc.Lookup{Class: desc.ClassExtension, Name: parts[0]}) != nil:
			return nil, pgerr.Newf(pgerr.DependentObjectsStillExist, "cannot drop language %s because extension %[1]s requires it", parts[0]).
				WithHint("You can drop extension %s instead.", parts[0])
		default:
			return nil, b.pinned(word, strings.Join(parts, "."), word+" "+parts[len(parts)-1])
		}
	}
	return d, nil
}
