package ddl

import (
	"cmp"
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/logical"
	"datapunk/types"
)

// changeParts creates, alters or drops a rule or a row-level security policy.
func (x viewDDL) changeParts(u *logical.ChangeParts) error {
	if u.Missing != "" {
		x.noticeSkipped(u.Missing)
		return nil
	}
	if err := x.lock(u.Bound.OID, kv.AccessExclusive); err != nil {
		return err
	}
	old := x.Writer.Snapshot().Relation(u.Bound.OID)
	if old == nil {
		return ErrChanged
	}
	owns := x.checkRelationOwner
	if strings.HasPrefix(u.What, "DROP") {
		owns = x.checkOwnerForDrop
	}
	if err := owns(old); err != nil {
		return err
	}
	r := old.Clone()
	if err := u.Change(r); err != nil {
		return err
	}
	for _, rule := range old.Rules {
		if !slices.ContainsFunc(r.Rules, func(o desc.Rule) bool { return o.OID == rule.OID }) {
			if err := x.drops().reportDroppedPart(desc.ClassRewrite, rule.OID); err != nil {
				return err
			}
		}
	}
	for _, policy := range old.Policies {
		if !slices.ContainsFunc(r.Policies, func(o desc.Policy) bool { return o.OID == policy.OID }) {
			if err := x.drops().reportDroppedPart(desc.ClassPolicy, policy.OID); err != nil {
				return err
			}
		}
	}
	number := func(oid *types.OID) (err error) {
		if *oid == 0 {
			*oid, err = x.Writer.NewOID(x.Context)
		}
		return err
	}
	for i := range r.Rules {
		if err := number(&r.Rules[i].OID); err != nil {
			return err
		}
	}
	for i := range r.Policies {
		if err := number(&r.Policies[i].OID); err != nil {
			return err
		}
	}
	stays := map[desc.ID]bool{}
	for id := range r.Dependent() {
		stays[id] = true
	}
	for id := range old.Dependent() {
		if !stays[id] {
			if err := x.deleteComment(id); err != nil {
				return err
			}
		}
	}
	return x.Writer.Put(x.Context, r)
}

// removePart removes a rule or policy from a relation.
func (x viewDDL) removePart(relation types.OID, part desc.ID) error {
	if err := x.deleteComment(part); err != nil {
		return err
	}
	return x.changeRelation(relation, func(r *desc.Relation) {
		r.Rules = slices.DeleteFunc(r.Rules, func(x desc.Rule) bool { return x.OID == part.OID })
		r.Policies = slices.DeleteFunc(r.Policies, func(x desc.Policy) bool { return x.OID == part.OID })
	})
}

// partsNaming returns the rules and policies of a relation that depend on an object, newest first.
func partsNaming(r *desc.Relation, on desc.ID) []dropTarget {
	var list []dropTarget
	for id, needs := range r.Dependent() {
		if slices.ContainsFunc(needs, func(n desc.Need) bool {
			return n.On.Class == on.Class && n.On.OID == on.OID && (on.Sub == 0 || n.On.Sub == on.Sub)
		}) {
			list = append(list, dropTarget{id: id, table: r, cause: on})
		}
	}
	slices.SortFunc(list, func(a, b dropTarget) int { return cmp.Compare(b.id.OID, a.id.OID) })
	return list
}

// checkRuleAndPolicyUse rejects a type change of a column that a publication's row filter uses, or a rule or policy of
// any table.
func (x viewDDL) checkRuleAndPolicyUse(r *desc.Relation, column int16) error {
	snapshot := x.Writer.Snapshot()
	for o := range snapshot.All(desc.ClassPublicationTable) {
		if p := o.(*desc.PublicationTable); p.Relation == r.OID && slices.Contains(p.Filter, column) {
			return pgerr.New(pgerr.FeatureNotSupported, "cannot alter type of a column used by a publication WHERE clause").
				WithDetail("%s depends on column \"%s\"", x.describe(dropTarget{id: p.ID()}), r.Columns[column-1].Name)
		}
	}
	on := desc.ID{Class: desc.ClassRelation, OID: r.OID, Sub: column}
	for _, d := range append(snapshot.Dependents(desc.ID{Class: desc.ClassRelation, OID: r.OID}), r.ID()) {
		other := snapshot.Relation(d.OID)
		if d.Class != desc.ClassRelation || other == nil {
			continue
		}
		for _, o := range x.rebuilds().partsRefusing(other, on) {
			by := "by a view or rule"
			if o.id.Class == desc.ClassPolicy {
				by = "in a policy definition"
			}
			return pgerr.Newf(pgerr.FeatureNotSupported, "cannot alter type of a column used %s", by).
				WithDetail("%s depends on column \"%s\"", x.describe(o), r.Columns[column-1].Name)
		}
	}
	return nil
}
