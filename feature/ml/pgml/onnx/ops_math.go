package onnx

import (
	"cmp"
	"math"
	"slices"

	"datapunk/feature/ml/pgml/model"
	"datapunk/internal/fmath"
)

var unaryFunctions = map[string]func(float64) float64{
	"Abs": math.Abs, "Exp": fmath.Exp, "Log": fmath.Log, "Sqrt": math.Sqrt, "Tanh": fmath.Tanh,
	"Neg":        func(x float64) float64 { return -x },
	"Not":        func(x float64) float64 { return 1 - x },
	"IsNaN":      func(x float64) float64 { return truth(math.IsNaN(x)) },
	"Reciprocal": func(x float64) float64 { return 1 / x },
	"Relu":       func(x float64) float64 { return max(x, 0) },
	"Sigmoid":    func(x float64) float64 { return 1 / (1 + fmath.Exp(-x)) },
}

func add(a, b float64) float64 { return a + b }

// binaryFunctions fold over all inputs. A kind of 0 is that of the first.
var binaryFunctions = map[string]struct {
	f    func(a, b float64) float64
	kind elementType
}{
	"Add": {f: add}, "Sum": {f: add}, "Pow": {f: fmath.Pow}, "Max": {f: math.Max}, "Min": {f: math.Min}, "Or": {f: math.Max}, "And": {f: math.Min},
	"Sub":     {f: func(a, b float64) float64 { return a - b }},
	"Mul":     {f: func(a, b float64) float64 { return a * b }},
	"Div":     {f: func(a, b float64) float64 { return a / b }},
	"Equal":   {func(a, b float64) float64 { return truth(a == b) }, boolType},
	"Greater": {func(a, b float64) float64 { return truth(a > b) }, boolType},
	"Less":    {func(a, b float64) float64 { return truth(a < b) }, boolType},
}

var reductions = map[string]func([]float64) float64{
	"ReduceSum": sum, "ReduceMax": slices.Max[[]float64], "ReduceMin": slices.Min[[]float64], "ReduceSumSquare": sumOfSquares,
	"ReduceMean": func(x []float64) float64 { return sum(x) / float64(len(x)) },
	"ReduceProd": func(x []float64) float64 { return fold(x, 1, func(a, b float64) float64 { return a * b }) },
	"ReduceL1":   func(x []float64) float64 { return fold(x, 0, func(a, b float64) float64 { return a + math.Abs(b) }) },
	"ReduceL2":   func(x []float64) float64 { return math.Sqrt(sumOfSquares(x)) },
	"ReduceLogSumExp": func(x []float64) float64 {
		top := slices.Max(x)
		return top + fmath.Log(fold(x, 0, func(a, b float64) float64 { return a + fmath.Exp(b-top) }))
	},
	"ArgMax": func(x []float64) float64 { return indexOf(x, slices.Max(x)) },
	"ArgMin": func(x []float64) float64 { return indexOf(x, slices.Min(x)) },
}

func fold(values []float64, result float64, f func(a, b float64) float64) float64 {
	for _, x := range values {
		result = f(result, x)
	}
	return result
}

func sum(x []float64) float64 { return fold(x, 0, add) }

func sumOfSquares(x []float64) float64 {
	return fold(x, 0, func(a, b float64) float64 { return a + b*b })
}

// indexOf returns NaN for NaN, so that a missing feature does not select an arbitrary class.
func indexOf(values []float64, x float64) float64 {
	if math.IsNaN(x) {
		return x
	}
	return float64(slices.Index(values, x))
}

func compileMath(n *node) operator {
	if f := unaryFunctions[n.op]; f != nil {
		return func(r *execution) *tensor {
			return r.apply(r.input(0), r.input(0).kind, func(_ int, x float64) float64 { return f(x) })
		}
	}
	if op, known := binaryFunctions[n.op]; known {
		n.refuse("axis")
		return func(r *execution) *tensor {
			result := r.input(0)
			for i := 1; i < len(n.inputs); i++ {
				result = r.combine(result, r.input(i), cmp.Or(op.kind, result.kind), op.f)
			}
			return result
		}
	}
	if f := reductions[n.op]; f != nil {
		return compileReduction(n, f)
	}
	switch n.op {
	case "MatMul":
		return func(r *execution) *tensor { return r.multiply(r.input(0), r.input(1)).round() }
	case "Gemm":
		return compileGemm(n)
	case "Softmax":
		return compileSoftmax(n)
	case "Where":
		return where
	}
	return nil
}

