package session

import (
	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/mask"
	"datapunk/ext"
	"datapunk/sql/logical"
	"datapunk/types"
)

// MaskPolicy returns the column masks that apply when the session reads a catalog.
func (s *Session) MaskPolicy(snapshot catalog.Snapshot) mask.Policy {
	if s.current().unmasked {
		return mask.Policy{}
	}
	p := mask.Policy{Catalog: snapshot, ByDefault: s.current().maskByDefault}
	add := func(database types.OID) {
		if present, err := s.engine.Catalog.Latest(database); err == nil {
			p.Present = append(p.Present, present)
		}
	}
	if s.isOld(snapshot) {
		add(s.env.Database.OID)
	}
	if s.env.Database.Root != 0 {
		add(s.env.Database.Root)
	}
	return p
}

// checkPrivileges checks what a query needs. In a branch, restrictions of the main database count too, and in the past those
// of the present.
func (s *Session) checkPrivileges(snapshot catalog.Snapshot, needs []*logical.Need) error {
	if err := s.inspect().CheckPrivileges(snapshot, needs); err != nil {
		return err
	}
	return s.checkOlderCopy(snapshot, needs)
}

// mainDenies reports whether the session reads a branch or the past, and the present main database denies the current role a
// column, or for 0 any.
func (s *Session) mainDenies(snapshot catalog.Snapshot, relation types.OID, column int16) bool {
	return (s.env.InBranch() || s.past.At != 0) && s.checkOlderCopy(snapshot, []*logical.Need{{Relation: relation, As: s.env.User.OID, Privilege: desc.Select,
		Columns: []logical.ColumnNeed{{Column: column, Privilege: desc.Select}}}}) != nil
}

// checkOlderCopy lets extensions refuse a query in a branch or in the past.
func (s *Session) checkOlderCopy(snapshot catalog.Snapshot, needs []*logical.Need) error {
	if !s.env.InBranch() && s.past.At == 0 {
		return nil
	}
	for _, e := range ext.All() {
		if e.CheckInBranch != nil && s.env.InBranch() {
			if err := e.CheckInBranch(extSession{s}, snapshot, needs); err != nil {
				return err
			}
		}
		if e.CheckInPast != nil && s.past.At != 0 {
			if err := e.CheckInPast(extSession{s}, snapshot, needs); err != nil {
				return err
			}
		}
	}
	return nil
}

// isOld reports whether the session reads a catalog that a newer one has replaced.
func (s *Session) isOld(read catalog.Snapshot) bool {
	return s.past.At != 0 || s.standby.On && !s.engine.Catalog.IsLatest(read)
}

// masksOutdated reports whether a cached plan may lack masks although its catalog is the one that the session reads.
func (s *Session) masksOutdated(read catalog.Snapshot) bool {
	return s.isOld(read) && s.MaskPolicy(read).Masks(s.env.User.OID)
}

// clientMasked reports whether messages reach a masked role, although the current role may be the owner of a routine or table.
func (s *Session) clientMasked(p mask.Policy) bool {
	if p.Masks(s.env.User.OID) || p.Masks(s.sessionUser().OID) {
		return true
	}
	name, _ := s.vars.Lookup("role")
	role, _ := s.roleNamed(name)
	return role != nil && p.Masks(role.OID)
}

// messagesMasked is clientMasked under the transaction's catalog.
func (s *Session) messagesMasked() bool {
	snapshot, err := s.snapshot()
	return err != nil || s.clientMasked(s.MaskPolicy(snapshot))
}

// Readable implements function.Names. Its callers show raw values, so a masked column is not readable.
func (n names) Readable(relation types.OID, column int16) bool {
	snapshot, err := n.s.snapshot()
	if err != nil || !n.Inspector.Readable(relation, column) || n.s.mainDenies(snapshot, relation, column) {
		return false
	}
	p, rel := n.s.MaskPolicy(snapshot), snapshot.Relation(relation)
	return relation < desc.FirstUser || !n.s.clientMasked(p) || rel != nil && !p.Of(rel).Covers(column)
}
