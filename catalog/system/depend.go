package system

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/token"
	"datapunk/internal/compat"
	"datapunk/types"
)

const classTrigger, classCast types.OID = desc.ClassTrigger, 2605

// depends implements pg_depend. Built-in objects are pinned, and have no rows.
func depends() Table {
	add := func(r *dependencies, from, on desc.ID, kind byte) {
		*r = append(*r, dependency{from, on, kind})
	}
	object := func(class, oid types.OID) desc.ID { return desc.ID{Class: class, OID: oid} }
	column := func(relation types.OID, n int16) desc.ID {
		return desc.ID{Class: desc.ClassRelation, OID: relation, Sub: n}
	}
	// part adds the dependencies of a partition's object on its parent object and on its table.
	part := func(r *dependencies, from, whole desc.ID, table types.OID) {
		add(r, from, whole, 'P')
		add(r, from, object(desc.ClassRelation, table), 'S')
	}
	relation := func(r *dependencies, s *Source, c *desc.Relation) {
		self := object(desc.ClassRelation, c.OID)
		if c.Index == nil {
			add(r, self, object(desc.ClassSchema, c.Schema), 'n')
		}
		if c.RowType != 0 {
			add(r, object(desc.ClassType, c.RowType), self, 'i')
			add(r, object(desc.ClassType, c.RowArray), object(desc.ClassType, c.RowType), 'i')
		}
		if c.OfType != 0 {
			add(r, self, object(desc.ClassType, c.OfType), 'n')
		}
		if c.Owned != nil {
			kind := byte('a')
			if c.OwnedInternally || c.IsIdentitySequenceOf(s.Relation(c.Owned.OID)) {
				kind = 'i'
			}
			add(r, self, *c.Owned, kind)
		}
		for _, parent := range c.Parents {
			kind := byte('n')
			if c.Bound != nil {
				kind = 'a'
			}
			add(r, object(desc.ClassRelation, c.OID), object(desc.ClassRelation, parent), kind)
		}
		for i := range c.Columns {
			d := &c.Columns[i]
			if d.Dropped {
				continue
			}
			if d.Default != "" {
				kind := byte('a')
				if d.Generated {
					kind = 'i'
					for _, n := range mentioned(d.Default) {
						add(r, object(desc.ClassAttrdef, d.DefaultOID), column(c.OID, n), 'n')
					}
				}
				add(r, object(desc.ClassAttrdef, d.DefaultOID), column(c.OID, int16(i+1)), kind)
				for _, on := range named(d.Default) {
					add(r, object(desc.ClassAttrdef, d.DefaultOID), on, 'n')
				}
			}
			if d.Type >= desc.FirstUser {
				add(r, column(c.OID, int16(i+1)), object(desc.ClassType, d.Type), 'n')
			}
			if d.Collation >= desc.FirstUser {
				add(r, column(c.OID, int16(i+1)), object(desc.ClassCollation, d.Collation), 'n')
			}
		}
		for _, k := range NotNulls(s, c) {
			if c.OID >= desc.FirstUser {
				add(r, object(desc.ClassConstraint, k.OID), column(c.OID, k.Column), 'a')
			}
		}
		for i := range c.Checks {
			for _, n := range c.Checks[i].Columns {
				if n > 0 || n == 0 && len(c.Checks[i].Columns) == 1 { // 0 is the whole row
					add(r, object(desc.ClassConstraint, c.Checks[i].OID), column(c.OID, n), 'a')
				}
				if n > 0 {
					add(r, object(desc.ClassConstraint, c.Checks[i].OID), column(c.OID, n), 'n')
				}
			}
			for _, on := range named(c.Checks[i].Expr) {
				add(r, object(desc.ClassConstraint, c.Checks[i].OID), on, 'n')
			}
		}
		for i := range c.Uniques {
			for _, n := range c.Uniques[i].Columns {
				add(r, object(desc.ClassConstraint, c.Uniques[i].OID), column(c.OID, n), 'a')
			}
			if whole := c.Uniques[i].Parent; whole != 0 {
				part(r, object(desc.ClassConstraint, c.Uniques[i].OID), object(desc.ClassConstraint, whole), c.OID)
			}
			add(r, object(desc.ClassRelation, c.Uniques[i].Index), object(desc.ClassConstraint, c.Uniques[i].OID), 'i')
			if c.Uniques[i].Deferrable {
				add(r, object(classTrigger, TriggerOID(c.Uniques[i].OID, 0)), object(desc.ClassConstraint, c.Uniques[i].OID), 'i')
			}
		}
		for i := range c.ForeignKeys {
			k := &c.ForeignKeys[i]
			constraint := object(desc.ClassConstraint, k.OID)
			if k.Parent != 0 && !k.Guard {
				part(r, constraint, object(desc.ClassConstraint, k.Parent), c.OID)
			}
			for _, n := range k.Columns {
				add(r, constraint, column(c.OID, n), 'a')
			}
			for _, n := range k.Keys {
				add(r, constraint, column(k.Target, n), 'n')
			}
			add(r, constraint, object(desc.ClassRelation, k.Index), 'n')
			for n := range 4 {
				if hasTrigger(k, n) {
					add(r, object(classTrigger, TriggerOID(k.OID, n)), constraint, 'i')
				}
			}
		}
		if c.Index != nil && c.Index.Parent != 0 {
			part(r, self, object(desc.ClassRelation, c.Index.Parent), c.Index.Table)
		}
		if c.Index != nil {
			columns := slices.Clone(c.Index.Include)
			exprs := c.Index.Predicate
			for _, k := range c.Index.Keys {
				if k.Column != 0 {
					columns = append(columns, k.Column)
				}
				exprs += k.Expr
			}
			for _, on := range named(exprs) {
				add(r, self, on, 'n')
			}
			if constraintIndex(s, c) { // its constraint depends on the plain columns
				columns = nil
			} else if len(columns) == 0 {
				add(r, self, object(desc.ClassRelation, c.Index.Table), 'a')
			}
			columns = append(columns, mentioned(exprs)...)
			slices.Sort(columns)
			for _, n := range slices.Compact(columns) {
				add(r, self, column(c.Index.Table, n), 'a')
			}
		}
		if c.Partition != nil {
			var columns []int16
			var exprs string
			for _, k := range c.Partition.Keys {
				if k.Column != 0 {
					columns = append(columns, k.Column)
				}
				exprs += k.Expr
			}
			for _, on := range named(exprs) {
				add(r, self, on, 'n')
			}
			columns = append(columns, mentioned(exprs)...)
			slices.Sort(columns)
			for _, n := range slices.Compact(columns) {
				add(r, column(c.OID, n), self, 'i')
			}
		}
		if c.Method >= desc.FirstUser {
			add(r, self, object(desc.ClassAccessMethod, c.Method), 'n')
		}
		if c.Source != nil {
			add(r, self, object(desc.ClassForeignServer, c.Source.Server), 'n')
		}
		if c.View != nil {
			rule := object(desc.ClassRewrite, c.View.RuleOID)
			add(r, rule, self, 'i')
			if !compat.NoViewSelfDepends.In(s.Level()) {
				add(r, rule, self, 'n')
			}
		}
		for part, needs := range c.Dependent() {
			add(r, part, self, 'a')
			if part.Class == desc.ClassRewrite && !slices.Contains(needs, desc.Need{On: self}) {
				needs = append([]desc.Need{{On: self}}, needs...)
			}
			for _, n := range needs {
				if n.On.Sub != 0 || !slices.ContainsFunc(needs, func(other desc.Need) bool {
					return other.On.Sub > 0 && other.On.OID == n.On.OID && other.On.Class == n.On.Class
				}) {
					add(r, part, n.On, 'n')
				}
			}
		}
		for _, n := range c.Depends {
			from := self
			switch {
			case n.Kind == desc.Follows:
			case c.View != nil && n.On.Sub == 0 && slices.ContainsFunc(c.Depends, func(other desc.Need) bool {
				return other.On.Sub > 0 && other.On.OID == n.On.OID && other.On.Class == n.On.Class
			}):
				continue // its columns say it
			case c.View != nil:
				from = object(desc.ClassRewrite, c.View.RuleOID)
			case n.Sub > 0 && int(n.Sub) <= len(c.Columns) && c.Columns[n.Sub-1].DefaultOID != 0:
				from = object(desc.ClassAttrdef, c.Columns[n.Sub-1].DefaultOID)
			}
			add(r, from, n.On, byte(n.Deptype()))
		}
	}
	// other adds the rows of a type, a trigger, or an object of plainClasses.
	other := func(r *dependencies, s *Source, o desc.Object) {
		switch t := o.(type) {
		case *desc.Type:
			bare := t
			if t.Domain != nil { // its constraints have their own rows, by which pg_dump breaks cycles
				bare = t.Clone()
				bare.Domain.Checks = nil
			}
			for _, n := range bare.Needs() {
				add(r, t.ID(), n.On, byte(n.Deptype()))
			}
			add(r, object(desc.ClassType, t.Array), t.ID(), 'i')
			if t.Domain != nil {
				if listsNotNull(s, t) {
					add(r, object(desc.ClassConstraint, t.OID), t.ID(), 'a')
				}
				for _, k := range t.Domain.Checks {
					add(r, object(desc.ClassConstraint, k.OID), t.ID(), 'a')
					for _, on := range desc.MentionedParts(k.Expr) {
						if on != t.ID() {
							add(r, object(desc.ClassConstraint, k.OID), on, 'n')
						}
					}
				}
			}
			if t.Range != nil {
				for _, on := range []desc.ID{t.ID(), object(desc.ClassType, t.Range.Multirange), object(desc.ClassProc, t.Range.CastFunc)} {
					add(r, object(classCast, t.Range.Cast), on, 'i')
				}
			}
		case *desc.TriggerDef:
			for _, n := range t.Needs() {
				if n.On.Class == desc.ClassTrigger {
					part(r, t.ID(), n.On, t.Table)
				} else {
					add(r, t.ID(), n.On, byte(n.Deptype()))
				}
			}
		default:
			class := o.ID().Class
			if !slices.Contains(plainClasses, class) {
				return
			}
			for _, n := range o.Needs() {
				if methods := class == desc.ClassOpFamily || class == desc.ClassOpClass; methods && (n.On.Class == desc.ClassOperator || n.On.Class == desc.ClassProc) {
					continue // its members need them
				}
				on := n.On
				if on.OID == PLpgSQL && n.Kind != desc.Follows {
					on = object(desc.ClassLanguage, desc.PLpgSQLLanguage)
				}
				add(r, o.ID(), on, byte(n.Deptype()))
			}
		}
	}
	others := func(r *dependencies, s *Source) {
		for _, m := range builtins.members {
			add(r, m.On, object(desc.ClassExtension, builtinExtension(s)), 'e')
		}
		for _, class := range append([]types.OID{desc.ClassType}, plainClasses...) {
			for o := range s.All(class) {
				other(r, s, o)
			}
		}
		memberNeeds(s, func(member, on desc.ID, deptype byte) {
			if on.OID >= desc.FirstUser {
				add(r, member, on, deptype)
			}
		})
		for o := range s.All(desc.ClassTrigger) {
			other(r, s, o)
		}
		for o := range s.All(desc.ClassExtension) {
			if e := o.(*desc.Extension); e.OID >= desc.FirstUser {
				for _, n := range e.Needs() {
					add(r, e.ID(), n.On, 'n')
				}
				for _, id := range e.Members {
					*r = append(*r, extensionMember(s, e, id))
				}
				if providesLanguage[e.Name] {
					add(r, object(desc.ClassLanguage, e.OID), e.ID(), 'e')
				}
				for _, file := range StoredFiles(s.Snapshot)[e.Name] { // so that pg_dump restores them first
					add(r, e.ID(), file.ID(), 'n')
				}
				if e.Name != BtreeGist {
					continue
				}
				for class := range ExtendedClasses() {
					add(r, object(desc.ClassOpClass, class), e.ID(), 'e')
					add(r, object(desc.ClassOpFamily, class), e.ID(), 'e')
				}
			}
		}
		for o := range s.All(desc.ClassDefaultGrants) {
			if g := o.(*desc.DefaultGrants); g.Schema != 0 {
				add(r, g.ID(), object(desc.ClassSchema, g.Schema), 'a')
			}
		}
	}
	return (&dependTable{ofRelation: relation, ofOther: other, ofOthers: others}).table()
}

