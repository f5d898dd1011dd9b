package rebind

import (
	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/compat"
	"datapunk/internal/locale"
	"datapunk/types"
	"datapunk/types/datetime"
)

// Handover is Settings for a session that moves to another node.
type Handover struct {
	Input input
	// Relations tells for each whether it has changed since.
	Relations map[types.OID]bool
}

// input has the settings that decide what a text means.
type input struct {
	Path, Zone                            string
	Level                                 compat.Level
	DateOrder                             datetime.DateOrder
	IntervalStyle                         datetime.IntervalStyle
	NullEquals, NoArrayNulls, XMLDocument bool
	Monetary                              string
}

func (r *Settings) input() input {
	return input{r.path, r.style.Zone.Name(), r.format.Level, r.style.DateOrder, r.style.IntervalStyle, r.nullEquals, r.format.NoArrayNulls, r.format.XMLDocument,
		r.format.Locales.Monetary.Name()}
}

// Export returns nil if r is nil.
func (r *Settings) Export(snapshot catalog.Snapshot) *Handover {
	if r == nil {
		return nil
	}
	h := &Handover{r.input(), map[types.OID]bool{}}
	for _, rel := range r.relations {
		h.Relations[rel.OID] = snapshot.Relation(rel.OID) != rel
	}
	return h
}

// Import is the inverse of Export.
func (h *Handover) Import(env *Env, snapshot catalog.Snapshot) (r *Settings, err error) {
	if h == nil {
		return nil, nil
	}
	r = Capture(env, snapshot, nil)
	for oid, changed := range h.Relations {
		rel := snapshot.Relation(oid)
		if changed || rel == nil {
			rel = new(desc.Relation)
			rel.OID = oid
		}
		r.relations = append(r.relations, rel)
	}
	if in := h.Input; in != r.input() {
		r.epoch, r.path, r.nullEquals = r.epoch-1, in.Path, in.NullEquals
		r.format.Level, r.format.NoArrayNulls, r.format.XMLDocument = in.Level, in.NoArrayNulls, in.XMLDocument
		r.style.Level, r.style.DateOrder, r.style.IntervalStyle = in.Level, in.DateOrder, in.IntervalStyle
		r.format.Locales.Monetary, _ = locale.Find(in.Monetary)
		r.style.Zone, err = datetime.ParseZoneSetting(in.Zone)
	}
	return r, err
}
