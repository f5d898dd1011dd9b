package onnx

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"

	"datapunk/feature/ml/pgml/model"
	"datapunk/internal/budget"
)

// graph is a compiled GraphProto. It is immutable once it is read.
type graph struct {
	opset     int
	inputs    []input
	features  int
	constants map[string]*tensor
	nodes     []*node // in topological order
	outputs   []string
	producers map[string]string // the operator that computes each value, not counting conversions
	classes   *tensor           // nil unless it is a classifier

	strings []string
	codes   map[string]float64
	names   int
	memory  budget.Growth
}

type input struct {
	name  string
	kind  elementType
	shape []int // of one row
}

// node is a NodeProto with its operator.
type node struct {
	graph           *graph
	op              string
	inputs, outputs []string
	attributes      map[string]message
	run             operator
}

func readGraph(file message) *graph {
	g := &graph{constants: map[string]*tensor{}, producers: map[string]string{}, codes: map[string]float64{}}
	for set := range file.all(modelOpset) {
		if domain := string(set.get(opsetDomain)); domain == "" || domain == "ai.onnx" {
			g.opset = set.integer(opsetVersion)
		}
	}
	body := file.get(modelGraph)
	g.countNames(body, graphInitializer, graphInput, graphOutput)
	for t := range body.all(graphInitializer) {
		g.constants[string(t.get(tensorName))] = g.readTensor(t)
	}
	var unknown []string
	for encoded := range body.all(graphNode) {
		n := g.readNode(encoded)
		if name := strconv.Quote(n.op); n.run == nil && len(unknown) < 10 && !slices.Contains(unknown, name) {
			unknown = append(unknown, name)
		}
		g.nodes = append(g.nodes, n)
		g.producers[n.outputs[0]] = n.producer()
	}
	if unknown != nil {
		unsupported("ONNX operator %.400s", strings.Join(unknown, ", "))
	}
	for value := range body.all(graphInput) {
		g.addInput(value)
	}
	for value := range body.all(graphOutput) {
		g.outputs = append(g.outputs, string(value.get(valueName)))
	}
	check(g.inputs != nil && g.outputs != nil && file.get(modelOpset) != nil, "the file has no inputs, outputs or operator sets")
	return g
}

// countNames accounts for the occurrences of some fields before they are read.
func (g *graph) countNames(m message, fields ...protowire.Number) {
	before := g.names
	for _, field := range fields {
		for range m.all(field) {
			g.names++
			check(g.names <= maxNames, "too many inputs, outputs, attributes and constants")
		}
	}
	must(g.memory.Add(entryBytes * (g.names - before)))
}

// entryBytes estimates the memory for a string in a list and a map.
const entryBytes = 100

func (g *graph) addInput(value message) {
	name, t := string(value.get(valueName)), value.get(valueType).get(typeTensor)
	if g.constants[name] != nil {
		return
	}
	var shape []int
	for dim := range t.get(typeShape).all(shapeDim) {
		shape = append(shape, dim.integer(dimValue))
	}
	check(len(shape) > 0 && !slices.Contains(shape[1:], 0), "input %.60q has no fixed width", name)
	g.inputs, g.features = append(g.inputs, input{name, typeOf(t.integer(typeElement)), shape[1:]}), g.features+size(shape[1:])
	check(g.features <= maxWidth, "more than %d features", maxWidth)
}

func (g *graph) readNode(encoded message) *node {
	const nodeBytes = 500
	must(g.memory.Add(nodeBytes))
	g.countNames(encoded, nodeInput, nodeOutput, nodeAttribute)
	n := &node{graph: g, op: string(encoded.get(nodeOp)), inputs: encoded.texts(nodeInput), outputs: encoded.texts(nodeOutput), attributes: map[string]message{}}
	check(len(n.outputs) > 0 && len(g.nodes) < maxWidth, "a node has no output, or there are too many")
	if domain := string(encoded.get(nodeDomain)); domain != "" && domain != "ai.onnx" && domain != "ai.onnx.ml" {
		n.op = domain + "." + n.op
	}
	for a := range encoded.all(nodeAttribute) {
		n.attributes[string(a.get(attrName))] = a
	}
	for _, compile := range []func(*node) operator{compileMath, compileShape, compileML} {
		if n.run = compile(n); n.run != nil {
			break
		}
	}
	return n
}

