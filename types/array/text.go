package array

import (
	"datapunk/types"
	"datapunk/types/vector"
)

// Texts reads an array of texts; null elements are nil.
func Texts(v *vector.Vector, i int) ([]*string, []Dim, error) {
	a, err := Decode(v.Bytes(i), v.Type.Root().Elem)
	if err != nil {
		return nil, nil, err
	}
	list := make([]*string, a.N)
	for k := range list {
		if !a.Elems.Null(k) {
			list[k] = new(string(a.Elems.Bytes(k)))
		}
	}
	return list, a.Dims, nil
}

// OfTexts makes an array of texts of one dimension.
func OfTexts(list []string) []byte {
	v := vector.New(types.Text, len(list))
	for i, s := range list {
		v.SetString(i, s)
	}
	return FromVector(types.OIDText, v, len(list))
}
