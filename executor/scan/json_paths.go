package scan

import (
	"datapunk/index/column"
	"datapunk/internal/sliceutil"
	"datapunk/planner/plan"
	"datapunk/types"
	"datapunk/types/vector"
)

// pathReader is the state for scan outputs that are paths into a jsonb column, such as doc->>'name', rather than whole
// columns (plan.Scan.Paths). Column segments may store such a path separately, so that the document need not be
// decoded.
type pathReader struct {
	paths     []column.Path
	stored    columns // scratch: the table's own columns in a request
	documents *vector.Vector
}

func newPathReader(paths []plan.Path) *pathReader {
	r := &pathReader{documents: vector.New(types.JSONB, 1)}
	r.paths = sliceutil.Map(paths, func(p plan.Path) column.Path { return column.Path{Column: int(p.Number), Keys: p.Keys, Text: p.Text} })
	return r
}

// decodeColumns decodes table columns and jsonb paths of the selected rows.
func (s *projector) decodeColumns(rows rowSet, sel []int32, numbers []int16, out []*vector.Vector) error {
	if s.node.Paths == nil {
		return rows.decode(sel, numbers, out)
	}
	if s.paths == nil {
		s.paths = newPathReader(s.node.Paths)
	}
	r := s.paths
	r.stored.numbers, r.stored.out = r.stored.numbers[:0], r.stored.out[:0]
	decodedColumn, decodedRows := 0, 0 // what r.documents holds
	for k, number := range numbers {
		if number < plan.FirstPath {
			r.stored.numbers, r.stored.out = append(r.stored.numbers, number), append(r.stored.out, out[k])
			continue
		}
		p := &r.paths[number-plan.FirstPath]
		rest, err := rows.readPath(p, out[k], sel)
		if err != nil {
			return err
		}
		if len(rest) == 0 {
			continue
		}
		if decodedColumn != p.Column || decodedRows < len(rest) {
			decodedColumn, decodedRows = p.Column, len(rest)
			r.documents.Init(types.JSONB, s.batch.N)
			if err := rows.decode(rest, []int16{int16(p.Column)}, []*vector.Vector{r.documents}); err != nil {
				return err
			}
		}
		out[k].Uncode()
		p.Extract(out[k], r.documents, rest)
	}
	return rows.decode(sel, r.stored.numbers, r.stored.out)
}
