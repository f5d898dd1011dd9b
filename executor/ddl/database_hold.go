package ddl

import (
	"maps"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/table"
	"datapunk/kv"
	"datapunk/types"
	"datapunk/types/vector"
)

// holdID identifies a legal hold in all branches of a database.
type holdID struct{ number, placed int64 }

// hasOwnHold reports whether a branch has a legal hold in force that it has not inherited. An inherited one, released or not, is
// also on record in the main database or in an older branch.
func (x databaseDDL) hasOwnHold(branch *desc.Database) (bool, error) {
	own, err := x.holdsOf(branch.OID)
	if err != nil {
		return false, err
	}
	maps.DeleteFunc(own, func(_ holdID, inForce bool) bool { return !inForce })
	c := x.Writer.Snapshot()
	root := catalog.RootOf(c, branch)
	for _, other := range append([]*desc.Database{root}, catalog.Branches(c, root)...) {
		if len(own) == 0 || other != root && other.OID >= branch.OID {
			continue
		}
		known, err := x.holdsOf(other.OID)
		if err != nil {
			return false, err
		}
		for id := range known {
			delete(own, id)
		}
	}
	return len(own) > 0, nil
}

// holdsOf reads the legal holds of another database, and whether each is in force.
func (x databaseDDL) holdsOf(database types.OID) (map[holdID]bool, error) {
	c, err := x.env.Catalogs.Latest(database)
	if err != nil {
		return nil, err
	}
	schema := c.Find(desc.Lookup{Class: desc.ClassSchema, Name: "datapunk_compliance"})
	if schema == nil {
		return nil, nil
	}
	r := c.RelationNamed(schema.ID().OID, "holds")
	if r == nil {
		return nil, nil
	}
	var numbers []int16
	kinds := []*types.Type{types.Int8, types.Timestamptz, types.Timestamptz}
	for i, name := range []string{"id", "placed_at", "released_at"} {
		n, column := r.Column(name)
		if column == nil || column.Type != kinds[i].OID { // a user's table of that name
			return nil, nil
		}
		numbers = append(numbers, n)
	}
	t, err := table.Open(r, c)
	if err != nil {
		return nil, err
	}
	scan := x.Txn.LatestScan(t.Storage().Span(), kv.ScanOptions{})
	defer scan.Close()
	holds := map[holdID]bool{}
	for b := new(kv.Batch); ; {
		if err := scan.Next(x.Context, b, vector.Size); err != nil || b.Len() == 0 {
			return holds, err
		}
		for i := range b.Len() {
			row := []*vector.Vector{vector.New(kinds[0], 1), vector.New(kinds[1], 1), vector.New(kinds[2], 1)}
			if err := t.Decode(nil, b.Value(i), numbers, row, 0); err != nil { // these types are never stored out of line
				return nil, err
			}
			holds[holdID{vector.Of[int64](row[0])[0], vector.Of[int64](row[1])[0]}] = row[2].Null(0)
		}
	}
}
