package extscript

import (
	"context"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/executor/ddl"
	"datapunk/ext"
	"datapunk/sql/parser"
	"datapunk/types"
)

// Unrepaired returns the extensions that an earlier version has installed, and for which Repair has work.
func Unrepaired(c catalog.Snapshot, h ext.Host) (list []*desc.Extension) {
	for o := range c.All(desc.ClassExtension) {
		if e := o.(*desc.Extension); mayHaveDefaultGrants(e) || needsMigration(c, e) && canMigrate(h, e) {
			list = append(list, e)
		}
	}
	return list
}

func mayHaveDefaultGrants(e *desc.Extension) bool {
	return !e.NoDefaultGrants && privilege.InternalSchema(e, e.Schema, func(desc.ID) bool {
		return slices.ContainsFunc(e.Members, func(id desc.ID) bool { return id.Class == desc.ClassSchema })
	})
}

// RepairSettings keep the node's configuration and users' event triggers from stopping Repair.
var RepairSettings = map[string]string{"lock_timeout": "2s", "statement_timeout": "0", "transaction_timeout": "0",
	"default_transaction_read_only": "off", "event_triggers": "off"}

// Repair revokes the default privileges on an extension's internal objects, and migrates it. It returns the names of the objects
// that had such privileges.
func (in *Installer) Repair(ctx context.Context, e *desc.Extension) (revoked []string, err error) {
	w, err := in.env.CatalogWriter()
	if err == nil && mayHaveDefaultGrants(e) {
		revoked, err = in.revokeDefaults(ctx, w, e)
	}
	if err != nil {
		return nil, err
	}
	return revoked, in.migrate(ctx, w, e.OID, false)
}

func (in *Installer) revokeDefaults(ctx context.Context, w catalog.Writer, e *desc.Extension) ([]string, error) {
	statements, err := installScripts(e)
	if err != nil {
		return nil, err
	}
	return in.env.DDL(ctx, w).RevokeDefaults(e.OID, scriptGrants(w.Snapshot(), statements))
}

// installScripts parses the scripts that lead to the installed version of a bundled extension.
func installScripts(e *desc.Extension) (all []parser.Statement, err error) {
	c, err := ext.ParsePath("$system").Find(e.Name)
	if err != nil {
		return nil, err
	}
	steps, err := c.Installation(e.Version)
	if err != nil {
		return nil, err
	}
	from := ""
	for _, to := range steps {
		text, err := c.Script(from, to)
		if err != nil {
			return nil, err
		}
		list, err := parser.Parse(marker.ReplaceAllString(echo.ReplaceAllString(text, ""), "marker"))
		if err != nil {
			return nil, err
		}
		all, from = append(all, list...), to
	}
	return all, nil
}

var privilegeNames = map[string]desc.Privilege{"select": desc.Select, "insert": desc.Insert, "update": desc.Update, "delete": desc.Delete,
	"truncate": desc.Truncate, "references": desc.References, "usage": desc.Usage, "create": desc.Create, "execute": desc.Execute}

// grantClasses maps the object types of GRANT to the classes of privilege.Defaults.
var grantClasses = map[string]string{"OBJECT_TABLE": "rs", "OBJECT_SEQUENCE": "s", "OBJECT_SCHEMA": "n", "OBJECT_FUNCTION": "f",
	"OBJECT_PROCEDURE": "f", "OBJECT_ROUTINE": "f"}

// scriptGrants reads the GRANT statements of scripts.
func scriptGrants(c catalog.Snapshot, statements []parser.Statement) ddl.ScriptGrants {
	return func(class byte, schema, name string, grantee types.OID) (granted desc.Privilege) {
		role := "" // PUBLIC
		if r := c.Role(grantee); r != nil {
			role = r.Name
		}
		for _, st := range statements {
			g := st.Node.GetGrantStmt()
			if !g.GetIsGrant() || strings.IndexByte(grantClasses[g.Objtype.String()], class) < 0 {
				continue
			}
			on, to := false, false
			for _, o := range g.Objects {
				routine := o.GetObjectWithArgs().GetObjname()
				on = on || o.GetString_().GetSval() == schema || o.GetRangeVar().GetRelname() == name ||
					len(routine) > 0 && routine[len(routine)-1].GetString_().GetSval() == name
			}
			for _, r := range g.Grantees {
				to = to || r.GetRoleSpec().GetRolename() == role
			}
			if !on || !to {
				continue
			}
			if len(g.Privileges) == 0 {
				return privilege.Defaults[class].Owner
			}
			for _, p := range g.Privileges {
				if p := p.GetAccessPriv(); len(p.Cols) == 0 {
					granted |= privilegeNames[p.PrivName]
				}
			}
		}
		return granted
	}
}
