package datapunk_test

import (
	"fmt"
	"log"

	"datapunk"
)

func ExampleOpen() {
	db, err := datapunk.Open("", datapunk.WithSetting("datapunk.memory", "512MB"))
	if err != nil {
		log.Fatal(err)
	}
	defer db.Close()

	if _, err := db.Exec("CREATE TABLE sale AS SELECT g AS amount FROM generate_series(1, 100) g"); err != nil {
		log.Fatal(err)
	}
	var total int
	if err := db.QueryRow("SELECT sum(amount) FROM sale WHERE amount > $1", 90).Scan(&total); err != nil {
		log.Fatal(err)
	}
	fmt.Println(total)
	// Output: 955
}
