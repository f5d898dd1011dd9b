package system

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/compat"
	"datapunk/types"
)

// Domain returns the definition of a domain, or nil for any other type.
func Domain(s catalog.Snapshot, oid types.OID) *desc.DomainDef {
	if t, ok := s.Get(desc.ClassType, oid).(*desc.Type); ok {
		return t.Domain
	}
	return loaded().domainDefs[oid]
}

// DomainCheck finds a constraint of a domain, with the domain's type, or nil.
func DomainCheck(s catalog.Snapshot, constraint types.OID) (*types.Type, *desc.Check) {
	if t := DomainOf(s, constraint); t != nil && t.OID != constraint {
		i := slices.IndexFunc(t.Domain.Checks, func(c desc.Check) bool { return c.OID == constraint })
		return s.Type(t.OID), &t.Domain.Checks[i]
	}
	for _, k := range loaded().checks {
		if k.oid == constraint {
			return k.domain, &loaded().domainDefs[k.domain.OID].Checks[0]
		}
	}
	return nil, nil
}

// DomainOf finds the user's domain that a constraint belongs to, or nil.
func DomainOf(s catalog.Snapshot, constraint types.OID) *desc.Type {
	if t := DomainNotNull(s, constraint); t != nil {
		return t
	}
	of := func(t *desc.Type) bool {
		return t.Domain != nil && slices.ContainsFunc(t.Domain.Checks, func(c desc.Check) bool { return c.OID == constraint })
	}
	for o := range s.All(desc.ClassType) {
		if t := o.(*desc.Type); of(t) {
			return t
		}
	}
	return nil
}

// DomainNotNull returns the domain whose NOT NULL constraint has this OID, or nil.
func DomainNotNull(s catalog.Snapshot, constraint types.OID) *desc.Type {
	if t, ok := s.Get(desc.ClassType, constraint).(*desc.Type); ok && t.NotNullConstraint() != "" {
		return t
	}
	return nil
}

// listsNotNull reports whether the catalogs show a NOT NULL constraint for a domain.
func listsNotNull(s *Source, t *desc.Type) bool {
	return t.Domain.NotNull && compat.DomainNotNullConstraints.In(s.Level())
}
