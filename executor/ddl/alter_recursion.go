package ddl

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/token"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	ddlbind "datapunk/sql/bind/ddl"
	"datapunk/sql/logical"
	"datapunk/types"
)

// runRecursively runs an ALTER TABLE action on a table and on its partitions or inheritance children. only is true for
// ALTER TABLE ONLY. below is true in the recursive calls, that is, for all but the table that the statement names.
func (x alterDDL) runRecursively(oid types.OID, a logical.Action, only, below bool) error {
	r := x.Writer.Snapshot().Relation(oid)
	if err := x.checkRecursion(r, a, only, below); err != nil {
		return err
	}
	add, _ := a.(*logical.AddColumn)
	if add != nil && len(r.Children) > 0 { // add the constraints once all descendants have the column
		plain := *add
		plain.Constraints = nil
		a = &plain
	}
	if below {
		if err := x.checkRelationOwner(r); err != nil {
			return err
		}
		if done, err := x.mergeIntoChild(r, a); done || err != nil {
			return err
		}
	}
	if drop, ok := a.(*logical.DropColumn); ok && !only && !below {
		if err := x.dropInheritedDefaults(r, drop.Name, map[types.OID]int16{}); err != nil {
			return err
		}
	}
	if err := x.runAction(oid, a); err != nil {
		return err
	}
	now := x.Writer.Snapshot().Relation(oid)
	if now == nil {
		return nil
	}
	for _, child := range r.Children {
		if !only && actionForChild(r, now, x.Writer.Snapshot().Relation(child), a) == nil {
			continue
		}
		if err := x.lock(child, lockModeFor(r, a)); err != nil {
			return err
		}
		c := x.Writer.Snapshot().Relation(child)
		if c == nil { // it was dropped meanwhile
			continue
		}
		if only {
			if err := x.makeLocal(c, a); err != nil {
				return err
			}
			continue
		}
		if next := actionForChild(r, now, c, a); next != nil {
			if err := x.runRecursively(child, next, false, true); err != nil {
				return err
			}
		}
	}
	if add != nil && len(r.Children) > 0 {
		return x.constraints().addConstraints(oid, add.Constraints, false)
	}
	return nil
}

// actionForChild translates an action to a child's column numbers and constraint names. It returns nil if the action
// does not apply to the child. r is the parent before the action, and now the parent after it.
func actionForChild(r, now, child *desc.Relation, a logical.Action) logical.Action {
	numbers := ddlbind.MapColumns(r, child)
	switch a := a.(type) {
	case *logical.AddColumn:
		n, col := now.Column(a.Column.Name)
		if n == 0 {
			return nil
		}
		next := *a
		next.Column = desc.Column{Name: col.Name, Type: col.Type, Mod: col.Mod, Collation: col.Collation, Dims: col.Dims, NotNull: col.BequeathsNotNull(),
			Default: ddlbind.RemapExpr(col.Default, numbers), Generated: col.Generated, Virtual: col.Virtual, Inherited: 1, Foreign: true,
			Storage: col.Storage, Compression: col.Compression, Shadow: col.Shadow}
		if next.Column.NotNull && col.NotNullDef.OID != 0 {
			next.Column.NotNullName, next.Column.NotNullDef.Foreign = col.NotNullName, true
		}
		next.Serial, next.IfNotExists = nil, false
		return &next
	case *logical.DropColumn:
		next := *a
		next.IfExists = true
		return &next
	case *logical.SetType:
		if was, has := &r.Columns[a.Column-1], &child.Columns[numbers[a.Column]-1]; was.Type != has.Type || was.Mod != has.Mod {
			return nil // already changed through another parent
		}
		next := *a
		next.Column, next.Using = numbers[a.Column], ddlbind.RemapExpr(a.Using, numbers)
		return &next
	case *logical.SetDefault:
		return &logical.SetDefault{Column: numbers[a.Column], Default: a.Default}
	case *logical.SetNotNull:
		return &logical.SetNotNull{Column: numbers[a.Column], NotNull: a.NotNull}
	case *logical.DropExpression:
		return &logical.DropExpression{Column: numbers[a.Column], IfExists: true}
	case *logical.SetColumnOption:
		if a.Options != nil {
			return nil
		}
		next := *a
		next.Column = numbers[a.Column]
		return &next
	case *logical.ValidateConstraint:
		if hasConstraint(child, a.Name) {
			return a
		}
	case *logical.AlterConstraint:
		for i := range r.ForeignKeys {
			if r.ForeignKeys[i].Name != a.Name {
				continue
			}
			if name := childConstraintName(child, r.ForeignKeys[i].OID); name != "" {
				next := *a
				next.Name = name
				return &next
			}
		}
	case *logical.DropConstraint:
		for _, k := range constraintsOf(r) {
			if k.name != a.Name {
				continue
			}
			if k.kind == 'c' {
				if slices.ContainsFunc(r.Checks, func(c desc.Check) bool { return c.OID == k.oid && c.NoInherit }) {
					return nil
				}
				return &logical.DropConstraint{Name: a.Name, IfExists: true, Cascade: a.Cascade}
			}
			if name := childConstraintName(child, k.oid); name != "" {
				return &logical.DropConstraint{Name: name, Cascade: a.Cascade}
			}
		}
	}
	return nil
}

