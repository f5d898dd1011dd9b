package safesql_test

import (
	"fmt"

	"datapunk/types/safesql"
)

func Example() {
	options := safesql.Options([]string{"datapunk.auto_partition=7 days", "a=b='c'", "on"})
	fmt.Println(safesql.Format("ALTER TABLE %s SET (%s)", safesql.Qualified("a.b", `c"%s`), options))
	fmt.Println(safesql.Format("SELECT %s, %s, 1-%s %% 2", safesql.Idents([]string{"x", "select"}), safesql.Literal(`\'`), safesql.Int(-1)))
	// Output:
	// ALTER TABLE "a.b"."c""%s" SET ("datapunk"."auto_partition" = E'7 days', "a" = E'b=''c''', "on")
	// SELECT "x", "select", E'\\''', 1- -1 % 2
}
