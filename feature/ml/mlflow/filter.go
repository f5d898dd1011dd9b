package mlflow

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"datapunk/internal/textutil"
)

// MLflow's filters are comparisons joined by AND.
const (
	stringSyntax = `'(?:[^']|'')*'|"[^"]*"`
	fieldSyntax  = "(?:(\\w+)\\.)?(`[^`]+`|" + stringSyntax + `|[\pL\pN_./-]+)`
	valueSyntax  = stringSyntax + `|[-+.\de]+|\(\s*(?:(?:` + stringSyntax + `)\s*,?\s*)+\)`

	maxTerms = 100

	// Clients exclude prompts by comparing this tag, and expect objects without it to match.
	promptTag = "mlflow.prompt.is_prompt"
)

func lazyPattern(syntax string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile("(?i)" + syntax) })
}

var (
	stringPattern     = lazyPattern(stringSyntax)
	sortKeyPattern    = lazyPattern(`^\s*` + fieldSyntax + `(\s+ASC|\s+DESC)?\s*$`)
	comparisonPattern = lazyPattern(`^` + fieldSyntax + `(?:\s*([<>]=?|!?=|\sI?LIKE|\sIN|\sNOT\s+IN)\s*(` + valueSyntax + `)|\s+(IS\s+(?:NOT\s+)?NULL))(?:\s+AND\s+|$)`)
)

// attributes parses a list of [NAME=]COLUMN, where # follows a numeric column.
func attributes(list string) map[string]string {
	columns := map[string]string{}
	for word := range strings.FieldsSeq(list) {
		name, column, _ := strings.Cut(word, "=")
		columns[strings.TrimSuffix(name, "#")] = cmp.Or(column, name)
	}
	return columns
}

func unquote(text string) string {
	if quote := text[:1]; strings.Contains("'\"`", quote) {
		return strings.ReplaceAll(text[1:len(text)-1], quote+quote, quote)
	}
	return text
}

// field returns the SQL for KIND.KEY. That of a dataset refers to an element d of the run's inputs.
func (s *search) field(kind, key string) (sql string, numeric bool) {
	if len(s.conditions)+len(s.sortKeys) > maxTerms {
		s.fail("a search can have at most %d terms", maxTerms)
	}
	switch kind := strings.TrimSuffix(kind, "s"); {
	case kind == "tag" && key == promptTag:
		return "coalesce(tags ->> " + s.parameter(key) + ", 'false')", false
	case kind == "tag":
		return "(tags ->> " + s.parameter(key) + ")", false
	case (kind == "param" || kind == "parameter") && s.metric != "":
		return "(params ->> " + s.parameter(key) + ")", false
	case kind == "metric" && s.metric != "":
		return "(SELECT nullif(value, 'NaN') " + fmt.Sprintf(s.metric, s.parameter(key)) + ")", true
	case kind == "dataset" && s.entity == runs && (key == "name" || key == "digest"):
		return "(d -> 'dataset' ->> " + s.parameter(key) + ")", false
	case kind == "dataset" && s.entity == runs && key == "context":
		return `(jsonb_path_query_first(d, '$.tags[*] ? (@.key == "mlflow.data.context")') ->> 'value')`, false
	case slices.Contains([]string{"", "attribute", "attr", "run"}, kind) && s.attributes[key] != "":
		return strings.CutSuffix(s.attributes[key], "#")
	}
	s.fail("cannot search by %.100q", strings.TrimPrefix(kind+"."+key, "."))
	return "", false
}

func (s *search) addFilter(filter string) {
	for rest := strings.TrimSpace(filter); rest != "" && s.err == nil; {
		match := comparisonPattern().FindStringSubmatch(rest)
		if match == nil {
			s.fail("invalid filter at %.100q: expected comparisons joined by AND, with quoted strings", rest)
			return
		}
		kind, key, operator, value, nullTest := match[1], match[2], match[3], match[4], match[5]
		condition, numeric := s.field(kind, unquote(key))
		condition += " " + s.comparison(strings.Join(strings.Fields(strings.ToUpper(operator+nullTest)), " "), value, numeric)
		if strings.HasPrefix(kind, "dataset") {
			condition = "EXISTS (SELECT FROM jsonb_array_elements(dataset_inputs) d WHERE " + condition + ")"
		}
		s.where(condition)
		rest = rest[len(match[0]):]
	}
}

// comparison returns the SQL that follows a field.
func (s *search) comparison(written, value string, numeric bool) string {
	var operator string
	is := func(operators ...string) bool {
		i := slices.Index(operators, written)
		if i >= 0 {
			operator = operators[i]
		}
		return i >= 0
	}
	switch number, err := strconv.ParseFloat(strings.Trim(value, `'"`), 64); {
	case is("IS NULL", "IS NOT NULL"):
		return operator
	case numeric && err == nil && is("=", "!=", "<", "<=", ">", ">="):
		return operator + " " + s.parameter(number)
	case !numeric && value[0] == '(' && is("IN", "NOT IN"):
		list := stringPattern().FindAllString(value, -1)
		for i := range list {
			list[i] = unquote(list[i])
		}
		return operator + " (SELECT jsonb_array_elements_text(" + s.parameter(textutil.JSON(list)) + "::jsonb))"
	case !numeric && unquote(value) != value && is("=", "!=", "LIKE", "ILIKE"):
		return operator + " " + s.parameter(unquote(value))
	}
	s.fail("invalid filter: %s %.100s does not fit the field's type", written, value)
	return ""
}

// addSortKey takes a string such as "metrics.loss DESC", or the object that a search for logged models has.
func (s *search) addSortKey(encoded json.RawMessage) {
	key := struct {
		Field     string `json:"field_name"`
		Dataset   string `json:"dataset_name"`
		Ascending bool
	}{Ascending: true}
	if json.Unmarshal(encoded, &key.Field) != nil && json.Unmarshal(encoded, &key) == nil && !key.Ascending {
		key.Field += " DESC"
	}
	match := sortKeyPattern().FindStringSubmatch(key.Field)
	if match == nil || key.Dataset != "" || strings.HasPrefix(match[1], "dataset") {
		s.fail("cannot order by %.100s", encoded)
		return
	}
	sql, _ := s.field(match[1], unquote(match[2]))
	if strings.EqualFold(strings.TrimSpace(match[3]), "desc") {
		sql += " DESC"
	}
	s.sortKeys = append(s.sortKeys, sql+" NULLS LAST")
}
