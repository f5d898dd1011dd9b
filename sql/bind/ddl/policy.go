package ddl

import (
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	"datapunk/sql/logical"
	"datapunk/types"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// policyCommands are the codes of pg_policy.polcmd.
var policyCommands = map[string]byte{"all": '*', "select": 'r', "insert": 'a', "update": 'w', "delete": 'd'}

// createPolicy binds CREATE POLICY.
func (b *Binder) createPolicy(n *pg.CreatePolicyStmt) (logical.Utility, error) {
	p := desc.Policy{Name: n.PolicyName, Command: policyCommands[n.CmdName], Restrictive: !n.Permissive}
	switch {
	case (p.Command == 'r' || p.Command == 'd') && n.WithCheck != nil:
		return nil, pgerr.New(pgerr.SyntaxError, "WITH CHECK cannot be applied to SELECT or DELETE")
	case p.Command == 'a' && n.Qual != nil:
		return nil, pgerr.New(pgerr.SyntaxError, "only WITH CHECK expression allowed for INSERT")
	}
	var err error
	if p.Roles, err = b.policyRoles(n.Roles); err != nil {
		return nil, err
	}
	rel, err := b.policyTable(n.Table)
	if err == nil {
		err = b.StorePolicy(rel, &p, n.Qual, n.WithCheck)
	}
	return &logical.ChangeParts{What: "CREATE POLICY", Bound: rel, Change: func(r *desc.Relation) error {
		if r.Policy(p.Name) != nil {
			return policyExists(r, p.Name)
		}
		r.Policies = append(r.Policies, p)
		return nil
	}}, err
}

// alterPolicy binds ALTER POLICY.
func (b *Binder) alterPolicy(n *pg.AlterPolicyStmt) (logical.Utility, error) {
	rel, err := b.policyTable(n.Table)
	if err != nil {
		return nil, err
	}
	old := rel.Policy(n.PolicyName)
	if old == nil {
		return nil, noPolicy(rel, n.PolicyName)
	}
	p := *old
	switch {
	case (p.Command == 'r' || p.Command == 'd') && n.WithCheck != nil:
		return nil, pgerr.New(pgerr.SyntaxError, "only USING expression allowed for SELECT, DELETE")
	case p.Command == 'a' && n.Qual != nil:
		return nil, pgerr.New(pgerr.SyntaxError, "only WITH CHECK expression allowed for INSERT")
	}
	if len(n.Roles) > 0 {
		if p.Roles, err = b.policyRoles(n.Roles); err != nil {
			return nil, err
		}
	}
	err = b.StorePolicy(rel, &p, n.Qual, n.WithCheck)
	return &logical.ChangeParts{What: "ALTER POLICY", Bound: rel, Change: func(r *desc.Relation) error {
		now := r.Policy(p.Name)
		if now == nil {
			return noPolicy(r, p.Name)
		}
		*now = p
		return nil
	}}, err
}

// renamePolicy binds ALTER POLICY … RENAME.
func (b *Binder) renamePolicy(n *pg.RenameStmt) (logical.Utility, error) {
	rel, err := b.policyTable(n.Relation)
	return &logical.ChangeParts{What: "ALTER POLICY", Bound: rel, Change: func(r *desc.Relation) error {
		p := r.Policy(n.Subname)
		switch {
		case r.Policy(n.Newname) != nil:
			return policyExists(r, n.Newname)
		case p == nil:
			return noPolicy(r, n.Subname)
		}
		p.Name = n.Newname
		return nil
	}}, err
}

// dropPolicy binds DROP POLICY.
func (b *Binder) dropPolicy(n *pg.DropStmt) (logical.Utility, error) {
	parts := bind.Names(n.Objects[0].GetList().GetItems())
	name := parts[len(parts)-1]
	c := &logical.ChangeParts{What: "DROP POLICY"}
	if c.Missing = b.missingTable(parts[:len(parts)-1]); c.Missing != "" && n.MissingOk {
		return c, nil
	}
	rel, err := b.policyTable(rangeVar(parts[:len(parts)-1]))
	switch {
	case err != nil:
		return nil, err
	case rel.Policy(name) == nil && n.MissingOk:
		c.Missing = "policy \"" + name + "\" for relation \"" + strings.Join(parts[:len(parts)-1], ".") + "\""
		return c, nil
	case rel.Policy(name) == nil:
		return nil, noPolicy(rel, name)
	}
	c.Bound, c.Change = rel, func(r *desc.Relation) error {
		r.Policies = slices.DeleteFunc(r.Policies, func(p desc.Policy) bool { return p.Name == name })
		return nil
	}
	return c, nil
}

// policyTable finds the table of a statement about policies.
func (b *Binder) policyTable(n *pg.RangeVar) (*desc.Relation, error) {
	rel, err := b.Named(n)
	switch {
	case err != nil:
		return nil, err
	case rel.OID < desc.FirstUser && !privilege.Inherits(b.Catalog, b.User, rel.Owner):
		return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "must be owner of table %s", rel.Name)
	case rel.OID < desc.FirstUser:
		return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied: \"%s\" is a system catalog", rel.Name)
	case rel.Kind != desc.Table:
		return nil, pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not a table", rel.Name)
	}
	return rel, nil
}

func policyExists(r *desc.Relation, name string) error {
	return pgerr.Newf(pgerr.DuplicateObject, "policy \"%s\" for table \"%s\" already exists", name, r.Name)
}

func noPolicy(r *desc.Relation, name string) error {
	return pgerr.Newf(pgerr.UndefinedObject, "policy \"%s\" for table \"%s\" does not exist", name, r.Name)
}

// policyRoles returns the roles to which a policy applies. 0 is PUBLIC.
func (b *Binder) policyRoles(list []*pg.Node) ([]types.OID, error) {
	var roles []types.OID
	for _, n := range list {
		if n.GetRoleSpec().Roletype == pg.RoleSpecType_ROLESPEC_PUBLIC {
			if len(list) > 1 && b.Notice != nil {
				e := pgerr.New(pgerr.InvalidParameterValue, "ignoring specified roles other than PUBLIC").WithHint("All roles are members of the PUBLIC role.")
				e.Severity = "WARNING"
				b.Notice(e)
			}
			return []types.OID{0}, nil
		}
		role, err := b.role(n.GetRoleSpec())
		if err != nil {
			return nil, err
		}
		roles = append(roles, role)
	}
	if len(roles) == 0 {
		roles = []types.OID{0}
	}
	return roles, nil
}

// rowSecurityActions are the actions of ALTER TABLE on row-level security.
var rowSecurityActions = func() map[pg.AlterTableType]*logical.SetSecurity {
	on, off := true, false
	return map[pg.AlterTableType]*logical.SetSecurity{
		pg.AlterTableType_AT_EnableRowSecurity: {Secured: &on}, pg.AlterTableType_AT_DisableRowSecurity: {Secured: &off},
		pg.AlterTableType_AT_ForceRowSecurity: {Forced: &on}, pg.AlterTableType_AT_NoForceRowSecurity: {Forced: &off}}
}()
