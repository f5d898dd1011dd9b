package ddl

import (
	"cmp"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	"datapunk/sql/logical"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// createExtension binds CREATE EXTENSION.
func (b *Binder) createExtension(n *pg.CreateExtensionStmt) (logical.Utility, error) {
	x := &logical.CreateExtension{Name: n.Extname, IfNotExists: n.IfNotExists}
	if err := checkPathComponent("extension", x.Name); err != nil {
		return nil, err
	}
	if b.checkInstalled(x.Name) == nil { // regardless of the other options
		return x, nil
	}
	seen := map[string]bool{}
	for _, o := range n.Options {
		d := o.GetDefElem()
		if seen[d.Defname] {
			return nil, b.Errorf(d.Location, pgerr.SyntaxError, "conflicting or redundant options")
		}
		switch seen[d.Defname] = true; d.Defname {
		case "schema":
			x.Schema = optionText(d.Arg)
		case "new_version":
			x.Version = optionText(d.Arg)
			if err := checkPathComponent("extension version", x.Version); err != nil {
				return nil, err
			}
		case "cascade":
			x.Cascade = d.Arg.GetBoolean().GetBoolval()
		}
	}
	return x, nil
}

// checkPathComponent rejects extension and version names that are unsafe in file names.
func checkPathComponent(what, name string) error {
	invalid := func(why string) error {
		e := pgerr.Newf(pgerr.InvalidParameterValue, "invalid %s name: \"%s\"", what, name)
		subject := strings.TrimPrefix(what, "extension ")
		return e.WithDetail("%s", strings.ToUpper(subject[:1])+subject[1:]+" names must not "+why+".")
	}
	switch {
	case name == "":
		return invalid("be empty")
	case strings.Contains(name, "--"):
		return invalid("contain \"--\"")
	case name[0] == '-' || name[len(name)-1] == '-':
		return invalid("begin or end with \"-\"")
	case strings.ContainsRune(name, '/'):
		return invalid("contain directory separator characters")
	}
	return nil
}

// alterExtension binds ALTER EXTENSION … UPDATE.
func (b *Binder) alterExtension(n *pg.AlterExtensionStmt) (logical.Utility, error) {
	u := &logical.UpdateExtension{Name: n.Extname}
	if err := b.checkInstalled(n.Extname); err != nil {
		return nil, err
	}
	for i, o := range n.Options {
		if i > 0 {
			return nil, b.Errorf(o.GetDefElem().Location, pgerr.SyntaxError, "conflicting or redundant options")
		}
		u.Version = optionText(o.GetDefElem().Arg)
		if err := checkPathComponent("extension version", u.Version); err != nil {
			return nil, err
		}
	}
	return u, nil
}

// alterMembers binds ALTER EXTENSION … ADD and DROP.
func (b *Binder) alterMembers(n *pg.AlterExtensionContentsStmt) (logical.Utility, error) {
	if err := b.checkInstalled(n.Extname); err != nil {
		return nil, err
	}
	id, err := b.object(n.Objtype, n.Object)
	if err != nil {
		return nil, err
	}
	if t := b.Catalog.Type(id.OID); id.Class == desc.ClassType && t != nil && t.Rel != 0 {
		id = desc.ID{Class: desc.ClassRelation, OID: t.Rel}
	}
	return &logical.ChangeMembers{Extension: n.Extname, Member: id, Drop: n.Action < 0}, nil
}

// dependOnExtension binds ALTER … [NO] DEPENDS ON EXTENSION.
func (b *Binder) dependOnExtension(n *pg.AlterObjectDependsStmt) (logical.Utility, error) {
	u := &logical.FollowExtension{What: cmp.Or(alterWords[n.ObjectType], relationKeywords[n.ObjectType].word, "TRIGGER"), Extension: n.Extname.Sval, No: n.Remove}
	node := n.Object
	if r := n.Relation; r != nil {
		var parts []*pg.Node
		for _, part := range []string{r.Catalogname, r.Schemaname, r.Relname} {
			if part != "" {
				parts = append(parts, pg.MakeStrNode(part))
			}
		}
		node = pg.MakeListNode(append(parts, node.GetList().GetItems()...))
	}
	u.Called = strings.Join(bind.Names(node.GetObjectWithArgs().GetObjname()), ".")
	var err error
	u.Object, err = b.object(n.ObjectType, node)
	return u, err
}

// checkInstalled rejects an extension that the database does not have.
func (b *Binder) checkInstalled(name string) error {
	if b.Catalog.Find(desc.Lookup{Class: desc.ClassExtension, Name: name}) == nil {
		return pgerr.Newf(pgerr.UndefinedObject, "extension \"%s\" does not exist", name)
	}
	return nil
}
