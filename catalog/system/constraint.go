package system

import (
	"cmp"
	"slices"
	"strconv"

	"datapunk/catalog/desc"
	"datapunk/catalog/token"
	"datapunk/internal/compat"
	"datapunk/types"
)

// constraints is pg_constraint.
func constraints() Table {
	t := parts("pg_constraint", "conrelid", addConstraints)
	ofRelations := t.Fill
	t.Fill = func(r *Rows, s *Source) {
		for _, k := range loaded().checks {
			r.Add(k.oid, domainCheckName(k), InformationSchema, byte('c'), false, false, true, 0, k.domain.OID, 0, 0, 0, byte(' '), byte(' '), byte(' '),
				true, 0, false, nil, nil, nil, nil, nil, nil, nil, Marked(CheckOf, k.domain.OID, k.stored), true, false)
		}
		for o := range s.All(desc.ClassType) {
			addDomainConstraints(r, s, o.(*desc.Type))
		}
		ofRelations(r, s)
	}
	t.Find["contypid"] = func(r *Rows, s *Source, key Key) {
		if t, ok := s.Get(desc.ClassType, key.OID()).(*desc.Type); ok {
			addDomainConstraints(r, s, t)
		}
	}
	t.Find["confrelid"] = func(r *Rows, s *Source, key Key) {
		target := s.Relation(key.OID())
		if target == nil {
			return
		}
		for _, oid := range slices.Sorted(slices.Values(target.References)) {
			if from := s.Relation(oid); from != nil {
				addForeignKeys(r, s, from)
			}
		}
	}
	nonzero := func(_ *Source, key Key) bool { return key.Number != 0 }
	t.Finds["conrelid"], t.Finds["confrelid"] = nonzero, nonzero
	t.Finds["contypid"] = func(_ *Source, key Key) bool { return key.OID() >= desc.FirstUser }
	return t
}

func addDomainConstraints(r *Rows, s *Source, t *desc.Type) {
	if t.Domain == nil {
		return
	}
	if listsNotNull(s, t) {
		r.Add(t.OID, t.NotNullConstraint(), t.Schema, byte('n'), false, false, true, 0, t.OID, 0, 0, 0, byte(' '), byte(' '), byte(' '),
			true, 0, false, nil, nil, nil, nil, nil, nil, nil, nil, true, false)
	}
	for i := range t.Domain.Checks {
		k := &t.Domain.Checks[i]
		r.Add(k.OID, k.Name, t.Schema, byte('c'), false, false, !k.NotValid, 0, t.OID, 0, 0, 0, byte(' '), byte(' '), byte(' '),
			true, 0, false, nil, nil, nil, nil, nil, nil, nil, Marked(CheckOf, t.OID, k.Expr), true, false)
	}
}

func domainCheckName(k domainCheck) string {
	if k.domain.Name == "yes_or_no" {
		return "yes_or_no_check"
	}
	return k.domain.Name + "_domain_check"
}

func addConstraints(r *Rows, s *Source, c *desc.Relation) {
	for i := range c.Checks {
		k := &c.Checks[i]
		r.Add(k.OID, k.Name, c.Schema, byte('c'), false, false, !k.NotValid, c.OID, 0, 0, 0, 0, byte(' '), byte(' '), byte(' '),
			!k.Foreign, k.Inherited, k.NoInherit, asMentioned(k), nil, nil, nil, nil, nil, nil, k.Expr, !k.NotEnforced, false)
	}
	for _, k := range NotNulls(s, c) {
		r.Add(k.OID, k.Name, c.Schema, byte('n'), false, false, !k.NotValid, c.OID, 0, 0, 0, 0, byte(' '), byte(' '), byte(' '),
			!k.Foreign, k.Inherited, k.NoInherit, []int16{k.Column}, nil, nil, nil, nil, nil, nil, nil, true, false)
	}
	for i := range c.Uniques {
		k := &c.Uniques[i]
		kind := byte('u')
		if k.Primary {
			kind = 'p'
		}
		// An older pg_dump prints only an exclusion constraint by pg_get_constraintdef.
		if k.Operators != nil && !(k.Period && compat.TemporalKeyKind.In(s.Level())) {
			kind = 'x'
		}
		r.Add(k.OID, k.Name, c.Schema, kind, k.Deferrable, k.Deferred, true, c.OID, 0, k.Index, k.Parent, 0, byte(' '), byte(' '), byte(' '),
			k.Parent == 0, inherited(k.Parent), k.Parent == 0, k.Columns, nil, nil, nil, nil, nil, k.Operators, nil, true, k.Period)
	}
	for _, oid := range c.Triggers {
		if t := s.Get(desc.ClassTrigger, oid).(*desc.TriggerDef); t.Constraint != 0 {
			r.Add(t.Constraint, t.Name, c.Schema, byte('t'), t.Deferrable, t.Deferred, true, c.OID, 0, 0, 0, 0, byte(' '), byte(' '), byte(' '),
				true, 0, true, nil, nil, nil, nil, nil, nil, nil, nil, true, false)
		}
	}
	addForeignKeys(r, s, c)
}

