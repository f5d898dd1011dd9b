package ddl

import (
	"strings"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/sql/logical"
	"datapunk/types"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// plainKinds are the kinds of object that belong to no schema and embed desc.Plain.
var plainKinds = map[pg.ObjectType]types.OID{pg.ObjectType_OBJECT_EVENT_TRIGGER: desc.ClassEventTrigger,
	pg.ObjectType_OBJECT_PUBLICATION: desc.ClassPublication, pg.ObjectType_OBJECT_SUBSCRIPTION: desc.ClassSubscription,
	pg.ObjectType_OBJECT_FDW: desc.ClassForeignWrapper, pg.ObjectType_OBJECT_FOREIGN_SERVER: desc.ClassForeignServer}

var plainWords = map[types.OID]string{desc.ClassEventTrigger: "event trigger", desc.ClassPublication: "publication", desc.ClassSubscription: "subscription",
	desc.ClassForeignWrapper: "foreign-data wrapper", desc.ClassForeignServer: "server"}

// plainNamed resolves an object of a kind in plainKinds.
func (b *Binder) plainNamed(class types.OID, name string) (desc.ID, error) {
	o := b.Catalog.Find(desc.Lookup{Class: class, Name: name})
	if o == nil {
		return desc.ID{}, pgerr.Newf(pgerr.UndefinedObject, "%s \"%s\" does not exist", plainWords[class], name)
	}
	return o.ID(), nil
}

// dropPlain binds DROP of such objects.
func (b *Binder) dropPlain(d *logical.Drop, n *pg.DropStmt) (logical.Utility, error) {
	class := plainKinds[n.RemoveType]
	d.What = objectWord(n.RemoveType)
	for _, o := range n.Objects {
		id, err := b.plainNamed(class, o.GetString_().GetSval())
		switch {
		case err == nil:
			d.Objects = append(d.Objects, id)
		case n.MissingOk:
			d.Missing = append(d.Missing, strings.TrimSuffix(pgerr.Of(err).Message, " does not exist"))
		default:
			return nil, err
		}
	}
	return d, nil
}
