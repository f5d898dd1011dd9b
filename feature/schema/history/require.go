package history

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/ext/object"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/sql/parser"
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
		required, err := storedRules(s, s.Database().OID, view.Scan)
		for _, r := range rules {
			rows = append(rows, ext.Row{r.name, r.level, r.description, required[r.name] != ""})
		}
		return rows, err
	}}

var (
	ruleParameter = []ext.Parameter{{Name: "rule", Type: types.Text, Required: true, Comment: "A rule of datapunk.lint_rules."}}

	requireFunction = ext.BuiltinFunction{OID: 15855, Name: "require", Grantee: ext.Public, Parameters: ruleParameter,
		Comment: "Refuses transactions that add a violation of a lint rule to this database. It is for the database's owner.",
		Impl:    ext.Function(func(s ext.Session, args ext.Row) (any, error) { return nil, setRequired(s, args.Text(0), inForce) })}
	unrequireFunction = ext.BuiltinFunction{OID: 15856, Name: "unrequire", Grantee: ext.Public, Parameters: ruleParameter,
		Comment: "Lifts a required lint rule. It is for the database's owner.",
		Impl:    ext.Function(func(s ext.Session, args ext.Row) (any, error) { return nil, setRequired(s, args.Text(0), "") })}
)

func findRule(name string) *rule {
	return sliceutil.First(rules, func(r *rule) bool { return r.name == name })
}

// The values of a rule's key. A restore adds keys and policies long after their tables, so a restored rule spares it.
const (
	inForce  = "{}"
	restored = `{"restored":true}`
)

// setRequired stores one of those values, or lifts the rule for "".
func setRequired(s ext.Session, name, value string) error {
	if findRule(name) == nil {
		return pgerr.Newf(pgerr.UndefinedObject, "lint rule \"%s\" does not exist", name).WithHint("datapunk.lint_rules lists the rules.")
	}
	if err := checkOwner(s); err != nil {
		return err
	}
	if s.Setting("transaction_read_only") == "on" {
		return pgerr.New(pgerr.ReadOnlySqlTransaction, "cannot change required rules in a read-only transaction")
	}
	key := ruleKey(s.Database().OID, name)
	if err := s.Store().LockRow(s.Context(), key, kv.Exclusive, kv.Wait{}); err != nil {
		return err
	}
	if value == "" {
		return s.Store().Delete(key, nil)
	}
	return s.Store().Put(key, []byte(value))
}

func checkOwner(s ext.Session) error {
	c, err := s.Catalog()
	if err != nil {
		return err
	}
	return privilege.Database(c.Get(desc.ClassDatabase, s.Database().OID).(*desc.Database)).Owned(c, s.User().OID)
}

func ruleKey(database types.OID, name string) []byte {
	return append(tagSpan(database, ruleTag).Start, name...)
}

// storedRules returns the values of a database's rules by name.
func storedRules(s ext.Session, database types.OID, scan func(kv.Span, kv.ScanOptions) kv.Scanner) (map[string]string, error) {
	span, values := tagSpan(database, ruleTag), map[string]string{}
	return values, each(s.Context(), scan(span, kv.ScanOptions{}), len(rules), func(key, value []byte) bool {
		values[string(key[len(span.Start):])] = string(value)
		return true
	})
}

// rulesInForce returns the rules that bind a statement. The first one that is not part of a restore ends the exemption of those.
func rulesInForce(s ext.Session) (required []*rule, _ error) {
	values, err := storedRules(s, s.Database().OID, s.Store().LatestScan) // an old snapshot does not escape a new rule
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if values[name] == restored && err == nil {
			if s.Setting("check_function_bodies") == "off" && s.Setting("row_security") == "off" && checkOwner(s) == nil {
				continue
			}
			key, locked := ruleKey(s.Database().OID, name), false
			if locked, err = tryLock(s, key); locked {
				err = s.Store().Put(key, []byte(inForce))
			}
		}
		if r := findRule(name); r != nil {
			required = append(required, r)
		}
	}
	return required, err
}

// rulesCarrier puts the required rules into a dump, as a label on each schema and each table, since a restore may take either alone.
var rulesCarrier = object.Carrier{
	Dump: func(d object.Dump, add func(desc.ID, any)) error {
		values, err := storedRules(d.Session, d.Session.Database().OID, d.Session.Store().LatestScan)
		if len(values) == 0 {
			return err
		}
		names := slices.Sorted(maps.Keys(values))
		for o := range d.Catalog.All(desc.ClassSchema) {
			if id := o.ID(); id.OID == types.Public || id.OID >= desc.FirstUser {
				add(id, names)
			}
		}
		for _, table := range slices.Sorted(maps.Keys(d.Tables)) {
			add(desc.ID{Class: desc.ClassRelation, OID: table}, names)
		}
		return err
	},
	Restore: func(s ext.Session, label []byte) error {
		var names []string
		if err := object.ParseLabel(label, &names); err != nil {
			return err
		}
		values, err := storedRules(s, s.Database().OID, s.Store().LatestScan)
		for i := 0; i < len(names) && err == nil; i++ {
			if values[names[i]] == "" || checkOwner(s) == nil { // another role may restore its table under the rules in force
				err = setRequired(s, names[i], restored)
			}
		}
		s.Store().NextCommand()
		return err
	},
}

// copyRules gives a new database the rules of its template.
func copyRules(s ext.Session, c *ext.DDLCommand) error {
	if c.Tag != "CREATE DATABASE" {
		return nil
	}
	list, err := parser.Parse(c.Text)
	if err != nil || len(list) != 1 {
		return err
	}
	statement, name := list[0].Node.GetCreatedbStmt(), "template1"
	for _, option := range statement.GetOptions() {
		if d := option.GetDefElem(); d.Defname == "template" && d.Arg != nil {
			name = d.Arg.GetString_().GetSval()
		}
	}
	template, created := catalog.DatabaseNamed(c.Before, name), catalog.DatabaseNamed(c.After, statement.GetDbname())
	if template == nil || created == nil {
		return nil
	}
	values, err := storedRules(s, template.OID, s.Store().LatestScan)
	for name := range values {
		err = cmp.Or(err, s.Store().Put(ruleKey(created.OID, name), []byte(inForce)))
	}
	return err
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
	required, err := rulesInForce(s)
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
