package compliance

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/ext"
	"datapunk/feature/schema/branch"
	"datapunk/internal/sliceutil"
	"datapunk/internal/textutil"
	"datapunk/types"
	"datapunk/types/safesql"
)

// userReferences are the columns that refer to auth.users without a foreign key, as in Supabase.
var userReferences = []struct{ extension, schema, table, column string }{
	{"datapunk_storage", "storage", "objects", "owner"},
	{"datapunk_storage", "storage", "objects", "owner_id"},
	{"datapunk_auth", "auth", "flow_state", "user_id"},
}

// addImplied adds those references as links, unless a foreign key declares them.
func (g *graph) addImplied(t *table) {
	if t.name != usersTable {
		return
	}
	for _, ref := range userReferences {
		schema := g.catalog.Find(desc.Lookup{Class: desc.ClassSchema, Name: ref.schema})
		if schema == nil || g.catalog.Find(desc.Lookup{Class: desc.ClassExtension, Name: ref.extension}) == nil {
			continue
		}
		r := g.catalog.RelationNamed(schema.ID().OID, ref.table)
		declared := func(l *link) bool { return l.child.OID == r.OID && !l.implied }
		if r == nil || r.Number(ref.column) == 0 || slices.ContainsFunc(t.children, declared) {
			continue
		}
		cast := textCast
		if _, column := r.Column(ref.column); column.Type == types.OIDUUID {
			cast = "pg_catalog.uuid"
		}
		l := &link{name: ref.column, child: g.table(r), parent: t, declaredOn: r, target: t.Relation, implied: true,
			columns: []string{ref.column}, keys: []string{"id"}, casts: []string{cast},
			operators: []string{"OPERATOR(pg_catalog.=)"}, seen: map[string]bool{}}
		t.children, l.child.parents = append(t.children, l), append(l.child.parents, l)
	}
}

// addBorrowed adds the borrowed keys that refer to a table as links.
func (g *graph) addBorrowed(t *table) error {
	for _, k := range g.borrowed {
		r, target := g.catalog.Relation(k.Table), g.catalog.Relation(k.Target)
		if r == nil || target == nil || partition.Root(g.catalog, target).OID != t.OID || g.isFileContent(r, t) {
			continue
		}
		l := &link{name: strings.Join(k.Columns, ", "), child: g.table(r), parent: t, declaredOn: r, target: target, implied: true,
			columns: k.Columns, keys: k.Keys, seen: map[string]bool{}}
		for i, name := range k.Columns {
			_, column := r.Column(name)
			_, key := target.Column(k.Keys[i])
			cast := g.catalog.Type(key.Type).BaseType().OID
			for _, oid := range []types.OID{cast, g.catalog.Type(column.Type).BaseType().OID} {
				if oid == types.OIDText || oid == types.OIDVarchar {
					cast = types.OIDText
				}
			}
			rows, err := g.s.System("SELECT format('%s.%I', typnamespace::regnamespace, typname) FROM pg_type WHERE oid = $1::oid", cast)
			if err != nil {
				return err
			}
			l.casts, l.operators = append(l.casts, safesql.Unchecked(rows[0].Text(0)).String()), append(l.operators, "OPERATOR(pg_catalog.=)")
		}
		t.children, l.child.parents = append(t.children, l), append(l.child.parents, l)
	}
	return nil
}

// impliedKeys implements branch.Erasure.Implied.
func impliedKeys(c catalog.Snapshot, r *desc.Relation) (keys []desc.ForeignKey) {
	for _, ref := range userReferences {
		if r.Name != ref.table || c.Schema(r.Schema).Name != ref.schema || r.Number(ref.column) == 0 {
			continue
		}
		auth := c.Find(desc.Lookup{Class: desc.ClassSchema, Name: "auth"})
		if auth == nil || c.Find(desc.Lookup{Class: desc.ClassExtension, Name: ref.extension}) == nil {
			continue
		}
		if users := c.RelationNamed(auth.ID().OID, "users"); users != nil && users.Number("id") != 0 && !slices.Contains(users.References, r.OID) {
			keys = append(keys, desc.ForeignKey{Columns: []int16{r.Number(ref.column)}, Target: users.OID, Keys: []int16{users.Number("id")}})
		}
	}
	return keys
}

// isFileContent reports whether a table has the contents of stored files. Several files can share one, so the storage
// service frees it after the last of them.
func (g *graph) isFileContent(r *desc.Relation, parent *table) bool {
	return r.Schema == parent.Schema && r.Name == "contents" &&
		slices.ContainsFunc(parent.parents, func(l *link) bool { return l.implied && g.catalog.Schema(l.child.Schema).Name == "storage" })
}

// freesFileContent implements branch.Erasure.Completes.
func freesFileContent(c catalog.Snapshot, t *desc.TriggerDef) bool {
	return t.Name == "detach_content" && c.Schema(c.Relation(t.Table).Schema).Name == "storage"
}

// applicationResidue returns what file storage keeps of the deleted rows.
func applicationResidue(deleted map[string]int64) (list []residue) {
	if deleted["storage.objects"] > 0 {
		list = append(list, residue{Place: "file contents", State: "remains",
			Detail: "The deleted files are no longer served, but their bytes are in storage.chunks.",
			Until:  "the next sweep, or datapunk.sweep_storage; a copy that another user has made keeps them"})
	}
	return list
}

