package policy

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/label"
	"datapunk/catalog/mask"
	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/feature/internal/extsql"
	"datapunk/feature/security/anon"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/types"
	"datapunk/types/datetime"
)

const (
	tableName   = label.PolicySchema + "." + label.PolicyTable
	maxPolicies = 1000
)

var (
	tagParameter       = required("tag", "In any case.")
	granteeParameter   = required("grantee", "A role.")
	privilegeParameter = ext.Parameter{Name: "privileges", Type: types.Text, Comment: "Of SELECT, INSERT, UPDATE and DELETE, with commas."}
)

var tagFunctions = []ext.BuiltinFunction{
	{OID: 15250, Name: "create_masking_policy", Impl: ext.Function(createMask), Comment: "Masks the columns that have a tag, or replaces their mask.",
		Parameters: []ext.Parameter{tagParameter, required("expression", "In which col is the column.")}},
	{OID: 15251, Name: "drop_masking_policy", Impl: ext.Function(dropMask), Comment: "Removes the mask of a tag.", Parameters: []ext.Parameter{tagParameter}},
	{OID: 15252, Name: "grant_by_tag", Impl: ext.CalendarFunction(grant), Comment: "Grants privileges, by default SELECT, on the tables and columns that have a tag.",
		Parameters: []ext.Parameter{tagParameter, granteeParameter, privilegeParameter, {Name: "expires", Type: types.IntervalType, Comment: "From now; by default never."}}},
	{OID: 15253, Name: "revoke_by_tag", Impl: ext.Function(revoke), Comment: "Revokes privileges that were granted by tag, by default all.",
		Parameters: []ext.Parameter{tagParameter, granteeParameter, privilegeParameter}},
}

var policiesView = ext.View{OID: 15256, Name: "tag_policies", Grantee: ext.ReadAllStats, Rows: policyRows, Comment: "The masks and unexpired grants by tag.",
	Columns: []ext.Column{text("tag", "In lower case."), text("kind", "mask or grant."), text("definition", "The expression or privilege."),
		text("grantee", "Of a grant."), {Name: "expires", Type: types.Timestamptz, Comment: "Null if never."}}}

func policyRows(s ext.Session, _ func(string) bool) (rows []ext.Row, _ error) {
	c, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	p, table := label.Policies(c)
	rows = sliceutil.Map(slices.Sorted(maps.Keys(p.Masks)), func(tag string) ext.Row { return ext.Row{tag, "mask", p.Masks[tag], nil, nil} })
	for _, name := range slices.Sorted(maps.Keys(p.Grants)) {
		if g, to := p.Grants[name], table.Policy(name); to != nil && !g.Expired(s.Host().Now()) {
			rows = append(rows, ext.Row{g.Tag, "grant", strings.Join(privilegeNames(g.Privilege), ", "), roleName(c, to.Roles[0]), g.Expires})
		}
	}
	return rows, nil
}

func invalid(format string, args ...any) error {
	return pgerr.Newf(pgerr.InvalidParameterValue, format, args...)
}

func checkLabel(s ext.Session, on desc.ID, text *string) error {
	c, err := s.Catalog()
	if err != nil {
		return err
	}
	if _, table := label.Policies(c); !s.Superuser() || table == nil || on != table.ID() {
		return pgerr.New(pgerr.InsufficientPrivilege, "only a superuser can set this label, and only on "+tableName)
	} else if !privilege.Superuser(c, table.Owner) || !privilege.Superuser(c, c.Schema(table.Schema).Owner) {
		return pgerr.New(pgerr.ObjectNotInPrerequisiteState, tableName+" and its schema must belong to a superuser")
	}
	if text == nil {
		return nil
	}
	var p label.TagPolicies
	if err := json.Unmarshal([]byte(*text), &p); err != nil {
		return invalid("invalid policies: %v", err)
	}
	if len(p.Masks)+len(p.Grants) > maxPolicies {
		return pgerr.Newf(pgerr.ProgramLimitExceeded, "a database can have at most %d policies by tag", maxPolicies)
	}
	return nil
}

// editor changes the policies of one tag. It collects the statements that maintain the references to grantees.
type editor struct {
	label.TagPolicies
	catalog    catalog.Snapshot
	table      *desc.Relation
	tag        string
	statements []string
}

// edit stores what change makes of the policies, without the grants that have expired or lost their role.
func edit(s ext.Session, tag string, change func(*editor) error) error {
	e := &editor{tag: strings.ToLower(strings.TrimSpace(tag))}
	if e.tag == "" || strings.ContainsAny(e.tag, ",=") {
		return invalid("invalid tag \"%s\"", tag)
	}
	if !s.Superuser() { // the masks would run as the owners of other tables
		return pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to change policies by tag")
	}
	if err := e.load(s); err != nil {
		return err
	}
	for name, g := range e.Grants {
		if e.table.Policy(name) == nil {
			delete(e.Grants, name)
		} else if g.Expired(s.Host().Now()) {
			e.removeGrant(name)
		}
	}
	if err := change(e); err != nil {
		return err
	}
	text, err := json.Marshal(e.TagPolicies)
	if err != nil {
		return err
	}
	return extsql.RunAsSuperuser(s, append(e.statements, "SECURITY LABEL FOR "+label.PolicyProvider+" ON TABLE "+tableName+" IS "+ext.QuoteLiteral(string(text)))...)
}

