package branch

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

var numberPattern = regexp.MustCompile(`\b[0-9]{5,10}\b`)

// hasOIDs reports whether the values of a type can contain OIDs.
func hasOIDs(t *types.Type) bool {
	if t == nil {
		return false
	}
	t = t.BaseType()
	return t.OID < desc.FirstUser && (t.Name == "oid" || strings.HasPrefix(t.Name, "reg")) || hasOIDs(t.Elem) || hasOIDs(t.Subtype) ||
		slices.ContainsFunc(t.Fields, func(f types.Field) bool { return hasOIDs(f.Type) })
}

// checkOIDs refuses to write the OID of an object that only theirs has, since a merge creates that under another one. The text of
// a type such as regproc is a number only if our catalog lacks the object.
func (m *merge) checkOIDs(w *tableWriter) error {
	columns := slices.DeleteFunc(slices.Clone(w.columns), func(c targetColumn) bool { return c.theirs < 0 || !hasOIDs(c.typ) })
	if len(columns) == 0 {
		return nil
	}
	ours, theirs := knownOIDs(m.r.x.Writer.Snapshot()), knownOIDs(m.theirs.catalog)
	for e, err := range w.edits() {
		if err != nil {
			return err
		}
		for _, c := range columns {
			if action := w.actionOf(&e); action != insertRow && (action != updateRow || !w.takes(&e, c)) {
				continue
			}
			for _, digits := range numberPattern.FindAllString(e.theirs[c.theirs].text, -1) {
				n, err := strconv.ParseUint(digits, 10, 32)
				if oid := types.OID(n); err == nil && theirs(oid) && !ours(oid) {
					return pgerr.Unsupported("merging a reference by OID to an object of the other branch").
						WithDetail("Column \"%s\" of table %s has the OID %d.", c.Name, w.name, oid).
						WithHint("Merge the object without that value, and then set the value in this branch.")
				}
			}
		}
	}
	return nil
}

// knownOIDs returns a function that reports whether a catalog has an OID: of an object, or of a part such as a row type or a constraint.
func knownOIDs(c catalog.Snapshot) func(types.OID) bool {
	oids := map[types.OID]bool{}
	for o := range c.LocalObjects() {
		oids[o.ID().OID] = true
		if t, ok := o.(*desc.Type); ok {
			for _, l := range t.Labels {
				oids[l.OID] = true
			}
		}
	}
	return func(oid types.OID) bool { return oids[oid] || c.Type(oid) != nil || c.OwningRelation(oid) != nil }
}
