package desc

import (
	"slices"

	"datapunk/types"
)

// PartitionDef is the partition key and strategy of a partitioned table. Such a table's own storage stays empty.
type PartitionDef struct {
	Strategy byte           `json:"strategy"` // 'r' RANGE, 'l' LIST, 'h' HASH
	Keys     []PartitionKey `json:"keys"`
}

// PartitionKey is a column of the partition key, or an expression.
type PartitionKey struct {
	Column      int16     `json:"column,omitempty"` // 0 if the key is Expr
	Expr        string    `json:"expr,omitempty"`
	Type        types.OID `json:"type"`
	Collation   types.OID `json:"collation,omitempty"`
	OpClass     types.OID `json:"opclass"`
	OpClassName string    `json:"opclassname,omitempty"` // set only for a non-default operator class
	As          types.OID `json:"as,omitempty"`          // see IndexKey.As
	Hash        types.OID `json:"hash,omitempty"`        // for HASH: the hash function of a user-defined operator class
}

// PartitionBound defines which rows of its parent a partition holds.
type PartitionBound struct {
	Default   bool    `json:"default,omitempty"`
	Values    []Datum `json:"values,omitempty"` // for LIST
	From      []Datum `json:"from,omitempty"`   // for RANGE, one for each key column
	To        []Datum `json:"to,omitempty"`
	Modulus   int32   `json:"modulus,omitempty"` // for HASH
	Remainder int32   `json:"remainder,omitempty"`
}

// Datum is a value in a partition bound, encoded by vector.AppendDatum, or NULL, MINVALUE or MAXVALUE.
type Datum struct {
	Value []byte `json:"value,omitempty"`
	Null  bool   `json:"null,omitempty"`
	Edge  int8   `json:"edge,omitempty"` // -1 MINVALUE, 1 MAXVALUE
}

// RelationResolver looks up relations by OID. A catalog snapshot implements it.
type RelationResolver interface{ Relation(types.OID) *Relation }

// InheritanceTree returns the inheritance tree of a table: the table and all its descendants, each once, parents before their children.
func (r *Relation) InheritanceTree(c RelationResolver) []*Relation {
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

// ChildrenWithDetaching returns the children of a table, including a partition whose detach is pending.
func (r *Relation) ChildrenWithDetaching() []types.OID {
	if r.Leaving == 0 || slices.Contains(r.Children, r.Leaving) {
		return r.Children
	}
	return append(slices.Clip(r.Children), r.Leaving)
}

// RemoveChild removes a child, or the partition whose detach is pending. r must be a Clone.
func (r *Relation) RemoveChild(heir types.OID) {
	r.Children = slices.DeleteFunc(r.Children, func(oid types.OID) bool { return oid == heir })
	if r.Leaving == heir {
		r.Leaving = 0
	}
}

// DetachPending reports whether r is a partition whose DETACH CONCURRENTLY has begun but not finished.
func (r *Relation) DetachPending(c RelationResolver) bool {
	if r.Bound == nil {
		return false
	}
	parent := c.Relation(r.Parents[0])
	return parent != nil && parent.Leaving == r.OID
}

// IsOtherSessionsTemp reports whether r is a temporary relation of another session, given the caller's temporary schema. Its rows are
// private even if it inherits from a permanent table.
func (r *Relation) IsOtherSessionsTemp(own types.OID) bool {
	return r.Persistence == Temp && r.Schema != own
}

// Partitions returns the tables of r's inheritance tree that hold rows, that is, all but the partitioned ones.
func (r *Relation) Partitions(c RelationResolver) []*Relation {
	return slices.DeleteFunc(r.InheritanceTree(c), func(m *Relation) bool { return m.Partition != nil })
}

// Root returns the topmost partitioned table above a partition, or r itself if it is not a partition.
func (r *Relation) Root(c RelationResolver) *Relation {
	for r.Bound != nil {
		parent := c.Relation(r.Parents[0])
		if parent == nil {
			break
		}
		r = parent
	}
	return r
}
