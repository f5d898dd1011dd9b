package object

import (
	"encoding/json"
	"maps"
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/safesql"
)

// Carrier puts state that pg_dump does not know into its output, as security labels of the objects that the state belongs to. Only
// a dump sees these labels. Restoring one stores the state, and no label (docs/format/objects.md).
type Carrier struct {
	// Dump calls add for each label, whose text is the JSON of the value.
	Dump func(d Dump, add func(on desc.ID, value any)) error
	// Restore has to check privileges.
	Restore func(s ext.Session, label []byte) error
}

var carriers = map[string]Carrier{}

// RegisterCarrier is for init functions. Dumps contain the provider's name, so it must never change.
func RegisterCarrier(provider string, c Carrier) { carriers[provider] = c }

// Dump is a running pg_dump or pg_dumpall.
type Dump struct {
	Session ext.Session
	Catalog catalog.Snapshot
	// Tables are those that it dumps. It does not tell which other objects it takes, and ignores the labels of the rest.
	Tables map[types.OID]bool
	// Roles says that it wants only the labels of roles.
	Roles bool
}

// Label is what a Carrier has added.
type Label struct {
	On             desc.ID
	Provider, Text string
}

// Labels returns the labels of all carriers. The result is not nil.
func (d Dump) Labels() ([]Label, error) {
	labels := []Label{}
	if d.Roles {
		for o := range d.Catalog.All(desc.ClassRole) {
			if o.(*desc.Role).Disabled {
				labels = append(labels, Label{o.ID(), roleProvider, "disabled"})
			}
		}
		return labels, nil
	}
	for _, provider := range slices.Sorted(maps.Keys(carriers)) {
		if err := carriers[provider].Dump(d, func(on desc.ID, value any) { labels = append(labels, Label{on, provider, toJSON(value)}) }); err != nil {
			return nil, err
		}
	}
	return labels, nil
}

// roleProvider marks a role that has lost LOGIN, which a dump does not otherwise tell from a group.
const roleProvider = "datapunk_role"

var restoreLabels = &ext.UtilityHook{
	Wants: func(n *pg.Node) bool {
		l := n.GetSecLabelStmt()
		return l != nil && (carriers[l.Provider].Restore != nil || l.Provider == roleProvider && l.Objtype == pg.ObjectType_OBJECT_ROLE && l.Label == "disabled")
	},
	Run: func(s ext.Session, n *pg.Node, _ func(*pg.Node) (string, error)) (_ string, err error) {
		const tag = "SECURITY LABEL"
		l := n.GetSecLabelStmt()
		if s.Setting("transaction_read_only") == "on" {
			return "", pgerr.Newf(pgerr.ReadOnlySqlTransaction, "cannot execute %s in a read-only transaction", tag)
		} else if l.Provider != roleProvider {
			return tag, carriers[l.Provider].Restore(s, []byte(l.Label))
		}
		role := safesql.Ident(l.Object.GetString_().GetSval())
		if _, err = s.Run(ext.Query{SQL: safesql.Format("ALTER ROLE %s LOGIN", role).String()}); err == nil {
			_, err = s.Run(ext.Query{SQL: safesql.Format("ALTER ROLE %s NOLOGIN", role).String()})
		}
		return tag, err
	},
}

// ParseLabel decodes the label of a Carrier.
func ParseLabel(label []byte, into any) error {
	if err := json.Unmarshal(label, into); err != nil {
		return pgerr.Newf(pgerr.InvalidTextRepresentation, "invalid dump of objects: %v", err)
	}
	return nil
}

// Objects returns the objects that the dump sees.
func (d Dump) Objects() ([]*Object, error) {
	view, err := d.Session.Store().View(d.Session.Context())
	if err != nil {
		return nil, err
	}
	defer view.Close()
	return Source{d.Session, d.Catalog, view}.List()
}

// Check requires the right to dump an object.
func (d Dump) Check(o *Object) error {
	role := d.Session.User().OID
	if o.granted(role, selectPrivilege) || o.readableBy(d.Session) || readsAllData(d.Catalog, role) {
		return nil
	}
	return errDump(o.Kind)
}

// CheckRestore requires the right to restore objects of a kind, and installs its extension.
func CheckRestore(s ext.Session, kind string) error {
	c, err := restorerOf(s, kind)
	if err != nil {
		return err
	}
	return c.kind.checkCreator(s)
}

func restorerOf(s ext.Session, kind string) (*copier, error) {
	extension, declared := declaration(kind)
	if declared == nil || declared.Query != "" {
		return nil, pgerr.Newf(pgerr.UndefinedObject, "unrecognized kind of object \"%s\"", kind)
	} else if err := checkRestorer(s); err != nil {
		return nil, err
	}
	return newCopier(s, extension, kind)
}

// attached is the label by which a dump has the definition of an object that belongs to a relation. A full dump needs it too, since
// pg_restore may leave out the rows of extensions.
type attached struct {
	Kind string `json:"kind"`
	// Root is nil if the role could not dump the object.
	Root  ext.Record              `json:"root,omitempty"`
	Parts map[string][]ext.Record `json:"parts,omitempty"`
	// Tables are the object's tables in the dump. Each has the label, and the last one takes effect.
	Tables []string `json:"tables,omitempty"`
	// Witness is one of them that the object's owner has, as in a batch.
	Witness string `json:"witness,omitempty"`
}

func init() { RegisterCarrier("datapunk_object", Carrier{dumpAttached, restoreAttached}) }

