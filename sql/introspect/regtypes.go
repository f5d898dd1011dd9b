package introspect

import (
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/internal/budget"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/types"
	"datapunk/types/collate"
	"datapunk/types/format"
	"datapunk/types/vector"
)

func lowerASCII(r rune) rune {
	if 'A' <= r && r <= 'Z' {
		return r - 'A' + 'a'
	}
	return r
}

// identifiers cuts a qualified name at its dots. It folds and truncates the parts as the parser does.
func identifiers(text string) ([]string, error) {
	const bytesPerPart = 40
	if err := budget.Check(bytesPerPart * int64(strings.Count(text, "."))); err != nil {
		return nil, err
	}
	bad := func() *pgerr.Error {
		return pgerr.New(pgerr.InvalidName, "invalid name syntax")
	}
	const space = " \t\n\r\f\v"
	var parts []string
	for s := text; ; {
		s = strings.TrimLeft(s, space)
		var part string
		if strings.HasPrefix(s, `"`) {
			var b strings.Builder
			for s = s[1:]; ; {
				i := strings.IndexByte(s, '"')
				if i < 0 {
					return nil, bad()
				}
				b.WriteString(s[:i])
				if s = s[i+1:]; !strings.HasPrefix(s, `"`) {
					break
				}
				b.WriteByte('"')
				s = s[1:]
			}
			part = b.String()
		} else {
			end := strings.IndexAny(s, "."+space)
			if end < 0 {
				end = len(s)
			}
			part, s = strings.Map(lowerASCII, s[:end]), s[end:]
		}
		if part == "" {
			return nil, bad()
		}
		parts = append(parts, format.ClipName(part))
		s = strings.TrimLeft(s, space)
		if s == "" {
			return parts, nil
		}
		if s[0] != '.' {
			return nil, bad()
		}
		s = s[1:]
	}
}

// split reads a name with an optional schema; the schema's OID is 0 without one. Errors have other words for relations.
func (n Inspector) split(snapshot catalog.Snapshot, text string, relation bool) (schema types.OID, name string, err error) {
	what, across := "qualified", "%s"
	if relation {
		what, across = "relation", "\"%s\""
	}
	parts, err := identifiers(text)
	if err != nil {
		return 0, "", err
	}
	switch len(parts) {
	case 1:
		return 0, parts[0], nil
	case 3:
		if parts[0] != n.env.Database.Name {
			return 0, "", pgerr.Newf(pgerr.FeatureNotSupported, "cross-database references are not implemented: "+across, strings.Join(parts, "."))
		}
		parts = parts[1:]
	case 2:
	default:
		return 0, "", pgerr.Newf(pgerr.SyntaxError, "improper %s name (too many dotted names): %s", what, strings.Join(parts, "."))
	}
	if own := n.env.TempSchema(snapshot.Schema); own != 0 && parts[0] == "pg_temp" {
		return own, parts[1], nil
	}
	if x, ok := snapshot.Find(desc.Lookup{Class: desc.ClassSchema, Name: parts[0]}).(*desc.Schema); ok {
		if x.OID != n.env.TempSchemaOID() && !privilege.Uses(snapshot, n.env.User.OID, x) {
			return 0, "", pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied for schema %s", x.Name)
		}
		return x.OID, parts[1], nil
	}
	return 0, "", pgerr.Newf(pgerr.UndefinedSchema, "schema \"%s\" does not exist", parts[0])
}

// relation finds a relation by its name in a text.
func (n Inspector) relation(snapshot catalog.Snapshot, text string) (*desc.Relation, error) {
	schema, name, err := n.split(snapshot, text, true)
	if err != nil {
		return nil, err
	}
	path := []types.OID{schema}
	if schema == 0 {
		path = n.env.SearchPath(snapshot, true)
	}
	for _, s := range path {
		if r := snapshot.RelationNamed(s, name); r != nil {
			return r, nil
		}
	}
	shown := name
	if parts, _ := identifiers(text); len(parts) > 1 {
		shown = strings.Join(parts, ".")
	}
	return nil, pgerr.Newf(pgerr.UndefinedTable, "relation \"%s\" does not exist", shown)
}

// WillName reports whether text will resolve to the table that is being created.
func (n Inspector) WillName(snapshot catalog.Snapshot, t *logical.CreateTable, text string) bool {
	schema, name, err := n.split(snapshot, text, true)
	switch {
	case err != nil || name != t.Name:
		return false
	case t.Temp:
		return schema == 0 || schema == t.Schema
	case schema != 0:
		return schema == t.Schema
	}
	for _, s := range n.env.SearchPath(snapshot, true) {
		if s == t.Schema || snapshot.RelationNamed(s, name) != nil {
			return s == t.Schema
		}
	}
	return false
}

