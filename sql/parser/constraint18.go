package parser

import (
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"datapunk/internal/pgerr"
)

// Clause is a clause of PostgreSQL 18 for which pg.Constraint has no field. They are kept as bits of Inhcount, which the grammar
// never sets.
type Clause int32

// The clauses.
const (
	Virtual Clause = 1 << iota
	Enforced
	NotEnforced
	Inherit          // of ALTER CONSTRAINT, where IsNoInherit negates it
	KeepsDeferral    // ALTER CONSTRAINT changes only the enforcement
	Period           // the last column has WITHOUT OVERLAPS, or PERIOD in a foreign key
	ReferencedPeriod // the last referenced column has PERIOD
)

// In reports whether a constraint has the clause.
func (c Clause) In(k *pg.Constraint) bool { return Clause(k.GetInhcount())&c != 0 }

func (c Clause) addTo(k *pg.Constraint) { k.Inhcount |= int32(c) }

// itemStart returns the first lexeme of the list item or statement that contains list[i]. With all, it returns that of the list.
func (r *respelling) itemStart(i int, all bool) int {
	for depth := 0; i > lookaround; i-- {
		switch before := r.list[i-1].text; {
		case before == ")" || before == "]":
			depth++
		case depth > 0 && (before == "(" || before == "["):
			depth--
		case before == ";", depth == 0 && (before == "(" || before == "[" || before == "," && !all):
			return i
		}
	}
	return i
}

// constraintBefore finds the last constraint that starts between two offsets, apart from attributes such as DEFERRABLE.
func constraintBefore(tree *pg.ParseResult, from, to int) (last *pg.Constraint) {
	Walk(statementAt(tree, to), func(m proto.Message) bool {
		if k, ok := m.(*pg.Constraint); ok && k.Contype < pg.ConstrType_CONSTR_ATTR_DEFERRABLE &&
			from <= int(k.Location) && int(k.Location) <= to && k.Location > last.GetLocation() {
			last = k
		}
		return true
	})
	return last
}

// generationStart returns the lexeme GENERATED if the parenthesis list[i] closes GENERATED … AS (…), and otherwise 0.
func (r *respelling) generationStart(i int) int {
	as := r.itemStart(i, true) - 2
	switch list := r.list; {
	case as < lookaround || list[as].text != "as":
	case list[as-1].text == "always" && list[as-2].text == "generated":
		return as - 2
	case list[as-1].text == "default" && list[as-2].text == "by" && list[as-3].text == "generated":
		return as - 3
	}
	return 0
}

// virtual respells GENERATED ALWAYS AS (…) [VIRTUAL] as CHECK (…). list[i] follows the parenthesis.
func (r *respelling) virtual(i int) (repair, error) {
	start := r.generationStart(i - 1)
	if when := r.list[start+1]; when.text != "always" {
		return nil, r.errorAt(when.start, pgerr.SyntaxError, "for a generated column, GENERATED ALWAYS must be specified")
	}
	r.replace(start, start+2, "CHECK")
	if r.list[i].text == "virtual" {
		r.replace(i, i, "")
	}
	offset := r.list[start].start
	return func(tree *pg.ParseResult) error {
		k := constraintBefore(tree, 0, offset)
		if k.GetContype() != pg.ConstrType_CONSTR_CHECK || k.IsNoInherit {
			return errMisplaced
		}
		k.Contype, k.GeneratedWhen = pg.ConstrType_CONSTR_GENERATED, "a"
		Virtual.addTo(k)
		return nil
	}, nil
}

// lastKeyClause returns the repair that adds a clause to the constraint whose column list contains list[i]. The constraint must be of
// one of the kinds.
func (r *respelling) lastKeyClause(i int, clause Clause, kinds ...pg.ConstrType) repair {
	from, to := r.list[r.itemStart(r.itemStart(i, true)-1, false)].start, r.list[i].start
	return func(tree *pg.ParseResult) error {
		k := constraintBefore(tree, from, to)
		if !slices.Contains(kinds, k.GetContype()) || len(k.Keys)+len(k.FkAttrs) == 0 {
			return errMisplaced
		}
		clause.addTo(k)
		return nil
	}
}

// wordBeforeList returns the word before the parenthesized list that contains list[i].
func (r *respelling) wordBeforeList(i int) string { return r.list[r.itemStart(i, true)-2].text }

// withoutOverlaps removes WITHOUT OVERLAPS after the last column of a key.
func (r *respelling) withoutOverlaps(i int) repair {
	if !slices.Contains([]string{"key", "unique", "distinct"}, r.wordBeforeList(i)) {
		return nil
	}
	r.replace(i, i+1, "")
	return r.lastKeyClause(i, Period, pg.ConstrType_CONSTR_PRIMARY, pg.ConstrType_CONSTR_UNIQUE)
}

// period removes PERIOD before the last column on either side of a foreign key.
func (r *respelling) period(i int) repair {
	clause := ReferencedPeriod
	switch word := r.wordBeforeList(i); {
	case word == "key" && r.list[r.itemStart(i, true)-3].text == "foreign":
		clause = Period
	case word == "null" || word == "default": // of ON DELETE SET
		return nil
	}
	r.replace(i, i, "")
	return r.lastKeyClause(i, clause, pg.ConstrType_CONSTR_FOREIGN)
}

