package ddl

import (
	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	"datapunk/sql/logical"

	pg "github.com/pganalyze/pg_query_go/v6"
)

func (b *Binder) rename(n *pg.RenameStmt) (logical.Utility, error) {
	r := &logical.Rename{New: n.Newname, Only: n.Relation != nil && !n.Relation.Inh}
	if word := alterWords[n.RenameType]; word != "" {
		node := n.Object
		if node == nil { // an object without a schema
			node = pg.MakeStrNode(n.Subname)
		}
		var err error
		r.What = word
		r.Object, err = b.alteredObject(n.RenameType, node)
		return r, err
	}
	switch n.RenameType {
	case pg.ObjectType_OBJECT_RULE:
		return b.renameRule(n)
	case pg.ObjectType_OBJECT_POLICY:
		return b.renamePolicy(n)
	case pg.ObjectType_OBJECT_DOMCONSTRAINT:
		d, err := b.domain(bind.Names(n.Object.GetList().GetItems()))
		if err == nil {
			_, err = b.domainConstraint(d, n.Subname)
		}
		if err != nil {
			return nil, err
		}
		return &logical.AlterDomain{Domain: d.OID, Action: logical.RenameDomainCheck, Name: n.Subname, New: n.Newname}, nil
	}
	kind := n.RenameType
	if kind == pg.ObjectType_OBJECT_TRIGGER {
		rel, _, err := b.alterTarget(n.Relation, false)
		if err != nil {
			return nil, err
		}
		t, err := b.triggerOf(rel, n.Subname)
		if err != nil {
			return nil, err
		}
		r.What, r.Object = "TRIGGER", t.ID()
		return r, nil
	}
	switch n.RenameType {
	case pg.ObjectType_OBJECT_COLUMN:
		r.Part, r.Old, kind = logical.ColumnPart, n.Subname, n.RelationType
	case pg.ObjectType_OBJECT_ATTRIBUTE:
		rel, _, err := b.alterTarget(n.Relation, false)
		if err != nil {
			return nil, err
		}
		r.What, r.Object, r.Part, r.Old = "TYPE", rel.ID(), logical.ColumnPart, n.Subname
		r.Typed, err = b.typedTables(rel, n.Behavior == pg.DropBehavior_DROP_CASCADE)
		return r, err
	case pg.ObjectType_OBJECT_TABCONSTRAINT:
		r.Part, r.Old, kind = logical.ConstraintPart, n.Subname, pg.ObjectType_OBJECT_TABLE
	}
	k, ok := relationKeywords[kind]
	if !ok || n.Relation == nil {
		return nil, pgerr.Unsupported("ALTER … RENAME of %s", objectWord(n.RenameType))
	}
	r.What = k.word
	rel, missing, err := b.alterTarget(n.Relation, n.MissingOk)
	if err != nil || missing != "" {
		r.Missing = missing
		return r, err
	}
	if kind == pg.ObjectType_OBJECT_INDEX && rel.Kind != desc.CompositeRel { // as in PostgreSQL, ALTER INDEX renames any relation
		kind = pg.ObjectType_OBJECT_TABLE
	}
	if r.Part != logical.ColumnPart { // RENAME COLUMN accepts any keyword for the relation
		if err := expectKind(rel, kind); err != nil {
			return nil, err
		}
	} else if rel.OfType != 0 {
		return nil, pgerr.New(pgerr.WrongObjectType, "cannot rename column of typed table")
	}
	r.Object = rel.ID()
	return r, nil
}

func (b *Binder) alterSchema(n *pg.AlterObjectSchemaStmt) (logical.Utility, error) {
	if word := alterWords[n.ObjectType]; word != "" {
		id, err := b.alteredObject(n.ObjectType, n.Object)
		if err != nil {
			return nil, err
		}
		s := &logical.SetSchema{What: word, Object: id}
		s.Schema, err = b.LookupSchema(n.Newschema, -1)
		return s, err
	}
	if n.ObjectType == pg.ObjectType_OBJECT_EXTENSION {
		id, err := b.object(n.ObjectType, n.Object)
		if err != nil {
			return nil, err
		}
		s := &logical.SetSchema{What: "EXTENSION", Object: id}
		s.Schema, err = b.LookupSchema(n.Newschema, -1)
		return s, err
	}
	k, ok := relationKeywords[n.ObjectType]
	if !ok || n.Relation == nil {
		return nil, pgerr.Unsupported("ALTER … SET SCHEMA of %s", objectWord(n.ObjectType))
	}
	s := &logical.SetSchema{What: k.word}
	rel, missing, err := b.alterTarget(n.Relation, n.MissingOk)
	if err != nil || missing != "" {
		s.Missing = missing
		return s, err
	}
	if err := expectKind(rel, n.ObjectType); err != nil {
		return nil, err
	}
	s.Object = rel.ID()
	s.Schema, err = b.LookupSchema(n.Newschema, -1)
	return s, err
}

