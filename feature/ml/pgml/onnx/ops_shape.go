package onnx

import (
	"cmp"
	"math"
	"slices"
)

// compileShape knows the operators that make, convert and rearrange tensors.
func compileShape(n *node) operator {
	switch n.op {
	case "Identity":
		return identity
	case "Constant":
		value := n.required("value", "value_floats", "value_ints")
		return func(*execution) *tensor { return value }
	case "ConstantOfShape":
		value := cmp.Or(n.attribute("value"), &tensor{kind: floatType, data: []float64{0}}).reshaped()
		return func(r *execution) *tensor { return r.broadcast(value, integers(r.input(0).data)) }
	case "Cast":
		kind := typeOf(n.integer("to", 0))
		return func(r *execution) *tensor { return r.cast(r.input(0), kind) }
	case "Shape":
		n.refuse("start", "end")
		return shapeOf
	case "Reshape":
		return reshape
	case "Flatten":
		axis := n.integer("axis", 1)
		return func(r *execution) *tensor {
			x := r.input(0)
			rows := size(x.shape[:position(axis, len(x.shape))])
			return x.reshaped(rows, len(x.data)/rows)
		}
	case "Transpose":
		order := integers(n.list("perm"))
		return func(r *execution) *tensor { return r.transpose(r.input(0), order) }
	case "Concat":
		axis := n.integer("axis", 1)
		return func(r *execution) *tensor { return r.concat(axis) }
	case "Gather":
		axis := n.integer("axis", 0)
		return func(r *execution) *tensor { return r.gather(r.input(0), r.input(1), axis) }
	}
	return nil
}

func identity(r *execution) *tensor { return r.input(0) }

func (r *execution) cast(x *tensor, kind elementType) *tensor {
	if (x.kind == stringType) != (kind == stringType) {
		unsupported("ONNX operator Cast between strings and numbers")
	}
	return r.apply(x, kind, func(_ int, x float64) float64 { return x })
}

func shapeOf(r *execution) *tensor {
	shape := r.input(0).shape
	out := r.allocate(int64Type, len(shape))
	for axis, length := range shape {
		out.data[axis] = float64(length)
	}
	return out
}

func reshape(r *execution) *tensor {
	x, shape := r.input(0), integers(r.input(1).data)
	for axis := range min(len(shape), len(x.shape)) {
		shape[axis] = cmp.Or(shape[axis], x.shape[axis])
	}
	if free := slices.Index(shape, -1); free >= 0 {
		shape[free] = 1
		shape[free] = len(x.data) / size(shape)
	}
	return x.reshaped(shape...)
}

// transpose reverses the axes if the order is empty.
func (r *execution) transpose(x *tensor, order []int) *tensor {
	rank := len(x.shape)
	shape, strides := make([]int, rank), make([]int, rank)
	for axis, length := range x.shape {
		to := rank - 1 - axis
		if len(order) > 0 {
			to = slices.Index(order, axis)
			check(to >= 0 && len(order) == rank, "Transpose has an invalid perm")
		}
		shape[to], strides[to] = length, size(x.shape[axis+1:])
	}
	return r.strided(x, shape, strides)
}

func (r *execution) concat(axis int) *tensor {
	parts, shape := make([]*tensor, len(r.node.inputs)), slices.Clone(r.input(0).shape)
	axis = position(axis, len(shape))
	shape[axis] = 0
	for i := range parts {
		parts[i] = r.input(i)
		own := parts[i].shape
		check(len(own) == len(shape) && slices.Equal(own[:axis], shape[:axis]) && slices.Equal(own[axis+1:], shape[axis+1:]), "the inputs of Concat have incompatible shapes")
		shape[axis] += own[axis]
	}
	out, rows, at := r.allocate(parts[0].kind, shape...), size(shape[:axis]), 0
	for i := range rows {
		for _, part := range parts {
			width := len(part.data) / rows
			at += copy(out.data[at:], part.data[i*width:][:width])
		}
	}
	return out
}

func (r *execution) gather(x, indices *tensor, axis int) *tensor {
	axis = position(axis, len(x.shape))
	out := r.allocate(x.kind, slices.Concat(x.shape[:axis], indices.shape, x.shape[axis+1:])...)
	length, inner, count := x.shape[axis], size(x.shape[axis+1:]), len(indices.data)
	for i := range out.data {
		if index := indices.data[i/inner%count]; math.IsNaN(index) {
			out.data[i] = index
		} else {
			out.data[i] = x.data[(i/inner/count*length+position(int(index), length))*inner+i%inner]
		}
	}
	return out
}