// attaches reports whether a reference makes an object belong to a relation, unlike a name in its SQL.
func attaches(ref ext.Reference) bool { return ref.Form == ext.RelationOID || ref.Form == ext.Computed }

// relations returns those that an object belongs to.
func (o *Object) relations() (list []*desc.Relation) {
	for _, r := range o.rows() {
		for _, ref := range r.References {
			if !attaches(ref) {
				continue
			}
			for _, m := range o.resolve(o.Kind.catalog, ref, r.values) {
				if rel := o.Kind.catalog.Relation(m.ID.OID); m.ID.Class == desc.ClassRelation && !slices.Contains(list, rel) {
					list = append(list, rel)
				}
			}
		}
	}
	return list
}

func dumpAttached(d Dump, add func(desc.ID, any)) error {
	objects, err := d.Objects()
	for _, o := range objects {
		relations := o.relations()
		if relations == nil || o.Definition() == "" || o.Kind.PlainDump || o.missingRelation() != "" {
			continue
		}
		a := attached{Kind: o.Kind.Name}
		for _, r := range relations {
			if name := ext.QualifiedName(d.Catalog, r); d.Tables[r.OID] {
				if a.Tables = append(a.Tables, name); r.Owner == o.Owner {
					a.Witness = name
				}
			}
		}
		if err := d.Check(o); err == nil {
			a.Root, a.Parts = o.rows()[0].comparable(d.Catalog, ext.DefinitionState), o.definitionParts()
			if key := o.Kind.localKey(o.Row); key != "" { // by which a later restore of the data recognizes the object
				a.Root[key] = o.Row[key]
			}
		} else if a.Tables != nil {
			return err
		}
		for _, r := range relations {
			add(r.ID(), a)
		}
	}
	return err
}

func restoreAttached(s ext.Session, label []byte) error {
	var a attached
	if err := ParseLabel(label, &a); err != nil {
		return err
	} else if a.Root == nil {
		return pgerr.Newf(pgerr.InsufficientPrivilege, "the dump lacks %s of this relation, which its role could not read", indefinite(a.Kind))
	}
	c, err := restorerOf(s, a.Kind)
	if err != nil || slices.ContainsFunc(a.Tables, func(name string) bool { return relationNamed(c.kind.catalog, name) == nil }) {
		return err
	} else if !c.kind.definable() || c.kind.Merge != ext.MergeThreeWay {
		return c.kind.invalid("It has no definition.")
	}
	root := c.kind.root()
	(&batch{Witnesses: map[string]string{a.Root[root.Owner]: a.Witness}}).mapOwner(s, row{root, a.Root})
	err = s.Try(func() error { return c.attach(a) })
	if root.leftOut(err) {
		notify(s, "WARNING", "not restored: %s", pgerr.Of(err).Message)
		return nil
	}
	return err
}

// attach creates an object, unless the label of another relation has.
func (c *copier) attach(a attached) error {
	values, err := c.kind.root().withOIDs(a.Root)
	if err != nil {
		return err
	}
	wanted := c.kind.newObject(values)
	if o, err := find(c.s, a.Kind, wanted.Name); o != nil {
		if !maps.Equal(o.rows()[0].comparable(c.kind.catalog, ext.DefinitionState), wanted.rows()[0].comparable(c.kind.catalog, ext.DefinitionState)) {
			return pgerr.Newf(pgerr.DuplicateObject, "%s already exists", o)
		}
		return nil
	} else if !pgerr.Is(err, pgerr.UndefinedObject) {
		return err
	}
	o, err := c.create(a.Root)
	if err != nil {
		return err
	}
	return c.defineParts(o, a.Parts)
}

// makeWay removes an object that a label has defined and that has not begun its work, when the rows of a dump bring it again with its
// progress. It reports whether the row is to be left out instead, since it is there and may not be removed.
func (r row) makeWay(s ext.Session) (skip bool, err error) {
	k := r.kind
	if _, sequence := r.serial(); k.NoReset && (k.Merge == ext.MergeRefused || k.Internal && sequence == 0) { // a hold, its keys, or a setting
		return r.present(s)
	}
	attachable := func(t *table) bool { return slices.ContainsFunc(t.References, attaches) }
	if r.table != k.root() || !k.definable() || k.Merge != ext.MergeThreeWay || !slices.ContainsFunc(k.tables, attachable) || len(r.key()) != 1 {
		return false, nil
	}
	o, err := linkKey{r.table, r.key()[0], r.values[r.key()[0]]}.object(s)
	if o == nil || k.Is != nil && !k.Is(o.Row) || o.Name != k.newObject(r.values).Name || o.Row[k.Installation] != "" || o.checkOwner(s) != nil {
		return false, err
	}
	for _, t := range k.tables[1:] {
		if t.Class != ext.ProgressState {
			continue
		}
		st := &statement{s: s, t: k.root()}
		if rows, err := st.run(safesql.Format("SELECT 1 FROM %s WHERE %s LIMIT 1", t.sqlName(), t.belongsTo(st.matching(o.Row, r.key()...)))); rows != nil || err != nil {
			return false, err
		}
	}
	return false, o.clear(s, k.tables)
}

// present reports whether the table has a row with the same values.
func (r row) present(s ext.Session) (bool, error) {
	st := statement{s: s, t: r.table}
	rows, err := st.run(safesql.Format("SELECT 1 FROM %s WHERE %s", r.sqlName(), st.matching(r.values, slices.Sorted(maps.Keys(r.values))...)))
	return rows != nil, err
}
