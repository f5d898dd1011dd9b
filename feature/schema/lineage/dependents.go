package lineage

import (
	"fmt"
	"maps"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/feature/schema/contract"
	"datapunk/internal/pgerr"
	"datapunk/sql/mention"
)

// dependent is an object that needs another.
type dependent struct {
	id         desc.ID // of a catalog object
	typ, name  string  // of any other
	dependency string
}

// impact is the graph of what needs what: pg_depend, and the dependencies that it lacks.
type impact struct {
	*definitions
	// needing lists the dependents of each object or column. anyPart lists, by relation, those of all its columns too.
	needing, anyPart map[desc.ID][]dependent
}

func (n node) id() desc.ID {
	if n.Class == routineClass {
		return desc.ID{Class: desc.ClassProc, OID: n.OID}
	}
	return desc.ID{Class: desc.ClassRelation, OID: n.OID, Sub: n.Column}
}

func (m *impact) add(on desc.ID, d dependent) {
	whole := desc.ID{Class: on.Class, OID: on.OID}
	m.needing[on], m.anyPart[whole] = append(m.needing[on], d), append(m.anyPart[whole], d)
}

func (m *impact) addUses(a *analysis, d dependent) {
	for _, n := range slices.SortedFunc(maps.Keys(a.uses), node.compare) {
		if n.Class == relationClass || n.Class == routineClass {
			m.add(n.id(), d)
		}
	}
}

// loadCatalog adds pg_depend. The rule of a view stands for the view, and a row type for its relation.
func (m *impact) loadCatalog() error {
	rows, err := m.session.System(`SELECT refclassid, refobjid, refobjsubid, classid, objid, objsubid FROM pg_depend
		WHERE refobjid >= $1::oid AND deptype IN ('n', 'a') ORDER BY 4, 5, 6`, desc.FirstUser)
	for _, row := range rows {
		var on, id desc.ID
		if err := row.Scan(&on.Class, &on.OID, &on.Sub, &id.Class, &id.OID, &id.Sub); err != nil {
			return err
		}
		if r := m.catalog.OwningRelation(id.OID); id.Class == desc.ClassRewrite && r != nil && r.View != nil && r.View.RuleOID == id.OID {
			id = r.ID()
		}
		if r := m.catalog.Relation(on.OID); on.Class == desc.ClassRelation && r != nil {
			on = columnNode(m.catalog, r, on.Sub).id()
		}
		m.add(on, dependent{id: id, dependency: "catalog"})
	}
	for o := range m.catalog.All(desc.ClassRelation) {
		if r := o.(*desc.Relation); r.OID >= desc.FirstUser && r.RowType != 0 {
			m.anyPart[r.ID()] = append(m.anyPart[r.ID()], m.needing[desc.ID{Class: desc.ClassType, OID: r.RowType}]...)
		}
	}
	return err
}

func (m *impact) load() error {
	if err := m.loadCatalog(); err != nil {
		return err
	}
	m.eachRoutine(func(n node, a *analysis) { m.addUses(a, dependent{id: n.id(), dependency: "body"}) })
	integrations, err := m.integrations()
	if err != nil {
		return err
	}
	for _, i := range integrations {
		m.addUses(i.analysis, dependent{typ: i.typ, name: i.name, dependency: i.dependency})
	}
	covered, err := contract.Covered(m.session)
	if err != nil {
		return err
	}
	for _, c := range covered {
		m.add(columnNode(m.catalog, c.Relation, c.Column).id(), dependent{typ: "contract", name: c.Contract, dependency: "contract"})
	}
	g, err := m.graph()
	if err != nil {
		return err
	}
	for _, dataset := range slices.SortedFunc(maps.Keys(g.into.byDataset), node.compare) {
		if r := m.catalog.Relation(dataset.OID); dataset.Class != relationClass || r.View != nil {
			continue
		}
		for _, e := range g.into.byDataset[dataset] {
			if e.From.dataset() != e.To && (e.From.Class == relationClass || e.From.Class == routineClass) {
				m.add(e.From.id(), dependent{id: e.To.id(), dependency: "data"})
			}
		}
	}
	return nil
}

// possible returns the gaps whose code has the name of a relation or routine.
func (m *impact) possible(on desc.ID) (list []dependent) {
	if on.Class != desc.ClassRelation && on.Class != desc.ClassProc {
		return nil
	}
	name := mention.NameOf(m.catalog, desc.ID{Class: on.Class, OID: on.OID}).Name
	for _, g := range m.gaps {
		if g.dependent.dependency = "possible"; name != "" && g.mentions(name) {
			list = append(list, g.dependent)
		}
	}
	return list
}

