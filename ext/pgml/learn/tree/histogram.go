package tree

import "datapunk/ext/pgml/learn"

// gradient has the first and second derivatives of the loss, of a row or summed.
type gradient struct{ g, h float64 }

func (a gradient) plus(b gradient) gradient  { return gradient{a.g + b.g, a.h + b.h} }
func (a gradient) minus(b gradient) gradient { return gradient{a.g - b.g, a.h - b.h} }

// histograms sums gradients by feature and bin.
type histograms struct {
	env     *learn.Env
	width   int
	bins    []uint8 // by row and then by feature, since the rows of a leaf are scattered
	offsets []int   // of each feature in a histogram, and of the end
	free    [][]gradient
}

func newHistograms(e *learn.Env, features []feature) (*histograms, error) {
	rows, width := len(features[0].bins), len(features)
	if err := e.Reserve(rows * width); err != nil {
		return nil, err
	}
	h := &histograms{env: e, width: width, bins: make([]uint8, rows*width), offsets: []int{0}}
	for j, f := range features {
		h.offsets = append(h.offsets, h.offsets[j]+len(f.upper))
	}
	return h, e.Blocks(rows, func(_, from, to int) {
		for j, f := range features {
			for i := from; i < to; i++ {
				h.bins[i*width+j] = f.bins[i]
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
		h.release(make([]gradient, size, size+MaxBins))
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

func (h *histograms) accumulate(histogram []gradient, rows []int32, gradients []gradient) {
	for _, row := range rows {
		g := gradients[row]
		for j, bin := range h.bins[int(row)*h.width:][:h.width] {
			sum := &histogram[h.offsets[j]+int(bin)]
			*sum = sum.plus(g)
		}
	}
}