// plainClasses are those whose rows in pg_depend are their objects' Needs.
var plainClasses = []types.OID{desc.ClassProc, desc.ClassOperator, desc.ClassCast, desc.ClassOpFamily, desc.ClassOpClass, desc.ClassStatisticsObject,
	desc.ClassEventTrigger, desc.ClassPublicationTable, desc.ClassPublicationSchema, desc.ClassCollation, desc.ClassTSDictionary, desc.ClassTSConfig,
	desc.ClassTSTemplate, desc.ClassTSParser, desc.ClassConversion, desc.ClassForeignWrapper, desc.ClassForeignServer, desc.ClassUserMapping}

// extensionMember returns the row that makes an object a member of an extension.
func extensionMember(s *Source, e *desc.Extension, id desc.ID) dependency {
	if c := s.Relation(id.OID); id.Class == desc.ClassRelation && c != nil && c.Kind == desc.CompositeRel {
		id = desc.ID{Class: desc.ClassType, OID: c.RowType}
	}
	return dependency{id, e.ID(), 'e'}
}

// namedClasses are the classes of what pg_depend shows of a stored expression, besides relations.
var namedClasses = map[token.Kind]types.OID{token.Call: desc.ClassProc, token.Type: desc.ClassType, token.Operator: desc.ClassOperator}

