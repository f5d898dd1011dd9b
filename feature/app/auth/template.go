package auth

import (
	"cmp"
	"errors"
	"fmt"
	htmltemplate "html/template"
	"regexp"
	"strings"
	texttemplate "text/template"
	"unicode"

	"datapunk/ext"
	"datapunk/internal/pgerr"
)

const (
	maxTemplateBytes = 50 << 10
	maxMailBytes     = 4 << 20
	maxSubjectRunes  = 200
)

// template is the text of a mail: a subject for text/template, and a body for html/template.
type template struct {
	Subject string `json:"subject,omitempty"`
	Body    string `json:"body,omitempty"`
}

// mailValues are what a template can use, under Supabase's names.
type mailValues struct {
	ConfirmationURL, Token, TokenHash, SiteURL, RedirectTo, Email, NewEmail string
	Data                                                                    map[string]any // chosen by the user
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

// linkStart matches an attribute that begins with one of the URLs that the server has checked. Only there is the URL marked as trusted,
// which keeps the scheme of a mobile application. As a value of type template.URL it would not be escaped within a query.
var linkStart = regexp.MustCompile(`(\s(?i:href|src)\s*=\s*["']?\s*)\{\{\s*(\.(?:ConfirmationURL|SiteURL|RedirectTo))\s*\}\}`)

func setTemplate(s ext.Session, args ext.Row) error {
	name, t := args.Text(0), template{args.Text(1), args.Text(2)}
	switch {
	case defaultTemplates[name] == template{}:
		return pgerr.Newf(pgerr.UndefinedObject, "mail template %q does not exist", name)
	case len(t.Subject)+len(t.Body) > maxTemplateBytes:
		return pgerr.Newf(pgerr.ProgramLimitExceeded, "a mail template can have at most %d bytes", maxTemplateBytes)
	}
	const x = "x"
	for _, sample := range []mailValues{{}, {x, x, x, x, x, x, x, nil}} { // for both branches of a condition
		_, _, err := t.render(sample)
		_, whileRunning := errors.AsType[texttemplate.ExecError](err)
		needsData := whileRunning && strings.Contains(t.Subject+t.Body, ".Data") && !strings.Contains(err.Error(), fmt.Sprintf("in type %T", sample))
		if err != nil && !needsData {
			return pgerr.Newf(pgerr.InvalidParameterValue, "invalid mail template: %v", err).
				WithHint("The fields are .ConfirmationURL, .Token, .TokenHash, .SiteURL, .RedirectTo, .Email, .NewEmail and .Data.")
		}
	}
	return setOption(s, templatePrefix+name, t, "")
}

// render returns a mail. If the database's template fails on a user's data, it logs that and uses the default.
func (c *config) render(h ext.Host, name string, values mailValues) (subject, body string, err error) {
	own, standard := c.templates[name], defaultTemplates[name]
	if subject, body, err = (template{cmp.Or(own.Subject, standard.Subject), cmp.Or(own.Body, standard.Body)}).render(values); err == nil {
		return subject, body, nil
	}
	h.Logf("sign-in uses the default for mail template %s: %q", name, err)
	return standard.render(values)
}

// render returns a subject of one line, and HTML in which no value is markup.
func (t template) render(values mailValues) (subject, body string, err error) {
	if subject, err = renderSubject(t.Subject, values); err == nil {
		body, err = renderBody(t.Body, values)
	}
	return subject, body, err
}

func renderSubject(text string, values mailValues) (string, error) {
	var out mailBuffer
	t, err := texttemplate.New("subject").Parse(text)
	if err == nil {
		err = t.Execute(&out, values)
	}
	subject := strings.ReplaceAll(out.text.String(), "<no value>", "") // a missing member of .Data is empty, as in the body
	subject = strings.Join(strings.FieldsFunc(subject, func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) }), " ")
	return fmt.Sprintf("%.*s", maxSubjectRunes, subject), err
}

func renderBody(text string, values mailValues) (string, error) {
	var out mailBuffer
	trusted := htmltemplate.FuncMap{"_url": func(checked string) htmltemplate.URL { return htmltemplate.URL(checked) }}
	t, err := htmltemplate.New("body").Funcs(trusted).Parse(linkStart.ReplaceAllString(text, `$1{{ _url $2 }}`))
	if err == nil {
		err = t.Execute(&out, values)
	}
	return out.text.String(), err
}

// mailBuffer is a writer of at most maxMailBytes.
type mailBuffer struct{ text strings.Builder }

func (b *mailBuffer) Write(p []byte) (int, error) {
	if b.text.Len()+len(p) > maxMailBytes {
		return 0, fmt.Errorf("a mail can have at most %d bytes", maxMailBytes)
	}
	return b.text.Write(p)
}