// dropInheritedDefaults prepares DROP COLUMN on r, in case the column owns a sequence. The descendants' copies of the
// column have defaults that use the sequence and would block its drop, so they are removed first. lost counts for each
// descendant how many parents are dropping the column; its copy is dropped only if all of them do.
func (x alterDDL) dropInheritedDefaults(r *desc.Relation, column string, lost map[types.OID]int16) error {
	if n, _ := r.Column(column); n == 0 {
		return nil
	}
	return x.eachChild(r, func(child *desc.Relation) error {
		n, c := child.Column(column)
		if lost[child.OID]++; n == 0 || !c.Foreign || c.Inherited != lost[child.OID] {
			return nil
		}
		if token.Relations(c.Default) != nil && !c.Generated {
			if err := x.setDefault(child, &logical.SetDefault{Column: n}); err != nil {
				return err
			}
		}
		return x.dropInheritedDefaults(child, column, lost)
	})
}

// childConstraintName returns the name of the constraint that partition r has inherited from the parent's constraint
// with the OID whole, or "" if it has none.
func childConstraintName(r *desc.Relation, whole types.OID) string {
	for i := range r.Uniques {
		if r.Uniques[i].Parent == whole {
			return r.Uniques[i].Name
		}
	}
	for i := range r.ForeignKeys {
		if r.ForeignKeys[i].Parent == whole {
			return r.ForeignKeys[i].Name
		}
	}
	return ""
}

// mergeIntoChild handles an action on a child that also has the column or constraint locally or from another parent. It
// only adjusts the inheritance count, and reports whether that completes the action.
func (x alterDDL) mergeIntoChild(r *desc.Relation, a logical.Action) (done bool, err error) {
	switch a := a.(type) {
	case *logical.AddColumn:
		n, have := r.Column(a.Column.Name)
		if n == 0 {
			return false, nil
		}
		if err := x.checkChildColumn(r, have, &a.Column); err != nil {
			return true, err
		}
		x.notice(pgerr.SuccessfulCompletion, "merging definition of column \"%s\" for child \"%s\"", have.Name, r.Name)
		if a.Column.NotNullDef.Foreign {
			if err := x.addNotNull(r, have.Name, logical.SetNotNull{Name: a.Column.NotNullName, Declared: true}, false, true); err != nil {
				return true, err
			}
		}
		return true, x.changeRelation(r.OID, func(r *desc.Relation) { r.Columns[n-1].Inherited++ })
	case *logical.DropColumn:
		n, have := r.Column(a.Name)
		if n == 0 || have.Inherited == 1 && have.Foreign {
			return n == 0, x.disinherit(r.OID, n)
		}
		return true, x.disinherit(r.OID, n)
	case *logical.DropConstraint:
		at := slices.IndexFunc(r.Checks, func(c desc.Check) bool { return c.Name == a.Name })
		if at < 0 || r.Checks[at].Inherited <= 1 && r.Checks[at].Foreign {
			return false, nil
		}
		return true, x.changeRelation(r.OID, func(r *desc.Relation) { r.Checks[at].Inherited-- })
	}
	return false, nil
}

// disinherit decrements the inheritance count of column n (attinhcount).
func (x alterDDL) disinherit(table types.OID, n int16) error {
	if n == 0 {
		return nil
	}
	return x.changeRelation(table, func(r *desc.Relation) { r.Columns[n-1].Inherited-- })
}

// checkChildColumn checks that a child's column has the type and collation of its parent's.
func (x alterDDL) checkChildColumn(child *desc.Relation, c, parents *desc.Column) error {
	switch {
	case c.Type != parents.Type || c.Mod != parents.Mod:
		return pgerr.Newf(pgerr.DatatypeMismatch, "child table \"%s\" has different type for column \"%s\"", child.Name, c.Name)
	case c.Collation != parents.Collation:
		return pgerr.Newf(pgerr.CollationMismatch, "child table \"%s\" has different collation for column \"%s\"", child.Name, c.Name)
	}
	return nil
}

