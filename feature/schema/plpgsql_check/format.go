package plpgsqlcheck

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	"datapunk/ext"
	"datapunk/feature/schema/plpgsql_check/analyzer"
)

func tabular(r *request, report *analyzer.Report) (rows []ext.Row) {
	text := func(s string) any { return ext.NullIf(s, "") }
	for _, i := range report.Issues {
		rows = append(rows, ext.Row{r.routine.OID, ext.NullIf(i.Line, 0), text(i.Statement), string(i.Code), i.Message, text(i.Detail), text(i.Hint),
			i.Level.String(), ext.NullIf(i.InternalPosition, 0), text(i.InternalQuery), text(i.Where)})
	}
	return rows
}

func formatted(r *request, report *analyzer.Report) (rows []ext.Row) {
	switch {
	case len(report.Issues) == 0:
		return nil
	case r.format == "json":
		return []ext.Row{{asJSON(r, report.Issues)}}
	case r.format == "xml":
		return []ext.Row{{asXML(r, report.Issues)}}
	}
	for _, issue := range report.Issues {
		for _, line := range asText(issue) {
			rows = append(rows, ext.Row{line})
		}
	}
	return rows
}

func asText(i analyzer.Issue) []string {
	place := ""
	if i.Statement != "" {
		place = fmt.Sprintf("%d:%s:", i.Line, i.Statement)
	}
	lines := []string{fmt.Sprintf("%s:%s:%s%s", i.Level, i.Code, place, i.Message)}
	label, position := "Query: ", i.InternalPosition
	for line := range strings.Lines(i.InternalQuery) {
		line = strings.TrimSuffix(line, "\n")
		lines, label = append(lines, label+line), "       "
		length := utf8.RuneCountInString(line) + 1
		if position > 0 && position <= length {
			lines = append(lines, "--     "+strings.Repeat(" ", position-1)+"^")
		}
		position -= length
	}
	for _, field := range [][2]string{{"Detail: ", i.Detail}, {"Hint: ", i.Hint}, {"Context: ", i.Where}} {
		if field[1] != "" {
			lines = append(lines, field[0]+field[1])
		}
	}
	return lines
}

func asJSON(r *request, issues []analyzer.Issue) string {
	type object = map[string]any
	var list []object
	for _, i := range issues {
		o := object{"level": i.Level.String(), "message": i.Message, "sqlState": i.Code}
		for key, text := range map[string]string{"hint": i.Hint, "detail": i.Detail, "context": i.Where} {
			if text != "" {
				o[key] = text
			}
		}
		if i.Statement != "" && i.Statement != analyzer.Declaration {
			o["statement"] = object{"lineNumber": strconv.Itoa(i.Line), "text": i.Statement}
		}
		if i.InternalQuery != "" {
			o["query"] = object{"position": strconv.Itoa(i.InternalPosition), "text": i.InternalQuery}
		}
		list = append(list, o)
	}
	text, _ := json.MarshalIndent(object{"function": fmt.Sprint(r.routine.OID), "issues": list}, "", "  ") // strings cannot fail
	return string(text)
}

func asXML(r *request, issues []analyzer.Issue) string {
	var out strings.Builder
	escaper := strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;", "\r", "&#x0d;")
	element := func(name, attributes, text string) {
		if text != "" {
			fmt.Fprintf(&out, "    <%s%s>%s</%[1]s>\n", name, attributes, escaper.Replace(text))
		}
	}
	for _, i := range issues {
		out.WriteString("  <Issue>\n")
		element("Level", "", i.Level.String())
		element("Sqlstate", "", string(i.Code))
		element("Message", "", i.Message)
		if i.Statement != analyzer.Declaration {
			element("Stmt", fmt.Sprintf(` lineno="%d"`, i.Line), i.Statement)
		}
		element("Hint", "", i.Hint)
		element("Detail", "", i.Detail)
		element("Query", fmt.Sprintf(` position="%d"`, i.InternalPosition), i.InternalQuery)
		element("Context", "", i.Where)
		out.WriteString("  </Issue>\n")
	}
	return fmt.Sprintf("<Function oid=\"%d\">\n%s</Function>", r.routine.OID, &out)
}
