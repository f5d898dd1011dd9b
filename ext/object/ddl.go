package object

import (
	"maps"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/sql/mention"
)

// FollowNames is the setting that lets references by name follow renames and restrict drops.
const FollowNames = "datapunk.follow_names"

// change is a DDL statement whose effects on objects are being applied.
type change struct {
	*ext.DDLCommand
	s ext.Session
	// start is the catalog without the transaction's changes.
	start catalog.Snapshot
	// restoring is set in a script of pg_dump, which drops objects without CASCADE and before it drops extensions.
	restoring, byName bool
	blocked           desc.ID
	blockers          []string
	words             wordFilter
	// announced is the last object of which a notice has said that it follows.
	announced *Object
}

// newChange returns nil if a statement cannot affect objects.
func newChange(s ext.Session, c *ext.DDLCommand) (*change, error) {
	start, err := s.Host().Catalog(s.Database().Name)
	ch := &change{DDLCommand: c, s: s, start: start}
	if err != nil || !slices.ContainsFunc(c.Changed, ch.matters) {
		return nil, err
	}
	ch.restoring = s.Setting("check_function_bodies") == "off" && s.Setting("row_security") == "off"
	ch.byName, ch.words = s.Setting(FollowNames) == "on" && !ch.restoring, ch.changedWords()
	return ch, nil
}

// Renames is for a DDL hook that keeps names of relations outside a kind's tables. It returns nil if all names stay, or else a function
// that gives the name to use after the statement.
func Renames(s ext.Session, c *ext.DDLCommand) (func(name string) string, error) {
	if c.Scripted || strings.HasPrefix(c.Tag, "DROP") {
		return nil, nil
	}
	ch, err := newChange(s, c)
	if ch == nil || !ch.byName {
		return nil, err
	}
	return func(name string) string {
		if r := relationNamed(c.Before, name); r != nil {
			if to := ch.newName(r.ID()); to.Name != "" && to != mention.NameOf(c.Before, r.ID()) {
				return to.String()
			}
		}
		return name
	}, nil
}

// AfterDDL keeps O1.
func AfterDDL(s ext.Session, c *ext.DDLCommand) error {
	if err := followShared(s, c); err != nil || c.Scripted || Kinds(c.Before) == nil {
		return err
	} else if err := keepTables(c); err != nil {
		return err
	} else if err := keepRestoring(s, c); err != nil {
		return err
	}
	ch, err := newChange(s, c)
	if ch == nil {
		return err
	}
	all, err := Source{Session: s, Catalog: c.After}.List()
	for i := 0; i < len(all) && err == nil; i++ {
		err = ch.apply(all[i])
	}
	if err != nil || ch.blockers == nil {
		return err
	}
	e := pgerr.Newf(pgerr.DependentObjectsStillExist, "cannot drop %s because other objects depend on it", describe(c.Before, ch.blocked)).
		WithDetail("%s", strings.Join(ch.blockers, "\n"))
	if ch.blocked.Class == desc.ClassTablespace { // it has no CASCADE
		return e
	}
	return e.WithHint("Use DROP ... CASCADE to drop the dependent objects too.")
}

// keepTables refuses to rename the tables in which objects are stored.
func keepTables(c *ext.DDLCommand) error {
	for _, k := range Kinds(c.Before) {
		for _, t := range k.tables {
			if c.After.Relation(t.relation.OID) != nil && mention.NameOf(c.After, t.relation.ID()) != mention.NameOf(c.Before, t.relation.ID()) {
				return pgerr.Newf(pgerr.DependentObjectsStillExist, "cannot rename %s because extension %s depends on its name", t.Name, k.Extension)
			}
		}
	}
	return nil
}

