package model

// Node is a node of another library's tree: a leaf, or a split whose children have that library's numbers.
type Node struct {
	Split
	Categories []float64 // if not nil, those that go left, sorted
	Leaf       []float64
}

// BuildTree converts the tree below a root. node reports false for a number that has no node.
func BuildTree(root int32, node func(id int32) (Node, bool)) (t Tree, err error) {
	seen := map[int32]bool{}
	add := func(id int32) int32 {
		n, exists := node(id)
		if !exists || seen[id] {
			err = Invalid("node %d of a tree is missing, incomplete or has two parents", id)
			return 0
		}
		seen[id] = true
		if n.Leaf != nil {
			t.Leaves = Matrix{t.Leaves.Rows + 1, len(n.Leaf), append(t.Leaves.Data, n.Leaf...)}
			return ^int32(t.Leaves.Rows - 1)
		}
		if n.Categories != nil {
			t.Sets = append(t.Sets, n.Categories)
			n.Set = int32(len(t.Sets))
		}
		t.Splits = append(t.Splits, n.Split)
		return int32(len(t.Splits) - 1)
	}
	add(root)
	for i := 0; i < len(t.Splits) && err == nil; i++ {
		left, right := add(t.Splits[i].Left), add(t.Splits[i].Right)
		t.Splits[i].Left, t.Splits[i].Right = left, right
	}
	return t, err
}

// Mirror exchanges the children. Missing values still reach the same one.
func (s *Split) Mirror() { s.Left, s.Right, s.MissingLeft = s.Right, s.Left, !s.MissingLeft }
