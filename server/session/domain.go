package session

import (
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/internal/pgerr"
	"datapunk/internal/stack"
	"datapunk/sql/bind"
	"datapunk/sql/eval"
	"datapunk/types"
	"datapunk/types/vector"
)

// domain is the constraints of a domain and of those under it, ready to be checked.
type domain struct {
	of      catalog.Snapshot
	user    types.OID // who may run what the checks call
	notNull bool
	checks  []domainCheck // those of the innermost domain first
}

type domainCheck struct {
	name     string
	notValid bool
	*eval.Eval
}

// CheckDomain is the one place where values become a domain's: casts, input of any kind and
// the elements of arrays and rows come here.
func (n names) CheckDomain(t *types.Type, v *vector.Vector, sel []int32) error {
	if err := stack.Check(); err != nil { // a check may make a value of its own domain
		return err
	}
	n.s.begin()                                 // a parameter is read before its statement runs, and a constraint may run a query
	if n.s.refilling != 0 && n.s.acting == "" { // a copy of the table, which belongs to who restores it
		defer n.s.forOwner(n.s.refilling)()
	}
	snapshot, err := n.s.snapshot()
	if err != nil {
		return err
	}
	d := n.s.domains[t.OID]
	if d == nil || d.of != snapshot || d.user != n.s.user.OID {
		if d, err = n.domain(snapshot, t); err != nil {
			return err
		}
		if n.s.domains == nil {
			n.s.domains = map[types.OID]*domain{}
		}
		n.s.domains[t.OID] = d
	}
	var failed *vector.RowError
	fail := func(row int32, code pgerr.Code, check, format string, args ...any) {
		e := pgerr.Newf(code, format, args...)
		e.Schema, _ = n.SchemaName(t.Schema)
		e.DataType, e.Constraint = t.Name, check
		failed = &vector.RowError{Row: int(row), Err: e}
	}
	if d.notNull {
		for k, i := range sel {
			if v.Null(int(i)) {
				fail(i, pgerr.NotNullViolation, "", "domain %s does not allow null values", n.TypeName(t))
				sel = sel[:k]
				break
			}
		}
	}
	// Each check sees the rows before the first that an earlier one refused.
	for _, c := range d.checks {
		if len(sel) == 0 {
			break
		} else if c.notValid && n.s.refilling != 0 {
			continue
		}
		ok, err := c.Run(&vector.Batch{Cols: []*vector.Vector{v}, N: int(slices.Max(sel)) + 1}, sel) // sorted rows come in any order
		if err != nil {
			row, is := err.(*vector.RowError)
			if !is {
				return err
			}
			failed = row
			sel = sel[:max(slices.Index(sel, int32(row.Row)), 0)]
		}
		for k, i := range sel {
			if !ok.Null(int(i)) && !vector.Of[bool](ok)[ok.Index(int(i))] {
				fail(i, pgerr.CheckViolation, c.name, "value for domain %s violates check constraint \"%s\"", n.TypeName(t), c.name)
				sel = sel[:k]
				break
			}
		}
	}
	if failed != nil {
		return failed
	}
	return nil
}

func (n names) domain(snapshot catalog.Snapshot, t *types.Type) (*domain, error) {
	d := &domain{of: snapshot, user: n.s.user.OID}
	for t = latest(snapshot, t); t.Kind == types.Domain; t = t.Base {
		d.notNull = d.notNull || t.NotNull
		def := system.Domain(snapshot, t.OID)
		if def == nil {
			return nil, pgerr.Internal("domain %d is gone", t.OID)
		}
		cols := bind.DomainValue(t.Base, def.Mod, def.Collation)
		var own []domainCheck
		for _, c := range sorted(def.Checks) {
			e, err := n.s.binder("", snapshot, nil, false).Running(c.Expr, cols)
			if err != nil {
				return nil, err
			}
			check := domainCheck{name: c.Name, notValid: c.NotValid}
			if check.Eval, err = eval.Compile(e, eval.Layout{cols[0].ID: 0}, &eval.Env{Env: &n.s.env}); err != nil {
				return nil, err
			}
			own = append(own, check)
		}
		d.checks = append(own, d.checks...)
	}
	return d, nil
}

// sorted are checks in the order of their names, in which they are made.
func sorted(checks []desc.Check) []desc.Check {
	checks = slices.Clone(checks)
	slices.SortFunc(checks, func(a, b desc.Check) int { return strings.Compare(a.Name, b.Name) })
	return checks
}
