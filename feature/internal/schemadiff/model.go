package schemadiff

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/catalog/token"
	"datapunk/executor/ddl"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/introspect"
	"datapunk/types"
	"datapunk/types/format"
)

// reader makes models.
type reader struct {
	session ext.Session
	// redact hides all that may be a secret, whoever the session's role is.
	redact bool
	// namesOnly skips the printing of expressions and queries.
	namesOnly bool
	// omitted are the parts of tables to leave out (narrow.go).
	omitted partSet
}

// model is the objects of some descriptors of a snapshot.
type model struct {
	reader
	catalog catalog.Snapshot
	scope   []desc.ID
	objects []*object
	byKey   map[string]*object
	byID    map[desc.ID]*object // also by the IDs of row types, array types and constraints' indexes
	quoting format.Quoting

	// These are valid while the model is read.
	inspect introspect.Inspector
	names   introspect.Names
	viewer  catalog.Snapshot // decides the privileges of the session's role
	current desc.Object
	err     error
}

func (r reader) read(c catalog.Snapshot, scope []desc.ID) (*model, error) {
	server, ok := r.session.(engine.Catalogs)
	if !ok {
		return nil, pgerr.Unsupported("printing definitions in this session")
	}
	viewer, err := r.session.Catalog()
	if err != nil {
		return nil, err
	}
	m := &model{reader: r, catalog: c.At(viewer.Level()), viewer: viewer, scope: scope, byKey: map[string]*object{}, byID: map[desc.ID]*object{}}
	return m, server.Inspect(m.catalog, func(inspect introspect.Inspector) error {
		m.inspect, m.names = inspect, inspect.Names(m.catalog)
		m.quoting = m.names.Format().Quoting()
		for _, id := range scope {
			if m.current = m.catalog.Get(id.Class, id.OID); m.current != nil {
				m.readDescriptor()
			}
			if err := cmp.Or(m.err, r.session.Context().Err()); err != nil {
				return err
			}
		}
		return nil
	})
}

func (m *model) readDescriptor() {
	switch d := m.current.(type) {
	case *desc.Schema:
		m.schema(d)
	case *desc.Extension:
		m.extension(d)
	case *desc.Relation:
		m.relation(d)
	case *desc.TriggerDef:
		if d.Name != ddl.HoldTrigger && d.Name != ddl.HoldTrigger+"_truncate" { // these come and go with legal holds
			m.trigger(d)
		}
	case *desc.StatisticsObject:
		m.statistics(d)
	case *desc.Type:
		m.userType(d)
	case *desc.Collation:
		m.collation(d)
	case *desc.Conversion:
		m.conversion(d)
	case *desc.Cast:
		m.cast(d)
	case *desc.Function:
		m.function(d)
	case *desc.EventTrigger:
		m.eventTrigger(d)
	case *desc.Operator:
		m.operator(d)
	case *desc.OperatorFamily:
		m.operatorFamily(d)
	case *desc.OperatorClass:
		m.operatorClass(d)
	case *desc.AccessMethod:
		m.accessMethod(d)
	case *desc.SearchParser:
		m.searchParser(d)
	case *desc.SearchTemplate:
		m.searchTemplate(d)
	case *desc.SearchDictionary:
		m.searchDictionary(d)
	case *desc.SearchConfig:
		m.searchConfig(d)
	case *desc.ForeignWrapper:
		m.wrapper(d)
	case *desc.ForeignServer:
		m.server(d)
	case *desc.UserMapping:
		m.userMapping(d)
	case *desc.Publication:
		m.publication(d)
	case *desc.PublicationTable:
		m.publishedTable(d)
	case *desc.PublicationSchema:
		m.publishedSchema(d)
	case *desc.Subscription:
		m.subscription(d)
	case *desc.DefaultGrants:
		m.defaultGrants(d)
	case *desc.Role:
		m.role(d)
	case *desc.Database:
		m.database(d)
	case *desc.Tablespace:
		m.tablespace(d)
	case *desc.Parameter:
		m.parameter(d)
	}
}

// add appends an object to the model.
func (m *model) add(id desc.ID, key string, rank rank) *object {
	o := &object{key: key, label: key, id: id, source: m.current, rank: rank}
	m.objects, m.byKey[key], m.byID[id] = append(m.objects, o), o, o
	return o
}

