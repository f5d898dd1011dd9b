// Package domain checks values against the constraints of domains, and caches the compiled constraints.
package domain

import (
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/internal/maputil"
	"datapunk/internal/pgerr"
	"datapunk/internal/stack"
	"datapunk/sql/bind"
	"datapunk/sql/eval"
	"datapunk/sql/introspect"
	"datapunk/sql/stmtenv"
	"datapunk/types"
	"datapunk/types/vector"
)

// Env extends the statement environment with this package's other dependencies on the session.
type Env struct {
	*stmtenv.Env
	// CheckDomain fails if the running statement must not evaluate a domain's constraints.
	CheckDomain func(catalog.Snapshot, *types.Type) error
}

// Checker checks the domain values of one session.
type Checker struct {
	env     *Env
	domains map[types.OID]*compiled
}

// New returns the Checker of a session.
func New(env *Env) Checker { return Checker{env: env} }

// compiled is the constraints of a domain and of those under it, ready to be checked.
type compiled struct {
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

// Check verifies the selected values. Casts, input functions, and the elements of arrays and records all come here.
func (n *Checker) Check(t *types.Type, v *vector.Vector, sel []int32, skipNotValid bool) error {
	if err := stack.Check(); err != nil { // a check may make a value of its own domain
		return err
	}
	snapshot, err := n.env.Catalog()
	if err != nil {
		return err
	}
	if err := n.env.CheckDomain(snapshot, t); err != nil {
		return err
	}
	d := n.domains[t.OID]
	if d == nil || d.of != snapshot || d.user != n.env.User.OID {
		if d, err = n.compile(snapshot, t); err != nil {
			return err
		}
		maputil.Put(&n.domains, t.OID, d)
	}
	var failed *vector.RowError
	fail := func(row int32, code pgerr.Code, check, format string, args ...any) {
		e := pgerr.Newf(code, format, args...)
		e.Schema, _ = introspect.New(n.env.Env).SchemaName(t.Schema)
		e.DataType, e.Constraint = t.Name, check
		failed = &vector.RowError{Row: int(row), Err: e}
	}
	if d.notNull {
		for k, i := range sel {
			if v.Null(int(i)) {
				fail(i, pgerr.NotNullViolation, "", "domain %s does not allow null values", introspect.New(n.env.Env).TypeName(t))
				sel = sel[:k]
				break
			}
		}
	}
	// Each check sees the rows before the first that an earlier one refused.
	for _, c := range d.checks {
		if len(sel) == 0 {
			break
		} else if c.notValid && skipNotValid {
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
				fail(i, pgerr.CheckViolation, c.name, "value for domain %s violates check constraint \"%s\"", introspect.New(n.env.Env).TypeName(t), c.name)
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

func (n *Checker) compile(snapshot catalog.Snapshot, t *types.Type) (*compiled, error) {
	d := &compiled{of: snapshot, user: n.env.User.OID}
	if now := snapshot.Type(t.OID); now != nil && t.OID >= desc.FirstUser { // it may have been altered since binding
		t = now
	}
	for ; t.Kind == types.Domain; t = t.Base {
		d.notNull = d.notNull || t.NotNull
		def := system.Domain(snapshot, t.OID)
		if def == nil {
			return nil, pgerr.Internal("domain %d is gone", t.OID)
		}
		cols := bind.DomainValue(snapshot, def)
		var own []domainCheck
		for _, c := range sorted(def.Checks) {
			e, err := n.env.Binder("", snapshot).Running(c.Expr, cols)
			if err != nil {
				return nil, err
			}
			check := domainCheck{name: c.Name, notValid: c.NotValid}
			if check.Eval, err = eval.Compile(e, eval.Layout{cols[0].ID: 0}, &eval.Env{Env: &n.env.Eval}); err != nil {
				return nil, err
			}
			own = append(own, check)
		}
		d.checks = append(own, d.checks...)
	}
	return d, nil
}

// sorted returns the checks in execution order, which is by name.
func sorted(checks []desc.Check) []desc.Check {
	checks = slices.Clone(checks)
	slices.SortFunc(checks, func(a, b desc.Check) int { return strings.Compare(a.Name, b.Name) })
	return checks
}
