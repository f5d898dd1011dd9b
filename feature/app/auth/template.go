package auth

import (
	"cmp"
	"fmt"
	"html"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"unicode"

	"datapunk/ext"
	"datapunk/internal/pgerr"
)

const (
	maxTemplateBytes = 50 << 10
	maxSubjectRunes  = 200
	maxValueBytes    = 4000 // of one placeholder
)

// template has the placeholders of Supabase's, but no other actions of text/template, which would add 13 MB to the binary (decision 065).
type template struct {
	Subject string `json:"subject,omitempty"`
	Body    string `json:"body,omitempty"`
}

const linkAndCode = `<p><a href="{{ .ConfirmationURL }}">Continue</a>, or enter the code {{ .Token }}.</p>` +
	`<p>If you did not ask for this mail, do not follow the link.</p>`

var defaultTemplates = map[string]template{
	"confirmation":     {"Confirm your address", `<p>Confirm that you have signed up at {{ .SiteURL }}.</p>` + linkAndCode},
	"invite":           {"You have been invited", `<p>You have been invited to {{ .SiteURL }}.</p><p><a href="{{ .ConfirmationURL }}">Accept</a></p>`},
	"magic_link":       {"Your sign-in link", `<p>Sign in to {{ .SiteURL }}.</p>` + linkAndCode},
	"recovery":         {"Reset your password", `<p>Choose a new password for {{ .SiteURL }}.</p>` + linkAndCode},
	"email_change":     {"Confirm your new address", `<p>Confirm that your address at {{ .SiteURL }} changes to {{ .NewEmail }}.</p>` + linkAndCode},
	"reauthentication": {"Confirm that it is you", `<p>Enter the code {{ .Token }} at {{ .SiteURL }}.</p>`},
}

var placeholder = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`\{\{\s*\.(ConfirmationURL|Token|TokenHash|SiteURL|RedirectTo|Email|NewEmail|Data(?:\.\w+)+)\s*\}\}`)
})

func setTemplate(s ext.Session, args ext.Row) error {
	name, t := args.Text(0), template{args.Text(1), args.Text(2)}
	_, action, unknown := strings.Cut(placeholder().ReplaceAllString(t.Subject+" "+t.Body, ""), "{{")
	switch {
	case defaultTemplates[name] == template{}:
		return pgerr.Newf(pgerr.UndefinedObject, "mail template %q does not exist", name)
	case len(t.Subject)+len(t.Body) > maxTemplateBytes:
		return pgerr.Newf(pgerr.ProgramLimitExceeded, "a mail template can have at most %d bytes", maxTemplateBytes)
	case unknown:
		action, _, _ = strings.Cut(action, "}}")
		return pgerr.Newf(pgerr.FeatureNotSupported, "{{%.50s}} is not supported in a mail template", action).
			WithHint("Use .ConfirmationURL, .Token, .TokenHash, .SiteURL, .RedirectTo, .Email, .NewEmail or .Data.NAME.")
	}
	return setOption(s, templatePrefix+name, t, "")
}

// render returns a subject of one line, and HTML in which no value is markup.
func (c *config) render(name string, values object) (subject, body string) {
	own, standard := c.templates[name], defaultTemplates[name]
	subject = expand(cmp.Or(own.Subject, standard.Subject), values, func(_, value string) string { return value })
	subject = strings.Join(strings.FieldsFunc(subject, func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) }), " ")
	return fmt.Sprintf("%.*s", maxSubjectRunes, subject), expand(cmp.Or(own.Body, standard.Body), values, escapeHTML)
}

// expand replaces the placeholders. escape also gets the template's own text before the value.
func expand(text string, values object, escape func(before, value string) string) string {
	var out, before strings.Builder
	end := 0
	for _, at := range placeholder().FindAllStringSubmatchIndex(text, -1) {
		var value any = map[string]any(values)
		for name := range strings.SplitSeq(text[at[2]:at[3]], ".") {
			members, _ := value.(map[string]any)
			value = members[name]
		}
		out.WriteString(text[end:at[0]])
		before.WriteString(text[end:at[0]])
		if end = at[1]; value != nil {
			out.WriteString(escape(before.String(), fmt.Sprintf("%.*s", maxValueBytes, fmt.Sprint(value))))
		}
	}
	return out.String() + text[end:]
}

// escapeHTML escapes a value for text, for an attribute with or without quotes, or for the query of a URL in one.
func escapeHTML(before, value string) string {
	if strings.LastIndex(before, "<") <= strings.LastIndex(before, ">") {
		return html.EscapeString(value)
	}
	if strings.Contains(before[strings.LastIndexAny(before, "\"' \t\n<"):], "?") {
		return url.QueryEscape(value)
	}
	return strings.NewReplacer(" ", "&#32;", "\t", "&#9;", "\n", "&#10;", "\r", "&#13;", "\f", "&#12;").Replace(html.EscapeString(value))
}
