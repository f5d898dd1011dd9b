package ddl

import (
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
	"datapunk/sql/logical"
	"datapunk/types"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// genericOptions applies the ADD, SET and DROP items of OPTIONS to a list of name=value.
func genericOptions(old []string, list []*pg.Node) ([]string, error) {
	options := slices.Clone(old)
	for _, o := range list {
		d := o.GetDefElem()
		at := slices.IndexFunc(options, func(s string) bool { return strings.HasPrefix(s, d.Defname+"=") })
		if strings.Contains(d.Defname, "=") && d.Defaction != pg.DefElemAction_DEFELEM_SET && d.Defaction != pg.DefElemAction_DEFELEM_DROP {
			return nil, pgerr.Newf(pgerr.InvalidParameterValue, "invalid option name \"%s\": must not contain \"=\"", d.Defname)
		}
		value := d.Defname + "=" + optionText(d.Arg)
		switch d.Defaction {
		case pg.DefElemAction_DEFELEM_SET, pg.DefElemAction_DEFELEM_DROP:
			if at < 0 {
				return nil, pgerr.Newf(pgerr.UndefinedObject, "option \"%s\" not found", d.Defname)
			}
			if options[at] = value; d.Defaction == pg.DefElemAction_DEFELEM_DROP {
				options = slices.Delete(options, at, at+1)
			}
		default:
			if at >= 0 {
				return nil, pgerr.Newf(pgerr.DuplicateObject, "option \"%s\" provided more than once", d.Defname)
			}
			options = append(options, value)
		}
	}
	if len(options) == 0 {
		options = nil
	}
	return options, nil
}

// wrapperFunctions parses HANDLER and VALIDATOR of a wrapper.
func (b *Binder) wrapperFunctions(w *desc.ForeignWrapper, list []*pg.Node) error {
	seen := map[string]bool{}
	for _, o := range list {
		d := o.GetDefElem()
		if seen[d.Defname] {
			return b.Errorf(d.Location, pgerr.SyntaxError, "conflicting or redundant options")
		}
		seen[d.Defname] = true
		var args []*types.Type
		if d.Defname == "validator" {
			w.Validator, args = 0, []*types.Type{types.TextArray, types.Builtin(types.OIDOid)}
		}
		if d.Arg == nil {
			continue
		}
		fn, err := b.LookupExactFunction(optionNames(d.Arg), args)
		switch {
		case err != nil:
			return err
		case d.Defname == "validator":
			w.Validator = fn.OID
		case fn.Return == nil || fn.Return.Name != "fdw_handler":
			return pgerr.Newf(pgerr.WrongObjectType, "function %s must return type fdw_handler", strings.Join(optionNames(d.Arg), "."))
		default:
			w.Handler = fn.OID
		}
	}
	return nil
}

func (b *Binder) createWrapper(n *pg.CreateFdwStmt) (logical.Utility, error) {
	if !privilege.Superuser(b.Catalog, b.User) {
		return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied to create foreign-data wrapper \"%s\"", n.Fdwname).
			WithHint("Must be superuser to create a foreign-data wrapper.")
	}
	w := &desc.ForeignWrapper{Plain: desc.Plain{Name: n.Fdwname}}
	if err := b.wrapperFunctions(w, n.FuncOptions); err != nil {
		return nil, err
	}
	var err error
	w.Options, err = genericOptions(nil, n.Options)
	return &logical.CreatePlain{What: "FOREIGN DATA WRAPPER", Object: w}, err
}

func (b *Binder) alterWrapper(n *pg.AlterFdwStmt) (logical.Utility, error) {
	if !privilege.Superuser(b.Catalog, b.User) {
		return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied to alter foreign-data wrapper \"%s\"", n.Fdwname).
			WithHint("Must be superuser to alter a foreign-data wrapper.")
	}
	id, err := b.plainNamed(desc.ClassForeignWrapper, n.Fdwname)
	var read desc.ForeignWrapper
	if err == nil {
		err = b.wrapperFunctions(&read, n.FuncOptions)
	}
	validator := slices.ContainsFunc(n.FuncOptions, func(o *pg.Node) bool { return o.GetDefElem().Defname == "validator" })
	handler := slices.ContainsFunc(n.FuncOptions, func(o *pg.Node) bool { return o.GetDefElem().Defname == "handler" })
	if handler && err == nil {
		b.warning(pgerr.Warning, "changing the foreign-data wrapper handler can change behavior of existing foreign tables")
	}
	if read.Validator != 0 && err == nil {
		b.warning(pgerr.Warning, "changing the foreign-data wrapper validator can cause the options for dependent objects to become invalid")
	}
	return &logical.AlterPlain{What: "FOREIGN DATA WRAPPER", Object: id, Validate: n.Options != nil, Change: func(o desc.PlainObject) (err error) {
		w := o.(*desc.ForeignWrapper)
		if handler {
			w.Handler = read.Handler
		}
		if validator {
			w.Validator = read.Validator
		}
		w.Options, err = genericOptions(w.Options, n.Options)
		return err
	}}, err
}

