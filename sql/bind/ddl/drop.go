package ddl

import (
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	"datapunk/sql/logical"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// drop binds DROP.
func (b *Binder) drop(n *pg.DropStmt) (logical.Utility, error) {
	u, err := b.dropObjects(n)
	if d, ok := u.(*logical.Drop); ok && len(d.Objects) == len(n.Objects) && !slices.Contains(ownNames, n.RemoveType) {
		for _, o := range n.Objects {
			d.Called = append(d.Called, writtenName(o))
		}
	}
	return u, err
}

// ownNames has the kinds of object that errors call by their own keyword, whichever one the statement uses.
var ownNames = []pg.ObjectType{pg.ObjectType_OBJECT_TABLE, pg.ObjectType_OBJECT_INDEX, pg.ObjectType_OBJECT_VIEW, pg.ObjectType_OBJECT_MATVIEW,
	pg.ObjectType_OBJECT_SEQUENCE, pg.ObjectType_OBJECT_TYPE, pg.ObjectType_OBJECT_DOMAIN, pg.ObjectType_OBJECT_TRIGGER}

func (b *Binder) dropObjects(n *pg.DropStmt) (logical.Utility, error) {
	d := &logical.Drop{Cascade: n.Behavior == pg.DropBehavior_DROP_CASCADE}
	k, relation := relationKeywords[n.RemoveType]
	d.What = k.word
	want := k.kind
	switch {
	case relation:
	case n.RemoveType == pg.ObjectType_OBJECT_SCHEMA:
		d.What = "SCHEMA"
		for _, o := range n.Objects {
			name := o.GetString_().GetSval()
			oid := b.FindSchema(name)
			if oid == catalog.BuiltinSchema && n.MissingOk {
				d.Missing = append(d.Missing, userDefined("schema", name))
				continue
			}
			if oid == 0 {
				if !n.MissingOk {
					return nil, pgerr.Newf(pgerr.InvalidSchemaName, "schema \"%s\" does not exist", name)
				}
				d.Missing = append(d.Missing, "schema \""+name+"\"")
				continue
			}
			d.Objects = append(d.Objects, desc.ID{Class: desc.ClassSchema, OID: oid})
		}
		return d, nil
	case n.RemoveType == pg.ObjectType_OBJECT_TYPE, n.RemoveType == pg.ObjectType_OBJECT_DOMAIN:
		return b.dropTypes(d, n)
	case n.RemoveType == pg.ObjectType_OBJECT_TRIGGER:
		return b.dropTrigger(d, n)
	case n.RemoveType == pg.ObjectType_OBJECT_OPERATOR:
		return b.dropOperators(d, n)
	case n.RemoveType == pg.ObjectType_OBJECT_STATISTIC_EXT:
		return b.dropStatistics(d, n)
	case n.RemoveType == pg.ObjectType_OBJECT_COLLATION:
		return b.dropCollations(d, n)
	case n.RemoveType == pg.ObjectType_OBJECT_TSCONFIGURATION, n.RemoveType == pg.ObjectType_OBJECT_TSDICTIONARY, n.RemoveType == pg.ObjectType_OBJECT_TSTEMPLATE,
		n.RemoveType == pg.ObjectType_OBJECT_TSPARSER, n.RemoveType == pg.ObjectType_OBJECT_CONVERSION, n.RemoveType == pg.ObjectType_OBJECT_ACCESS_METHOD:
		return b.dropSearch(d, n)
	case builtinKinds[n.RemoveType] != 0:
		return b.dropBuiltin(d, n)
	case plainKinds[n.RemoveType] != 0:
		return b.dropPlain(d, n)
	case n.RemoveType == pg.ObjectType_OBJECT_RULE:
		return b.dropRule(n)
	case n.RemoveType == pg.ObjectType_OBJECT_POLICY:
		return b.dropPolicy(n)
	case bind.OpClassWords[n.RemoveType] != "":
		return b.dropClasses(d, n)
	case n.RemoveType == pg.ObjectType_OBJECT_CAST:
		return b.dropCasts(d, n)
	case routineWords[n.RemoveType] != "":
		return b.dropFunctions(d, n)
	case n.RemoveType == pg.ObjectType_OBJECT_EXTENSION:
		d.What = "EXTENSION"
		for _, o := range n.Objects {
			name := o.GetString_().GetSval()
			switch x := b.Catalog.Find(desc.Lookup{Class: desc.ClassExtension, Name: name}); {
			case x != nil:
				d.Objects = append(d.Objects, x.ID())
			case n.MissingOk:
				d.Missing = append(d.Missing, "extension \""+name+"\"")
			default:
				return nil, pgerr.Newf(pgerr.UndefinedObject, "extension \"%s\" does not exist", name)
			}
		}
		return d, nil
	default:
		return nil, pgerr.Unsupported("DROP of %s", objectWord(n.RemoveType))
	}
	if n.Concurrent {
		switch {
		case len(n.Objects) > 1:
			return nil, pgerr.New(pgerr.FeatureNotSupported, "DROP INDEX CONCURRENTLY does not support dropping multiple objects")
		case d.Cascade:
			return nil, pgerr.New(pgerr.FeatureNotSupported, "DROP INDEX CONCURRENTLY does not support CASCADE")
		}
	}
	word := strings.ToLower(k.word)
	for _, o := range n.Objects {
		parts := bind.Names(o.GetList().Items)
		r := &pg.RangeVar{Relname: parts[len(parts)-1], Inh: true, Location: -1}
		if len(parts) > 1 {
			r.Schemaname = parts[len(parts)-2]
		}
		rel, err := b.FindRelation(r)
		if err != nil {
			return nil, err
		}
		if rel == nil {
			if r.Schemaname != "" {
				if _, err := b.LookupSchema(r.Schemaname, -1); err != nil {
					if !n.MissingOk {
						return nil, err
					}
					d.Missing = append(d.Missing, "schema \""+r.Schemaname+"\"")
					continue
				}
			}
			if !n.MissingOk {
				code := pgerr.UndefinedTable
				if want == desc.Index || want == desc.ForeignTable {
					code = pgerr.UndefinedObject
				}
				return nil, pgerr.Newf(code, "%s \"%s\" does not exist", word, r.Relname)
			}
			what := word
			if want == desc.Table {
				what = "table"
			}
			d.Missing = append(d.Missing, what+" \""+r.Relname+"\"")
			continue
		}
		if n.MissingOk && catalog.IsBuiltin(rel.OID) {
			d.Missing = append(d.Missing, userDefined(word, rel.Name))
			continue
		}
		if rel.Kind != want && (want != desc.Table || rel.Maintenance() == desc.Manual) { // in pg_ivm an incremental view is a table
			e := pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not %s %s", rel.Name, article(word), word)
			for _, other := range relationKeywords {
				if other.kind == rel.Kind {
					e.WithHint("Use DROP %s to remove %s %s.", other.word, article(strings.ToLower(other.word)), strings.ToLower(other.word))
				}
			}
			return nil, e
		}
		if rel.OID < desc.FirstUser {
			return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied: \"%s\" is a system catalog", rel.Name)
		}
		if n.Concurrent && rel.Index != nil && rel.Persistence != desc.Temp && b.Catalog.Relation(rel.Index.Table).Partition != nil {
			return nil, pgerr.Newf(pgerr.FeatureNotSupported, "cannot drop partitioned index \"%s\" concurrently", rel.Name)
		}
		d.Objects = append(d.Objects, rel.ID())
		d.Concurrently = n.Concurrent && rel.Persistence != desc.Temp
	}
	return d, nil
}

func article(word string) string {
	if word == "index" {
		return "an"
	}
	return "a"
}

// userDefined describes the object that IF EXISTS reports as missing when it finds the built-in schema or one of its objects.
// Those are skipped, since a dump with --clean --if-exists drops the objects of a user's schema datapunk before it creates that
// schema.
func userDefined(kind, name string) string { return "user-defined " + kind + " \"" + name + "\"" }
