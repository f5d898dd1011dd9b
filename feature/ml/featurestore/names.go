package featurestore

import (
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
)

// selection is what a request wants of one view.
type selection struct {
	*view
	columns []string
}

// output is a requested feature, with the indexes of its selection and of its column there.
type output struct {
	name              string
	selection, column int
}

// request is a resolved list of feature references.
type request struct {
	selections []selection
	outputs    []output
}

func resolve(references []string, fullNames bool, find func(name string) (*view, error)) (*request, error) {
	if len(references) == 0 {
		return nil, invalid("features must not be empty")
	}
	r := new(request)
	for _, reference := range references {
		name, feature, ok := strings.Cut(reference, ":")
		if !ok {
			return nil, invalid("feature reference %q does not have the form view:feature", reference)
		}
		v, err := find(name)
		if err != nil {
			return nil, err
		}
		features := columnNames(v.features)
		if slices.Contains(features, feature) {
			features = []string{feature}
		} else if feature != "*" {
			return nil, pgerr.Newf(pgerr.UndefinedColumn, "feature view %q has no feature %q", name, feature)
		}
		if err := r.add(v, features, fullNames); err != nil {
			return nil, err
		}
	}
	return r, nil
}

func (r *request) add(v *view, features []string, fullNames bool) error {
	at := slices.IndexFunc(r.selections, func(s selection) bool { return s.OID == v.OID })
	if at < 0 {
		at, r.selections = len(r.selections), append(r.selections, selection{view: v})
	}
	s := &r.selections[at]
	for _, feature := range features {
		name := feature
		if fullNames {
			name = v.Name + "__" + feature
		}
		if slices.ContainsFunc(r.outputs, func(o output) bool { return o.name == name }) {
			return pgerr.Newf(pgerr.DuplicateColumn, "feature name %q occurs more than once", name).WithHint("Set full_feature_names.")
		}
		r.outputs = append(r.outputs, output{name, at, len(s.columns)})
		s.columns = append(s.columns, feature)
	}
	return nil
}

// resolveArgument resolves an SQL array of references by the session's search path.
func resolveArgument(s ext.Session, array string, fullNames bool) (*request, error) {
	references, err := elements(s, array)
	if err != nil {
		return nil, err
	}
	return resolve(references, fullNames, func(name string) (*view, error) {
		r, c, err := ext.Relation(s, name)
		if err != nil {
			return nil, err
		}
		return openView(c, r)
	})
}

func elements(s ext.Session, array string) ([]string, error) {
	return texts(s.System("SELECT unnest($1::text[])", array))
}

func texts(rows []ext.Row, err error) (list []string, _ error) {
	return sliceutil.Map(rows, func(row ext.Row) string { return row.Text(0) }), err
}

func columnNames(columns []desc.Column) (names []string) {
	for _, c := range columns {
		if !c.Dropped {
			names = append(names, c.Name)
		}
	}
	return names
}

func checkColumns(r *desc.Relation, names []string) error {
	for _, name := range names {
		if _, c := r.Column(name); c == nil {
			return pgerr.Newf(pgerr.UndefinedColumn, "column %q of relation %q does not exist", name, r.Name)
		}
	}
	return nil
}

func quoteAll(prefix string, names []string) []string {
	return sliceutil.Map(names, func(name string) string { return prefix + ext.QuoteName(name) })
}

func nameList(names []string) string { return strings.Join(quoteAll("", names), ", ") }

// nameArray returns the input text of a text[].
func nameArray(columns []desc.Column) string {
	names, escape := columnNames(columns), strings.NewReplacer(`\`, `\\`, `"`, `\"`)
	for i, name := range names {
		names[i] = `"` + escape.Replace(name) + `"`
	}
	return "{" + strings.Join(names, ",") + "}"
}
