package system

import (
	"cmp"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/internal/compat"
)

// publications is pg_publication.
func publications() Table {
	return Table{Name: "pg_publication", Fill: func(r *Rows, s *Source) {
		for o := range s.All(desc.ClassPublication) {
			p := o.(*desc.Publication)
			has := func(kind desc.Privilege) bool { return p.Without&kind == 0 }
			r.Add(p.OID, p.Name, p.Owner, p.AllTables, has(desc.Insert), has(desc.Update), has(desc.Delete), has(desc.Truncate), p.ViaRoot,
				map[bool]byte{false: 'n', true: 's'}[p.Generated])
		}
	}}
}

// publicationTables is pg_publication_rel.
func publicationTables() Table {
	return Table{Name: "pg_publication_rel", Fill: func(r *Rows, s *Source) {
		for o := range s.All(desc.ClassPublicationTable) {
			p := o.(*desc.PublicationTable)
			r.Add(p.OID, p.Publication, p.Relation, orNull(p.Where), p.Columns)
		}
	}}
}

// publicationSchemas is pg_publication_namespace.
func publicationSchemas() Table {
	return Table{Name: "pg_publication_namespace", Fill: func(r *Rows, s *Source) {
		for o := range s.All(desc.ClassPublicationSchema) {
			p := o.(*desc.PublicationSchema)
			r.Add(p.OID, p.Publication, p.Schema)
		}
	}}
}

// Published is a table as a publication has it.
type Published struct {
	Relation *desc.Relation
	By       *desc.PublicationTable // nil if all of its schema, or everything is published
}

// Publishable reports whether a relation can be part of a publication.
func Publishable(r *desc.Relation) bool {
	return r.Kind == desc.Table && r.OID >= desc.FirstUser && r.Persistence == desc.Permanent
}

// PublishedTables are the tables of a publication: of partitioned ones the partitions, or if it publishes them by their root,
// the root.
func PublishedTables(s catalog.Snapshot, p *desc.Publication) []Published {
	var list []Published
	for o := range s.All(desc.ClassRelation) {
		r := o.(*desc.Relation)
		if !Publishable(r) || !p.ViaRoot && r.Partition != nil {
			continue
		}
		by, in := Publishes(s, p, r)
		for above := r; above.Bound != nil; {
			above = s.Relation(above.Parents[0])
			of, also := Publishes(s, p, above)
			if also && p.ViaRoot { // it is published as that ancestor
				in = false
				break
			}
			if also && !in {
				by, in = of, true
			}
		}
		if in {
			list = append(list, Published{r, by})
		}
	}
	return list
}

// Publishes reports whether a publication names a table, or all of its schema.
func Publishes(s catalog.Snapshot, p *desc.Publication, r *desc.Relation) (by *desc.PublicationTable, in bool) {
	if p.AllTables && !isObservation(s, r) || s.Find(desc.PublishedIn(desc.ClassPublicationSchema, p.OID, r.Schema)) != nil {
		return nil, true
	}
	by, in = s.Find(desc.PublishedIn(desc.ClassPublicationTable, p.OID, r.OID)).(*desc.PublicationTable)
	return by, in
}

// isObservation reports whether a table holds what the server has observed of this database. Such tables appear unasked, so a
// subscriber lacks them, and their rows have local OIDs. FOR ALL TABLES leaves them out, like the system catalogs.
func isObservation(s catalog.Snapshot, r *desc.Relation) bool {
	schema := s.Schema(r.Schema)
	return schema != nil && (schema.Name == "datapunk_lineage" || schema.Name == "datapunk_auto_index") && privilege.Internal(s, r.OID)
}

// PublishedAs returns the table under whose name a publication sends a table's changes, and how many levels above the table
// that is. It returns nil if they are not published.
func PublishedAs(c catalog.Snapshot, p *desc.Publication, table *desc.Relation) (as *desc.Relation, height int) {
	if !Publishable(table) || table.Restoring || table.Partition != nil && !p.ViaRoot {
		return nil, 0
	}
	for r, level := table, 0; ; r, level = c.Relation(r.Parents[0]), level+1 {
		if _, in := Publishes(c, p, r); in && !p.ViaRoot {
			return table, 0
		} else if in {
			as, height = r, level
		}
		if r.Bound == nil {
			return as, height
		}
	}
}

// Identity returns the columns of a table's replica identity. all is set for REPLICA IDENTITY FULL.
func Identity(s catalog.Snapshot, r *desc.Relation) (columns []int16, all bool) {
	if r.Replica == 'f' {
		return nil, true
	}
	if x := IdentityIndex(s, r); x != nil {
		for _, k := range x.Index.Keys {
			columns = append(columns, k.Column)
		}
	}
	return columns, false
}