func addForeignKeys(r *Rows, s *Source, c *desc.Relation) {
	for i := range c.ForeignKeys {
		k := &c.ForeignKeys[i]
		across, keys, own := foreignOperators(s, c, k)
		r.Add(k.OID, k.Name, c.Schema, byte('f'), k.Deferrable, k.Deferred, !k.NotValid, c.OID, 0, k.Index, k.Parent, k.Target,
			cmp.Or(k.OnUpdate, 'a'), cmp.Or(k.OnDelete, 'a'), cmp.Or(k.Match, 's'), k.Parent == 0, inherited(k.Parent), k.Parent == 0 && c.Partition == nil, k.Columns, k.Keys,
			across, keys, own, k.SetColumns, nil, nil, !k.NotEnforced, k.Period)
	}
}

// inherited returns coninhcount for a constraint with the given parent: 1, or 0 if there is none.
func inherited(parent types.OID) int {
	if parent != 0 {
		return 1
	}
	return 0
}

// foreignOperators are the operators key = column, key = key and column = column.
func foreignOperators(s *Source, c *desc.Relation, k *desc.ForeignKey) (across, keys, own []types.OID) {
	target := s.Relation(k.Target)
	if target == nil {
		return nil, nil, nil
	}
	for i, n := range k.Columns {
		column, key := s.typeOf(c.Columns[n-1].Type), s.typeOf(target.Columns[k.Keys[i]-1].Type)
		if column == nil || key == nil {
			return nil, nil, nil
		}
		if u := target.TemporalKey(k.Index); k.Period && u != nil && i == len(k.Columns)-1 {
			overlaps := u.Operators[i]
			return append(across, overlaps), append(keys, overlaps), append(own, overlaps)
		}
		across, keys, own = append(across, s.equalOperator(key, column)), append(keys, s.equalOperator(key, key)), append(own, s.equalOperator(column, column))
	}
	return across, keys, own
}

// equalOperator is EqualOperator, also for the types of extensions.
func (s *Source) equalOperator(key, value *types.Type) types.OID {
	const equal = 3 // btree's strategy
	if key.BaseType().Like == nil {
		return EqualOperator(key, value)
	}
	for o := range s.All(desc.ClassOpClass) {
		c := o.(*desc.OperatorClass)
		if c.Default && c.Method == "btree" && c.Input == key.BaseType().OID {
			if at := slices.IndexFunc(c.Operators, func(m desc.FamilyMember) bool { return m.Number == equal }); at >= 0 {
				return c.Operators[at].Object
			}
		}
	}
	return 0
}

// The functions of the triggers that check foreign keys (pg_proc), by action.
const (
	checkIns types.OID = 1644
	checkUpd types.OID = 1645
)

const checkUnique types.OID = 1250 // and of those of deferrable unique constraints

// rechecked reports whether a table has a deferrable unique constraint.
func rechecked(c *desc.Relation) bool {
	for i := range c.Uniques {
		if c.Uniques[i].Deferrable {
			return true
		}
	}
	return false
}

var onDelete = map[byte]types.OID{'a': 1654, 'r': 1648, 'c': 1646, 'n': 1650, 'd': 1652}
var onUpdate = map[byte]types.OID{'a': 1655, 'r': 1649, 'c': 1647, 'n': 1651, 'd': 1653}

// The bits of tgtype.
const (
	forRow    = 1
	onInsertB = 4
	onDeleteB = 8
	onUpdateB = 16
)

// TriggerOID returns the OID of one of the four triggers that a foreign key has in PostgreSQL. Here they exist only as catalog
// rows. Their OIDs are in the upper half of the range, which nothing else uses.
func TriggerOID(constraint types.OID, n int) types.OID {
	return 1<<31 | constraint<<2&(1<<31-1) | types.OID(n)
}