// makeLocal marks a child's column or constraint as local after ALTER TABLE ONLY has dropped it from the parent.
func (x alterDDL) makeLocal(c *desc.Relation, a logical.Action) error {
	switch a := a.(type) {
	case *logical.DropColumn:
		if n, _ := c.Column(a.Name); n != 0 {
			return x.changeRelation(c.OID, func(r *desc.Relation) { r.Columns[n-1].Inherited--; r.Columns[n-1].Foreign = false })
		}
	case *logical.DropConstraint:
		if at := slices.IndexFunc(c.Checks, func(k desc.Check) bool { return k.Name == a.Name }); at >= 0 {
			return x.changeRelation(c.OID, func(r *desc.Relation) { r.Checks[at].Inherited--; r.Checks[at].Foreign = false })
		}
	}
	return nil
}

// checkRecursion rejects an action that would make a table inconsistent with its parents, children or partition key.
func (x alterDDL) checkRecursion(r *desc.Relation, a logical.Action, only, below bool) error {
	refuse := func(format string, args ...any) error {
		return pgerr.Newf(pgerr.InvalidTableDefinition, format, args...)
	}
	only = only && len(r.Children) > 0
	column := func(n int16) *desc.Column { return &r.Columns[n-1] }
	keyed := func(n int16, name, verb string) error {
		if r.Partition == nil || !slices.ContainsFunc(r.Partition.Keys, func(k desc.PartitionKey) bool { return k.Column == n || k.Column == 0 && mentionsColumn(k.Expr, n) }) {
			return nil
		}
		return refuse("cannot %s column \"%s\" because it is part of the partition key of relation \"%s\"", verb, name, r.Name)
	}
	switch a := a.(type) {
	case *logical.AddColumn:
		switch {
		case only:
			return refuse("column must be added to child tables too")
		case a.Serial != nil && a.Serial.Identity && len(r.Children) > 0 && r.Partition == nil:
			return refuse("cannot recursively add identity column to table that has child tables")
		}
	case *logical.DropColumn:
		n, c := r.Column(a.Name)
		switch {
		case n == 0:
		case c.Inherited > 0 && !below:
			return refuse("cannot drop inherited column \"%s\"", a.Name)
		case only && r.Partition != nil:
			return refuse("cannot drop column from only the partitioned table when partitions exist")
		default:
			return keyed(n, a.Name, "drop")
		}
	case *logical.SetType:
		switch c := column(a.Column); {
		case a.Generated:
		case c.Inherited > 0 && !below:
			return refuse("cannot alter inherited column \"%s\"", c.Name)
		case only:
			return refuse("type of inherited column \"%s\" must be changed in child tables too", c.Name)
		case !below:
			if child := x.inheritsElsewhere(r, c.Name); child != nil {
				return refuse("cannot alter inherited column \"%s\" of relation \"%s\"", c.Name, child.Name)
			}
			fallthrough
		default:
			return keyed(a.Column, c.Name, "alter")
		}
	case *logical.SetNotNull:
		if a.NotNull {
			if only && r.Partition != nil {
				return x.checkChildrenNotNull(r, column(a.Column).Name)
			}
			return nil
		}
		if only && r.Partition != nil {
			return pgerr.New(pgerr.InvalidTableDefinition, "cannot remove constraint from only the partitioned table when partitions exist").WithHint("Do not specify the ONLY keyword.")
		}
		if r.Bound != nil && !below {
			if _, c := x.Writer.Snapshot().Relation(r.Parents[0]).Column(column(a.Column).Name); c != nil && c.NotNull {
				return refuse("column \"%s\" is marked NOT NULL in parent table", c.Name)
			}
		}
	case *logical.AddConstraintAction:
		if k := &a.Constraint; k.Kind == 'f' && r.Partition != nil {
			target := r
			if k.Target != 0 {
				target = x.Writer.Snapshot().Relation(k.Target)
			}
			if only {
				return pgerr.Newf(pgerr.WrongObjectType, "cannot use ONLY for foreign key on partitioned table \"%s\" referencing relation \"%s\"", r.Name, target.Name)
			}
		}
		if only && a.Constraint.Kind == 'p' && r.Partition != nil && !x.namesNotNulls() {
			if err := x.checkChildrenNotNull(r, a.Constraint.Columns...); err != nil {
				return err
			}
		}
		if only && (a.Constraint.Kind == 'c' && !a.Constraint.NoInherit) {
			return refuse("constraint must be added to child tables too")
		}
	case *logical.AlterConstraint:
		if only && r.Partition != nil && a.Enforced != nil {
			return pgerr.New(pgerr.InvalidTableDefinition, "constraint must be altered in child tables too").WithHint("Do not specify the ONLY keyword.")
		}
		for i := range r.ForeignKeys {
			if f := &r.ForeignKeys[i]; f.Name == a.Name && !below {
				return x.foreignKeys().checkNotDerived(r, f)
			}
		}
	case *logical.DropConstraint:
		if below {
			return nil
		}
		for i := range r.Checks {
			if r.Checks[i].Name == a.Name && r.Checks[i].Inherited > 0 {
				return refuse("cannot drop inherited constraint \"%s\" of relation \"%s\"", a.Name, r.Name)
			}
		}
		for _, k := range constraintsOf(r) {
			if k.name == a.Name && k.parent != 0 {
				return refuse("cannot drop inherited constraint \"%s\" of relation \"%s\"", a.Name, r.Name)
			}
			if i := x.Writer.Snapshot().Relation(k.index); k.name == a.Name && i != nil && i.Index.Parent != 0 {
				return x.drops().childIndexError(i)
			}
		}
		if only && r.Partition != nil && slices.ContainsFunc(r.Checks, func(k desc.Check) bool { return k.Name == a.Name }) {
			return pgerr.New(pgerr.InvalidTableDefinition, "cannot remove constraint from only the partitioned table when partitions exist").WithHint("Do not specify the ONLY keyword.")
		}
	}
	return nil
}

