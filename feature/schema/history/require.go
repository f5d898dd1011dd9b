package history

import (
	"context"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/types"
)

var rulesView = ext.View{OID: 15848, Name: "lint_rules", Grantee: ext.Public, Comment: "The rules of datapunk.lint.",
	Columns: []ext.Column{
		{Name: "rule", Type: types.Text, Comment: "The rule's name."},
		{Name: "level", Type: types.Text, Comment: "error, warning or info."},
		{Name: "description", Type: types.Text, Comment: "What the rule asks for."},
		{Name: "required", Type: types.BoolType, Comment: "Whether this database refuses new violations."},
	},
	Rows: func(s ext.Session, _ func(string) bool) (rows []ext.Row, err error) {
		view, err := s.Store().View(s.Context())
		if err != nil {
			return nil, err
		}
		defer view.Close()
		required, err := requiredRules(s, view.Scan)
		for _, r := range rules {
			rows = append(rows, ext.Row{r.name, r.level, r.description, slices.Contains(required, r)})
		}
		return rows, err
	}}

var (
	ruleParameter = []ext.Parameter{{Name: "rule", Type: types.Text, Required: true, Comment: "A rule of datapunk.lint_rules."}}

	requireFunction = ext.BuiltinFunction{OID: 15855, Name: "require", Grantee: ext.Public, Parameters: ruleParameter,
		Comment: "Refuses transactions that add a violation of a lint rule to this database. It is for the database's owner.",
		Impl:    ext.Function(func(s ext.Session, args ext.Row) (any, error) { return nil, setRequired(s, args.Text(0), true) })}
	unrequireFunction = ext.BuiltinFunction{OID: 15856, Name: "unrequire", Grantee: ext.Public, Parameters: ruleParameter,
		Comment: "Lifts a required lint rule. It is for the database's owner.",
		Impl:    ext.Function(func(s ext.Session, args ext.Row) (any, error) { return nil, setRequired(s, args.Text(0), false) })}
)

func findRule(name string) *rule {
	if i := slices.IndexFunc(rules, func(r *rule) bool { return r.name == name }); i >= 0 {
		return rules[i]
	}
	return nil
}

func setRequired(s ext.Session, name string, required bool) error {
	if findRule(name) == nil {
		return pgerr.Newf(pgerr.UndefinedObject, "lint rule \"%s\" does not exist", name).WithHint("datapunk.lint_rules lists the rules.")
	}
	c, err := s.Catalog()
	if err != nil {
		return err
	}
	if err := privilege.Database(c.Get(desc.ClassDatabase, s.Database().OID).(*desc.Database)).Owned(c, s.User().OID); err != nil {
		return err
	}
	if s.Setting("transaction_read_only") == "on" {
		return pgerr.New(pgerr.ReadOnlySqlTransaction, "cannot change required rules in a read-only transaction")
	}
	key := append(tagSpan(s.Database().OID, ruleTag).Start, name...)
	if err := s.Store().LockRow(s.Context(), key, kv.Exclusive, kv.Wait{}); err != nil {
		return err
	}
	if !required {
		return s.Store().Delete(key, nil)
	}
	return s.Store().Put(key, []byte("{}"))
}

// requiredRules reads the rules of the session's database.
func requiredRules(s ext.Session, scan func(kv.Span, kv.ScanOptions) kv.Scanner) (required []*rule, err error) {
	span := tagSpan(s.Database().OID, ruleTag)
	err = each(s.Context(), scan(span, kv.ScanOptions{}), len(rules), func(key, _ []byte) bool {
		if r := findRule(string(key[len(span.Start):])); r != nil {
			required = append(required, r)
		}
		return true
	})
	return required, err
}

// guard checks the required rules when a transaction commits, so that a table may get its primary key by a later statement.
// Savepoints need no care: an object whose change is rolled back has its old violations again.
type guard struct {
	session  ext.Session
	required []*rule
	touched  []desc.ID
	seen     map[desc.ID]bool
	// tolerated are the violations that the touched objects had before the transaction.
	tolerated map[violation]bool
}

func noteForRules(s ext.Session, c *ext.DDLCommand, scope []desc.ID) error {
	required, err := requiredRules(s, s.Store().LatestScan) // an old snapshot does not escape a new rule
	if err != nil || len(required) == 0 {
		return err
	}
	g := s.State(name, func() ext.SessionState { return &guard{session: s} }).(*guard)
	if g.required = required; g.seen == nil {
		g.seen, g.tolerated = map[desc.ID]bool{}, map[violation]bool{}
	}
	for _, id := range withReferrers(c, scope) {
		if !g.seen[id] {
			g.seen[id], g.touched = true, append(g.touched, id)
			for _, f := range lint(c.Before, rules, id) {
				g.tolerated[f.violation] = true
			}
		}
	}
	return nil
}

// withReferrers adds the relations whose findings can change with a table's row security or column types.
func withReferrers(c *ext.DDLCommand, scope []desc.ID) []desc.ID {
	all := slices.Clip(scope)
	for _, id := range scope {
		old, now := c.Before.Relation(id.OID), c.After.Relation(id.OID)
		if old == nil || now == nil || old.Secured == now.Secured &&
			slices.EqualFunc(old.Columns, now.Columns, func(a, b desc.Column) bool { return a.Type == b.Type }) {
			continue
		}
		for _, d := range c.After.Dependents(id) {
			if d.Class == desc.ClassRelation {
				all = append(all, desc.ID{Class: d.Class, OID: d.OID})
			}
		}
	}
	return all
}

// PreCommit implements ext.Participant.
func (g *guard) PreCommit(context.Context) error { return g.check() }

func (g *guard) check() error {
	if g.touched == nil {
		return nil
	}
	c, err := g.session.Catalog()
	if err != nil {
		return err
	}
	for _, f := range lint(c, g.required, g.touched...) {
		if g.tolerated[f.violation] {
			continue
		}
		if st, err := stateOf(g.session); err == nil {
			st.refused.Add(1)
		}
		return pgerr.Newf(pgerr.InvalidObjectDefinition, "%s violates required rule \"%s\"", f.object, f.rule.name).
			WithDetail("%s", f.detail).WithHint("%s", f.rule.remedy)
	}
	return nil
}

// PrePrepare implements ext.Participant.
func (g *guard) PrePrepare() error { return g.check() }

// End implements ext.Participant.
func (g *guard) End(context.Context) { *g = guard{session: g.session} }

func (*guard) Release(context.Context, int)    {}
func (*guard) RollbackTo(context.Context, int) {}
func (*guard) Close()                          {}
