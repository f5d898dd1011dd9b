// Package knob has a typed value for each setting that code reads, so that a misspelt name or a wrong type does not compile:
//
//	if knob.EnableSort.In(session) { … }
//
// Defaults, bounds and rights are in the table of server/setting, whose tests hold this list against it.
package knob

import "strconv"

// Source has the settings of a session or of a node.
type Source interface {
	// Setting gives a value in its normal form: "on" or "off", or a number in the setting's own unit.
	Setting(name string) string
}

// The kinds of settings. Text is for strings and for words out of a list.
type (
	Flag  struct{ name string }
	Whole struct{ name string }
	Real  struct{ name string }
	Text  struct{ name string }
)

// In tells whether the setting is on.
func (k Flag) In(s Source) bool { return s.Setting(k.name) == "on" }

// In gives the setting's value, in its own unit.
func (k Whole) In(s Source) int64 {
	n, _ := strconv.ParseInt(s.Setting(k.name), 0, 64) // the default of a file's mode is octal
	return n
}

// In gives the setting's value, in its own unit.
func (k Real) In(s Source) float64 {
	x, _ := strconv.ParseFloat(s.Setting(k.name), 64)
	return x
}

// In gives the setting's value.
func (k Text) In(s Source) string { return s.Setting(k.name) }

// Name is what SET calls it.
func (k Whole) Name() string { return k.name }
