package introspect

import (
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	"datapunk/sql/conceal"
	"datapunk/sql/logical"
	"datapunk/types"
)

// privilegeBits are the names of privileges.
var privilegeBits = map[string]desc.Privilege{"INSERT": desc.Insert, "SELECT": desc.Select, "UPDATE": desc.Update, "DELETE": desc.Delete,
	"TRUNCATE": desc.Truncate, "REFERENCES": desc.References, "TRIGGER": desc.Trigger, "RULE": 0, "EXECUTE": desc.Execute, "USAGE": desc.Usage,
	"CREATE": desc.Create, "TEMPORARY": desc.Temporary, "TEMP": desc.Temporary, "CONNECT": desc.Connect, "SET": desc.SetParameter, "ALTER SYSTEM": desc.AlterSystem,
	"MAINTAIN": desc.Maintain}

// Has answers the has_*_privilege family.
func (n Inspector) Has(role types.OID, class string, object types.OID, column int16, wanted string) (has, found bool, err error) {
	snapshot, err := n.env.Catalog()
	if err != nil {
		return false, false, err
	}
	wanted, option := strings.CutSuffix(wanted, " WITH GRANT OPTION")
	if class == "role" {
		if snapshot.Role(object) == nil {
			return false, false, nil
		}
		switch {
		case option:
			return privilege.Admin(snapshot, role, object), true, nil
		case wanted == "SET":
			return privilege.CanSet(snapshot, role, object), true, nil
		case wanted == "MEMBER":
			return privilege.Member(snapshot, role, object), true, nil
		}
		return privilege.Inherits(snapshot, role, object), true, nil
	}
	bit := privilegeBits[wanted]
	test := func(owner types.OID, letter byte, grants []desc.Grant) bool {
		held, grantable := privilege.HeldOn(snapshot, role, owner, letter, grants, object)
		if option { // an owner always keeps the grant option
			held = grantable
		}
		return held&bit == bit && bit != 0
	}
	switch class {
	case "table", "sequence", "column", "any_column":
		rel := snapshot.Relation(object)
		if rel == nil {
			return false, false, nil
		}
		if class == "sequence" && rel.Kind != desc.SequenceKind {
			return false, false, pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not a sequence", rel.Name)
		}
		has, found, err = n.hasColumn(snapshot, rel, class, column, test)
		return has || found && !option && heldByTag(snapshot, role, rel, class, column)&bit != 0, found, err
	case "database":
		if d, ok := snapshot.Get(desc.ClassDatabase, object).(*desc.Database); ok {
			return test(d.Owner, 'd', d.Grants), true, nil
		}
	case "schema":
		if x := snapshot.Schema(object); x != nil {
			return test(x.Owner, 'n', x.Grants), true, nil
		}
	case "function":
		if f := n.env.Functions(snapshot).Func(object); f != nil {
			return test(system.OwnerOf(snapshot, object, f.Owner), 'f', system.GrantsOn(snapshot, desc.ID{Class: desc.ClassProc, OID: object})), true, nil
		}
	case "type":
		if t := snapshot.Type(object); t != nil {
			return test(t.Owner, 'T', system.GrantsOn(snapshot, desc.ID{Class: desc.ClassType, OID: object})), true, nil
		}
	case "language":
		if n.CatalogRow(snapshot, desc.ClassLanguage, object) != nil {
			return test(desc.Superuser, 'l', system.GrantsOn(snapshot, desc.ID{Class: desc.ClassLanguage, OID: object})), true, nil
		}
	case "tablespace":
		if t, ok := snapshot.Get(desc.ClassTablespace, object).(*desc.Tablespace); ok {
			return test(t.Owner, 't', t.Grants), true, nil
		}
		if n.CatalogRow(snapshot, desc.ClassTablespace, object) != nil {
			return test(desc.Superuser, 't', system.GrantsOn(snapshot, desc.ID{Class: desc.ClassTablespace, OID: object})), true, nil
		}
	case "foreign_data_wrapper":
		if w, ok := snapshot.Get(desc.ClassForeignWrapper, object).(*desc.ForeignWrapper); ok {
			return test(w.Owner, 'F', w.Grants), true, nil
		}
	case "server":
		if f, ok := snapshot.Get(desc.ClassForeignServer, object).(*desc.ForeignServer); ok {
			return test(f.Owner, 'S', f.Grants), true, nil
		}
	default:
		if name, ok := strings.CutPrefix(class, "parameter "); ok {
			return test(desc.Superuser, 'p', privilege.Parameter(snapshot, name).Grants), true, nil
		}
	}
	return false, false, nil
}