func (g *graph) readTensor(m message) *tensor {
	if m.integer(tensorOutside) != 0 {
		unsupported("ONNX external data")
	}
	t := &tensor{kind: typeOf(m.integer(tensorType))}
	switch t.kind {
	case floatType:
		t.data = m.numbers(readFloat, tensorFloats, tensorRaw)
	case doubleType:
		t.data = m.numbers(readDouble, tensorDoubles, tensorRaw)
	case boolType:
		t.data = m.numbers(readVarint, tensorInt32s, tensorRaw)
	case int32Type:
		t.data = append(m.numbers(readVarint, tensorInt32s), m.numbers(readInt32, tensorRaw)...)
	case int64Type:
		t.data = append(m.numbers(readVarint, tensorInt64s), m.numbers(readInt64, tensorRaw)...)
	case stringType:
		t.data = g.intern(m.texts(tensorStrings))
	}
	return t.reshaped(integers(m.numbers(readVarint, tensorDims))...)
}

func (g *graph) intern(texts []string) (codes []float64) {
	for _, text := range texts {
		if _, known := g.codes[text]; !known {
			must(g.memory.Add(entryBytes))
			g.codes[text] = float64(len(g.strings))
			g.strings = append(g.strings, text)
		}
		codes = push(codes, g.codes[text])
	}
	return codes
}

// attribute returns the first of some attributes that the node has, or nil.
func (n *node) attribute(names ...string) *tensor {
	for _, name := range names {
		a := n.attributes[name]
		if t := a.get(attrTensor); t != nil {
			return n.graph.readTensor(t)
		}
		for _, t := range []tensor{
			{kind: floatType, data: a.numbers(readFloat, attrFloat, attrFloats)},
			{kind: int64Type, data: a.numbers(readVarint, attrInt, attrInts)},
			{kind: stringType, data: n.graph.intern(append(a.texts(attrString), a.texts(attrStrings)...))},
		} {
			if t.data != nil {
				return t.reshaped(len(t.data))
			}
		}
	}
	return nil
}

// required is attribute for one that has to exist.
func (n *node) required(names ...string) *tensor {
	t := n.attribute(names...)
	check(t != nil, "%s lacks the attribute %s", n.op, names[0])
	return t
}

func (n *node) list(name string, otherwise ...float64) []float64 {
	return cmp.Or(n.attribute(name, name+"_as_tensor"), &tensor{data: otherwise}).data
}

func (n *node) integer(name string, otherwise int) int {
	return integers(n.list(name, float64(otherwise)))[0]
}

func (n *node) text(name string) string { return string(n.attributes[name].get(attrString)) }

// producer looks through a conversion.
func (n *node) producer() string {
	if (n.op == "Identity" || n.op == "Cast") && len(n.inputs) > 0 {
		return n.graph.producers[n.inputs[0]]
	}
	return n.op
}

func (g *graph) labels() (list []string) {
	check(len(g.classes.data) <= maxWidth, "too many classes")
	for _, x := range g.classes.data {
		if g.classes.kind == stringType {
			list = append(list, g.strings[int(x)])
		} else if g.classes.kind == int64Type && math.Abs(x) >= 1<<53 { // it has been rounded
			unsupported("an ONNX integer class of 2^53 or more")
		} else {
			list = append(list, strconv.FormatFloat(x, 'f', -1, 64))
		}
	}
	return list
}

// modelInputs has names only if the graph has an input for each column, as one made for a DataFrame does.
func (g *graph) modelInputs() (list []model.Input) {
	codes, columns, length := g.intern(g.strings), 0, 0
	for _, text := range g.strings {
		length += len(text)
	}
	for _, in := range g.inputs {
		var column model.Input
		if len(g.inputs) > 1 && len(g.inputs) == g.features {
			column.Name = in.name
		}
		if in.kind == stringType {
			column.Kind, column.Terms, column.Codes = model.Category, g.strings, codes
			columns += size(in.shape)
		}
		list = append(list, slices.Repeat([]model.Input{column}, size(in.shape))...)
	}
	// Each string input indexes and stores all strings.
	check(columns*len(codes) <= 1<<21 && columns*length <= 128<<20, "too many string inputs and categories")
	must(g.memory.Add(columns * (entryBytes*len(codes) + 6*length)))
	return list
}