// RegIn resolves the object that a reg* value names.
func (n Inspector) RegIn(class, text string) (types.OID, error) {
	oid, err := n.regIn(class, text)
	if err != nil && pgerr.Is(err, pgerr.UndefinedSchema) && compat.SoftRegInput.In(n.env.Format().Level) {
		parts, _ := identifiers(text)
		switch name := strings.Join(parts, "."); class {
		case "regclass":
			err = pgerr.Newf(pgerr.UndefinedTable, "relation \"%s\" does not exist", name)
		case "regproc", "regprocedure":
			err = pgerr.Newf(pgerr.UndefinedFunction, "function \"%s\" does not exist", text)
		case "regoper", "regoperator":
			err = pgerr.Newf(pgerr.UndefinedFunction, "operator does not exist: %s", text)
		case "regcollation":
			err = pgerr.Newf(pgerr.UndefinedObject, "collation \"%s\" for encoding \"UTF8\" does not exist", name)
		}
	}
	return oid, err
}

func (n Inspector) regIn(class, text string) (types.OID, error) {
	snapshot, err := n.env.Catalog()
	if err != nil {
		return 0, err
	}
	switch class {
	case "regclass":
		r, err := n.relation(snapshot, text)
		if err != nil {
			return 0, err
		}
		return r.OID, nil
	case "regtype":
		t, err := n.typeNamed(snapshot, text)
		if err != nil {
			return 0, err
		}
		return t.OID, nil
	case "regnamespace", "regrole":
		parts, err := identifiers(text)
		if err != nil {
			return 0, err
		}
		if len(parts) != 1 {
			return 0, pgerr.New(pgerr.InvalidName, "invalid name syntax")
		}
		if class == "regrole" {
			if oid, ok := n.RoleOID(parts[0]); ok {
				return oid, nil
			}
			return 0, pgerr.Newf(pgerr.UndefinedObject, "role \"%s\" does not exist", parts[0])
		}
		if x := snapshot.Find(desc.Lookup{Class: desc.ClassSchema, Name: parts[0]}); x != nil {
			return x.ID().OID, nil
		}
		return 0, pgerr.Newf(pgerr.UndefinedSchema, "schema \"%s\" does not exist", parts[0])
	case "regproc":
		schema, name, err := n.split(snapshot, text, false)
		if err != nil {
			return 0, err
		}
		switch list := n.functions(snapshot, schema, name); len(list) {
		case 0:
			return 0, n.missingFunction(snapshot, text, schema, name, func(*function.Func) bool { return true })
		case 1:
			return list[0].OID, nil
		}
		return 0, pgerr.Newf(pgerr.AmbiguousFunction, "more than one function named \"%s\"", text)
	case "regprocedure":
		schema, name, args, err := n.signature(snapshot, text)
		if err != nil {
			return 0, err
		}
	next:
		for _, f := range n.functions(snapshot, schema, name) {
			if len(f.Args) != len(args) {
				continue
			}
			for i, t := range f.Args {
				if t != args[i] {
					continue next
				}
			}
			return f.OID, nil
		}
		return 0, n.missingFunction(snapshot, text, schema, name, func(f *function.Func) bool { return slices.Equal(f.Args, args) })
	case "regoper", "regoperator":
		return n.operatorIn(snapshot, class, text)
	case "regcollation":
		schema, name, err := n.split(snapshot, text, false)
		if err != nil {
			return 0, err
		}
		path := []types.OID{schema}
		if schema == 0 {
			path = n.env.SearchPath(snapshot, true)
		}
		predefined := collate.Set(catalog.DefaultCollation(snapshot))
		for _, schema := range path {
			if oid, ok := predefined.Named(name, snapshot.Level()); ok && schema == types.PgCatalog {
				return types.ShownCollation(types.OID(oid)), nil
			}
			if c := snapshot.Find(desc.Lookup{Class: desc.ClassCollation, Namespace: schema, Name: name}); c != nil {
				return c.ID().OID, nil
			}
		}
		if oid, ok := collate.Fallback(name); ok && (schema == 0 || schema == types.PgCatalog) {
			return types.OID(predefined.Own(oid)), nil
		}
		return 0, pgerr.Newf(pgerr.UndefinedObject, "collation \"%s\" for encoding \"UTF8\" does not exist", name)
	case "regconfig", "regdictionary":
		what := searchObjects[class]
		schema, name, err := n.split(snapshot, text, false)
		if err != nil {
			return 0, err
		}
		path := []types.OID{schema}
		if schema == 0 {
			path = n.env.SearchPath(snapshot, true)
		}
		for _, schema := range path {
			if schema == types.PgCatalog {
				if oid := system.Named(what.table, name); oid != 0 {
					return oid, nil
				}
			}
			if o := snapshot.Find(desc.Lookup{Class: what.table, Namespace: schema, Name: name}); o != nil {
				return o.ID().OID, nil
			}
		}
		return 0, pgerr.Newf(pgerr.UndefinedObject, "%s \"%s\" does not exist", what.word, text)
	}
	return 0, pgerr.Unsupported("type %s", class)
}

