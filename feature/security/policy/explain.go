package policy

import (
	"fmt"
	"slices"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/mask"
	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/ext/engine/dryrun"
	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/types"
)

var explainFunction = ext.BuiltinFunction{OID: 15255, Name: "policy_explain", Grantee: ext.Public, Impl: ext.SetFunction(explain),
	Comment:    "Lists the privileges, row policies and masks that decide what a role gets from a query, without running it.",
	Parameters: []ext.Parameter{required("role", "Who would run it."), required("query", "A SELECT, INSERT, UPDATE, DELETE or MERGE.")},
	Columns: []ext.Column{text("object", "A relation or routine."), text("column_name", "Null for the whole object."),
		text("effect", "allowed, denied, filtered or masked."), text("rule", "The privilege, condition or mask."), text("reason", "Where that comes from.")}}

type explanation struct {
	s       ext.Session
	catalog catalog.Snapshot
	rows    []ext.Row
}

func explain(s ext.Session, args ext.Row) ([]ext.Row, error) {
	run, err := dryrun.Open(s)
	if err != nil {
		return nil, err
	}
	defer run.Close()
	sql, list, err := run.Parse(args.Text(1))
	if err != nil {
		return nil, err
	} else if len(list) != 1 || !parser.IsQuery(list[0].Node) {
		return nil, invalid("policy_explain takes one SELECT, INSERT, UPDATE, DELETE or MERGE")
	}
	b, err := run.Binder(sql)
	if err != nil {
		return nil, err
	}
	c, options := b.Catalog, b.Options
	role, err := askedRole(s, c, args.Text(0))
	if err != nil {
		return nil, err
	}
	options.User, options.Inline, options.Infer = role.OID, true, true
	query, err := bind.New(sql, options).Query(list[0].Node)
	if pgerr.Is(err, pgerr.InsufficientPrivilege) {
		return []ext.Row{{nil, nil, "denied", nil, pgerr.Of(err).Message}}, nil
	} else if err != nil {
		return nil, err
	}
	e, masks := &explanation{s: s, catalog: c}, b.Masking.MaskPolicy(c)
	for _, need := range query.Needs {
		who := newSubject(c, c.Role(need.As))
		if need.Function != 0 {
			f := b.Functions.Func(need.Function)
			e.decide(who, f.Name, nil, desc.Execute, who.on(routineObject(c, f.OID, f.Owner)))
			continue
		}
		rel := c.At(need.Level).Relation(need.Relation)
		if !need.Inner && rel.Persistence != desc.Temp && !privilege.Uses(c, need.As, c.Schema(rel.Schema)) {
			e.decide(who, c.Schema(rel.Schema).Name, nil, desc.Usage, nil)
		}
		e.privileges(who, rel, need)
		if err := e.rowPolicies(who, rel, need); err != nil {
			return nil, err
		}
		e.masks(masks, role.OID, rel, need)
		e.masks(masks, need.As, rel, need)
	}
	return e.rows, nil
}

func (e *explanation) add(row ...any) {
	if !slices.ContainsFunc(e.rows, func(r ext.Row) bool { return slices.Equal(r, row) }) {
		e.rows = append(e.rows, row)
	}
}

func confers(sources []source, bit desc.Privilege) int {
	return slices.IndexFunc(sources, func(s source) bool { return s.privileges&bit != 0 })
}

// decide reports the first of the sources that confers a privilege, or that none does.
func (e *explanation) decide(who subject, object string, column any, bit desc.Privilege, sources []source) {
	at, name := confers(sources, bit), privilegeNames(bit)[0]
	if at < 0 {
		e.add(object, column, "denied", name, "not granted to "+who.role.Name)
		return
	}
	reason := sources[at].what + ", via " + sources[at].via
	if until := sources[at].expires; !until.IsZero() {
		reason += ", until " + until.Format(time.RFC3339)
	}
	e.add(object, column, "allowed", name, reason)
}

// privileges decides on the relation if that suffices, and else on each column that the query uses, or on any if it uses none.
func (e *explanation) privileges(who subject, rel *desc.Relation, need *logical.Need) {
	name, whole := ext.QualifiedName(e.catalog, rel), who.onRelation(rel, 0)
	for _, p := range privileges {
		if need.Privilege&p.bit == 0 {
			continue
		}
		columns := slices.DeleteFunc(slices.Clone(need.Columns), func(c logical.ColumnNeed) bool { return c.Privilege&p.bit == 0 })
		if confers(whole, p.bit) >= 0 || len(columns) == 0 {
			sources := slices.Clip(whole)
			for n := range rel.Numbers() {
				sources = append(sources, who.onRelation(rel, n)...)
			}
			e.decide(who, name, nil, p.bit, sources)
			continue
		}
		for _, c := range columns {
			column := "a system column"
			if c.Column > 0 {
				column = rel.Columns[c.Column-1].Name
			}
			e.decide(who, name, column, p.bit, who.onRelation(rel, c.Column))
		}
	}
}

var policyCommands = map[byte]desc.Privilege{'r': desc.Select, 'a': desc.Insert, 'w': desc.Update, 'd': desc.Delete, '*': privilege.RowPrivileges}

func (e *explanation) rowPolicies(who subject, rel *desc.Relation, need *logical.Need) error {
	if !privilege.Secured(e.catalog, need.As, rel, false) {
		return nil
	}
	name, unmatched := ext.QualifiedName(e.catalog, rel), need.Privilege&privilege.RowPrivileges
	for _, p := range rel.Policies {
		at := slices.IndexFunc(p.Roles, func(role types.OID) bool { return who.paths[role] != "" })
		if at < 0 || policyCommands[p.Command]&need.Privilege == 0 {
			continue
		}
		kind := "restrictive policy"
		if !p.Restrictive {
			kind, unmatched = "policy", unmatched&^policyCommands[p.Command]
		}
		var condition any // stays null if the catalog hides it
		_, err := e.s.Run(ext.Query{Args: []any{p.OID}, Each: func(r ext.Row) error { condition = r[0]; return nil },
			SQL: `SELECT concat_ws(' ', 'USING ' || pg_get_expr(polqual, polrelid), 'WITH CHECK ' || pg_get_expr(polwithcheck, polrelid))
				FROM pg_catalog.pg_policy WHERE oid = $1::oid`})
		if err != nil {
			return err
		}
		e.add(name, nil, "filtered", condition, fmt.Sprintf("%s %s, via %s", kind, p.Name, who.paths[p.Roles[at]]))
	}
	for _, command := range privilegeNames(unmatched) {
		e.add(name, nil, "filtered", "false", "no permissive policy for "+command+" applies to "+who.role.Name)
	}
	return nil
}

func (e *explanation) masks(p mask.Policy, role types.OID, rel *desc.Relation, need *logical.Need) {
	rules := p.For(role, rel)
	for _, c := range need.Columns {
		if rule, found := rules[c.Column]; found {
			value, reason := describeMask(rule)
			reason += "; " + roleName(e.catalog, privilege.MaskedBy(e.catalog, role)) + " is masked"
			e.add(ext.QualifiedName(e.catalog, rel), rel.Columns[c.Column-1].Name, "masked", value, reason)
		}
	}
}
