package auth

import (
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	extobject "datapunk/ext/object"
	"datapunk/internal/pgerr"
)

// The dump of an earlier release brings back what the extension's migration has repaired, so the repairs run again: after the dump's
// default privileges, which follow all its grants, and when the database is prepared. The option repairedRow marks a database that
// needs none, and a label says so in its dumps, also in those without rows.

var repairs = []string{closingMigration, erasingMigration}

const (
	repairedRow = "repaired"
	// markingMigration leaves a new installation unmarked, since it may be the start of a restore.
	markingMigration = "INSERT INTO datapunk_auth.options SELECT '" + repairedRow + "', 'true' WHERE EXISTS (TABLE datapunk_auth.options) ON CONFLICT DO NOTHING;"
)

func setRepaired(s ext.Session, repaired bool) error {
	sql := "DELETE FROM datapunk_auth.options WHERE name = $1"
	if repaired {
		sql = "INSERT INTO datapunk_auth.options VALUES ($1, 'true') ON CONFLICT DO NOTHING"
	}
	_, err := ext.SystemIfInstalled(s, extension, sql, repairedRow)
	return err
}

func isRepaired(s ext.Session) (bool, error) {
	rows, err := ext.SystemIfInstalled(s, extension, "SELECT 1 FROM datapunk_auth.options WHERE name = $1", repairedRow)
	return len(rows) > 0, err
}

func isMigrated(c catalog.Snapshot) bool {
	e, _ := c.Find(desc.Lookup{Class: desc.ClassExtension, Name: extension}).(*desc.Extension)
	return e != nil && e.Migrations > 0
}

// repairRestored runs the repairs and marks the database if the extension has come from the dump of an earlier release, and reports whether it has.
func repairRestored(s ext.Session) (bool, error) {
	c, err := s.Catalog()
	if err != nil || !isMigrated(c) {
		return false, err
	} else if repaired, err := isRepaired(s); repaired || err != nil {
		return false, err
	} else if err := setRepaired(s, true); err != nil { // the repairs skip an installation without options
		return false, err
	}
	return true, s.As(desc.Superuser, func() (err error) {
		for i := 0; i < len(repairs) && err == nil; i++ {
			_, err = s.Run(ext.Query{SQL: repairs[i]})
		}
		return err
	})
}

var repairedCarrier = extobject.Carrier{
	Dump: func(d extobject.Dump, add func(desc.ID, any)) error {
		repaired, err := isRepaired(d.Session)
		if schema := d.Catalog.Find(desc.Lookup{Class: desc.ClassSchema, Name: "auth"}); repaired && schema != nil {
			if users := d.Catalog.RelationNamed(schema.ID().OID, "users"); users != nil { // schemas precede extensions in a dump
				add(users.ID(), repairedRow)
			}
		}
		return err
	},
	Restore: func(s ext.Session, _ []byte) error {
		if installed, err := ext.Installed(s, extension); !installed {
			return err
		} else if repaired, err := isRepaired(s); repaired || err != nil {
			return err
		} else if !s.Superuser() {
			return pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to restore the settings of sign-in")
		}
		return setRepaired(s, true)
	},
}

// grantsToClients reports whether a statement gives default privileges in the schema public to the roles of browsers.
func grantsToClients(n *pg.AlterDefaultPrivilegesStmt) bool {
	return n.GetAction().GetIsGrant() && slices.ContainsFunc(n.Action.Grantees, func(role *pg.Node) bool {
		name := role.GetRoleSpec().GetRolename()
		return name == "anon" || name == "authenticated"
	}) && slices.ContainsFunc(n.Options, func(option *pg.Node) bool {
		return slices.ContainsFunc(option.GetDefElem().GetArg().GetList().GetItems(), func(schema *pg.Node) bool { return schema.GetString_().GetSval() == "public" })
	})
}

var restoreHook = &ext.UtilityHook{
	Wants: func(n *pg.Node) bool {
		return n.GetCreateExtensionStmt().GetExtname() == extension || grantsToClients(n.GetAlterDefaultPrivilegesStmt())
	},
	Run: func(s ext.Session, n *pg.Node, next func(*pg.Node) (string, error)) (string, error) {
		tag, err := next(n)
		switch {
		case err != nil || s.Setting("check_function_bodies") != "off" || s.Setting("row_security") != "off": // no script of pg_dump
		case n.GetCreateExtensionStmt() == nil:
			var closed bool
			if closed, err = repairRestored(s); closed && err == nil {
				err = setRepaired(s, false) // the dump has more of them
				s.Notice(&ext.Error{Severity: "WARNING", Code: pgerr.Warning, Hint: "If your migrations rely on them, run datapunk app init --default-grants.",
					Message: "the default privileges of anon and authenticated are not restored from the dump of an earlier release"})
			}
		case s.Superuser(): // the database may have been prepared before
			err = setRepaired(s, false)
		}
		return tag, err
	},
}
