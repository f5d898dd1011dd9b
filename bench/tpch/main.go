// Command tpch writes the rows of TPC-H as files for COPY: one for each table.
package main

import (
	"bufio"
	"flag"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"strings"

	"github.com/pingcap/go-tpc/tpch/dbgen"
)

func main() {
	scale := flag.Int64("sf", 1, "scale factor")
	flag.Parse()
	if err := generate(*scale, flag.Arg(0)); err != nil {
		log.Fatal(err)
	}
}

func generate(scale int64, dir string) error {
	dbgen.InitDbGen(scale)
	loaders := map[dbgen.Table]dbgen.Loader{}
	for table, name := range map[dbgen.Table]string{dbgen.TOrder: "orders", dbgen.TLine: "lineitem", dbgen.TCust: "customer", dbgen.TPart: "part",
		dbgen.TPsupp: "partsupp", dbgen.TSupp: "supplier", dbgen.TNation: "nation", dbgen.TRegion: "region"} {
		f, err := os.Create(filepath.Join(dir, name+".tsv"))
		if err != nil {
			return err
		}
		defer f.Close()
		loaders[table] = file{bufio.NewWriterSize(f, 1<<20), table}
	}
	return dbgen.DbGen(loaders, []dbgen.Table{dbgen.TOrderLine, dbgen.TPartPsupp, dbgen.TCust, dbgen.TSupp, dbgen.TNation, dbgen.TRegion})
}

// file writes the rows of one table. Orders come with their lines, parts with their suppliers.
type file struct {
	*bufio.Writer
	table dbgen.Table
}

func (f file) Load(item any) error {
	switch x := item.(type) {
	case *dbgen.Order:
		if f.table == dbgen.TOrder {
			return f.row(x.OKey, x.CustKey, string(x.Status), dbgen.FmtMoney(x.TotalPrice), x.Date, x.OrderPriority, x.Clerk, x.ShipPriority, x.Comment)
		}
		for _, l := range x.Lines {
			if err := f.row(l.OKey, l.PartKey, l.SuppKey, l.LCnt, l.Quantity, dbgen.FmtMoney(l.EPrice), dbgen.FmtMoney(l.Discount), dbgen.FmtMoney(l.Tax),
				string(l.RFlag), string(l.LStatus), l.SDate, l.CDate, l.RDate, l.ShipInstruct, l.ShipMode, l.Comment); err != nil {
				return err
			}
		}
	case *dbgen.Part:
		if f.table == dbgen.TPart {
			return f.row(x.PartKey, x.Name, x.Mfgr, x.Brand, x.Type, x.Size, x.Container, dbgen.FmtMoney(x.RetailPrice), x.Comment)
		}
		for _, s := range x.S {
			if err := f.row(s.PartKey, s.SuppKey, s.Qty, dbgen.FmtMoney(s.SCost), s.Comment); err != nil {
				return err
			}
		}
	case *dbgen.Cust:
		return f.row(x.CustKey, x.Name, x.Address, x.NationCode, x.Phone, dbgen.FmtMoney(x.Acctbal), x.MktSegment, x.Comment)
	case *dbgen.Supp:
		return f.row(x.SuppKey, x.Name, x.Address, x.NationCode, x.Phone, dbgen.FmtMoney(x.Acctbal), x.Comment)
	case *dbgen.Nation:
		return f.row(x.Code, x.Text, x.Join, x.Comment)
	case *dbgen.Region:
		return f.row(x.Code, x.Text, x.Comment)
	}
	return nil
}

// row writes one line; no value has a tab or backslash.
func (f file) row(values ...any) error {
	_, err := fmt.Fprintln(f, strings.Join(texts(values), "\t"))
	return err
}

func texts(values []any) []string {
	out := make([]string, len(values))
	for i, v := range values {
		out[i] = fmt.Sprint(v)
	}
	return out
}