const usersTable = "auth.users"

func hasSignIn(c catalog.Snapshot) bool {
	return c.Find(desc.Lookup{Class: desc.ClassExtension, Name: "datapunk_auth"}) != nil
}

// signInRecords implements branch.Erasure.Records for the tables of deleteSignInRecords.
func signInRecords(c catalog.Snapshot, r *desc.Relation) *branch.Records {
	switch {
	case r.Name == "audit_log_entries" && c.Schema(r.Schema).Name == "auth" && hasSignIn(c):
		return &branch.Records{Subjects: usersTable, Column: "payload", Key: func(payload string) string {
			var entry struct {
				Actor  string `json:"actor_id"`
				Traits struct {
					User string `json:"user_id"`
				} `json:"traits"`
			}
			_ = json.Unmarshal([]byte(payload), &entry) // a member of another type names no user
			return cmp.Or(entry.Traits.User, entry.Actor)
		}}
	case r.Name == "mail" && c.Schema(r.Schema).Name == "datapunk_auth" && hasSignIn(c):
		return &branch.Records{Subjects: usersTable, Column: "recipient", Addresses: []string{"email", "email_change"}, Created: "created"}
	}
	return nil
}

// eraseSignInRecords deletes the records of the users that are about to be erased.
func (g *graph) eraseSignInRecords() (map[string]int64, error) {
	at := slices.IndexFunc(g.tables, func(t *table) bool { return t.name == usersTable })
	if at < 0 || !hasSignIn(g.catalog) {
		return nil, nil
	}
	users, args := g.tables[at], g.arguments()
	conditions := g.owned(users, args)
	if conditions == nil {
		return nil, nil
	}
	var ids, addresses []string
	_, err := g.s.Run(ext.Query{SQL: "SELECT id, email, email_change FROM " + users.scan + " t WHERE " + strings.Join(conditions, " OR "), Args: *args,
		Each: func(r ext.Row) error {
			ids, addresses = append(ids, r.Text(0)), append(addresses, r.Text(1), r.Text(2))
			return nil
		}})
	if err != nil || ids == nil {
		return nil, err
	}
	return deleteSignInRecords(g.s, g.catalog, users.Relation, ids, addresses)
}

// deleteSignInRecords deletes the audit entries and mails of some users, and returns their numbers by table.
func deleteSignInRecords(s ext.Session, c catalog.Snapshot, users *desc.Relation, ids, addresses []string) (_ map[string]int64, err error) {
	deleted := map[string]int64{}
	if log := c.RelationNamed(users.Schema, "audit_log_entries"); log != nil {
		err = s.As(log.Owner, func() (err error) { // the entries also have the user's former addresses
			deleted["auth.audit_log_entries"], err = s.Run(ext.Query{Unforced: true, Args: []any{textutil.JSON(ids)}, SQL: `DELETE FROM auth.audit_log_entries
				WHERE coalesce(payload #>> '{traits,user_id}', payload ->> 'actor_id') IN (SELECT json_array_elements_text($1::json))
				RETURNING coalesce(payload #>> '{traits,user_email}', payload ->> 'actor_username')`,
				Each: func(r ext.Row) error { addresses = append(addresses, r.Text(0)); return nil }})
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	row, err := firstRow(s, `SELECT pg_catalog.json_agg(DISTINCT address) FROM pg_catalog.json_array_elements_text($1::pg_catalog.json) address
		WHERE NOT EXISTS (SELECT FROM `+scanOf(c, users)+` t WHERE t.email OPERATOR(pg_catalog.=) address
			AND NOT $2::pg_catalog.jsonb OPERATOR(pg_catalog.?) t.id::pg_catalog.text)`, textutil.JSON(addresses), textutil.JSON(ids))
	if err != nil {
		return nil, err
	}
	mails, err := s.System("DELETE FROM datapunk_auth.mail WHERE recipient IN (SELECT json_array_elements_text($1::json)) RETURNING 1", row[0])
	deleted["datapunk_auth.mail"] = int64(len(mails))
	maps.DeleteFunc(deleted, func(_ string, n int64) bool { return n == 0 })
	return deleted, err
}

// deleteStrayRecords deletes the records of a user whose row is gone. Its addresses may have gone with it, so a branch loses the
// mail to all that no user has.
func deleteStrayRecords(s ext.Session, c catalog.Snapshot, users *desc.Relation, id string) error {
	addresses := []string{}
	if c.Get(desc.ClassDatabase, c.Database()).(*desc.Database).Root != 0 {
		rows, err := s.System("SELECT DISTINCT recipient FROM datapunk_auth.mail")
		if err != nil {
			return err
		}
		_, err = s.Run(ext.Query{SQL: "SELECT pg_catalog.json_array_elements_text($1::pg_catalog.json) EXCEPT SELECT email_change FROM " + scanOf(c, users),
			Args: []any{textutil.JSON(append([]string{}, sliceutil.Map(rows, func(r ext.Row) string { return r.Text(0) })...))},
			Each: func(r ext.Row) error { addresses = append(addresses, r.Text(0)); return nil }})
		if err != nil {
			return err
		}
	}
	_, err := deleteSignInRecords(s, c, users, []string{id}, addresses)
	return err
}
