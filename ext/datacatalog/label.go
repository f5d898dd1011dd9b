package datacatalog

import (
	"maps"
	"slices"
	"strings"
	"unicode"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/label"
	"datapunk/ext"
	"datapunk/internal/pgerr"
)

// Provider is the name in SECURITY LABEL FOR.
const Provider = "datapunk"

const maxLabelBytes = 4096

// Label maps keys to lists of values. Its text is like 'tags=pii,gdpr,owner=crm': an item without a key continues the list before it.
type Label map[string][]string

// ParseLabel reads the text of a label. Keys are folded to lower case.
func ParseLabel(text string) (Label, error) {
	invalid := func(detail string, args ...any) (Label, error) {
		return nil, pgerr.New(pgerr.InvalidParameterValue, "invalid security label for provider \""+Provider+"\"").WithDetail(detail, args...).
			WithHint("A label is like 'tags=pii,gdpr,owner=crm'.")
	}
	if len(text) > maxLabelBytes {
		return invalid("It has more than %d bytes.", maxLabelBytes)
	}
	l, key := Label{}, ""
	for item := range strings.SplitSeq(text, ",") {
		if name, value, found := strings.Cut(item, "="); found {
			key, item = strings.ToLower(strings.TrimSpace(name)), value
		}
		switch item = strings.TrimSpace(item); {
		case key == "" || strings.ContainsFunc(key, func(r rune) bool { return r != '_' && !unicode.IsLetter(r) && !unicode.IsDigit(r) }):
			return invalid("A key of letters, digits and underscores is missing before \"%s\".", item)
		case item == "":
			return invalid("A value of \"%s\" is empty.", key)
		case key == "owner" && l[key] != nil:
			return invalid("There is more than one owner.")
		case !slices.Contains(l[key], item):
			l[key] = append(l[key], item)
		}
	}
	return l, nil
}

// String returns the text of the label, with its keys in order.
func (l Label) String() string {
	var items []string
	for _, key := range slices.Sorted(maps.Keys(l)) {
		items = append(items, key+"="+strings.Join(l[key], ","))
	}
	return strings.Join(items, ",")
}

// LabelOf returns the label of an object or column, which may be empty.
func LabelOf(s catalog.Snapshot, on desc.ID) Label {
	if text, found := label.Of(s, Provider, on); found {
		if l, err := ParseLabel(text); err == nil {
			return l
		}
	}
	return Label{}
}

func checkLabel(_ ext.Session, _ desc.ID, text *string) (err error) {
	if text != nil {
		_, err = ParseLabel(*text)
	}
	return err
}

// ownerOf returns the owner that the first of some objects has in its label, or else the name of a role.
func ownerOf(s catalog.Snapshot, role *desc.Role, objects ...desc.ID) string {
	for _, id := range objects {
		if owner := LabelOf(s, id)["owner"]; owner != nil {
			return owner[0]
		}
	}
	if role == nil {
		return ""
	}
	return role.Name
}

func schemaID(r *desc.Relation) desc.ID { return desc.ID{Class: desc.ClassSchema, OID: r.Schema} }

func columnID(r *desc.Relation, number int) desc.ID {
	return desc.ID{Class: desc.ClassRelation, OID: r.OID, Sub: int16(number)}
}

var arrayEscapes = strings.NewReplacer(`\`, `\\`, `"`, `\"`)

// TextArray returns the input text of a text[].
func TextArray(list []string) string {
	quoted := make([]string, len(list))
	for i, element := range list {
		quoted[i] = `"` + arrayEscapes.Replace(element) + `"`
	}
	return "{" + strings.Join(quoted, ",") + "}"
}
