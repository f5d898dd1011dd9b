package datetime

// plain is the fast path for the ISO format that dumps and drivers write: 2020-01-31 or 2020-01-31 12:34:56.789, followed by
// +02, +05:30 or Z if zoned. T may replace the space. The format means the same in every DateStyle. For any other text, valid
// or not, ok is false, and the general decoder must be used.
func plain(s string, zoned bool) (f fields, ok bool) {
	if len(s) < 10 || s[4] != '-' || s[7] != '-' {
		return f, false
	}
	century, ok1 := twoDigits(s, 0)
	year, ok2 := twoDigits(s, 2)
	mon, ok3 := twoDigits(s, 5)
	day, ok4 := twoDigits(s, 8)
	f.year, f.mon, f.day = century*100+year, mon, day
	if !ok1 || !ok2 || !ok3 || !ok4 || f.year == 0 || mon == 0 || mon > 12 || day == 0 || day > daysIn(f.year, mon) {
		return f, false
	}
	if len(s) == 10 {
		return f, !zoned
	}
	if len(s) < 19 || s[10] != ' ' && s[10] != 'T' || s[13] != ':' || s[16] != ':' {
		return f, false
	}
	f.hour, ok1 = twoDigits(s, 11)
	f.min, ok2 = twoDigits(s, 14)
	f.sec, ok3 = twoDigits(s, 17)
	if !ok1 || !ok2 || !ok3 || f.hour > 23 || f.min > 59 || f.sec > 59 {
		return f, false
	}
	rest := s[19:]
	if len(rest) > 1 && rest[0] == '.' {
		n, unit := 1, 100_000
		for ; n < len(rest) && n < 7 && rest[n] >= '0' && rest[n] <= '9'; n++ {
			f.micros += int(rest[n]-'0') * unit
			unit /= 10
		}
		if n == 1 {
			return f, false
		}
		rest = rest[n:]
	}
	if !zoned || rest == "Z" {
		return f, zoned || rest == ""
	}
	if len(rest) != 3 && (len(rest) != 6 || rest[3] != ':') || rest[0] != '+' && rest[0] != '-' {
		return f, false
	}
	hours, ok := twoDigits(rest, 1)
	minutes, ok1 := 0, true
	if len(rest) == 6 {
		minutes, ok1 = twoDigits(rest, 4)
	}
	if f.zone = (hours*60 + minutes) * 60; rest[0] == '+' {
		f.zone = -f.zone
	}
	return f, ok && ok1 && hours < 15 && minutes < 60
}

func twoDigits(s string, i int) (int, bool) {
	a, b := s[i]-'0', s[i+1]-'0'
	return int(a)*10 + int(b), a < 10 && b < 10
}