// searchObjects are the catalogs of text search.
var searchObjects = map[string]struct {
	table types.OID
	word  string
	class string // of Visible
}{"regconfig": {desc.ClassTSConfig, "text search configuration", "ts_config"}, "regdictionary": {desc.ClassTSDictionary, "text search dictionary", "ts_dict"}}

// functions lists the functions of a name in a schema (0: wherever the path leads).
func (n Inspector) functions(snapshot catalog.Snapshot, schema types.OID, name string) []*function.Func {
	all := n.env.Functions(snapshot)
	if schema != 0 {
		return all.NamedIn(schema, name)
	}
	var list []*function.Func
	for _, schema := range n.routinePath(snapshot) {
		for _, f := range all.NamedIn(schema, name) {
			if !slices.ContainsFunc(list, func(o *function.Func) bool { return slices.Equal(o.Args, f.Args) }) {
				list = append(list, f)
			}
		}
	}
	return list
}

// routinePath returns the search path for functions and operators, which excludes the temporary schema.
func (n Inspector) routinePath(snapshot catalog.Snapshot) []types.OID {
	own := n.env.TempSchema(snapshot.Schema)
	return slices.DeleteFunc(n.env.SearchPath(snapshot, true), func(schema types.OID) bool { return schema == own })
}

// visible reports whether search_path resolves the function's unqualified signature to it.
func (n Inspector) visible(snapshot catalog.Snapshot, f *function.Func) bool {
	return slices.Contains(n.functions(snapshot, 0, f.Name), f)
}

// typeNamed reads a type's name.
func (n Inspector) typeNamed(snapshot catalog.Snapshot, text string) (*types.Type, error) {
	t, _, err := n.parseType(snapshot, text)
	return t, err
}

// ParseType implements function.Names.
func (n Inspector) ParseType(text string) (*types.Type, int32, error) {
	snapshot, err := n.env.Catalog()
	if err != nil {
		return nil, 0, err
	}
	return n.parseType(snapshot, text)
}

func (n Inspector) parseType(snapshot catalog.Snapshot, text string) (t *types.Type, mod int32, err error) {
	parsed, err := parser.ParseTypeName(text)
	if err == nil {
		t, mod, err = n.env.Binder(text, snapshot).TypeName(parsed)
	}
	if err != nil {
		e := pgerr.Of(err)
		e.Position = 0
		return nil, 0, e
	}
	return t, mod, nil
}

// signature takes name(type, …) apart.
func (n Inspector) signature(snapshot catalog.Snapshot, text string) (schema types.OID, name string, args []*types.Type, err error) {
	head, inner, err := parentheses(text)
	if err != nil {
		return 0, "", nil, err
	}
	if schema, name, err = n.split(snapshot, head, false); err != nil {
		return 0, "", nil, err
	}
	args, err = n.typesNamed(snapshot, inner)
	return schema, name, args, err
}

// typesNamed finds the types of a list; NONE is nil.
func (n Inspector) typesNamed(snapshot catalog.Snapshot, text string) (list []*types.Type, err error) {
	for _, name := range commas(text) {
		if strings.EqualFold(name, "none") {
			list = append(list, nil)
			continue
		}
		t, err := n.typeNamed(snapshot, name)
		if err != nil {
			return nil, err
		}
		list = append(list, t)
	}
	return list, nil
}

