package serverlog

import (
	"cmp"
	"fmt"
	"strconv"
	"time"
)

// prefix writes log_line_prefix (manual, 20.8).
func (j *Journal) prefix(b []byte, l *Line, c *Client, now time.Time) []byte {
	p := j.mu.format.Prefix
	for i := 0; i < len(p); i++ {
		if p[i] != '%' {
			b = append(b, p[i])
			continue
		}
		width := 0 // %-10u is padded on the right, %10u on the left
		from := i + 1
		for i++; i < len(p) && (p[i] == '-' && i == from || p[i] >= '0' && p[i] <= '9'); i++ {
		}
		if i == len(p) {
			break
		}
		width, _ = strconv.Atoi(p[from:i])
		if p[i] == 'q' {
			if l.Client == nil {
				break
			}
			continue
		}
		b = fmt.Appendf(b, "%*s", width, j.escape(p[i], l, c, now))
	}
	return b
}

// escape returns the value of a % escape in log_line_prefix.
func (j *Journal) escape(letter byte, l *Line, c *Client, now time.Time) string {
	known := func(s string) string {
		if s == "" && l.Client != nil {
			return "[unknown]"
		}
		return s
	}
	switch letter {
	case 'a':
		return known(c.Application)
	case 'u':
		return known(c.User)
	case 'd':
		return known(c.Database)
	case 'r':
		if c.Port != "" {
			return c.Host + "(" + c.Port + ")"
		}
		return c.Host
	case 'h':
		return c.Host
	case 'b':
		return backend(l)
	case 'p':
		return strconv.Itoa(int(c.PID))
	case 't':
		return now.Format("2006-01-02 15:04:05 MST")
	case 'm':
		return now.Format(millis)
	case 'n':
		return fmt.Sprintf("%d.%03d", now.Unix(), now.Nanosecond()/1e6)
	case 's':
		return c.Start.In(j.mu.format.Zone).Format("2006-01-02 15:04:05 MST")
	case 'i':
		return l.Tag
	case 'e':
		return code(l.Error)
	case 'c':
		return session(c)
	case 'l':
		return strconv.FormatInt(c.lines[toText], 10)
	case 'v':
		return virtual(l, c)
	case 'x':
		return strconv.FormatUint(uint64(l.XID), 10)
	case 'Q':
		return strconv.FormatInt(l.Query, 10)
	case '%':
		return "%"
	}
	return ""
}

func backend(l *Line) string {
	switch {
	case l.Client == nil:
		return cmp.Or(l.Backend, "postmaster")
	case l.Client.User == "": // the startup message has not arrived yet
		return "not initialized"
	}
	return "client backend"
}

// session returns the session ID that all lines of a session share (%c).
func session(c *Client) string { return fmt.Sprintf("%x.%x", c.Start.Unix(), c.PID) }

func virtual(l *Line, c *Client) string {
	if l.Client == nil || c.User == "" || c.Gone {
		return ""
	}
	return fmt.Sprintf("%d/%d", c.PID, l.Virtual)
}
