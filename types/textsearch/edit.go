package textsearch

import "encoding/binary"

// Strip removes all positions.
func (d Document) Strip() Document {
	out := make(Document, len(d))
	for i, l := range d {
		out[i].Word = l.Word
	}
	return out
}

// Weigh sets the weight of all positions of the lexemes that which selects.
func (d Document) Weigh(weight int, which func(i int) bool) Document {
	out := make(Document, len(d))
	for i, l := range d {
		if out[i] = l; which(i) {
			out[i].Places = l.Places.each(func(p Place) (Place, bool) { return NewPlace(p.Position(), weight), true })
		}
	}
	return out
}

// Filter keeps the places whose weights are in a mask (1 is D, 8 is A), and the lexemes that have some.
func (d Document) Filter(weights int) Document {
	var out Document
	for _, l := range d {
		l.Places = l.Places.each(func(p Place) (Place, bool) { return p, weights>>p.Weight()&1 > 0 })
		if len(l.Places) > 0 {
			out = append(out, l)
		}
	}
	return out
}

func (p Places) each(f func(Place) (Place, bool)) Places {
	out := make([]byte, 0, len(p))
	for i := range p.Len() {
		if q, keep := f(p.At(i)); keep {
			out = binary.BigEndian.AppendUint16(out, uint16(q))
		}
	}
	return Places(out)
}

// Without leaves the given words out.
func (d Document) Without(words []string) Document {
	gone := map[int]bool{}
	for _, w := range words {
		if i, ok := d.Find(w); ok {
			gone[i] = true
		}
	}
	if len(gone) == 0 {
		return d
	}
	out := make(Document, 0, len(d))
	for i, l := range d {
		if !gone[i] {
			out = append(out, l)
		}
	}
	return out
}

// Join concatenates two documents. The positions of b continue after those of a.
func Join(a, b Document) Document {
	last := 0
	for _, l := range a {
		if n := l.Places.Len(); n > 0 {
			last = max(last, l.Places.At(n-1).Position())
		}
	}
	out := make(Document, 0, len(a)+len(b))
	for len(a) > 0 || len(b) > 0 {
		switch {
		case len(b) == 0 || len(a) > 0 && a[0].Word < b[0].Word:
			out, a = append(out, a[0]), a[1:]
		case len(a) == 0 || b[0].Word < a[0].Word:
			out, b = append(out, Lexeme{b[0].Word, b[0].Places.after("", last)}), b[1:]
		default:
			out = append(out, Lexeme{a[0].Word, b[0].Places.after(a[0].Places, last)})
			a, b = a[1:], b[1:]
		}
	}
	return out
}

// after appends p's positions, shifted by an offset, to before, up to the limit on positions.
func (p Places) after(before Places, by int) Places {
	out := []byte(before)
	for i := range p.Len() {
		if n := len(out); n >= 2*maxPlaces || n > 0 && Place(binary.BigEndian.Uint16(out[n-2:])).Position() == MaxPosition {
			break
		}
		out = binary.BigEndian.AppendUint16(out, uint16(NewPlace(p.At(i).Position()+by, p.At(i).Weight())))
	}
	return Places(out)
}