// shows reports whether the role sees a catalog object, or the table of which it is a part.
func (m *impact) shows(id desc.ID) bool {
	switch o := m.catalog.Get(id.Class, id.OID).(type) {
	case *desc.Relation:
		if o.Index != nil {
			return m.visible.Column(m.catalog.Relation(o.Index.Table), 0)
		}
		return m.visible.Column(o, id.Sub)
	case *desc.Function:
		return m.visible.Routine(o.OID)
	case *desc.TriggerDef:
		return m.visible.Column(m.catalog.Relation(o.Table), 0)
	case nil:
		if r := m.catalog.OwningRelation(id.OID); r != nil {
			return m.visible.Column(r, 0)
		}
	default:
		if schema := o.Lookup().Namespace; m.catalog.Schema(schema) != nil {
			return m.visible.Schema(schema)
		}
	}
	return true
}

func (m *impact) identify(id desc.ID) (typ, name string, err error) {
	rows, err := m.session.System("SELECT type, identity FROM pg_identify_object($1::oid, $2::oid, $3::int)", id.Class, id.OID, id.Sub)
	if err != nil {
		return "", "", err
	}
	return rows[0].Text(0), rows[0].Text(1), nil
}

// walk lists the dependents breadth first, each once.
func (m *impact) walk(start desc.ID) (rows []ext.Row, err error) {
	type reached struct {
		id    desc.ID
		name  string
		depth int
	}
	_, name, err := m.identify(start)
	if err != nil {
		return nil, err
	}
	seen, hidden := map[dependent]bool{{id: start}: true}, 0
	for queue := []reached{{start, name, 0}}; len(queue) > 0; queue = queue[1:] {
		at := queue[0]
		list := m.needing[at.id]
		if at.id.Sub == 0 {
			list = m.anyPart[at.id]
		}
		list = append(slices.Clip(list), m.possible(at.id)...)
		for _, d := range list {
			key := dependent{id: d.id, typ: d.typ, name: d.name}
			if seen[key] {
				continue
			}
			if seen[key] = true; d.typ == "" {
				if !m.shows(d.id) {
					hidden++
					continue
				}
				if d.typ, d.name, err = m.identify(d.id); err != nil {
					return nil, err
				}
				queue = append(queue, reached{d.id, d.name, at.depth + 1})
			}
			rows = append(rows, ext.Row{at.depth + 1, d.typ, d.name, at.name, d.dependency})
		}
	}
	if hidden > 0 {
		m.session.Notice(&ext.Error{Severity: "NOTICE", Code: pgerr.SuccessfulCompletion,
			Message: fmt.Sprintf("dependents that the current role may not see: %d", hidden)})
	}
	return rows, nil
}

// lookup resolves [schema.]relation[.column]. Two names are a relation and its column if there are such, else a schema and a relation.
func lookup(s ext.Session, name string) (r *desc.Relation, column string, err error) {
	rows, err := s.System("SELECT unnest(parse_ident($1))::name::text", name)
	if err != nil {
		return nil, "", err
	}
	part := func(i int) string { return ext.QuoteName(rows[i].Text(0)) }
	switch len(rows) {
	case 1:
		r, _, err = ext.Relation(s, part(0))
		return r, "", err
	case 2:
		if r, _, err = ext.Relation(s, part(0)); err == nil {
			if _, c := r.Column(rows[1].Text(0)); c != nil {
				return r, c.Name, nil
			}
		}
		qualified, _, missing := ext.Relation(s, part(0)+"."+part(1))
		if missing != nil && err == nil {
			return r, rows[1].Text(0), nil
		}
		return qualified, "", missing
	case 3:
		r, _, err = ext.Relation(s, part(0)+"."+part(1))
		return r, rows[2].Text(0), err
	}
	return nil, "", pgerr.Newf(pgerr.SyntaxError, "improper column name (too many dotted names): %s", name)
}

func dependents(s ext.Session, args ext.Row) ([]ext.Row, error) {
	r, column, err := lookup(s, args.Text(0))
	if err != nil {
		return nil, err
	}
	return withDefinitions(s, func(d *definitions) ([]ext.Row, error) {
		start, err := d.startNode(r, column)
		if err != nil {
			return nil, err
		}
		m := &impact{d, map[desc.ID][]dependent{}, map[desc.ID][]dependent{}}
		if err := m.load(); err != nil {
			return nil, err
		}
		return m.walk(start.id())
	})
}
