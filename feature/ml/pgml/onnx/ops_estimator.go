package onnx

import (
	"math"
	"slices"

	"datapunk/feature/ml/pgml/model"
)

func (n *node) classes() *tensor {
	return n.required("classlabels_strings", "classlabels_int64s", "classlabels_ints")
}

func (n *node) link() model.Link {
	name := n.text("post_transform")
	link, known := map[string]model.Link{"": model.Identity, "NONE": model.Identity, "LOGISTIC": model.Sigmoid, "SOFTMAX": model.Softmax}[name]
	if !known {
		unsupported("ONNX operator %s with post_transform %.40q", n.op, name)
	}
	return link
}

// bias returns an attribute with a value for each score, or zeros.
func (n *node) bias(attribute string, scores int) []float64 {
	check(scores > 0 && scores <= maxWidth, "%s has %d outputs", n.op, scores)
	must(n.graph.memory.Add(8 * scores))
	bias := n.list(attribute, make([]float64, scores)...)
	check(len(bias) == scores, "%s has %d %s for %d outputs", n.op, len(bias), attribute, scores)
	return bias
}

// estimate returns the operator for an estimator that takes from least to most features.
func estimate(e model.Estimator, least, most, rowCost int) operator {
	outputs, err := e.Prepare(least)
	must(err)
	return func(r *execution) *tensor {
		x := r.input(0)
		width, rows := x.width(), len(x.data)/x.width()
		check(width >= least && width <= most, "%s takes %d features, but gets %d", r.node.op, least, width)
		r.charge(rows * rowCost)
		out := r.allocate(floatType, rows, outputs)
		must(e.Predict(model.Matrix{Rows: rows, Cols: width, Data: x.data}, model.Matrix{Rows: rows, Cols: outputs, Data: out.data}))
		return out.round()
	}
}

// classify outputs the labels, and as the second output the scores. A single score is for the second of two classes.
func classify(n *node, score operator) operator {
	classes := n.classes()
	n.graph.classes = classes
	check(len(n.outputs) == 2, "%s needs two outputs", n.op)
	total := truth(n.link() != model.Identity || slices.Min(n.list("class_weights", -1)) >= 0) // 1 for a probability, 0 for a margin
	return func(r *execution) *tensor {
		scores := score(r)
		if scores.width() == 1 && len(classes.data) == 2 {
			scores = r.applyRows(r.broadcast(scores, []int{len(scores.data), 2}), floatType, func(row []float64) { row[0] = total - row[1] })
		}
		width := len(classes.data)
		check(scores.width() == width, "%s has %d scores for %d classes", n.op, scores.width(), width)
		best := r.allocate(int64Type, scores.shape[0])
		for i := range best.data {
			row := scores.data[i*width:][:width]
			best.data[i] = indexOf(row, slices.Max(row))
		}
		r.values[n.outputs[1]] = scores
		return r.gather(classes, best, 0)
	}
}

func compileLinear(n *node, scores int) operator {
	bias, weights := n.bias("intercepts", scores), n.required("coefficients").data
	features := len(weights) / scores
	linear := &model.Linear{Weights: model.Matrix{Rows: scores, Cols: features, Data: weights}, Bias: bias, Link: n.link()}
	return estimate(linear, features, features, len(weights)/16)
}

// column returns an attribute that has to have a length.
func (n *node) column(name string, length int) []float64 {
	values := n.list(name)
	check(len(values) == length, "%s has %d %s instead of %d", n.op, len(values), name, length)
	return values
}

type nodeKey struct{ tree, node int32 }

// compileTrees reads the leaves from the attributes whose names have a prefix.
func compileTrees(n *node, prefix string, scores int) operator {
	if name := n.text("aggregate_function"); name != "" && name != "SUM" {
		unsupported("ONNX operator %s with aggregate_function %.40q", n.op, name)
	}
	forest := &model.Forest{Bias: n.bias("base_values", scores), Link: n.link()}
	nodes, roots := readTreeNodes(n, scores)
	weights := n.list(prefix + "_weights")
	trees, ids, targets := n.column(prefix+"_treeids", len(weights)), n.column(prefix+"_nodeids", len(weights)), n.column(prefix+"_ids", len(weights))
	for i, target := range integers(targets) {
		leaf := nodes[nodeKey{int32(trees[i]), int32(ids[i])}].Leaf
		check(target >= 0 && target < len(leaf), "a tree has a weight for a missing leaf or output")
		leaf[target] += weights[i]
	}
	features := 1
	for _, root := range roots {
		tree, err := model.BuildTree(root.node, func(id int32) (model.Node, bool) {
			found, exists := nodes[nodeKey{root.tree, id}]
			features = max(features, int(found.Feature)+1)
			return found, exists
		})
		must(err)
		forest.Trees = append(forest.Trees, tree)
	}
	return estimate(forest, features, math.MaxInt, (len(nodes)+len(roots)*scores)/16)
}

// readTreeNodes returns all nodes, with zeros in the leaves. The first node of a tree is its root.
func readTreeNodes(n *node, scores int) (nodes map[nodeKey]model.Node, roots []nodeKey) {
	const nodeBytes = 300
	modes := n.attributes["nodes_modes"].texts(attrStrings)
	check(len(modes)*scores <= 4*maxCost, "the trees are too large")
	column := func(name string) []float64 { return n.column("nodes_"+name, len(modes)) }
	trees, ids, features, values := column("treeids"), column("nodeids"), column("featureids"), column("values")
	yes, no, missing := column("truenodeids"), column("falsenodeids"), n.list("nodes_missing_value_tracks_true")
	nodes = map[nodeKey]model.Node{}
	begun := map[int32]bool{}
	for i, mode := range modes {
		must(n.graph.memory.Add(nodeBytes + 16*scores))
		key := nodeKey{int32(trees[i]), int32(ids[i])}
		if !begun[key.tree] {
			roots, begun[key.tree] = append(roots, key), true
		}
		if mode == "LEAF" {
			nodes[key] = model.Node{Leaf: make([]float64, scores)}
			continue
		}
		split := model.Split{Feature: int32(features[i]), Left: int32(yes[i]), Right: int32(no[i]), Threshold: values[i], MissingLeft: i < len(missing) && missing[i] != 0}
		if mode == "BRANCH_LT" {
			split.Threshold = math.Nextafter(split.Threshold, math.Inf(-1))
		} else if mode != "BRANCH_LEQ" {
			unsupported("ONNX operator %s with the node mode %.40q", n.op, mode)
		}
		nodes[key] = model.Node{Split: split}
	}
	return nodes, roots
}