// afterAttribute lists the tokens that may follow an attribute of a constraint.
var afterAttribute = append(strings.Fields(
	", ) ; not null no deferrable initially enforced constraint check default unique primary references generated collate create grant"), "")

var constraintWords = map[pg.ConstrType]string{pg.ConstrType_CONSTR_PRIMARY: "PRIMARY KEY", pg.ConstrType_CONSTR_UNIQUE: "UNIQUE",
	pg.ConstrType_CONSTR_EXCLUSION: "EXCLUDE", pg.ConstrType_CONSTR_NOTNULL: "NOT NULL", pg.ConstrType_CONSTR_CHECK: "CHECK"}

// enforced removes [NOT] ENFORCED, whose last word is list[i].
func (r *respelling) enforced(i int) repair {
	if !slices.Contains(afterAttribute, r.list[i+1].text) {
		return nil
	}
	first, clause, words := i, Enforced, "ENFORCED"
	if r.list[i-1].text == "not" {
		first, clause, words = i-1, NotEnforced, "NOT ENFORCED"
	}
	r.replace(first, i, "")
	start := r.itemStart(first, false)
	from, offset := r.list[start].start, r.list[first].start
	altered, keepsDeferral := r.alteredConstraint(start)
	return func(tree *pg.ParseResult) error {
		statement, k := statementAt(tree, offset), constraintBefore(tree, from, offset)
		if altered >= 0 {
			if k = alteration(statement, altered); k != nil && keepsDeferral {
				KeepsDeferral.addTo(k)
			}
		}
		_, ofColumn := find(statement, func(d *pg.ColumnDef) bool {
			return slices.ContainsFunc(d.Constraints, func(n *pg.Node) bool { return n.GetConstraint() == k })
		})
		allowed := k.GetContype() == pg.ConstrType_CONSTR_CHECK || k.GetContype() == pg.ConstrType_CONSTR_FOREIGN
		switch {
		case k == nil:
			return errMisplaced
		case statement.GetCreateDomainStmt() != nil:
			return r.errorAt(offset, pgerr.InvalidObjectDefinition, "specifying constraint enforceability not supported for domains")
		case ofColumn && !allowed:
			return r.errorAt(offset, pgerr.SyntaxError, "misplaced %s clause", words)
		case ofColumn && (Enforced | NotEnforced).In(k):
			return r.errorAt(offset, pgerr.SyntaxError, "multiple ENFORCED/NOT ENFORCED clauses not allowed")
		case ((Enforced | NotEnforced) &^ clause).In(k):
			return r.errorAt(offset, pgerr.SyntaxError, "conflicting constraint properties")
		case !allowed || statement.GetAlterDomainStmt() != nil:
			return r.errorAt(offset, pgerr.FeatureNotSupported, "%s constraints cannot be marked %s", constraintWords[k.Contype], words)
		}
		clause.addTo(k)
		return nil
	}
}

// altersInherit reports whether [NO] INHERIT of ALTER CONSTRAINT starts at list[i].
func (r *respelling) altersInherit(i int) bool {
	list := r.list
	return list[i-3].text == "alter" && list[i-2].text == "constraint" &&
		(list[i].text == "inherit" || list[i].text == "no" && list[i+1].text == "inherit")
}

// inherit removes [NO] INHERIT, which starts at list[i], from ALTER CONSTRAINT.
func (r *respelling) inherit(i int) repair {
	no, last := r.list[i].text == "no", i
	if no {
		last++
	}
	if !slices.Contains([]string{"", ",", ";"}, r.list[last+1].text) {
		return nil
	}
	r.replace(i, last, "")
	offset := r.list[i].start
	altered, _ := r.alteredConstraint(r.itemStart(i, false))
	return func(tree *pg.ParseResult) error {
		k := alteration(statementAt(tree, offset), altered)
		if k != nil {
			k.IsNoInherit = no
			Inherit.addTo(k)
		}
		return unless(k != nil)
	}
}

// alteration returns the ALTER CONSTRAINT action of a statement that n others precede, or nil.
func alteration(statement *pg.Node, n int) *pg.Constraint {
	for _, node := range statement.GetAlterTableStmt().GetCmds() {
		if c := node.GetAlterTableCmd(); c.Subtype == pg.AlterTableType_AT_AlterConstraint {
			if n--; n == -1 {
				return c.Def.GetConstraint()
			}
		}
	}
	return nil
}

// alteredConstraint returns how many ALTER CONSTRAINT actions of its statement precede the item that begins at list[start], or -1 if
// that is none. The tree has no location for them. keepsDeferral is true if the action has no DEFERRABLE or INITIALLY.
func (r *respelling) alteredConstraint(start int) (before int, keepsDeferral bool) {
	alters := func(i int) bool { return r.list[i].text == "alter" && r.list[i+1].text == "constraint" }
	before, keepsDeferral = -1, true
	for i := start; !slices.Contains([]string{"", ",", ";"}, r.list[i].text); i++ {
		if alters(i) {
			before = 0
		}
		keepsDeferral = keepsDeferral && r.list[i].text != "deferrable" && r.list[i].text != "initially"
	}
	for i := start - 1; before >= 0 && i >= lookaround && r.list[i].text != ";"; i-- {
		if alters(i) {
			before++
		}
	}
	return before, keepsDeferral
}