// checkChildrenNotNull checks that columns are already NOT NULL in all children, as SET NOT NULL with ONLY requires.
func (x alterDDL) checkChildrenNotNull(r *desc.Relation, columns ...string) error {
	for _, oid := range r.Children {
		child := x.Writer.Snapshot().Relation(oid)
		for _, name := range columns {
			if _, c := child.Column(name); c != nil && !c.NotNull {
				return pgerr.New(pgerr.InvalidTableDefinition, "constraint must be added to child tables too").
					WithDetail("Column \"%s\" of relation \"%s\" is not already NOT NULL.", name, child.Name).WithHint("Do not specify the ONLY keyword.")
			}
		}
	}
	return nil
}

// inheritsElsewhere returns a descendant of r that also inherits a column from outside r's hierarchy, or nil.
func (x alterDDL) inheritsElsewhere(r *desc.Relation, column string) *desc.Relation {
	family := r.InheritanceTree(x.Writer.Snapshot())
	parents := map[types.OID]int{}
	for _, member := range family {
		for _, child := range member.Children {
			parents[child]++
		}
	}
	for _, member := range family[1:] {
		if _, c := member.Column(column); c != nil && int(c.Inherited) > parents[member.OID] {
			return member
		}
	}
	return nil
}

// renameRecursively renames a column or constraint in a table and, once each, in the descendants that inherit it.
func (x alterDDL) renameRecursively(r *desc.Relation, u *logical.Rename) error {
	what := "column"
	if u.Part == logical.ConstraintPart {
		if k := x.namedNotNull(r, u.Old); k != nil {
			return x.renameNotNull(r, k, u, false)
		}
		what = "constraint"
	}
	family, parents := []types.OID{r.OID}, map[types.OID]int16{} // parents counts only those within the hierarchy
	for at := 0; at < len(family); at++ {
		r := x.Writer.Snapshot().Relation(family[at])
		if _, inherited := inheritanceOf(r, u); !inherited {
			continue
		}
		for _, oid := range r.Children {
			if parents[oid]++; parents[oid] > 1 {
				continue
			}
			if err := x.lock(oid, kv.AccessExclusive); err != nil {
				return err
			}
			if err := x.checkRelationOwner(x.Writer.Snapshot().Relation(oid)); err != nil {
				return err
			}
			family = append(family, oid)
		}
	}
	for _, oid := range family {
		if from, _ := inheritanceOf(x.Writer.Snapshot().Relation(oid), u); from > parents[oid] {
			return pgerr.Newf(pgerr.InvalidTableDefinition, "cannot rename inherited %s \"%s\"", what, u.Old)
		}
	}
	if len(family) > 1 && u.Only {
		return pgerr.Newf(pgerr.InvalidTableDefinition, "inherited %s \"%s\" must be renamed in child tables too", what, u.Old)
	}
	for _, oid := range family {
		r, err := x.Writer.Snapshot().Relation(oid), error(nil)
		if u.Part == logical.ColumnPart {
			err = x.renames().renameColumn(r, u)
		} else {
			err = x.renames().renameConstraint(r, u.Old, u.New)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// inheritanceOf returns from how many parents a table inherits the renamed column or constraint, and whether its
// children inherit it.
func inheritanceOf(r *desc.Relation, u *logical.Rename) (from int16, down bool) {
	if u.Part == logical.ColumnPart {
		if _, c := r.Column(u.Old); c != nil {
			from = c.Inherited
		}
		return from, true
	}
	if i := slices.IndexFunc(r.Checks, func(c desc.Check) bool { return c.Name == u.Old }); i >= 0 {
		return r.Checks[i].Inherited, !r.Checks[i].NoInherit
	}
	return 0, false
}