// parentheses takes name(arguments) apart.
func parentheses(text string) (head, inner string, err error) {
	quoted, open := false, -1
	for i := 0; i < len(text) && open < 0; i++ {
		switch {
		case text[i] == '"':
			quoted = !quoted
		case text[i] == '(' && !quoted:
			open = i
		}
	}
	if open < 0 {
		return "", "", pgerr.New(pgerr.InvalidTextRepresentation, "expected a left parenthesis")
	}
	rest := strings.TrimRight(text[open+1:], " \t\n\r\f\v")
	if !strings.HasSuffix(rest, ")") {
		return "", "", pgerr.New(pgerr.InvalidTextRepresentation, "expected a right parenthesis")
	}
	return text[:open], rest[:len(rest)-1], nil
}

// commas cuts a list of types at the commas outside parentheses and quotes.
func commas(text string) []string {
	if strings.TrimSpace(text) == "" {
		return nil
	}
	return function.SplitList(text, '"')
}

// operatorIn reads regoper and regoperator.
func (n Inspector) operatorIn(snapshot catalog.Snapshot, class, text string) (types.OID, error) {
	head, args := text, []*types.Type(nil)
	if class == "regoperator" {
		var inner string
		var err error
		if head, inner, err = parentheses(text); err != nil {
			return 0, err
		}
		if args, err = n.typesNamed(snapshot, inner); err != nil {
			return 0, err
		}
		switch {
		case len(args) == 1:
			return 0, pgerr.New(pgerr.UndefinedParameter, "missing argument").WithHint("Use NONE to denote the missing argument of a unary operator.")
		case len(args) != 2:
			return 0, pgerr.New(pgerr.TooManyArguments, "too many arguments").WithHint("Provide two argument types for operator.")
		}
	}
	name, schema := strings.TrimSpace(head), types.OID(0)
	if i := strings.LastIndexByte(name, '.'); i >= 0 {
		var err error
		if schema, _, err = n.split(snapshot, name[:i]+".x", false); err != nil {
			return 0, err
		}
		name = strings.TrimSpace(name[i+1:])
	}
	list := n.operators(snapshot, schema, name)
	if class == "regoper" {
		switch len(list) {
		case 0:
			return 0, pgerr.Newf(pgerr.UndefinedFunction, "operator does not exist: %s", text)
		case 1:
			return list[0].OID, nil
		}
		return 0, pgerr.Newf(pgerr.AmbiguousFunction, "more than one operator named %s", text)
	}
	for _, o := range list {
		if o.Left == args[0] && o.Right == args[1] {
			return o.OID, nil
		}
	}
	return 0, pgerr.Newf(pgerr.UndefinedFunction, "operator does not exist: %s", text)
}

// RegOut prints an object's name, with its schema if the unqualified name would not resolve to it.
func (n Inspector) RegOut(class string, oid types.OID) (string, bool) {
	snapshot, err := n.env.Catalog()
	if err != nil {
		return "", false
	}
	switch class {
	case "regclass":
		if rel := snapshot.Relation(oid); rel != nil {
			return n.relationName(rel), true
		}
	case "regtype":
		if t := snapshot.Type(oid); t != nil {
			return n.TypeName(t), true
		}
	case "regnamespace":
		name, ok := n.SchemaName(oid)
		return n.ident(name), ok
	case "regrole":
		name, ok := n.RoleName(oid)
		return n.ident(name), ok
	case "regproc":
		if f := n.env.Functions(snapshot).Func(oid); f != nil {
			if list := n.functions(snapshot, 0, f.Name); len(list) != 1 || list[0] != f {
				return n.ident(snapshot.Schema(f.Schema).Name) + "." + n.ident(f.Name), true
			}
			return n.ident(f.Name), true
		}
	case "regprocedure":
		if f := n.env.Functions(snapshot).Func(oid); f != nil {
			return n.functionName(snapshot, f), true
		}
	case "regoper":
		if o := n.env.Functions(snapshot).Operator(oid); o != nil {
			if len(n.operators(snapshot, 0, o.Name)) != 1 || !n.operatorVisible(snapshot, o) {
				return n.ident(snapshot.Schema(o.Schema).Name) + "." + o.Name, true
			}
			return o.Name, true
		}
	case "regoperator":
		if o := n.env.Functions(snapshot).Operator(oid); o != nil {
			return n.operatorName(snapshot, o), true
		}
	case "regcollation":
		if c, ok := snapshot.Get(desc.ClassCollation, oid).(*desc.Collation); ok {
			return n.displayName("collation", oid, c.Schema, c.Name), true
		}
		if name := collate.Name(uint32(oid)); name != "" {
			if collate.IsNewer(uint32(oid)) {
				if found, _ := n.RegIn(class, name); found >= desc.FirstUser {
					return n.ident("pg_catalog") + "." + n.ident(name), true
				}
			}
			return n.ident(name), true
		}
	case "regconfig", "regdictionary":
		if row := n.CatalogRow(snapshot, searchObjects[class].table, oid); row != nil {
			return n.displayName(searchObjects[class].class, oid, types.OID(vector.Of[int64](row[2])[row[2].Index(0)]), row[1].String(0)), true
		}
	}
	return "", false
}

