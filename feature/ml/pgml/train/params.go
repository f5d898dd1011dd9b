package train

import (
	"cmp"
	"encoding/json"
	"maps"
	"math"
	"slices"
	"strings"

	"datapunk/internal/pgerr"
)

// params reads the members of a JSON object, and remembers the first error. The names of a member are synonyms, separated by spaces.
type params struct {
	values map[string]any
	known  []string
	err    error
}

func parseObject(argument, text string) (object map[string]any, err error) {
	if json.Unmarshal([]byte(cmp.Or(text, "{}")), &object) != nil || object == nil {
		return nil, invalid("%s must be a JSON object", argument)
	}
	return object, nil
}

func (p *params) fail(format string, args ...any) {
	p.err = cmp.Or[error](p.err, invalid(format, args...))
}

// find returns no name if the member is absent.
func (p *params) find(names string) (name string, value any) {
	for synonym := range strings.FieldsSeq(names) {
		p.known = append(p.known, synonym)
		if v, given := p.values[synonym]; given && name != "" {
			p.fail("%s and %s are the same parameter", name, synonym)
		} else if given {
			name, value = synonym, v
		}
	}
	return name, value
}

func (p *params) number(names string, fallback, least, most float64) float64 {
	name, value := p.find(names)
	if x, ok := value.(float64); ok && x >= least && x <= most {
		return x
	} else if value != nil {
		p.fail("%s must be a number from %g to %g", name, least, most)
	}
	return fallback
}

func (p *params) integer(names string, fallback, least, most int) int {
	name, value := p.find(names)
	if x, ok := value.(float64); ok && x >= float64(least) && x <= float64(most) && x == math.Trunc(x) {
		return int(x)
	} else if value != nil {
		p.fail("%s must be an integer from %d to %d", name, least, most)
	}
	return fallback
}

// enabled reads a boolean that is true by default.
func (p *params) enabled(names string) bool {
	name, value := p.find(names)
	on, ok := value.(bool)
	if !ok && value != nil {
		p.fail("%s must be true or false", name)
	}
	return on || !ok
}

// choice has the first option as its default. Null is "none".
func (p *params) choice(names string, options ...string) string {
	name, value := p.find(names)
	if text, _ := cmp.Or[any](value, "none").(string); name != "" && slices.Contains(options, text) {
		return text
	} else if name != "" {
		p.fail("%s must be one of: %s", name, strings.Join(options, ", "))
	}
	return options[0]
}

// close also rejects the members that nobody has read.
func (p *params) close(owner string) error {
	for _, name := range slices.Sorted(maps.Keys(p.values)) {
		if !slices.Contains(p.known, name) {
			slices.Sort(p.known)
			return pgerr.Newf(pgerr.FeatureNotSupported, "parameter %q of %s is not supported", name, owner).WithHint("It takes %s.", strings.Join(slices.Compact(p.known), ", "))
		}
	}
	return p.err
}