// heldByTag returns what grants by tag add to the answer of hasColumn.
func heldByTag(snapshot catalog.Snapshot, role types.OID, rel *desc.Relation, class string, column int16) desc.Privilege {
	if rel.Kind == desc.SequenceKind {
		return 0
	}
	held := privilege.ByTag(snapshot, role, rel.OID, 0)
	for n := range rel.Numbers() {
		if class == "any_column" || class == "column" && n == column {
			held |= privilege.ByTag(snapshot, role, rel.OID, n)
		}
	}
	return held
}

// hasColumn tests a relation's own privileges, then those of its columns.
func (n Inspector) hasColumn(snapshot catalog.Snapshot, rel *desc.Relation, class string, column int16, test func(types.OID, byte, []desc.Grant) bool) (has, found bool, err error) {
	letter := byte('r')
	if rel.Kind == desc.SequenceKind {
		letter = 's'
	}
	live := func(i int) bool {
		if rel.Index != nil {
			return i > 0 && i <= len(rel.Index.Keys)+len(rel.Index.Include)
		}
		return i > 0 && i <= len(rel.Columns) && !rel.Columns[i-1].Dropped
	}
	if class == "column" && column > 0 && !live(int(column)) {
		return false, false, nil
	}
	if test(rel.Owner, letter, rel.Grants) {
		return true, true, nil
	}
	for i := range rel.Columns {
		if c := &rel.Columns[i]; !c.Dropped && c.Grants != nil && (class == "any_column" || class == "column" && int(column) == i+1) {
			if test(rel.Owner, 'c', c.Grants) {
				return true, true, nil
			}
		}
	}
	return false, true, nil
}

// CheckPrivileges performs a statement's privilege checks.
func (n Inspector) CheckPrivileges(snapshot catalog.Snapshot, needs []*logical.Need) error {
	for _, need := range needs {
		if need.Function != 0 {
			f := n.env.Functions(snapshot).Func(need.Function)
			if err := bind.MayCall(snapshot, need.As, f); err != nil {
				return err
			}
			if need.Function < desc.FirstUser && f != nil && conceal.Function(f.Name) && n.env.ConcealsSecrets() {
				return conceal.Refusal("the server's files")
			}
			continue
		}
		rel := snapshot.At(need.Level).Relation(need.Relation)
		if rel == nil {
			continue
		}
		if held, _ := privilege.Relation(rel).Held(snapshot, need.As); !columnsHeld(snapshot, need, rel, held) {
			return privilege.Relation(rel).Denied()
		}
		// System catalogs are checked when they are scanned, since views such as pg_user name a secret column without returning it.
		if rel.Schema == types.PgCatalog || !conceal.Column(snapshot, rel, 0) || !n.env.ConcealsSecrets() {
			continue
		}
		for _, c := range need.Columns {
			if c.Privilege&desc.Select != 0 && conceal.Column(snapshot, rel, c.Column) {
				return conceal.ColumnRefusal(rel, c.Column)
			}
		}
	}
	return nil
}

// columnsHeld reports whether column privileges cover what the role lacks on the relation: on each column used, or on any if none
// is.
func columnsHeld(snapshot catalog.Snapshot, need *logical.Need, rel *desc.Relation, held desc.Privilege) bool {
	missing := need.Privilege &^ held
	if missing&^(desc.Select|desc.Insert|desc.Update|desc.References) != 0 {
		return false
	}
	on := func(column int16) desc.Privilege { return privilege.HasColumn(snapshot, need.As, rel, column) }
	for bit := desc.Insert; bit <= missing; bit <<= 1 {
		if missing&bit == 0 {
			continue
		}
		named, any := false, false
		for _, c := range need.Columns {
			if c.Privilege&bit != 0 {
				if named = true; on(c.Column)&bit == 0 {
					return false
				}
			}
		}
		for n := range rel.Numbers() {
			any = any || n > 0 && on(n)&bit != 0
		}
		if !named && !any {
			return false
		}
	}
	return true
}