func (b *Binder) alterOwner(n *pg.AlterOwnerStmt) (logical.Utility, error) {
	c := &logical.ChangeOwner{}
	var err error
	if c.Owner, err = b.role(n.Newowner); err != nil {
		return nil, err
	}
	if n.ObjectType == pg.ObjectType_OBJECT_LANGUAGE {
		c.What = "LANGUAGE"
		if c.Object, err = b.object(n.ObjectType, n.Object); err == nil && c.Owner != desc.Superuser {
			err = pgerr.Unsupported("a language that is not the first superuser's")
		}
		return c, err
	}
	if c.What = alterWords[n.ObjectType]; c.What != "" {
		c.Object, err = b.alteredObject(n.ObjectType, n.Object)
		return c, err
	}
	return nil, pgerr.Unsupported("ALTER … OWNER of %s", objectWord(n.ObjectType))
}

// alterWords has the keywords of the objects other than relations whose name, schema or owner ALTER can change.
var alterWords = map[pg.ObjectType]string{
	pg.ObjectType_OBJECT_SCHEMA: "SCHEMA", pg.ObjectType_OBJECT_ROLE: "ROLE", pg.ObjectType_OBJECT_DATABASE: "DATABASE",
	pg.ObjectType_OBJECT_LARGEOBJECT: "LARGE OBJECT", pg.ObjectType_OBJECT_STATISTIC_EXT: "STATISTICS",
	pg.ObjectType_OBJECT_OPERATOR: "OPERATOR", pg.ObjectType_OBJECT_OPCLASS: "OPERATOR CLASS", pg.ObjectType_OBJECT_OPFAMILY: "OPERATOR FAMILY",
	pg.ObjectType_OBJECT_FUNCTION: "FUNCTION", pg.ObjectType_OBJECT_PROCEDURE: "PROCEDURE", pg.ObjectType_OBJECT_ROUTINE: "ROUTINE",
	pg.ObjectType_OBJECT_EVENT_TRIGGER: "EVENT TRIGGER", pg.ObjectType_OBJECT_PUBLICATION: "PUBLICATION", pg.ObjectType_OBJECT_SUBSCRIPTION: "SUBSCRIPTION", pg.ObjectType_OBJECT_COLLATION: "COLLATION",
	pg.ObjectType_OBJECT_TSCONFIGURATION: configurationWords, pg.ObjectType_OBJECT_TSDICTIONARY: dictionaryWords, pg.ObjectType_OBJECT_TSTEMPLATE: templateWords,
	pg.ObjectType_OBJECT_TSPARSER: parserWords, pg.ObjectType_OBJECT_CONVERSION: "CONVERSION",
	pg.ObjectType_OBJECT_TABLESPACE: "TABLESPACE", pg.ObjectType_OBJECT_FDW: "FOREIGN DATA WRAPPER", pg.ObjectType_OBJECT_FOREIGN_SERVER: "SERVER",
	pg.ObjectType_OBJECT_AGGREGATE: "AGGREGATE", pg.ObjectType_OBJECT_TYPE: "TYPE", pg.ObjectType_OBJECT_DOMAIN: "DOMAIN",
}

// alteredObject resolves an object of a kind in alterWords.
func (b *Binder) alteredObject(kind pg.ObjectType, n *pg.Node) (desc.ID, error) {
	if kind == pg.ObjectType_OBJECT_TYPE || kind == pg.ObjectType_OBJECT_DOMAIN {
		return b.typeObject(bind.Names(n.GetList().GetItems()), kind == pg.ObjectType_OBJECT_DOMAIN)
	}
	return b.object(kind, n)
}
