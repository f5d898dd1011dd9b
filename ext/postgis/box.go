package postgis

import "datapunk/ext/postgis/geo"

// box is a box2d or box3d.
type box struct {
	geo.Box
	srid int32
}

// encode stores a box as its diagonal.
func (b box) encode() string {
	return string(geo.Layout{SRID: b.srid, Z: true}.NewLine([]geo.Coord{b.Min, b.Max}).Encode())
}

func decodeBox(value string) box {
	g := geo.Stored(value).Decode()
	return box{geo.Box{Min: g.Points[0], Max: g.Points[1]}, g.SRID}
}