// WhichTrigger is the n of such a number.
func WhichTrigger(oid types.OID) int { return int(oid & 3) }

// hasTrigger reports whether a foreign key has trigger n of the four. A partition's copy has only the triggers of its own side.
func hasTrigger(k *desc.ForeignKey, n int) bool {
	return !k.NotEnforced && (k.Parent == 0 || k.Guard == (n < 2))
}

// triggers implements pg_trigger, with users' triggers and those of foreign keys. Of the latter, only checks and NO ACTION are
// deferrable.
func triggers() Table {
	return relations("pg_trigger", "tgrelid", func(r *Rows, s *Source, c *desc.Relation) {
		add := func(k *desc.ForeignKey, n int, relation, other, function types.OID, event int, deferrable bool) {
			if !hasTrigger(k, n) {
				return
			}
			oid, parent := TriggerOID(k.OID, n), types.OID(0)
			if k.Parent != 0 {
				parent = TriggerOID(k.Parent, n)
			}
			side := "a"
			if n > 1 {
				side = "c"
			}
			r.Add(oid, relation, parent, "RI_ConstraintTrigger_"+side+"_"+strconv.FormatUint(uint64(oid), 10), function, forRow|event, c.KeyEnabled(k.OID, n), true,
				other, k.Index, k.OID, deferrable && k.Deferrable, deferrable && k.Deferred, 0, []int16{}, []byte{}, nil, nil, nil)
		}
		for _, oid := range c.Triggers {
			t := s.Get(desc.ClassTrigger, oid).(*desc.TriggerDef)
			r.Add(t.OID, c.OID, t.Parent, t.Name, t.Function, int(t.Type), cmp.Or(t.Enabled, 'O'), false, t.From, 0, t.Constraint, t.Deferrable, t.Deferred,
				len(t.Args), append([]int16{}, t.Columns...), triggerArgs(t), Marked(WhenOf, c.OID, t.When), orNull(t.OldTable), orNull(t.NewTable))
		}
		for _, from := range c.References {
			if t := s.Relation(from); t != nil {
				for i := range t.ForeignKeys {
					if k := &t.ForeignKeys[i]; k.Target == c.OID {
						add(k, desc.TargetDeleted, c.OID, t.OID, onDelete[cmp.Or(k.OnDelete, 'a')], onDeleteB, cmp.Or(k.OnDelete, 'a') == 'a')
						add(k, desc.TargetUpdated, c.OID, t.OID, onUpdate[cmp.Or(k.OnUpdate, 'a')], onUpdateB, cmp.Or(k.OnUpdate, 'a') == 'a')
					}
				}
			}
		}
		for i := range c.Uniques {
			if u := &c.Uniques[i]; u.Deferrable {
				oid, name := TriggerOID(u.OID, 0), "Unique_ConstraintTrigger_"
				if u.Primary {
					name = "PK_ConstraintTrigger_"
				}
				r.Add(oid, c.OID, 0, name+strconv.FormatUint(uint64(oid), 10), checkUnique, forRow|onInsertB|onUpdateB, c.KeyEnabled(u.OID, 0), true,
					0, u.Index, u.OID, true, u.Deferred, 0, []int16{}, []byte{}, nil, nil, nil)
			}
		}
		for i := range c.ForeignKeys {
			k := &c.ForeignKeys[i]
			add(k, desc.KeyInserted, c.OID, k.Target, checkIns, onInsertB, true)
			add(k, desc.KeyUpdated, c.OID, k.Target, checkUpd, onUpdateB, true)
		}
	})
}

// triggerArgs returns pg_trigger.tgargs: the arguments, each terminated by a zero byte.
func triggerArgs(t *desc.TriggerDef) []byte {
	b := []byte{}
	for _, a := range t.Args {
		b = append(append(b, a...), 0)
	}
	return b
}

// asMentioned lists the columns of a check in the order in which its expression names them.
func asMentioned(k *desc.Check) []int16 {
	order, list := token.Columns(k.Expr), slices.Clone(k.Columns)
	place := func(column int16) int {
		if column < 0 {
			column = desc.TableColumn // tableoid, the only system column that a check may have
		}
		return slices.Index(order, column)
	}
	slices.SortStableFunc(list, func(a, b int16) int { return place(a) - place(b) })
	return list
}

func isEnforced(k desc.ForeignKey) bool { return !k.NotEnforced }