// load locks the policies, and copies them.
func (e *editor) load(s ext.Session) (err error) {
	if e.catalog, err = s.Catalog(); err != nil {
		return err
	}
	statements := []string{"LOCK " + tableName + " IN SHARE ROW EXCLUSIVE MODE"}
	if _, table := label.Policies(e.catalog); table == nil {
		statements = []string{"CREATE SCHEMA IF NOT EXISTS " + label.PolicySchema, "CREATE TABLE " + tableName + " ()"}
	}
	if err := extsql.RunAsSuperuser(s, statements...); err != nil {
		return err
	}
	if e.catalog, err = s.Catalog(); err != nil {
		return err
	}
	stored, table := label.Policies(e.catalog)
	e.table, e.Masks, e.Grants = table, map[string]string{}, map[string]label.TagGrant{}
	maps.Copy(e.Masks, stored.Masks)
	maps.Copy(e.Grants, stored.Grants)
	return nil
}

func (e *editor) removeGrant(name string) {
	delete(e.Grants, name)
	e.statements = append(e.statements, "DROP POLICY "+ext.QuoteName(name)+" ON "+tableName)
}

func (e *editor) addGrant(to *desc.Role, g label.TagGrant) {
	for n := 1; ; n++ {
		name := fmt.Sprint("grant_", n)
		if _, taken := e.Grants[name]; !taken && e.table.Policy(name) == nil {
			e.Grants[name] = g
			e.statements = append(e.statements, "CREATE POLICY "+name+" ON "+tableName+" TO "+ext.QuoteName(to.Name))
			return
		}
	}
}

// revoke removes a role's grants of a list of privileges.
func (e *editor) revoke(role, list string) (to *desc.Role, set desc.Privilege, err error) {
	if to, err = roleNamed(e.catalog, role); err != nil {
		return nil, 0, err
	}
	for name := range strings.SplitSeq(list, ",") {
		at := slices.Index(privilegeNames(privilege.RowPrivileges), strings.ToUpper(strings.TrimSpace(name)))
		if at < 0 {
			return nil, 0, invalid("privilege \"%s\" cannot be granted by tag", strings.TrimSpace(name))
		}
		set |= privileges[at].bit
	}
	for name, g := range e.Grants {
		if g.Tag == e.tag && g.Privilege&set != 0 && e.table.Policy(name).Roles[0] == to.OID {
			e.removeGrant(name)
		}
	}
	return to, set, nil
}

func grant(s ext.Session, args ext.Row) (any, error) {
	var expires time.Time
	if after, given := args[3].(ext.Interval); given && after.Duration(30) <= 0 {
		return nil, invalid("expires must be positive")
	} else if given {
		end, err := datetime.TimestampOf(s.Host().Now()).Add(datetime.Interval(after))
		if err != nil {
			return nil, err
		}
		expires = end.GoTime().UTC()
	}
	return nil, edit(s, args.Text(0), func(e *editor) error {
		to, set, err := e.revoke(args.Text(1), cmp.Or(args.Text(2), "SELECT"))
		for _, p := range privileges {
			if set&p.bit != 0 {
				e.addGrant(to, label.TagGrant{Tag: e.tag, Privilege: p.bit, Expires: expires})
			}
		}
		return err
	})
}

func revoke(s ext.Session, args ext.Row) (any, error) {
	return nil, edit(s, args.Text(0), func(e *editor) error {
		before := len(e.Grants)
		_, _, err := e.revoke(args.Text(1), cmp.Or(args.Text(2), "SELECT, INSERT, UPDATE, DELETE"))
		if err == nil && len(e.Grants) == before {
			s.Notice(&ext.Error{Severity: "WARNING", Code: pgerr.Warning, Message: "no privileges could be revoked for tag \"" + e.tag + "\""})
		}
		return err
	})
}

func createMask(s ext.Session, args ext.Row) (any, error) {
	err := edit(s, args.Text(0), func(e *editor) error {
		e.Masks[e.tag] = args.Text(1)
		return anon.CheckExpression(s, args.Text(1))
	})
	if err != nil {
		return nil, err
	}
	c, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	return nil, anon.WarnOfInvalid(s, maps.Collect(maskedRelations(mask.Policy{Catalog: c})))
}

func dropMask(s ext.Session, args ext.Row) (any, error) {
	return nil, edit(s, args.Text(0), func(e *editor) error {
		if _, found := e.Masks[e.tag]; !found {
			return pgerr.Newf(pgerr.UndefinedObject, "tag \"%s\" has no masking policy", e.tag)
		}
		delete(e.Masks, e.tag)
		return nil
	})
}
