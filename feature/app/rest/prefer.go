package rest

import (
	"net/http"
	"slices"
	"strconv"
	"strings"

	"datapunk/feature/app/api"
	"datapunk/feature/app/rest/sqlgen"
)

// The preferences, in the order of Preference-Applied.
const (
	preferResolution = iota
	preferMissing
	preferReturn
	preferCount
	preferTx
	preferHandling
	preferTimezone
	preferMaxAffected
)

type preference struct {
	name    string
	choices []string // nil allows any
}

var knownPreferences = [...]preference{
	preferResolution:  {"resolution", []string{"merge-duplicates", "ignore-duplicates"}},
	preferMissing:     {"missing", []string{"default", "null"}},
	preferReturn:      {"return", []string{"representation", "minimal", "headers-only"}},
	preferCount:       {"count", []string{"exact", "planned", "estimated"}},
	preferTx:          {"tx", []string{"commit", "rollback"}},
	preferHandling:    {"handling", []string{"strict", "lenient"}},
	preferTimezone:    {name: "timezone"},
	preferMaxAffected: {name: "max-affected"},
}

// preferences are those of the Prefer headers (RFC 7240) that apply to a request.
type preferences struct {
	values [len(knownPreferences)]string
}

func parsePreferences(r *api.Request) (p preferences, err error) {
	var invalid []string
	for token := range strings.SplitSeq(strings.Join(r.HTTP.Header["Prefer"], ","), ",") {
		if token = strings.TrimSpace(token); token != "" && !p.add(token) {
			invalid = append(invalid, token)
		}
	}
	if p.values[preferTx] == "rollback" && !r.Config.Plans { // to ignore it would commit a trial run
		return p, api.Errorf(http.StatusBadRequest, "PGRST122", "tx=rollback is not allowed").WithHint("See the option plans of datapunk.configure_api.")
	}
	return p, p.reject(invalid...)
}

func (p *preferences) add(token string) (valid bool) {
	name, value, _ := strings.Cut(token, "=")
	value = strings.Trim(value, `"`)
	i := slices.IndexFunc(knownPreferences[:], func(k preference) bool {
		return strings.EqualFold(k.name, name) && (k.choices == nil || slices.Contains(k.choices, value))
	})
	if _, err := strconv.ParseInt(value, 10, 64); i < 0 || i == preferMaxAffected && err != nil {
		return false
	}
	if p.values[i] == "" {
		p.values[i] = value
	}
	return true
}

func (p *preferences) strict() bool { return p.values[preferHandling] == "strict" }

// reject returns an error for invalid preferences if the client wants one.
func (p *preferences) reject(invalid ...string) error {
	if !p.strict() || len(invalid) == 0 {
		return nil
	}
	return api.Errorf(http.StatusBadRequest, "PGRST122", "Invalid preferences given with handling=strict").
		WithDetails("Invalid preferences: %s", strings.Join(invalid, ", "))
}

// restrict drops the preferences that mean nothing for a request.
func (p *preferences) restrict(r *sqlgen.Request) {
	if r.Action != sqlgen.Insert || r.OnConflict == nil && r.Table.PrimaryKey() == nil {
		p.values[preferResolution] = ""
	}
	if r.Action != sqlgen.Insert && r.Action != sqlgen.Update {
		p.values[preferMissing] = ""
	}
	if !r.Action.Writes() {
		p.values[preferReturn] = ""
	}
	if !p.strict() || r.Action != sqlgen.Update && r.Action != sqlgen.Delete && r.Action != sqlgen.Call {
		p.values[preferMaxAffected] = ""
	}
}

func (p *preferences) checkAffected(rows int64) error {
	if p.values[preferMaxAffected] == "" {
		return nil
	}
	if most, _ := strconv.ParseInt(p.values[preferMaxAffected], 10, 64); rows <= most { // add has validated it
		return nil
	}
	return api.Errorf(http.StatusBadRequest, "PGRST124", "Query result exceeds max-affected preference constraint").WithDetails("The query affects %d rows", rows)
}

func (p *preferences) announce(h http.Header) {
	var applied []string
	for i, value := range p.values {
		if value != "" {
			applied = append(applied, knownPreferences[i].name+"="+value)
		}
	}
	if applied != nil {
		h.Set("Preference-Applied", strings.Join(applied, ", "))
	}
}
