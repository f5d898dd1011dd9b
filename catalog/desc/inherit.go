package desc

import (
	"slices"

	"datapunk/types"
)

// PartitionDef is how a partitioned table's rows are spread over its partitions. The table's own
// storage stays empty.
type PartitionDef struct {
	Strategy byte           `json:"strategy"` // 'r' RANGE, 'l' LIST, 'h' HASH
	Keys     []PartitionKey `json:"keys"`
}

// PartitionKey is a column of the partition key, or an expression.
type PartitionKey struct {
	Column      int16     `json:"column,omitempty"` // 0: Expr
	Expr        string    `json:"expr,omitempty"`
	Type        types.OID `json:"type"`
	Collation   types.OID `json:"collation,omitempty"`
	OpClass     types.OID `json:"opclass"`
	OpClassName string    `json:"opclassname,omitempty"` // of one that is not the type's default
	As          types.OID `json:"as,omitempty"`          // as of IndexKey
	Hash        types.OID `json:"hash,omitempty"`        // of HASH: the function of a user's class
}

// PartitionBound says which rows of its parent a partition holds.
type PartitionBound struct {
	Default   bool    `json:"default,omitempty"`
	Values    []Datum `json:"values,omitempty"` // IN, of LIST
	From      []Datum `json:"from,omitempty"`   // of RANGE, one for each key column
	To        []Datum `json:"to,omitempty"`
	Modulus   int32   `json:"modulus,omitempty"` // of HASH
	Remainder int32   `json:"remainder,omitempty"`
}

// Datum is a value as vector.AppendDatum writes it, or what is beyond all values.
type Datum struct {
	Value []byte `json:"value,omitempty"`
	Null  bool   `json:"null,omitempty"`
	Edge  int8   `json:"edge,omitempty"` // -1 MINVALUE, 1 MAXVALUE
}

// Lineage finds relations, as a catalog snapshot does.
type Lineage interface{ Relation(types.OID) *Relation }

// Family lists a table and all that inherit from it, each once, parents before their children.
func (r *Relation) Family(c Lineage) []*Relation {
	list := []*Relation{r}
	if len(r.Children) == 0 {
		return list
	}
	seen := map[*Relation]bool{r: true}
	for i := 0; i < len(list); i++ {
		for _, oid := range list[i].Children {
			if child := c.Relation(oid); child != nil && !seen[child] {
				seen[child] = true
				list = append(list, child)
			}
		}
	}
	return list
}

// Heirs are the children of a table, and the partition that is leaving it.
func (r *Relation) Heirs() []types.OID {
	if r.Leaving == 0 || slices.Contains(r.Children, r.Leaving) {
		return r.Children
	}
	return append(slices.Clip(r.Children), r.Leaving)
}

// Disown takes one of the heirs off a copy of the table.
func (r *Relation) Disown(heir types.OID) {
	r.Children = slices.DeleteFunc(r.Children, func(oid types.OID) bool { return oid == heir })
	if r.Leaving == heir {
		r.Leaving = 0
	}
}

// Leaves tells a partition whose DETACH … CONCURRENTLY has begun and is not complete.
func (r *Relation) Leaves(c Lineage) bool {
	if r.Bound == nil {
		return false
	}
	parent := c.Relation(r.Parents[0])
	return parent != nil && parent.Leaving == r.OID
}

// TempOfOther tells a temporary relation that is not in a session's schema for those. Its rows are
// nobody else's, also where it inherits from a table that all have.
func (r *Relation) TempOfOther(own types.OID) bool { return r.Persistence == Temp && r.Schema != own }

// Partitions are the tables of a family that hold rows: all but the partitioned ones.
func (r *Relation) Partitions(c Lineage) []*Relation {
	return slices.DeleteFunc(r.Family(c), func(m *Relation) bool { return m.Partition != nil })
}

// Root is the topmost partitioned table above a partition, or the table itself.
func (r *Relation) Root(c Lineage) *Relation {
	for r.Bound != nil {
		parent := c.Relation(r.Parents[0])
		if parent == nil {
			break
		}
		r = parent
	}
	return r
}