// addPart adds a minor part, which has the label of the object that it belongs to.
func (m *model) addPart(of *object, id desc.ID, what string, rank rank) *object {
	o := m.add(id, what+" of "+of.key, rank)
	o.label, o.with = of.label, of.id
	return o
}

// addNamed adds an object with the usual forms of DROP, RENAME, OWNER TO and COMMENT. kind is its keyword, such as "VIEW".
func (m *model) addNamed(d desc.Object, kind, name string, rank rank, owner types.OID) *object {
	o := m.add(d.ID(), strings.ToLower(kind)+" "+name, rank)
	o.target, o.owner = kind+" "+name, owner
	o.drop = "DROP " + o.target
	if _, isRelation := d.(*desc.Relation); !isRelation { // the parts of a relation have their own
		o.needs = needed(d.Needs())
	}
	if owner != 0 {
		o.set("owner", "ALTER "+o.target+" OWNER TO "+m.roleName(owner), "")
	}
	m.comment(o, o.id, o.target)
	return o
}

// addPlaced adds an object of a schema. suffix follows its name in statements.
func (m *model) addPlaced(d desc.Object, kind string, p desc.Placed, suffix string, rank rank) *object {
	o := m.addNamed(d, kind, m.qualified(p.Schema, p.Name)+suffix, rank, p.Owner)
	o.naming = &naming{schema: p.Schema, name: p.Name, rename: "ALTER " + o.target + " RENAME TO ", evidence: kind + suffix}
	o.after = append(o.after, desc.ID{Class: desc.ClassSchema, OID: p.Schema})
	return o
}

// addPlain adds an object that lies in no schema.
func (m *model) addPlain(d desc.Object, kind, name string, rank rank, owner types.OID) *object {
	o := m.addNamed(d, kind, m.ident(name), rank, owner)
	o.naming = &naming{name: name, rename: "ALTER " + o.target + " RENAME TO "}
	return o
}

// comment adds the comment and the security labels of something to the attributes of an object.
func (m *model) comment(o *object, on desc.ID, target string) {
	c := m.catalog.Comment(on)
	if c == nil {
		return
	}
	kind, _, _ := strings.Cut(target, " ")
	add := func(statement, text string) {
		o.set(statement+kind, statement+target+" IS "+literal(text), statement+target+" IS NULL")
	}
	if c.Text != "" {
		add("COMMENT ON ", c.Text)
	}
	for _, provider := range slices.Sorted(maps.Keys(c.Labels)) {
		if provider == "provision" && (m.redact || !m.session.Superuser()) { // it has personal data from SCIM
			continue
		}
		add("SECURITY LABEL FOR "+m.ident(provider)+" ON ", c.Labels[provider])
	}
}

// find returns the object that a dependency is on, or nil if the model does not have it.
func (m *model) find(id desc.ID) *object {
	if o := m.byID[id]; o != nil || id.OID < desc.FirstUser || m.catalog == nil {
		return o
	}
	id.Sub = 0
	if o := m.byID[id]; o != nil {
		return o
	}
	if t := m.catalog.Type(id.OID); id.Class == desc.ClassType && t != nil && t.IsArray() {
		id.OID = t.Elem.OID
	}
	if e := system.ExtensionOf(m.catalog, id); e != nil {
		return m.byID[e.ID()]
	}
	return nil
}

// filtered returns a model of some of the objects.
func (m *model) filtered(keep func(*object) bool) *model {
	rest := &model{byKey: map[string]*object{}, byID: map[desc.ID]*object{}}
	for _, o := range m.objects {
		if keep(o) {
			rest.objects, rest.byKey[o.key] = append(rest.objects, o), o
		}
	}
	for id, o := range m.byID {
		if keep(o) {
			rest.byID[id] = o
		}
	}
	return rest
}

func needed(needs []desc.Need) []desc.ID {
	return sliceutil.Map(needs, func(n desc.Need) desc.ID { return n.On })
}

// mentioned lists what a stored expression over a relation depends on.
func mentioned(stored string, relation types.OID) []desc.ID {
	return append(desc.MentionedParts(stored), columnIDs(relation, token.Columns(stored))...)
}

func columnID(relation types.OID, number int16) desc.ID {
	return desc.ID{Class: desc.ClassRelation, OID: relation, Sub: number}
}

func columnIDs(relation types.OID, numbers []int16) []desc.ID {
	return sliceutil.Map(numbers, func(n int16) desc.ID { return columnID(relation, n) })
}
