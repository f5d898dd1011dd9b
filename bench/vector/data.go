package main

import (
	"encoding/binary"
	"math"
	"math/rand/v2"
	"slices"

	"datapunk/feature/search/vector/space"
	"datapunk/internal/simd/distance"
)

// data is vectors with Gaussian noise around random centres. A vector's index is the id of its row.
type data struct {
	random                    *rand.Rand
	centres, vectors, queries [][]float32
}

func newData(rows, dims, clusters int) *data {
	d := &data{random: rand.New(rand.NewPCG(1, 2))}
	for range clusters {
		d.centres = append(d.centres, d.around(make([]float32, dims), 1))
	}
	d.vectors, d.queries = d.draw(rows), d.draw(100)
	return d
}

func (d *data) around(centre []float32, deviation float64) []float32 {
	x := slices.Clone(centre)
	for i := range x {
		x[i] += float32(deviation * d.random.NormFloat64())
	}
	return x
}

func (d *data) draw(n int) (list [][]float32) {
	for range n {
		list = append(list, d.around(d.centres[d.random.IntN(len(d.centres))], 0.5))
	}
	return list
}

// truth returns each query's ten nearest rows, among the ids that are multiples of step.
func (d *data) truth(step int) [][]int {
	heaps, ids := make([]space.Heap[int], len(d.queries)), make([][]int, len(d.queries))
	for id := 0; id < len(d.vectors); id += step {
		for i, q := range d.queries {
			if heaps[i].Push(-distance.SquaredL2.Floats(q, d.vectors[id]), id); len(heaps[i]) > 10 {
				heaps[i].Pop()
			}
		}
	}
	for i, h := range heaps {
		for _, found := range h {
			ids[i] = append(ids[i], found.Item)
		}
	}
	return ids
}

var be = binary.BigEndian

func appendVector(dst []byte, x []float32) []byte {
	dst = append(be.AppendUint16(dst, uint16(len(x))), 0, 0)
	for _, e := range x {
		dst = be.AppendUint32(dst, math.Float32bits(e))
	}
	return dst
}

// copyData returns the first rows in COPY's binary format.
func (d *data) copyData(rows int) []byte {
	b := append(make([]byte, 0, (rows+1)*(4*len(d.vectors[0])+22)), "PGCOPY\n\xff\r\n\x00\x00\x00\x00\x00\x00\x00\x00\x00"...)
	for id, x := range d.vectors[:rows] {
		b = be.AppendUint32(be.AppendUint32(be.AppendUint16(b, 2), 4), uint32(id))
		b = appendVector(be.AppendUint32(b, uint32(4+4*len(x))), x)
	}
	return append(b, 0xff, 0xff)
}