// matters reports whether the change of a descriptor can affect an object.
func (ch *change) matters(id desc.ID) bool {
	before, after := ch.Before.Relation(id.OID), ch.After.Relation(id.OID)
	switch {
	case id.Class != desc.ClassRelation:
		return nouns[id.Class] != "" && ch.Before.Get(id.Class, id.OID) != nil && mention.NameOf(ch.Before, id) != mention.NameOf(ch.After, id)
	case before == nil:
		return after != nil && ch.start.Find(after.Lookup()) != nil
	case before.Persistence == desc.Temp:
		return false
	}
	return after == nil || before.Lookup() != after.Lookup() || before.Owner != after.Owner || changedColumns(before, after) != nil
}

// changedColumns returns the old names of the columns that were renamed, retyped or dropped.
func changedColumns(before, after *desc.Relation) (names []string) {
	for i, c := range before.Columns {
		if !c.Dropped && (i >= len(after.Columns) || after.Columns[i].Dropped || after.Columns[i].Name != c.Name || after.Columns[i].Type != c.Type) {
			names = append(names, c.Name)
		}
	}
	return names
}

// tracks reports whether the statement affects a reference. Jobs replace their working tables by name.
func (ch *change) tracks(ref ext.Reference, r ext.Record) bool {
	return ref.Form == ext.RelationOID || ref.Form == ext.Computed ||
		ch.byName && (ref.Form != ext.SQLText || !ch.Background && ch.words.passes(Field(r, ref.Column)))
}

func (ch *change) apply(o *Object) error {
	switch lost, rule := ch.loss(o); {
	case rule == ext.Restrict && !ch.Cascade && !ch.restoring:
		ch.blocked, ch.blockers = lost, append(ch.blockers, ch.title(o)+" depends on "+describe(ch.Before, lost))
		return nil
	case rule == ext.Restrict, rule == ext.Automatic:
		notify(ch.s, "NOTICE", "drop cascades to %s", ch.title(o))
		return o.Drop(ch.s)
	case rule == ext.Warn:
		notify(ch.s, "WARNING", "%s still refers to %s", ch.title(o), describe(ch.Before, lost))
	}
	root, changed := maps.Clone(o.Row), false
	for i, r := range o.rows() {
		edited := root
		if i > 0 {
			edited = maps.Clone(r.values)
		}
		for _, ref := range r.References {
			if err := ch.follow(o, ref, edited); err != nil {
				return err
			}
		}
		if changed = changed || !maps.Equal(edited, r.values); i > 0 {
			if err := r.saveRenamed(ch.s, edited); err != nil {
				return err
			}
		}
	}
	if !changed {
		return nil
	}
	return o.save(ch.s, root)
}

func (r row) saveRenamed(s ext.Session, to ext.Record) error {
	renamed := r.Rules.Renamed
	if err := r.update(s, to); err != nil || renamed == nil || maps.Equal(r.values, to) {
		return err
	}
	return renamed(s, r.values, to)
}

func (ch *change) title(o *Object) string { return o.Kind.Name + " " + o.nameIn(ch.Before) }

// loss returns something that the object has lost, and the rule that prevails.
func (ch *change) loss(o *Object) (lost desc.ID, rule ext.DropRule) {
	rule = ext.Keep
	for _, r := range o.rows() {
		for _, ref := range r.References {
			if !ch.tracks(ref, r.values) {
				continue
			}
			for _, m := range o.resolve(ch.Before, ref, r.values) {
				switch {
				case mention.NameOf(ch.After, m.ID).Name != "":
				case m.ID.Sub != 0 && ch.After.Relation(m.ID.OID) == nil: // its relation counts
				case ref.OnDrop == ext.Automatic:
					return m.ID, ext.Automatic
				case ref.OnDrop < rule:
					lost, rule = m.ID, ref.OnDrop
				}
			}
		}
	}
	return lost, rule
}

