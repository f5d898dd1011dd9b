package procedure

import (
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/vector"
)

// apart is an array that a variable or a field holds as elements besides its vector, so that one of them is read or
// changed without the others: loops do so for each element.
type apart struct {
	array  *array.Array   // nil: not taken apart yet
	ahead  bool           // the vector does not have the last changes
	reads  int            // of single elements
	bounds *vector.Vector // the array without its elements
}

// place is where a value lies.
type place struct {
	vector **vector.Vector
	apart  **apart
}

// place is what a parameter stands for.
func (f *frame) place(u *use) place {
	v := &f.vars[u.datum]
	if u.field == scalar {
		return place{&v.now, &v.apart}
	}
	return v.row.place(u.field)
}

func (r *row) place(k int) place {
	if r.apart == nil {
		r.apart = make([]*apart, len(r.fields))
	}
	r.field(k)
	return place{&r.fields[k], &r.apart[k]}
}

// whole is the value as one vector.
func (p place) whole() *vector.Vector {
	if a := *p.apart; a != nil && a.ahead {
		v := vector.New((*p.vector).Type, 1)
		v.Const = true
		v.Extend(0, a.array.Bytes())
		*p.vector, a.ahead = v, false
	}
	return *p.vector
}

// whole is the variable's value as one vector.
func (v *variable) whole() *vector.Vector {
	if v.apart != nil {
		return place{&v.now, &v.apart}.whole()
	}
	return v.now
}

// whole is the values of all fields.
func (r *row) whole() []*vector.Vector {
	r.detach()
	for k, a := range r.apart {
		if a != nil {
			r.place(k).whole()
		}
	}
	return r.fields
}

// open takes an array apart; null becomes an array without elements.
func (p place) open() (*apart, error) {
	if *p.apart == nil {
		*p.apart = &apart{}
	}
	a, v := *p.apart, *p.vector
	if a.array != nil {
		return a, nil
	}
	elem := v.Type.Root().Elem
	if v.Null(0) {
		a.array = array.Empty(elem)
		return a, nil
	}
	var err error
	a.array, err = array.Decode(v.Bytes(0), elem)
	return a, err
}

// elements is the array for who reads one element, taken apart where it is or that saves time: an element of any length
// is found by going through those before it.
func (p place) elements() (*vector.Vector, *array.Array) {
	const few, small = 3, 200 // reads, bytes
	v := *p.vector
	if a := *p.apart; a != nil && a.array != nil {
		return v, a.array
	}
	if v.Null(0) || v.Type.Root().Elem.Root().Phys.Width() > 0 || v.Len(0) < small {
		return v, nil
	}
	if *p.apart == nil {
		*p.apart = &apart{}
	}
	if a := *p.apart; a.reads < few {
		a.reads++
		return v, nil
	}
	a, err := p.open()
	if err != nil {
		return v, nil // who reads it says so
	}
	return v, a.array
}

// bounds is the array for who asks for its dimensions alone.
func (p place) bounds() *vector.Vector {
	a := *p.apart
	if a == nil || !a.ahead {
		return *p.vector
	}
	if a.bounds == nil {
		a.bounds = new(vector.Vector)
	}
	a.bounds.Init((*p.vector).Type, 1)
	a.bounds.Const = true
	var header [6 + 8*array.MaxDims]byte
	a.bounds.SetBytes(0, array.AppendHeader(header[:0], a.array.Elem, a.array.Dims, false))
	return a.bounds
}

// isArray tells the types whose values may be taken apart.
func isArray(t *types.Type) bool { return t.IsArray() && !t.IsVector() && t.Kind != types.Domain }
