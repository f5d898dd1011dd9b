package sender

import (
	"regexp"
	"strconv"
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/server/replication/decode"
)

// Command is a parsed command of the replication protocol.
type Command struct {
	Name string // its first word, which is its tag too
	Slot string

	// Of CREATE_REPLICATION_SLOT.
	Plugin              string
	Temporary, TwoPhase bool
	Failover            bool
	Snapshot            string // export, use or nothing

	// Of START_REPLICATION.
	From    kv.Position
	Options []decode.Option

	Wait bool // of DROP_REPLICATION_SLOT
}

// The names of commands.
const (
	Identify = "IDENTIFY_SYSTEM"
	Create   = "CREATE_REPLICATION_SLOT"
	Alter    = "ALTER_REPLICATION_SLOT"
	Drop     = "DROP_REPLICATION_SLOT"
	Start    = "START_REPLICATION"
)

// token matches the next token: an LSN, a word, a quoted name, a string or any other character.
var token = regexp.MustCompile(`^\s*([0-9A-Fa-f]{1,8}/[0-9A-Fa-f]{1,8}|[\pL\pN_$]+|"(?:[^"]|"")*"|'(?:[^']|'')*'|\S)`)

// parser reads tokens. After the first syntax error, bad is set and it reads no more.
type parser struct {
	rest string
	bad  bool
}

func (p *parser) peek() string {
	if found := token.FindStringSubmatch(p.rest); found != nil && !p.bad {
		return found[1]
	}
	return ""
}

func (p *parser) next() string {
	t := p.peek()
	p.rest = p.rest[strings.Index(p.rest, t)+len(t):]
	return t
}

// has reads a token if it is next.
func (p *parser) has(t string) bool { return p.peek() == t && p.next() == t }

func (p *parser) expect(t string) { p.bad = !p.has(t) }

// unquoted takes the quotes off a token, and reports whether it had them.
func unquoted(t, quote string) (string, bool) {
	if len(t) < 2 || t[:1] != quote {
		return t, false
	}
	return strings.ReplaceAll(t[1:len(t)-1], quote+quote, quote), true
}

func (p *parser) name() string {
	t := p.next()
	if name, quoted := unquoted(t, `"`); quoted {
		return name
	}
	p.bad = t == "" || strings.ContainsAny(t, `'"/(),;`)
	return strings.ToLower(t)
}

// options reads a list in parentheses, if one is next.
func (p *parser) options() (list []decode.Option) {
	for more := p.has("("); more; more = p.has(",") {
		o := decode.Option{Name: p.name()}
		if t := p.peek(); t != "," && t != ")" {
			value, quoted := unquoted(t, "'")
			if quoted {
				p.next()
			} else {
				value = p.name()
			}
			o.Value = &value
		}
		list = append(list, o)
	}
	if list != nil {
		p.expect(")")
	}
	return list
}

// Parse reads a command. It returns nil for any other text, which is SQL then.
func Parse(text string) (c *Command, err error) {
	p := &parser{rest: text}
	c = &Command{Name: p.next()}
	switch c.Name {
	case Identify:
	case Create:
		err = p.create(c)
	case Drop:
		c.Slot, c.Wait = p.name(), p.has("WAIT")
	case Start:
		err = p.start(c)
	case Alter:
		err = p.alter(c)
	case "BASE_BACKUP", "UPLOAD_MANIFEST", "TIMELINE_HISTORY", "READ_REPLICATION_SLOT":
		return nil, Physical(c.Name)
	default:
		return nil, nil
	}
	if p.has(";"); err == nil && (p.bad || p.peek() != "") {
		return nil, pgerr.New(pgerr.SyntaxError, "syntax error")
	}
	return c, err
}

// Physical refuses a part of physical replication.
func Physical(what string) *pgerr.Error {
	return pgerr.Unsupported(what).WithHint("Physical replication copies PostgreSQL's own files. Use logical replication, or datapunk backup.")
}

func (p *parser) create(c *Command) error {
	c.Slot, c.Temporary, c.Snapshot = p.name(), p.has("TEMPORARY"), "export"
	if p.has("PHYSICAL") {
		return Physical("a physical replication slot")
	}
	p.expect("LOGICAL")
	c.Plugin = p.name()
	options := p.options()
	for old := options == nil; old; { // the syntax before PostgreSQL 15
		action, is := map[string]string{"EXPORT_SNAPSHOT": "export", "NOEXPORT_SNAPSHOT": "nothing", "USE_SNAPSHOT": "use"}[p.peek()]
		if is {
			p.next()
			options = append(options, decode.Option{Name: "snapshot", Value: &action})
		} else if old = p.has("TWO_PHASE"); old {
			options = append(options, decode.Option{Name: "two_phase"})
		}
	}
	given := map[string]bool{}
	for _, o := range options {
		value, ok := "true", true
		if o.Value != nil {
			value = *o.Value
		}
		switch {
		case given[o.Name] || o.Name == "reserve_wal":
			return pgerr.New(pgerr.SyntaxError, "conflicting or redundant options")
		case o.Name == "snapshot":
			if c.Snapshot = value; value != "export" && value != "nothing" && value != "use" {
				return pgerr.Newf(pgerr.InvalidParameterValue, "unrecognized value for CREATE_REPLICATION_SLOT option \"snapshot\": \"%s\"", value)
			}
		case o.Name == "failover":
			if c.Failover, ok = setting.ParseBool(value); !ok {
				return pgerr.New(pgerr.SyntaxError, "failover requires a Boolean value")
			}
		case o.Name == "two_phase":
			if c.TwoPhase, ok = setting.ParseBool(value); !ok {
				return pgerr.New(pgerr.SyntaxError, "two_phase requires a Boolean value")
			}
		default:
			return pgerr.Newf(pgerr.InternalError, "unrecognized option: %s", o.Name)
		}
		given[o.Name] = true
	}
	return nil
}

func (p *parser) alter(c *Command) error {
	c.Slot, c.Failover = p.name(), true
	options := p.options()
	p.bad = p.bad || len(options) != 1
	for _, o := range options {
		if o.Name != "failover" {
			return pgerr.Unsupported("%s option %s", Alter, o.Name)
		}
		if o.Value != nil {
			var ok bool
			if c.Failover, ok = setting.ParseBool(*o.Value); !ok {
				return pgerr.New(pgerr.SyntaxError, "failover requires a Boolean value")
			}
		}
	}
	return nil
}

func (p *parser) start(c *Command) error {
	if p.has("SLOT") {
		c.Slot = p.name()
	}
	if c.Slot == "" || !p.has("LOGICAL") {
		return Physical("START_REPLICATION without a logical slot")
	}
	var ok bool
	c.From, ok = ParsePosition(p.next())
	p.bad = !ok
	c.Options = p.options()
	return nil
}

// ParsePosition reads a position as PostgreSQL writes it.
func ParsePosition(text string) (kv.Position, bool) {
	a, b, _ := strings.Cut(text, "/")
	high, err := strconv.ParseUint(a, 16, 32)
	low, also := strconv.ParseUint(b, 16, 32)
	return kv.Position(high<<32 | low), err == nil && also == nil
}