// follow applies the statement to one reference in a row.
func (ch *change) follow(o *Object, ref ext.Reference, r ext.Record) error {
	if !ch.tracks(ref, r) {
		return nil
	}
	found, names := o.resolve(ch.Before, ref, r), map[desc.ID]mention.Name{}
	var what string
	for _, m := range found {
		if err := ch.followRelation(o, ref, r, m.ID); err != nil {
			return err
		}
		if name := ch.newName(m.ID); name.Name != "" && name != mention.NameOf(ch.Before, m.ID) {
			names[m.ID], what = name, describe(ch.Before, m.ID)
		}
	}
	switch {
	case what == "" && ch.captures(o, ref, r, found):
		return ch.refuseRename(o, "a column")
	case what == "", ref.Form == ext.RelationOID, ref.Form == ext.Computed && (ref.OnDrop == ext.Keep || !ch.byName):
	case ref.OnDrop == ext.Warn:
		notify(ch.s, "WARNING", "%s still refers to %s", ch.title(o), what)
	case !rename(ch.Before, ref, r, found, names), ch.captures(o, ref, r, found):
		return ch.refuseRename(o, what)
	case ref.Form == ext.SQLText && ch.announced != o:
		ch.announced = o
		notify(ch.s, "NOTICE", "%s follows the new name of %s", ch.title(o), what)
	}
	return nil
}

func (ch *change) refuseRename(o *Object, what string) error {
	return pgerr.Newf(pgerr.DependentObjectsStillExist, "cannot rename %s because %s depends on its name", what, ch.title(o)).
		WithHint("Change or drop the %s first, or set %s to off.", o.Kind.Name, FollowNames)
}

// captures reports whether a renamed column has taken over a name in SQL that meant another column.
func (ch *change) captures(o *Object, ref ext.Reference, r ext.Record, before []mention.Mention) bool {
	if ref.Form != ext.SQLText || ref.OnDrop != ext.Restrict {
		return false
	}
	after := o.resolve(ch.After, ref, r)
	return len(after) == len(before) && !slices.EqualFunc(before, after, func(a, b mention.Mention) bool {
		return a.ID == b.ID || b.ID.Sub == 0 || mention.NameOf(ch.Before, b.ID) == mention.NameOf(ch.After, b.ID) || ch.Before.Relation(b.ID.OID) == nil
	})
}

// newName returns the name that references to an object have to use. A transaction that renames a relation and gives its name to
// another has replaced it, so references return to that name.
func (ch *change) newName(id desc.ID) mention.Name {
	if old := ch.start.Relation(id.OID); old != nil && id == old.ID() {
		if successor := ch.After.Find(old.Lookup()); successor != nil && ch.Before.Find(old.Lookup()) == nil {
			id = successor.ID()
		}
	}
	return mention.NameOf(ch.After, id)
}

// followsOwner reports whether an object changes its owner with a relation. One that writes to other systems does not, since its
// previous owner has chosen where.
func (k *Kind) followsOwner(ref ext.Reference) bool {
	return ref.OnDrop == ext.Automatic && k.Root.Owner != "" && k.Installation == ""
}

// followRelation applies a change of a relation's owner or columns.
func (ch *change) followRelation(o *Object, ref ext.Reference, r ext.Record, id desc.ID) error {
	before, after := ch.Before.Relation(id.OID), ch.After.Relation(id.OID)
	if before == nil || after == nil || id != before.ID() {
		return nil
	}
	if root := o.Kind.root(); ref.Owned && o.Kind.followsOwner(ref) && before.Owner != after.Owner && !privilege.Inherits(ch.After, o.Owner, after.Owner) {
		r[root.Owner] = root.ownerValue(ch.After.Role(after.Owner))
		if o.Kind.pause(r) {
			notify(ch.s, "WARNING", "%s runs code of its previous owner, and is no longer scheduled", ch.title(o))
		}
	}
	changed := changedColumns(before, after)
	if !ch.byName || changed == nil {
		return nil
	}
	for _, name := range changed {
		if slices.Contains(ref.FixedColumns, name) {
			return pgerr.Newf(pgerr.DependentObjectsStillExist, "cannot change column %s of %s because %s requires it", name, describe(ch.Before, id), ch.title(o))
		}
	}
	if ref.Altered != nil {
		return ref.Altered(r, ch.After, before, after)
	}
	return nil
}
