package onnx

import (
	"cmp"

	"datapunk/feature/ml/pgml/model"
	"datapunk/internal/budget"
)

// operator computes the first output of a node.
type operator func(r *execution) *tensor

// execution is one run of a graph.
type execution struct {
	node   *node // the current one
	values map[string]*tensor
	cost   int
	trial  bool // the rows are arbitrary
	memory budget.Growth
}

func (g *graph) run(x model.Matrix, trial bool) (outputs []*tensor, cost int) {
	r, start := &execution{values: map[string]*tensor{}, trial: trial}, 0
	for _, in := range g.inputs {
		t, width := r.allocate(in.kind, append([]int{x.Rows}, in.shape...)...), size(in.shape)
		for i := range x.Rows {
			copy(t.data[i*width:], x.Row(i)[start:start+width])
		}
		r.values[in.name], start = t.round(), start+width
	}
	for _, r.node = range g.nodes {
		r.values[r.node.outputs[0]] = r.node.run(r)
	}
	for _, name := range g.outputs {
		check(r.values[name] != nil, "no node computes the output %.60q", name)
		outputs = append(outputs, r.values[name])
	}
	return outputs, r.cost
}

func (r *execution) charge(cost int) {
	r.cost += cost
	check(r.cost <= maxCost, "the graph needs too much memory or time for one row")
}

func (r *execution) allocate(kind elementType, shape ...int) *tensor {
	n := size(shape)
	r.charge(n)
	must(r.memory.Add(8 * n))
	return &tensor{kind, shape, make([]float64, n)}
}

// has reports whether the node has an optional input.
func (r *execution) has(i int) bool { return i < len(r.node.inputs) && r.node.inputs[i] != "" }

func (r *execution) input(i int) (t *tensor) {
	if r.has(i) {
		t = cmp.Or(r.values[r.node.inputs[i]], r.node.graph.constants[r.node.inputs[i]])
	}
	check(t != nil, "%s lacks input %d", r.node.op, i+1)
	return t
}

// axes returns the second input, which was an attribute in older operator sets.
func (r *execution) axes(attribute []float64) []int {
	if r.has(1) {
		attribute = r.input(1).data
	}
	check(len(attribute) <= maxRank, "too many axes")
	return integers(attribute)
}

// apply maps each element, given its index.
func (r *execution) apply(x *tensor, kind elementType, f func(i int, x float64) float64) *tensor {
	out := r.allocate(kind, x.shape...)
	for i, value := range x.data {
		out.data[i] = f(i, value)
	}
	return out.round()
}

// strided returns the tensor of a shape in which a step along each axis is a stride in x.
func (r *execution) strided(x *tensor, shape, strides []int) *tensor {
	out, from := r.allocate(x.kind, shape...), 0
	var index [maxRank]int
	for i := range out.data {
		out.data[i] = x.data[from]
		for axis := len(shape) - 1; axis >= 0; axis-- {
			from += strides[axis]
			if index[axis]++; index[axis] < shape[axis] {
				break
			}
			index[axis], from = 0, from-strides[axis]*shape[axis]
		}
	}
	return out
}

// broadcast repeats x along the axes of a shape that it lacks, or in which it has length 1.
func (r *execution) broadcast(x *tensor, shape []int) *tensor {
	strides, lacking := make([]int, len(shape)), len(shape)-len(x.shape)
	for axis, length := range x.shape {
		if length != 1 {
			check(length == shape[lacking+axis], "the operands of %s have incompatible shapes", r.node.op)
			strides[lacking+axis] = size(x.shape[axis+1:])
		}
	}
	if len(x.data) == size(shape) {
		return x.reshaped(shape...)
	}
	return r.strided(x, shape, strides)
}

func commonShape(operands ...*tensor) []int {
	shape, rank := make([]int, maxRank), 0
	for _, t := range operands {
		rank = max(rank, len(t.shape))
		tail := shape[maxRank-len(t.shape):]
		for axis, length := range t.shape {
			tail[axis] = max(tail[axis], length)
		}
	}
	return shape[maxRank-rank:]
}
