package ddl

import (
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/sql/logical"
	"datapunk/types"
)

// operatorDDL creates and alters operators, operator classes, operator families and casts.
type operatorDDL struct{ authorizer }

// createOperator runs CREATE OPERATOR. If an earlier COMMUTATOR or NEGATOR clause has created a placeholder (shell) for
// the operator, it fills that in.
func (x operatorDDL) createOperator(u *logical.CreateOperator) error {
	op := u.Operator
	if err := x.mayCreate(op.Schema); err != nil {
		return err
	}
	if err := x.useTypes([]desc.Column{{Type: op.Left}, {Type: op.Right}, {Type: op.Result}}); err != nil {
		return err
	}
	taken, err := x.claimName(op.Lookup())
	if err != nil {
		return err
	}
	op.Owner = x.User
	if taken {
		old := x.Writer.Snapshot().Find(op.Lookup()).(*desc.Operator)
		if old.Func != 0 {
			return pgerr.Newf(pgerr.DuplicateFunction, "operator %s already exists", op.Name)
		}
		if err := x.checkOwner(old.ID()); err != nil {
			return err
		}
		op.OID, op.Commutator, op.Negator = old.OID, old.Commutator, old.Negator
	} else if op.OID, err = x.Writer.NewOID(x.Context); err != nil {
		return err
	}
	if err := x.Writer.Put(x.Context, &op); err != nil {
		return err
	}
	return x.linkOperator(&op, u.Commutator, u.Negator, func(e *pgerr.Error) error { return x.rejectSince(compat.ExclusiveOperatorLinks, e) })
}

// linkOperator sets the commutator and negator of op, unless nil, and links them back to it. If one is already linked
// to a third operator, taken decides whether that is an error.
func (x operatorDDL) linkOperator(op, commutator, negator *desc.Operator, taken func(*pgerr.Error) error) error {
	for _, link := range []struct {
		name  string
		other *desc.Operator
		of    func(*desc.Operator) *types.OID
	}{
		{"commutator", commutator, func(o *desc.Operator) *types.OID { return &o.Commutator }},
		{"negator", negator, func(o *desc.Operator) *types.OID { return &o.Negator }},
	} {
		if link.other == nil {
			continue
		}
		other, err := x.findOrCreateShell(link.other)
		if err != nil {
			return err
		}
		all := x.env.Bind("", x.Writer.Snapshot(), nil, false).Functions
		if o := all.Operator(other); o != nil {
			third := all.Operator(*link.of(&desc.Operator{Commutator: o.Commutator, Negator: o.Negator}))
			if third != nil && third.OID != op.OID {
				const text = "%s operator %s is already the %[1]s of operator %[3]s"
				if err := taken(pgerr.Newf(pgerr.InvalidFunctionDefinition, text, link.name, o.Name, third.Name)); err != nil {
					return err
				}
			}
		}
		if err := x.changeOperator(op.OID, func(o *desc.Operator) { *link.of(o) = other }); err != nil {
			return err
		}
		if err := x.changeOperator(other, func(o *desc.Operator) {
			if back := link.of(o); *back == 0 {
				*back = op.OID
			}
		}); err != nil {
			return err
		}
	}
	return nil
}

// findOrCreateShell returns the OID of a commutator or negator, and creates a shell operator if it does not exist.
func (x operatorDDL) findOrCreateShell(o *desc.Operator) (types.OID, error) {
	if o.OID != 0 {
		return o.OID, nil
	}
	taken, err := x.claimName(o.Lookup())
	if err != nil {
		return 0, err
	}
	if taken {
		return x.Writer.Snapshot().Find(o.Lookup()).ID().OID, nil
	}
	if err := x.mayCreate(o.Schema); err != nil {
		return 0, err
	}
	c := *o
	c.Owner = x.User
	if c.OID, err = x.Writer.NewOID(x.Context); err != nil {
		return 0, err
	}
	return c.OID, x.Writer.Put(x.Context, &c)
}

// changeOperator replaces a user-defined operator by a changed copy, and ignores a built-in one.
func (x operatorDDL) changeOperator(oid types.OID, fn func(*desc.Operator)) error {
	o, ok := x.Writer.Snapshot().Get(desc.ClassOperator, oid).(*desc.Operator)
	if !ok {
		return nil
	}
	c := *o
	fn(&c)
	return x.Writer.Put(x.Context, &c)
}

// unlinkOperator removes the references to a dropped operator from its commutator and negator.
func (x operatorDDL) unlinkOperator(op *desc.Operator) error {
	for _, other := range []types.OID{op.Commutator, op.Negator} {
		if other == op.OID {
			continue
		}
		if err := x.changeOperator(other, func(o *desc.Operator) {
			for _, link := range []*types.OID{&o.Commutator, &o.Negator} {
				if *link == op.OID {
					*link = 0
				}
			}
		}); err != nil {
			return err
		}
	}
	return nil
}

// operator returns a user-defined operator, after checking that the user owns it.
func (x operatorDDL) operator(id desc.ID) (*desc.Operator, error) {
	o, ok := x.Writer.Snapshot().Get(desc.ClassOperator, id.OID).(*desc.Operator)
	if !ok {
		return nil, x.unchangeableError(id)
	}
	return o, x.checkOwner(id)
}

func (x operatorDDL) alterOperator(u *logical.AlterOperator) error {
	o, err := x.operator(u.Object)
	if err != nil {
		return err
	}
	for _, other := range []*desc.Operator{u.Commutator, u.Negator} {
		if other == nil {
			continue
		}
		if _, err := x.operator(other.ID()); err != nil && (other.OID >= desc.FirstUser || !privilege.Superuser(x.Writer.Snapshot(), x.User)) {
			return err
		}
	}
	if err := x.linkOperator(o, u.Commutator, u.Negator, func(e *pgerr.Error) error { return e }); err != nil {
		return err
	}
	return x.changeOperator(o.OID, func(o *desc.Operator) {
		o.Hashes, o.Merges = o.Hashes || u.Hashes, o.Merges || u.Merges
		if u.Restrict != nil {
			o.Restrict = *u.Restrict
		}
		if u.Join != nil {
			o.Join = *u.Join
		}
	})
}

func (x operatorDDL) moveOperator(u *logical.SetSchema) error {
	if o, ok := x.Writer.Snapshot().Get(u.Object.Class, u.Object.OID).(*desc.Operator); ok && o.Schema == u.Schema {
		return nil // as in PostgreSQL, moving to the current schema needs no privileges
	}
	o, err := x.operator(u.Object)
	if err != nil {
		return err
	}
	taken, err := x.claimName(desc.OperatorNamed(u.Schema, o.Name, o.Left, o.Right))
	if err != nil {
		return err
	}
	if taken {
		return pgerr.Newf(pgerr.DuplicateFunction, "operator %s already exists in schema \"%s\"", o.Name, x.Writer.Snapshot().Schema(u.Schema).Name)
	}
	return x.changeOperator(o.OID, func(o *desc.Operator) { o.Schema = u.Schema })
}

func (x operatorDDL) createCast(u *logical.CreateCast) error {
	c := u.Cast
	taken, err := x.claimName(c.Lookup())
	if err != nil {
		return err
	}
	if taken {
		return pgerr.Newf(pgerr.DuplicateObject, "cast from type %s to type %s already exists", u.Source, u.Target)
	}
	if err := x.useTypes([]desc.Column{{Type: c.Source}, {Type: c.Target}}); err != nil {
		return err
	}
	if c.OID, err = x.Writer.NewOID(x.Context); err != nil {
		return err
	}
	return x.Writer.Put(x.Context, &c)
}
