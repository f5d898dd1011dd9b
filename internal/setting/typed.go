package setting

import "strconv"

// Source has the settings of a session or of a node.
type Source interface {
	// Setting returns a value in its normal form: "on" or "off", or a number in the setting's own unit.
	Setting(name string) string
}

// The typed names of settings, by which a misspelt name or a wrong type does not compile. StringSetting also serves enums.
type (
	BoolSetting   struct{ name string }
	IntSetting    struct{ name string }
	RealSetting   struct{ name string }
	StringSetting struct{ name string }
)

// In reports whether the setting is on.
func (k BoolSetting) In(s Source) bool { return s.Setting(k.name) == "on" }

// In returns the setting's value, in its own unit.
func (k IntSetting) In(s Source) int64 {
	n, _ := strconv.ParseInt(s.Setting(k.name), 0, 64) // the default of a file's mode is octal
	return n
}

// In returns the setting's value, in its own unit.
func (k RealSetting) In(s Source) float64 {
	x, _ := strconv.ParseFloat(s.Setting(k.name), 64)
	return x
}

// In returns the setting's value.
func (k StringSetting) In(s Source) string { return s.Setting(k.name) }

// Name returns the name that SET uses.
func (k IntSetting) Name() string { return k.name }
