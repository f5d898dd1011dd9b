package loop

import "datapunk/internal/budget"

// ReserveTemplate checks that there is memory to parse a template of to_char, to_date or to_number.
func ReserveTemplate(length int) error {
	const bytesPerField = 128
	return budget.Check(bytesPerField * int64(length))
}