// named lists the users' objects that a stored expression names, each once.
func named(text string) []desc.ID {
	var list []desc.ID
	for t := range token.All(text) {
		id := desc.ID{Class: namedClasses[t.Kind], OID: t.Number}
		if relation := t.NamedRelation(); relation != 0 {
			id = desc.ID{Class: desc.ClassRelation, OID: relation}
		}
		if id.Class != 0 && id.OID >= desc.FirstUser && !slices.Contains(list, id) {
			list = append(list, id)
		}
	}
	return list
}

// mentioned lists the columns that a stored expression names, each once.
func mentioned(text string) []int16 {
	var list []int16
	for _, n := range token.Columns(text) {
		if n > 0 && n < desc.TableColumn && !slices.Contains(list, n) {
			list = append(list, n)
		}
	}
	return list
}

// constraintIndex reports whether an index enforces a constraint.
func constraintIndex(s *Source, c *desc.Relation) bool {
	t := s.Relation(c.Index.Table)
	if t == nil {
		return false
	}
	for i := range t.Uniques {
		if t.Uniques[i].Index == c.OID {
			return true
		}
	}
	return false
}

// shdepends is pg_shdepend: owners, and roles that hold privileges.
func shdepends() Table {
	return Table{Name: "pg_shdepend", Fill: func(r *Rows, s *Source) {
		granted := func(database types.OID, id desc.ID, owner types.OID, grants []desc.Grant) {
			seen := map[types.OID]bool{0: true, owner: true}
			for _, g := range grants {
				if !seen[g.Grantee] && g.Grantee >= desc.FirstUser {
					seen[g.Grantee] = true
					r.Add(database, id.Class, id.OID, id.Sub, desc.ClassRole, g.Grantee, byte('a'))
				}
			}
		}
		add := func(database types.OID, id desc.ID, owner types.OID, grants []desc.Grant) {
			if owner >= desc.FirstUser {
				r.Add(database, id.Class, id.OID, id.Sub, desc.ClassRole, owner, byte('o'))
			}
			granted(database, id, owner, grants)
		}
		for o := range s.All(desc.ClassSchema) {
			n := o.(*desc.Schema)
			add(s.Database(), n.ID(), n.Owner, n.Grants)
		}
		for _, g := range GrantedOwn(s) {
			database := s.Database()
			if g.On.Class == desc.ClassTablespace {
				database = 0
			}
			add(database, g.On, g.Owner, g.Grants)
		}
		for o := range s.All(desc.ClassRelation) {
			if c := o.(*desc.Relation); c.Kind != desc.Index {
				add(s.Database(), c.ID(), c.Owner, c.Grants)
				for n := range c.Numbers() {
					if list := c.ColumnGrants(n); list != nil {
						granted(s.Database(), desc.ID{Class: desc.ClassRelation, OID: c.OID, Sub: n}, c.Owner, list)
					}
				}
				for _, p := range c.Policies {
					for _, role := range p.Roles {
						if role >= desc.FirstUser {
							r.Add(s.Database(), desc.ClassPolicy, p.OID, 0, desc.ClassRole, role, byte('r'))
						}
					}
				}
			}
		}
		for o := range s.All(desc.ClassType) {
			t := o.(*desc.Type)
			add(s.Database(), t.ID(), t.Owner, GrantsOn(s, t.ID()))
		}
		for o := range s.All(desc.ClassProc) {
			f := o.(*desc.Function)
			add(s.Database(), f.ID(), f.Owner, GrantsOn(s, f.ID()))
		}
		for o := range s.All(desc.ClassOperator) {
			add(s.Database(), o.ID(), o.(*desc.Operator).Owner, nil)
		}
		for o := range s.All(desc.ClassOpFamily) {
			add(s.Database(), o.ID(), o.(*desc.OperatorFamily).Owner, nil)
		}
		for o := range s.All(desc.ClassOpClass) {
			add(s.Database(), o.ID(), o.(*desc.OperatorClass).Owner, nil)
		}
		for _, class := range []types.OID{desc.ClassCollation, desc.ClassStatisticsObject, desc.ClassTSDictionary, desc.ClassTSConfig, desc.ClassConversion} {
			for o := range s.All(class) {
				add(s.Database(), o.ID(), o.(desc.PlacedObject).Place().Owner, nil)
			}
		}
		for _, class := range []types.OID{desc.ClassEventTrigger, desc.ClassPublication, desc.ClassSubscription, desc.ClassForeignWrapper, desc.ClassForeignServer} {
			for o := range s.All(class) {
				p := o.(desc.PlainObject).Common()
				add(s.Database(), o.ID(), p.Owner, p.Grants)
			}
		}
		for o := range s.All(desc.ClassUserMapping) {
			add(s.Database(), o.ID(), o.(*desc.UserMapping).Role, nil)
		}
		for o := range s.All(desc.ClassParameter) {
			add(0, o.ID(), desc.Superuser, o.(*desc.Parameter).Grants)
		}
		for o := range s.All(desc.ClassDefaultGrants) {
			g := o.(*desc.DefaultGrants)
			add(s.Database(), g.ID(), g.Role, g.Grants)
		}
		for o := range s.All(desc.ClassDatabase) {
			d := o.(*desc.Database)
			add(0, d.ID(), d.Owner, d.Grants)
		}
	}}
}
