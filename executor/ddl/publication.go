package ddl

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/sql/logical"
	"datapunk/types"
)

func (x objectDDL) createPublication(u *logical.CreatePublication) error {
	p := u.Publication
	if err := x.createGlobalObject(&logical.CreatePlain{What: "PUBLICATION", Object: &p}); err != nil {
		return err
	}
	made := x.Writer.Snapshot().Find(p.Lookup()).ID().OID
	if err := x.publish(made, u.Tables, u.Schemas); err != nil {
		return err
	}
	if setting.WALLevel.In(x.Env.Settings) == "logical" {
		return nil
	}
	e := pgerr.New(pgerr.ObjectNotInPrerequisiteState, "wal_level is insufficient to publish logical changes").
		WithHint("Set wal_level to \"logical\" before creating subscriptions.")
	e.Severity = "WARNING"
	x.Notice(e)
	return nil
}

// publish adds tables and schemas to a publication.
func (x objectDDL) publish(publication types.OID, tables []desc.PublicationTable, schemas []types.OID) error {
	for _, t := range tables {
		if err := x.lock(t.Relation, kv.ShareUpdateExclusive); err != nil {
			return err
		}
		oid, err := x.Writer.NewOID(x.Context)
		if err != nil {
			return err
		}
		t.OID, t.Publication = oid, publication
		if err := x.Writer.Put(x.Context, &t); err != nil {
			return err
		}
	}
	for _, schema := range schemas {
		oid, err := x.Writer.NewOID(x.Context)
		if err != nil {
			return err
		}
		if err := x.Writer.Put(x.Context, &desc.PublicationSchema{OID: oid, Publication: publication, Schema: schema}); err != nil {
			return err
		}
	}
	return nil
}

func (x objectDDL) alterPublication(u *logical.AlterPublication) error {
	id := desc.ID{Class: desc.ClassPublication, OID: u.Publication}
	if err := x.Writer.Lock(x.Context, id); err != nil {
		return err
	}
	snapshot := x.Writer.Snapshot()
	p, ok := snapshot.Get(id.Class, id.OID).(*desc.Publication)
	if !ok {
		return ErrChanged
	}
	var tables []*desc.PublicationTable
	var schemas []*desc.PublicationSchema
	for o := range snapshot.All(desc.ClassPublicationTable) {
		if t := o.(*desc.PublicationTable); t.Publication == p.OID {
			tables = append(tables, t)
		}
	}
	for o := range snapshot.All(desc.ClassPublicationSchema) {
		if s := o.(*desc.PublicationSchema); s.Publication == p.OID {
			schemas = append(schemas, s)
		}
	}
	if u.Options != nil {
		c := *p
		u.Options(&c)
		if err := x.checkPublishViaRoot(&c, tables); err != nil {
			return err
		}
		return x.Writer.Put(x.Context, &c)
	}
	for _, t := range u.Tables {
		name := snapshot.Relation(t.Relation).Name
		switch there := slices.ContainsFunc(tables, func(o *desc.PublicationTable) bool { return o.Relation == t.Relation }); {
		case there && u.How == 'a':
			return pgerr.Newf(pgerr.DuplicateObject, "relation \"%s\" is already member of publication \"%s\"", name, p.Name)
		case !there && u.How == 'd':
			return pgerr.Newf(pgerr.UndefinedObject, "relation \"%s\" is not part of the publication", name)
		}
	}
	for _, schema := range u.Schemas {
		name := snapshot.Schema(schema).Name
		switch there := slices.ContainsFunc(schemas, func(o *desc.PublicationSchema) bool { return o.Schema == schema }); {
		case there && u.How == 'a':
			return pgerr.Newf(pgerr.DuplicateObject, "schema \"%s\" is already member of publication \"%s\"", name, p.Name)
		case !there && u.How == 'd':
			return pgerr.Newf(pgerr.UndefinedObject, "tables from schema \"%s\" are not part of the publication", name)
		}
	}
	if u.How == 'a' && len(u.Schemas) > 0 && slices.ContainsFunc(tables, func(t *desc.PublicationTable) bool { return t.Columns != nil }) {
		return pgerr.Newf(pgerr.InvalidParameterValue, "cannot add schema to publication \"%s\"", p.Name).
			WithDetail("Schemas cannot be added if any tables that specify a column list are already part of the publication.")
	}
	for _, t := range tables {
		if u.How == 's' || u.How == 'd' && slices.ContainsFunc(u.Tables, func(o desc.PublicationTable) bool { return o.Relation == t.Relation }) {
			if err := x.lock(t.Relation, kv.ShareUpdateExclusive); err != nil {
				return err
			}
			if err := x.Writer.Delete(x.Context, t.ID()); err != nil {
				return err
			}
		}
	}
	for _, s := range schemas {
		if u.How == 's' || u.How == 'd' && slices.Contains(u.Schemas, s.Schema) {
			if err := x.Writer.Delete(x.Context, s.ID()); err != nil {
				return err
			}
		}
	}
	if u.How == 'd' {
		return nil
	}
	return x.publish(p.OID, u.Tables, u.Schemas)
}

// checkPublishViaRoot requires publish_via_partition_root if a partitioned table has a row filter or a column list.
func (x objectDDL) checkPublishViaRoot(p *desc.Publication, tables []*desc.PublicationTable) error {
	for _, t := range tables {
		what := ""
		switch {
		case t.Where != "":
			what = "WHERE clause"
		case t.Columns != nil:
			what = "column list"
		}
		if r := x.Writer.Snapshot().Relation(t.Relation); what != "" && !p.ViaRoot && r.Partition != nil {
			return pgerr.Newf(pgerr.InvalidParameterValue, "cannot set parameter \"%s\" to false for publication \"%s\"", "publish_via_partition_root", p.Name).
				WithDetail("The publication contains a %s for partitioned table \"%s\", which is not allowed when \"%s\" is false.", what, r.Name, "publish_via_partition_root")
		}
	}
	return nil
}

// mayPublish checks that the user may transfer a publication to a new owner.
func (x objectDDL) mayPublish(p *desc.Publication, to types.OID) error {
	snapshot := x.Writer.Snapshot()
	if privilege.Superuser(snapshot, x.User) {
		return nil
	}
	if err := x.maySetRole(to); err != nil {
		return err
	}
	d, _ := snapshot.Get(desc.ClassDatabase, x.Database).(*desc.Database)
	if err := privilege.Database(d).Allows(snapshot, to, desc.Create); err != nil {
		return err
	}
	what := ""
	for o := range snapshot.All(desc.ClassPublicationSchema) {
		if o.(*desc.PublicationSchema).Publication == p.OID {
			what = "FOR TABLES IN SCHEMA"
		}
	}
	if p.AllTables {
		what = "FOR ALL TABLES"
	}
	if what == "" || privilege.Superuser(snapshot, to) {
		return nil
	}
	return pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied to change owner of publication \"%s\"", p.Name).
		WithHint("The owner of a %s publication must be a superuser.", what)
}