// relationName returns a relation's name, qualified unless it is visible.
func (n Inspector) relationName(rel *desc.Relation) string {
	return n.displayName("relation", rel.OID, rel.Schema, rel.Name)
}

// displayName returns an object's name, qualified unless it is visible; class is one of Visible.
func (n Inspector) displayName(class string, object, schema types.OID, name string) string {
	if visible, _ := n.Visible(class, object); visible {
		return n.ident(name)
	}
	in, _ := n.SchemaName(schema)
	return n.ident(in) + "." + n.ident(name)
}

// TypeName returns a type's name, qualified unless it is visible.
func (n Inspector) TypeName(t *types.Type) string {
	elem := t
	if t.IsArray() {
		elem = t.Elem
	}
	if visible, _ := n.Visible("type", elem.OID); visible || elem.Schema == types.PgCatalog {
		return n.env.Format().Quoting().TypeName(t, -1)
	}
	schema, _ := n.SchemaName(elem.Schema)
	return n.ident(schema) + "." + n.env.Format().Quoting().TypeName(t, -1)
}

func (n Inspector) operand(t *types.Type) string {
	if t == nil {
		return "NONE"
	}
	return n.TypeName(t)
}

// functionName returns a function's name with the types of its arguments, and qualified unless it is visible.
func (n Inspector) functionName(snapshot catalog.Snapshot, f *function.Func) string {
	args := sliceutil.Map(f.Args, n.TypeName)
	text := n.ident(f.Name) + "(" + strings.Join(args, ",") + ")"
	if (f.OID >= desc.FirstUser || f.Schema == catalog.BuiltinSchema) && !n.visible(snapshot, f) {
		return n.ident(snapshot.Schema(f.Schema).Name) + "." + text
	}
	return text
}

// operators returns the operators with a name in a schema or, for schema 0, along the search path.
func (n Inspector) operators(snapshot catalog.Snapshot, schema types.OID, name string) []*function.Operator {
	functions, path := n.env.Functions(snapshot), []types.OID{schema}
	if schema == 0 {
		path = n.routinePath(snapshot)
	}
	var list []*function.Operator
	if slices.Contains(path, types.PgCatalog) {
		list = slices.Clone(functions.OperatorsNamed(name))
	}
	for _, o := range functions.UsersOperators(name) {
		if slices.Contains(path, o.Schema) {
			list = append(list, o)
		}
	}
	return list
}

// operatorVisible reports whether an operator is the first of its name and operands along the search path.
func (n Inspector) operatorVisible(snapshot catalog.Snapshot, op *function.Operator) bool {
	functions := n.env.Functions(snapshot)
	if op.Schema == types.PgCatalog && functions.UsersOperators(op.Name) == nil {
		return true
	}
	for _, schema := range n.env.SearchPath(snapshot, true) {
		for _, o := range n.operators(snapshot, schema, op.Name) {
			if o.Left == op.Left && o.Right == op.Right {
				return o == op
			}
		}
	}
	return false
}

// operatorName returns an operator's name with its operands, and qualified unless it is visible.
func (n Inspector) operatorName(snapshot catalog.Snapshot, o *function.Operator) string {
	text := o.Name + "(" + n.operand(o.Left) + "," + n.operand(o.Right) + ")"
	if !n.operatorVisible(snapshot, o) {
		return n.ident(snapshot.Schema(o.Schema).Name) + "." + text
	}
	return text
}

// missingFunction returns the error for regproc or regprocedure input, with a hint if a later level has a matching function.
func (n Inspector) missingFunction(s catalog.Snapshot, text string, schema types.OID, name string, match func(*function.Func) bool) error {
	err := pgerr.Newf(pgerr.UndefinedFunction, "function \"%s\" does not exist", text)
	for _, f := range n.env.Functions(s).Newer(name) {
		if (schema == 0 || schema == f.Schema) && match(f) {
			return compat.Change{Since: int(f.Since)}.Hint(err, s.Level())
		}
	}
	return err
}
