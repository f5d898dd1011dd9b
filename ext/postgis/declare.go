package postgis

// library collects the declarations of functions.
type library struct{}
