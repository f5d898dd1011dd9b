package postgis

// planar declares the functions that compute in the plane.
func (l *library) planar() {
}