func (b *Binder) createServer(n *pg.CreateForeignServerStmt) (logical.Utility, error) {
	s := &desc.ForeignServer{Plain: desc.Plain{Name: n.Servername}, Type: n.Servertype, Version: n.Version}
	create := &logical.CreatePlain{What: "SERVER", Object: s, IfNotExists: n.IfNotExists}
	if b.Catalog.Find(s.Lookup()) != nil { // whatever its wrapper is
		return create, nil
	}
	id, err := b.plainNamed(desc.ClassForeignWrapper, n.Fdwname)
	if err != nil {
		return nil, err
	}
	if err := b.checkForeignUsage(id); err != nil {
		return nil, err
	}
	s.Wrapper = id.OID
	s.Options, err = genericOptions(nil, n.Options)
	return create, err
}

// checkForeignUsage checks USAGE on a wrapper or server.
func (b *Binder) checkForeignUsage(id desc.ID) error {
	return privilege.Plain(b.Catalog.Get(id.Class, id.OID).(desc.PlainObject)).Allows(b.Catalog, b.User, desc.Usage)
}

func (b *Binder) alterServer(n *pg.AlterForeignServerStmt) (logical.Utility, error) {
	id, err := b.plainNamed(desc.ClassForeignServer, n.Servername)
	return &logical.AlterPlain{What: "SERVER", Object: id, Validate: n.Options != nil, Change: func(o desc.PlainObject) (err error) {
		s := o.(*desc.ForeignServer)
		if n.HasVersion {
			s.Version = n.Version
		}
		s.Options, err = genericOptions(s.Options, n.Options)
		return err
	}}, err
}

// mapUser binds the statements about user mappings.
func (b *Binder) mapUser(do string, user *pg.RoleSpec, server string, options []*pg.Node, ifExists, ifNotExists bool) (logical.Utility, error) {
	m := &logical.MapUser{Do: do, Named: "public", IfExists: ifExists, IfNotExists: ifNotExists, Change: func(m *desc.UserMapping) (err error) {
		m.Options, err = genericOptions(m.Options, options)
		return err
	}}
	if user.Roletype != pg.RoleSpecType_ROLESPEC_PUBLIC {
		var err error
		if m.Role, err = b.role(user); err != nil {
			if ifExists {
				m.Missing = strings.TrimSuffix(pgerr.Of(err).Message, " does not exist")
				return m, nil
			}
			return nil, err
		}
		m.Named = b.Catalog.Role(m.Role).Name
	}
	id, err := b.plainNamed(desc.ClassForeignServer, server)
	if err != nil && ifExists {
		m.Missing = "server \"" + server + "\""
		return m, nil
	}
	m.Server = id.OID
	return m, err
}

// ImportTag is the command tag of IMPORT FOREIGN SCHEMA.
const ImportTag = "IMPORT FOREIGN SCHEMA"

// ImportSchema checks IMPORT FOREIGN SCHEMA, and returns the wrapper and the request for it.
func (b *Binder) ImportSchema(n *pg.ImportForeignSchemaStmt) (_ fdw.Importer, r fdw.ImportRequest, err error) {
	id, err := b.plainNamed(desc.ClassForeignServer, n.ServerName)
	if err == nil {
		err = b.checkForeignUsage(id)
	}
	if err != nil {
		return nil, r, err
	}
	into, err := b.LookupSchema(n.LocalSchema, -1)
	if err != nil {
		return nil, r, err
	}
	if err := privilege.Schema(b.Catalog.Schema(into)).Allows(b.Catalog, b.User, desc.Create); err != nil {
		return nil, r, err
	}
	server, def := catalog.WrapperOf(b.Catalog, id.OID)
	w, err := fdw.Handler(b.Catalog, def)
	if err != nil {
		return nil, r, err
	}
	importer, ok := w.(fdw.Importer)
	if !ok {
		return nil, r, pgerr.Newf(pgerr.FdwNoSchemas, "foreign-data wrapper \"%s\" does not support IMPORT FOREIGN SCHEMA", def.Name)
	}
	options, err := genericOptions(nil, n.Options)
	r = fdw.ImportRequest{Server: fdw.DescribeServer(b.Catalog, server), User: b.User, Schema: n.RemoteSchema, Options: fdw.ParseOptions(options)}
	list := &r.LimitTo
	if n.ListType == pg.ImportForeignSchemaType_FDW_IMPORT_SCHEMA_EXCEPT {
		list = &r.Except
	}
	for _, table := range n.TableList {
		*list = append(*list, table.GetRangeVar().Relname)
	}
	return importer, r, err
}
