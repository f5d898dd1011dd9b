package object

import (
	"crypto/sha256"
	"crypto/subtle"
	"maps"
	"regexp"
	"slices"

	"datapunk/catalog"
	"datapunk/ext"
	"datapunk/kv"
)

// version is an object in one revision, in a form that compares across revisions.
type version struct {
	*Object
	// state has an entry for each column of the root that is not null, and an order-independent digest for each group of parts.
	state map[unit]string
}

// unit is what a merge takes from one side as a whole: a column of the root, or the parts in a group of tables.
type unit struct{ column, group string }

// group names the tables that are replaced together, because they link to each other.
func (t *table) group() string {
	linked := slices.ContainsFunc(t.kind.tables, func(part *table) bool {
		return slices.ContainsFunc(part.Links, func(l ext.Link) bool { return l.Table == t.Name || part == t && l.Table != "" })
	})
	if linked {
		return t.kind.Root.Name
	}
	return t.Name
}

// classOf returns the highest class that a unit compares.
func (k *Kind) classOf(u unit) (class ext.StateClass) {
	if u.column != "" {
		return k.root().classOf(u.column)
	}
	for _, t := range k.tables[1:] {
		if t.group() == u.group {
			if class = max(class, t.Class); t.Progress != nil {
				class = max(class, ext.ProgressState)
			}
		}
	}
	return class
}

// withoutDefaults is comparable without the NOT NULL columns that have their literal default. A column that a migration has added is
// then no change since an older commit.
func (r row) withoutDefaults(related catalog.Snapshot, upTo ext.StateClass) ext.Record {
	values := r.comparable(related, upTo)
	maps.DeleteFunc(values, func(column, value string) bool {
		_, c := r.relation.Column(column)
		return c != nil && c.NotNull && c.Default != "" && literal.ReplaceAllString(c.Default, "$1") == value
	})
	return values
}

// literal matches the stored form of a constant, also under an implicit cast.
var literal = regexp.MustCompile(`^(?:"@i\d+"\()?CAST\('([^']*)' AS "@t\d+"\)\)?$`)

// versions returns the objects of a kind by their names in a related catalog. Parts count up to a class.
func (src Source) versions(kind string, related catalog.Snapshot, upTo ext.StateClass) (map[string]version, error) {
	k := kindNamed(src.Catalog, kind)
	objects, err := src.objects(k)
	if err != nil {
		return nil, err
	}
	all, states := map[string]version{}, map[string]map[unit]string{}
	for name, o := range byName(objects, related) {
		v := version{o, map[unit]string{}}
		for column, value := range o.rows()[0].withoutDefaults(related, ext.ProgressState) {
			v.state[unit{column: column}] = "=" + value
		}
		all[name], states[o.identity()] = v, v.state
	}
	return all, src.each(k, upTo, func(o *Object, r row) error {
		if state := states[o.identity()]; state != nil && r.table != k.root() {
			u, digest := unit{group: r.group()}, sha256.Sum256([]byte(r.Name+toJSON(r.withoutDefaults(related, upTo))))
			subtle.XORBytes(digest[:], digest[:], []byte(state[u]))
			state[u] = string(digest[:])
		}
		return nil
	})
}

func (v version) equals(other version) bool { return maps.Equal(v.state, other.state) }

// changes returns the units in which two versions differ.
func (v version) changes(other version) (units []unit) {
	for _, state := range []map[unit]string{v.state, other.state} {
		for u := range state {
			if v.state[u] != other.state[u] && !slices.Contains(units, u) {
				units = append(units, u)
			}
		}
	}
	return units
}

// redefines reports whether two versions differ in more than their progress.
func (v version) redefines(other version) bool {
	return slices.ContainsFunc(v.changes(other), func(u unit) bool { return v.Kind.classOf(u) == ext.DefinitionState })
}

// handsOver reports whether a merge from this base would let the old owner's edits run with the rights of a new owner.
func (v version) handsOver(given, edited version) bool {
	owner := unit{column: given.Kind.Root.Owner}
	return given.state[owner] != v.state[owner] && edited.state[owner] == v.state[owner] &&
		slices.ContainsFunc(v.changes(edited), func(u unit) bool {
			return given.Kind.classOf(u) == ext.DefinitionState && edited.state[u] != given.state[u]
		})
}

// replacedBy applies Kind.replaces to a root row that has the names of k's catalog.
func (v version) replacedBy(r ext.Record, k *Kind) bool {
	return v.Object != nil && k.replaces(v.Kind.root().withNames(v.Row, k.catalog), r)
}

// changedKinds returns the versioned kinds whose stored rows may differ between two revisions of a database.
func changedKinds(a, b Source, upTo ext.StateClass) (list []*Kind, err error) {
	for _, k := range append(Kinds(a.Catalog), Kinds(b.Catalog)...) {
		if !k.definable() || slices.ContainsFunc(list, func(listed *Kind) bool { return listed.Name == k.Name }) {
			continue
		}
		for _, t := range k.tables {
			if t.Class > upTo {
				continue
			} else if differs, err := rowsDiffer(a, b, t); err != nil {
				return nil, err
			} else if differs {
				list = append(list, k)
				break
			}
		}
	}
	return list, nil
}

func rowsDiffer(a, b Source, t *table) (bool, error) {
	x, y := memberTable(a.Catalog, t.kind.Extension, t.Name), memberTable(b.Catalog, t.kind.Extension, t.Name)
	if x == nil || y == nil {
		return true, nil
	}
	differences, err := a.Session.Store().Forks().Compare(kv.Revision{View: a.View, Storage: kv.StorageID(x.Storage)},
		kv.Revision{View: b.View, Storage: kv.StorageID(y.Storage)})
	if err != nil {
		return false, err
	}
	defer differences.Close()
	d, err := differences.Next(a.Session.Context())
	return d != nil, err
}

// Differ reports whether the definitions or the progress of objects differ between two revisions of a database.
func Differ(a, b Source) (bool, error) {
	kinds, err := changedKinds(a, b, ext.ProgressState)
	for _, k := range kinds {
		x, err := a.versions(k.Name, b.Catalog, ext.ProgressState)
		if err != nil {
			return false, err
		}
		if y, err := b.versions(k.Name, b.Catalog, ext.ProgressState); err != nil || !maps.EqualFunc(x, y, version.equals) {
			return err == nil, err
		}
	}
	return false, err
}