// IdentityIndex is the index that has a table's replica identity, or nil.
func IdentityIndex(s catalog.Snapshot, r *desc.Relation) *desc.Relation {
	for _, oid := range r.Indexes {
		index := s.Relation(oid)
		x, temporal := index.Index, r.TemporalKey(oid)
		primary := x.Primary && x.Immediate || temporal != nil && temporal.Primary && !temporal.Deferrable
		if r.Replica == 'i' && x.Replica || (r.Replica == 0 || r.Replica == 'd') && primary {
			return index
		}
	}
	return nil
}

// Unfollowable returns the reason why a publication prevents a kind of change to a table, or "".
func Unfollowable(s catalog.Snapshot, r *desc.Relation, change desc.Privilege) (reason string, anonymous bool) {
	if !Publishable(r) {
		return "", false
	}
	columns, all := Identity(s, r)
	for o := range s.All(desc.ClassPublication) {
		p := o.(*desc.Publication)
		if p.Without&change != 0 {
			continue
		}
		as, _ := PublishedAs(s, p, r)
		if as == nil {
			continue
		}
		// The numbers of columns are those of the table that the publication names.
		var identity []int16
		unpublished := false
		for i, c := range as.Columns {
			if slices.ContainsFunc(columns, func(n int16) bool { return r.Columns[n-1].Name == c.Name }) {
				identity = append(identity, int16(i+1))
			} else if !all {
				continue
			}
			unpublished = unpublished || !c.Dropped && !p.Includes(&c)
		}
		switch by, _ := Publishes(s, p, as); {
		case by != nil && !all && slices.ContainsFunc(by.Filter, func(n int16) bool { return !slices.Contains(identity, n) }):
			return "Column used in the publication WHERE expression is not part of the replica identity.", false
		case by != nil && by.Columns != nil && (all || slices.ContainsFunc(identity, func(n int16) bool { return !slices.Contains(by.Columns, n) })):
			return "Column list used by the publication does not cover the replica identity.", false
		case unpublished && (by == nil || by.Columns == nil) && compat.PublishedGenerated.In(s.Level()):
			return "Replica identity must not contain unpublished generated columns.", false
		}
		anonymous = anonymous || !all && columns == nil
	}
	return "", anonymous
}

// PublicationNamed finds a publication, or nil.
func PublicationNamed(s catalog.Snapshot, name string) *desc.Publication {
	p, _ := s.Find(desc.Lookup{Class: desc.ClassPublication, Name: name}).(*desc.Publication)
	return p
}

// subscriptions is pg_subscription.
func subscriptions() Table {
	return Table{Name: "pg_subscription", Fill: func(r *Rows, s *Source) {
		for o := range s.All(desc.ClassSubscription) {
			x := o.(*desc.Subscription)
			twoPhase, slot := byte('d'), any(nil)
			if x.TwoPhase {
				twoPhase = 'p'
			}
			stream, origin := byte('f'), "any"
			if x.Parallel {
				stream = 'p'
			} else if x.Stream {
				stream = 't'
			}
			if x.NoOrigin {
				origin = "none"
			}
			if x.Slot != nil {
				slot = *x.Slot
			}
			r.Add(x.OID, s.Database(), x.Skip, x.Name, x.Owner, x.Enabled, x.Binary, x.Stream, twoPhase, x.DisableOnError, x.Connection, slot, cmp.Or(x.Commit, "off"), x.Publications,
				stream, x.PasswordRequired, !x.AsTableOwner, x.Failover, origin)
		}
	}}
}

// SubscribedTables adds the rows of pg_subscription_rel. begun reports whether a table's copy has started, which the catalog
// does not record.
func SubscribedTables(r *Rows, s catalog.Snapshot, begun func(*desc.SubscribedTable) bool) {
	for o := range s.All(desc.ClassSubscribedTable) {
		t := o.(*desc.SubscribedTable)
		if s.Relation(t.Relation) == nil || s.Get(desc.ClassSubscription, t.Subscription) == nil {
			continue
		}
		state, from := byte('i'), any(nil)
		if t.Ready {
			state = 'r'
		} else if begun(t) {
			state = 'd'
		}
		if t.From != 0 {
			from = int64(t.From)
		}
		r.Add(t.Subscription, t.Relation, state, from)
	}
}

// origins is pg_replication_origin.
func origins() Table {
	return Table{Name: "pg_replication_origin", Fill: func(r *Rows, s *Source) {
		for o := range s.All(desc.ClassOrigin) {
			r.Add(o.ID().OID, o.(*desc.Origin).Name)
		}
	}}
}