// refuse rejects attributes that are not zero.
func (n *node) refuse(attributes ...string) {
	for _, name := range attributes {
		if n.integer(name, 0) != 0 {
			unsupported("ONNX operator %s with %s", n.op, name)
		}
	}
}

func (r *execution) combine(a, b *tensor, kind elementType, f func(a, b float64) float64) *tensor {
	shape := commonShape(a, b)
	right := r.broadcast(b, shape).data
	return r.apply(r.broadcast(a, shape), kind, func(i int, x float64) float64 { return f(x, right[i]) })
}

func where(r *execution) *tensor {
	shape := commonShape(r.input(0), r.input(1), r.input(2))
	yes, no := r.broadcast(r.input(1), shape), r.broadcast(r.input(2), shape)
	return r.apply(r.broadcast(r.input(0), shape), yes.kind, func(i int, condition float64) float64 {
		if condition != 0 {
			return yes.data[i]
		}
		return no.data[i]
	})
}

func compileReduction(n *node, f func([]float64) float64) operator {
	n.refuse("select_last_index")
	attribute, keep, kind := n.list("axes"), n.integer("keepdims", 1) != 0, elementType(0)
	if n.op == "ArgMax" || n.op == "ArgMin" {
		attribute, kind = n.list("axis", 0), int64Type
	}
	return func(r *execution) *tensor {
		x, axes := r.input(0), r.axes(attribute)
		if len(axes) != 1 {
			unsupported("ONNX operator %s over several axes", n.op)
		}
		axis, shape := position(axes[0], len(x.shape)), slices.Clone(x.shape)
		if shape[axis] = 1; !keep {
			shape = slices.Delete(shape, axis, axis+1)
		}
		r.charge(len(x.data))
		out, line, inner := r.allocate(cmp.Or(kind, x.kind), shape...), make([]float64, x.shape[axis]), size(x.shape[axis+1:])
		for i := range out.data {
			first := i/inner*inner*len(line) + i%inner
			for k := range line {
				line[k] = x.data[first+k*inner]
			}
			out.data[i] = f(line)
		}
		return out.round()
	}
}

// multiply returns the unrounded product with a matrix or a vector.
func (r *execution) multiply(a, b *tensor) *tensor {
	if len(b.shape) > 2 {
		unsupported("ONNX operator %s on a stack of matrices", r.node.op)
	}
	depth := a.width()
	check(len(b.shape) > 0 && b.shape[0] == depth, "%s cannot multiply the shapes %v and %v", r.node.op, a.shape, b.shape)
	out, width := r.allocate(a.kind, slices.Concat(a.shape[:len(a.shape)-1], b.shape[1:])...), len(b.data)/depth
	r.charge(len(out.data) * depth / 16)
	for i, x := range a.data {
		row := out.data[i/depth*width:][:width]
		for k, w := range b.data[i%depth*width:][:width] {
			row[k] += x * w
		}
	}
	return out
}

func compileGemm(n *node) operator {
	n.refuse("transA")
	alpha, beta, transposed := n.list("alpha", 1)[0], n.list("beta", 1)[0], n.integer("transB", 0) != 0
	return func(r *execution) *tensor {
		a, b, c := r.input(0), r.input(1), &tensor{data: []float64{0}}
		if transposed {
			b = r.transpose(b, nil)
		}
		if r.has(2) {
			c = r.input(2)
		}
		return r.combine(r.multiply(a, b), c, a.kind, func(product, c float64) float64 { return alpha*product + beta*c })
	}
}

func compileSoftmax(n *node) operator {
	axis := n.integer("axis", -1)
	if n.graph.opset < 13 {
		axis = n.integer("axis", 1)
	}
	return func(r *execution) *tensor {
		x := r.input(0)
		if position(axis, len(x.shape)) != len(x.shape)-1 {
			unsupported("ONNX operator Softmax on an axis other than the last")
		}
		return r.applyRows(x, x.kind, model.Softmax.Apply)
	}
}

// applyRows changes each row of a copy of x.
func (r *execution) applyRows(x *tensor, kind elementType, change func([]float64)) *tensor {
	out := r.allocate(kind, x.shape...)
	copy(out.data, x.data)
	for row := range slices.Chunk(out.data, x.width()) {
		change(row)
	}
	return out.round()
}
