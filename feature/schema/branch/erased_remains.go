package branch

import (
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// An ordinary deletion of a subject's row leaves the rows that no constraint ties to it: its records, and those that refer to it by
// an implied or borrowed key.

// withRemains returns the absent subjects of which the state has such rows.
func (f *finder) withRemains(absent []subject) ([]subject, error) {
	byTable, found := map[*desc.Relation][]subject{}, map[subjectName]bool{}
	for _, s := range absent {
		if primaryNumbers(s.relation) != nil {
			byTable[s.relation] = append(byTable[s.relation], s)
		}
	}
	for table, subjects := range byTable {
		c, primary := f.st.catalog, primaryColumns(table)
		borrowed := missingKeysOf(c, subjects...).borrowed
		for o := range c.All(desc.ClassRelation) {
			rel := o.(*desc.Relation)
			if err := f.findRecords(rel, subjects, found); err != nil {
				return nil, err
			}
			for _, k := range owningKeys(c, rel, borrowed) {
				if k.OID != 0 || k.Target != table.OID || partition.Root(c, rel).OID == table.OID || !rel.HasStorage() ||
					!slices.Equal(namesOf(table, k.Keys), primary) {
					continue
				}
				if err := f.findReferences(rel, namesOf(rel, k.Columns), subjects, found); err != nil {
					return nil, err
				}
			}
		}
	}
	return slices.DeleteFunc(absent, func(s subject) bool { return !found[s.subjectName] }), nil
}

// findReferences adds to found the subjects of one table whose keys are in some columns.
func (f *finder) findReferences(rel *desc.Relation, columns []string, subjects []subject, found map[subjectName]bool) error {
	byKey := map[string]subjectName{}
	for _, s := range subjects {
		byKey[s.identity] = s.subjectName
	}
	positions := positionsOf(rel, columns)
	return f.each(rel, func(_ *tableState, r row) bool {
		if name, ok := byKey[fingerprint(r, positions)]; ok {
			found[name] = true
		}
		return true
	})
}

// findRecords adds to found the subjects of one table that have records in another.
func (f *finder) findRecords(rel *desc.Relation, subjects []subject, found map[subjectName]bool) error {
	records, latest := recordsOf(f.st.catalog, rel), subjects[len(subjects)-1]
	if records == nil || records.Subjects != latest.table {
		return nil
	}
	text := func(t *tableState, r row, column string) string { return r.at(int(t.Desc.Number(column)) - 1).text }
	if records.Key != nil {
		byKey := map[string]subjectName{}
		for _, s := range subjects {
			byKey[strings.ToLower(s.key)] = s.subjectName
		}
		return f.each(rel, func(t *tableState, r row) bool {
			if name, ok := byKey[records.Key(text(t, r, records.Column))]; ok {
				found[name] = true
			}
			return true
		})
	} else if f.r.current == f.r.root {
		return nil
	}
	// A receipt has no addresses, so any that is older and that no subject has may be the erased one's.
	unowned, created := map[string]bool{}, vector.New(types.Timestamptz, 1)
	err := f.each(rel, func(t *tableState, r row) bool {
		if format.ParseText(t.style, created.Type, -1, text(t, r, records.Created), created, 0) != nil || vector.Of[int64](created)[0] < latest.at {
			unowned[text(t, r, records.Column)] = true
		}
		return true
	})
	if err == nil {
		err = f.each(latest.relation, func(t *tableState, r row) bool {
			for _, column := range records.Addresses {
				delete(unowned, text(t, r, column))
			}
			return len(unowned) > 0
		})
	}
	found[latest.subjectName] = found[latest.subjectName] || len(unowned) > 0
	return err
}
