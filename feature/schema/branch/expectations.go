package branch

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/derived"
	"datapunk/catalog/desc"
)

// duringMerge returns a copy of a trigger as it applies to the merged rows.
//
// Our expectations check them even if theirs has the same, since a row may combine the changes of both sides. Quarantine rejects,
// because a merge is all or nothing. A warning that theirs has recorded is not repeated.
func (m *merge) duringMerge(now catalog.Snapshot, t *desc.TriggerDef) *desc.TriggerDef {
	result := *t
	switch {
	case m.fires(t):
	case t.Function != derived.ExpectationFunction || triggerIn(m.ours.catalog, now, t) == nil:
		result.Enabled = 'D'
	case len(t.Args) == 0 || t.Args[0] != "warn":
		result.Args = []string{"reject"}
	case sameFiring(declared(now, t), triggerIn(m.theirs.catalog, now, t)):
		result.Enabled = 'D'
	}
	return &result
}

func sameFiring(a, b *desc.TriggerDef) bool {
	return b != nil && a.When == b.When && a.Enabled == b.Enabled && slices.Equal(a.Args, b.Args)
}

// declared returns the trigger from which a partition has got t, or else t.
func declared(c catalog.Snapshot, t *desc.TriggerDef) *desc.TriggerDef {
	for t.Parent != 0 {
		t = c.Get(desc.ClassTrigger, t.Parent).(*desc.TriggerDef)
	}
	return t
}

// triggerIn returns the counterpart of a trigger's declaration in another catalog, or nil.
func triggerIn(other, c catalog.Snapshot, t *desc.TriggerDef) *desc.TriggerDef {
	t = declared(c, t)
	if table := counterpart(c.Relation(t.Table), c, other); table != nil {
		for _, oid := range table.Triggers {
			if found := other.Get(desc.ClassTrigger, oid).(*desc.TriggerDef); found.Name == t.Name || oid == t.OID {
				return found
			}
		}
	}
	return nil
}
