package rest

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"datapunk/feature/app/api"
	"datapunk/feature/app/rest/sqlgen"
)

const (
	anyType    = "*/*"
	jsonType   = "application/json"
	arrayType  = "application/vnd.pgrst.array"
	objectType = "application/vnd.pgrst.object"
	planType   = "application/vnd.pgrst.plan"
	geoType    = "application/geo+json"
	csvType    = "text/csv"
	inUTF8     = "; charset=utf-8"
)

// media is the negotiated form of a response.
type media struct {
	contentType string
	singular    bool
	explain     string // what precedes the statement if its plan is wanted
}

// mediaRange is an element of an Accept header.
type mediaRange struct {
	name, parameters string
}

func parseMediaRange(text string) mediaRange {
	name, parameters, _ := strings.Cut(strings.ToLower(text), ";")
	return mediaRange{strings.TrimSpace(name), parameters}
}

func (m mediaRange) parameter(name string) string {
	for p := range strings.SplitSeq(m.parameters, ";") {
		if key, value, _ := strings.Cut(p, "="); strings.TrimSpace(key) == name {
			return strings.Trim(value, `" `)
		}
	}
	return ""
}

func (m mediaRange) quality() float64 {
	q, _ := strconv.ParseFloat(cmp.Or(m.parameter("q"), "1"), 64) // 0 if it is malformed
	return q
}

// negotiate offers the accepted media types to choose, best first.
func negotiate(h http.Header, choose func(mediaRange) bool) error {
	var ranges []mediaRange
	for text := range strings.SplitSeq(cmp.Or(strings.Join(h["Accept"], ","), anyType), ",") {
		ranges = append(ranges, parseMediaRange(text))
	}
	slices.SortStableFunc(ranges, func(a, b mediaRange) int {
		return cmp.Or(cmp.Compare(b.quality(), a.quality()), strings.Count(a.name, "*")-strings.Count(b.name, "*"))
	})
	var names []string
	for _, m := range ranges {
		if m.quality() > 0 && choose(m) {
			return nil
		}
		names = append(names, m.name)
	}
	return api.Errorf(http.StatusNotAcceptable, "PGRST107", "None of these media types are available: %s", strings.Join(names, ", "))
}

// chooseMedia sets the form of the response, if the resource has that one.
func (o *operation) chooseMedia(m mediaRange) bool {
	switch m.name {
	case planType, planType + "+text", planType + "+json":
		return o.Config.Plans && o.choosePlan(m)
	case arrayType, arrayType + "+json", objectType, objectType + "+json":
		name := strings.TrimSuffix(m.name, "+json")
		o.media = media{contentType: jsonType + inUTF8, singular: name == objectType}
		if o.query.StripNulls = m.parameter("nulls") == "stripped"; o.query.StripNulls {
			o.media.contentType = name + "+json;nulls=stripped" + inUTF8
		} else if o.media.singular {
			o.media.contentType = name + "+json" + inUTF8
		}
		return true
	}
	if o.chooseCustom(m.name) || o.chooseCustom(anyType) {
		return true
	}
	switch m.name {
	case anyType, "application/*", jsonType:
		o.media.contentType = jsonType + inUTF8
	case csvType:
		o.media.contentType, o.query.Output = csvType+inUTF8, sqlgen.Text
	case geoType:
		o.media.contentType, o.query.Output = geoType+inUTF8, sqlgen.GeoJSON
	default:
		return false
	}
	return true
}

// chooseCustom looks for a function or an aggregate that returns the domain of a media type.
func (o *operation) chooseCustom(name string) bool {
	q := &o.query
	if q.Table != nil {
		q.Handler = q.Table.Handler(name, q.SelectsAll())
	}
	switch {
	case q.Function != nil && !q.Function.Set && name != "" && q.Function.MediaType() == name:
		q.Output = sqlgen.Raw
	case q.Handler != nil:
		q.Output = sqlgen.Handled
	default:
		return false
	}
	if name == anyType {
		name = "application/octet-stream"
	} else if strings.HasPrefix(name, "text/") || name == jsonType || name == geoType {
		name += inUTF8
	}
	o.media.contentType = name
	return true
}

func (o *operation) choosePlan(m mediaRange) bool {
	subject := parseMediaRange(cmp.Or(m.parameter("for"), jsonType))
	if strings.HasPrefix(subject.name, planType) || !o.chooseMedia(subject) {
		return false
	}
	format := "text"
	if strings.HasSuffix(m.name, "+json") {
		format = "json"
	}
	var options []string
	for _, option := range []string{"analyze", "verbose", "settings", "buffers", "wal"} {
		if slices.Contains(strings.Split(m.parameter("options"), "|"), option) {
			options = append(options, option)
		}
	}
	name := planType + "+" + format + "; for=" + strconv.Quote(subject.name)
	if options != nil {
		name += "; options=" + strings.Join(options, "|")
	}
	o.media = media{contentType: name + inUTF8, explain: "EXPLAIN (" + strings.Join(append(options, "format "+format), ", ") + ") "}
	return true
}
