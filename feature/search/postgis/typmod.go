package postgis

import (
	"cmp"
	"fmt"
	"strings"

	"datapunk/feature/search/postgis/codec"
	"datapunk/feature/search/postgis/geo"
	"datapunk/internal/pgerr"
	"datapunk/types/format"
)

// typmod is a type modifier with the bits that clients expect in atttypmod: M, Z, six for the type, then the SRID.
type typmod int32

func (m typmod) kind() geo.Type     { return geo.Type(m >> 2 & 15) }
func (m typmod) layout() geo.Layout { return geo.Layout{SRID: int32(m >> 8), Z: m&2 != 0, M: m&1 != 0} }
func (m typmod) name() string       { return m.kind().String() + codec.Suffix(m.layout()) }

func invalidParameter(format string, args ...any) error {
	return pgerr.Newf(pgerr.InvalidParameterValue, format, args...)
}

func readTypmod(args []string, srid int32) (int32, error) {
	if len(args) == 0 {
		return 0, invalidParameter("invalid type modifier")
	}
	if len(args) > 1 {
		n, err := format.ParseInt(args[1], 32, "integer")
		if err != nil {
			return 0, err
		}
		srid = cmp.Or(codec.ClampSRID(int(n)), srid)
	}
	for m := range typmod(geo.TIN+1) << 2 {
		if strings.EqualFold(strings.TrimSpace(args[0]), m.name()) {
			return int32(m) | srid<<8, nil
		}
	}
	return 0, invalidParameter("Invalid geometry type modifier: %s", args[0])
}

func writeTypmod(dst []byte, mod int32) []byte {
	switch m := typmod(mod); {
	case m <= 0:
		return dst
	case m.layout().SRID == 0:
		return fmt.Appendf(dst, "(%s)", m.name())
	default:
		return fmt.Appendf(dst, "(%s,%d)", m.name(), m.layout().SRID)
	}
}

func applyTypmod(value string, mod int32) (string, error) {
	s, kind, want := geo.Stored(value), typmod(mod).kind(), typmod(mod).layout()
	if kind == geo.Point && s.Type() == geo.MultiPoint && s.Empty() { // as old dumps have empty points
		s = s.Layout().New(geo.Point).Encode()
	}
	if want.SRID != 0 && s.SRID() == 0 {
		s = s.WithSRID(want.SRID)
	}
	switch got := s.Layout(); {
	case want.SRID != 0 && got.SRID != want.SRID:
		return "", invalidParameter("Geometry SRID (%d) does not match column SRID (%d)", got.SRID, want.SRID)
	case kind != geo.Any && kind != s.Type():
		return "", invalidParameter("Geometry type (%s) does not match column type (%s)", s.Type(), kind)
	case got.Z != want.Z:
		return "", dimensionMismatch("Z", want.Z)
	case got.M != want.M:
		return "", dimensionMismatch("M", want.M)
	}
	return string(s), nil
}

func dimensionMismatch(name string, inColumn bool) error {
	if inColumn {
		return invalidParameter("Column has %s dimension but geometry does not", name)
	}
	return invalidParameter("Geometry has %s dimension but column does not", name)
}

func (l *library) typmodFunctions() {
	l.fn("postgis_typmod_type(int4) text", func(c *call) (any, error) { return typmod(max(c.int(0), 0)).name(), nil })
	l.fn("postgis_typmod_srid(int4) int4", func(c *call) (any, error) { return int(typmod(max(c.int(0), 0)).layout().SRID), nil })
	l.fn("postgis_typmod_dims(int4) int4", func(c *call) (any, error) { return valueIf(c.int(0) >= 0, typmod(c.int(0)).layout().Dims()) })
	l.fn("postgis_type_name(geomname varchar, coord_dimension int4, use_new_name bool = true) varchar", func(c *call) (any, error) {
		for m := range typmod(geo.TIN+1) << 2 {
			old := upperTypeName(m.kind(), m.layout())
			if m.layout().Dims() != c.int(1) || !strings.EqualFold(c.text(0), old) && !strings.EqualFold(c.text(0), m.name()) {
				continue
			}
			if c.bool(2) {
				return m.name(), nil
			}
			return old, nil
		}
		return nil, nil
	})
}
