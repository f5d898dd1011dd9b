package bind

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
)

// Origin says who wrote a statement, which decides what its names may resolve to (decision 061). The zero value is a user's SQL,
// which follows PostgreSQL's rules.
type Origin struct {
	Kind OriginKind
	// Role is trusted besides the superusers.
	Role types.OID
	// UserTables says that the tables which a generated statement creates are the user's, and get the default organization.
	UserTables bool
	// Routine is the innermost routine that runs the statement, or nil.
	Routine *function.Func
}

// OriginKind is a source of SQL. Each is stricter than the one before.
type OriginKind uint8

// The sources of SQL.
const (
	FromUser      OriginKind = iota
	FromServer               // generated for the current role: what the server provides wins over untrusted objects
	FromExtension            // a bundled script or routine: a missing routine is not replaced by an untrusted one either
	FromSystem               // ext.Session.System, at any depth: untrusted objects are refused
)

// Trusts reports whether the statement may use an object without precautions.
func (o Origin) Trusts(c catalog.Snapshot, object, owner types.OID) bool {
	return o.Kind == FromUser || object < desc.FirstUser || owner == o.Role || owner == desc.Superuser || privilege.Superuser(c, owner)
}

// TrustsRoutine is Trusts for a routine. One in LANGUAGE C is the server's code, whoever owns it.
func (o Origin) TrustsRoutine(c catalog.Snapshot, f *function.Func) bool {
	return f.Library != "" && f.Config == nil || o.Trusts(c, f.OID, f.Owner)
}

// Inside returns the origin of the body of a routine that the statement calls.
func (o Origin) Inside(c catalog.Snapshot, f *function.Func) Origin {
	switch {
	case f.OID == 0: // a DO block is part of its statement
	case o.Kind == FromSystem:
		o.Routine = f
	case privilege.Provided(c, desc.ClassProc, f.OID):
		o = Origin{Kind: FromExtension, Role: f.Owner, Routine: f}
	default:
		o = Origin{Routine: f}
	}
	return o
}

// Untrusted returns the error for an object that a server-generated statement must not use.
func Untrusted(kind, name string) error {
	return pgerr.Newf(pgerr.InsufficientPrivilege, "an internal query cannot use %s %s, which no superuser owns", kind, name)
}

// guarded reports whether Origin restricts name resolution. Stored expressions are resolved already, and the definitions that the
// server replays have to keep their meaning.
func (ns *namespace) guarded() bool {
	return !ns.stored && (ns.Origin.Kind > FromServer || ns.Origin.Kind == FromServer && ns.Inline)
}

func (ns *namespace) distrustsRoutine(f *function.Func) bool {
	return ns.guarded() && !ns.Origin.TrustsRoutine(ns.Catalog, f)
}

func (ns *namespace) distrusts(object, owner types.OID) bool {
	return ns.guarded() && !ns.Origin.Trusts(ns.Catalog, object, owner)
}

// chooseTrusted resolves a call among overloads of which some are untrusted.
func (rs *overloadResolver) chooseTrusted(all []*function.Func, parts []string,
	choose func([]*function.Func) (*function.Func, candidate, error)) (*function.Func, candidate, error) {
	name := parts[len(parts)-1]
	trusted := slices.DeleteFunc(slices.Clone(all), rs.distrustsRoutine)
	if len(parts) == 1 { // an untrusted function may have hidden one later in the path
		trusted = rs.lookupFunctions(name, rs.distrustsRoutine)
	}
	f, fit, err := choose(trusted)
	if err == nil && (f == nil || privilege.Provided(rs.Catalog, desc.ClassProc, f.OID)) || rs.Origin.Kind == FromSystem ||
		rs.Origin.Kind == FromExtension && privilege.ProvidesRoutine(rs.Catalog, name) {
		return f, fit, err
	}
	return choose(all)
}

// chooseTrustedOperator is chooseTrusted for an operator.
func (rs *overloadResolver) chooseTrustedOperator(name string, left, right *types.Type, location int32) (*function.Operator, error) {
	trusted := rs.operatorsExcept(name, func(op *function.Operator) bool { return rs.distrusts(op.OID, op.Owner) })
	op, err := rs.chooseOperator(trusted, name, left, right, location)
	if err == nil && privilege.Provided(rs.Catalog, desc.ClassOperator, op.OID) || rs.Origin.Kind == FromSystem {
		return op, err
	}
	return rs.chooseOperator(rs.operatorsNamed(name), name, left, right, location)
}

// ignoresCast reports whether a cast is untrusted, and the types' input and output functions can do its work.
func (rs *overloadResolver) ignoresCast(c *types.Cast, source, target *types.Type, context types.CastContext) bool {
	return c.Func >= desc.FirstUser && rs.distrustsRoutine(rs.Functions.Func(c.Func)) &&
		(context != types.Implicit && target.Category == 'S' || context == types.Explicit && source.Category == 'S')
}

// unshadowRelation returns the system catalog that an untrusted relation hides, or else that relation.
func (ns *namespace) unshadowRelation(r *desc.Relation) *desc.Relation {
	if ns.distrusts(r.OID, r.Owner) {
		if hidden := ns.Catalog.RelationNamed(types.PgCatalog, r.Name); hidden != nil {
			return hidden
		}
	}
	return r
}

// unshadowType returns the server's type that an untrusted type hides, or else that type.
func (ns *namespace) unshadowType(t *types.Type) *types.Type {
	if ns.distrusts(t.OID, t.Owner) {
		for _, schema := range ns.SearchPath {
			hidden := ns.Catalog.TypeNamed(schema, t.Name)
			if hidden != nil && !ns.distrusts(hidden.OID, hidden.Owner) && privilege.Provided(ns.Catalog, desc.ClassType, hidden.OID) {
				return hidden
			}
		}
	}
	return t
}
