package tree

import "datapunk/feature/ml/pgml/learn"

// gradient has the first and second derivatives of the loss, of a row or summed.
type gradient struct{ g, h float64 }

func (a gradient) plus(b gradient) gradient  { return gradient{a.g + b.g, a.h + b.h} }
func (a gradient) minus(b gradient) gradient { return gradient{a.g - b.g, a.h - b.h} }

// group has the bins of as many features as one instruction moves.
type group [groupSize]uint8

const groupSize = 16

// histograms sums gradients by feature and bin.
type histograms struct {
	env     *learn.Env
	width   int
	stride  int     // groups of a row
	bins    []group // by row and then by feature, since the rows of a leaf are scattered
	offsets []int   // of each feature in a histogram, and of the end
	free    [][]gradient
}

func newHistograms(e *learn.Env, features []feature) (*histograms, error) {
	rows, width := len(features[0].bins), len(features)
	stride := (width + groupSize - 1) / groupSize
	if err := e.Reserve(rows * stride * groupSize); err != nil {
		return nil, err
	}
	h := &histograms{env: e, width: width, stride: stride, bins: make([]group, rows*stride), offsets: []int{0}}
	for j, f := range features {
		h.offsets = append(h.offsets, h.offsets[j]+len(f.upper))
	}
	return h, e.Blocks(rows, func(_, from, to int) {
		for j, f := range features {
			for i := from; i < to; i++ {
				h.bins[i*stride+j/groupSize][j%groupSize] = f.bins[i]
			}
		}
	})
}

func (h *histograms) of(histogram []gradient, feature int) []gradient {
	return histogram[h.offsets[feature]:h.offsets[feature+1]]
}

func (h *histograms) release(histogram []gradient) { h.free = append(h.free, histogram) }

// build returns the histogram of some rows.
func (h *histograms) build(rows []int32, gradients []gradient) ([]gradient, error) {
	n, size := learn.Parts(len(rows)), h.offsets[h.width]
	for len(h.free) < n {
		if err := h.env.Reserve(16 * size); err != nil {
			return nil, err
		}
		h.release(make([]gradient, size, size+MaxBins+1))
	}
	parts := h.free[len(h.free)-n:]
	if err := h.env.Each(n, func(p int) {
		clear(parts[p])
		h.accumulate(parts[p], rows[len(rows)*p/n:len(rows)*(p+1)/n], gradients)
	}); err != nil {
		return nil, err
	}
	total := parts[n-1]
	h.free = h.free[:len(h.free)-1]
	for _, part := range parts[:n-1] {
		for i, sum := range part {
			total[i] = total[i].plus(sum)
		}
	}
	return total, nil
}

// accumulate gathers before it adds, so that the cache misses overlap.
func (h *histograms) accumulate(histogram []gradient, rows []int32, gradients []gradient) {
	const blockRows = 1024
	var gathered [blockRows]gradient
	var groups [blockRows]group
	// Any byte can index a window without a bounds check. The padding of the last group goes to the spare capacity.
	window := func(j int) *[MaxBins + 1]gradient {
		return (*[MaxBins + 1]gradient)(histogram[h.offsets[min(j, h.width)]:cap(histogram)])
	}
	for ; len(rows) > 0 && h.env.Context.Err() == nil; rows = rows[min(len(rows), blockRows):] {
		block := rows[:min(len(rows), blockRows)]
		gather(gathered[:], gradients, block, 1)
		for j := 0; j < h.width; j += 4 {
			if j%groupSize == 0 {
				gather(groups[:], h.bins[j/groupSize:], block, h.stride)
			}
			addGroups(window(j), window(j+1), window(j+2), window(j+3), j, groups[:len(block)], gathered[:])
		}
	}
}

//go:noinline
func gather[T any](out, from []T, rows []int32, stride int) {
	out = out[:len(rows)]
	for i, row := range rows {
		out[i] = from[int(row)*stride]
	}
}

// addGroups handles four features, whose histograms fit the L1 cache.
func addGroups(a, b, c, d *[MaxBins + 1]gradient, first int, groups []group, gradients []gradient) {
	_, _, _, _ = a[0], b[0], c[0], d[0] // no nil checks in the loop
	first &= groupSize - 4
	for i, g := range gradients[:len(groups)] {
		bins := groups[i][first : first+4]
		p, q, r, s := &a[bins[0]], &b[bins[1]], &c[bins[2]], &d[bins[3]]
		*p = p.plus(g)
		*q = q.plus(g)
		*r = r.plus(g)
		*s = s.plus(g)
	}
}
